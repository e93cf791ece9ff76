// The plugins that the playground offers to start from.

/** @type {(import("./lua-bench.js").Plugin & {label: string})[]} */
export const EXAMPLES = [
  {
    label: "Add a field",
    name: "add-field",
    options: "",
    source: `-- Runs for each record before it is stored.
return {
  api = 1,
  on_produce = function(record)
    local ok, value = pcall(tm.json.edit, record.value, {
      set = { size = record.value_size },
    })
    if not ok then
      return tm.dead_letter("not a JSON object")
    end
    return value
  end,
}
`,
  },
  {
    label: "Require a field",
    name: "require-field",
    options: '{"field": "id"}',
    source: `-- Sets records aside that lack a field.
local field

return {
  api = 1,
  options = { field = { type = "string" } },
  init = function(options)
    field = options.field
  end,
  on_produce = function(record)
    local value = record:json(field)
    if value == nil or value == tm.NULL then
      return tm.dead_letter(field .. " is missing")
    end
  end,
}
`,
  },
  {
    label: "Mask a field for consumers",
    name: "mask-email",
    options: "",
    source: `-- Runs at each fetch. The stored record stays as it is.
return {
  api = 1,
  on_fetch = function(record, ctx)
    if ctx.roles.support then
      return
    end
    local rules = { email = '"***"' }
    return tm.json.rewrite(record.value, rules)
  end,
}
`,
  },
  {
    label: "Add a header",
    name: "add-header",
    options: "",
    source: `-- Adds the checksum of the value as a header.
return {
  api = 1,
  on_produce = function(record)
    local headers = record.headers
    local sum = tm.hash.crc32(record.value)
    headers.crc32 = ("%08x"):format(sum)
    return { headers = headers }
  end,
}
`,
  },
  {
    label: "Partition by a field",
    name: "by-country",
    options: "",
    source: `-- Keeps the records of a country together.
return {
  api = 1,
  deterministic = "record",
  partition = function(_key, all, _available, record)
    local country = record:json("country")
    if type(country) ~= "string" then
      return nil -- the record stays
    end
    return tm.hash.kafka(country, #all)
  end,
}
`,
  },
  {
    label: "Count in windows, in a pipeline",
    name: "count-keys",
    options: "",
    source: `-- Counts the records of each key and minute.
return {
  api = 2,
  needs = { "state", "time" },
  on_record = function(record)
    local at = record.timestamp
    if at < 0 then at = tm.time.now() end -- no timestamp
    local minute = at // 60000 * 60000
    local key = (record.key or "") .. " " .. minute
    local count = (tm.state.get(key) or 0) + 1
    tm.state.set(key, count, minute + 65000)
  end,
  on_due = function(key, count)
    tm.emit { key = key, value = { count = count } }
  end,
}
`,
  },
  {
    label: "Order and delay jobs, in a queue",
    name: "in-order",
    options: "",
    source: `-- Delivers the records of a key in order, 5 s late.
return {
  api = 1,
  needs = { "time" },
  route = function(record)
    local at = record.timestamp
    if at < 0 then at = tm.time.now() end -- no timestamp
    return { key = record.key, at = at + 5000 }
  end,
}
`,
  },
];

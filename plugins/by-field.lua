-- by-field: records with the same value in a field share a partition.
--
--   topics.orders.partitioner = { "by-field", field = "customer.id" }  -- JSON
--   topics.orders.partitioner = { "by-field", field = "customer.id",
--     protobuf = include "order.desc", message = "shop.Order" }
--   topics.orders.partitioner = { "by-field", field = "customer.id",
--     avro = include "order.avsc" }
--
-- The field is hashed as text, as Kafka's Java client hashes a key. So a value
-- has the same partition in all three formats. Records without the field stay.
-- A tombstone has no field, and would not reach the records of its key, so it
-- is rejected.
local place = tm.hash.kafka
local EXACT = { big = "string" }
local SEVERAL = '"%s" has several values: name one of its fields or items'
local TOMBSTONE = 'a tombstone has no "%s", so it would not reach the records \z
  of its key: send a value that has this field and marks the deletion'
local path
local read ---@type fun(record: tidemark.Record): any, string?

-- Other notations for paths. They would match nothing, so no record would move.
local MISTAKES = {
  "%.%.", "^%.[$@#]%.", "^%.[#$@]?/", "/%.",
  "[*%[%]{},\"`\\%c]", "%.'", "'%.", "%. ", " %.",
}
local QUOTED = '%."[^".\\]+%.[^"\\]+"%f[.]' -- a name with dots

---@param given string
---@return string # the path without its backslashes
local function check_path(given)
  local bare = "." .. given:gsub("\\[^%a.]", "_") .. "."
  bare = bare:gsub(QUOTED, "._")
  for _, mistake in ipairs(MISTAKES) do
    if given ~= "" and bare:find(mistake) then
      error(('field "%s" is not a path: write names and indexes with dots \z
        between them, such as "customer.id" or "items.0.sku". If a \z
        sign is part of a name, put a backslash before it'):format(given), 0)
    end
  end
  return (given:gsub("\\(.)", "%1"))
end

-- A fraction is rounded to 32 bits, because a format may store it so.
---@param value string|number|boolean
---@return string
local function as_text(value)
  if type(value) ~= "number" or math.type(value) == "integer" then
    return tostring(value)
  end
  if value ~= value then return "nan" end
  if value == 0 then return "0" end
  if value % 1 == 0 then return ("%.0f"):format(value) end
  return ("%.9g"):format((string.unpack("f", string.pack("f", value))))
end

---@param is_scalar boolean
local function check_scalar(is_scalar)
  if not is_scalar then error(SEVERAL:format(path), 0) end
end

-- A field may be added or removed over time, so only one schema must have it.
---@param given table<string|integer, string|table>
---@return table<number, tidemark.AvroSchema> schemas
---@return table<number, boolean> has_field
local function load_by_id(given)
  local schemas, has_field = {}, {}
  local is_found, missing = false, "avro_by_id is empty: add a schema"
  for key, avsc in pairs(given) do
    local id = tonumber(key)
    if not id then error(('avro_by_id: "%s" is not a schema id'):format(key), 0) end
    local is_loaded, schema = pcall(tm.avro.schema, avsc, true)
    if not is_loaded then error(("avro_by_id[%s]: %s"):format(key, schema), 0) end
    local has, why = pcall(tm.avro.get, schema, nil, path)
    if has then check_scalar(tm.avro.is_scalar(schema, path)) end
    schemas[id], has_field[id] = schema, has
    is_found, missing = is_found or has, why
  end
  if not is_found then error(missing, 0) end
  return schemas, has_field
end

---@param given table<string|integer, string|table>
---@return fun(record: tidemark.Record): any, string?
local function avro_by_id(given)
  local schemas, has_field = load_by_id(given)
  return function(record)
    if record.value_size < 0 then return nil end
    local id = record:u8(1) == 0 and record:u32(2)
    if not id then return nil, "the value has no schema id" end
    if not schemas[id] then return nil, "add schema " .. id .. " to avro_by_id" end
    if has_field[id] then return record:avro(schemas[id], path) end
    return nil, select(2, record:avro(schemas[id])) -- only checks the value
  end
end

---@param options table
local function check_formats(options)
  local formats = 0
  for _, name in ipairs { "protobuf", "avro", "avro_by_id" } do
    if options[name] then formats = formats + 1 end
  end
  if formats > 1 then error("set only one of protobuf, avro and avro_by_id", 0) end
  if options.message and not options.protobuf then
    error('message needs protobuf = include "FILE.desc"', 0)
  end
  if options.prefix ~= nil and not options.avro then
    error("prefix applies only to the option avro: remove it", 0)
  end
end

---@type tidemark.Partitioner
local plugin = {
  api = 1,
  kind = "partitioner",
  name = "by-field",
  version = "2.0.0",
  doc = "Places records by a field of their JSON, Protobuf or Avro value",
  deterministic = "record",
  options = {
    field = { type = "string", required = true,
      doc = 'The path of the field, such as "customer.id"' },
    protobuf = { type = "string",
      doc = 'The descriptor set of Protobuf values: include "FILE.desc"' },
    message = { type = "string",
      doc = "The Protobuf message, if the .proto file has several" },
    avro = { type = "json", doc = 'The schema of Avro values: include "FILE.avsc"' },
    prefix = { type = "boolean",
      doc = "Whether Avro values have a registry's prefix; by default it is detected" },
    avro_by_id = { type = "table",
      doc = "The Avro schema for each id of a registry, in place of avro" },
  },
  init = function(options)
    check_formats(options)
    path = check_path(options.field)
    if options.protobuf then
      local schema = tm.protobuf.schema(options.protobuf, options.message)
      check_scalar(tm.protobuf.is_scalar(schema, path))
      read = function(record) return record:protobuf(schema, path) end
    elseif options.avro then
      local schema = tm.avro.schema(options.avro, options.prefix)
      check_scalar(tm.avro.is_scalar(schema, path))
      read = function(record) return record:avro(schema, path) end
    elseif options.avro_by_id then
      read = avro_by_id(options.avro_by_id)
    else
      read = function(record) return record:json(path, EXACT) end
    end
  end,
  partition = function(key, all, _, record)
    if key and record.value_size < 0 then
      return tm.reject(TOMBSTONE:format(path))
    end
    local value, why = read(record)
    if value == nil or value == tm.NULL then return nil, why end
    if type(value) == "table" then return nil, SEVERAL:format(path) end
    return place(as_text(value), #all)
  end,
}

-- This key is inherited, because older brokers refuse it in the table itself.
return setmetatable(plugin, { __index = { path_options = { "field" } } })

-- redact: masks or removes fields of JSON values.
--
--   topics.users.serializers = {
--     { "redact", mask = { "email", "cards.number" }, remove = { "password" } },
--   }
--
-- Dead letters are not masked: they are stored as they were sent.
--
-- By default the topic never has the fields. With on = "fetch" they are stored,
-- and hidden from consumers. A path applies to every item of the arrays on its
-- way. A value that cannot be searched is refused; on fetch it becomes null.
local rewrite = tm.json.rewrite
local rules = {} ---@type table<string, string|boolean>

---@param path string
---@param rule string|false the JSON to put there; false removes the field
local function add_rule(path, rule)
  -- Such a path would match nothing, and the field would leak.
  if path:find "[*%[,]" or ("." .. path .. "."):find "%.%$?%d*%." then
    error(('"%s" is not a path: write only names, such as "cards.number"; \z
      it applies to every item of an array'):format(path), 0)
  end
  rules[path] = rule
  for dot in path:gmatch "()%." do
    local parent = path:sub(1, dot - 1)
    if rules[parent] == nil then rules[parent] = true end
  end
end

---@type tidemark.Serializer
local plugin = {
  api = 1,
  kind = "serializer",
  name = "redact",
  version = "1.0.0",
  doc = "Masks or removes fields of JSON values",
  options = {
    mask = { type = "string[]", default = {}, doc = "Paths of fields to mask" },
    remove = { type = "string[]", default = {},
      doc = "Paths of fields to remove" },
    with = { type = "string", default = "***", doc = "The mask" },
    on = { type = "enum", values = { "produce", "fetch" }, default = "produce",
      doc = "Before records are stored, or when they are read" },
  },
  on_produce = function(record)
    local value, why = rewrite(record.value, rules)
    return value or tm.reject("cannot redact the value: " .. why)
  end,
  on_fetch = function(record)
    local value, why = rewrite(record.value, rules)
    if value then return value end
    local headers = record:header_list()
    table.insert(headers, { "tidemark.mark", "cannot redact the value: " .. why })
    return { value = tm.NULL, headers = headers }
  end,
}

function plugin.init(options)
  local mask = tm.json.encode(options.with)
  for _, path in ipairs(options.mask) do add_rule(path, mask) end
  for _, path in ipairs(options.remove) do add_rule(path, false) end
  plugin[options.on == "fetch" and "on_produce" or "on_fetch"] = nil
end

return plugin

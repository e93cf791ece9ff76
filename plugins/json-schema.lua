-- json-schema: refuses values that do not fit a JSON Schema.
--
--   topics.orders.serializers = {
--     { "json-schema", schema = include "order.json", on_error = "dead_letter" },
--   }
--
-- The schema is a Lua table or JSON text, of draft 4 to 2020-12. SERIALIZERS.md
-- lists the keywords. lib/schema_reader.lua checks the schema, and
-- lib/schema_rules.lua compiles it.
--
-- During an upgrade, older brokers run this source too. So it must work without
-- the newer parts of `record` and `tm`.
local choices = require "lib.schema_choices"
local number = require "lib.json_number"
local read_document = require "lib.schema_reader"
local rules = require "lib.schema_rules"
require "lib.schema_containers"
require "lib.schema_scalars"
local pcall, type = pcall, type

local PREFIX_BYTES = 5 -- of a schema registry: a zero, and the schema's id
local SKIPS_PREFIX = tm.json.decode "\0\0\0\0\1{}" ~= nil -- not older brokers
local BIG_AS_TEXT = { big = "string" }

local root_rule ---@type schema.Rule
local read_json
local is_checking = false -- stays true if a record runs out of time
local has_digits = true -- false if the schema's huge integers are rounded

---Gives the integers beyond 64 bits of a schema their digits back.
---@param schema table
local function restore_schema(schema)
  local is_encoded, text = pcall(tm.json.encode, schema)
  -- On older brokers, `encode` does not keep digits.
  has_digits = is_encoded and tm.json.encode(tm.json.decode "1.50") == "1.50"
  if not has_digits then return end
  number.restore(schema, tm.json.decode(text, BIG_AS_TEXT))
  number.keep()
end

---@param record tidemark.Record
---@return string # the value without the prefix of a schema registry
local function json_text(record)
  local text = record.value or ""
  return text:byte(1) == 0 and text:sub(PREFIX_BYTES + 1) or text
end

---@param record tidemark.Record
---@param value any its decoded value
---@return any value with the digits of its integers beyond 64 bits
local function restore_value(record, value)
  local is_read, exact = pcall(tm.json.decode, json_text(record), BIG_AS_TEXT)
  return number.restore(value, is_read and exact or value)
end

---@type tidemark.Serializer
return {
  api = 1,
  kind = "serializer",
  name = "json-schema",
  version = "1.1.0",
  doc = "Refuses values that do not fit a JSON Schema",
  options = {
    schema = { type = "json", required = true,
      doc = 'A Lua table, JSON text, or include "file.json"' },
    check_formats = { type = "boolean", default = true,
      doc = "If false, the keyword format has no effect" },
  },
  init = function(options)
    local schema = options.schema
    if type(schema) ~= "table" then
      error('schema: expected a JSON object, such as {"type": "string"}', 0)
    end
    if number.has_huge(schema) then restore_schema(schema) end
    rules.document = read_document(schema)
    rules.checks_formats = options.check_formats
    rules.prepare()
    root_rule = rules.of[schema]
  end,
  on_produce = function(record)
    if is_checking or choices.has_results then choices.reset() end
    read_json = read_json or record.json
    -- Data must not cause failures: they would get the plugin disabled.
    local is_read, value = pcall(read_json, record)
    if is_read and value == nil and not SKIPS_PREFIX and record:u8(1) == 0 then
      is_read, value = pcall(tm.json.decode, json_text(record))
    end
    if not is_read then return tm.reject("cannot read the value: " .. value) end
    -- Older brokers do not have value_is_utf8.
    if value == nil or not (record.value_is_utf8 or utf8.len(json_text(record)))
    then
      return tm.reject("the value is not JSON")
    end
    local check = root_rule[type(value)]
    if not check then return end
    is_checking = true
    local why, path = check(value)
    if number.needs_digits then
      if has_digits then
        choices.reset()
        number.forget()
        why, path = check(restore_value(record, value))
      end
      number.forget()
    end
    is_checking = false
    if why then return tm.reject(rules.explain(why, path or "the value")) end
  end,
}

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
local check = require "lib.schema_check"
local number = require "lib.json_number"
local read_document = require "lib.schema_reader"
local rules = require "lib.schema_rules"
local pcall, type = pcall, type

local PREFIX_BYTES = 5 -- of a schema registry: a zero, and the schema's id
local SKIPS_PREFIX = tm.json.decode "\0\0\0\0\1{}" ~= nil -- not older brokers
local BIG_AS_TEXT = { big = "string" }

local root_rule ---@type schema.Rule
local read_json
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

---@type tidemark.Serializer
local plugin = {
  api = 1,
  kind = "serializer",
  name = "json-schema",
  version = "1.1.3",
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
    read_json = read_json or record.json
    -- Data must not cause failures: they would get the plugin disabled.
    local is_read, value, reason = pcall(read_json, record)
    if reason and reason:find "Avro" then
      return tm.reject(
        "the value is " .. reason .. '; the plugin "schema" checks those')
    end
    if is_read and value == nil and not SKIPS_PREFIX and record:u8(1) == 0 then
      is_read, value = pcall(tm.json.decode, json_text(record))
    end
    if not is_read then return tm.reject("cannot read the value: " .. value) end
    -- Older brokers do not have value_is_utf8.
    if value == nil or not (record.value_is_utf8 or utf8.len(json_text(record)))
    then
      return tm.reject("the value is not JSON")
    end
    local why = check(root_rule, value, has_digits and json_text, record)
    if why then return tm.reject(why) end
  end,
}

-- Avro and Protobuf must not pass as JSON. The key is inherited, because older
-- brokers refuse it in the table itself.
return setmetatable(plugin, { __index = { json_only = true } })

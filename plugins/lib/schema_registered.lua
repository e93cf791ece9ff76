-- schema_registered: loads and keeps the JSON Schemas of the registry, for the
-- serializer `schema` and for the encoder (core/plugin/host/validator.c).
local check = require "lib.schema_check"
local number = require "lib.json_number"
local read_document = require "lib.schema_reader"
local rules = require "lib.schema_rules"

-- Counts the bytes of forms. A full cache is emptied as a whole.
local CACHE_BYTES, ENTRY_BYTES = 1 << 20, 200

---@alias schema.Loaded { rule: schema.Rule, document: schema.Document }

local registered = {}
local loaded = {} ---@type table<integer|string, schema.Loaded|string>
local loaded_bytes = 0

---@param form string a JSON Schema with its references
---@return schema.Loaded # raises the validator's errors
local function load_form(form)
  loaded_bytes = loaded_bytes + #form + ENTRY_BYTES
  if loaded_bytes > CACHE_BYTES then
    loaded, loaded_bytes = {}, #form + ENTRY_BYTES
    rules.clear()
  end
  local root = assert(tm.json.decode(form))
  if number.has_huge(root) then
    number.restore(root, tm.json.decode(form, { big = "string" }))
    number.keep()
  end
  return { document = read_document(root), rule = rules.of[root] }
end

---@param key integer|string identifies the schema
---@param form string
---@return schema.Loaded|string # or why the schema cannot be enforced
function registered.load(key, form)
  if not loaded[key] then
    local _, result = tm.setup(pcall, load_form, form)
    loaded[key] = type(result) == "table" and result[1] or result -- one error
  end
  return loaded[key]
end

---@param one schema.Loaded
---@param value any
---@param text string the value's JSON
---@return string? # why the value does not fit
function registered.check(one, value, text)
  rules.document = one.document
  return check(one.rule, value, tostring, text)
end

---For the encoder. Any JSON fits a schema that cannot be enforced, or nothing
---could be written for its subject.
---@param text string
---@param key string
---@param form_of fun(schema: lightuserdata): string
---@param schema lightuserdata
---@return string? # why the text does not fit
function registered.check_text(text, key, form_of, schema)
  rules.checks_formats = true
  local one = loaded[key] or registered.load(key, form_of(schema))
  if type(one) == "string" then return nil end
  local value, why = tm.json.decode(text)
  return why or registered.check(one, value, text)
end

return registered

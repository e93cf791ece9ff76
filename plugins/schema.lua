-- schema: refuses records that do not fit their schema in the registry.
--
--   topics.users.serializers = { { "schema", on_error = "dead_letter" } }
--
-- A value must begin with the id of a live version of the topic's subject.
-- tm.schema.of checks Avro and Protobuf, and the libraries of json-schema check
-- JSON. Tombstones and null keys pass.
local registered = require "lib.schema_registered"
local rules = require "lib.schema_rules"
local schema_of = tm.schema.of

local value_subjects, key_subjects ---@type string[], string[]?
local checks_only_id = false

---@param schema { id: integer, form: string? }
---@param bytes string
---@param is_read boolean
---@param value any the decoded bytes, or the error of decoding them
---@return string? # why the bytes are refused
local function check_json(schema, bytes, is_read, value)
  local id = schema.id
  local one = registered.load(id, schema.form)
  if type(one) == "string" then
    return ('schema id %d cannot be enforced: %s; register a version without \z
      that, or set check = "id"'):format(id, one)
  end
  if not is_read or value == nil then
    return "cannot read it: " .. (value or "it is not JSON")
  end
  local why = registered.check(one, value, bytes)
  return why and ("it does not fit schema id %d: %s"):format(id, why)
end

---@param record tidemark.Record
---@param bytes string its key or value
---@param subjects string[] also a set
---@return string? # why the bytes are refused
local function check_bytes(record, bytes, subjects)
  local schema, why = schema_of(bytes, checks_only_id)
  if not schema then return why end
  local live = schema.subjects
  for i = 1, #live do
    if subjects[live[i]] then
      if checks_only_id or schema.type ~= "JSON" then return nil end
      local read = subjects == key_subjects and record.key_json or record.json
      return check_json(schema, bytes, pcall(read, record))
    end
  end
  return ("schema id %d is not a live version of %s; register it there, or \z
    use one of its versions"):format(schema.id, table.concat(subjects, " or "))
end

---@param names string[]
---@return string[] # a copy that is also a set
local function list_and_set(names)
  local both = {}
  for i, name in ipairs(names) do both[i], both[name] = name, true end
  return both
end

---@type tidemark.Serializer
return {
  api = 1,
  kind = "serializer",
  name = "schema",
  version = "1.0.1",
  doc = "Refuses records that do not fit their schema in the registry",
  options = {
    subjects = { type = "string[]",
      doc = "The subjects of the values; by default, TOPIC-value" },
    key = { type = "boolean", default = false,
      doc = "If true, keys must fit the subject TOPIC-key" },
    check = { type = "enum", values = { "bytes", "id" }, default = "bytes",
      doc = "Whether the bytes must fit the schema, or only the id counts" },
    check_formats = { type = "boolean", default = true,
      doc = "If false, JSON Schema's keyword format has no effect" },
  },
  init = function(options, env)
    local topic = env.topic or "TOPIC"
    value_subjects = list_and_set(options.subjects or { topic .. "-value" })
    if not value_subjects[1] then
      error("subjects is empty, so every record would be rejected: name a \z
        subject, or remove the option", 0)
    end
    key_subjects = options.key and list_and_set { topic .. "-key" } or nil
    checks_only_id = options.check == "id"
    rules.checks_formats = options.check_formats
  end,
  on_produce = function(record)
    local value = record.value -- first, so that any key can be deleted
    local key = key_subjects and record.key
    local why = key_subjects and key and check_bytes(record, key, key_subjects)
    if why then return tm.reject("key: " .. why) end
    why = check_bytes(record, value --[[@as string]], value_subjects)
    if why then return tm.reject("value: " .. why) end
  end,
}

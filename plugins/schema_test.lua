-- A test file has no registry, so every id is unknown here. The tests with
-- schemas are in tests/it/schemas/test_schema_serializer.py.
local UNKNOWN = "\0\0\0\0\7{}"

---@param options table
---@param record table
---@param text string
local function rejects(options, record, text)
  local result = t.plugin(options):produce(t.record(record))
  t.eq(result.verdict, "reject")
  t.ok(result.reason:find(text, 1, true), result.reason)
end

t.test("a value needs an id", function()
  for _, value in ipairs { "", "\0\0\0\0", '{"id":1}' } do
    rejects({}, { value = value }, "value: it has no schema id")
  end
end)

t.test("an unknown id is rejected, also if only ids count", function()
  rejects({}, { value = UNKNOWN }, "id 7 is unknown")
  rejects({ check = "id" }, { value = UNKNOWN }, "id 7 is unknown")
end)

t.test("a key is checked only with the option, and if it exists", function()
  rejects({ key = true }, { key = "k", value = UNKNOWN }, "key: ")
  rejects({ key = true }, { value = UNKNOWN }, "value: ")
  rejects({}, { key = "k", value = UNKNOWN }, "value: ")
end)

t.test("a tombstone passes", function()
  t.eq(t.plugin { key = true }:produce(t.record { key = "k" }).verdict, "keep")
end)

t.fails("an empty list of subjects is an error", function()
  t.plugin { subjects = {} }
end, "subjects is empty")

-- A descriptor set: message Order { string city = 1; uint64 id = 2; float rate = 3; }
local DESCRIPTORS = "\x0a\x33\x22\x29\x0a\x05Order" ..
  "\x12\x0a\x0a\x04city\x18\x01\x28\x09" ..
  "\x12\x08\x0a\x02id\x18\x02\x28\x04" ..
  "\x12\x0a\x0a\x04rate\x18\x03\x28\x02" .. "\x62\x06proto3"
local AVSC = [[{"type": "record", "name": "Order", "fields": [
  {"name": "city", "type": ["null", "string"]},
  {"name": "id", "type": "long"}, {"name": "rate", "type": "float"}]}]]
local RATE = string.pack("<f", 0.1)
local PREFIX = "\0\0\0\0\7"
local JSON = '{"city":"Ulm","id":42.0,"rate":0.1}'
local PROTOBUF = "\x0a\x03Ulm\x10\x2a\x1d" .. RATE
local AVRO = "\x02\x06Ulm\x54" .. RATE

---@param options table
---@param value string?
---@return integer|string|nil
local function home(options, value)
  return (t.plugin(options):partition(t.record { value = value }, 1000))
end

for field, text in pairs { city = "Ulm", id = "42", rate = "0.100000001" } do
  t.test(field .. " has Java's partition in every format", function()
    local wanted = tm.hash.kafka(text, 1000)
    local protobuf = { field = field, protobuf = DESCRIPTORS }
    for _, prefix in ipairs { "", PREFIX } do
      t.eq(home({ field = field }, prefix .. JSON), wanted)
      t.eq(home({ field = field, avro = AVSC }, prefix .. AVRO), wanted)
    end
    t.eq(home(protobuf, PROTOBUF), wanted)
    t.eq(home(protobuf, PREFIX .. "\0" .. PROTOBUF), wanted)
  end)
end

t.test("an id keeps all 64 bits", function()
  local wanted = tm.hash.kafka("18446744073709551615", 1000)
  t.eq(home({ field = "id" }, '{"id":18446744073709551615}'), wanted)
  t.eq(home({ field = "id", protobuf = DESCRIPTORS },
    "\x10" .. ("\xff"):rep(9) .. "\1"), wanted)
end)

t.test("records without the field stay", function()
  t.eq(home({ field = "city" }, "{}"), nil)
  t.eq(home({ field = "city" }, '{"city":null}'), nil)
  t.eq(home({ field = "city", avro = AVSC }, "\0\x54" .. RATE), nil)
  t.eq(home({ field = "city", protobuf = DESCRIPTORS }, nil), nil)
end)

local BY_ID = { field = "city", avro_by_id = { ["7"] = AVSC, ["8"] = [[
  {"type": "record", "name": "Order", "fields": [{"name": "city", "type": "string"}]}]] } }

t.test("each schema id has its own Avro schema", function()
  t.eq(home(BY_ID, PREFIX .. AVRO), tm.hash.kafka("Ulm", 1000))
  t.eq(home(BY_ID, "\0\0\0\0\8\x06Ulm"), tm.hash.kafka("Ulm", 1000))
  t.eq(home(BY_ID, nil), nil)
end)

t.test("a record stays if its schema does not have the field yet", function()
  local options = { field = "id", avro_by_id = BY_ID.avro_by_id }
  t.eq(home(options, PREFIX .. AVRO), tm.hash.kafka("42", 1000))
  t.eq(home(options, "\0\0\0\0\8\x06Ulm"), nil)
end)

t.test("an Avro schema may be a single type", function()
  t.eq(home({ field = "", avro = '"string"\n' }, "\x06Ulm"), tm.hash.kafka("Ulm", 1000))
end)

-- message Box { repeated string tags = 1; Box inner = 2; }
local BOX = { protobuf = "\x0a\x2a\x22\x28\x0a\x03Box" ..
  "\x12\x0c\x0a\x04tags\x18\x01\x20\x03\x28\x09" ..
  "\x12\x13\x0a\x05inner\x18\x02\x20\x01\x28\x0b\x32\x04.Box",
  avro = [[{"type": "record", "name": "Box", "fields": [
  {"name": "tags", "type": {"type": "array", "items": "string"}},
  {"name": "inner", "type": ["null", "Box"]}]}]] }

for format, schema in pairs(BOX) do
  t.test(format .. ": a field with several values is refused at once", function()
    for _, field in ipairs { "", "tags", "inner", "inner.tags" } do
      local is_loaded, why = pcall(t.plugin, { field = field, [format] = schema })
      t.ok(not is_loaded and why:find("has several values"), field)
    end
    t.plugin { field = "inner.tags.0", [format] = schema }
  end)
end

for _, case in ipairs {
  { "not Avro of this", { field = "id", avro_by_id = BY_ID.avro_by_id },
    "\0\0\0\0\8" .. AVRO },
  { 'mean "city"', { field = "cty", avro_by_id = BY_ID.avro_by_id } },
  { "avro_by_id[7]: not an", { field = "id", avro_by_id = { ["7"] = "x.avsc" } } },
  { "avro_by_id is empty", { field = "id", avro_by_id = {} } },
  { "not JSON", { field = "city" }, AVRO },
  { "not Avro", { field = "city", avro = AVSC }, JSON },
  { "not a Protobuf Order", { field = "city", protobuf = DESCRIPTORS }, JSON },
  { "has several values", { field = "a" }, '{"a":[]}' },
  { "add schema 9 to avro_by_id", BY_ID, "\0\0\0\0\9" .. AVRO },
  { "does not begin with", { field = "id", avro = AVSC, prefix = true }, AVRO },
  { "is not a path", { field = "$.city" } },
  { 'did you mean "city"', { field = "cty", avro = AVSC } },
  { 'did you mean "rate"', { field = "rat", protobuf = DESCRIPTORS } },
  { "set only one", { field = "id", avro = AVSC, protobuf = DESCRIPTORS } },
  { "message needs protobuf", { field = "id", message = "Order" } },
} do
  t.fails(case[1], function() home(case[2], case[3]) end, case[1])
end

t.test("a tombstone is rejected", function()
  local verdict, reason =
    t.plugin { field = "city" }:partition(t.record { key = "k" }, 12)
  t.eq(verdict, "reject")
  t.ok(reason:find('a tombstone has no "city"'))
end)

---@param p tidemark.Trial
---@param value string?
---@return string? # without its file and line
local function reason(p, value)
  local result = p:produce(t.record { value = value })
  t.eq(result.verdict, result.reason and "reject" or "keep")
  t.eq(result.value, value)
  return result.reason and result.reason:match ":%d+: (.*)"
end

t.test("messages name the field", function()
  local p = t.plugin { schema = {
    type = "object", required = { "id" }, additionalProperties = false,
    properties = { id = { type = "integer" },
      items = { items = { properties = { count = { minimum = 1 } } } } },
  } }
  t.eq(reason(p, '{"id":1}'), nil)
  t.eq(reason(p, nil), nil)
  t.eq(reason(p, "{}"), "id: is required")
  t.eq(reason(p, "[]"), "the value: expected object, got array")
  t.eq(reason(p, '{"id":"1"}'), "id: expected integer, got string")
  t.eq(reason(p, '{"id":1,"x":2}'), "x: is not allowed")
  t.eq(reason(p, '{"id":1,"items":[{},{"count":0}]}'),
    "items[1].count: must be at least 1")
  t.ok(reason(p, ("9"):rep(300)):find "cannot read the value")
  for _, value in ipairs { "", "{", '{"id":1} x', '{"id":1,"items":"\xff"}' } do
    t.eq(reason(p, value), "the value is not JSON")
  end
end)

t.test("a message has the reasons of all choices, also of nested ones", function()
  local p = t.plugin { schema = { items = { oneOf = {
    { required = { "a" } },
    { properties = { b = { anyOf = { { type = "null" }, { minimum = 2 } } } } },
    { additionalProperties = false },
  } } } }
  t.eq(reason(p, '[{"b":2},{"b":1}]'), "[1]: fits no choice of oneOf (a: is \z
    required; b: fits no choice of anyOf (expected null, got number; must be \z
    at least 2); b: is not allowed)")
  local long = ("n"):rep(300)
  p = t.plugin { schema = { anyOf = { { additionalProperties = false } } } }
  t.eq(reason(p, '{"' .. long .. '":1}'),
    "the value: fits no choice of anyOf (" .. long:sub(1, 200) .. ")")
end)

t.test("a pattern sees each character of a text of any length", function()
  local p = t.plugin { schema = { pattern = "^[aé]*$" } }
  for size = 0, 18 do
    for at = 0, size do
      local text = '"' .. ("a"):rep(at) .. "%s" .. ("a"):rep(size - at) .. '"'
      t.eq(reason(p, text:format ""), nil)
      t.eq(reason(p, text:format "é"), nil)
      for _, wrong in ipairs { "b", "Ã", "Ā", "\\u0000" } do
        t.ok(reason(p, text:format(wrong)), text:format(wrong))
      end
    end
  end
end)

-- A schema, values that fit, and values that do not.
for _, case in ipairs {
  { '{"type":["integer","null"]}', "1 1.0 1e30 null", '1.5 "1" false 1e999' },
  { '{"type":"array"}', "[] [false]", '{} {"1":1}' },
  { '{"enum":[1,false,null,{"a":[1]}]}', '1.0 false null {"a":[1.0]}', "0 {}" },
  { '{"const":[]}', "[]", "{} false" },
  { '{"minimum":1,"exclusiveMaximum":3}', '1 2.9 "x"', "0 3" },
  { '{"exclusiveMinimum":1,"maximum":3}', "3", "1 3.1" },
  { '{"multipleOf":0.01}', "19.99 0 -0.07", "0.015" },
  { '{"minLength":2,"maxLength":2}', '"éé" 1', '"é" "abc"' },
  { '{"minItems":1,"maxItems":2,"uniqueItems":true}', '[1,"1"] [[],{}] {}',
    "[] [1,2,3] [1,1.0]" },
  { '{"uniqueItems":true}', '[true,false,null,"null",{},"object()"]',
    '["a","a"] [null,null] [false,false] [0,-0.0] [{"a":1},{"a":1.0}]' },
  { '{"minProperties":1,"maxProperties":1}', '{"a":1} []', '{} {"a":1,"b":1}' },
  { '{"required":["a"],"properties":{"b":false}}', '{"a":false} {"a":null} []',
    '{} {"a":1,"b":false}' },
  { '{"required":["a"],"properties":{"a":true,"b":true}}', '{"a":false} []',
    '{} {"b":1}' },
  { '{"minLength":2,"maxLength":3}', '"😀😀" "😀😀😀"', '"😀" "abcd"' },
  { '{"allOf":[{"minimum":1},{"not":{"const":2}}]}', "1 3", "0 2" },
  { '{"anyOf":[{"minimum":5},{"multipleOf":2}]}', "2 5 6", "3" },
  { '{"oneOf":[{"minimum":5},{"multipleOf":2}]}', "2 5", "3 6" },
  { '{"if":{"minimum":5},"then":{"const":7},"else":false}', "7", "1 6" },
  { '{"type":"array","items":{"$ref":"#"}}', "[[],[[]]]", "[[1]]" },
  { '{"$ref":"#/$defs/a~1%62","$defs":{"a/b":{"const":1}}}', "1", "2" },
  { '{"pattern":"b+c"}', '"abbcd" 1', '"ac" ""' },
  { '{"pattern":"^(?:ab|[^a-c-]){1,2}.?$"}', '"ab" "éabé"', '"-" "ababab"' },
  { '{"pattern":"^(a*)*$"}', '"" "aa"', '"' .. ("a"):rep(5000) .. 'b"' },
  { '{"format":"date-time"}', '"2024-02-29T23:59:59.5+01:00"',
    '"2024-13-01T00:00:00Z" "2024-01-01"' },
  { '{"format":"email"}', '"a@b.example"', '"a" "a@@b"' },
  { '{"format":"uri"}', '"urn:a"', '"/a"' },
  { '{"format":"ipv4"}', '"192.0.2.255"', '"192.0.2.256" "1.2.3"' },
  { '{"format":"uuid"}', '"123e4567-e89b-12d3-a456-426614174000"', '"123e"' },
} do
  t.test(case[1], function()
    local p = t.plugin { schema = case[1] }
    for value in case[2]:gmatch "%S+" do t.eq(reason(p, value), nil, value) end
    for value in case[3]:gmatch "%S+" do t.ok(reason(p, value), value) end
  end)
end

for _, case in ipairs {
  { '{"items":{"contains":{}}}', "schema.items.contains: this keyword is not" },
  { '{"type":"int"}', '"int" is not one of array, boolean' },
  { '{"required":"a"}', "schema.required: expected array, got string" },
  { '{"items":[{}]}', "schema.items: expected object, got array" },
  { '{"$ref":"other.json"}', "only references within the schema" },
  { '{"$ref":"#/a"}', "#/a does not exist" },
  { '{"format":"color"}', '"color" is not supported' },
  { '{"pattern":"(?=a)"}', "only (?: is supported" },
  { '{"pattern":"(a)\\\\1"}', "\\1 is not supported" },
  { '{"pattern":"[a"}', "it ends too early" },
  { '{"pattern":"(a{999}){999}"}', "it repeats too much" },
  { "order.json", 'include "file.json"' },
} do
  t.fails("refuses " .. case[1], function() t.plugin { schema = case[1] } end,
    case[2])
end

t.test("a schema may start with a byte-order mark", function()
  local p = t.plugin { schema = '\u{feff}{"required":["id"]}\r\n' }
  t.eq(reason(p, "{}"), "id: is required")
end)

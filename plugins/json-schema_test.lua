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

local DRAFT_4 = '"$schema":"http://json-schema.org/draft-04/schema#"'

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
  { '{"format":"date"}', '"2000-02-29" "2024-02-29" "2023-12-31"',
    '"1900-02-29" "2023-02-29" "2023-04-31"' },
  { '{"format":"time"}', '"23:59:60Z"', '"08:30:00" "08:30:00+24:00"' },
  -- Numbers
  { '{"maximum":18446744073709551615}', "18446744073709551615 1 -1e30",
    "18446744073709551616 1e20 1e999" },
  { '{"minimum":-9223372036854775808}', "-9223372036854775808 1e19",
    "-9223372036854775809" },
  { '{"minimum":100000000000000000001,"exclusiveMaximum":100000000000000000003}',
    "100000000000000000001 100000000000000000002",
    "100000000000000000000 100000000000000000003 1e20" },
  { '{"items":{"enum":[18446744073709551557,1e30]}}',
    "[18446744073709551557,1" .. ("0"):rep(30) .. "]",
    "[18446744073709551557,18446744073709551558]" },
  { '{"const":9007199254740993}', "9007199254740993", "9007199254740992" },
  { '{"uniqueItems":true}', "[18446744073709551557,18446744073709551558]",
    "[[18446744073709551557],[18446744073709551557]]" },
  { '{"multipleOf":3}', "9007199254740993 18446744073709551615 3e300 6.0",
    "9007199254740992 18446744073709551616 1e300 1e999 4.5" },
  { '{"multipleOf":18446744073709551557}', "36893488147419103114 0",
    "36893488147419103115 7" },
  { '{"multipleOf":0.1}', "0.3 1e308 9007199254740993",
    "0.30000000000000004 1e-300" },
  { '{"multipleOf":2.5e-30}', "1 5e-30", "1e-30" },
  { "{" .. DRAFT_4 .. ',"minimum":1,"exclusiveMinimum":true,"maximum":3,'
    .. '"exclusiveMaximum":false}', "1.5 3", "1 4" },
  -- Objects and arrays
  { '{"properties":{"a":true},"patternProperties":{"^n":{"type":"integer"},'
    .. '"x$":{"minimum":2}},"additionalProperties":false}',
    '{"a":"","n":1,"nx":2}', '{"n":""} {"nx":1} {"b":1}' },
  { '{"propertyNames":{"maxLength":1}}', '{"a":1} [1]', '{"ab":1}' },
  { '{"dependentRequired":{"a":["b"]}}', '{"b":1} {"a":1,"b":1}', '{"a":false}' },
  { '{"dependentSchemas":{"a":{"maxProperties":1}}}', '{"b":1,"c":1} {"a":1}',
    '{"a":1,"b":1}' },
  { '{"dependencies":{"a":["b"],"c":false,"d":[]}}', '{"a":1,"b":1,"d":1}',
    '{"a":1} {"c":1}' },
  { '{"prefixItems":[{"const":1}],"items":{"const":2}}', "[] [1] [1,2,2]",
    "[2] [1,1]" },
  { '{"items":[{"const":1}],"additionalItems":false}', "[] [1]", "[2] [1,1]" },
  { '{"items":{"const":1},"additionalItems":false}', "[1,1]", "[2]" },
  { '{"contains":{"const":1}}', "[2,1] {}", "[] [2]" },
  { '{"contains":{"const":1},"minContains":0,"maxContains":1}', "[] [1,2]",
    "[1,2,1]" },
  -- References
  { '{"$ref":"#/$defs/a","maximum":3,"$defs":{"a":{"minimum":1}}}', "2", "0 4" },
  { '{"$ref":"#a","$defs":{"b":{"$anchor":"a","const":1}}}', "1", "2" },
  { "{" .. DRAFT_4 .. ',"items":{"$ref":"#a"},'
    .. '"definitions":{"b":{"id":"#a","enum":[1]}}}', "[1]", "[2]" },
  { '{"$id":"https://example.org/a/b","$ref":"../c/./d","$defs":{"e":false,'
    .. '"f":{"$id":"/c/d","$ref":"#/$defs/e","$defs":{"e":{"const":1}}}}}',
    "1", "2" },
  { '{"$id":"urn:a:b","items":{"$ref":"urn:a:b#/x-a/0"},"x-a":[false]}',
    "[]", "[1]" },
  { '{"items":{"$id":"/items","$ref":"#/$defs/a"},"$defs":{"a":{"const":1}}}',
    "[1]", "[2]" },
  { '{"const":1,"$defs":{"unused":{"type":7,"$ref":"other.json"}}}', "1", "2" },
  -- Patterns
  { [[{"pattern":"^(?!\\.)(?!.*\\.\\.)[a.]+$"}]], '"a.a"', '".a" "a..a" "b"' },
  { '{"pattern":"(?<!-)a(?=b(?!c))"}', '"ab" "é-aab"', '"-ab" "abc" "a"' },
  { [[{"pattern":"\\bab\\B"}]], '"abc" "é-abc"', '"ab" "cabc" "ab-"' },
  { [[{"pattern":"^\\p{Lu}\\P{L}\\p{Extended_Pictographic}$"}]], '"É1😀"',
    '"é1😀" "Éa😀" "É11"' },
  { [[{"pattern":"^(?<a>\\x41)(?P<b>\\u{e9})\\uD83D\\uDE00[\\w-.]\\Z"}]],
    '"Aé😀-"', '"Aé😀," "Aé😀--"' },
} do
  t.test(case[1], function()
    local p = t.plugin { schema = case[1] }
    for value in case[2]:gmatch "%S+" do t.eq(reason(p, value), nil, value) end
    for value in case[3]:gmatch "%S+" do t.ok(reason(p, value), value) end
  end)
end

for _, case in ipairs {
  { '{"items":{"unevaluatedItems":{}}}',
    "schema.items.unevaluatedItems: this keyword is not supported" },
  { '{"$dynamicRef":"#a"}', "schema.$dynamicRef: this keyword is not" },
  { '{"$schema":"https://example.org/2020-12/own"}', "a custom meta-schema" },
  { '{"type":"int"}', '"int" is not one of array, boolean' },
  { '{"required":"a"}', "schema.required: expected array, got string" },
  { '{"items":[{},1]}', "schema.items[1]: expected object, got number" },
  { '{"dependencies":{"a":[1]}}', "dependencies.a[0]: expected string" },
  { '{"multipleOf":0}', "must be more than 0" },
  { "[1]", "schema: expected object, got array" },
  { '{"$ref":"other.json"}', "only references within the schema" },
  { '{"$ref":"#/a"}', "#/a does not exist" },
  { '{"$ref":"#a"}', "#a does not exist" },
  { '{"$ref":"#/title","title":"a"}', "#/title is not a schema" },
  { '{"$ref":"#"}', "schema.$ref: # leads back here for the same value" },
  { '{"items":{"not":{"anyOf":[{"$ref":"#/items"}]}}}', "leads back here" },
  { '{"dependentSchemas":{"a":{"$ref":"#"}}}', "leads back here" },
  { '{"if":true,"then":{"$ref":"#"}}', "leads back here" },
  { '{"pattern":"(?i)a"}', "(?i is not supported" },
  { '{"patternProperties":{"(":{}}}', "patternProperties.(: a ) is missing" },
  { [[{"pattern":"\\p{Nothing}"}]], "\\p{Nothing} is not supported" },
  { '{"pattern":"(){9999999999999999999999}"}', "it repeats too much" },
  { '{"pattern":"(a)\\\\1"}', "\\1 is not supported" },
  { '{"pattern":"[a"}', "it ends too early" },
  { '{"pattern":"(a{999}){999}"}', "it repeats too much" },
  { "order.json", 'include "file.json"' },
} do
  t.fails("refuses " .. case[1], function() t.plugin { schema = case[1] } end,
    case[2])
end

t.fails("refuses a string as the schema", function() t.plugin { schema = '"string"' } end,
  "expected a JSON object")

t.test("a schema may start with a byte-order mark", function()
  local p = t.plugin { schema = '\u{feff}{"required":["id"]}\r\n' }
  t.eq(reason(p, "{}"), "id: is required")
end)

t.test("a missing time zone is named, and formats can be turned off", function()
  local schema = { format = "date-time" }
  local p = t.plugin { schema = schema }
  t.ok(reason(p, '"2026-03-01T08:30:00"'):find "the time zone is missing")
  t.eq(reason(p, '"2026-03-01"'), "the value: is not a valid date-time")
  p = t.plugin { schema = schema, check_formats = false }
  t.eq(reason(p, '"2026-03-01T08:30:00"'), nil)
end)

t.test("JSON behind a schema registry's prefix is checked", function()
  local p = t.plugin { schema = '{"items":{"maximum":18446744073709551615}}' }
  local prefix = "\0\0\0\1\xff"
  t.eq(reason(p, prefix .. "[18446744073709551615]"), nil)
  t.eq(reason(p, prefix .. "[18446744073709551616]"),
    "[0]: must be at most 18446744073709551615")
  for _, rest in ipairs { "", "{", '"\xff"', prefix .. "1" } do
    t.eq(reason(p, prefix .. rest), "the value is not JSON")
  end
end)

t.test("the reasons of the keywords for objects and arrays", function()
  local p = t.plugin { schema = { propertyNames = { maxLength = 1 },
    dependentRequired = { a = { "b" } }, contains = false } }
  t.eq(reason(p, '{"a":1}'), "b: is required together with a")
  t.eq(reason(p, '{"ab":1}'),
    "ab: its name is wrong: must have at most 1 character")
  t.eq(reason(p, "[1]"),
    'the value: must have at least 1 item that fits the schema under "contains"')
end)

t.test("a wide schema names the first wrong field too", function()
  local properties, value = {}, {}
  for i = 100, 200 do properties["p" .. i], value["p" .. i] = { const = 0 }, i end
  local p = t.plugin { schema = { properties = properties, required = { "a" } } }
  t.eq(reason(p, tm.json.encode(value)), "p100: must be 0")
  t.eq(reason(p, '{"p150":0}'), "a: is required")
  t.eq(reason(p, '{"p150":0,"a":1}'), nil)
end)

t.test("choices that refer to themselves take linear time", function()
  local function choice(op)
    return { properties = { a = { ["$ref"] = "#" }, op = { const = op } } }
  end
  local p = t.plugin { schema = { oneOf = { choice "+", choice "-" } } }
  local outer = ('{"op":"-","a":'):rep(120) .. "%s" .. ("}"):rep(120)
  t.eq(reason(p, outer:format '{"op":"+"}'), nil)
  t.ok(reason(p, outer:format '{"op":"*"}'))
  t.eq(reason(p, ("["):rep(200) .. ("]"):rep(200)), "the value is not JSON")
end)

t.test("references may form a long chain that doubles at each step", function()
  local defs = { ["300"] = { minimum = 1 } }
  for i = 1, 299 do
    local ref = { ["$ref"] = "#/$defs/" .. i + 1 }
    defs[tostring(i)] = { allOf = { ref, ref } }
  end
  local p = t.plugin {
    schema = { type = "number", ["$ref"] = "#/$defs/1", ["$defs"] = defs } }
  t.eq(reason(p, "1"), nil)
  t.eq(reason(p, "0"), "the value: must be at least 1")
end)

t.test("patterns stay right when their cache is full", function()
  for _, pattern in ipairs { "a[ab]{14}$", "a(?=[ab]{14}$)[ab]{14}" } do
    local p, seed = t.plugin { schema = { pattern = pattern } }, 1
    for _ = 1, 200 do
      local letters = {}
      for i = 1, 100 do
        seed = seed * 48271 % 0x7fffffff
        letters[i] = seed >> 9 & 1 == 0 and "a" or "b"
      end
      local why = reason(p, '"' .. table.concat(letters) .. '"')
      t.eq(why == nil, letters[100 - 14] == "a")
    end
  end
end)

t.test("a pattern may count many characters", function()
  local p = t.plugin { schema = { pattern = "^a[é-ü]{300,50000}b$" } }
  for count, fits in pairs {
    [299] = false, [300] = true, [50000] = true, [50001] = false,
  } do
    t.eq(reason(p, '"a' .. ("é"):rep(count) .. 'b"') == nil, fits)
  end
  t.ok(reason(p, '"a' .. ("é"):rep(300) .. 'ab"'))
end)

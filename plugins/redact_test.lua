local options = { mask = { "email", "cards.number" }, remove = { "pin" } }
local at_rest = t.plugin(options)
options.on = "fetch"
local for_readers = t.plugin(options)

t.test("every occurrence is hidden, and the rest is kept", function()
  for sent, wanted in pairs {
    ['{"email":"a","pin":1,"n":1.10}'] = '{"email":"***","n":1.10}',
    ['{"pin":1,"pin":2}'] = "{}",
    ['{"email":"a","email":{"b":1}}'] = '{"email":"***","email":"***"}',
    ['{"\\u0065mail":"a"}'] = '{"\\u0065mail":"***"}',
    ['[{"pin":1},[{"email":2}],3]'] = '[{},[{"email":"***"}],3]',
    ['{"cards":[{"number":1},null]}'] = '{"cards":[{"number":"***"},null]}',
    ['{"cards.number":1}'] = '{"cards.number":"***"}',
    ['{ "number": 1 }'] = '{ "number": 1 }',
  } do
    local record = t.record { value = sent }
    t.eq(at_rest:produce(record).value, wanted)
    t.eq(at_rest:fetch(record).value, sent)
    t.eq(for_readers:produce(record).value, sent)
    t.eq(for_readers:fetch(record).value, wanted)
  end
end)

t.test("a value that cannot be searched never passes", function()
  for _, sent in ipairs {
    '{"email":"a"', '{} {"email":"a"}', '\xef\xbb\xbf{"email":"a"}', "email=a",
    [["{\"email\":\"a\"}"]], [[{"cards":"\u007b\"number\":1}"}]], "",
    ("["):rep(200) .. '{"email":"a"}' .. ("]"):rep(200),
  } do
    local record = t.record { value = sent }
    t.eq(at_rest:produce(record).verdict, "reject", sent)
    t.eq(for_readers:produce(record).verdict, "reject", sent)
    local read = for_readers:fetch(record)
    t.ok(read.value:find "^cannot redact the value: ", sent)
    t.eq(read.value, read.headers["tidemark.mark"])
  end
end)

t.test("a key that equals a hidden value is refused", function()
  for key, sent in pairs {
    ["a@b"] = '{"email":"a@b"}', ['"a@b"'] = '{"id":"a@b","email":"a@b"}',
    ["é@b"] = '{"email":"\\u00e9@b"}', x = '[{"pin":{"old":["x"]}}]',
    ["4111111111111111"] = '{"cards":[{},{"number":4111111111111111}]}',
  } do
    local record = t.record { key = key, value = sent }
    t.eq(at_rest:produce(record).verdict, "reject", sent)
    t.eq(for_readers:produce(record).verdict, "reject", sent)
  end
  for key, sent in pairs {
    a = '{"id":"a","email":"a@b"}', ["42"] = '{"pin":42}', [""] = '{"pin":""}',
    x = '{"cards":{"name":"x"},"pin":"\\n"}',
  } do
    t.eq(at_rest:produce(t.record { key = key, value = sent }).verdict, "keep")
  end
end)

t.test("tombstones pass", function()
  t.eq(at_rest:produce(t.record { key = "a" }).verdict, "keep")
  t.eq(for_readers:fetch(t.record { key = "a" }).value, nil)
end)

t.test("a rule for an object wins over rules for its fields", function()
  local p = t.plugin { mask = { "a" }, remove = { "a.b" }, with = '"' }
  t.eq(p:produce(t.record { value = '{"a":{"c":1}}' }).value, [[{"a":"\""}]])
end)

for _, path in ipairs {
  "", "a.", ".a", "a..b", "a.0.b", "a[0]", "a[].b", "*.b", "$", "$.a", "$..a",
  "$['a']", "@.a", "/a", "/a/b", "#/a", "a/0/b", "a/", "a,b", "a; b",
  "a\\b", "a\\.b", "a?.b", "${a}", "'a'", '"a"', "`a`", " a",
  "a.-1.b", "a.#.b", "a=x", "a:",
  "a ", "a. b", "a\n", "\u{201c}a\u{201d}", "a\u{200b}", "a\u{a0}",
} do
  for _, option in ipairs { "mask", "remove" } do
    t.fails(("%s refuses the path %q"):format(option, path), function()
      t.plugin { [option] = { "good", path } }
    end, "is not a path")
  end
end

t.test("unusual names are paths, some of them with a backslash", function()
  local names = {
    ["$ref"] = "$ref", ["@type"] = "@type", ["first name"] = "first name",
    ["dc:title"] = "dc:title", ["e-mail"] = "e-mail", ["größe"] = "größe",
    ["https://a.example/email"] = "https://a.example/email",
    ["a.io/name"] = "a.io/name", ["o'clock"] = "o'clock", ["\\/a"] = "/a",
    ["a\\/b"] = "a/b", ["\\0"] = "0", ["a\\[\\]"] = "a[]", ["a\\\\b"] = "a\\b",
  }
  local paths, sent = {}, {}
  for path, name in pairs(names) do paths[#paths + 1], sent[name] = path, 1 end
  t.eq(t.plugin { remove = paths }:produce(t.record { json = sent }).value, "{}")
end)

t.test("a sign that may be part of a name is read in both ways", function()
  for path, sent in pairs {
    ["a/b"] = '{"a/b":1,"a":{"b":1}}', ["a->b"] = '{"a->b":1,"a":{"b":1}}',
    ["a::b"] = '{"a::b":1,"a":{"b":1}}', ["a;b"] = '{"a;b":1,"a":1,"b":1}',
    ["a|b"] = '{"a|b":1,"a":1,"b":1}', ["ok?"] = '{"ok?":1}',
  } do
    local masked = t.plugin { mask = { path } }:produce(t.record { value = sent })
    t.eq(masked.value, (sent:gsub("1", '"***"')))
  end
end)

t.test("users and roles in except read the fields", function()
  local plugin = t.plugin { mask = { "email" }, on = "fetch",
    except = { "Role:support", "User:boss" } }
  local function read(ctx)
    return plugin:fetch(t.record { value = '{"email":"a"}' }, ctx).value
  end
  t.eq(read { principal = "User:boss" }, '{"email":"a"}')
  t.eq(read { principal = "User:x", roles = { eu = true, support = true } },
    '{"email":"a"}')
  for _, ctx in ipairs {
    {}, { principal = "User:support" }, { principal = "Role:support" },
    { principal = "User:x", roles = { boss = true, support = false } },
  } do
    t.eq(read(ctx), '{"email":"***"}')
  end
end)

t.fails("except needs a mask on fetch", function()
  t.plugin { mask = { "email" }, except = { "Role:support" } }
end, 'except needs on = "fetch"')
for _, wrong in ipairs { "support", "role:support", "User:", "User:*" } do
  t.fails(wrong .. " is not a principal", function()
    t.plugin { mask = { "email" }, on = "fetch", except = { wrong } }
  end, "is not a principal")
end

t.fails("no path is refused", function() t.plugin {} end, "add mask =")
t.fails("empty lists are refused", function()
  t.plugin { mask = {}, remove = {}, on = "fetch" }
end, "add mask =")

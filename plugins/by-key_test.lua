t.test("the record's key is the default", function()
  local p = t.plugin()
  t.eq(p:route(t.record { key = "\0\255" }), { key = "\0\255" })
  t.eq(p:route(t.record { key = "" }), { key = "" })
  t.eq(p:route(t.record { value = "x" }), {})
end)

t.test("a header replaces the record's key", function()
  local p = t.plugin { header = "h" }
  t.eq(p:route(t.record { key = "k", headers = { h = "a" } }), { key = "a" })
  t.eq(p:route(t.record { key = "k" }), {})
end)

local function by_field(value)
  return t.plugin { field = "a.b" }:route(t.record { key = "k", value = value })
end

t.test("a field counts as text", function()
  for json, key in pairs {
    ["7"] = "7", ["7.0"] = "7", ['"7"'] = "7", ['"07"'] = "07",
    ["1.5"] = "1.5", ["false"] = "false",
    ["18446744073709551617"] = "18446744073709551617",
  } do
    t.eq(by_field('{"a":{"b":' .. json .. "}}"), { key = key })
  end
end)

t.test("a missing field, null and a tombstone have no key", function()
  t.eq(by_field "{}", {})
  t.eq(by_field '{"a":{"b":null}}', {})
  t.eq(by_field(nil), {})
end)

t.fails("a value that is not JSON", function() by_field "hello" end, "JSON")
t.fails("a list", function() by_field '{"a":{"b":[1]}}' end, "several values")
t.fails("a wildcard", function() t.plugin { field = "a.*" } end, "not a path")
t.fails("both options", function()
  t.plugin { field = "a", header = "b" }
end, "not both")

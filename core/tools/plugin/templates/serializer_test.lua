-- Tests of %s.lua: tidemark plugin test plugins/%s.lua

local p = t.plugin() -- the plugin, with its default options

t.test("a good record is kept as it is", function()
  local result = p:produce(t.record { value = '{"id":1}' })
  t.eq(result.verdict, "keep")
  t.eq(result.value, '{"id":1}')
end)

t.test("a record without an id is refused", function()
  local result = p:produce(t.record { json = { name = "Ada" } })
  t.eq(result.verdict, "reject")
  t.ok(result.reason:find("id is missing"))
end)

-- Tests of %s.lua: tidemark plugin test plugins/%s.lua

local p = t.plugin() -- the plugin, with its default options
local small = t.record { json = { total = 5 } }

t.test("only large orders are shown", function()
  t.eq(p:fetch(t.record { json = { total = 500 } }).verdict, "keep")
  t.eq(p:fetch(small).verdict, "drop")
end)

t.test("an auditor sees all orders", function()
  t.eq(p:fetch(small, { roles = { audit = true } }).verdict, "keep")
end)

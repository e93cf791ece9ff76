-- Tests of %s.lua: tidemark plugin test plugins/%s.lua

local p = t.plugin()

t.test("the first member reads only partition 0", function()
  local plan = p:assign({ members = { "a", "b" } }, { orders = 3 })
  t.eq(plan, { a = { orders = { 0 } }, b = { orders = { 1, 2 } } })
end)

t.test("a single member reads everything", function()
  local plan = p:assign({ members = { "a" } }, { orders = 3 })
  t.eq(plan.a.orders, { 0, 1, 2 })
end)

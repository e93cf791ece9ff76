local p = t.plugin { partitions = { 1 } }

t.test("the canary reads exactly its partitions", function()
  t.eq(p:assign({ members = { "a", "b", "c-canary" } }, { orders = 5 }), {
    a = { orders = { 0, 3 } }, b = { orders = { 2, 4 } },
    ["c-canary"] = { orders = { 1 } } })
end)
t.test("one side alone reads everything", function()
  for _, id in ipairs { "a", "c-canary" } do
    t.eq(p:assign({ members = { id } }, { orders = 3 }),
      { [id] = { orders = { 0, 1, 2 } } })
  end
end)
t.test("others read a topic to which no canary subscribes", function()
  local group = { members = { "a", { id = "c-canary", topics = { "x" } } } }
  t.eq(p:assign(group, { x = 2, y = 2 }).a, { x = { 0 }, y = { 0, 1 } })
end)
t.test("members that ask for range get equal numbers of joined topics", function()
  local plan = p:assign({ wants_range = true, members = {
    { id = "a", rack = "x" }, { id = "b", rack = "y" }, "c-canary" } }, {
    left = { partitions = { { lag = 900, racks = { "x" } }, {}, {}, {}, {} } },
    right = { partitions = { { racks = { "y" } }, { lag = 70 }, {}, {}, {} } },
    other = 2 })
  for _, share in pairs(plan) do
    t.ok(share.left)
    t.eq(share.left, share.right)
  end
end)

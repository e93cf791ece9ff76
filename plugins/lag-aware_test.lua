local p = t.plugin()

---@param field string
---@param values number[]
---@return table
local function orders(field, values)
  local partitions = {}
  for i, value in ipairs(values) do partitions[i] = { [field] = value } end
  return { orders = { partitions = partitions } }
end

local halves = { members = {
  { id = "a", assigned = { orders = { 0, 1, 2 } } },
  { id = "b", assigned = { orders = { 3, 4, 5 } } },
} }

t.test("a partition with much lag or traffic gets its own member", function()
  for _, field in ipairs { "lag", "rate" } do
    t.eq(p:assign(halves, orders(field, { 10, 10, 10, 10, 1000, 10 })),
      { a = { orders = { 0, 1, 2, 3, 5 } }, b = { orders = { 4 } } })
  end
end)
t.test("a small difference moves nothing", function()
  t.eq(p:assign(halves, orders("lag", { 1100, 1100, 1100, 900, 900, 900 })),
    { a = { orders = { 0, 1, 2 } }, b = { orders = { 3, 4, 5 } } })
end)
t.test("a new member gets its share, whatever the stickiness", function()
  local group = { members = { halves.members[1], halves.members[2], "c" } }
  t.eq(t.plugin { stickiness = 1 }:assign(group, { orders = 6 }).c,
    { orders = { 2, 5 } })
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

local p = t.plugin()

---@param racks string a letter for the leader of each partition
---@return table
local function orders(racks)
  local partitions = {}
  for rack in racks:gmatch(".") do
    table.insert(partitions, { racks = { rack } })
  end
  return { orders = { partitions = partitions } }
end

local group = { members = {
  { id = "a", rack = "x" }, { id = "b", rack = "y" }, { id = "c", rack = "z" },
} }

t.test("every partition is read in its leader's rack", function()
  t.eq(p:assign(group, orders("zzxyyx")), { a = { orders = { 2, 5 } },
    b = { orders = { 3, 4 } }, c = { orders = { 0, 1 } } })
end)
t.test("a rack gets no more than its share", function()
  t.eq(p:assign(group, orders("zzzzzy")), { a = { orders = { 2, 3 } },
    b = { orders = { 4, 5 } }, c = { orders = { 0, 1 } } })
end)
t.test("without racks, members get equal shares", function()
  t.eq(p:assign({ members = { "a", "b" } }, { orders = 4 }),
    { a = { orders = { 0, 2 } }, b = { orders = { 1, 3 } } })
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

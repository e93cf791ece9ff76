local p = t.plugin { every = "1h" }
local hour = 3600000

t.test("an hour is together, the next one elsewhere", function()
  local start = 450000 * hour
  local home = p:partition(t.record { timestamp = start }, 12)
  t.eq(p:partition(t.record { timestamp = start + hour - 1 }, 12), home)
  t.eq(p:partition(t.record { timestamp = start + hour }, 12), (home + 1) % 12)
end)

t.test("records without a timestamp stay", function()
  t.eq(t.plugin():partition(t.record { timestamp = -1 }, 12), nil)
end)

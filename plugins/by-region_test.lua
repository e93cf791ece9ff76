local p = t.plugin { regions = { eu = { 0, 1 }, us = { 2, 3 } }, other = { 5 } }

t.test("a region's records go to its partitions", function()
  for i = 1, 100 do
    local record = t.record { key = "k" .. i, json = { region = "us" } }
    t.one_of(p:partition(record, 12), { 2, 3 })
    t.eq(p:partition(record, 12), p:partition(record, 12))
  end
  t.one_of(p:partition(t.record { json = { region = "eu" } }, 12), { 0, 1 })
end)
t.test("batches without keys and timestamps spread", function()
  local used = {}
  for i = 1, 20 do
    local record = t.record { timestamp = -1, json = { region = "us", n = i } }
    used[p:partition(record, 12)] = true
  end
  t.ok(used[2] and used[3])
end)
t.test("other records go elsewhere", function()
  t.eq(p:partition(t.record { key = "k", json = { region = "ap" } }, 12), 5)
  t.eq(p:partition(t.record { key = "k", value = "{}" }, 12), 5)
  t.eq(p:partition(t.record { key = "k", json = { region = 7 } }, 12), 5)
end)
t.test("by default to the partitions of no region, if there are any", function()
  local q = t.plugin { regions = { eu = { 0, 1 }, us = { 3 } } }
  for i = 1, 50 do
    local record = t.record { key = "k" .. i, json = { region = "cn" } }
    t.one_of(q:partition(record, 5), { 2, 4 })
  end
  q = t.plugin { regions = { eu = { 0, 1 } } }
  t.eq(q:partition(t.record { json = { region = "cn" } }, 2), "reject")
end)
t.test("a tombstone is rejected", function()
  t.eq(p:partition(t.record { key = "k" }, 12), "reject")
end)
t.fails("a value that is not JSON has no region", function()
  p:partition(t.record { key = "k", value = '{"n":NaN,"region":"eu"}' }, 12)
end, "JSON")
t.fails("regions must be given", function() t.plugin {} end, "regions")
t.fails("typing errors are named", function()
  t.plugin { regoins = {} }
end, "did you mean \"regions\"")

for _, field in ipairs {
  "/region", "#/a/b", "$.region", ".region", "a..b", "a[0].b", "*.b",
  "region ", "'region'", "a,b",
} do
  t.fails(("the field %q is refused"):format(field), function()
    t.plugin { field = field, regions = {} }
  end, "is not a path")
end
t.test("a field may have indexes, and signs behind a backslash", function()
  for field, value in pairs {
    ["a.0.b"] = '{"a":[{"b":"eu"}]}', ["a\\/b"] = '{"a/b":"eu"}', [""] = '"eu"',
    ["a/b"] = '{"a/b":"eu"}',
  } do
    local q = t.plugin { field = field, regions = { eu = { 7 } } }
    t.eq(q:partition(t.record { value = value }, 12), 7)
  end
end)

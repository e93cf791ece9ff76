local p = t.plugin { spread = 2, pinned = { acme = { 7 } }, exclusive = false }

t.test("a tenant uses as many partitions as it may", function()
  local used, count = {}, 0
  for i = 1, 200 do
    local home = p:partition(
      t.record { key = "k" .. i, headers = { tenant = "blue" } }, 12)
    if not used[home] then used[home], count = true, count + 1 end
  end
  t.eq(count, 2)
end)
t.test("a pinned tenant has its own", function()
  t.eq(p:partition(t.record { headers = { tenant = "acme" } }, 12), 7)
end)

t.test("exclusive moves only others' records in pinned partitions", function()
  local own = t.plugin { spread = 2, pinned = { acme = { 7 } } }
  local moved = 0
  for i = 1, 300 do
    local record = t.record { key = "k" .. i,
      headers = { tenant = "t" .. i % 60 } }
    local before, after = p:partition(record, 12), own:partition(record, 12)
    t.eq(after ~= 7, true)
    t.eq(after ~= before, before == 7)
    if after ~= before then moved = moved + 1 end
  end
  t.eq(moved > 0, true)
end)
t.test("other tenants are rejected if all partitions are pinned", function()
  local all = t.plugin { pinned = { acme = { 0, 1 } } }
  t.eq(all:partition(t.record { headers = { tenant = "blue" } }, 2), "reject")
end)
t.test("a tombstone needs a header or a login that names its tenant", function()
  local anonymous = { principal = "User:ANONYMOUS" }
  t.eq(p:partition(t.record { key = "k" }, 12, anonymous), "reject")
  t.eq(p:partition(t.record { key = "k", headers = { tenant = "acme" } }, 12,
    anonymous), 7)
  t.ok(p:partition(t.record { key = "k" }, 12, { principal = "User:a" }) >= 0)
end)

local function shows(p, key, value)
  return p:fetch(t.record { key = key, value = value }).verdict == "keep"
end

local function count(percent)
  local p, found = t.plugin { percent = percent }, 0
  for i = 1, 2000 do
    if shows(p, "key " .. i, "v") then found = found + 1 end
  end
  return found
end

t.test("the share of the keys is about the percent", function()
  t.eq(count(0), 0)
  t.ok(math.abs(count(10) - 200) < 50)
  t.eq(count(100), 2000)
end)
t.test("a larger share includes a smaller one", function()
  local small, large = t.plugin { percent = 10 }, t.plugin { percent = 30 }
  for i = 1, 200 do
    t.ok(shows(large, "key " .. i, "v") or not shows(small, "key " .. i, "v"))
  end
end)
t.test("a tombstone is shown if its key is", function()
  local p = t.plugin { percent = 50 }
  for i = 1, 50 do
    t.eq(shows(p, "key " .. i, nil), shows(p, "key " .. i, "v"))
  end
end)
t.test("a record needs no key", function()
  t.ok(shows(t.plugin { percent = 100 }, nil, "v"))
  t.ok(not shows(t.plugin { percent = 0 }, nil, "v"))
end)

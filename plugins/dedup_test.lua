local function copies(p, key, timestamp)
  return #p:process(t.record { key = key, value = "v", timestamp = timestamp })
end

t.test("a repeat is dropped until its time is over", function()
  local p = t.plugin { within = "1s" }
  t.eq({ copies(p, "a"), copies(p, "b"), copies(p, "a") }, { 1, 1, 0 })
  p:advance(999)
  t.eq(copies(p, "a"), 0)
  t.eq(p:advance(1), {})
  t.eq(copies(p, "a", 0), 1)
end)

t.test("timestamps decide in a backlog", function()
  local p = t.plugin { within = "1s" }
  t.eq({ copies(p, "a", 0), copies(p, "a", 1000), copies(p, "a", 1999) },
    { 1, 1, 0 })
end)

t.test("records without a key are copied", function()
  local p = t.plugin()
  t.eq({ copies(p), copies(p), copies(p, ""), copies(p, "") }, { 1, 1, 1, 1 })
end)

t.test("a tombstone is copied, and makes its key new", function()
  local p = t.plugin()
  copies(p, "a")
  t.eq(#p:process(t.record { key = "a" }), 1)
  t.eq(copies(p, "a"), 1)
end)

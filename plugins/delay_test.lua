t.test("records come out whole when they are due", function()
  local p = t.plugin { by = "1s" }
  local records = {
    { key = "\0\255", value = "\255\0", headers = { a = "\254", b = "" } },
    { key = "", headers = {} },
    { value = "", headers = {} },
  }
  for _, record in ipairs(records) do
    t.eq(p:process(t.record(record)), {})
    record.timestamp = 1000
  end
  t.eq(p:advance(999), {})
  t.eq(p:advance(1), records)
  t.eq(p:advance(9999), {})
end)

t.test("a partition keeps its order when timestamps go back", function()
  local p = t.plugin()
  for i = 1, 20 do
    p:process(t.record { value = tostring(i), timestamp = 100 - i })
  end
  local emits = p:advance(60000)
  for i = 1, 20 do t.eq(emits[i].value, tostring(i)) end
end)

t.test("a timestamp in the future counts as now", function()
  local p = t.plugin()
  p:process(t.record { timestamp = 2 * tm.time.now() })
  t.ok(p:advance(0)[1].timestamp <= tm.time.now() + 60000)
end)

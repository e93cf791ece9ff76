local function send(p, timestamp, value, key)
  return select(2, p:process(t.record { timestamp = timestamp, value = value, key = key }))
end

local function sum_of(...)
  local p = t.plugin { sum = "n" }
  for _, text in ipairs { ... } do t.eq(send(p, 0, '{"n":' .. text .. "}"), nil) end
  return p:advance(90000)[1].value:match('"sum":(.*)}')
end

t.test("each window and key is emitted once, after the grace", function()
  local p = t.plugin { size = "1s", grace = "1s", by = "page", sum = "ms" }
  send(p, 1000, '{"page":"a","ms":5}')
  send(p, 2000, '{"page":"a","ms":9}')
  send(p, 1999, '{"page":"a"}')
  t.eq(p:advance(999), {})
  t.eq(p:advance(1), { { key = "a", timestamp = 1999, headers = {},
    value = '{"start":1000,"end":2000,"count":2,"sum":5}' } })
  t.ok(send(p, 1500, '{"page":"b"}'):find("late"))
  t.eq(#p:advance(5000), 1)
end)

t.test("without `by`, the key counts; a missing key is not an empty one", function()
  local p = t.plugin()
  send(p, 0, "v", "")
  send(p, 0, "v")
  send(p, 0, nil)
  local emits = p:advance(90000)
  t.eq({ emits[1].key, emits[2].key }, { nil, "" })
  t.eq(emits[1].value, '{"start":0,"end":60000,"count":2}')
end)

t.test("sums are exact where they can be", function()
  t.eq(sum_of("0.1", "0.2"), "0.3")
  t.eq(sum_of("1e20", "1.5", "-1e20"), "1.5")
  t.eq(sum_of("9007199254740993", "null", "2"), "9007199254740995")
  t.eq(sum_of('"10.10"', "1"), "11.1")
  t.eq(sum_of("9223372036854775807", "1"), "9.22337203685478e+18")
  t.eq(sum_of("1e308", "1e308"), "null")
end)

t.test("a record that cannot be counted is a dead letter", function()
  local p = t.plugin { sum = "n" }
  t.ok(send(p, 0, '{"n":"five"}'):find('"n" is not a number'))
  t.ok(send(p, 0, "broken"))
  t.ok(send(p, math.maxinteger, "{}"):find("not a time"))
end)

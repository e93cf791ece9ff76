local function join(options)
  options.within, options.grace = "10s", "5s"
  return t.plugin(options,
    { from = { "a", "b" }, to = { "pairs", options.unmatched } })
end

local function send(p, topic, timestamp, value, key)
  return p:process(t.record { topic = topic, timestamp = timestamp,
    value = value, key = key or "k" })
end

local function values(emits)
  local list = {}
  for i, emit in ipairs(emits) do list[i] = emit.value end
  return list
end

t.test("each pair within the time is emitted, in either order", function()
  local p = join {}
  t.eq(send(p, "b", 20000, "1"), {})
  t.eq(send(p, "a", 9999, "2"), {})
  t.eq(send(p, "a", 10000, "3"), { { topic = "pairs", key = "k",
    value = '{"a":3,"b":1}', timestamp = 20000, headers = {} } })
  t.eq(values(send(p, "b", 15000, "4")), { '{"a":2,"b":4}', '{"a":3,"b":4}' })
  t.eq(send(p, "b", 15000, "5", "other"), {})
end)

t.test("values keep their digits; text and tombstones become JSON", function()
  local p = join {}
  send(p, "a", 1, '{"n": 10.10, "id": 18446744073709551557}')
  t.eq(values(send(p, "b", 1, 'say "hi"')),
    { '{"a":{"n": 10.10, "id": 18446744073709551557},"b":"say \\"hi\\""}' })
  t.ok(send(p, "b", 1, nil)[1].value:find(',"b":null}$'))
  t.ok(select(2, send(p, "b", 1, "\255")):find("not JSON or text"))
end)

t.test("an unmatched record of the first source is emitted unchanged", function()
  local p = join { unmatched = "alone" }
  p:process(t.record { topic = "a", timestamp = 1000, key = "k", value = "text",
    headers = { h = "1" } })
  send(p, "a", 1000, "1", "matched")
  send(p, "b", 1000, "2", "matched")
  send(p, "b", 1000, "3", "second")
  t.eq(p:advance(15000), {})
  t.eq(p:advance(1), { { topic = "alone", key = "k", value = "text",
    timestamp = 1000, headers = { h = "1" } } })
end)

t.test("a record is late once a partner may have left", function()
  local p = join {}
  send(p, "a", 1000, "1")
  p:advance(15001)
  t.ok(select(2, send(p, "b", 11000, "2")):find("late"))
  t.eq({ send(p, "b", 11001, "2") }, { {} })
end)

t.test("fields are compared as text, and become the key", function()
  local p = join { by = { "id", "order.id" } }
  send(p, "a", 1, '{"id":7.0}', "x")
  t.eq(send(p, "b", 1, '{"order":{"id":"7"}}', "y")[1].key, "7")
  t.ok(select(2, send(p, "b", 1, '{"id":7}')):find('it has no "order.id"'))
end)

t.test("a record without a key is a dead letter", function()
  local _, reason = join {}:process(t.record { topic = "a", value = "1" })
  t.ok(reason:find("set `by`"))
end)

t.test("a busy key keeps each record, also beyond its own entry", function()
  local p = join { unmatched = "alone" }
  for i = 1, 500 do send(p, "a", 20000 + i, tostring(i)) end
  t.eq(values(send(p, "b", 30499, "0")), { '{"a":499,"b":0}', '{"a":500,"b":0}' })
  local alone = values(p:advance(60000))
  t.eq({ #alone, alone[1], alone[498] }, { 498, "1", "498" })
end)

t.test("a busy key gives all results, however rarely its timers run", function()
  for _, records_per_run in ipairs { 1, 70, 1000 } do
    local p, sent = join { unmatched = "alone" }, { a = {}, b = {} }
    local got, wanted = {}, {}
    for i = 1, 600 do
      local topic = i % 200 < 3 and "b" or "a"
      sent[topic][i] = 20000 + i * 150 - i * 7919 % 5000
      local results = values(send(p, topic, sent[topic][i], tostring(i)))
      table.move(results, 1, #results, #got + 1, got)
      if i % records_per_run == 0 or i == 600 then
        results = values(p:advance(i == 600 and 60000 or 0))
        table.move(results, 1, #results, #got + 1, got)
      end
    end
    for a, a_time in pairs(sent.a) do
      local before = #wanted
      for b, b_time in pairs(sent.b) do
        if math.abs(a_time - b_time) <= 10000 then
          wanted[#wanted + 1] = ('{"a":%d,"b":%d}'):format(a, b)
        end
      end
      if #wanted == before then wanted[before + 1] = tostring(a) end
    end
    table.sort(got)
    table.sort(wanted)
    t.eq(got, wanted)
  end
end)

t.fails("the pairs of one record are limited", function()
  local p, large = join {}, '"' .. ("x"):rep(400000) .. '"'
  for _ = 1, 40 do send(p, "a", 1, large) end
  send(p, "b", 1, "1")
end, 'the key "k" has too many partners')

t.fails("it needs two sources", function()
  t.plugin({}, { from = { "a" }, to = { "b" } })
end, "join needs two sources")

t.test("order and null members of a key do not count", function()
  local p = join { unmatched = "alone" }
  send(p, "a", 1, "1", '{"x":1,"y":2}')
  t.eq(send(p, "b", 1, "2", '{"x":2,"y":1}'), {})
  t.eq(send(p, "b", 1, "3", '{"x":1}'), {})
  t.eq(send(p, "b", 1, "4", '{"y":"2", "z":null, "x":1}')[1].key, '{"x":1,"y":2}')
  t.eq(values(send(p, "a", 1, "5", '{"y":2,"x":1}')), { '{"a":5,"b":4}' })
  t.eq(p:advance(60000), {})
end)

t.test("the same holds for a field that is an object", function()
  local p = join { by = "k" }
  send(p, "a", 1, '{"k":{"x":1,"y":null}}')
  t.eq(send(p, "b", 1, '{"k":{"z":1}}'), {})
  t.eq(send(p, "b", 1, '{"k":1}'), {})
  t.eq(send(p, "b", 1, '{"k":{"x":"1"}}')[1].key, '{"x":1,"y":null}')
end)

t.test("a busy key is found under another text, as long as its rows wait", function()
  local p = join {}
  for i = 1, 100 do send(p, "a", i * 200, tostring(i), '{"x":1}') end
  p:advance(14000)
  t.eq(values(send(p, "b", 29800, "0", '{"x": 1}')),
    { '{"a":99,"b":0}', '{"a":100,"b":0}' })
  for i = 1, 100 do send(p, "a", 50000 + i * 100, tostring(i), '{"x":2}') end
  t.eq(#send(p, "b", 69900, "0", '{"x": 2}'), 2)
end)

t.test("many fields with one value do not fill an entry", function()
  local p = join {}
  for i = 1, 1200 do send(p, "a", 1, "1", ('{"%s%d":1}'):format(("x"):rep(500), i)) end
  t.eq(#send(p, "b", 1, "2", ('{"%s1":1}'):format(("x"):rep(500))), 1)
end)

local NINE = 1801386000000 -- 2027-01-31T09:00:00Z

local function sent(text)
  return t.record { timestamp = 1000, headers = { ["not-before"] = text } }
end

t.test("a delay counts from the timestamp, also after a failure", function()
  local p = t.plugin { delay = "5s" }
  t.eq(p:route(sent()), { at = 6000 })
  t.eq(p:route(sent(), { deliveries = 2, failed_at = 9000 }), { at = 6000 })
  t.eq(p:route(sent "0"), { at = 6000 })
end)

t.test("the header has milliseconds or ISO 8601", function()
  local p = t.plugin()
  t.eq(p:route(sent(tostring(NINE))), { at = NINE })
  t.eq(p:route(sent "2027-01-31T10:00:00+01:00"), { at = NINE })
  t.eq(p:route(sent "0"), {})
  t.eq(p:route(sent()), {})
end)

t.test("a named header wins over the delay", function()
  local p = t.plugin { delay = "5s", header = "h" }
  t.eq(p:route(t.record { headers = { h = tostring(NINE) } }), { at = NINE })
  t.eq(p:route(sent()), { at = 6000 })
end)

for _, text in ipairs { "", "soon", "5m", "1801386000", ("9"):rep(30) } do
  t.fails(('the header "%s"'):format(text), function()
    t.plugin():route(sent(text))
  end, "is not a time")
end

t.test("without a timestamp, only the first delivery waits from now", function()
  local p, record = t.plugin { delay = "5s" }, t.record { timestamp = -1 }
  local before = tm.time.now()
  t.ok(p:route(record).at >= before + 5000)
  t.eq(p:route(record, { deliveries = 1, failed_at = before }).at, nil)
end)

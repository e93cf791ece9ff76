-- Tests of %s.lua: tidemark plugin test plugins/%s.lua

t.test("a window gives one count for each key", function()
  local p = t.plugin() -- with its default options; the clock is at 0
  for _, key in ipairs { "ada", "bob", "ada" } do
    t.eq(p:process(t.record { key = key }), {})
  end
  local emits = p:advance(65000)
  t.eq(#emits, 2)
  t.eq(emits[1].key, "ada")
  t.eq(tm.json.decode(emits[1].value), { start = 0, count = 2 })
end)

t.test("an open window emits nothing", function()
  local p = t.plugin { window = "1h" }
  p:process(t.record { key = "ada" })
  t.eq(p:advance(65000), {})
end)

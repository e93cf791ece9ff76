-- Tests of %s.lua: tidemark plugin test plugins/%s.lua

local p = t.plugin() -- the plugin, with its default options

t.test("a new record waits only for its key", function()
  t.eq(p:route(t.record { key = "ada" }), { key = "ada" })
end)

t.test("the third failure is followed by three pauses", function()
  local ctx = { deliveries = 3, failed_at = 50000 }
  t.eq(p:route(t.record {}, ctx), { at = 53000 })
end)

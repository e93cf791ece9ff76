-- Tests of %s.lua: tidemark plugin test plugins/%s.lua

local p = t.plugin() -- the plugin, with its default options

t.test("records of one country go together", function()
  local ada = t.record { key = "ada", json = { country = "de" } }
  local bob = t.record { key = "bob", json = { country = "de" } }
  t.ok(p:partition(ada, 12)) -- 12: the topic's number of partitions
  t.eq(p:partition(ada, 12), p:partition(bob, 12))
end)

t.test("a record without a country stays where it is", function()
  t.eq(p:partition(t.record { json = { city = "Bonn" } }, 12), nil)
end)

t.test("another field can be chosen", function()
  local by_city = t.plugin { field = "city" }
  t.ok(by_city:partition(t.record { json = { city = "Bonn" } }, 12))
end)

t.fails("a typing error is named", function()
  t.plugin { feild = "city" }
end, "did you mean")

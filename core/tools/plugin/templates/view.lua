-- %s.lua decides which records the readers of a view get.
--
-- This one shows large orders, and all orders to the role "audit".
--
--   tidemark plugin test plugins/%s.lua    runs %s_test.lua
--   echo '{"total":5}' | tidemark plugin run plugins/%s.lua
--
-- To use it, write in config.lua:
--
--   views = { large = { from = "orders", serializers = { "%s" } } }

local least -- init() sets it

---@type tidemark.Serializer
return {
  api = 1, -- the version of this interface
  kind = "serializer",
  name = "%s",
  version = "1.0.0",

  -- The options that config.lua may set.
  options = {
    least = { type = "number", default = 100 },
  },

  -- Runs once, before any record.
  init = function(options)
    least = options.least
  end,

  -- Runs for each record at each fetch; ctx describes the reader.
  -- Return nothing to show the record, a string to replace its
  -- value, or tm.drop(why) to hide it.
  on_fetch = function(record, ctx)
    if ctx.roles.audit then
      return
    end
    -- A decimal of Avro is a string, such as "12.50".
    local total = tonumber((record:json("total")) or "")
    if not total or total < least then
      return tm.drop("the order is too small")
    end
  end,
}

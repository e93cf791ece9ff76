-- %s.lua decides how a queue delivers each record.
--
-- This one delivers the records of a key in order, and waits
-- longer after each failed delivery. Change it as you like.
--
--   tidemark plugin test plugins/%s.lua    runs %s_test.lua
--   echo hello | tidemark plugin run plugins/%s.lua --key ada
--
-- To use it for the share group mail, write in config.lua:
--
--   groups = { mail = { queue = { router = "%s" } } }

local pause -- init() sets it

---@type tidemark.Router
return {
  api = 1, -- the version of this interface
  kind = "router",
  name = "%s",
  version = "1.0.0",

  -- The options that config.lua may set.
  options = {
    pause = { type = "duration", default = "1s" },
  },

  -- Runs once, before any record.
  init = function(options)
    pause = options.pause
  end,

  -- Runs for each record, and again after each failed delivery.
  -- Return nothing, tm.drop(why), tm.dead_letter(why), or a table:
  --   key  the record waits for older records with this key
  --   at   it waits for this time, in milliseconds since 1970
  --   to   only a member with this client.id gets it
  route = function(record, ctx)
    return {
      key = record.key,
      at = ctx.failed_at and ctx.failed_at + pause * ctx.deliveries,
    }
  end,
}

-- %s.lua checks each record of a topic before it is stored.
--
-- This one refuses values without an id. Change it as you like.
--
--   tidemark plugin test plugins/%s.lua    runs %s_test.lua
--   echo '{"id":1}' | tidemark plugin run plugins/%s.lua
--
-- To use it, write in config.lua:
--
--   topics = { orders = { serializers = { "%s" } } }
--
-- Producers get an error for a bad record. To move such records
-- to the topic orders.dlq instead:
--
--   serializers = { { "%s", on_error = "dead_letter" } }

local field -- init() sets it

---@type tidemark.Serializer
return {
  api = 1, -- the version of this interface
  kind = "serializer",
  name = "%s",
  version = "1.0.0",

  -- The options that config.lua may set.
  options = {
    field = { type = "string", default = "id" },
  },

  -- Runs once, before any record.
  init = function(options)
    field = options.field
  end,

  -- Runs for each record. Return nothing to keep it, a string to
  -- replace its value, or a verdict: tm.reject(why),
  -- tm.dead_letter(why), tm.drop(why) or tm.mark(why).
  on_produce = function(record)
    local value = record:json()
    if type(value) ~= "table" then
      return tm.reject("the value is not a JSON object")
    end
    if value[field] == nil or value[field] == tm.NULL then
      return tm.reject(field .. " is missing")
    end
  end,
}

-- %s.lua decides which partition each record of a topic goes to.
--
-- This one keeps the records of a country together: all with values such as
-- {"country":"de"} go to one partition. Change it as you like.
--
--   tidemark plugin test plugins/%s.lua    runs %s_test.lua
--   echo '{"country":"de"}' | tidemark plugin run plugins/%s.lua
--
-- To use it, write in config.lua:
--
--   topics = { orders = { partitions = 4, partitioner = "%s" } }
--
-- or, with another field, partitioner = { "%s", field = "city" }.
-- Then run: tidemark apply

local field -- init() sets it

return {
  api = 1, -- the version of this interface
  kind = "partitioner",
  name = "%s",
  version = "1.0.0",
  deterministic = "record", -- equal records go to one partition

  -- What config.lua may set. Tidemark checks the type and names typing errors.
  options = {
    field = { type = "string", default = "country", doc = "a field of the value" },
  },

  -- Runs once, before any record.
  init = function(options)
    field = options.field
  end,

  -- Runs for each record. all: the partitions of the topic, { 0, 1, 2, ... }.
  -- Returns one of them, or nil: the record stays where its client sent it.
  partition = function(_key, all, _available, record)
    local value, why = record:json(field) -- nil where there is no such field
    if type(value) ~= "string" then
      return nil, why -- with a reason, as for broken JSON, the record fails
    end
    -- The hash that Kafka's clients use: a number from 0 to #all - 1. Lists of
    -- Lua begin at 1.
    return all[tm.hash.kafka(value, #all) + 1]
  end,
}

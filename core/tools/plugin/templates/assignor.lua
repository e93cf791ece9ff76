-- %s.lua decides which member of a group reads which partitions.
--
-- Here the first member reads only partition 0 of each topic, and the
-- other members share the rest. Change it as you like.
--
--   tidemark plugin test plugins/%s.lua
--   tidemark plugin run plugins/%s.lua --members 3
--
-- To use it, write in config.lua:
--
--   groups = { ["billing*"] = { assignor = "%s" } }

---@type tidemark.Assignor
return {
  api = 1, -- the version of this interface
  kind = "assignor",
  name = "%s",
  version = "1.0.0",

  -- Runs at each rebalance. The members are sorted by id. This example
  -- assumes that all of them subscribe to the same topics.
  assign = function(group, topics)
    local plan, members = {}, group.members
    for _, p in ipairs(tm.assign.each(group, topics)) do
      local place = 1 -- p also has topic, lag, rate and leader
      if p.id > 0 and #members > 1 then
        place = 2 + (p.id - 1) % (#members - 1)
      end
      tm.assign.give(plan, members[place], p)
    end
    return plan
  end,
}

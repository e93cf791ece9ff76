-- lag-aware: members get equal shares of the work, not of the partitions.
--
--   groups = { ["billing*"] = { assignor = "lag-aware" } }
--
-- The work of a partition is its lag, plus the records that will arrive within
-- the horizon at the current rate. A very busy partition gets its own member.
local joined = require "lib.joined"
local options

---@param p joined.Partition
---@return number
local function work(p)
  return options.base * (p.joined or 1) + (p.lag or 0)
    + (p.rate or 0) * options.horizon / 1000
end

---@type tidemark.Assignor
return {
  api = 1,
  kind = "assignor",
  name = "lag-aware",
  version = "1.1.0",
  doc = "Balances lag and incoming records among the members",
  options = {
    stickiness = { type = "number", default = 0.2, min = 0, max = 10,
      doc = "Fraction above its share that a member may keep, to save moves" },
    horizon = { type = "duration", default = "1m",
      doc = "Records expected within this time count like lag" },
    base = { type = "integer", default = 100, min = 0,
      doc = "Records added to each partition, so a small lag moves nothing" },
  },
  init = function(given) options = given end,
  assign = joined.keep(function(group, topics)
    return tm.assign.balance(group, topics, work, options.stickiness)
  end),
}

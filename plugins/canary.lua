-- canary: a new version of a consumer reads only the partitions that you name.
--
--   groups = { checkout = { assignor = { "canary", partitions = { 0, 1 } } } }
--
-- Members whose client id matches share these partitions of each topic, and the
-- other members share the rest. If one side has no member for a topic, the
-- other side reads all of it.
local joined = require "lib.joined"
local match
local chosen = {}

---@type tidemark.Assignor
return {
  api = 1,
  kind = "assignor",
  name = "canary",
  version = "1.1.0",
  doc = "Gives chosen partitions to canary members, and the rest to others",
  options = {
    match = { type = "pattern", default = "%-canary$",
      doc = "Lua pattern for the client ids of canaries" },
    partitions = { type = "integer[]", default = { 0 },
      doc = "The partitions of each topic that canaries read" },
  },
  init = function(options)
    match = options.match
    for _, id in ipairs(options.partitions) do chosen[id] = true end
  end,
  assign = joined.keep(function(group, topics)
    local sides, plan = { canary = {}, rest = {} }, {}
    for _, member in ipairs(group.members) do
      local side = member.client_id:find(match) and "canary" or "rest"
      table.insert(sides[side], member)
    end
    if #sides.canary == 0 or #sides.rest == 0 then
      return tm.assign.sticky(group, topics)
    end
    local parts = tm.assign.split(topics, function(p)
      return chosen[p.id] and "canary" or "rest"
    end)
    for side, part in pairs(parts) do
      local shares = tm.assign.sticky({ members = sides[side] }, part)
      for id, share in pairs(shares) do plan[id] = share end
    end
    return tm.assign.repair(plan, group, topics)
  end),
}

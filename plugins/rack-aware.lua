-- rack-aware: members read the partitions whose leader is in their own rack.
--
--   groups = { billing = { assignor = "rack-aware" } }
--
-- Brokers set node.rack, and consumers set client.rack. A rack gets no more
-- than its members' share; the other partitions go to the least loaded members.
local joined = require "lib.joined"

---@param group tidemark.Group
---@return table<string, tidemark.Member[]>
local function members_by_rack(group)
  local racks = {}
  for _, member in ipairs(group.members) do
    if member.rack then
      racks[member.rack] = racks[member.rack] or {}
      table.insert(racks[member.rack], member)
    end
  end
  return racks
end

---@type tidemark.Assignor
return {
  api = 1,
  kind = "assignor",
  name = "rack-aware",
  version = "1.1.0",
  doc = "Gives members the partitions that are led in their rack",
  assign = joined.keep(function(group, topics)
    local racks, room, plan = members_by_rack(group), {}, {}
    local total = #tm.assign.each(group, topics)
    for rack, members in pairs(racks) do
      room[rack] = math.ceil(total * #members / #group.members)
    end
    local near = tm.assign.split(topics, function(p)
      local rack = p.racks[1]
      if (room[rack] or 0) == 0 then return nil end
      room[rack] = room[rack] - 1
      return rack
    end)
    if next(near) == nil then return tm.assign.sticky(group, topics) end
    for rack, part in pairs(near) do
      local shares = tm.assign.sticky({ members = racks[rack] }, part)
      for id, share in pairs(shares) do plan[id] = share end
    end
    return tm.assign.repair(plan, group, topics)
  end),
}

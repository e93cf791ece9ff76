-- Gives each member one partition, and the last member the rest.
---@type tidemark.Assignor
return {
  api = 1,
  assign = function(group, topics)
    local plan, members = {}, group.members
    for _, p in ipairs(tm.assign.each(group, topics)) do
      tm.assign.give(plan, members[p.id + 1] or members[#members], p)
    end
    return plan
  end,
}

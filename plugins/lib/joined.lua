-- joined: lets an assignor keep the promise of the strategy `range`.
--
-- Consumers that join topics need partition N of each topic at one member.
-- `range` does that for topics with the same subscribers and the same number of
-- partitions. So an assignor gets only the first of such topics, and its plan
-- is copied to the others.
local joined = {}

---@param group tidemark.Group
---@param topics tidemark.Topics
---@return string[][] # the names of the topics of each join, sorted
local function find_joins(group, topics)
  local marks, names, joins, by_mark = {}, {}, {}, {}
  for name, topic in pairs(topics) do
    marks[name], names[#names + 1] = { #topic.partitions }, name
  end
  for i, member in ipairs(group.members) do
    for _, name in ipairs(member.topics) do table.insert(marks[name], i) end
  end
  table.sort(names)
  for _, name in ipairs(names) do
    local mark = table.concat(marks[name], " ")
    if not by_mark[mark] then
      by_mark[mark] = {}
      table.insert(joins, by_mark[mark])
    end
    table.insert(by_mark[mark], name)
  end
  return joins
end

---@class joined.Partition: tidemark.PartitionInfo
---@field joined integer? # the number of topics that it stands for

-- The first topic gets the lag and the rate of all.
---@param names string[]
---@param topics tidemark.Topics
local function add_to_first(names, topics)
  for i, first in ipairs(topics[names[1]].partitions) do
    ---@cast first joined.Partition
    for k = 2, #names do
      local other = topics[names[k]].partitions[i]
      first.lag = (first.lag or 0) + (other.lag or 0)
      first.rate = (first.rate or 0) + (other.rate or 0)
      first.joined = k
    end
  end
end

---@alias joined.Assign fun(group: tidemark.Group, topics: tidemark.Topics): tidemark.Plan

---@param assign joined.Assign
---@return joined.Assign
function joined.keep(assign)
  return function(group, topics)
    if not group.wants_range then return assign(group, topics) end
    local firsts, joins = {}, {}
    for _, names in ipairs(find_joins(group, topics)) do
      add_to_first(names, topics)
      firsts[names[1]], joins[names[1]] = topics[names[1]], names
    end
    local plan = {}
    for id, share in pairs(assign(group, firsts)) do
      plan[id] = {}
      for first, partitions in pairs(share) do
        for _, name in ipairs(joins[first]) do plan[id][name] = partitions end
      end
    end
    return plan
  end
end

return joined

-- regex: the regular expressions of JSON Schema (ECMA 262), in linear time.
--
-- regex_parser.lua has the syntax. A pattern becomes a graph of nodes. Matching
-- follows all paths at once, and caches each set of nodes as a state, so most
-- characters cost one lookup.
--
-- A lookaround is a condition of a position, like ^ and $. One pass over the
-- text finds all positions where it holds; for a lookahead, it runs backwards.
local parser = require "lib.regex_parser"
local START, END, byte = parser.START, parser.END, string.byte

-- A node has `test` and `after`; or `bit`, `is_set` and `after`; or it is a
-- list of the nodes that it forks to.
---@alias regex.Node table
---@alias regex.Graph { first: regex.Node, goal: regex.Node, bits: integer }
---@alias regex.Matcher fun(text: string): boolean

-- A pattern is built again when its states take too much memory, and so are all
-- patterns when they do together. A unit is about 20 bytes.
local CACHED_MAX, STATES_MAX = 600000, 150000
local NODE_UNITS, STATE_UNITS, STEP_UNITS = 8, 16, 2
local built, cached = {}, 0 ---@type table<string, regex.Matcher>, integer

---@param whole regex.Tree
---@param is_backwards boolean
---@return regex.Graph
local function build_graph(whole, is_backwards)
  local count, bits = 0, 0
  local function node(fields)
    count = count + 1
    fields.id = count
    return fields
  end
  local function build(tree, after)
    local first = after
    if tree.test then
      first = node { test = tree.test, after = after }
    elseif tree.bit then
      bits = bits | tree.bit
      first = node { bit = tree.bit, is_set = tree.is_set, after = after }
    elseif tree.choices then
      first = node {}
      for i, choice in ipairs(tree.choices) do
        first[i] = build(choice, after)
      end
    elseif tree.repeated then
      if not tree.most then
        first = node { after }
        first[2] = build(tree.repeated, first)
      end
      for _ = 1, (tree.most or 0) - tree.least do
        first = node { build(tree.repeated, first), after }
      end
      for _ = 1, tree.least do first = build(tree.repeated, first) end
    else
      for i = 1, #tree do
        first = build(tree[is_backwards and i or #tree + 1 - i], first)
      end
    end
    return first
  end
  local goal = node {}
  local first = build(whole, goal)
  cached = cached + count * NODE_UNITS
  return { first = first, goal = goal, bits = bits }
end

---Follows the graph over one character. A match may begin at any position.
---@param graph regex.Graph
---@param from regex.Node[]
---@param bits integer the conditions that hold before the character
---@param code integer
---@return regex.Node[] # the nodes after the character
---@return boolean # whether a match ends before the character
local function advance(graph, from, bits, code)
  local stack, top = table.move(from, 1, #from, 2, { graph.first }), #from + 1
  local seen, to = {}, {}
  while top > 0 do
    local node = stack[top]
    top = top - 1
    if not seen[node] then
      seen[node] = true
      if node.test then
        if node.test(code) then to[#to + 1] = node.after end
      elseif not node.bit then
        for i = 1, #node do stack[top + i] = node[i] end
        top = top + #node
      elseif (bits & node.bit ~= 0) == node.is_set then
        top = top + 1
        stack[top] = node.after
      end
    end
  end
  return to, seen[graph.goal] or false
end

---Returns a function that finds or creates the state for a set of nodes.
---@param pattern string
---@param lazy table the metatable of the states
---@return fun(nodes: regex.Node[], has_matched: boolean): table
local function state_cache(pattern, lazy)
  local states, units = {}, 0
  return function(nodes, has_matched)
    if cached > CACHED_MAX then
      built, cached, states, units = {}, 0, {}, 0
    elseif units > STATES_MAX then
      built[pattern], cached, states, units = nil, cached - units, {}, 0
    end
    local ids = {}
    for i = 1, #nodes do ids[i] = nodes[i].id end
    table.sort(ids)
    local key = table.concat(ids, ",") .. (has_matched and "!" or "")
    local added = STEP_UNITS + (states[key] and 0 or STATE_UNITS + #nodes)
    cached, units = cached + added, units + added
    states[key] = states[key]
      or setmetatable({ nodes = nodes, has_matched = has_matched }, lazy)
    return states[key]
  end
end

-- A state's keys are the bytes of ASCII, the negated codes of other characters,
-- and PAST for positions after the end of the text. Any other byte leads to the
-- state WIDE, which no byte leaves.
local PAST, WIDE = 256, {}
for code = 0, PAST do WIDE[code] = WIDE end

---@param pattern string
---@param graph regex.Graph
---@return table # the first state; `matches` says if the text may end in a state
local function plain_states(pattern, graph)
  local lazy = {}
  local find_state = state_cache(pattern, lazy)
  function lazy.__index(state, input)
    local bits = rawget(state, "is_first") and START or 0
    if input == "matches" then
      state.matches = state.has_matched
        or select(2, advance(graph, state.nodes, bits | END, 0))
    elseif input == PAST or input > 127 then
      state[input] = input == PAST and state or WIDE
    elseif state.has_matched then
      state[input] = find_state({}, true)
    else
      local nodes, has_matched =
        advance(graph, state.nodes, bits, math.abs(input))
      state[input] = find_state(has_matched and {} or nodes, has_matched)
    end
    return state[input]
  end
  return setmetatable({ nodes = {}, has_matched = false, is_first = true }, lazy)
end

---@param state table
---@param text string
---@return boolean
local function run_plain(state, text)
  for i = 1, #text, 8 do -- eight bytes a call: calls cost more than lookups
    local a, b, c, d, e, f, g, h = byte(text, i, i + 7)
    local after = h and state[a][b][c][d][e][f][g][h]
      or state[a][b or PAST][c or PAST][d or PAST][e or PAST][f or PAST]
        [g or PAST]
    if after == WIDE then
      for _, code in utf8.codes(text:sub(i)) do
        state = state[code > 127 and -code or code]
      end
      break
    end
    state = after
  end
  return state.matches
end

-- A *cell* describes a position: the code of the next character, and above it
-- the bits of the conditions that hold.
local CODE_BITS = 21
local CODE = (1 << CODE_BITS) - 1

---Returns a function that sets a bit in each cell where a match ends. It
---returns whether there is such a cell.
---@param pattern string
---@param tree regex.Tree
---@param is_backwards boolean
---@param bit integer
---@return fun(cells: integer[]): boolean
local function marker(pattern, tree, is_backwards, bit)
  local graph, lazy = build_graph(tree, is_backwards), {}
  local find_state = state_cache(pattern, lazy)
  function lazy.__index(state, cell)
    state[cell] =
      find_state(advance(graph, state.nodes, cell >> CODE_BITS, cell & CODE))
    return state[cell]
  end
  local used, mark = graph.bits << CODE_BITS, bit << CODE_BITS
  return function(cells)
    local state, has_matched = find_state({}, false), false
    local from, to, step, back = 1, #cells, 1, 0
    if is_backwards then from, to, step, back = to, from, -1, 1 end
    for i = from, to, step do
      state = state[cells[i] & used | cells[i - back] & CODE]
      if state.has_matched then
        cells[i], has_matched = cells[i] | mark, true
      end
    end
    return has_matched
  end
end

---@param pattern string
---@param tree regex.Tree
---@param looks regex.Look[]
---@return regex.Matcher
local function matcher_with_looks(pattern, tree, looks)
  local markers, whole = {}, marker(pattern, tree, false, 0)
  for i, look in ipairs(looks) do
    markers[i] = marker(pattern, look.tree, look.is_ahead, look.bit)
  end
  return function(text)
    local cells, count = { [0] = 0 }, 1
    for _, code in utf8.codes(text) do cells[count], count = code, count + 1 end
    cells[count] = END << CODE_BITS
    cells[1] = cells[1] | START << CODE_BITS
    for i = 1, #markers do markers[i](cells) end
    return whole(cells)
  end
end

---Splits ^(?=a)(?!b)c into ^a, ^b and ^c, which are much faster to match.
---@param tree regex.Tree
---@param looks regex.Look[]
---@return regex.Tree[]? # nil if the pattern has other lookarounds
local function split_leading_looks(tree, looks)
  local anchor, parts = tree[1], {}
  if looks[1] and not (anchor and anchor.bit == START) then return nil end
  for i, look in ipairs(looks) do
    local condition = tree[i + 1]
    if not (look.is_ahead and condition and condition.bit == look.bit) then
      return nil
    end
    parts[i] = { anchor, look.tree, is_set = condition.is_set }
  end
  parts[#looks + 1] = looks[1]
    and table.move(tree, #looks + 2, #tree, 2, { anchor }) or { tree }
  return parts
end

---@param pattern string
---@return regex.Matcher
local function build_matcher(pattern)
  local tree, looks, lengths = parser.parse(pattern)
  local parts = split_leading_looks(tree, looks)
  if not parts then return matcher_with_looks(pattern, tree, looks) end
  local starts, wanted = {}, {}
  for i, part in ipairs(parts) do
    starts[i] = plain_states(pattern, build_graph(part, false))
    wanted[i] = part.is_set ~= false
  end
  return function(text)
    for i = 1, #starts do
      if run_plain(starts[i], text) ~= wanted[i] then return false end
    end
    if not lengths then return true end
    local length = utf8.len(text)
    return length >= lengths[1] and length <= lengths[2]
  end
end

local matchers = {} ---@type table<string, regex.Matcher> by pattern

---Raises an error if the pattern is wrong or not supported.
---@param pattern string
---@return regex.Matcher # whether the pattern occurs in a UTF-8 text
return function(pattern)
  if not matchers[pattern] then
    parser.parse(pattern)
    matchers[pattern] = function(text)
      if built[pattern] then return built[pattern](text) end
      local matcher = build_matcher(pattern)
      built[pattern] = matcher
      return matcher(text)
    end
  end
  return matchers[pattern]
end

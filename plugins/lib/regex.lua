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

-- Graphs and states are built on demand, which costs a record no time.
local setup = require "lib.setup"

-- All graphs are dropped when they have too many nodes, and all states when
-- they take too much memory. A unit is about 20 bytes.
local NODES_MAX, SMALL_CACHE_UNITS, LARGE_CACHE_UNITS = 120000, 50000, 300000
local STATE_UNITS, STEP_UNITS = 16, 2
local built, node_count = {}, 0 ---@type table<string, regex.Matcher>, integer
local states_of = {} ---@type table<table, table<string, table>> by metatable
local has_steps = {} ---@type table<table, true> by state
local units, units_max = 0, SMALL_CACHE_UNITS

local function drop_states()
  for state in next, has_steps do
    for input in next, state do
      if type(input) == "number" then state[input] = nil end
    end
  end
  states_of, has_steps, units = {}, {}, 0
end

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
  node_count = node_count + count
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

---Finds or creates the state for a set of nodes.
---@param lazy table the metatable of the graph's states
---@param nodes regex.Node[]
---@param has_matched boolean
---@return table
local function find_state(lazy, nodes, has_matched)
  local ids, states = {}, states_of[lazy] or {}
  for i = 1, #nodes do ids[i] = nodes[i].id end
  table.sort(ids)
  local key = table.concat(ids, ",") .. (has_matched and "!" or "")
  if not states[key] then
    states_of[lazy], units = states, units + STATE_UNITS + #nodes
    states[key] =
      setmetatable({ nodes = nodes, has_matched = has_matched }, lazy)
  end
  return states[key]
end

---@param follow fun(state: table, input: any): any
---@return table # a metatable for states, which caches the results of `follow`
local function lazy_steps(follow)
  local function add_step(state, input)
    if units > units_max then drop_states() end
    has_steps[state], units = true, units + STEP_UNITS
    state[input] = follow(state, input)
    return state[input]
  end
  return {
    __index = function(state, input) return setup(add_step, state, input) end,
  }
end

-- A state's keys are the bytes of ASCII, the negated codes of other characters,
-- and PAST for positions after the end of the text. Any other byte leads to the
-- state WIDE, which no byte leaves.
local PAST, WIDE = 256, {}
for code = 0, PAST do WIDE[code] = WIDE end

---@param graph regex.Graph
---@return table # the first state; `matches` says if the text may end in a state
local function plain_states(graph)
  local lazy
  lazy = lazy_steps(function(state, input)
    local bits = rawget(state, "is_first") and START or 0
    if input == "matches" then
      return state.has_matched
        or select(2, advance(graph, state.nodes, bits | END, 0))
    end
    if input == PAST then return state end
    if input > 127 then return WIDE end
    if state.has_matched then return find_state(lazy, {}, true) end
    local nodes, has_matched = advance(graph, state.nodes, bits, math.abs(input))
    return find_state(lazy, has_matched and {} or nodes, has_matched)
  end)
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
---@param tree regex.Tree
---@param is_backwards boolean
---@param bit integer
---@return fun(cells: integer[]): boolean
local function marker(tree, is_backwards, bit)
  local graph = build_graph(tree, is_backwards)
  local lazy
  lazy = lazy_steps(function(state, cell)
    return find_state(lazy,
      advance(graph, state.nodes, cell >> CODE_BITS, cell & CODE))
  end)
  local start = find_state(lazy, {}, false)
  local used, mark = graph.bits << CODE_BITS, bit << CODE_BITS
  return function(cells)
    local state, has_matched = start, false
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

---@param tree regex.Tree
---@param looks regex.Look[]
---@return regex.Matcher
local function matcher_with_looks(tree, looks)
  local markers, whole = {}, marker(tree, false, 0)
  for i, look in ipairs(looks) do
    markers[i] = marker(look.tree, look.is_ahead, look.bit)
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
  if node_count > NODES_MAX then
    drop_states()
    built, node_count = {}, 0
  end
  local tree, looks, lengths = parser.parse(pattern)
  local parts = split_leading_looks(tree, looks)
  if not parts then return matcher_with_looks(tree, looks) end
  local starts, wanted = {}, {}
  for i, part in ipairs(parts) do
    starts[i] = plain_states(build_graph(part, false))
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
---@param has_much_memory boolean? if true, all states may take 6 MB, not 1 MB
---@return regex.Matcher # whether the pattern occurs in a UTF-8 text
return function(pattern, has_much_memory)
  if has_much_memory then units_max = LARGE_CACHE_UNITS end
  if not matchers[pattern] then
    parser.parse(pattern)
    matchers[pattern] = function(text)
      if type(text) == "number" then text = tostring(text) end
      if built[pattern] then return built[pattern](text) end
      local matcher = setup(build_matcher, pattern)
      built[pattern] = matcher
      return matcher(text)
    end
  end
  return matchers[pattern]
end

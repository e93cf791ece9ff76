-- regex: the regular expressions of JSON Schema (ECMA 262), in linear time.
--
-- Supported: characters, . [a-z] [^a-z] \d \w \s \D \W \S \n \r \t \uXXXX ^ $
-- ( ) (?: ) | * + ? {n} {n,} {n,m}. Anything else raises an error.
--
-- A pattern becomes a graph of nodes. Matching follows all paths at once, and
-- caches each set of nodes as a state, so most characters cost one lookup.
local NODES_MAX, CACHED_MAX = 5000, 4000
local byte = string.byte

---@alias regex.Test fun(code: integer): boolean
---@alias regex.Part fun(after: table): table Builds nodes that lead to `after`.
---@alias regex.Parser { text: string, at: integer, nodes: integer }

---@param bounds string the first and last character of each range
---@return regex.Test
local function ranges(bounds)
  local codes = { utf8.codepoint(bounds, 1, -1) }
  return function(code)
    for i = 1, #codes, 2 do
      if code >= codes[i] and code <= codes[i + 1] then return true end
    end
    return false
  end
end

---@param test regex.Test
---@return regex.Test
local function except(test)
  return function(code) return not test(code) end
end

local ANY = except(ranges "\n\n\r\r\u{2028}\u{2029}")
local ESCAPES = {
  d = ranges "09", w = ranges "09AZ__az", n = "\n", r = "\r", t = "\t",
  s = ranges("\t\r  \u{a0}\u{a0}\u{1680}\u{1680}\u{2000}\u{200a}\u{2028}\z
    \u{2029}\u{202f}\u{202f}\u{205f}\u{205f}\u{3000}\u{3000}\u{feff}\u{feff}"),
}
for name in ("dws"):gmatch "." do
  ESCAPES[name:upper()] = except(ESCAPES[name])
end

---Consumes the text that a Lua pattern matches next.
---@param p regex.Parser
---@param pattern string
---@return string?
local function take(p, pattern)
  local found = p.text:match("^" .. pattern, p.at)
  if found then p.at = p.at + #found end
  return found
end

---@param p regex.Parser
---@param fields table test and after; anchor and after; or a list of choices
---@return table
local function node(p, fields)
  p.nodes = p.nodes + 1
  if p.nodes > NODES_MAX then error("it repeats too much", 0) end
  fields.id = p.nodes
  return fields
end

---@param p regex.Parser
---@return string|regex.Test # a character, or a class such as \d
local function character(p)
  local hex = take(p, "\\u%x%x%x%x")
  if hex then return utf8.char(tonumber(hex:sub(3), 16)) end
  local is_escaped = take(p, "\\")
  local char = take(p, utf8.charpattern) or error("it ends too early", 0)
  if not is_escaped or not char:find "%w" then return char end
  return ESCAPES[char] or error("\\" .. char .. " is not supported", 0)
end

---@param p regex.Parser after the "["
---@return regex.Test
local function class(p)
  local is_negated, tests = take(p, "%^") ~= nil, {}
  while not take(p, "%]") do
    local first = character(p)
    if type(first) == "string" then
      local is_range = p.text:find("^%-[^%]]", p.at) and take(p, "%-")
      local last = is_range and character(p) or first
      if type(last) ~= "string" or last < first then
        error("a range in [ ] is wrong", 0)
      end
      first = ranges(first .. last)
    end
    tests[#tests + 1] = first
  end
  return function(code)
    for _, test in ipairs(tests) do
      if test(code) then return not is_negated end
    end
    return is_negated
  end
end

local choices

---@param p regex.Parser
---@return regex.Part
local function atom(p)
  if take(p, "%(%?[^:]") then error("of (? only (?: is supported", 0) end
  if take(p, "[*+?]") then error("there is nothing to repeat", 0) end
  if take(p, "%(%?:") or take(p, "%(") then
    local inner = choices(p)
    return take(p, "%)") and inner or error("a ) is missing", 0)
  end
  local anchor, test = take(p, "[$^]"), nil
  if not anchor then
    test = take(p, "%.") and ANY or take(p, "%[") and class(p) or character(p)
    if type(test) == "string" then test = ranges(test .. test) end
  end
  return function(after)
    return node(p, { anchor = anchor, test = test, after = after })
  end
end

local SIGNS = { ["*"] = "{0,}", ["+"] = "{1,}", ["?"] = "{0,1}" }

---@param p regex.Parser
---@return regex.Part
local function repeated(p)
  local part = atom(p)
  local count = SIGNS[take(p, "[*+?]")] or take(p, "{%d+,?%d*}")
  if not count then return part end
  take(p, "%?") -- laziness does not change whether a text matches
  local least, most = tonumber(count:match "%d+"), tonumber(count:match "(%d*)}")
  if most and most < least then error(count .. " is out of order", 0) end
  return function(after)
    local first = node(p, { after })
    if not most then first[2] = part(first) end
    for _ = least + 1, most or 0 do first = node(p, { part(first), after }) end
    for _ = 1, least do first = part(first) end
    return first
  end
end

---@param p regex.Parser
---@return regex.Part
function choices(p)
  local all = {}
  repeat
    local parts = {}
    while p.text:find("^[^|)]", p.at) do parts[#parts + 1] = repeated(p) end
    all[#all + 1] = parts
  until not take(p, "|")
  return function(after)
    local fork = node(p, {})
    for i, parts in ipairs(all) do
      fork[i] = after
      for j = #parts, 1, -1 do fork[i] = parts[j](fork[i]) end
    end
    return fork
  end
end

---The nodes that can be reached without reading a character.
---@param from table[]
---@param anchors string those that hold here
---@return table[] nodes
---@return table<table, boolean> set
local function reach(from, anchors)
  local nodes, set = {}, {}
  local function visit(n)
    if set[n] then return end
    set[n], nodes[#nodes + 1] = true, n
    for _, choice in ipairs(n) do visit(choice) end
    if n.anchor and anchors:find(n.anchor, 1, true) then visit(n.after) end
  end
  for _, n in ipairs(from) do visit(n) end
  return nodes, set
end

-- A state's keys are the bytes of ASCII, the negated codes of other characters,
-- and PAST for positions after the end of the text. Any other byte leads to the
-- state WIDE, which no byte leaves.
local PAST, WIDE = 256, {}
for code = 0, PAST do WIDE[code] = WIDE end

---@param first table
---@param goal table
---@return fun(text: string): boolean
local function matcher(first, goal)
  local states, cached, start
  local lazy = {} -- the metatable of states
  local function new_state(from, anchors)
    local nodes = reach(from, anchors)
    local _, at_end = reach(from, anchors .. "$")
    cached = cached + #nodes
    local state = { nodes = nodes, matches = at_end[goal] or false }
    state[PAST] = state
    return setmetatable(state, lazy)
  end
  local function reset()
    states, cached = {}, 0
    start = new_state({ first }, "^")
  end
  function lazy.__index(state, input)
    if input > 127 then return WIDE end
    local code = math.abs(input)
    local from, ids = { first }, {} -- a match may begin anywhere
    for _, n in ipairs(state.nodes) do
      if n == goal then from, ids = { goal }, { 0 } break end
      if n.test and n.test(code) then
        from[#from + 1], ids[#ids + 1] = n.after, n.id
      end
    end
    if cached > CACHED_MAX then reset() end
    table.sort(ids)
    local key = table.concat(ids, ",")
    states[key] = states[key] or new_state(from, "")
    state[input], cached = states[key], cached + 1
    return states[key]
  end
  reset()
  return function(text)
    local state = start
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
end

---@param pattern string
---@return fun(text: string): boolean # whether the pattern occurs in UTF-8 text
return function(pattern)
  local p = { text = pattern, at = 1, nodes = 0 }
  local whole, goal = choices(p), node(p, {})
  if p.at <= #pattern then error("a ( is missing", 0) end
  return matcher(whole(goal), goal)
end

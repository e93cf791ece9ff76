-- regex_parser: turns a regular expression of ECMA 262 into a tree.
--
-- It reads characters, not UTF-16 units, as with the flag "u". Like browsers,
-- it also accepts a lone { or ], and a backslash before any sign. Python's
-- (?P<name> ), \A and \Z work too. Back references raise an error.
local SIZE_MAX, DEPTH_MAX, LOOKS_MAX, LONG_SIZE = 20000, 1000, 40, 100

---@alias regex.Test fun(code: integer): boolean

---A tree has one of the fields `test`, `bit`, `choices` and `repeated`, or else
---it is a list of trees that follow each other.
---@class regex.Tree
---@field size integer how many nodes its automaton needs
---@field test regex.Test? for one character
---@field bit integer? a condition of the position: START, END or a lookaround
---@field is_set boolean? whether that condition must hold
---@field choices regex.Tree[]?
---@field repeated regex.Tree? from `least` to `most` times
---@field least integer?
---@field most integer?

---@alias regex.Look { tree: regex.Tree, is_ahead: boolean, bit: integer }
---@alias regex.Lengths number[] the least and the most characters

local parser = { START = 1, END = 2 }

-- The pattern that is being read.
local text, at, depth = "", 1, 0
local looks = {} ---@type regex.Look[]
local word_edges ---@type table<string, regex.Tree>? for \b and \B

---@param problem string
local function fail(problem) error(problem, 0) end

---Consumes the text that a Lua pattern matches next.
---@param pattern string begins with ^
---@return string?
local function take(pattern)
  local found = text:match(pattern, at)
  if found then at = at + #found end
  return found
end

---@param bounds integer[] the first and last code of each range, ascending
---@return regex.Test
local function ranges(bounds)
  return function(code)
    local low, high = 1, #bounds // 2
    while low <= high do
      local middle = (low + high) // 2
      if code < bounds[2 * middle - 1] then
        high = middle - 1
      elseif code > bounds[2 * middle] then
        low = middle + 1
      else
        return true
      end
    end
    return false
  end
end

---@param bounds string the first and last character of each range, ascending
---@return regex.Test
local function characters(bounds)
  return ranges { utf8.codepoint(bounds, 1, -1) }
end

---@param tests regex.Test[]
---@param is_negated boolean
---@return regex.Test
local function any_of(tests, is_negated)
  return function(code)
    for i = 1, #tests do
      if tests[i](code) then return not is_negated end
    end
    return is_negated
  end
end

local DOT = { size = 1,
  test = any_of({ characters "\n\n\r\r\u{2028}\u{2029}" }, true) }
local ESCAPES = { ---@type table<string, integer|regex.Test>
  b = 8, t = 9, n = 10, v = 11, f = 12, r = 13,
  d = characters "09", w = characters "09AZ__az",
  s = characters("\t\r  \u{a0}\u{a0}\u{1680}\u{1680}\u{2000}\u{200a}\u{2028}\z
    \u{2029}\u{202f}\u{202f}\u{205f}\u{205f}\u{3000}\u{3000}\u{feff}\u{feff}"),
}
for name in ("dws"):gmatch "." do
  ESCAPES[name:upper()] = any_of({ ESCAPES[name] --[[@as regex.Test]] }, true)
end

local properties = {} ---@type table<string, regex.Test> by name

---@param name string the text in \p{ }
---@return regex.Test
local function property(name)
  if properties[name] then return properties[name] end
  local unicode, tests = require "lib.regex_unicode", {}
  local short = name:gsub("^General_Category=", ""):gsub("^gc=", "")
    :gsub("^Script=", ""):gsub("^sc=", "")
  for part in (unicode.unions[short] or short):gmatch "[^ ]+" do
    local bounds, code = {}, 0
    local steps = unicode.steps[part]
    if not steps then fail("\\p{" .. name .. "} is not supported") end
    for step in steps:gmatch "%w+" do
      code = code + tonumber(step, 36)
      bounds[#bounds + 1] = code
    end
    tests[#tests + 1] = ranges(bounds)
  end
  properties[name] = any_of(tests, false)
  return properties[name]
end

---@return integer? # the code of \xHH, \uHHHH or \u{H}, after the backslash
local function hex_escape()
  local hex = take "^x%x%x" or take "^u%x%x%x%x" or take "^u{%x%x?%x?%x?%x?%x?}"
  local code = hex and tonumber(hex:match "%x+", 16)
  local low = code and code >> 10 == 0xd800 >> 10 and take "^\\u[dD][c-fC-F]%x%x"
  if not low then return code end
  return 0x10000 + ((code & 0x3ff) << 10 | tonumber(low:sub(3), 16) & 0x3ff)
end

---@return integer|regex.Test|nil # nil: the next character stands for itself
local function escape()
  local letter = text:match("^%w", at)
  if not letter then return nil end
  if ESCAPES[letter] then
    at = at + 1
    return ESCAPES[letter]
  end
  local name = take "^[pP]{[%w_=]+}"
  if name then return any_of({ property(name:sub(3, -2)) }, letter == "P") end
  if take "^c%a" then return text:byte(at - 1) % 32 end
  if take "^0%f[%D]" then return 0 end
  return hex_escape() or fail("\\" .. letter .. " is not supported")
end

---@return integer|regex.Test # a character, or a class such as \d
local function character()
  local code = text:byte(at)
  if code == 92 then -- a backslash
    at = at + 1
    local escaped = escape()
    if escaped then return escaped end
    code = text:byte(at)
  end
  if not code then fail "it ends too early" end
  if code > 127 then return utf8.codepoint(take "^.[\x80-\xbf]*" or "") end
  at = at + 1
  return code
end

---@param first integer
---@param last integer
---@return regex.Test
local function between(first, last)
  return function(code) return code >= first and code <= last end
end

---@param item integer|regex.Test
---@return regex.Test
local function as_test(item)
  if type(item) == "function" then return item end
  return between(item, item)
end

---@return regex.Tree # the class after a "["
local function class()
  local is_negated, tests = take "^%^" ~= nil, {}
  while text:byte(at) ~= 93 do -- ]
    local first = character()
    if text:byte(at) == 45 and text:byte(at + 1) ~= 93 -- a-z
      and type(first) == "number" then
      at = at + 1
      local last = character()
      if type(last) == "number" then
        if last < first then fail "a range in [ ] is wrong" end
        first = between(first, last)
      else -- in [a-\d], the - stands for itself
        first = any_of({ as_test(first), as_test(45), as_test(last) }, false)
      end
    end
    tests[#tests + 1] = as_test(first)
  end
  at = at + 1
  return { size = 1, test = any_of(tests, is_negated) }
end

---@param bit integer
---@param is_set boolean
---@return regex.Tree
local function condition(bit, is_set)
  return { size = 1, bit = bit, is_set = is_set }
end

---@param tree regex.Tree
---@param is_ahead boolean
---@return integer # the bit of positions that the tree matches after or before
local function add_look(tree, is_ahead)
  if #looks == LOOKS_MAX then fail "it has too many lookarounds" end
  looks[#looks + 1] = { tree = tree, is_ahead = is_ahead, bit = 4 << #looks }
  return looks[#looks].bit
end

---@param letter "b"|"B"
---@return regex.Tree
local function word_edge(letter)
  if not word_edges then
    local word = { size = 1, test = ESCAPES.w }
    local before, after = add_look(word, false), add_look(word, true)
    local function either(differ)
      return { size = 5, choices = {
        { size = 2, condition(before, true), condition(after, not differ) },
        { size = 2, condition(before, false), condition(after, differ) },
      } }
    end
    word_edges = { b = either(true), B = either(false) }
  end
  return word_edges[letter]
end

local choices

---@return regex.Tree # the group after a "("
local function group()
  local look = take "^%?<?[=!]"
  if not look and take "^%?" and not (take "^:" or take "^P?<[%w_$]+>") then
    fail("(?" .. (text:match("^[!-~]", at) or "") .. " is not supported")
  end
  depth = depth + 1
  if depth > DEPTH_MAX then fail "its groups nest too deeply" end
  local inner = choices()
  depth = depth - 1
  if not take "^%)" then fail "a ) is missing" end
  if not look then return inner end
  return condition(add_look(inner, #look == 2), look:sub(-1) == "=")
end

local START, END = condition(parser.START, true), condition(parser.END, true)
local ANCHORS = { A = START, Z = END, z = END }
local function nothing_to_repeat() fail "there is nothing to repeat" end

-- By the first byte of an atom: reads the rest of it.
local ATOMS = {} ---@type table<integer, fun(): regex.Tree>
for sign, read in pairs {
  ["("] = group, ["["] = class, ["."] = function() return DOT end,
  ["^"] = function() return START end, ["$"] = function() return END end,
  ["*"] = nothing_to_repeat, ["+"] = nothing_to_repeat,
  ["?"] = nothing_to_repeat,
} do
  ATOMS[sign:byte()] = read
end

local literals = {} ---@type table<integer|regex.Test, regex.Tree>

---@return regex.Tree
local function atom()
  local first = text:byte(at)
  if ATOMS[first] then
    at = at + 1
    return ATOMS[first]()
  end
  local anchor = first == 92 and take "^\\[AZzbB]"
  if anchor then return ANCHORS[anchor:sub(2)] or word_edge(anchor:sub(2)) end
  local item = character()
  literals[item] = literals[item] or { size = 1, test = as_test(item) }
  return literals[item]
end

-- By their byte: *, + and ?.
local SIGNS = { [42] = { 0 }, [43] = { 1 }, [63] = { 0, 1 } }

---@return regex.Tree
local function repeated()
  local tree, sign = atom(), text:byte(at)
  local count = sign == 123 and take "^{%d+,?%d*}"
  local least, most
  if count then
    least, most = tonumber(count:match "%d+"), tonumber(count:match "(%d*)}")
    if most and most < least then fail(count .. " is out of order") end
  elseif SIGNS[sign] then
    at, least, most = at + 1, SIGNS[sign][1], SIGNS[sign][2]
  else
    return tree
  end
  take "^%?" -- laziness does not change whether a text matches
  local copies = math.min(most or least + 1.0, SIZE_MAX + 1)
  local size = copies * math.max(tree.size, 1) + math.max(copies - least, 0)
  return { repeated = tree, least = least, most = most,
    size = math.min(size, SIZE_MAX + 1) }
end

---@return regex.Tree
function choices()
  local all, size = {}, 1
  repeat
    local list, sign = { size = 0 }, text:byte(at)
    while sign and sign ~= 124 and sign ~= 41 do -- | and )
      list[#list + 1] = repeated()
      list.size, sign = list.size + list[#list].size, text:byte(at)
    end
    all[#all + 1], size = list, size + list.size
  until not take "^|"
  return all[2] and { size = size, choices = all } or all[1]
end

---Turns the count in a pattern like ^a[a-z]{0,4095}$ into limits for the
---text's length. Counting characters is cheaper than a state for each.
---@param tree regex.Tree changed in place
---@return regex.Lengths? # nil if the pattern has another form
local function extract_lengths(tree)
  if tree[1] ~= START or tree[#tree] ~= END then return nil end
  local long
  for i = 2, #tree - 1 do
    local part = tree[i]
    if not long and part.repeated and part.repeated.test
      and part.size > LONG_SIZE then
      long = part
    elseif not part.test then
      return nil
    end
  end
  if not long then return nil end
  local others = #tree - 3
  local lengths = { others + long.least, others + (long.most or math.huge) }
  long.least, long.most, tree.size = 0, nil, #tree + 1
  return lengths
end

---Raises an error if the pattern is wrong or not supported.
---@param pattern string
---@return regex.Tree
---@return regex.Look[] # its lookarounds, the inner before the outer ones
---@return regex.Lengths? # a further condition for the text
function parser.parse(pattern)
  text, at, depth, looks, word_edges = pattern, 1, 0, {}, nil
  local tree = choices()
  if at <= #text then fail "a ( is missing" end
  local lengths = extract_lengths(tree)
  local size = tree.size
  for _, look in ipairs(looks) do size = size + look.tree.size end
  if size > SIZE_MAX then fail "it repeats too much" end
  return tree, looks, lengths
end

return parser

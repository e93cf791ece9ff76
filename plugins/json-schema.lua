-- json-schema: refuses values that do not fit a JSON Schema.
--
--   topics.orders.serializers = {
--     { "json-schema", schema = include "order.json", on_error = "dead_letter" },
--   }
--
-- The schema is a Lua table or JSON text. SERIALIZERS.md lists the keywords;
-- any other keyword is an error, so no rule is ever ignored.
--
-- init() compiles each schema into a rule, which has a check for each type of
-- value that can be wrong. A check returns nothing for a good value, and
-- otherwise the reason and the path of the field. So a value's type is tested
-- only once, and a value that needs no check costs no call.
local NULL, encode, length = tm.NULL, tm.json.encode, utf8.len
local getmetatable, next, pcall, type = getmetatable, next, pcall, type

---@alias Check fun(value: any): string?, string?
---@alias Rule table<string, Check?> by the type in JSON; also see compile()
---@alias Keyword fun(given: any, at: string, schema: table): Rule?

local root, root_rule, read_json
local keywords = {} ---@type table<string, Keyword>
local targets = {} ---@type table<string, { rule: Rule? }> by their $ref

---@param value any
---@return string # its type in JSON
local function kind(value)
  local name = type(value)
  if name ~= "table" then return value == NULL and "null" or name end
  -- Only empty arrays have a metatable.
  return (value[1] ~= nil or getmetatable(value) ~= nil) and "array" or "object"
end

---@param object table
---@return string[]
local function sorted_names(object)
  local names = {}
  for name in next, object do names[#names + 1] = name end
  if names[2] then table.sort(names) end
  return names
end

---A text that is equal for equal JSON values: 1.0 equals 1.
---@param value any
---@return string
local function identity(value)
  if type(value) == "number" then
    return ("%q"):format(math.tointeger(value) or value)
  end
  if type(value) ~= "table" then return encode(value) end
  local parts = {}
  for i, name in ipairs(sorted_names(value)) do
    parts[i] = encode(name) .. ":" .. identity(value[name])
  end
  return kind(value) .. "(" .. table.concat(parts, ",") .. ")"
end

---Raises an error about the schema unless the condition holds.
---@param condition any
---@param at string
---@param problem string
local function demand(condition, at, problem)
  if not condition then error(at .. ": " .. problem, 0) end
end

---@param given any
---@param wanted string a type of JSON; Lua's {} is an array and an object
---@param at string
---@return any given
local function expect(given, wanted, at)
  local got = kind(given)
  if got == wanted then return given end
  local is_empty = type(given) == "table" and next(given) == nil
  demand(is_empty and (wanted == "array" or wanted == "object"),
    at, "expected " .. wanted .. ", got " .. got)
  return given
end

local refusals = {} -- both ways: reasons, and the checks that always give them

---@param why string
---@return Check # refuses every value
local function refuse(why)
  if not refusals[why] then
    local function check() return why end
    refusals[why], refusals[check] = check, why
  end
  return refusals[why]
end

---@param make fun(of: string): Check? gets each type in JSON
---@return Rule
local function for_each_kind(make)
  return { array = make "array", boolean = make "boolean", null = make "null",
    number = make "number", object = make "object", string = make "string" }
end

---@param checks Check[] at least two
---@return Check
local function in_order(checks)
  local count, first, second = #checks, checks[1], checks[2]
  if count == 2 then
    return function(value)
      local why, path = first(value)
      if why then return why, path end
      return second(value)
    end
  end
  return function(value)
    for i = 1, count do
      local why, path = checks[i](value)
      if why then return why, path end
    end
  end
end

---@param rules Rule[]
---@return Rule
local function all_of(rules)
  if #rules == 1 then return rules[1] end
  return for_each_kind(function(of)
    local first, checks
    for i = 1, #rules do
      local check = rules[i][of]
      if not first then
        if refusals[check] then return check end
        first = check
      elseif check then
        checks = checks or { first }
        checks[#checks + 1] = check
      end
    end
    return checks and in_order(checks) or first
  end)
end

---@param rule Rule
---@param usual string? a name that most objects have; it saves a call
---@return Check?
local function array_or_object(rule, usual)
  local array, object = rule.array, rule.object
  if array == object then return array end
  return function(value)
    if value[usual] ~= nil or value[1] == nil and getmetatable(value) == nil then
      if object then return object(value) end
    elseif array then
      return array(value)
    end
  end
end

---@param schema table|boolean
---@param at string its place, for messages
---@return Rule # also by Lua's types: `rule[type(value)]` finds the check
local function compile(schema, at)
  local rules, usual = {}, nil
  if schema == false then
    rules[1] = for_each_kind(function() return refuse "is not allowed" end)
  elseif schema ~= true then
    for _, name in ipairs(sorted_names(expect(schema, "object", at))) do
      local keyword, place = keywords[name], at .. "." .. name
      demand(keyword or name:find "^x%-", place,
        "this keyword is not supported; plugins/SERIALIZERS.md lists them all")
      local rule = keyword and keyword(schema[name], place, schema)
      if rule then
        table.insert(rules, name == "type" and 1 or #rules + 1, rule)
      end
    end
    usual = schema.required and schema.required[1]
  end
  local rule = all_of(rules)
  rule.table = rule.table or array_or_object(rule, usual)
  rule.userdata = rule.null
  return rule
end

---@param schemas table
---@param shape "array"|"object"
---@param at string
---@return Rule[] rules
---@return any[] names sorted, in the order of the rules
local function compile_each(schemas, shape, at)
  local rules, names = {}, sorted_names(expect(schemas, shape, at))
  for i, name in ipairs(names) do
    rules[i] = compile(schemas[name],
      (shape == "array" and "%s[%d]" or "%s.%s"):format(at, name))
  end
  return rules, names
end

-- Any value

for name in ([[$schema $comment title description default examples deprecated
  readOnly writeOnly $defs definitions then else]]):gmatch "%S+" do
  keywords[name] = function() end -- a note, or read by another keyword
end

keywords["$id"] = function(_, at, schema)
  demand(schema == root, at, "is supported only at the top")
end

local TYPES = { object = true, array = true, string = true, number = true,
  integer = true, boolean = true, null = true }
local NOT_A_TYPE = " is not one of " .. table.concat(sorted_names(TYPES), ", ")
local type_rules = {} ---@type table<string, Rule> shared, to save memory

function keywords.type(given, at)
  local names = type(given) == "string" and { given } or given
  local allowed = {}
  for _, name in ipairs(expect(names, "array", at)) do
    demand(TYPES[name], at, encode(name) .. NOT_A_TYPE)
    allowed[name] = true
  end
  local why = "expected " .. table.concat(names, " or ") .. ", got "
  local not_whole = why .. "number"
  local function whole(value)
    if value % 1 ~= 0 then return not_whole end
  end
  type_rules[why] = type_rules[why] or for_each_kind(function(of)
    if allowed[of] then return nil end
    return of == "number" and allowed.integer and whole or refuse(why .. of)
  end)
  return type_rules[why]
end

function keywords.enum(given, at)
  local scalars, tables = {}, {}
  for _, value in ipairs(expect(given, "array", at)) do
    scalars[value], tables[identity(value)] = true, true
  end
  local why = #given == 1 and "must be " .. encode(given[1])
    or "must be one of " .. encode(given)
  local function scalar(value)
    if not scalars[value] then return why end
  end
  local function nested(value)
    if not tables[identity(value)] then return why end
  end
  return { array = nested, object = nested,
    boolean = scalar, null = scalar, number = scalar, string = scalar }
end

function keywords.const(given, at, schema)
  return keywords.enum({ given }, at, schema)
end

keywords["$ref"] = function(given, at)
  demand(given == "#" or expect(given, "string", at):find "^#/", at,
    'only references within the schema are supported, such as "#/$defs/id"')
  if not targets[given] then
    local schema = root
    for step in given:gmatch "/([^/]*)" do
      local name = step:gsub("%%(%x%x)", tm.hex.decode)
        :gsub("~[01]", { ["~0"] = "~", ["~1"] = "/" })
      if kind(schema) == "array" then name = (tonumber(name) or -1) + 1 end
      demand(type(schema) == "table" and schema[name] ~= nil, at,
        given .. " does not exist")
      schema = schema[name]
    end
    targets[given] = {} -- first, because the target may refer to itself
    targets[given].rule = compile(schema, given)
  end
  local target = targets[given]
  return target.rule or for_each_kind(function(of)
    return function(value)
      local check = target.rule[of]
      if check then return check(value) end
    end
  end)
end

-- Combinations

---@param why string
---@param path string?
---@return string
local function explain(why, path)
  return path and path:gsub("^%.", "") .. ": " .. why or why
end

function keywords.allOf(given, at)
  return all_of((compile_each(given, "array", at)))
end

-- A stack of the reasons and paths of failed choices. They become a message
-- only if no choice fits.
local whys, paths, top = {}, {}, 0
local REASON_BYTES = 200

---@param name "anyOf"|"oneOf"
---@param base integer the top of the stack before the first choice
---@param count integer
---@return string
local function explain_choices(name, base, count)
  local reasons = {}
  for i = 1, count do
    reasons[i] = explain(whys[base + i], paths[base + i]):sub(1, REASON_BYTES)
  end
  return ("fits no choice of %s (%s)"):format(name, table.concat(reasons, "; "))
end

---@param name "anyOf"|"oneOf"
---@param rules Rule[]
---@param of string the type of the values
---@return Check
local function choose(name, rules, of)
  local count = #rules
  return function(value)
    local base, fits = top, 0
    for i = 1, count do
      local check, why, path = rules[i][of], nil, nil
      if check then why, path = check(value) end
      if why then
        if #why > REASON_BYTES or path and #path > REASON_BYTES then
          why, path = explain(why, path):sub(1, REASON_BYTES), nil
        end
        top = top + 1
        whys[top], paths[top] = why, path
      else
        fits = fits + 1
        if name == "anyOf" then break end
      end
    end
    top = base
    if fits > 1 then return "fits more than one choice of oneOf" end
    if fits == 0 then return explain_choices(name, base, count) end
  end
end

for _, name in ipairs { "anyOf", "oneOf" } do
  keywords[name] = function(given, at)
    local rules = compile_each(given, "array", at)
    return for_each_kind(function(of) return choose(name, rules, of) end)
  end
end

keywords["not"] = function(given, at)
  local rule = compile(given, at)
  return for_each_kind(function(of)
    local check = rule[of]
    return function(value)
      if not (check and check(value)) then
        return 'fits the schema under "not"'
      end
    end
  end)
end

keywords["if"] = function(given, at, schema)
  local function branch(name)
    return compile(schema[name] == nil or schema[name], at:sub(1, -3) .. name)
  end
  local condition, yes, no = compile(given, at), branch "then", branch "else"
  return for_each_kind(function(of)
    local fails = condition[of]
    return function(value)
      local check = (fails and fails(value) and no or yes)[of]
      if check then return check(value) end
    end
  end)
end

-- Numbers and sizes

---@param value number
---@param step number
---@return boolean
local function is_multiple(value, step)
  if step % 1 == 0 then return value % step == 0 end
  local times = value / step -- 19.99 / 0.01 is not exact in binary
  return math.abs(times - (times + 0.5) // 1) <= math.abs(times) * 1e-15
end

for name, limit in pairs {
  minimum = { "at least", function(given, why)
    return function(value) if value < given then return why end end
  end },
  maximum = { "at most", function(given, why)
    return function(value) if value > given then return why end end
  end },
  exclusiveMinimum = { "more than", function(given, why)
    return function(value) if value <= given then return why end end
  end },
  exclusiveMaximum = { "less than", function(given, why)
    return function(value) if value >= given then return why end end
  end },
  multipleOf = { "a multiple of", function(given, why)
    return function(value)
      if not is_multiple(value, given) then return why end
    end
  end },
} do
  keywords[name] = function(given, at)
    local why = ("must be %s %s"):format(limit[1], expect(given, "number", at))
    demand(name ~= "multipleOf" or given > 0, at, "must be more than 0")
    return { number = limit[2](given, why) }
  end
end

---@param object table
---@return integer
local function count_fields(object)
  local count = 0
  for _ in next, object do count = count + 1 end
  return count
end

for name, measure in pairs {
  Length = { "string", "character", length },
  Items = { "array", "item", function(array) return #array end },
  Properties = { "object", "field", count_fields },
} do
  local of, unit, size = table.unpack(measure)
  for prefix, sign in pairs { min = -1, max = 1 } do
    keywords[prefix .. name] = function(given, at)
      local why = ("must have at %s %s %s%s"):format(
        sign < 0 and "least" or "most", expect(given, "number", at), unit,
        given == 1 and "" or "s")
      -- A character has 1 to 4 bytes, so most strings need no counting.
      local least, most = math.huge, 0
      if of == "string" then
        least = sign < 0 and given * 4.0 or 0
        most = sign < 0 and math.huge or given
      end
      return { [of] = function(value)
        if #value >= least and #value <= most then return end
        if (size(value) - given) * sign > 0 then return why end
      end }
    end
  end
end

-- Strings

---@param pattern string
---@param at string
---@param why string
---@return Rule
local function matching(pattern, at, why)
  local is_good, matches = pcall(require "lib.regex", pattern)
  demand(is_good, at, matches)
  return { string = function(value)
    if not matches(value) then return why end
  end }
end

function keywords.pattern(given, at)
  return matching(expect(given, "string", at), at, "must match " .. given)
end

local DATE = [[\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])]]
local TIME = [[([01]\d|2[0-3]):[0-5]\d:([0-5]\d|60)(\.\d+)?([Zz]|[+-]\d\d:\d\d)]]
local BYTE = [[(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)]]
local FORMATS = {
  date = DATE, time = TIME, ["date-time"] = DATE .. "[Tt]" .. TIME,
  email = [[[^@\s]+@[^@\s]+]], uri = [[[A-Za-z][A-Za-z\d+.-]*:\S*]],
  ipv4 = BYTE .. [[(\.]] .. BYTE .. "){3}",
  uuid = [[[\da-fA-F]{8}-([\da-fA-F]{4}-){3}[\da-fA-F]{12}]],
}

function keywords.format(given, at)
  demand(FORMATS[given], at, encode(given) .. " is not supported; there are "
    .. table.concat(sorted_names(FORMATS), ", "))
  return matching("^" .. FORMATS[given] .. "$", at, "is not a valid " .. given)
end

-- Objects and arrays

---@param value table
---@param names string[]
---@return string?, string?
local function check_required(value, names)
  for i = 1, #names do
    if value[names[i]] == nil then return "is required", "." .. names[i] end
  end
end

function keywords.required(given, at, schema)
  for _, name in ipairs(expect(given, "array", at)) do
    expect(name, "string", at)
  end
  if schema.properties then return nil end
  return { object = function(value) return check_required(value, given) end }
end

-- Also checks `required`, because it reads the same fields.
function keywords.properties(given, at, schema)
  local rules, names = compile_each(given, "object", at)
  local count, steps = #names, {}
  for i, name in ipairs(names) do steps[i] = "." .. name end
  local required = type(schema.required) == "table" and schema.required or {}
  local is_required, requires_others = {}, false
  for _, name in ipairs(required) do
    is_required[name] = true
    requires_others = requires_others or given[name] == nil
  end
  return { object = function(value)
    local may_lack = requires_others
    for i = 1, count do
      local field = value[names[i]]
      if field ~= nil then
        local check = rules[i][type(field)]
        if check then
          local why, path = check(field)
          if why then return why, path and steps[i] .. path or steps[i] end
        end
      elseif is_required[names[i]] then
        may_lack = true
      end
    end
    if may_lack then return check_required(value, required) end
  end }
end

function keywords.additionalProperties(given, at, schema)
  local rule, known = compile(given, at), schema.properties or {}
  if next(rule) == nil then return nil end
  return { object = function(value)
    for name, field in next, value do
      if known[name] == nil then
        local check = rule[type(field)]
        if check then
          local why, path = check(field)
          if why then return why, "." .. name .. (path or "") end
        end
      end
    end
  end }
end

function keywords.items(given, at)
  local rule = compile(given, at)
  return { array = function(value)
    for i = 1, #value do
      local item = value[i]
      local check = rule[type(item)]
      if check then
        local why, path = check(item)
        if why then return why, "[" .. i - 1 .. "]" .. (path or "") end
      end
    end
  end }
end

---A table key that is equal for equal JSON values.
---@param value any
---@return any
local function as_key(value)
  local name = type(value)
  -- U+FFFD may stand for different halves of surrogate pairs.
  if name == "table" or name == "string" and value:find("\u{fffd}", 1, true) then
    return "\xff" .. identity(value) -- no UTF-8 string has this byte
  end
  return value
end

function keywords.uniqueItems(given, at)
  if not expect(given, "boolean", at) then return end
  return { array = function(value)
    local seen = {}
    for i = 1, #value do
      local id = as_key(value[i])
      if seen[id] then return "repeats an earlier item", "[" .. i - 1 .. "]" end
      seen[id] = true
    end
  end }
end

---@type tidemark.Serializer
return {
  api = 1,
  kind = "serializer",
  name = "json-schema",
  version = "1.0.1",
  doc = "Refuses values that do not fit a JSON Schema",
  options = {
    schema = { type = "json", required = true,
      doc = 'A Lua table, JSON text, or include "file.json"' },
  },
  init = function(options)
    root = options.schema
    root_rule = compile(root, "schema")
  end,
  on_produce = function(record)
    read_json = read_json or record.json
    -- Data must not cause failures: they would get the plugin disabled.
    local is_read, value = pcall(read_json, record)
    if not is_read then return tm.reject("cannot read the value: " .. value) end
    -- Older brokers do not have value_is_utf8.
    if value == nil or not (record.value_is_utf8 or length(record.value)) then
      return tm.reject("the value is not JSON")
    end
    local check = root_rule[type(value)]
    if not check then return end
    top = 0 -- a record that ran out of time may have left failed choices
    local why, path = check(value)
    if why then return tm.reject(explain(why, path or "the value")) end
  end,
}

-- json-schema: refuses values that do not fit a JSON Schema.
--
--   topics.orders.serializers = {
--     { "json-schema", schema = include "order.json", on_error = "dead_letter" },
--   }
--
-- The schema is a Lua table or JSON text. SERIALIZERS.md lists the keywords;
-- any other keyword is an error, so no rule is ever ignored.
--
-- init() compiles each keyword into a check. A check returns nothing for a good
-- value, and otherwise the reason and the path of the field.
local NULL, encode, type = tm.NULL, tm.json.encode, type

---@alias Check fun(value: any): string?, string?
---@alias Keyword fun(given: any, at: string, schema: table): Check?

local root, validate
local keywords = {} ---@type table<string, Keyword>
local targets = {} ---@type table<string, { check: Check }> by their $ref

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
  for name in pairs(object) do names[#names + 1] = name end
  table.sort(names)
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
  local is_empty = type(given) == "table" and next(given) == nil
  demand(kind(given) == wanted
    or is_empty and (wanted == "array" or wanted == "object"),
    at, "expected " .. wanted .. ", got " .. kind(given))
  return given
end

---@param checks Check[]
---@return Check
local function all_of(checks)
  if #checks == 1 then return checks[1] end
  return function(value)
    for i = 1, #checks do
      local why, path = checks[i](value)
      if why then return why, path end
    end
  end
end

---@param schema table|boolean
---@param at string its place, for messages
---@return Check
local function compile(schema, at)
  if schema == true then return function() end end
  if schema == false then return function() return "is not allowed" end end
  local checks = {}
  for _, name in ipairs(sorted_names(expect(schema, "object", at))) do
    local keyword, place = keywords[name], at .. "." .. name
    demand(keyword or name:find "^x%-", place,
      "this keyword is not supported; plugins/SERIALIZERS.md lists them all")
    local check = keyword and keyword(schema[name], place, schema)
    if check then
      table.insert(checks, name == "type" and 1 or #checks + 1, check)
    end
  end
  return all_of(checks)
end

---@param schemas table
---@param shape "array"|"object"
---@param at string
---@return table<any, Check>
local function compile_each(schemas, shape, at)
  local checks = {}
  for _, name in ipairs(sorted_names(expect(schemas, shape, at))) do
    checks[name] = compile(schemas[name],
      (shape == "array" and "%s[%d]" or "%s.%s"):format(at, name))
  end
  return checks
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

function keywords.type(given, at)
  local names = type(given) == "string" and { given } or given
  local allowed = {}
  for _, name in ipairs(expect(names, "array", at)) do
    demand(TYPES[name], at, encode(name) .. " is not one of "
      .. table.concat(sorted_names(TYPES), ", "))
    allowed[name] = true
  end
  local why = "expected " .. table.concat(names, " or ") .. ", got "
  return function(value)
    if allowed[type(value)] then return end
    local got = kind(value)
    if allowed[got] then return end
    if got == "number" and allowed.integer and value % 1 == 0 then return end
    return why .. got
  end
end

function keywords.enum(given, at)
  local scalars, tables = {}, {}
  for _, value in ipairs(expect(given, "array", at)) do
    scalars[value], tables[identity(value)] = true, true
  end
  local why = #given == 1 and "must be " .. encode(given[1])
    or "must be one of " .. encode(given)
  return function(value)
    if scalars[value] then return end
    if type(value) ~= "table" or not tables[identity(value)] then return why end
  end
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
    targets[given].check = compile(schema, given)
  end
  local target = targets[given]
  return function(value) return target.check(value) end
end

-- Combinations

---@param why string
---@param path string?
---@return string
local function explain(why, path)
  return path and path:gsub("^%.", "") .. ": " .. why or why
end

function keywords.allOf(given, at)
  return all_of(compile_each(given, "array", at))
end

for _, name in ipairs { "anyOf", "oneOf" } do
  keywords[name] = function(given, at)
    local checks = compile_each(given, "array", at)
    return function(value)
      local reasons = {}
      for i = 1, #checks do
        local why, path = checks[i](value)
        if not why and name == "anyOf" then return end
        reasons[#reasons + 1] = why and explain(why, path):sub(1, 200)
      end
      local fits = #checks - #reasons
      if fits == 1 then return end
      if fits > 1 then return "fits more than one choice of oneOf" end
      return ("fits no choice of %s (%s)"):format(name,
        table.concat(reasons, "; "))
    end
  end
end

keywords["not"] = function(given, at)
  local check = compile(given, at)
  return function(value)
    if not check(value) then return 'fits the schema under "not"' end
  end
end

keywords["if"] = function(given, at, schema)
  local function branch(name)
    return compile(schema[name] == nil or schema[name], at:sub(1, -3) .. name)
  end
  local fails, yes, no = compile(given, at), branch "then", branch "else"
  return function(value) return (fails(value) and no or yes)(value) end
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

for name, rule in pairs {
  minimum = { "at least", function(a, b) return a >= b end },
  maximum = { "at most", function(a, b) return a <= b end },
  exclusiveMinimum = { "more than", function(a, b) return a > b end },
  exclusiveMaximum = { "less than", function(a, b) return a < b end },
  multipleOf = { "a multiple of", is_multiple },
} do
  keywords[name] = function(given, at)
    local why = ("must be %s %s"):format(rule[1], expect(given, "number", at))
    local holds = rule[2]
    demand(name ~= "multipleOf" or given > 0, at, "must be more than 0")
    return function(value)
      if type(value) == "number" and not holds(value, given) then return why end
    end
  end
end

for name, rule in pairs {
  Length = { "string", "character", utf8.len },
  Items = { "array", "item", rawlen },
  Properties = { "object", "field", function(v) return #sorted_names(v) end },
} do
  local of, unit, size = table.unpack(rule)
  for prefix, sign in pairs { min = -1, max = 1 } do
    keywords[prefix .. name] = function(given, at)
      local why = ("must have at %s %s %s%s"):format(
        sign < 0 and "least" or "most", expect(given, "number", at), unit,
        given == 1 and "" or "s")
      return function(value)
        if kind(value) ~= of then return end
        if (size(value) - given) * sign > 0 then return why end
      end
    end
  end
end

-- Strings

---@param pattern string
---@param at string
---@param why string
---@return Check
local function matching(pattern, at, why)
  local is_good, matches = pcall(require "lib.regex", pattern)
  demand(is_good, at, matches)
  return function(value)
    if type(value) == "string" and not matches(value) then return why end
  end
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

function keywords.required(given, at)
  for _, name in ipairs(expect(given, "array", at)) do
    expect(name, "string", at)
  end
  return function(value)
    if kind(value) ~= "object" then return end
    for i = 1, #given do
      if value[given[i]] == nil then return "is required", "." .. given[i] end
    end
  end
end

function keywords.properties(given, at)
  local checks, names = compile_each(given, "object", at), sorted_names(given)
  return function(value)
    if type(value) ~= "table" then return end
    for i = 1, #names do
      local name = names[i]
      if value[name] ~= nil then
        local why, path = checks[name](value[name])
        if why then return why, "." .. name .. (path or "") end
      end
    end
  end
end

function keywords.additionalProperties(given, at, schema)
  local check, known = compile(given, at), schema.properties or {}
  return function(value)
    if kind(value) ~= "object" then return end
    for name, field in pairs(value) do
      if known[name] == nil then
        local why, path = check(field)
        if why then return why, "." .. name .. (path or "") end
      end
    end
  end
end

function keywords.items(given, at)
  local check = compile(given, at)
  return function(value)
    if type(value) ~= "table" then return end
    for i = 1, #value do
      local why, path = check(value[i])
      if why then return why, "[" .. i - 1 .. "]" .. (path or "") end
    end
  end
end

function keywords.uniqueItems(given, at)
  if not expect(given, "boolean", at) then return end
  return function(value)
    if type(value) ~= "table" then return end
    local seen = {}
    for i = 1, #value do
      local id = identity(value[i])
      if seen[id] then return "repeats an earlier item", "[" .. i - 1 .. "]" end
      seen[id] = true
    end
  end
end

---@type tidemark.Serializer
return {
  api = 1,
  kind = "serializer",
  name = "json-schema",
  version = "1.0.0",
  doc = "Refuses values that do not fit a JSON Schema",
  options = {
    schema = { type = "json", required = true,
      doc = 'A Lua table, JSON text, or include "file.json"' },
  },
  init = function(options)
    root = options.schema
    validate = compile(root, "schema")
  end,
  on_produce = function(record)
    -- Data must not cause failures: they would get the plugin disabled.
    local is_read, value = pcall(record.json, record)
    if not is_read then return tm.reject("cannot read the value: " .. value) end
    if value == nil or not utf8.len(record.value) then
      return tm.reject("the value is not JSON")
    end
    local why, path = validate(value)
    if why then return tm.reject(explain(why, path or "the value")) end
  end,
}

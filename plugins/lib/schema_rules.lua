-- schema_rules: compiles schemas into functions that check values.
--
-- A schema has a *rule*, and a rule has a *check* for each type of value, or
-- false if all values of that type fit. So a value's type is tested only once,
-- and a value that needs no check costs no call. A check is compiled when it
-- is first needed. The libraries schema_scalars, schema_containers and
-- schema_choices add the keywords.
local kind = require("lib.json_value").kind
local setup = require "lib.setup"
local getmetatable, next, rawget = getmetatable, next, rawget

---Returns nothing for a good value, or else the reason and the field's path.
---@alias schema.Check fun(value: any): string?, string?
---`rule[type(value)]` is the check; the names of JSON's types work too.
---@alias schema.Rule table<string, schema.Check|false>
---@alias schema.Compile fun(given: any, schema: table, of: json.Kind): schema.Check|false|nil

---@class schema.Rules
---@field document schema.Document that of the value that is being checked
---@field checks_formats boolean
local rules = {}

local compilers = {} ---@type table<string, schema.Compile> by keyword
local kinds = {} ---@type table<string, json.Kind?> by keyword
local compiled_count = 0

---@param name string
---@param of json.Kind? the only type of value that the keyword applies to
---@param compile schema.Compile
function rules.define(name, of, compile)
  compilers[name], kinds[name] = compile, of
end

local refusals = {} -- both ways: reasons, and the checks that always give them

---@param why string
---@return schema.Check # refuses every value
function rules.refuse(why)
  if not refusals[why] then
    local function check() return why end
    refusals[check], refusals[why] = why, check
  end
  return refusals[why]
end

---@param checks schema.Check[]
---@return schema.Check|false # gives the first reason
function rules.in_order(checks)
  local count, first, second = #checks, checks[1], checks[2]
  if count <= 1 or refusals[first] then return first or false end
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

---@param schema table
---@return table # the keywords that count in its draft
local function keywords_of(schema)
  return rules.document.trimmed[schema] or schema
end

---@param schema table|boolean
---@param of json.Kind
---@return schema.Check|false
local function compile(schema, of)
  if type(schema) == "boolean" then
    return not schema and rules.refuse "is not allowed"
  end
  compiled_count = compiled_count + 1
  local keywords = keywords_of(schema)
  local first = keywords.type and compilers.type(keywords.type, schema, of)
  if refusals[first] then return first or false end
  local names, checks = {}, { first or nil }
  for name in next, keywords do
    if compilers[name] and name ~= "type" and (kinds[name] or of) == of then
      names[#names + 1] = name
    end
  end
  if names[2] then table.sort(names) end -- for the same reason on every broker
  for _, name in ipairs(names) do
    -- The targets of references are found by the original table.
    checks[#checks + 1] = compilers[name](keywords[name],
      name == "$ref" and schema or keywords, of) or nil
  end
  return rules.in_order(checks)
end

---@param rule schema.Rule
---@param schema table|boolean
---@return schema.Check
local function array_or_object(rule, schema)
  -- A name that most objects have saves the call of getmetatable.
  local required = type(schema) == "table" and keywords_of(schema).required
  local usual = required and required[1]
  return function(value)
    local check
    if value[usual] ~= nil or value[1] == nil and getmetatable(value) == nil then
      check = rule.object
    else
      check = rule.array
    end
    if check then return check(value) end
  end
end

local LAZY_RULE = {
  __index = function(rule, of)
    local schema = rawget(rule, "schema")
    rule[of] = of == "table" and array_or_object(rule, schema)
      or setup(compile, schema, of == "userdata" and "null" or of)
    return rule[of]
  end,
}

---@type table<table|boolean, schema.Rule> by schema
local rule_of = setmetatable({}, {
  __index = function(all, schema)
    all[schema] = setmetatable({ schema = schema }, LAZY_RULE)
    return all[schema]
  end,
})
rules.of = rule_of

---Frees the rules of all documents.
function rules.clear()
  for schema in next, rule_of do rule_of[schema] = nil end
  refusals = {}
end

---Like `rules.of[schema][of]`, for compilers: metamethods nest only 200 deep.
---@param schema table|boolean
---@param of json.Kind
---@return schema.Check|false
function rules.check(schema, of)
  if type(schema) == "table" and next(schema) == nil then return false end
  local rule = rule_of[schema]
  if rawget(rule, of) == nil then rule[of] = compile(schema, of) end
  return rule[of]
end

-- How many checks init() compiles, without and with a long list of choices.
local PREPARED_MAX, PREPARED_WITH_CHOICES_MAX = 4000, 20000
local MANY_CHOICES, GUESS_STEPS = 100, 8

---@param schema any
---@return json.Kind # a guess at the type of the values that it is meant for
local function likely_kind(schema)
  for _ = 1, GUESS_STEPS do
    if type(schema) ~= "table" then break end
    local keywords = keywords_of(schema)
    local of, choices = keywords.type, keywords.oneOf or keywords.anyOf
    if type(of) == "table" then of = of[1] end
    if of then return of == "integer" and "number" or of end
    if keywords.properties or keywords.required then return "object" end
    if keywords.const ~= nil then return kind(keywords.const) end
    if keywords.enum and keywords.enum[1] then return kind(keywords.enum[1]) end
    choices = choices or keywords.allOf
    schema = rules.document.targets[schema] or choices and choices[1]
  end
  return "string"
end

---Compiles the likely checks now, because older brokers do not have tm.setup.
---Long lists of choices come first: one small record needs all of their checks.
function rules.prepare()
  local schemas, limit = rules.document.schemas, PREPARED_MAX
  for _, schema in ipairs(schemas) do
    local choices = schema.oneOf or schema.anyOf or schema.allOf
    if type(choices) == "table" and #choices > MANY_CHOICES then
      limit = PREPARED_WITH_CHOICES_MAX
      if compiled_count >= limit then return end
      rules.check(schema, likely_kind(schema))
    end
  end
  for _, schema in ipairs(schemas) do
    if compiled_count >= limit then return end
    rules.check(schema, likely_kind(schema))
  end
end

---@param why string
---@param path string?
---@return string
function rules.explain(why, path)
  return path and path:gsub("^%.", "") .. ": " .. why or why
end

return rules

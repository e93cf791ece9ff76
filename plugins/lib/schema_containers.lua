-- schema_containers: the keywords for the fields of objects and the items of
-- arrays.
local json = require "lib.json_value"
local number = require "lib.json_number"
local regex = require "lib.regex"
local rules = require "lib.schema_rules"
local define, rule_of, next, type = rules.define, rules.of, next, type

-- With more properties than this, a check loops over the value's fields.
local FEW_PROPERTIES = 48

---@param schema table|boolean|nil
---@return boolean # whether it obviously accepts every value
local function is_empty(schema)
  return schema == nil or schema == true
    or type(schema) == "table" and next(schema) == nil
end

---@param value table
---@param names string[]
---@return string?, string?
local function check_required(value, names)
  for i = 1, #names do
    if value[names[i]] == nil then return "is required", "." .. names[i] end
  end
end

define("required", "object", function(given, schema)
  if schema.properties then return nil end
  return function(value) return check_required(value, given) end
end)

---@param properties table<string, table|boolean>
---@param required string[]
---@return schema.Check
local function few_properties(properties, required)
  local names, steps, field_rules = json.sorted_names(properties), {}, {}
  local count, is_required, requires_others = #names, {}, false
  for i, name in ipairs(names) do
    steps[i], field_rules[i] = "." .. name, rule_of[properties[name]]
  end
  for _, name in ipairs(required) do
    is_required[name] = true
    requires_others = requires_others or properties[name] == nil
  end
  return function(value)
    local may_lack = requires_others
    for i = 1, count do
      local field = value[names[i]]
      if field ~= nil then
        local check = field_rules[i][type(field)]
        if check then
          local why, path = check(field)
          if why then return why, path and steps[i] .. path or steps[i] end
        end
      elseif is_required[names[i]] then
        may_lack = true
      end
    end
    if may_lack then return check_required(value, required) end
  end
end

---Gives the same reasons as few_properties().
---@param properties table<string, table|boolean>
---@param required string[]
---@return schema.Check
local function many_properties(properties, required)
  return function(value)
    local first, first_why, first_path
    for name, field in next, value do
      local schema = properties[name]
      if schema ~= nil and not (first and first < name) then
        local check = rule_of[schema][type(field)]
        if check then
          local why, path = check(field)
          if why then first, first_why, first_path = name, why, path end
        end
      end
    end
    if first then return first_why, "." .. first .. (first_path or "") end
    return check_required(value, required)
  end
end

-- Also checks `required`, because it reads the same fields.
define("properties", "object", function(given, schema)
  local count, required = 0, schema.required or {}
  for _ in next, given do
    count = count + 1
    if count > FEW_PROPERTIES then return many_properties(given, required) end
  end
  return few_properties(given, required)
end)

define("patternProperties", "object", function(given)
  local checks = {}
  for i, pattern in ipairs(json.sorted_names(given)) do
    local matches, rule = regex(pattern), rule_of[given[pattern]]
    checks[i] = function(value)
      for name, field in next, value do
        local check = rule[type(field)]
        if check and matches(name) then
          local why, path = check(field)
          if why then return why, "." .. name .. (path or "") end
        end
      end
    end
  end
  return rules.in_order(checks)
end)

---@param patterns table<string, any>
---@return fun(name: string): boolean
local function matches_any(patterns)
  local matchers = {}
  for pattern in next, patterns do matchers[#matchers + 1] = regex(pattern) end
  return function(name)
    for i = 1, #matchers do
      if matchers[i](name) then return true end
    end
    return false
  end
end

define("additionalProperties", "object", function(given, schema)
  if is_empty(given) then return nil end
  local rule, known = rule_of[given], schema.properties or {}
  local matches = schema.patternProperties
    and matches_any(schema.patternProperties)
  return function(value)
    for name, field in next, value do
      if known[name] == nil and not (matches and matches(name)) then
        local check = rule[type(field)]
        if check then
          local why, path = check(field)
          if why then return why, "." .. name .. (path or "") end
        end
      end
    end
  end
end)

define("propertyNames", "object", function(given)
  local rule = rule_of[given]
  return function(value)
    local check = rule.string
    if not check then return end
    for name in next, value do
      local why = check(name)
      if why then return "its name is wrong: " .. why, "." .. name end
    end
  end
end)

---@type schema.Compile
local function dependencies(given)
  local checks = {}
  for i, name in ipairs(json.sorted_names(given)) do
    local needs = given[name]
    local rule = json.kind(needs) ~= "array" and rule_of[needs]
    checks[i] = function(value)
      if value[name] == nil then return end
      if rule then
        local check = rule.object
        if check then return check(value) end
      else
        local why, path = check_required(value, needs)
        if why then return why .. " together with " .. name, path end
      end
    end
  end
  return rules.in_order(checks)
end

define("dependencies", "object", dependencies)
define("dependentRequired", "object", dependencies)
define("dependentSchemas", "object", dependencies)

---@param schemas (table|boolean)[] one for each of the first items
---@return schema.Check
local function first_items(schemas)
  return function(value)
    for i = 1, math.min(#schemas, #value) do
      local item = value[i]
      local check = rule_of[schemas[i]][type(item)]
      if check then
        local why, path = check(item)
        if why then return why, "[" .. i - 1 .. "]" .. (path or "") end
      end
    end
  end
end

---@param schema table|boolean|nil
---@param skipped integer how many of the first items it does not apply to
---@return schema.Check?
local function other_items(schema, skipped)
  if is_empty(schema) then return nil end
  local rule = rule_of[schema]
  return function(value)
    for i = skipped + 1, #value do
      local item = value[i]
      local check = rule[type(item)]
      if check then
        local why, path = check(item)
        if why then return why, "[" .. i - 1 .. "]" .. (path or "") end
      end
    end
  end
end

define("prefixItems", "array", first_items)

-- Before draft 2020-12, a list of `items` had the meaning of `prefixItems`.
define("items", "array", function(given, schema)
  if json.kind(given) ~= "array" then
    return other_items(given, #(schema.prefixItems or {}))
  end
  return rules.in_order {
    first_items(given), other_items(schema.additionalItems, #given),
  }
end)

define("contains", "array", function(given, schema)
  local rule = rule_of[given]
  local least, most = schema.minContains or 1, schema.maxContains
  local function reason(words, count)
    return ('must have %s %s %s the schema under "contains"'):format(words,
      number.text(count), count == 1 and "item that fits" or "items that fit")
  end
  local too_few = reason("at least", least)
  local too_many = most and reason("at most", most)
  return function(value)
    local fits = 0
    for i = 1, #value do
      if fits >= least and not most then return end
      local check = rule[type(value[i])]
      if not (check and check(value[i])) then fits = fits + 1 end
    end
    if fits < least then return too_few end
    if most and fits > most then return too_many end
  end
end)

---@type schema.Check
local function check_unique(value)
  local seen = {}
  for i = 1, #value do
    local key = value[i]
    local of = type(key)
    if of == "table" or of == "number" and number.is_huge(key) then
      key = "\xff" .. json.identity(key) -- no UTF-8 string has this byte
    end
    if seen[key] then return "repeats an earlier item", "[" .. i - 1 .. "]" end
    seen[key] = true
  end
end

define("uniqueItems", "array", function(given)
  return given and check_unique
end)

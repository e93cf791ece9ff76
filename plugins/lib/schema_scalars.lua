-- schema_scalars: the keywords for types, constants, numbers, sizes and texts.
local formats = require "lib.schema_formats"
local json = require "lib.json_value"
local number = require "lib.json_number"
local regex = require "lib.regex"
local rules = require "lib.schema_rules"
local define, identity, is_huge = rules.define, json.identity, number.is_huge

local whole_checks = {} ---@type table<string, schema.Check> by their reason

define("type", nil, function(given, _, of)
  if given == of then return nil end
  local names = type(given) == "string" and { given } or given
  local allows_whole = false
  for _, name in ipairs(names) do
    if name == of then return nil end
    allows_whole = allows_whole or name == "integer" and of == "number"
  end
  local why = "expected " .. table.concat(names, " or ") .. ", got " .. of
  if not allows_whole then return rules.refuse(why) end
  whole_checks[why] = whole_checks[why] or function(value)
    if value % 1 ~= 0 then return why end
  end
  return whole_checks[why]
end)

---@param members any[]
---@param of json.Kind
---@return schema.Check
local function one_of(members, of)
  local why = #members == 1 and "must be " .. json.show(members[1])
    or "must be one of " .. json.show(members)
  local is_plain = of ~= "array" and of ~= "object"
    and not (of == "number" and number.has_huge(members))
  if is_plain and #members == 1 then
    local only = members[1]
    return function(value) if value ~= only then return why end end
  end
  local set = {}
  if is_plain then
    for i = 1, #members do set[members[i]] = true end
    return function(value) if not set[value] then return why end end
  end
  for _, member in ipairs(members) do
    if json.kind(member) == of then set[identity(member)] = true end
  end
  if next(set) == nil then return rules.refuse(why) end
  return function(value) if not set[identity(value)] then return why end end
end

define("enum", nil, function(given, _, of) return one_of(given, of) end)
define("const", nil, function(given, _, of) return one_of({ given }, of) end)

-- The words for each limit, and the check if both numbers are exact.
local LIMITS = {
  minimum = { "at least", function(limit, why)
    return function(value) if value < limit then return why end end
  end },
  maximum = { "at most", function(limit, why)
    return function(value) if value > limit then return why end end
  end },
  exclusiveMinimum = { "more than", function(limit, why)
    return function(value) if value <= limit then return why end end
  end },
  exclusiveMaximum = { "less than", function(limit, why)
    return function(value) if value >= limit then return why end end
  end },
}
-- In draft 4, these are true or false, and change the meaning of the limit.
local EXCLUSIVE = { minimum = "exclusiveMinimum", maximum = "exclusiveMaximum" }

for name in pairs(LIMITS) do
  define(name, "number", function(given, schema)
    if type(given) == "boolean" then return nil end
    local limit = LIMITS[schema[EXCLUSIVE[name]] == true and EXCLUSIVE[name]
      or name]
    local why = "must be " .. limit[1] .. " " .. number.text(given)
    if not is_huge(given) then return limit[2](given, why) end
    local check = limit[2](0, why)
    return function(value) return check(number.compare(value, given)) end
  end)
end

define("multipleOf", "number", function(given)
  local why = "must be a multiple of " .. number.text(given)
  local is_multiple = number.multiple_test(given)
  return function(value)
    if is_multiple(value) then return end
    local times = value / given
    if given % 1 ~= 0 and math.abs(times) < 1e12
      and math.abs(times - (times + 0.5) // 1) < math.abs(times) * 1e-15 then
      return why .. "; it has a rounding error, so round it before sending"
    end
    return why
  end
end)

---@param object table
---@return integer
local function count_fields(object)
  local count = 0
  for _ in next, object do count = count + 1 end
  return count
end

for name, measure in pairs {
  Length = { "string", "character", utf8.len },
  Items = { "array", "item", rawlen },
  Properties = { "object", "field", count_fields },
} do
  local of, unit, size = measure[1] --[[@as json.Kind]], measure[2], measure[3]
  for prefix, sign in pairs { min = -1, max = 1 } do
    define(prefix .. name, of, function(given)
      local why = ("must have at %s %s %s%s"):format(
        sign < 0 and "least" or "most", number.text(given), unit,
        given == 1 and "" or "s")
      -- A character has 1 to 4 bytes, so most strings need no counting.
      local least, most = math.huge, 0
      if of == "string" then
        least = sign < 0 and given * 4.0 or 0
        most = sign < 0 and math.huge or given
      end
      return function(value)
        if #value >= least and #value <= most then return end
        if (size(value) - given) * sign > 0 then return why end
      end
    end)
  end
end

define("pattern", "string", function(given)
  local why, matches = "must match " .. given, regex(given)
  return function(value) if not matches(value) then return why end end
end)

define("format", "string", function(given)
  local format = rules.checks_formats and formats[given]
  if not format then return nil end
  local why = "is not a valid " .. given
  local matches = regex("^" .. format.pattern .. "$")
  local is_local = format.without_zone
    and regex("^" .. format.without_zone .. "$")
  return function(value)
    if matches(value) then return end
    if is_local and is_local(value) then
      return why .. ": the time zone is missing; add Z or an offset such as \z
        +01:00, or set the option check_formats = false"
    end
    return why
  end
end)

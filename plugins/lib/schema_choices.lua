-- schema_choices: the keywords that apply other schemas to the same value.
local rules = require "lib.schema_rules"
local define, explain = rules.define, rules.explain
local choices = { has_results = false } -- if true, it is time for reset()

-- A stack of the reasons and paths of failed choices. They become a message
-- only if no choice fits.
local whys, paths, top = {}, {}, 0
local REASON_BYTES, MESSAGE_BYTES = 200, 400

-- Choices that refer to the same schema can check a nested value again and
-- again, which takes exponential time. So the result of a $ref is remembered
-- if it took many further references.
local results ---@type table<any, table<schema.Check, string[]>>? by value
local followed, COSTLY = 0, 16

---Forgets the last record, even if it ran out of time.
function choices.reset()
  top, results, choices.has_results = 0, nil, false
end

define("$ref", nil, function(_, schema, of)
  local check = rules.check(rules.document.targets[schema], of)
  return check and function(value)
    local known = results and results[value] and results[value][check]
    if known then return known[1], known[2] end
    local before = followed
    followed = before + 1
    local why, path = check(value)
    if followed - before > COSTLY then
      results, choices.has_results = results or {}, true
      results[value] = results[value] or {}
      results[value][check] = { why, path }
    end
    return why, path
  end
end)

define("allOf", nil, function(given, _, of)
  local checks = {}
  for _, schema in ipairs(given) do
    checks[#checks + 1] = rules.check(schema, of) or nil
  end
  return rules.in_order(checks)
end)

---@param name string
---@param base integer the top of the stack before the first choice
---@param count integer
---@return string
local function explain_choices(name, base, count)
  local reasons, bytes = {}, 0
  for i = 1, count do
    if bytes > MESSAGE_BYTES then break end
    reasons[i] = explain(whys[base + i], paths[base + i]):sub(1, REASON_BYTES)
    bytes = bytes + #reasons[i]
  end
  return ("fits no choice of %s (%s)"):format(name, table.concat(reasons, "; "))
end

---@param name "anyOf"|"oneOf"
---@param checks (schema.Check|false)[]
---@return schema.Check
local function choose(name, checks)
  local count = #checks
  return function(value)
    local base, fits = top, 0
    for i = 1, count do
      local check, why, path = checks[i], nil, nil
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
  define(name, nil, function(given, _, of)
    local checks = {}
    for i, schema in ipairs(given) do
      checks[i] = rules.check(schema, of)
      if name == "anyOf" and not checks[i] then return nil end
    end
    return choose(name, checks)
  end)
end

define("not", nil, function(given, _, of)
  local check = rules.check(given, of)
  return function(value)
    if not (check and check(value)) then
      return 'fits the schema under "not"'
    end
  end
end)

define("if", nil, function(given, schema, of)
  local yes = schema["then"] ~= nil and rules.check(schema["then"], of)
  local no = schema["else"] ~= nil and rules.check(schema["else"], of)
  local fails = (yes or no) and rules.check(given, of)
  if not fails then return yes end
  return function(value)
    local check = yes
    if fails(value) then check = no end
    if check then return check(value) end
  end
end)

return choices

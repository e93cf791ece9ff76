-- schema_check: checks a decoded value against a rule of `rules.document`.
local choices = require "lib.schema_choices"
local number = require "lib.json_number"
local rules = require "lib.schema_rules"
require "lib.schema_containers"
require "lib.schema_scalars"
local type = type

local BIG_AS_TEXT = { big = "string" }
local is_checking = false -- stays true if a record runs out of time

---@param rule schema.Rule
---@param value any
---@param text_of (fun(source: any): string)|false gives the value's text, for
---the digits of its integers beyond 64 bits; false: they stay rounded
---@param source any
---@return string? # the reason why the value does not fit
return function(rule, value, text_of, source)
  local check = rule[type(value)]
  if not check then return nil end
  if is_checking then choices.reset() end
  is_checking = true
  local why, path = check(value)
  if number.needs_digits then
    if text_of then
      choices.reset()
      number.forget()
      local is_read, exact = pcall(tm.json.decode, text_of(source), BIG_AS_TEXT)
      why, path = check(number.restore(value, is_read and exact or value))
    end
    number.forget()
  end
  if choices.has_results then choices.reset() end
  is_checking = false
  return why and rules.explain(why, path or "the value")
end

-- window: a pipeline counts and sums the records of each key in fixed windows.
--
--   pipelines.count = { from = "clicks", to = "visits",
--     processor = { "window", size = "1m", by = "page", sum = "ms" } }
--
-- It emits once for each window and key, `grace` after the window's end:
-- {"start":0,"end":60000,"count":2,"sum":35}. A later record is a dead letter.
local grouping = require "lib.grouping"

-- An entry's key is "START END" and, unless the key is null, ":" and the key.
-- Its value has the count, the sum of integers, the sum of floats, and the
-- rounding error of that sum.
local TOTALS = "<jjdd"
local size, by, sum

-- Adds a float, and keeps the lost digits (Neumaier). So the order of the
-- records, which differs between runs, does not show in the result.
---@param total number
---@param lost number
---@param value number
---@return number total
---@return number lost
local function add_float(total, lost, value)
  local next_total = total + value
  if math.abs(total) >= math.abs(value) then
    return next_total, lost + (total - next_total + value)
  end
  return next_total, lost + (value - next_total + total)
end

---@param packed string?
---@param value number
---@return string
local function add(packed, value)
  local count, whole, total, lost = 0, 0, 0.0, 0.0
  if packed then count, whole, total, lost = string.unpack(TOTALS, packed) end
  if math.type(value) == "integer" and (whole + value >= whole) == (value >= 0) then
    whole = whole + value
  else
    total, lost = add_float(total, lost, value + 0.0)
  end
  return string.pack(TOTALS, count + 1, whole, total, lost)
end

-- The entry of an equal key with another text, if the window has one. A bare
-- value equals records with different fields, so only the first field joins it.
---@param window string # "START END"
---@param key string
---@param name grouping.Name?
---@param due integer
---@return string? entry
---@return string? packed
local function find_equal_entry(window, key, name, due)
  local texts, is_first = grouping.find_equal("=" .. window .. ":", key, name, due)
  for _, text in ipairs(texts) do
    local entry = window .. ":" .. text
    local packed = (is_first or not name or text ~= name.name) and tm.state.get(entry)
    if packed then return entry, packed end
  end
  return nil
end

-- A missing or null field adds nothing. Decimals are strings.
---@param record tidemark.Record
---@return number? value
---@return string? reason
local function read_number(record)
  local value, reason = record:json(sum)
  if value == nil or value == tm.NULL then return not reason and 0 or nil, reason end
  if type(value) == "string" then value = tonumber(value) end
  if type(value) == "number" and value - value == 0 then return value end
  return nil, ('"%s" is not a number'):format(sum)
end

---@param whole integer
---@param total number
---@param lost number
---@return string
local function sum_text(whole, total, lost)
  if total == 0 and lost == 0 then return ("%d"):format(whole) end
  total, lost = add_float(total, lost, whole + 0.0)
  total = total + lost
  return total - total == 0 and ("%.15g"):format(total) or "null"
end

---@type tidemark.Processor
local plugin = {
  api = 2,
  kind = "processor",
  name = "window",
  version = "1.0.0",
  doc = "Counts and sums the records of each key in fixed windows of time",
  needs = { "state", "time" },
  options = {
    size = { type = "duration", default = "1m", min = "1ms",
      doc = "The length of a window" },
    grace = { type = "duration", default = "30s",
      doc = "How long after its timestamp a record may arrive" },
    by = { type = "string",
      doc = "The path of the field to group by; without it, the record's key" },
    sum = { type = "string", doc = "The path of a number to add up" },
  },
  init = function(options, env)
    size, by, sum, env.grace = options.size, options.by, options.sum, options.grace
    if env.targets then env.delays[env.targets[1]] = 1 end
  end,
  on_record = function(record)
    local timestamp = grouping.time_of(record)
    local start = timestamp // size * size
    local due = start + size
    if due < start then return grouping.too_far_ahead() end
    if tm.state.is_late(due) then return grouping.late(timestamp) end
    local key, reason, name = grouping.key_of(record, by)
    local value = 0 ---@type number?
    if sum and not reason then value, reason = read_number(record) end
    if reason or not value then return tm.dead_letter(reason) end
    local entry = start .. " " .. due .. (key and ":" .. key or "")
    local packed = tm.state.get(entry)
    if not packed and key and (name or tm.state.get("=" .. entry)) then
      local equal
      equal, packed = find_equal_entry(start .. " " .. due, key, name, due)
      entry = equal or entry
    end
    tm.state.set(entry, add(packed, value), due)
  end,
  on_due = function(name, packed)
    local start, finish, colon, key = name:match("^(%d+) (%d+)(:?)(.*)$")
    -- An earlier processor of this pipeline may have left other entries.
    if not start or type(packed) ~= "string" or #packed ~= TOTALS:packsize() then
      return
    end
    local count, whole, total, lost = string.unpack(TOTALS, packed)
    tm.emit {
      key = colon == ":" and key or tm.NULL,
      value = ('{"start":%s,"end":%s,"count":%d%s}'):format(start, finish, count,
        sum and ',"sum":' .. sum_text(whole, total, lost) or ""),
      timestamp = tonumber(finish) - 1,
    }
  end,
}

-- These keys are inherited, because older brokers refuse them in the table itself.
return setmetatable(plugin, { __index = {
  path_options = { "by", "sum" }, key_options = { "by" },
  state_options = { "size", "by", "sum" },
} })

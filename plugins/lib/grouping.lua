-- grouping: the time and the key by which `join` and `window` group a record.
local EXACT = { big = "string" }
local byte = string.byte
local grouping = {}

-- A record without a timestamp counts from the time when it is read.
---@param record tidemark.Record
---@return integer
function grouping.time_of(record)
  local timestamp = record.timestamp
  return timestamp < 0 and tm.time.now() or timestamp
end

-- 7, 7.0 and "7" give the same text, because formats differ in that.
---@param value any
---@return string?
local function as_text(value)
  if type(value) == "string" then return value end
  if value == nil or value == tm.NULL then return nil end
  if type(value) == "number" then value = math.tointeger(value) or value end
  return tm.json.encode(value)
end

-- Without a path, it is the record's key. A key with a registered schema counts
-- by its value, because two topics may have different ids for that schema.
---@param record tidemark.Record
---@param path string?
---@return string? key # nil: the record has none
---@return string? reason # why the value cannot be read
---@return string? bytes # of a key that was decoded
function grouping.key_of(record, path)
  if path then
    local value, reason = record:json(path, EXACT)
    return as_text(value), reason
  end
  local key = record.key
  if key and byte(key) == 0 and tm.schema.of(key, true) then
    return as_text(record:key_json("", EXACT)) or key, nil, key
  end
  return key
end

---@param timestamp integer
---@return tidemark.Verdict
function grouping.late(timestamp)
  return tm.dead_letter(("late: it was read %d s after its timestamp, when its \z
    results were written already"):format((tm.time.now() - timestamp + 999) // 1000))
end

-- For a timestamp whose time to be due would overflow.
---@return tidemark.Verdict
function grouping.too_far_ahead()
  return tm.dead_letter("its timestamp is not a time in milliseconds")
end

return grouping

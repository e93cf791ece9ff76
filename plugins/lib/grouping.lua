-- grouping: the time and the key by which `join` and `window` group a record.
--
-- The state has a key under its *text*, which is also the key of a result.
-- tm.key_name decides which texts are equal keys. Most keys are their own name.
-- For the others, an entry of the state lists the texts that share the name.
--   INDEX  0, which no timer takes for work; the entry's due time; the items
--   ITEM   a text; its only field, after "="; 1 if it also equals a bare value
local INDEX, ITEM, INDEX_BYTES_MAX = "<Bj", "<s4s4B", 4096
local EXACT = { big = "string" }
local byte, pack, unpack = string.byte, string.pack, string.unpack
local get, set = tm.state.get, tm.state.set
local grouping = {}

-- An older broker lacks this function, and pairs only equal texts.
local has_names, key_name = pcall(function(name) return tm[name] end, "key_name")

-- A record without a timestamp counts from the time when it is read.
---@param record tidemark.Record
---@return integer
function grouping.time_of(record)
  local timestamp = record.timestamp
  return timestamp < 0 and tm.time.now() or timestamp
end

---@class grouping.Name
---@field name string
---@field field string # "", or "=" and the only field of a record
---@field is_bare boolean # whether the key equals a value without a field

---@param value any
---@return string?
local function text_of(value)
  if type(value) == "string" then return value end
  if value == nil or value == tm.NULL then return nil end
  if type(value) == "number" then value = math.tointeger(value) or value end
  return tm.json.encode(value)
end

---@param key string|table
---@param text string
---@return grouping.Name? # nil: the text is the name
local function name_of(key, text)
  if not has_names then return nil end
  local name, field, is_bare = key_name(key)
  if name == key or name == text and not field then return nil end
  return { name = name, field = field and "=" .. field or "",
    is_bare = is_bare or not field }
end

-- Without a path, it is the record's key.
---@param record tidemark.Record
---@param path string?
---@return string? text # nil: the record has no key
---@return string? reason # why the value cannot be read
---@return grouping.Name? name # nil: the text is the name
---@return string? bytes # of a key that was decoded, unless they need a header
function grouping.key_of(record, path)
  if path then
    local value, reason = record:json(path, EXACT)
    if type(value) ~= "table" then return text_of(value), reason end
    local text = tm.json.encode(value)
    return text, nil, name_of(value, text)
  end
  local key = record.key
  if not key then return nil end
  local first, schema = byte(key), tm.schema.of(key, true)
  if schema then
    local text = text_of(record:key_json("", EXACT)) or key
    local has_prefix = first == 0 and #key >= 5 and unpack(">i4", key, 2) == schema.id
    return text, nil, name_of(key, text), has_prefix and key or nil
  end
  if first ~= 0 and first ~= 123 then return key end -- neither an id nor "{"
  -- This is more likely a small 64-bit number than one letter with an unknown id.
  if #key == 8 and unpack(">i4", key) == 0 then return key end
  return key, nil, name_of(key, key)
end

-- Lists the other texts of equal keys, and adds the key to its index.
---@param scope string # the beginning of the index's entry
---@param text string
---@param own grouping.Name?
---@param due integer # until when the key is listed
---@return string[] texts
---@return boolean is_first # no listed record with another field came before
function grouping.find_equal(scope, text, own, due)
  local entry, field = scope .. (own and own.name or text), own and own.field or ""
  local index, texts, seen = get(entry) or pack(INDEX, 0, 0), {}, {}
  local _, last_due, at = unpack(INDEX, index)
  local items, is_listed, first_field = index:sub(at), not own, nil
  while at <= #index do
    local other, other_field, is_bare
    other, other_field, is_bare, at = unpack(ITEM, index, at)
    if other_field ~= "" then first_field = first_field or other_field end
    if other == text then
      is_listed = is_listed or is_bare == 1 or not (own and own.is_bare)
    elseif not seen[other] and (field == other_field or field == "" and is_bare == 1
      or other_field == "" and own and own.is_bare) then
      texts[#texts + 1], seen[other] = other, true
    end
  end
  if own and own.is_bare and own.name ~= text then texts[#texts + 1] = own.name end
  if own and not is_listed then
    items = (#items < INDEX_BYTES_MAX and items or "")
      .. pack(ITEM, text, field, own.is_bare and 1 or 0)
  end
  if own and (not is_listed or due > last_due) then
    due = math.max(due, last_due)
    set(entry, pack(INDEX, 0, due) .. items, due)
  end
  return texts, (first_field or field) == field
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

-- join: a pipeline pairs the records of two topics by key and time.
--
--   pipelines.match = { from = { "orders", "payments" },
--     to = { "paid", "unpaid" },
--     processor = { "join", within = "1h", unmatched = "unpaid" } }
--
-- Each pair goes to the first target, as {"orders":...,"payments":...}. A record
-- of the first source without a partner goes unchanged to `unmatched`, once no
-- partner can come. A record that comes later than `grace` is a dead letter.
local grouping = require "lib.grouping"

-- The state has two kinds of entries:
--   "TOPIC KEY"     the index of a key: the id and timestamp of each record
--   "TOPIC#ID KEY"  a record until no partner can come: its JSON and its key,
--                   and the rest of it as long as it would go to `unmatched`
local ROW, ROW_BYTES = "<jj", 16
local WAITING_MAX, OUTPUT_BYTES_MAX = 10000, 15 << 20
local TOO_MANY = 'the key %s has too many partners: %s. Join by a more specific \z
  field, or lower `within`'
local pack, unpack = string.pack, string.unpack
local within, grace, unmatched, first, second, target, paths, opening, middle

-- Packs a string that may be nil.
---@param text string?
---@return string
local function pack_text(text)
  return text and pack("<Bs4", 1, text) or "\0\0\0\0\0"
end

---@param packed string
---@param at integer
---@return string|lightuserdata text
---@return integer after
local function unpack_text(packed, at)
  local is_present, text, after = unpack("<Bs4", packed, at)
  return is_present == 1 and text or tm.NULL, after
end

-- The parts that make a record whole again. Most values equal their JSON.
---@param record tidemark.Record
---@param json string
---@return string
local function pack_rest(record, json)
  local value = record.value
  local parts = { pack("<j", record.timestamp),
    value == json and "=" or "v" .. pack_text(value) }
  for _, header in ipairs(record:header_list()) do
    parts[#parts + 1] = pack_text(header[1]) .. pack_text(header[2])
  end
  return table.concat(parts)
end

---@param packed string
local function emit_unmatched(packed)
  local json, at = unpack("<s4", packed)
  local key, rest = unpack_text(packed, at)
  if rest > #packed then return end
  local timestamp, form, after = unpack("<jc1", packed, rest)
  local value, headers = json, {}
  if form == "v" then value, after = unpack_text(packed, after) end
  while after <= #packed do
    local header = {}
    header[1], after = unpack_text(packed, after)
    header[2], after = unpack_text(packed, after)
    headers[#headers + 1] = header
  end
  tm.emit { topic = unmatched, key = key, value = value, headers = headers,
    timestamp = timestamp }
end

-- A value that is not JSON becomes a string.
---@param record tidemark.Record
---@return string? json
local function json_of(record)
  local json, reason = record:json_text()
  if not reason then return json or "null" end
  return record.value_is_utf8 and record:u8(1) ~= 0
    and tm.json.encode(record.value) or nil
end

---@param key string
---@param reason string
local function refuse_key(key, reason)
  error(TOO_MANY:format(("%q"):format(key:sub(1, 80)), reason), 0)
end

---@param timestamp integer
---@return integer # the time from which no partner can come
local function due_of(timestamp)
  return timestamp + within + grace + 1
end

-- Emits a pair with each waiting record of the other source that is near enough.
---@param record tidemark.Record
---@param key string
---@param timestamp integer
---@param json string
---@return boolean # whether it has a partner
local function emit_pairs(record, key, timestamp, json)
  local is_first = record.topic == first
  local other = is_first and second or first
  local index, bytes = tm.state.get(other .. " " .. key) or "", 0
  for row = 1, #index, ROW_BYTES do
    local id, other_time = unpack(ROW, index, row)
    local name = math.abs(other_time - timestamp) <= within
      and other .. "#" .. id .. " " .. key
    local packed = name and tm.state.get(name)
    if name and packed then
      local other_json, at = unpack("<s4", packed)
      local other_key, after = unpack_text(packed, at)
      local value = is_first and opening .. json .. middle .. other_json .. "}"
        or opening .. other_json .. middle .. json .. "}"
      bytes = bytes + #value + #key + 64
      if bytes > OUTPUT_BYTES_MAX then
        refuse_key(key, "the pairs of one record exceed 15 MiB")
      end
      tm.emit { topic = target, value = value, headers = tm.NULL,
        key = paths and key or is_first and record.key or other_key,
        timestamp = math.max(timestamp, other_time) }
      if after <= #packed then
        tm.state.set(name, packed:sub(1, after - 1), due_of(other_time))
      end
    end
  end
  return bytes > 0
end

---@param topic string
---@param key string
---@param timestamp integer
---@param packed string
local function remember(topic, key, timestamp, packed)
  local index = tm.state.get(topic .. " " .. key) or ""
  if #index >= WAITING_MAX * ROW_BYTES then
    refuse_key(key, ("%d records of %s are waiting"):format(WAITING_MAX, topic))
  end
  local id = index == "" and 1 or unpack(ROW, index, #index - ROW_BYTES + 1) + 1
  tm.state.set(topic .. " " .. key, index .. pack(ROW, id, timestamp))
  tm.state.set(topic .. "#" .. id .. " " .. key, packed, due_of(timestamp))
end

---@param name string # of the index
---@param id integer?
local function forget(name, id)
  local index = tm.state.get(name) or ""
  for row = 1, #index, ROW_BYTES do
    if unpack(ROW, index, row) == id then
      index = index:sub(1, row - 1) .. index:sub(row + ROW_BYTES)
      return tm.state.set(name, index ~= "" and index or nil)
    end
  end
end

---@param by string[]?
---@return string[]? # a path for each source
local function check_paths(by)
  if by and #by ~= 1 and #by ~= 2 then
    error('by is one path, or one for each source: { "id", "order_id" }', 0)
  end
  return by and { by[1], by[#by] }
end

---@param sources string[]
---@param targets string[]
local function take_topics(sources, targets)
  if #sources ~= 2 then
    error('join needs two sources, such as from = { "orders", "payments" }', 0)
  end
  first, second, target = sources[1], sources[2], targets[1]
  opening, middle = ('{"%s":'):format(first), (',"%s":'):format(second)
  if #targets ~= (unmatched and 2 or 1) or targets[2] ~= unmatched then
    error(unmatched and ('write to = { "PAIRS", "%s" }: first the topic of the \z
      pairs, then that of `unmatched`'):format(unmatched)
      or ('join writes only to "%s": set unmatched = "%s", or remove the other \z
      targets'):format(target, targets[2]), 0)
  end
end

---@type tidemark.Processor
return {
  api = 2,
  kind = "processor",
  name = "join",
  version = "1.0.0",
  doc = "Pairs the records of two topics that have equal keys and near timestamps",
  needs = { "state", "time" },
  nests_sources = true,
  options = {
    within = { type = "duration", default = "1h",
      doc = "The largest difference between the timestamps of a pair" },
    grace = { type = "duration", default = "30s",
      doc = "How long after its timestamp a record may arrive" },
    by = { type = "strings",
      doc = "The path of the field to join by, or one for each source; \z
        without it, the record's key" },
    unmatched = { type = "topic",
      doc = "The target for records of the first source without a partner" },
  },
  init = function(options, env)
    within, grace, unmatched = options.within, options.grace, options.unmatched
    paths = check_paths(options.by)
    if env.sources then take_topics(env.sources, env.targets) end
  end,
  on_record = function(record)
    local topic, timestamp = record.topic, grouping.time_of(record)
    if topic ~= first and topic ~= second then
      error("join needs a pipeline with two sources; `tidemark plan` tries it", 0)
    end
    if due_of(timestamp) < timestamp then return grouping.too_far_ahead() end
    -- Its earliest partner would have been due at this time.
    if tm.state.is_late(timestamp + grace + 1) then return grouping.late(timestamp) end
    local path = paths and paths[topic == first and 1 or 2]
    local key, reason = grouping.key_of(record, path)
    if not key then
      return tm.dead_letter(reason or path and ('it has no "%s"'):format(path)
        or "it has no key; set `by` to join by a field")
    end
    local json = json_of(record)
    if not json then
      return tm.dead_letter("the value is not JSON or text, and has no registered schema")
    end
    local has_partner = emit_pairs(record, key, timestamp, json)
    local may_be_unmatched = unmatched and topic == first and not has_partner
    remember(topic, key, timestamp, pack("<s4", json) .. pack_text(record.key)
      .. (may_be_unmatched and pack_rest(record, json) or ""))
  end,
  on_due = function(name, packed)
    -- An earlier processor or `from` may have left other entries.
    local topic, id, key = name:match("^([^ #]+)#(%d+) (.*)$")
    if not topic then return end
    forget(topic .. " " .. key, math.tointeger(id))
    if unmatched then emit_unmatched(packed) end
  end,
}

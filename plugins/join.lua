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

-- The state has one entry for each key, "SOURCE,SOURCE KEY". It has a side for
-- each source, in the order of their names, with a row for each waiting record.
-- Equal keys with another text have their own entries, which an index lists.
-- The entry "=SOURCE,SOURCE" has the time until which there may be such indexes.
--   ENTRY  1 if its timer has work; the lowest timestamp, the highest, and the
--          lowest of an unmatched row; the last id; the numbers of rows; the
--          sides; the spans
--   WORK   then also that timer's time, and the timestamp up to which rows leave
--   ROW    the timestamp; 1 while it is unmatched; an id; the JSON; the rest
--   SPAN   a width of buckets, and the lowest and highest timestamp in them
-- Each record reads and rewrites its key's entry, so that stays small:
-- * Beyond a few rows, the next ones go to buckets of time. These are entries
--   too, "WIDTH@NUMBER@SOURCE,SOURCE KEY". A new `within` begins a new span.
-- * Beyond a few KiB, a row's record is in the entry "ID#NAME".
local ENTRY, ROW, BODY, SPAN = "<BjjjjHHs4s4s4", "<jBjs4s4", "<s4s4", "<jjj"
local WORK, FLAG = ENTRY .. "jj", "<Bj"
local MARK_AT, INLINE_BYTES, INLINE_ROWS, WIDTH_MIN = 8, 4096, 32, 1000
local WAITING_MAX, OUTPUT_BYTES_MAX, UNMATCHED_BYTES = 10000, 15 << 20, 4 << 20
local TOO_MANY = 'the key %s has too many partners: %s. Join by a more specific \z
  field, or lower `within`'
local BUCKETS_MAX = 10000
local TOO_WIDE = '`within` was raised too far for the waiting records of the key \z
  %s. Raise it less, or rewind the pipeline and delete its state'
local pack, unpack, byte = string.pack, string.unpack, string.byte
local get, set, is_late = tm.state.get, tm.state.set, tm.state.is_late
local emit, NULL = tm.emit, tm.NULL
local NONE = math.maxinteger
local within, unmatched, paths, bucket_ms
local first, second, lower, prefix, index_prefix, index_flag, opening, middle
local pair = { headers = NULL } -- one table for all emits is faster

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
  return is_present == 1 and text or NULL, after
end

-- The parts that make a record whole again, beside its key. Most values equal
-- their JSON. After "h", the key needs its header, which a pair does not have.
---@param record tidemark.Record
---@param json string
---@param has_header boolean
---@return string
local function pack_rest(record, json, has_header)
  local value = record.value
  local parts = { pack("<j", record.timestamp), has_header and "h" .. pack_text(value)
    or value == json and "=" or "v" .. pack_text(value) }
  for _, header in ipairs(record:header_list()) do
    parts[#parts + 1] = pack_text(header[1]) .. pack_text(header[2])
  end
  return table.concat(parts)
end

---@param json string
---@param packed string # the key and the rest
local function emit_unmatched(json, packed)
  local key, rest = unpack_text(packed, 1)
  local timestamp, form, after = unpack("<jc1", packed, rest)
  local value, headers = json, {} ---@type string|lightuserdata, table
  if form ~= "=" then value, after = unpack_text(packed, after) end
  while after <= #packed do
    local header = {}
    header[1], after = unpack_text(packed, after)
    header[2], after = unpack_text(packed, after)
    headers[#headers + 1] = header
  end
  emit { topic = unmatched, key = key, value = value, headers = headers,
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
---@return string
local function quote(key)
  return ("%q"):format(key:sub(1, 80))
end

---@param key string
---@param reason string
local function refuse_key(key, reason)
  error(TOO_MANY:format(quote(key), reason), 0)
end

-- The record of the present call.
local own_key, own_time, own_json, own_rest, own_has_header, is_first, is_lower
local first_key -- that of the first source in its pairs with the present entry
local paired_bytes -- 0 until it has a partner

---@param time integer
---@param json string
---@param rest string # empty if the record's key is `first_key`
local function emit_pair(time, json, rest)
  if paired_bytes + #json + #own_json > OUTPUT_BYTES_MAX then
    refuse_key(own_key, "the pairs of one record exceed 15 MiB")
  end
  local value = is_first and opening .. own_json .. middle .. json .. "}"
    or opening .. json .. middle .. own_json .. "}"
  rest = is_first and own_rest or rest
  pair.key = first_key
  if not paths and rest ~= "" then
    local key, after = unpack_text(rest, 1)
    if rest:sub(after + 8, after + 8) ~= "h" then pair.key = key end
  end
  pair.value, pair.timestamp = value, time > own_time and time or own_time
  emit(pair)
  paired_bytes = paired_bytes + #value + #own_key + 64
end

-- Emits a pair with each row of the other source that is near enough.
---@param name string
---@param side string
---@return string side # in which these rows are matched
---@return integer alone # the lowest timestamp of an unmatched row
local function emit_pairs(name, side)
  local at, copied, alone, parts = 1, 1, NONE, nil
  while at <= #side do
    local time, mark, id, json, rest, after = unpack(ROW, side, at)
    if time - own_time <= within and own_time - time <= within then
      if id > 0 then json, rest = unpack(BODY, get(id .. "#" .. name)) end
      emit_pair(time, json, rest)
      if mark == 1 then
        parts = parts or {}
        parts[#parts + 1] = side:sub(copied, at + MARK_AT - 1) .. "\0"
        copied = at + MARK_AT + 1
      end
    elseif mark == 1 and time < alone then
      alone = time
    end
    at = after
  end
  return parts and table.concat(parts) .. side:sub(copied) or side, alone
end

-- Unmatched rows leave on time. Others wait for each other, for up to `within`,
-- so that a pair needs only one timer, which has no work.
---@param name string
---@param due_min integer # later than its timer, if that has left some rows for the next
---@param earliest integer
---@param latest integer
---@param alone integer
---@param last_id integer
---@param lefts integer # the numbers of rows
---@param rights integer
---@param left string
---@param right string
---@param spans string
local function store(name, due_min, earliest, latest, alone, last_id, lefts, rights,
  left, right, spans)
  local leaving = earliest + within < latest and earliest + within or latest
  if alone < leaving then leaving = alone end
  local has_work = leaving < latest or alone < NONE or last_id > 0
  local due = leaving + 1 -- env.retention adds `within`
  if due < due_min then due = due_min end
  set(name, pack(has_work and WORK or ENTRY, has_work and 1 or 0, earliest, latest,
    alone, last_id, lefts, rights, left, right, spans, due, leaving), due)
end

-- Adds the record to a side. If that is large, the record gets its own entry.
---@param name string
---@param side string
---@param last_id integer
---@param record tidemark.Record
---@param is_alone boolean? # whether it may leave as unmatched
---@return string side
---@return integer last_id
local function append_row(name, side, last_id, record, is_alone)
  local json, rest, id = own_json, own_rest, 0
  if is_alone then
    rest = pack_text(record.key) .. pack_rest(record, json, own_has_header)
  end
  if #side + #json + #rest > INLINE_BYTES then
    id, last_id = last_id + 1, last_id + 1
    set(id .. "#" .. name, pack(BODY, json, rest))
    json, rest = "", ""
  end
  return side .. pack(ROW, own_time, is_alone and 1 or 0, id, json, rest), last_id
end

local visit -- a bucket is an entry too, but has no buckets

-- Pairs the record with the rows in its key's buckets.
---@param name string # of the key's entry
---@param spans string
---@param record tidemark.Record? # if it is to wait in its bucket
---@return string spans
local function visit_buckets(name, spans, record)
  local own = record and bucket_ms .. "@" .. own_time // bucket_ms .. "@" .. name
  local other_spans, lowest, highest = "", own_time, own_time
  for at = 1, #spans, SPAN:packsize() do
    local width, from, to = unpack(SPAN, spans, at)
    local number_min = math.max(from, own_time - within) // width
    local number_max = math.min(to, own_time + within) // width
    if number_max - number_min > BUCKETS_MAX then
      error(TOO_WIDE:format(quote(own_key)), 0)
    end
    for number = number_min, number_max do
      local bucket = width .. "@" .. number .. "@" .. name
      if bucket ~= own then visit(bucket, nil, true) end
    end
    if width == bucket_ms then
      lowest, highest = math.min(from, lowest), math.max(to, highest)
    else
      other_spans = other_spans .. pack(SPAN, width, from, to)
    end
  end
  if not own then return spans end
  visit(own, record, true) -- last, because its row tells whether it is matched
  return other_spans .. pack(SPAN, bucket_ms, lowest, highest)
end

-- Pairs the record with the rows of an entry.
---@param name string
---@param record tidemark.Record? # if it is to wait there too
---@param is_bucket boolean
function visit(name, record, is_bucket)
  local packed = get(name)
  local earliest, latest, alone, last_id = own_time, own_time, NONE, 0
  local _, count, others, own, other, spans = nil, 0, 0, "", "", ""
  if packed then
    _, earliest, latest, alone, last_id, count, others, own, other, spans =
      unpack(ENTRY, packed)
    if not is_lower then count, others, own, other = others, count, other, own end
    local marked, other_alone = emit_pairs(name, other)
    if not record and marked == other and spans == "" then return end
    other = marked
    if not is_first then alone = other_alone end
    if record and own_time < earliest then earliest = own_time end
    if record and own_time > latest then latest = own_time end
    if not is_bucket and count + others >= INLINE_ROWS then
      spans, record = visit_buckets(name, spans, record), nil
    elseif spans ~= "" then
      visit_buckets(name, spans)
    end
  elseif not record then
    return
  end
  if record then
    if count >= WAITING_MAX then
      refuse_key(own_key, ("%d records of %s are waiting"):format(count, record.topic))
    end
    local is_alone = unmatched and is_first and paired_bytes == 0
    if is_alone and own_time < alone then alone = own_time end
    own, last_id = append_row(name, own, last_id, record, is_alone)
    count = count + 1
  end
  if not is_lower then count, others, own, other = others, count, other, own end
  store(name, 0, earliest, latest, alone, last_id, count, others, own, other, spans)
end

-- Cuts off the times whose rows leave. The buckets have their own timers.
---@param spans string
---@param leaving integer
---@return string
local function shorten(spans, leaving)
  local kept = ""
  for at = 1, #spans, SPAN:packsize() do
    local width, from, to = unpack(SPAN, spans, at)
    if to > leaving then kept = kept .. pack(SPAN, width, math.max(from, leaving), to) end
  end
  return kept
end

-- Removes the rows up to a timestamp, and emits the unmatched ones among them.
-- If those are too large for one call, the rest stay for the next.
---@param name string
---@param side string
---@param leaving integer
---@param lowest { time: integer, alone: integer, bytes: integer } # gets the
--- times of the rows that stay, and the size of the emits
---@return string[] rows
local function expire(name, side, leaving, lowest)
  local at, kept = 1, {}
  while at <= #side do
    local time, mark, id, json, rest, after = unpack(ROW, side, at)
    if time > leaving or lowest.bytes > UNMATCHED_BYTES then
      kept[#kept + 1], lowest.time = side:sub(at, after - 1), math.min(lowest.time, time)
      if mark == 1 then lowest.alone = math.min(lowest.alone, time) end
    else
      if id > 0 then
        json, rest = unpack(BODY, get(id .. "#" .. name))
        set(id .. "#" .. name, nil)
      end
      if mark == 1 and unmatched then
        emit_unmatched(json, rest)
        lowest.bytes = lowest.bytes + #json + #rest
      end
    end
    at = after
  end
  return kept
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
  first, second, pair.topic = sources[1], sources[2], targets[1]
  lower = first < second and first or second
  prefix = lower .. "," .. (lower == first and second or first) .. " "
  index_prefix, index_flag = "=" .. prefix, "=" .. prefix:sub(1, -2)
  opening, middle = ('{"%s":'):format(first), (',"%s":'):format(second)
  if #targets ~= (unmatched and 2 or 1) or targets[2] ~= unmatched then
    error(unmatched and ('write to = { "PAIRS", "%s" }: first the topic of the \z
      pairs, then that of `unmatched`'):format(unmatched)
      or ('join writes only to "%s": set unmatched = "%s", or remove the other \z
      targets'):format(targets[1], targets[2]), 0)
  end
end

---@type tidemark.Processor
local plugin = {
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
    within, unmatched = options.within, options.unmatched
    env.retention, env.grace = within, options.grace
    paths, bucket_ms = check_paths(options.by), math.max(within, WIDTH_MIN)
    if not env.sources then return end
    take_topics(env.sources, env.targets)
    if unmatched then env.delays[unmatched] = 1 end
  end,
  on_record = function(record)
    local topic, time = record.topic, grouping.time_of(record)
    if topic ~= first and topic ~= second then
      error("join needs a pipeline with two sources; `tidemark plan` tries it", 0)
    end
    if time + 2 * within + 1 < time then return grouping.too_far_ahead() end
    local earliest_partner = time > within and time - within or 0
    if is_late(earliest_partner + 1) then return grouping.late(time) end
    is_first, is_lower = topic == first, topic == lower
    local path = paths and paths[is_first and 1 or 2]
    local key, reason, name, bytes = grouping.key_of(record, path)
    if not key then
      return tm.dead_letter(reason or path and ('it has no "%s"'):format(path)
        or "it has no key; set `by` to join by a field")
    end
    local json = json_of(record)
    if not json then
      return tm.dead_letter("the value is not JSON or text, and has no registered schema")
    end
    own_key, own_time, own_json, paired_bytes = key, time, json, 0
    own_rest = is_first and bytes and pack_text(bytes) or ""
    own_has_header = not path and not bytes and key ~= record.key
    local indexed = get(index_flag)
    if name and (not indexed or select(2, unpack(FLAG, indexed)) <= time) then
      indexed = pack(FLAG, 0, time + within + 1)
      set(index_flag, indexed, time + within + 1)
    end
    if indexed then
      for _, other in ipairs((grouping.find_equal(index_prefix, key, name, time + 1))) do
        first_key = is_first and key or other
        visit(prefix .. other, nil, false)
      end
    end
    first_key = key
    visit(prefix .. key, record, false) -- last, as for buckets
  end,
  on_due = function(name, packed)
    -- An earlier processor of this pipeline may have left other entries.
    if type(packed) ~= "string" or byte(packed) ~= 1
      or not name:find("^[%w._@-]+,[%w._-]+ ") then return end
    local _, _, latest, _, last_id, _, _, left, right, spans, due, leaving =
      unpack(WORK, packed)
    local lowest = { time = latest, alone = NONE, bytes = 0 }
    left, right = expire(name, left, leaving, lowest), expire(name, right, leaving, lowest)
    if #left + #right > 0 or latest > leaving then
      store(name, due + 1, lowest.time, latest, lowest.alone, last_id, #left, #right,
        table.concat(left), table.concat(right), shorten(spans, leaving))
    end
  end,
}

-- These keys are inherited, because older brokers refuse them in the table itself.
return setmetatable(plugin, { __index = {
  path_options = { "by" }, key_options = { "by" }, state_options = { "by" },
} })

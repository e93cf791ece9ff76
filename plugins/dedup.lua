-- dedup: a pipeline copies the first record of each key, and drops its repeats.
--
--   pipelines = { unique = { from = "events", to = "events.unique",
--     processor = { "dedup", within = "1h" } } }
--
-- The time counts from the timestamp of the copied record. Records without a
-- key are always copied. So are tombstones, after which the key is new again.
-- Records without a timestamp count from the time when they are read.
local within

---@type tidemark.Processor
return {
  api = 1,
  kind = "processor",
  name = "dedup",
  version = "1.0.1",
  doc = "Drops records whose key was seen shortly before",
  needs = { "state", "time" },
  options = {
    within = { type = "duration", default = "1h", min = "1ms",
      doc = "How long a key is remembered" },
  },
  init = function(options) within = options.within end,
  on_record = function(record)
    local key = record.key
    if key == nil or key == "" then return tm.emit {} end
    if record.value_size < 0 then
      tm.state.set(key, nil)
      return tm.emit {}
    end
    local at = record.timestamp < 0 and tm.time.now() or record.timestamp
    -- Timers run only between fetches, so an entry can outlive its time.
    local expiry = tm.state.get(key)
    if expiry and at < expiry then return end
    expiry = at + within
    tm.state.set(key, expiry, expiry)
    tm.emit {}
  end,
}

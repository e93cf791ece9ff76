-- delay: a pipeline copies each record some time after its timestamp.
--
--   pipelines = { later = { from = "retries", to = "jobs",
--     processor = { "delay", by = "1m" } } }
--
-- Records keep their key, value and headers, and the order of their partition.
-- They get a new timestamp. Waiting records count towards the pipeline's
-- `memory`, and each may have 4 MB. Those without a key go to partition 0.
-- Those without a timestamp count from the time when they are read.
local by

-- Packs a string that may be nil.
local function pack(text)
  return string.pack(">Bs4", text and 1 or 0, text or "")
end

local function unpack_all(packed)
  local parts, at = {}, 1
  while at <= #packed do
    local present, text, after = string.unpack(">Bs4", packed, at)
    parts[#parts + 1] = present == 1 and text or tm.NULL
    at = after
  end
  return parts
end

---@type tidemark.Processor
return {
  api = 1,
  kind = "processor",
  name = "delay",
  version = "1.0.1",
  doc = "Copies each record after a delay",
  needs = { "state", "time" },
  options = {
    by = { type = "duration", default = "1m", min = "1ms",
      doc = "How long after its timestamp a record is copied" },
  },
  init = function(options) by = options.by end,
  on_record = function(record)
    local parts = { pack(record.key), pack(record.value) }
    for _, header in ipairs(record:header_list()) do
      parts[#parts + 1] = pack(header[1]) .. pack(header[2])
    end
    -- A timestamp in the future must not hold up the records behind it.
    local at, now = record.timestamp, tm.time.now()
    local due = (at < 0 and now or math.min(at, now)) + by
    -- No record is due before an earlier one of its partition. Timers of equal
    -- times run in the order of their keys.
    local latest = "latest " .. record.partition
    due = math.max(due, tm.state.get(latest) or 0)
    tm.state.set(latest, due)
    -- Offsets would not do as keys: they repeat after a reset or a new `from`.
    local serial = (tm.state.get("serial") or 0) + 1
    tm.state.set("serial", serial)
    tm.state.set(("%019d"):format(serial), table.concat(parts), due)
  end,
  on_due = function(_, packed)
    local parts, headers = unpack_all(packed), {}
    for i = 3, #parts, 2 do
      headers[#headers + 1] = { parts[i], parts[i + 1] }
    end
    tm.emit { key = parts[1], value = parts[2], headers = headers }
  end,
}

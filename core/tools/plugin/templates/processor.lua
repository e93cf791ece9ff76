-- %s: counts the records of each key in windows of time.
--
--   tidemark plugin test plugins/%s.lua    runs %s_test.lua
--   echo hello | tidemark plugin run plugins/%s.lua --key ada
--
-- To use it, write in config.lua:
--
--   pipelines = {
--     counting = { from = "clicks", to = "counts", processor = "%s" },
--   }

local window -- init() sets it

---@type tidemark.Processor
return {
  api = 2, -- the version of this interface
  kind = "processor",
  name = "%s",
  version = "1.0.0",
  needs = { "state", "time" },

  -- The options that config.lua may set.
  options = {
    window = { type = "duration", default = "1m", min = "1s" },
  },

  -- Runs once, before any record.
  init = function(options, env)
    window = options.window
    env.grace = 5000 -- a window waits this many milliseconds for late records
  end,

  -- Runs for each record. It may call tm.emit { ... } any number of
  -- times; tm.forward() copies the record.
  on_record = function(record)
    local at = record.timestamp
    if at < 0 then at = tm.time.now() end -- no timestamp
    local start = at // window * window
    local due = start + window
    if tm.state.is_late(due) then return tm.dead_letter("its window is closed") end
    local entry = start .. " " .. (record.key or "")
    tm.state.set(entry, (tm.state.get(entry) or 0) + 1, due)
  end,

  -- Runs when an entry of the state is due, after it was deleted.
  on_due = function(entry, count)
    local start, key = entry:match("(%S+) (.*)")
    tm.emit { key = key, value = { start = tonumber(start), count = count } }
  end,
}

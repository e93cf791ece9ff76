-- not-before: a queue delivers each record at a later time.
--
--   groups = { mail = { queue = { router = { "not-before", delay = "5m" } } } }
--   router = { "not-before", header = "send-at" }
--   router = "not-before"  -- reads the header not-before
--
-- `delay` counts from the record's timestamp, so a restart does not change it.
-- Without a timestamp, it counts from the time when the queue reads the record.
-- The header has milliseconds since 1970, or a time such as
-- 2027-01-31T09:00:00Z. Any other text fails. Records without the header get
-- `delay`, or are delivered at once.
local MS_MIN = 100000000000 -- smaller numbers are seconds or delays
local NOT_A_TIME = 'the header "%s" is not a time: expected milliseconds \z
  since 1970, or a text such as 2027-01-31T09:00:00Z'
local delay, header

---@param text string
---@return integer?
local function parse(text)
  if not text:find "^%d+$" then return (tm.time.parse(text)) end
  local ms = math.tointeger(tonumber(text))
  return ms and (ms == 0 or ms >= MS_MIN) and ms or nil
end

---@param timestamp integer
---@param deliveries integer
---@return { at: integer }?
local function delayed(timestamp, deliveries)
  if timestamp >= 0 then return { at = timestamp + delay } end
  -- A record that was delivered has had its delay.
  return deliveries == 0 and { at = tm.time.now() + delay } or nil
end

---@type tidemark.Router
return {
  api = 1,
  kind = "router",
  name = "not-before",
  version = "1.0.1",
  doc = "Delivers each record after a delay, or at the time in a header",
  needs = { "time" },
  options = {
    delay = { type = "duration", min = "1ms",
      doc = "How long after its timestamp a record is delivered" },
    header = { type = "string",
      doc = "The header with the time; it wins over delay" },
  },
  init = function(options)
    delay = options.delay
    header = options.header or not delay and "not-before"
  end,
  route = function(record, ctx)
    local text = header and record.headers[header]
    if not text then
      return delay and delayed(record.timestamp, ctx.deliveries)
    end
    local at = parse(text)
    if not at then return nil, NOT_A_TIME:format(header) end
    return { at = at }
  end,
}

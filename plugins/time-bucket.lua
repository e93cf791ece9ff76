-- time-bucket: records of the same hour, or another span, are in one partition.
--
--   topics.metrics.partitioner = { "time-bucket", every = "1h" }
--
-- For consumers that process a span of time as a whole. Records without a
-- timestamp belong to no span, so they stay where the producer has put them.
local options

return {
  api = 1,
  kind = "partitioner",
  name = "time-bucket",
  version = "1.0.1",
  doc = "Puts records of one span of time into one partition",
  deterministic = "record",
  options = {
    every = { type = "duration", min = "1s", default = "1h",
      doc = "How long a span is" },
  },
  init = function(given) options = given end,
  partition = function(_, all, _, record)
    if record.timestamp < 0 then return nil end
    return all[record.timestamp // options.every % #all + 1]
  end,
}

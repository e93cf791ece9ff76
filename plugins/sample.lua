-- sample: a view shows a share of the keys, with all records of each of them.
--
--   views = { ["orders.test"] = { from = "orders",
--     serializers = { { "sample", percent = 1 } } } }
--
-- It always chooses the same keys, also in other topics, and a larger share
-- includes the smaller ones. Records without a key are chosen by their offset.
local SLOTS = 1000000
local shown

---@type tidemark.Serializer
return {
  api = 1,
  kind = "serializer",
  name = "sample",
  version = "1.0.0",
  doc = "Shows a fixed share of the keys in a view",
  views_only = true,
  null_values = true, -- a tombstone goes where its key's records went
  options = {
    percent = { type = "number", default = 1, min = 0, max = 100,
      doc = "The share of the keys that is shown" },
  },
  init = function(options)
    shown = math.floor(options.percent / 100 * SLOTS + 0.5)
  end,
  on_fetch = function(record)
    -- Not the hash of clients, or the sample would lie in a few partitions.
    local hash = tm.hash.xxh64(
      record.key or string.pack("<i8i4", record.offset, record.partition))
    if hash % SLOTS >= shown then return tm.drop("not in the sample") end
  end,
}

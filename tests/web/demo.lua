-- The config of tests/web/demo: a small shop.
-- luacheck: globals topics views pipelines security
topics = {
  orders = {
    partitions = 6,
    partitioner = "crc32",
    config = { ["retention.ms"] = "30d" },
  },
  payments = {
    partitions = 3,
    serializers = {
      { "json-schema", on_error = "dead_letter", schema = {
        required = { "order", "amount", "currency" },
        properties = { amount = { type = "number", minimum = 0 } },
      } },
    },
    dead_letter = { retention = "30d" },
  },
  customers = {
    partitions = 3,
    serializers = { { "redact", mask = { "email" }, on = "fetch" } },
    config = { ["cleanup.policy"] = "compact" },
  },
  ["page-views"] = { partitions = 12, config = { ["retention.ms"] = "1d" } },
  shipments = { partitions = 3 },
  ledger = { partitions = 2 },
  thumbnails = { partitions = 1, config = { ["max.message.bytes"] = "2MiB" } },
  returns = { partitions = 1 },
  payouts = { partitions = 3 },
  customs = { partitions = 1 },
}

views = {
  ["orders.eu"] = {
    from = "orders",
    where = { ["value.customer.country"] = { "DE", "FR", "NL" } },
  },
}

pipelines = {
  ["pay-once"] = {
    from = "payments",
    to = "payouts",
    processor = { "dedup", on_error = "dead_letter" },
  },
  ["copy-eu"] = { from = "orders.eu", to = "customs" },
}

security = {
  superusers = { "User:boss" },
  acls = {
    { principal = "User:shop", topic = "*", allow = { "write" } },
    { principal = "User:shop", transactional_id = "*", allow = { "write" } },
    { principal = "Role:services", topic = "*", allow = { "read" } },
    { principal = "Role:services", group = "*", allow = { "read" } },
    { principal = "User:ann", topic = "orders*", allow = { "read" } },
    { principal = "User:ann", group = "billing*", allow = { "read" } },
  },
  quotas = { { user = "*", produce = "10MiB", consume = "50MiB" } },
}

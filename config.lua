-- config.lua: `tidemark serve` reads this file when it is started in this
-- folder.
--
-- A broker needs no config: apart from the topic, everything here is the
-- default or commented out. After a change:
--
--   tidemark config check     names every mistake, without starting a broker
--   tidemark config list      prints core/docs/reference/settings.md
--
-- Relative paths start at the folder of this file. The command line overrides
-- the file:  tidemark serve --set limits.memory=1GiB

-- With strict = true, a line that you remove goes back to its default.
-- strict = true

node = {
  id = env("NODE_ID", 1),
  data_dir = env("DATA_DIR", "./data"),
  -- rack = "eu-1a",
  -- Names of Kafka's broker settings work, too:
  -- config = { ["group.initial.rebalance.delay.ms"] = "1s" },
}

-- Addresses where clients connect. A listener that other machines can reach
-- needs TLS and a login, or allow_insecure = true. With tls = "auto", clients
-- trust ca.crt of the data folder; `tidemark user add NAME` adds a user. Clients
-- are told to use the address that they have connected to, unless `advertise`
-- names another one.
-- listeners = {
--   { name = "LAN", bind = "0.0.0.0:9092", advertise = "broker1.example:9092",
--     tls = "auto", sasl = true },
--   -- The schema registry. See core/docs/schemas.md.
--   { name = "REGISTRY", bind = "127.0.0.1:8081", http = true, registry = true },
-- }

-- Who may do what. `tidemark plan` and `tidemark apply` work as for topics, but
-- a right that you remove from this file is revoked. A listener with a login
-- makes the mode "enforce". See core/docs/security.md.
-- security = {
--   superusers = { "User:boss" },
--   users = { shop = { password = secret("file:shop.pw"), roles = { "eu" } } },
--   acls = {
--     { principal = "User:shop", topic = "orders*", allow = { "write" } },
--     { principal = "Role:eu", topic = "prices", allow = { "read" } },
--     { principal = "Role:eu", group = "eu-*", allow = { "read" } },
--   },
--   quotas = { { user = "*", produce = "10MiB", consume = "50MiB" } },
-- }

-- Several brokers. All have this same file, and each has its own node.id. Make
-- the secret once and copy it to all:  openssl rand -hex 32 > cluster.secret
-- cluster = {
--   peers = { "1@b1.example:9093", "2@b2.example:9093", "3@b3.example:9093" },
--   secret = secret("file:cluster.secret"),
-- }

storage = {
  flush = "commit", -- records are acknowledged once they are on disk; "async":
                    -- before that, as Kafka does it
  -- segment = "1GiB",
  -- retention_check = "5m",
  -- scan_rate = "8MiB", -- a second: the background scan for damage; 0: none
}

limits = {
  memory = "25%", -- for requests and responses in progress
  connections = 10000,
}

-- For topics without a value of their own. `tidemark apply` changes them for the
-- whole cluster.
defaults = {
  partitions = 1,
  -- config = { ["retention.ms"] = "7d" },
}

-- Whether a topic is created when a client asks for one that does not exist:
-- for clients on this machine ("loopback"), for all (true) or never (false).
auto_create = "loopback"

-- Topics. The broker creates them at start or after SIGHUP. `tidemark plan`
-- prints where existing topics differ, `tidemark apply` changes them. A topic
-- that is removed from this file stays. See core/docs/declaring-topics.md.
-- Names with "-" or "." need brackets and quotes.
topics = {
  users = { partitions = 4 }, -- for core/docs/tutorial.md
  -- ["my-orders"] = { partitions = 6, config = { ["retention.ms"] = "30d" } },
}

-- Serializers check or change records before they are stored. Bad records go to
-- the topic payments.dlq, with the same masks. See plugins/SERIALIZERS.md.
-- topics.payments = {
--   serializers = {
--     { "json-schema", schema = { required = { "id" } },
--       on_error = "dead_letter" },
--     { "redact", mask = { "email" } },
--   },
--   dead_letter = { retention = "30d" },
-- }

-- A view is a read-only topic that shows some records and fields of another
-- topic, with its own offsets and rights. See core/docs/views.md.
views = {}
-- views["users.west"] = {
--   from = "users",
--   where = { ["value.address.country"] = { "DE", "FR" } },
--   select = { "name", "born", "address.country" },
-- }

-- A pipeline reads topics, runs a Lua processor on each record, and writes to
-- other topics, exactly once. See core/docs/pipelines.md.
pipelines = {}
-- topics["users.once"] = {}
-- pipelines.once = { from = "users", to = "users.once", processor = "dedup" }

-- A mirror copies topics and group offsets from Kafka or another Tidemark, with
-- the same offsets. See core/docs/mirrors.md.
-- mirrors = { old = { servers = "127.0.0.1:19092", topics = { "shop.*" } } }

-- Assignors decide which member of a consumer group reads which partitions.
-- Queues hand records to workers as jobs. See core/docs/queues.md.
-- groups = {
--   ["billing*"] = { assignor = "lag-aware" },
--   mail = { queue = { backoff = { "1s", "1m" } } },
-- }

-- for _, region in ipairs { "eu", "us", "ap" } do
--   topics["events." .. region] = { partitions = 3 }
-- end

-- A table with names, such as `topics` or `groups`, that is written again adds
-- to the earlier one, also in other files. For a list, use table.insert.
-- include "topics/*.lua"

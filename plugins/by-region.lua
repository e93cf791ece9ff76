-- by-region: each region has partitions of its own.
--
--   topics.orders.partitioner = { "by-region", field = "address.country",
--     regions = { DE = { 0, 1 }, FR = { 2 } }, other = { 3 } }
--
-- All records of a key and region share a partition. Records without a key go to
-- one partition for each batch, so that a batch is split as little as possible.
local place = tm.hash.kafka
local options

-- Other notations for paths. They would match nothing, so no record would move.
local MISTAKES = {
  "%.%.", "^%.[$@#]%.", "^%.[#$@]?/", "/%.",
  "[*%[%]{},\"`\\%c]", "%.'", "'%.", "%. ", " %.",
}
local QUOTED = '%."[^".\\]+%.[^"\\]+"%f[.]' -- a name with dots

---@param path string
---@return string # the path without its backslashes
local function check_path(path)
  local bare = "." .. path:gsub("\\[^%a.]", "_") .. "."
  bare = bare:gsub(QUOTED, "._")
  for _, mistake in ipairs(MISTAKES) do
    if path ~= "" and bare:find(mistake) then
      error(('field "%s" is not a path: write names and indexes with dots \z
        between them, such as "address.country" or "stops.0.region". If a \z
        sign is part of a name, put a backslash before it'):format(path), 0)
    end
  end
  return (path:gsub("\\(.)", "%1"))
end

local plugin = {
  api = 1,
  kind = "partitioner",
  name = "by-region",
  version = "1.1.1",
  doc = "Gives each region partitions of its own",
  deterministic = "record",
  options = {
    field = { type = "string", default = "region",
      doc = "Where the region is in the JSON value" },
    regions = { type = "map<string,partition[]>", required = true,
      doc = "The partitions of each region" },
    other = { type = "partition[]", default = {},
      doc = "Partitions for all other records; without any they stay" },
  },
  init = function(given)
    options = given
    options.field = check_path(given.field)
  end,
  partition = function(key, _, _, record, ctx)
    local region = record:json(options.field)
    local homes = options.regions[region or ""] or options.other
    if #homes == 0 then return nil end
    if key then return homes[place(key, #homes) + 1] end
    local home = ctx.batch[homes]
    if not home then
      local number = record.timestamp
      if number < 0 then number = tm.hash.murmur2(record.value or "") end
      home = homes[number % #homes + 1]
      ctx.batch[homes] = home
    end
    return home
  end,
}

-- This key is inherited, because older brokers refuse it in the table itself.
return setmetatable(plugin, { __index = { path_options = { "field" } } })

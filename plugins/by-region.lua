-- by-region: each region has partitions of its own.
--
--   topics.orders.partitioner = { "by-region", field = "address.country",
--     regions = { DE = { 0, 1 }, FR = { 2 } }, other = { 3 } }
--
-- All records of a key and region share a partition. Records without a key go to
-- one partition for each batch, so that a batch is split as little as possible.
-- A tombstone has no region, and would not reach the records of its key, so it
-- is rejected.
local place = tm.hash.kafka
local TOMBSTONE = 'a tombstone has no "%s", so it would not reach the records \z
  of its key: send a value that has this field and marks the deletion'
local NO_PLACE = 'the record\'s "%s" is not in regions, and all partitions \z
  belong to a region: list its region, add a partition, or set other'
local options
local unlisted, unlisted_of = {}, 0 -- the partitions of no region, of so many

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

-- The partitions for records without a listed region.
---@param partitions integer
---@return integer[]
local function list_others(partitions)
  if #options.other > 0 then return options.other end
  if unlisted_of ~= partitions then
    local listed, list = {}, {}
    for _, homes in pairs(options.regions) do
      for _, home in ipairs(homes) do listed[home] = true end
    end
    for partition = 0, partitions - 1 do
      if not listed[partition] then list[#list + 1] = partition end
    end
    unlisted, unlisted_of = list, partitions
  end
  return unlisted
end

local plugin = {
  api = 1,
  kind = "partitioner",
  name = "by-region",
  version = "2.0.0",
  doc = "Gives each region partitions of its own",
  deterministic = "record",
  options = {
    field = { type = "string", default = "region",
      doc = "Where the region is in the JSON value" },
    regions = { type = "map<string,partition[]>", required = true,
      doc = "The partitions of each region" },
    other = { type = "partition[]", default = {},
      doc = "Partitions for all other records; by default, those of no region" },
  },
  init = function(given)
    options = given
    options.field = check_path(given.field)
  end,
  partition = function(key, all, _, record, ctx)
    if key and record.value_size < 0 then
      return tm.reject(TOMBSTONE:format(options.field))
    end
    local region, why = record:json(options.field)
    if why then return nil, why end
    local homes = options.regions[region or ""]
    if not homes or #homes == 0 then homes = list_others(#all) end
    if #homes == 0 then return tm.reject(NO_PLACE:format(options.field)) end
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

-- tenant: a tenant's records are confined to a few partitions.
--
--   topics.events.partitioner = { "tenant", header = "tenant", spread = 2,
--     pinned = { acme = { 0, 1, 2 } }, exclusive = true }
--
-- One busy tenant then fills its own partitions and not everybody's. The tenant
-- is a header of the record, or the principal of the client that sends it.
local place, crc32 = tm.hash.kafka, tm.hash.crc32
local options
local reserved = {} -- with `exclusive`, the set of the pinned partitions
local free, free_of = {}, 0 -- the other partitions, of so many

---@param partitions integer
---@return integer[]
local function list_free(partitions)
  if free_of ~= partitions then
    free, free_of = {}, partitions
    for partition = 0, partitions - 1 do
      if not reserved[partition] then free[#free + 1] = partition end
    end
  end
  return free
end

---@param partitions integer # 0 if it is not known yet
local function reserve(partitions)
  for _, list in pairs(options.pinned) do
    for _, partition in ipairs(list) do reserved[partition] = true end
  end
  if partitions > 0 and #list_free(partitions) == 0 then
    error("pinned leaves no partition for other tenants: add partitions", 0)
  end
end

return {
  api = 1,
  kind = "partitioner",
  name = "tenant",
  version = "1.1.0",
  doc = "Confines each tenant to a few partitions",
  deterministic = "record",
  options = {
    header = { type = "string", default = "tenant",
      doc = "Header that names the tenant" },
    spread = { type = "integer", min = 1, default = 2,
      doc = "Partitions that a tenant may use" },
    pinned = { type = "map<string,partition[]>", default = {},
      doc = "The partitions of chosen tenants" },
    exclusive = { type = "boolean",
      doc = "Whether other tenants stay out of the pinned partitions" },
  },
  init = function(given, env)
    options = given
    if options.exclusive then
      reserve(env.partitions)
    elseif options.exclusive == nil and next(options.pinned) then
      tm.log.warn("other tenants share the pinned partitions: set exclusive = \z
        true to move them out, or exclusive = false to leave them")
    end
  end,
  partition = function(key, all, _, record, ctx)
    local tenant = record.headers[options.header] or ctx.principal or ""
    local pinned = options.pinned[tenant]
    if pinned then return pinned[place(key or tenant, #pinned) + 1] end
    local start = place(tenant, #all)
    local step = key and crc32(key) % math.min(options.spread, #all) or 0
    local home = all[(start + step) % #all + 1]
    if not reserved[home] then return home end
    -- Only these records move when `exclusive` is turned on.
    local others = list_free(#all)
    return others[(crc32(tenant) + step) % #others + 1]
  end,
}

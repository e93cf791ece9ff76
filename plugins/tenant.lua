-- tenant: a tenant's records are confined to a few partitions.
--
--   topics.events.partitioner = { "tenant", header = "tenant", spread = 2,
--     pinned = { acme = { 0, 1, 2 } } }
--
-- One busy tenant then fills its own partitions and not everybody's. The tenant
-- is a header of the record, or the principal of the client that sends it.
local place, crc32 = tm.hash.kafka, tm.hash.crc32
local TOMBSTONE = 'a tombstone without the header "%s" would not reach the \z
  records of its key: add the header'
local NO_PLACE = "the tenant is not pinned, and all partitions are: pin it, \z
  add partitions, or set exclusive = false"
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

return {
  api = 1,
  kind = "partitioner",
  name = "tenant",
  version = "2.0.0",
  doc = "Confines each tenant to a few partitions",
  deterministic = "record",
  options = {
    header = { type = "string", default = "tenant",
      doc = "Header that names the tenant" },
    spread = { type = "integer", min = 1, default = 2,
      doc = "Partitions that a tenant may use" },
    pinned = { type = "map<string,partition[]>", default = {},
      doc = "The partitions of chosen tenants" },
    exclusive = { type = "boolean", default = true,
      doc = "Whether other tenants stay out of the pinned partitions" },
  },
  init = function(given)
    options = given
    for _, list in pairs(options.exclusive and options.pinned or {}) do
      for _, partition in ipairs(list) do reserved[partition] = true end
    end
  end,
  partition = function(key, all, _, record, ctx)
    local tenant = record.headers[options.header]
    if not tenant then
      tenant = ctx.principal or ""
      if key and record.value_size < 0 and tenant == "User:ANONYMOUS" then
        return tm.reject(TOMBSTONE:format(options.header))
      end
    end
    local pinned = options.pinned[tenant]
    if pinned then return pinned[place(key or tenant, #pinned) + 1] end
    local start = place(tenant, #all)
    local step = key and crc32(key) % math.min(options.spread, #all) or 0
    local home = all[(start + step) % #all + 1]
    if not reserved[home] then return home end
    -- Only these records move when `exclusive` is turned on.
    local others = list_free(#all)
    if #others == 0 then return tm.reject(NO_PLACE) end
    return others[(crc32(tenant) + step) % #others + 1]
  end,
}

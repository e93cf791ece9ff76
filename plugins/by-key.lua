-- by-key: a queue delivers the records of a key one after the other.
--
--   groups = { mail = { queue = { router = "by-key" } } }  -- the record's key
--   router = { "by-key", header = "customer" }
--   router = { "by-key", field = "customer.id" }           -- of a JSON value
--
-- The order holds within a partition. Records without the key, header or field
-- wait for no other record. With `field`, a value that is not JSON fails.
local EXACT = { big = "string" }
local SEVERAL = '"%s" has several values: name one of its fields or items'
local header, path
local routing = {} -- the broker reads it at once, so all calls can share it

-- 7, 7.0 and "7" are the same key.
---@param record tidemark.Record
---@return string? key
---@return string? why
local function read_field(record)
  if record.value_size < 0 then return nil end
  local value, why = record:json(path, EXACT)
  if value == nil or value == tm.NULL then return nil, why end
  local kind = type(value)
  if kind == "string" then return value end
  if kind == "table" then return nil, SEVERAL:format(path) end
  if kind == "number" then return (math.tointeger(value) or value) .. "" end
  return tostring(value)
end

---@type tidemark.Router
local plugin = {
  api = 1,
  kind = "router",
  name = "by-key",
  version = "1.0.0",
  doc = "Delivers the records of a key in order, one at a time",
  options = {
    header = { type = "string", doc = "Takes the key from this header" },
    field = { type = "string",
      doc = 'Takes the key from this JSON field, such as "customer.id"' },
  },
  init = function(options)
    header, path = options.header, options.field
    if header and path then error("set header or field, not both", 0) end
    -- Other notations would match nothing, so no record would have a key.
    if path and (path:find "^[./]" or path:find "%*") then
      error(('field "%s" is not a path: write names and indexes with dots \z
        between them, such as "customer.id" or "items.0.sku"'):format(path), 0)
    end
  end,
  route = function(record)
    if path then
      local key, why = read_field(record)
      if why then return nil, why end
      routing.key = key
    elseif header then
      routing.key = record.headers[header]
    else
      routing.key = record.key
    end
    return routing
  end,
}

-- This key is inherited, because older brokers refuse it in the table itself.
return setmetatable(plugin, { __index = { path_options = { "field" } } })

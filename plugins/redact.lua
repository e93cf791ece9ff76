-- redact: masks or removes fields of JSON, and of registered Avro and Protobuf.
--
--   topics.users.serializers = {
--     { "redact", mask = { "email", "cards.number" }, remove = { "password" } },
--   }
--
-- The topic's dead letters get the same mask.
--
-- By default the topic never has the fields. With on = "fetch" they are stored,
-- and hidden from all consumers but those in except = { "Role:support" }. A
-- path applies to every item of the arrays on its way.
--
-- In both modes, producers cannot send a value that cannot be searched, or a key
-- that equals a hidden value. If such a value is stored already, its readers get
-- the reason in its place.
local rewrite = tm.json.rewrite
local rules = {} ---@type table<string, string|boolean>
local exempt_users = {} ---@type table<string, true>
local exempt_roles = {} ---@type string[]
local has_exceptions = false
local is_on_fetch = false

-- Other notations for paths. They would match nothing, and the field would leak.
local MISTAKES = {
  -- Between dots: no name, an index, a root or a pointer.
  "%.%.", "%.%-?%d+%.", "%.%$%d*%.", "%.[@#]%.", "^%.[#$@]?/", "/%.",
  -- Wildcards, brackets, quotes, operators, and several paths in one.
  "[*%[%]{},=\"`\\%c]", "%.'", "'%.", "%?%..",
  "%. ", "[ :]%.",
  -- Typographic quotes and invisible characters, from copying and pasting.
  "\xe2\x80[\x80-\x8f\x98\x9c-\x9f]", "\xc2\xa0", "\xef\xbb\xbf",
}

---@param path string
---@param given? string the user's spelling of the path, for the error
---@return string # the path without its backslashes
local function check_path(path, given)
  local bare = "." .. path:gsub("\\[^%a.]", "_") .. "."
  for _, mistake in ipairs(MISTAKES) do
    if bare:find(mistake) then
      error(('"%s" is not a path: write only names with dots between them, \z
        such as "email" or "cards.number"; it applies to every item of an \z
        array. If a sign is part of a name, put a backslash before it')
        :format(given or path), 0)
    end
  end
  return (path:gsub("\\(.)", "%1"))
end

---@param path string
---@param rule string|false the JSON to put there; false removes the field
local function add_rule(path, rule)
  rules[path] = rule
  for dot in path:gmatch "()%." do
    local parent = path:sub(1, dot - 1)
    if rules[parent] == nil then rules[parent] = true end
  end
end

-- "user/email" may be one name, or a path with the wrong sign: hides both.
---@param given string
---@param rule string|false
local function add_path(given, rule)
  add_rule(check_path(given), rule)
  if given:find "\\" or given:find "://" then return end
  for one in given:gmatch "[^;|]+" do
    local dotted = one:gsub("/", "."):gsub("%->", "."):gsub("::", ".")
    if dotted ~= given then add_rule(check_path(dotted, given), rule) end
  end
end

---@param principal string
local function add_exception(principal)
  local kind, name = principal:match "^(%a+):([^*]+)$"
  if kind == "User" then
    exempt_users[principal] = true
  elseif kind == "Role" then
    table.insert(exempt_roles, name)
  else
    error(('except: "%s" is not a principal: write "User:NAME" or \z
      "Role:NAME", without wildcards'):format(principal), 0)
  end
end

---@param ctx tidemark.Ctx
---@return boolean
local function is_exempt(ctx)
  for _, role in ipairs(exempt_roles) do
    -- An older broker of the cluster has no roles, and masks for everybody.
    if ctx.roles and ctx.roles[role] then return true end
  end
  return exempt_users[ctx.principal] == true
end

-- Finds a hidden field that has the key as its value, at any depth.
---@param value any decoded JSON
---@param key string
---@param path? string of the value
---@param is_hidden? boolean
---@return string? # the path of its rule
local function find_key(value, key, path, is_hidden)
  if type(value) ~= "table" then
    return is_hidden and tostring(value) == key and path or nil
  end
  for name, item in pairs(value) do
    local found
    if is_hidden or type(name) ~= "string" then
      found = find_key(item, key, path, is_hidden)
    else
      local inner = path and path .. "." .. name or name
      local rule = rules[inner]
      found = rule ~= nil and find_key(item, key, inner, rule ~= true)
    end
    if found then return found end
  end
end

---@param text string
---@param part string
---@return integer
local function count(text, part)
  local found, at = 0, text:find(part, 1, true)
  while at do found, at = found + 1, text:find(part, at + 1, true) end
  return found
end

-- The path of a hidden field that the record's key would reveal.
---@param record tidemark.Record
---@param value string
---@param masked string
---@return string?
local function find_revealed(record, value, masked)
  local key = record.key
  if not key or masked == value then return end
  if key:find '^[\0"]' then
    local decoded = record:key_json()
    if decoded and type(decoded) ~= "table" then key = tostring(decoded) end
  end
  local is_number = tonumber(key) ~= nil
  -- A short id may equal an age or a postcode by chance.
  if key == "" or (is_number and #key < 7) then return end
  -- Decoding is slow. Unless JSON escapes it or it is a binary number, a hidden
  -- key is among the bytes that the mask has removed.
  if count(value, key) == count(masked, key) and not value:find("\\", 1, true)
    and (not is_number or value:find "^[{%[]") then
    return
  end
  return find_key(record:json("", { big = "string" }), key)
end

---@param value string
---@return string? masked
---@return string? why not
local function hide(value)
  -- It raises an error for a value that has or gets more than 1 MiB.
  local is_done, masked, why = pcall(rewrite, value, rules)
  if is_done then return masked, why end
  why = tostring(masked)
  return nil, why:match "^bad argument.-%((.*)%)$" or why
end

---@type tidemark.Serializer
local plugin = {
  api = 1,
  kind = "serializer",
  name = "redact",
  version = "1.4.0",
  doc = "Masks or removes fields of JSON, Avro and Protobuf",
  options = {
    mask = { type = "string[]", default = {}, doc = "Paths of fields to mask" },
    remove = { type = "string[]", default = {},
      doc = "Paths of fields to remove" },
    with = { type = "string", default = "***", doc = "The mask" },
    on = { type = "enum", values = { "produce", "fetch" }, default = "produce",
      doc = "Before records are stored, or when they are read" },
    except = { type = "string[]", default = {},
      doc = "Users and roles that read the fields, such as Role:support" },
  },
  on_produce = function(record)
    local value = record.value --[[@as string]]
    local masked, why = hide(value)
    if not masked then return tm.reject("cannot redact the value: " .. why) end
    local path = find_revealed(record, value, masked)
    if path then
      return tm.reject(('the key equals the hidden field "%s", and keys are \z
        not masked: send another key, such as an id'):format(path))
    end
    if not is_on_fetch then return masked end
  end,
  on_fetch = function(record, ctx)
    if has_exceptions and is_exempt(ctx) then return end
    local value, why = hide(record.value --[[@as string]])
    if value then return value end
    -- For null with a new mark, the broker sends the mark's text.
    local headers = record:header_list()
    table.insert(headers, { "tidemark.mark", "cannot redact the value: " .. why })
    return { value = tm.NULL, headers = headers }
  end,
}

function plugin.init(options, env)
  if #options.mask + #options.remove == 0 and not env.check then
    error('no field would be hidden: add mask = { "email" } or \z
      remove = { "password" }', 0)
  end
  has_exceptions = #options.except > 0
  if has_exceptions and options.on ~= "fetch" then
    error('except needs on = "fetch": otherwise the fields are not stored, \z
      and nobody can read them', 0)
  end
  for _, principal in ipairs(options.except) do add_exception(principal) end
  local mask = tm.json.encode(options.with)
  for _, path in ipairs(options.mask) do add_path(path, mask) end
  for _, path in ipairs(options.remove) do add_path(path, false) end
  is_on_fetch = options.on == "fetch"
  if not is_on_fetch then
    plugin.on_fetch = nil
  elseif (env.topic or ""):find "%.dlq$" then
    plugin.on_produce = nil -- dead letters are often malformed
  end
end

-- `hides` tells a plan which options list the fields. It is inherited, because
-- older brokers refuse that key in the table itself.
return setmetatable(plugin, { __index = { hides = { "mask", "remove" } } })

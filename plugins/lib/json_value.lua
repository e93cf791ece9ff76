-- json_value: the type, identity and text of decoded JSON values.
local number = require "lib.json_number"
local NULL, getmetatable, next, type = tm.NULL, getmetatable, next, type
local json = {}

---@alias json.Kind "array"|"boolean"|"null"|"number"|"object"|"string"

---@param value any
---@return json.Kind
local function kind(value)
  local name = type(value)
  if name ~= "table" then
    return value == NULL and "null" or name --[[@as json.Kind]]
  end
  -- Only empty arrays have a metatable.
  return (value[1] ~= nil or getmetatable(value) ~= nil) and "array" or "object"
end
json.kind = kind

---@param object table
---@return any[] # its names, or the indexes of an array
function json.sorted_names(object)
  local names = {}
  for name in next, object do names[#names + 1] = name end
  if names[2] then table.sort(names) end
  return names
end

---@param value any
---@return string # a text that is equal for equal JSON values
function json.identity(value)
  local of = kind(value)
  if of == "string" then return #value .. '"' .. value end
  if of == "number" then return number.identity(value) end
  if of == "null" or of == "boolean" then return tostring(value) end
  local parts = {}
  if of == "array" then
    for i = 1, #value do parts[i] = json.identity(value[i]) end
    return "[" .. table.concat(parts, ",") .. "]"
  end
  for i, name in ipairs(json.sorted_names(value)) do
    parts[i] = #name .. '"' .. name .. json.identity(value[name])
  end
  return "{" .. table.concat(parts, ",") .. "}"
end

local SHOWN_BYTES = 400 -- the broker cuts reasons there

---@param character string
---@return string
local function escape(character)
  return tm.json.encode(character):sub(2, -2)
end

---JSON text for a message. Unlike tm.json.encode, it never raises an error.
---@param value any
---@return string # with "..." for the rest of a long array or object
function json.show(value)
  local of = kind(value)
  if of == "string" then return '"' .. value:gsub('[%c"\\]', escape) .. '"' end
  if of == "number" then return number.text(value) end
  if of == "null" then return of end
  if of == "boolean" then return tostring(value) end
  local names = of == "object" and json.sorted_names(value)
  local parts, bytes = {}, 0
  for i = 1, #(names or value) do
    if bytes > SHOWN_BYTES then parts[i] = "..." break end
    parts[i] = names and json.show(names[i]) .. ":" .. json.show(value[names[i]])
      or json.show(value[i])
    bytes = bytes + #parts[i] + 1
  end
  return (names and "{%s}" or "[%s]"):format(table.concat(parts, ","))
end

return json

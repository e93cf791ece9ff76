-- Reads the JSON of a schema, and writes it in one canonical spelling.
--
-- The values are those of `tm.json.decode`, but 1.0 is the integer 1. That function cannot be used here: it knows no
-- lines, and accepts a name with two different values.
local errors = require("lib.errors")

---Gives the line of `holder[key]`; without such a member, that of the holder. It reads the holder again, so call it
---only for an error. Returns nil for a table of another text.
---@alias registry.LineOf fun(holder: any, key?: string|integer): integer?

local json_text = {}

local DEPTH_MAX, NUMBER_BYTES_MAX = 128, 100
local REPLACEMENT = "\u{FFFD}" -- every lone surrogate is decoded as this, so different schemas would become equal
local WORDS = { ["true"] = true, ["false"] = false, null = tm.NULL }
local SPACE, PLAIN = "[ \n\r\t]*", '"([^"\\\0-\31]*)"'
-- Each pattern ends with the position and the first byte of the next token.
local NEXT = "^" .. SPACE .. "()(.?)"
local PLAIN_STRING = "^" .. PLAIN .. SPACE .. "()(.?)"
local PLAIN_NAME = "^" .. SPACE .. "()" .. PLAIN .. ":" .. SPACE .. "()(.?)"
local match, type = string.match, type

---The numbers that have more digits than a float keeps, by holder and key. The sandbox has no weak tables:
---registry_script.c drops the Lua state when it has grown.
---@type table<table, table<string|integer, string>>
local long_numbers = {}

---Gives equal numbers the same text. Returns nil unless the word is a number of JSON.
---@param word string
---@return string?
local function spell_number(word)
    local sign, whole, fraction, rest = match(word, "^(-?)(%d+)(%.?%d*)(.*)")
    local exponent = rest == "" and 0 or rest and tonumber(match(rest, "^[eE]([+-]?%d%d?%d?%d?)$") or "")
    if not exponent or fraction == "." or match(whole, "^0.") then
        return nil
    end
    local zeros, digits = match(whole .. fraction:sub(2), "^(0*)(.-)0*$")
    local point = #whole - #zeros + exponent
    if digits == "" then
        return "0"
    elseif point > 30 or point < -5 then
        return ("%s%se%d"):format(sign, digits, point - #digits)
    elseif point >= #digits then
        return sign .. digits .. ("0"):rep(point - #digits)
    end
    return sign .. (point > 0 and digits:sub(1, point) .. "." .. digits:sub(point + 1)
        or "0." .. ("0"):rep(-point) .. digits)
end

---@param text string
---@param at integer
---@return integer
local function line_at(text, at)
    local before = text:sub(1, at - 1)
    return select(2, before:gsub(text:find("\n", 1, true) and "\n" or "\r", "")) + 1
end

---@param text string
---@param at integer
---@param wanted string
local function refuse(text, at, wanted)
    local found = match(text:sub(at, at + 20), "^[%w_.+-]+") or match(text, utf8.charpattern, at)
    local hint = found == "/" and "; JSON has no comments" or ""
    if match(text, "%f[%w]syntax%s*=") or match(text, "%f[%w]message%s+[%w_]+%s*{") then
        hint = '; for Protobuf, set "schemaType" to "PROTOBUF"'
    end
    errors.invalid(line_at(text, at), "invalid JSON: expected %s, but %s%s", wanted,
        found and "found " .. tm.json.encode(found) or "the text ends", hint)
end

---@param text string
---@param at integer of the opening quote
---@return string value, integer next_at, string next_byte
local function read_string(text, at)
    local value, next_at, next_byte = match(text, PLAIN_STRING, at)
    if value then
        return value, next_at, next_byte
    end
    local stop, found = at - 1, "\\"
    while found == "\\" do
        stop, found = match(text, '()(["\\\0-\31])', stop + 2)
    end
    value = found == '"' and tm.json.decode(text:sub(at, stop)) or errors.invalid(line_at(text, at),
        "invalid JSON: close the string on its line, and write a backslash in it as \\\\ and a tab as \\t")
    if value:find(REPLACEMENT, 1, true) then
        local without = text:sub(at, stop):gsub(REPLACEMENT, " "):gsub("\\u[fF][fF][fF][dD]", "\\t")
        if tm.json.decode(without):find(REPLACEMENT, 1, true) then
            errors.invalid(line_at(text, at), "a string has half of a surrogate pair: write the whole character, or "
                .. "in a pattern double the backslash")
        end
    end
    return value, match(text, NEXT, stop + 1)
end

---Reads a member's name and its colon.
---@param text string
---@param from integer
---@return integer name_at, string name, integer next_at, string next_byte
local function read_name(text, from)
    local name_at, name, at, found = match(text, PLAIN_NAME, from)
    if name then
        return name_at, name, at, found
    end
    name_at, found = match(text, NEXT, from)
    name, at, found = read_string(text, found == '"' and name_at or refuse(text, name_at, "a name in double quotes"))
    return name_at, name, match(text, NEXT, found == ":" and at + 1 or refuse(text, at, '":"'))
end

---Reads a number, true, false or null into `holder[key]`, and returns the position behind it.
---@param text string
---@param at integer
---@param holder table
---@param key string|integer
---@return integer
local function read_word(text, at, holder, key)
    local word = match(text, "^[%w.+-]*", at)
    local value = WORDS[word] ---@type any
    if value == nil then
        local exact = #word < 16 and (word == "0" and word or match(word, "^[1-9]%d*$"))
            or #word <= NUMBER_BYTES_MAX and spell_number(word) or refuse(text, at, "a value")
        value = tonumber(exact)
        if math.type(value) == "float" and (#exact > 15 or match(exact, "e")) then
            long_numbers[holder] = long_numbers[holder] or {}
            long_numbers[holder][key] = exact
        end
    end
    holder[key] = value
    return at + #word
end

---@class registry.JsonPlaces
---@field starts table<any, integer> the position of each table, and of each key of the outermost table
---@field repeats table<integer, integer> the position behind each repeated member, by that of the comma before it

---Reads a value into `holder[key]`.
---@param text string
---@param holder table
---@param key string|integer
---@param depth integer
---@param places registry.JsonPlaces
---@param at integer
---@param found string the byte there
---@return integer next_at, string next_byte
local function read_value(text, holder, key, depth, places, at, found)
    if found == '"' then
        holder[key], at, found = read_string(text, at)
        return at, found
    elseif found ~= "{" and found ~= "[" then
        return match(text, NEXT, read_word(text, at, holder, key))
    elseif depth > DEPTH_MAX then
        errors.invalid(line_at(text, at), "the JSON nests more than %d levels deep: define inner types separately",
            DEPTH_MAX)
    end
    local close = found == "{" and "}" or "]"
    local first_at, first = match(text, NEXT, at + 1)
    local value = first == "]" and tm.json.array() or {}
    holder[key], places.starts[value] = value, at
    if first == close then
        return match(text, NEXT, first_at + 1)
    end
    repeat
        local comma_at = at
        local name_at, name
        if close == "}" then
            name_at, name, at, found = read_name(text, at + 1)
        else
            at, found = match(text, NEXT, at + 1)
            name_at, name = at, #value + 1
        end
        local into = value[name] == nil and value or {}
        at, found = read_value(text, into, name, depth + 1, places, at, found)
        if into ~= value then
            places.repeats[comma_at] = json_text.canonical(into, name) == json_text.canonical(value, name) and at
                or errors.invalid(line_at(text, name_at), 'the object has "%s" twice: remove one', name)
        elseif depth == 1 then
            places.starts[name] = name_at
        end
    until found ~= ","
    return match(text, NEXT, found == close and at + 1 or refuse(text, at, '"," or "' .. close .. '"'))
end

---@param text string
---@param repeats table<integer, integer>
---@return string
local function without_repeats(text, repeats)
    local parts, from = {}, 1
    for at in text:gmatch("(),") do
        if repeats[at] and at >= from then
            parts[#parts + 1], from = text:sub(from, at - 1), repeats[at]
        end
    end
    return table.concat(parts) .. text:sub(from)
end

---Removes the comments that Avro's parser for Java allows. Each line keeps its number.
---@param text string
---@return string
function json_text.without_comments(text)
    local parts, from, at = {}, 1, (text:find("//", 1, true) or text:find("/*", 1, true)) and text:find('["/]')
    while at do
        local after = match(text, "^//[^\r\n]*()", at) or match(text, "^/%*.-%*/()", at)
        if after then
            parts[#parts + 1] = text:sub(from, at - 1) .. " " .. text:sub(at, after - 1):gsub("[^\r\n]+", "")
            from = after
        elseif match(text, '^"', at) then
            after = select(2, read_string(text, at))
        end
        at = after and text:find('["/]', after)
    end
    return table.concat(parts) .. text:sub(from)
end

---Refuses bad JSON, a name with two values and deep nesting with `errors.invalid`.
---@param text string
---@return any value, registry.LineOf line_of, string clean the text without repeated members
function json_text.parse(text)
    local top, places = {}, { starts = {}, repeats = {} }
    local at = read_value(text, top, 1, 1, places, match(text, NEXT))
    if at <= #text then
        refuse(text, at, "nothing after the schema")
    end
    return top[1], function(holder, key)
        local start, members = type(holder) == "table" and places.starts[holder], {}
        if start and key then
            read_value(text, {}, 1, 1, { starts = members, repeats = {} }, match(text, NEXT, start))
        end
        return start and line_at(text, members[key] or start) or nil
    end, next(places.repeats) and without_repeats(text, places.repeats) or text
end

---@param value any
---@return string kind "object", "array", "string", "number", "boolean", "null" or "nil"
function json_text.kind(value)
    if type(value) == "table" then
        return (value[1] ~= nil or getmetatable(value) ~= nil) and "array" or "object"
    end
    return value == tm.NULL and "null" or type(value)
end

---@param holder table
---@param key string|integer
---@param quoted table<string, string> the names that were written so far
---@return string
local function write_value(holder, key, quoted)
    local value = holder[key]
    if type(value) ~= "table" then
        local exact = long_numbers[holder] and long_numbers[holder][key]
        return exact and tonumber(exact) == value and exact or tm.json.encode(value)
    end
    local parts = {}
    if json_text.kind(value) == "array" then
        for i = 1, #value do
            parts[i] = write_value(value, i, quoted)
        end
        return "[" .. table.concat(parts, ",") .. "]"
    end
    for name in next, value do
        quoted[name] = quoted[name] or tm.json.encode(name) .. ":"
        parts[#parts + 1] = quoted[name] .. write_value(value, name, quoted)
    end
    table.sort(parts)
    return "{" .. table.concat(parts, ",") .. "}"
end

---Writes a value without spaces, and with sorted names. A number keeps all its digits while it stays in its table.
---@param value any
---@param key? string|integer writes only `value[key]`
---@return string
function json_text.canonical(value, key)
    return write_value(key and value or { value }, key or 1, {})
end

return json_text

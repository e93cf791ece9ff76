-- Reads the text of a .proto file token by token.

local errors = require("lib.errors")
local literals = require("lib.protobuf_literals")

---@class protobuf.Input
---@field text string
---@field at integer the position after the token
---@field token string the next one to take; a string has its quotes. It is empty at the end
---@field kind? "word"|"number"|"string"
---@field line integer of the token
---@field last_line integer of the token before it
---@field is_proto3? boolean

local tokens = {}

local byte, match = string.byte, string.match

local NEWLINE, SLASH = byte("\n/", 1, 2)
local CHARACTERS, STARTS = {}, {} -- by byte: its text, and the kind of token that it starts
for code = 0, 255 do
    CHARACTERS[code] = string.char(code)
    for kind, pattern in pairs({ word = "[%a_]", number = "[%d.]", string = "[\"']", space = "%s" }) do
        STARTS[code] = match(CHARACTERS[code], pattern) and kind or STARTS[code]
    end
end

---@param input protobuf.Input
---@param start integer of the opening quote
---@return integer after
local function skip_string(input, start)
    local quote, at = input.text:sub(start, start), start + 1
    while true do
        local found, after = match(input.text, "([\\\n" .. quote .. "])()", at)
        if found == quote then
            return after
        elseif found ~= "\\" then
            errors.invalid(input.line, "a string does not end in its line: add the closing %s", quote)
        end
        at = after + 1
    end
end

---@param input protobuf.Input
---@param start integer of a slash
---@return integer? after nil if no comment starts there
local function skip_comment(input, start)
    if not match(input.text, "^/%*", start) then
        return match(input.text, "^//[^\r\n]*()", start)
    end
    local _, last = input.text:find("*/", start + 2, true)
    if not last then
        errors.invalid(input.line, "a comment does not end: add */")
    end
    input.line = input.line + select(2, input.text:sub(start, last):gsub("\n", ""))
    return last + 1
end

---Returns the token, and moves on to the next.
---@param input protobuf.Input
---@return string
function tokens.take(input)
    local text, taken, at = input.text, input.token, input.at
    local code, skipped
    input.last_line = input.line
    repeat
        at = skipped or at
        code = byte(text, at)
        if code == NEWLINE then
            input.line = input.line + 1
        end
        skipped = STARTS[code] == "space" and at + 1 or code == SLASH and skip_comment(input, at)
    until not skipped
    local kind, token = STARTS[code], CHARACTERS[code] or ""
    if kind == "word" then
        token = match(text, "^[%w_]+", at)
    elseif kind == "number" then
        token = match(text, "^%.?%d[%w.]*", at) or token
        token = not tonumber(token) and match(text, "^[%d.]+[eE][+-]%d+", at) or token
    elseif kind == "string" then
        token = text:sub(at, skip_string(input, at) - 1)
    end
    input.token, input.at, input.kind = token, at + #token, kind
    return taken
end

---@param text string
---@return protobuf.Input
function tokens.open(text)
    local input = { text = text, at = 1, token = "", line = 1, last_line = 1 }
    tokens.take(input)
    return input
end

---Refuses the token.
---@param input protobuf.Input
---@param expected string
---@param line integer?
function tokens.refuse(input, expected, line)
    local found = input.token == "" and "the end of the file" or literals.quote(input.token:sub(1, 40))
    if match(input.token, "^[\194-\244]") then
        found = ("the character U+%04X: type it again in ASCII"):format(utf8.codepoint(input.text, input.at - 1))
    end
    errors.invalid(line or input.line, "expected %s, but found %s", expected, found)
end

---Takes the token if it is this one.
---@param input protobuf.Input
---@param token string
---@return string?
function tokens.accept(input, token)
    return input.token == token and tokens.take(input) or nil
end

---@param input protobuf.Input
---@param token string
function tokens.expect(input, token)
    if input.token ~= token then
        tokens.refuse(input, literals.quote(token), input.last_line)
    end
    tokens.take(input)
end

---@param input protobuf.Input
---@return string
function tokens.word(input)
    if input.kind ~= "word" then
        tokens.refuse(input, "a name")
    end
    return tokens.take(input)
end

---Takes a name that may have dots.
---@param input protobuf.Input
---@return string
function tokens.path(input)
    local first = input.token == "." and "" or tokens.word(input)
    if input.token ~= "." then
        return first
    end
    local parts = { first }
    while tokens.accept(input, ".") do
        parts[#parts + 1] = tokens.word(input)
    end
    return table.concat(parts, ".")
end

---@param input protobuf.Input
---@return integer
function tokens.integer(input)
    local sign = tokens.accept(input, "-") and -1 or 1
    local value = literals.unsigned(input.token)
    if not value or value < 0 then
        tokens.refuse(input, "an integer")
    end
    tokens.take(input)
    return sign * value
end

---Takes adjacent strings, and returns their bytes.
---@param input protobuf.Input
---@return string
function tokens.string(input)
    local parts = {}
    while input.kind == "string" do
        parts[#parts + 1] = literals.unescape(tokens.take(input):sub(2, -2))
            or errors.invalid(input.last_line, "a string has an invalid escape: write a backslash as \\\\")
    end
    if not parts[1] then
        tokens.refuse(input, "a string in quotes")
    end
    return table.concat(parts)
end

return tokens

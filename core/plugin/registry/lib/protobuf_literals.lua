-- Protobuf's strings and numbers, and the spelling that protoc gives to defaults.

local literals = {}

local ESCAPES = { ["\n"] = "\\n", ["\r"] = "\\r", ["\t"] = "\\t", ['"'] = '\\"', ["'"] = "\\'", ["\\"] = "\\\\" }
local ESCAPED = { a = "\a", b = "\b", f = "\f", n = "\n", r = "\r", t = "\t", v = "\v", ["?"] = "?", ['"'] = '"',
    ["'"] = "'", ["\\"] = "\\" }

---@param bytes string
---@param keeps_utf8 boolean?
---@return string
function literals.escape(bytes, keeps_utf8)
    return (bytes:gsub(keeps_utf8 and '[%c"\\]' or "[%c\"'\\\128-\255]", function(c)
        return ESCAPES[c] or ("\\%03o"):format(c:byte())
    end))
end

---@param bytes string
---@return string literal valid UTF-8
function literals.quote(bytes)
    return '"' .. literals.escape(bytes, utf8.len(bytes) ~= nil) .. '"'
end

---@param text string
---@param at integer after a backslash
---@return string? bytes
---@return integer length
local function read_escape(text, at)
    local octal, hex = text:match("^[0-7][0-7]?[0-7]?", at), text:match("^[xX](%x%x?)", at)
    local high, low = text:match("^u([dD][89abAB]%x%x)\\u([dD][c-fC-F]%x%x)", at)
    local point = text:match("^u(%x%x%x%x)", at) or text:match("^U(00[01]%x%x%x%x%x)", at)
    if octal then
        return string.char(tonumber(octal, 8) & 255), #octal
    elseif hex then
        return string.char(tonumber(hex, 16)), #hex + 1
    elseif high then
        return utf8.char(0x10000 + ((tonumber(high, 16) & 1023) << 10 | tonumber(low, 16) & 1023)), 11
    elseif point then
        return utf8.char(tonumber(point, 16)), #point + 1
    end
    return ESCAPED[text:sub(at, at)], 1
end

---@param text string
---@return string? bytes nil if an escape is invalid
function literals.unescape(text)
    local parts, at = {}, 1
    while true do
        local slash = text:find("\\", at, true)
        if not slash then
            return table.concat(parts) .. text:sub(at)
        end
        local bytes, length = read_escape(text, slash + 1)
        if not bytes then
            return nil
        end
        parts[#parts + 1], at = text:sub(at, slash - 1) .. bytes, slash + 1 + length
    end
end

---Reads a decimal, octal or hexadecimal integer of up to 64 bits. From 2^63 on, the result is negative.
---@param text string
---@return integer?
function literals.unsigned(text)
    local digits, base, max = text:match("^[1-9]%d*$"), 10, "18446744073709551615"
    if not digits then
        digits, base, max = text:match("^0[0-7]*$"), 8, "01777777777777777777777"
    end
    if not digits then
        digits, base, max = text:match("^0[xX](%x+)$"), 16, "ffffffffffffffff"
    end
    return digits and (#digits < #max or #digits == #max and digits <= max) and tonumber(digits, base) or nil
end

---@param of string
---@param sign string
---@param text string
---@return string?
local function integer_default(of, sign, text)
    local value, is_unsigned = literals.unsigned(text), of:find("^[uf]")
    local max = of:find("32") and 0xffffffff or -1
    if not value or is_unsigned and sign == "-" or math.ult(is_unsigned and max or (max >> 1) + #sign, value) then
        return nil
    end
    local tens = (value >> 1) // 5
    return (value == 0 and "" or sign) .. (tens == 0 and "" or tens) .. (value - tens * 10)
end

---@param of string
---@param sign string
---@param text string
---@return string?
local function float_default(of, sign, text)
    local function rounded(number)
        return of == "float" and string.unpack("f", string.pack("f", number)) or number + 0.0
    end
    local whole = literals.unsigned(text)
    local value = whole and (whole < 0 and whole + 2.0 ^ 64 or whole) or text:find("^[%d.]") and tonumber(text)
    if not value then
        return text == "nan" and text or text == "inf" and sign .. text or nil
    end
    value = rounded(value)
    local short = (of == "float" and "%.6g" or "%.15g"):format(value)
    local is_exact = rounded(tonumber(short) or value) == value
    return sign .. (is_exact and short or (of == "float" and "%.9g" or "%.17g"):format(value))
end

---@param of string a scalar type
---@param text string a default_value
---@return string? spelled nil if it is not a value of that type
function literals.default(of, text)
    if of == "string" then
        return text
    elseif of == "bytes" then
        local bytes = literals.unescape(text)
        return bytes and literals.escape(bytes)
    elseif of == "bool" then
        return (text == "true" or text == "false") and text or nil
    end
    return ((of == "float" or of == "double") and float_default or integer_default)(of, text:match("^(%-?)(.*)"))
end

return literals

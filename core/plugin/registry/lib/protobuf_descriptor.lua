-- Reads and writes the bytes of descriptors.

local errors = require("lib.errors")
local members = require("lib.protobuf_members")
local model = require("lib.protobuf_model")

local descriptor = {}

local byte, char = string.byte, string.char

local VARINT, FIXED64, LENGTH, FIXED32 = 0, 1, 2, 5
local IS_VARINT = { int = true, bool = true, enum = true }

---@param at integer
local function damaged(at)
    errors.invalid(nil, "the schema looks like Base64, but its descriptor is damaged at byte %d: send the text of a "
        .. ".proto file, or one FileDescriptorProto in Base64", at - 1)
end

---@param bytes string
---@param at integer
---@param stop integer the position after the enclosing node
---@return integer value
---@return integer after
local function read_varint(bytes, at, stop)
    local value, shift = 0, 0
    repeat
        if at >= stop or shift > 63 then
            damaged(at)
        end
        local digit = byte(bytes, at)
        value, shift, at = value | (digit & 127) << shift, shift + 7, at + 1
    until digit < 128
    return value, at
end

---@param bytes string
---@param at integer
---@param stop integer
---@return integer tag
---@return integer value a varint, or else the position of the entry's content
---@return integer after
local function read_entry(bytes, at, stop)
    local tag, start = read_varint(bytes, at, stop)
    local wire = tag & 7
    local length = wire == FIXED64 and 8 or wire == FIXED32 and 4 or -1
    if tag >> 3 == 0 or tag >> 3 > model.NUMBER_MAX then
        damaged(at)
    elseif wire == VARINT then
        return tag, read_varint(bytes, start, stop)
    elseif wire == LENGTH then
        length, start = read_varint(bytes, start, stop)
    end
    if length < 0 or length > stop - start then
        damaged(at)
    end
    return tag, start, start + length
end

---@param kind string
---@param bytes string
---@param at integer
---@param stop integer
---@param depth integer
---@return protobuf.Node
local function read_node(kind, bytes, at, stop, depth)
    local node, find = {}, members[kind].find
    if kind == "message" then
        model.check_depth(depth)
    end
    while at < stop do
        local tag, value, after = read_entry(bytes, at, stop)
        local member = find[tag >> 3]
        local item = value ---@type any
        if not member then
            item = bytes:sub(at, after - 1)
        elseif tag & 7 ~= (IS_VARINT[member.type] and VARINT or LENGTH) then
            damaged(at)
        elseif member.type == "string" then
            item = bytes:sub(value, after - 1)
        elseif member.type == "enum" then
            item = member.values[value] or damaged(at)
        elseif member.type == "bool" then
            item = value ~= 0
        elseif member.type ~= "int" then
            item = read_node(member.type, bytes, value, after, depth + 1)
        end
        if member and not member.is_list then
            node[member.name] = item
        else
            model.add(node, member and member.name or "custom", item)
        end
        at = after
    end
    return node
end

---Checks only the types of the members. Any of them may be missing.
---@param kind "file"|"set"
---@param bytes string
---@return protobuf.Node
function descriptor.read(kind, bytes)
    return read_node(kind, bytes, 1, #bytes + 1, 0)
end

local SMALL_VARINTS = {}
for value = 0, 127 do
    SMALL_VARINTS[value] = char(value)
end

---@param value integer
---@return string
local function varint(value)
    return SMALL_VARINTS[value] or char(value & 127 | 128) .. varint(value >> 7)
end

---@param messages protobuf.Node[]
---@return protobuf.Node[]
local function with_entries_last(messages)
    local sorted, entries = {}, {}
    for _, message in ipairs(messages) do
        table.insert(model.option(message, "map_entry") and entries or sorted, message)
    end
    table.sort(entries, function(a, b) return a.name < b.name end)
    for _, entry in ipairs(entries) do
        sorted[#sorted + 1] = entry
    end
    return sorted
end

---@param member protobuf.Member
---@param value any
---@param is_identity boolean?
---@return string
local function write_entry(member, value, is_identity)
    local of = member.type
    if of == "enum" then
        -- Text cannot tell which of the two an undefined type is.
        if is_identity and (value == "message" or value == "enum") then
            return ""
        end
        value = member.values[value]
    elseif of == "bool" then
        value = value and 1 or 0
    elseif of ~= "int" then
        local bytes = of == "string" and value or descriptor.write(of, value, is_identity)
        return (of == "string" or bytes ~= "") and varint(member.number << 3 | LENGTH) .. varint(#bytes) .. bytes or ""
    end
    return varint(member.number << 3) .. varint(value)
end

---Writes a descriptor without custom options, or else the node's identity, which has them and is not a descriptor.
---@param kind string
---@param node protobuf.Node
---@param is_identity boolean?
---@return string
function descriptor.write(kind, node, is_identity)
    local bytes, list = "", members[kind].list
    for i = 1, #list do
        local member = list[i]
        local value = node[member.name]
        if value and member.is_list then
            local entries = {}
            for j, item in ipairs(is_identity and member.type == "message" and with_entries_last(value) or value) do
                entries[j] = write_entry(member, item, is_identity)
            end
            bytes = bytes .. table.concat(entries)
        elseif value ~= nil then
            bytes = bytes .. write_entry(member, value, is_identity)
        end
    end
    return is_identity and node.custom and bytes .. "\0" .. table.concat(node.custom, "\0") or bytes
end

return descriptor

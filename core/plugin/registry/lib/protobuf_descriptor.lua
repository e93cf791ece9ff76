-- Reads and writes the bytes of descriptors.

local errors = require("lib.errors")
local members = require("lib.protobuf_members")
local model = require("lib.protobuf_model")

local descriptor = {}

local byte, char = string.byte, string.char

local VARINT, FIXED64, LENGTH, FIXED32 = 0, 1, 2, 5
local IS_VARINT = { int = true, bool = true, enum = true }
local BITS = { [false] = 0, [true] = 1 }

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

descriptor.read_varint = read_varint

---Iterates over the entries of any message.
---@param bytes string
---@return fun(): integer?, string # the field's number, and the bytes of its value without a length
function descriptor.entries(bytes)
    local at, stop = 1, #bytes + 1
    return function()
        if at == stop then
            return nil, ""
        end
        local tag, start, after = read_entry(bytes, at, stop)
        start, at = tag & 7 == VARINT and select(2, read_varint(bytes, at, stop)) or start, after
        return tag >> 3, bytes:sub(start, after - 1)
    end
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

---Returns a member's entry in the descriptor, and in the identity.
---@param member protobuf.Member
---@param value any
---@return string, string
local function write_entry(member, value)
    local of, key = member.type, member.number << 3
    if IS_VARINT[of] then
        local entry = varint(key) .. varint(of == "enum" and member.values[value] or BITS[value] or value)
        -- Text cannot tell whether an undefined type is a message or an enum.
        return entry, (value == "message" or value == "enum") and "" or entry
    end
    local tag, bytes, identity = varint(key | LENGTH), value, value
    if of ~= "string" then
        bytes, identity = descriptor.write(of, value)
    end
    local entry = (of == "string" or bytes ~= "") and tag .. varint(#bytes) .. bytes or ""
    return entry, identity == bytes and entry or tag .. varint(#identity) .. identity
end

---As write_entry. The identity has the entries of maps at the end, in sorted order.
---@param member protobuf.Member
---@param list any[]
---@return string, string
local function write_list(member, list)
    local entries, identities, of_maps = {}, {}, {}
    for i, item in ipairs(list) do
        local into = member.type == "message" and model.option(item, "map_entry") and of_maps or identities
        entries[i], into[#into + 1] = write_entry(member, item)
    end
    table.sort(of_maps)
    return table.concat(entries), table.concat(identities) .. table.concat(of_maps)
end

---@param kind string
---@param node protobuf.Node
---@return string bytes a descriptor without custom options
---@return string identity has the custom options, and is not a descriptor
function descriptor.write(kind, node)
    local bytes, identity, list = "", "", members[kind].list
    for i = 1, #list do
        local member = list[i]
        local value = node[member.name]
        if value ~= nil then
            local entry, part = (member.is_list and write_list or write_entry)(member, value)
            local is_same = identity == bytes and part == entry
            bytes = bytes .. entry
            identity = is_same and bytes or identity .. part
        end
    end
    return bytes, node.custom and identity .. "\0" .. table.concat(node.custom, "\0") or identity
end

return descriptor

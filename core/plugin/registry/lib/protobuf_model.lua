-- A Protobuf file as a tree of tables, which have the members of descriptor.proto. An empty list is nil.

local errors = require("lib.errors")

---A file, message, field, oneof, enum, value, range, service or method, or the options of one of these.
---@class protobuf.Node
---@field line? integer if it comes from text
---@field custom? string[] its unknown members and custom options, as they were sent
---@field full_name? string of a linked message or enum, with a leading dot
---@field maps_before? integer of a nested message in text: the number of maps that its parent declares before it
---@field is_enum? boolean
---@field target? protobuf.Node the type of a linked field, if its definition is known
---@field [string] any

local model = {
    DEPTH_MAX = 31, -- of messages, as in protoc
    NUMBER_MAX = (1 << 29) - 1,
    INT32_MAX = (1 << 31) - 1,
    ---The class of each scalar. The types of one class can read each other.
    SCALARS = {
        int32 = "varint", int64 = "varint", uint32 = "varint", uint64 = "varint", bool = "varint",
        sint32 = "zigzag", sint64 = "zigzag", float = "float", double = "double", string = "bytes", bytes = "bytes",
        fixed32 = "fixed32", sfixed32 = "fixed32", fixed64 = "fixed64", sfixed64 = "fixed64",
    },
}

local NONE = {}

---As ipairs, but accepts nil.
---@param list any[]?
function model.each(list)
    return ipairs(list or NONE)
end

---Appends to a list of the node.
---@param node table
---@param member any
---@param item any
function model.add(node, member, item)
    local list = node[member] or {}
    node[member], list[#list + 1] = list, item
end

---@param node protobuf.Node?
---@param name string
---@return any
function model.option(node, name)
    return node and node.options and node.options[name]
end

---@param depth integer of a message; 1 at the top
---@param line integer?
function model.check_depth(depth, line)
    if depth > model.DEPTH_MAX then
        errors.invalid(line, "messages are nested more than %d deep: declare some at the top level", model.DEPTH_MAX)
    end
end

---@param file protobuf.Node
---@return table<integer, string> manners "weak" or "public", by the position of the import
function model.import_manners(file)
    local manners = {}
    for _, manner in ipairs({ "weak", "public" }) do
        for _, index in model.each(file[manner .. "_dependency"]) do
            if not (file.dependency or NONE)[index + 1] then
                errors.invalid(nil, "the %s import %d does not exist: compile the file again", manner, index)
            end
            manners[index + 1] = manner
        end
    end
    return manners
end

---Whether a list of the field's type can be packed.
---@param field protobuf.Node
---@return boolean
function model.is_numeric(field)
    return field.type == "enum" or (model.SCALARS[field.type] or "bytes") ~= "bytes"
end

---The oneof of a field, unless it only stands for proto3's `optional`.
---@param message protobuf.Node
---@param field protobuf.Node
---@return protobuf.Node?
function model.oneof(message, field)
    return field.oneof_index and not field.proto3_optional and message.oneof_decl[field.oneof_index + 1] or nil
end

---@param name string of a field
---@return string
function model.json_name(name)
    return (name:gsub("_+(.?)", string.upper))
end

---@param name string of a map
---@return string
function model.entry_name(name)
    return model.json_name("_" .. name) .. "Entry"
end

return model

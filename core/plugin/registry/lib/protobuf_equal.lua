-- Finds the stored schemas that equal a Protobuf file, although their fingerprints differ. A fingerprint has the custom
-- options as they were sent, so it depends on the client's language.

local descriptor = require("lib.protobuf_descriptor")
local formats = require("lib.formats")
local model = require("lib.protobuf_model")
local spell_custom = require("lib.protobuf_custom")
local store = require("store")

local equal = {}

-- Clients never register confluent/meta.proto.
local CONFLUENT_OPTIONS = [[syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
    message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
    message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
    extend google.protobuf.FileOptions { Meta file_meta = 1088; }
    extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
    extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
    extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
    extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }]]
local confluent

---Lists the ids of the stored schemas that may equal this one, without parsing them.
---@param schema protobuf.Schema
---@param ignores_order boolean?
---@return integer[] ids ascending
function equal.similar(schema, ignores_order)
    if not (schema.sees_options or ignores_order) then
        return {}
    end
    -- Forms have no custom options. But only a descriptor tells whether an undefined type is an enum. That takes two
    -- bytes, and can lengthen the sizes around it.
    local file, form = schema.file, schema.form
    local undefined = select(2, form:gsub("%.google%.", "")) + select(2, form:gsub("%.confluent%.", ""))
    local slack = undefined > 0 and 3 * undefined + model.DEPTH_MAX or 0
    local head = descriptor.write("file",
        { name = "default", package = file.package, dependency = not ignores_order and file.dependency or nil })
    local first = descriptor.write("message", { name = schema.scopes[2] and schema.scopes[2].name })
    return store.forms(#form - slack, #form + slack, head, first)
end

---@type fun(list: any[]?, key?: string)
local function sort(list, key)
    table.sort(list or {}, key and function(a, b) return a[key] < b[key] end)
end

---Sorts the lists whose order has no meaning. Records name messages by position, and an enum's first value is its
---default, so those keep their places.
---@param scope protobuf.Node
local function sort_scope(scope)
    local oneofs, places = {}, {}
    sort(scope.field, "number")
    for _, field in model.each(scope.field) do
        local index = field.oneof_index
        if index and not places[index] then
            places[index], oneofs[#oneofs + 1] = #oneofs, scope.oneof_decl[index + 1]
        end
        field.oneof_index = places[index]
    end
    scope.oneof_decl = oneofs
    sort(scope.extension, "name")
    sort(scope.extension_range, "start")
    sort(scope.reserved_range, "start")
    sort(scope.reserved_name)
    if scope.value and not model.option(scope, "allow_alias") then
        local default = table.remove(scope.value, 1)
        sort(scope.value, "number")
        table.insert(scope.value, 1, default)
    end
    for _, member in ipairs({ "nested_type", "enum_type" }) do
        for _, inner in model.each(scope[member]) do
            sort_scope(inner)
        end
    end
end

---@param file protobuf.Node
local function sort_file(file)
    for i, manner in pairs(model.import_manners(file)) do
        file.dependency[i] = file.dependency[i] .. "\0" .. manner
    end
    file.public_dependency, file.weak_dependency = nil, nil
    sort(file.dependency)
    sort_scope(file)
end

---@param schema protobuf.Schema
---@param ignores_order boolean?
---@return string identity without custom options
local function plain_identity(schema, ignores_order)
    local file = descriptor.read("file", schema.bytes)
    if ignores_order then
        sort_file(file)
    end
    return (select(2, descriptor.write("file", file)))
end

---@param schema protobuf.Schema
---@param keeps_source boolean
---@return string
local function spell(schema, keeps_source)
    local spelled = schema.spelled or {}
    confluent = confluent or assert(formats("PROTOBUF")).parse(CONFLUENT_OPTIONS, {})
    schema.spelled = spelled
    spelled[keeps_source] = spelled[keeps_source]
        or spell_custom(schema, confluent --[[@as protobuf.Schema]], keeps_source)
    return spelled[keeps_source]
end

---@param a protobuf.Schema
---@param b protobuf.Schema
---@param ignores_order boolean?
---@param known? table<protobuf.Schema, protobuf.Schema> the imports that were found equal
---@return boolean
function equal.test(a, b, ignores_order, known)
    local keeps_source, imported = a.is_text == b.is_text, {}
    known = known or {}
    if a == b or known[a] == b then
        return true
    elseif not (a.file and b.file)
        or a.bytes ~= b.bytes and plain_identity(a, ignores_order) ~= plain_identity(b, ignores_order)
        or a.identity ~= b.identity and spell(a, keeps_source) ~= spell(b, keeps_source) then
        return false
    end
    for _, import in ipairs(b.direct) do
        imported[import.name] = import.schema
    end
    for _, import in ipairs(a.direct) do
        if not equal.test(import.schema, imported[import.name] or {}, ignores_order, known) then
            return false
        end
    end
    known[a] = b
    return true
end

---@type fun(sent: protobuf.Node, stored: protobuf.Node): boolean, string?
local function compare_scopes(sent, stored)
    local by_name, is_moved = {}, false
    for _, message in model.each(stored.nested_type) do
        by_name[message.name] = not model.option(message, "map_entry") and message
    end
    for i, message in model.each(sent.nested_type) do
        local own, found = by_name[message.name], by_name[stored.nested_type[i].name]
        if own and found and own ~= found then
            return true, ("records of type %s are read as %s"):format(message.full_name:sub(2), found.name)
        elseif own then
            local has_moved, confusion = compare_scopes(message, own)
            if confusion then
                return true, confusion
            end
            is_moved = is_moved or has_moved or not found
        end
    end
    return is_moved, nil
end

---Equal files can have the entries of their maps at different positions, which moves the other nested messages.
---@param schema protobuf.Schema
---@param form string of an equal schema
---@return boolean is_moved, string? confusion
function equal.compare_indexes(schema, form)
    if form == schema.form then
        return false, nil
    end
    return compare_scopes(schema.file, descriptor.read("file", table.remove(descriptor.read("set", form).file)))
end

return equal

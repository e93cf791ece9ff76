-- Prints a checked descriptor of proto2 or proto3 as a .proto file. Each declared message keeps its index.

local literals = require("lib.protobuf_literals")
local members = require("lib.protobuf_members")
local model = require("lib.protobuf_model")

local each, quote = model.each, literals.quote

---@class protobuf.Output
---@field lines string[]
---@field indent string
---@field is_proto3 boolean
---@field inline table<protobuf.Node, protobuf.Node> the message of each field that is printed as a group or a map

local print_scope

---@param out protobuf.Output
---@param format string
---@param ... any
local function line(out, format, ...)
    out.lines[#out.lines + 1] = out.indent .. format:format(...)
end

---@param node protobuf.Node
---@param kind string
---@return string[]
local function list_options(node, kind)
    local list, default = {}, node.default_value
    if default then
        default = node.type == "string" and quote(default) or node.type == "bytes" and '"' .. default .. '"' or default
        list[1] = "default = " .. default
    end
    list[#list + 1] = node.json_name and "json_name = " .. quote(node.json_name)
    for _, member in each(node.options and members[members[kind].find.options.type].list) do
        local value = node.options[member.name]
        if value ~= nil and member.type ~= "features" then
            list[#list + 1] = ("%s = %s"):format(member.name, member.type == "string" and quote(value) or value)
        end
    end
    return list
end

---@param node protobuf.Node
---@param kind "field"|"value"
---@return string
local function number_and_options(node, kind)
    local list = list_options(node, kind)
    return node.number .. (list[1] and " [" .. table.concat(list, ", ") .. "]" or "")
end

---@param out protobuf.Output
---@param head string
---@param print_body function gets `out` and the other arguments
---@param ... any
local function block(out, head, print_body, ...)
    local indent = out.indent
    line(out, "%s%s {", indent == "" and "\n" or "", head)
    out.indent = indent .. "  "
    print_body(out, ...)
    out.indent = indent
    line(out, "}")
end

---@param out protobuf.Output
---@param fields protobuf.Node[]
local function print_fields(out, fields)
    for _, field in ipairs(fields) do
        local inline, rest = out.inline[field], number_and_options(field, "field")
        local has_label = field.label ~= "optional" or field.proto3_optional or not (out.is_proto3 or field.oneof_index)
        local label = has_label and field.label .. " " or ""
        if field.type == "group" then
            block(out, ("%sgroup %s = %s"):format(label, inline.name, rest), print_scope, inline, "message")
        elseif inline then
            local key, value = inline.field[1], inline.field[2]
            line(out, "map<%s, %s> %s = %s;", key.type, value.type_name or value.type, field.name, rest)
        else
            line(out, "%s%s %s = %s;", label, field.type_name or field.type, field.name, rest)
        end
    end
end

---Returns a function that prints the statements up to the one with a given field, or else all that are left.
---@param out protobuf.Output
---@param scope protobuf.Node
---@param fields protobuf.Node[]?
---@return fun(last: protobuf.Node?)
local function field_printer(out, scope, fields)
    local statements, places, printed = {}, {}, 0
    for _, field in each(fields) do
        local oneof = model.oneof(scope, field)
        local place = places[oneof] or #statements + 1
        statements[place] = statements[place]
            or { head = oneof and "oneof " .. oneof.name or field.extendee and "extend " .. field.extendee }
        table.insert(statements[place], field)
        places[field], places[oneof or field] = place, place
    end
    return function(last)
        while printed < (places[last] or #statements) do
            printed = printed + 1
            if statements[printed].head then
                block(out, statements[printed].head, print_fields, statements[printed])
            else
                print_fields(out, statements[printed])
            end
        end
    end
end

---Finds the nested messages that their field declares: groups, and map entries after the last declared message.
---@param out protobuf.Output
---@param scope protobuf.Node
---@return table<string, protobuf.Node> fields by the full name of their message
local function find_inline(out, scope)
    local nested, is_implied, owners, is_last = {}, {}, {}, true
    for i = #(scope.nested_type or {}), 1, -1 do
        local message = scope.nested_type[i]
        message.full_name = scope.full_name .. "." .. message.name
        is_last = is_last and model.option(message, "map_entry")
        nested[message.full_name], is_implied[message] = message, is_last
    end
    for _, member in ipairs({ "field", "extension" }) do
        for _, field in each(scope[member]) do
            local message = nested[field.type_name]
            if field.type == "group" or is_implied[message] and message.name == model.entry_name(field.name) then
                out.inline[field], owners[field.type_name], is_implied[message] = message, field, false
            end
        end
    end
    return owners
end

---@param out protobuf.Output
---@param scope protobuf.Node
local function print_messages_and_fields(out, scope)
    local owners = find_inline(out, scope)
    local fields, extensions = field_printer(out, scope, scope.field), field_printer(out, scope, scope.extension)
    for _, message in each(scope.nested_type) do
        local owner = owners[message.full_name]
        if not owner then
            block(out, "message " .. message.name, print_scope, message, "message")
        elseif owner.extendee then
            extensions(owner)
        else
            fields(owner)
        end
    end
    fields()
    extensions()
end

---@param out protobuf.Output
---@param keyword string
---@param ranges protobuf.Node[]?
---@param includes_stop boolean?
local function print_ranges(out, keyword, ranges, includes_stop)
    for _, range in each(ranges) do
        local last = includes_stop and range.stop or range.stop - 1
        line(out, "%s %d%s;", keyword, range.start, last > range.start and " to " .. last or "")
    end
end

---@param out protobuf.Output
---@param scope protobuf.Node
---@param kind string
function print_scope(out, scope, kind)
    for _, option in ipairs(list_options(scope, kind)) do
        line(out, "option %s;", option)
    end
    -- Messages come before enums, because kafkajs takes a file's first definition as the type of its values.
    print_messages_and_fields(out, scope)
    for _, enum in each(scope.enum_type) do
        block(out, "enum " .. enum.name, print_scope, enum, "enumeration")
    end
    for _, value in each(scope.value) do
        line(out, "%s = %s;", value.name, number_and_options(value, "value"))
    end
    print_ranges(out, "extensions", scope.extension_range)
    print_ranges(out, "reserved", scope.reserved_range, kind == "enumeration")
    for _, name in each(scope.reserved_name) do
        line(out, "reserved %s;", quote(name))
    end
    for _, service in each(scope.service) do
        block(out, "service " .. service.name, print_scope, service, "service")
    end
    for _, method in each(scope.method) do
        local head = ("rpc %s(%s%s) returns (%s%s)"):format(method.name, method.client_streaming and "stream " or "",
            method.input_type, method.server_streaming and "stream " or "", method.output_type)
        block(out, head, print_scope, method, "method")
    end
end

---@param file protobuf.Node
---@return string
return function(file)
    local out = { lines = {}, indent = "", is_proto3 = file.syntax == "proto3", inline = {} }
    local manners = model.import_manners(file)
    file.full_name = file.package and "." .. file.package or ""
    line(out, 'syntax = "%s";', file.syntax or "proto2")
    if file.package then
        line(out, "package %s;", file.package)
    end
    for i, path in each(file.dependency) do
        line(out, "import %s%s;", manners[i] and manners[i] .. " " or "", quote(path))
    end
    print_scope(out, file, "file")
    return table.concat(out.lines, "\n") .. "\n"
end

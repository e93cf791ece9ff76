-- Parses the text of a .proto file. Names of types stay as they were written.

local errors = require("lib.errors")
local model = require("lib.protobuf_model")
local options = require("lib.protobuf_options")
local tokens = require("lib.protobuf_tokens")

local accept, expect, take, word = tokens.accept, tokens.expect, tokens.take, tokens.word
local add, each = model.add, model.each

---The file or message that is being read.
---@class protobuf.Scope
---@field node protobuf.Node
---@field depth integer
---@field entries? protobuf.Node[] the messages that its maps imply

local IS_LABEL = { optional = true, required = true, repeated = true }

local read_message

---@param input protobuf.Input
---@return protobuf.Node
local function named(input)
    return { line = input.line, name = word(input) }
end

---Reads statements in braces.
---@param input protobuf.Input
---@param node protobuf.Node gets the options
---@param kind string? of the node; nil if it cannot have options
---@param read_statement fun()
---@return protobuf.Node node
local function read_block(input, node, kind, read_statement)
    expect(input, "{")
    while not accept(input, "}") do
        if input.token == "" then
            tokens.refuse(input, 'a "}" for ' .. node.name, node.line)
        elseif kind and accept(input, "option") then
            options.read(input, node, kind)
            expect(input, ";")
        elseif not accept(input, ";") then
            read_statement()
        end
    end
    return node
end

---@param input protobuf.Input
---@param label string?
---@param number integer?
---@param name string?
---@return protobuf.Node field
local function read_type(input, label, number, name)
    local line, path = input.line, tokens.path(input)
    local member = (model.SCALARS[path] or path == "group") and "type" or "type_name"
    return { line = line, label = label or "optional", number = number, name = name, [member] = path }
end

---Reads `KEY, VALUE> NAME`, and returns the implied entry.
---@param input protobuf.Input
---@param field protobuf.Node
---@return protobuf.Node
local function read_map(input, field)
    local key = read_type(input, nil, 1, "key")
    expect(input, ",")
    local value = read_type(input, nil, 2, "value")
    expect(input, ">")
    field.name = word(input)
    field.label, field.type_name = "repeated", model.entry_name(field.name)
    return { line = field.line, name = field.type_name, field = { key, value }, options = { map_entry = true } }
end

---@param input protobuf.Input
---@param scope protobuf.Scope
---@param oneof_index integer?
---@param extendee string?
local function read_field(input, scope, oneof_index, extendee)
    local label = IS_LABEL[input.token] and take(input) or nil
    local field = read_type(input, label)
    if field.type_name == "map" and accept(input, "<") then
        if label or oneof_index or extendee then
            errors.invalid(field.line, "a map cannot have a label, or be in a oneof or extend: wrap it in a message")
        end
        add(scope, "entries", read_map(input, field))
    elseif label and oneof_index then
        errors.invalid(field.line, "a field of a oneof has no label: remove `%s`", label)
    elseif not (label or oneof_index or input.is_proto3) then
        errors.invalid(field.line, 'a field of proto2 needs a label: write `optional` before it, or begin the file '
            .. 'with `syntax = "proto3";`')
    else
        field.name = word(input)
    end
    expect(input, "=")
    field.number, field.oneof_index, field.extendee = tokens.integer(input), oneof_index, extendee
    field.proto3_optional = input.is_proto3 and label == "optional" or nil
    options.read_list(input, field, "field")
    if field.type == "group" then
        read_message(input, scope, { line = field.line, name = field.name })
        field.name, field.type_name = field.name:lower(), field.name
    else
        expect(input, ";")
    end
    add(scope.node, extendee and "extension" or "field", field)
end

---Reads the rest of `reserved` or `extensions`. Only the ranges of an enum include their end.
---@param input protobuf.Input
---@param node protobuf.Node
---@param member "reserved_range"|"extension_range"
---@param is_enum boolean?
local function read_ranges(input, node, member, is_enum)
    local max = is_enum and model.INT32_MAX or model.NUMBER_MAX
    local has_names = member == "reserved_range" and input.kind == "string"
    repeat
        if has_names then
            add(node, "reserved_name", tokens.string(input))
        else
            local line, start = input.line, tokens.integer(input)
            local last = accept(input, "to") and (accept(input, "max") and max or tokens.integer(input)) or start
            add(node, member, { line = line, start = start, stop = is_enum and last or last + 1 })
        end
    until not accept(input, ",")
    if member == "extension_range" then
        options.read_list(input, node[member][#node[member]], "range")
    end
    expect(input, ";")
end

---@param input protobuf.Input
---@return protobuf.Node
local function read_enum(input)
    local enum = named(input)
    return read_block(input, enum, "enumeration", function()
        if accept(input, "reserved") then
            return read_ranges(input, enum, "reserved_range", true)
        end
        local value = named(input)
        expect(input, "=")
        value.number = tokens.integer(input)
        options.read_list(input, value, "value")
        expect(input, ";")
        add(enum, "value", value)
    end)
end

---Reads a statement that both files and messages can have, if there is one.
---@param input protobuf.Input
---@param scope protobuf.Scope
---@return boolean
local function read_definition(input, scope)
    if accept(input, "message") then
        read_message(input, scope, named(input))
    elseif accept(input, "enum") then
        add(scope.node, "enum_type", read_enum(input))
    elseif accept(input, "extend") then
        local block = { line = input.line, name = tokens.path(input) }
        read_block(input, block, nil, function() read_field(input, scope, nil, block.name) end)
    else
        return false
    end
    return true
end

---Gives each `optional` field of proto3 its own oneof, with the name that protoc chooses.
---@param message protobuf.Node
local function add_optional_oneofs(message)
    local is_taken = {}
    for _, member in ipairs({ "field", "oneof_decl" }) do
        for _, node in each(message[member]) do
            is_taken[node.name] = true
        end
    end
    for _, field in each(message.field) do
        if model.option(message, "map_entry") then
            field.proto3_optional = nil
        elseif field.proto3_optional then
            local name = "_" .. field.name:match("^_?(.*)")
            while is_taken[name] do
                name = "X" .. name
            end
            add(message, "oneof_decl", { line = field.line, name = name })
            is_taken[name], field.oneof_index = true, #message.oneof_decl - 1
        end
    end
end

---@param input protobuf.Input
---@param parent protobuf.Scope
---@param message protobuf.Node
function read_message(input, parent, message)
    local scope = { node = message, depth = parent.depth + 1 }
    model.check_depth(scope.depth, message.line)
    read_block(input, message, "message", function()
        if accept(input, "oneof") then
            local oneof = named(input)
            add(message, "oneof_decl", oneof)
            read_block(input, oneof, "oneof", function() read_field(input, scope, #message.oneof_decl - 1) end)
        elseif accept(input, "reserved") then
            read_ranges(input, message, "reserved_range")
        elseif accept(input, "extensions") then
            read_ranges(input, message, "extension_range")
        elseif not read_definition(input, scope) then
            read_field(input, scope)
        end
    end)
    -- Clients that register text do not count maps in their message indexes, so the entries come last.
    for _, entry in each(scope.entries) do
        model.check_depth(scope.depth + 1, entry.line)
        add(message, "nested_type", entry)
    end
    add_optional_oneofs(message)
    message.maps_before = parent.entries and #parent.entries
    add(parent.node, "nested_type", message)
end

---@param input protobuf.Input
---@return protobuf.Node
local function read_method(input)
    local function read_argument()
        expect(input, "(")
        local is_stream, path = accept(input, "stream") ~= nil, tokens.path(input)
        expect(input, ")")
        return is_stream, path
    end
    expect(input, "rpc")
    local method = named(input)
    method.client_streaming, method.input_type = read_argument()
    expect(input, "returns")
    method.server_streaming, method.output_type = read_argument()
    return accept(input, ";") and method or read_block(input, method, "method", function() expect(input, "}") end)
end

---@param input protobuf.Input
---@param file protobuf.Node
local function read_file_statement(input, file)
    if accept(input, "service") then
        local service = named(input)
        read_block(input, service, "service", function() add(service, "method", read_method(input)) end)
        return add(file, "service", service)
    elseif accept(input, "import") then
        local manner = accept(input, "public") or accept(input, "weak")
        add(file, "import_lines", input.line)
        add(file, "dependency", tokens.string(input))
        if manner then
            add(file, manner .. "_dependency", #file.dependency - 1)
        end
    elseif not file.package and accept(input, "package") then
        file.line, file.package = input.line, tokens.path(input)
    elseif accept(input, "option") then
        options.read(input, file, "file")
    elseif input.token ~= ";" then
        tokens.refuse(input, "a definition such as `message Name {`")
    end
    expect(input, ";")
end

---@param text string
---@return protobuf.Node file
return function(text)
    local input, file = tokens.open(text), {}
    if input.token == "" then
        errors.invalid(1, "the schema is empty: send the text of a .proto file")
    elseif input.token == "edition" then
        errors.invalid(input.line, "editions are not supported as text: use proto3, or send a descriptor in Base64")
    elseif accept(input, "syntax") then
        expect(input, "=")
        file.syntax = tokens.string(input)
        input.is_proto3 = file.syntax == "proto3"
        if not input.is_proto3 and file.syntax ~= "proto2" then
            errors.invalid(input.last_line, 'the syntax must be "proto2" or "proto3"')
        end
        expect(input, ";")
    end
    local scope = { node = file, depth = 0 }
    while input.token ~= "" do
        if not read_definition(input, scope) then
            read_file_statement(input, file)
        end
    end
    return file
end

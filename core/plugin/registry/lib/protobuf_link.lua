-- Checks the names in a Protobuf file, and links each use of a type to its definition.

local errors = require("lib.errors")
local literals = require("lib.protobuf_literals")
local model = require("lib.protobuf_model")

local each = model.each

---@class protobuf.Linker
---@field schema protobuf.Schema
---@field imports table<string, protobuf.Import> the import that defines each visible type
---@field open table<string, true> the packages whose types need no definition

local NAME_BYTES_MAX = 512
local NAMED = { "nested_type", "enum_type", "field", "extension", "oneof_decl", "service", "method" }

---@param path string
---@return boolean
local function is_full_name(path)
    return #path <= NAME_BYTES_MAX and path:gsub("%.[%a_][%w_]*", "") == ""
end

---@param node protobuf.Node
---@param scope string
---@param is_taken table<string, true>
---@param hint string?
local function claim_name(node, scope, is_taken, hint)
    local name = node.name or ""
    if #scope + #name >= NAME_BYTES_MAX then
        errors.invalid(node.line, "a full name has %d bytes or more: shorten it", NAME_BYTES_MAX)
    elseif not name:find("^[%a_][%w_]*$") then
        errors.invalid(node.line, "%s is not a name: use letters, digits and _", literals.quote(name))
    elseif is_taken[name] then
        errors.invalid(node.line, "%s is defined twice%s: rename one", (scope .. "." .. name):sub(2), hint or "")
    end
    is_taken[name] = true
end

---Collects the types within a file, message or service.
---@param linker protobuf.Linker
---@param parent protobuf.Node
local function declare(linker, parent)
    local schema, scope, is_taken = linker.schema, assert(parent.full_name), {}
    for _, member in ipairs(NAMED) do
        local is_type = member == "nested_type" or member == "enum_type"
        for _, node in each(parent[member]) do
            claim_name(node, scope, is_taken)
            for _, value in each(node.value) do
                claim_name(value, scope, is_taken, ", as an enum's values belong to the scope around it")
            end
            if is_type or member == "service" then
                local name = scope .. "." .. node.name
                if linker.imports[name] then
                    errors.invalid(node.line, "%s is also defined in %s: rename one", name:sub(2),
                        literals.quote(linker.imports[name].name))
                end
                node.full_name, node.is_enum = name, member == "enum_type" or nil
                schema.types[name], schema.scopes[#schema.scopes + 1] = is_type and node or nil, node
                declare(linker, node)
            end
        end
    end
end

---Replaces the name in a member of the node by its full name. The innermost scope wins.
---@param linker protobuf.Linker
---@param node protobuf.Node
---@param member string
---@param scope string?
---@return protobuf.Node? definition nil in an open package
local function resolve(linker, node, member, scope)
    local written, undefined = node[member] or "", nil
    local path = written:find("^%.") and written or "." .. written
    scope = path == written and "" or scope
    while scope do
        local name = scope .. path
        local import = linker.imports[name]
        local found = (import and import.schema or linker.schema).types[name]
        if found then
            node[member] = found.full_name
            return found
        end
        for package in pairs(linker.open) do
            undefined = name:sub(1, #package) == package and is_full_name(name) and name or undefined
        end
        scope = scope:match("^(.*)%.")
    end
    node[member] = undefined or errors.invalid(node.line, "%s uses the unknown type %s: define it, or import its file",
        node.name, literals.quote(written:sub(1, NAME_BYTES_MAX)))
    return nil
end

---As resolve, but refuses an enum.
---@param linker protobuf.Linker
---@param node protobuf.Node
---@param member string
---@param scope string?
---@return protobuf.Node?
local function resolve_message(linker, node, member, scope)
    local found = resolve(linker, node, member, scope)
    if found and found.is_enum then
        errors.invalid(node.line, "%s uses the enum %s: use a message", node.name, found.name)
    end
    return found
end

---@param linker protobuf.Linker
---@param field protobuf.Node
---@param scope string?
local function link_field(linker, field, scope)
    field.label, field.proto3_optional = field.label or "optional", field.proto3_optional or nil
    if field.json_name and field.json_name == model.json_name(field.name) then
        field.json_name = nil
    end
    if field.type_name or not model.SCALARS[field.type] then
        local target = resolve(linker, field, "type_name", scope)
        field.target, field.type = target, field.type or target and (target.is_enum and "enum" or "message")
        if model.SCALARS[field.type] or target and (target.is_enum or false) ~= (field.type == "enum") then
            errors.unresolved(field.line, "the type of %s is %s, but that of %s is not: compile the file again with "
                .. "its references", field.name, field.type, field.type_name:sub(2))
        end
    end
end

---Notes the features by which an edition replaces `required` and groups.
---@param file protobuf.Node
---@param message protobuf.Node
---@param field protobuf.Node
local function apply_features(file, message, field)
    local own, inherited = model.option(field, "features") or {}, model.option(file, "features") or {}
    local is_map = model.option(message, "map_entry") or model.option(field.target, "map_entry")
    local encoding = field.type == "message" and not is_map and (own.message_encoding or inherited.message_encoding)
    field.is_required, field.is_group = own.field_presence == "LEGACY_REQUIRED" or nil, encoding == "DELIMITED" or nil
end

---@param imports protobuf.Import[]
---@return table<string, protobuf.Import>
local function index_types(imports)
    local index = {}
    for _, import in ipairs(imports) do
        for _, node in ipairs(import.schema.scopes) do
            local name = assert(node.full_name)
            if import.schema.types[name] then
                if index[name] then
                    errors.invalid(import.line, "both %s and %s define %s: import only one",
                        literals.quote(index[name].name), literals.quote(import.name), name:sub(2))
                end
                index[name] = import
            end
        end
    end
    return index
end

---Fills the schema's types and scopes, and marks the imports that its fields use.
---@param schema protobuf.Schema
---@param open table<string, true> such as ".confluent."
return function(schema, open)
    local file, linker = schema.file, { schema = schema, imports = index_types(schema.imports), open = open }
    file.full_name = file.package and "." .. file.package or ""
    if not is_full_name(file.full_name) then
        errors.invalid(file.line, "the package must be a name such as shop.orders, below %d bytes", NAME_BYTES_MAX)
    end
    schema.scopes[1] = file
    declare(linker, file)
    for _, scope in ipairs(schema.scopes) do
        for _, field in each(scope.field) do
            link_field(linker, field, scope.full_name)
            if file.edition then
                apply_features(file, scope, field)
            end
            if linker.imports[field.type_name] then
                linker.imports[field.type_name].is_used = true
            end
        end
        for _, field in each(scope.extension) do
            link_field(linker, field, scope.full_name)
            field.extended = resolve_message(linker, field, "extendee", scope.full_name)
        end
        for _, method in each(scope.method) do
            resolve_message(linker, method, "input_type", file.full_name)
            resolve_message(linker, method, "output_type", file.full_name)
            method.client_streaming = method.client_streaming or nil
            method.server_streaming = method.server_streaming or nil
        end
    end
end

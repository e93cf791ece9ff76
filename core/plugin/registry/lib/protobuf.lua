-- The format PROTOBUF. A schema is the text of a .proto file, or its FileDescriptorProto in Base64.

local check = require("lib.protobuf_check")
local descriptor = require("lib.protobuf_descriptor")
local equal = require("lib.protobuf_equal")
local errors = require("lib.errors")
local link = require("lib.protobuf_link")
local literals = require("lib.protobuf_literals")
local model = require("lib.protobuf_model")
local parse_text = require("lib.protobuf_parse")
local print_text = require("lib.protobuf_print")
local store = require("store")

---@class protobuf.Schema: registry.Parsed
---@field file protobuf.Node
---@field bytes string its descriptor, without a name
---@field is_text boolean
---@field sees_options? boolean the file or one of its imports can define custom options
---@field spelled? table<boolean, string> caches its custom options for protobuf_equal.lua
---@field types table<string, protobuf.Node> its own messages and enums, by full name
---@field scopes protobuf.Node[] the file, and all its messages, enums and services
---@field direct protobuf.Import[] its import statements
---@field imports protobuf.Import[] the files whose types it sees

---@class protobuf.Import
---@field name string
---@field schema protobuf.Schema
---@field line? integer
---@field is_public? boolean
---@field is_used? boolean a field has one of its types

local protobuf = { problems = require("lib.protobuf_problems"), similar = equal.similar, equals = equal.test,
    compare_indexes = equal.compare_indexes }

local BASE64_CHUNK_BYTES = 3 << 16 -- tm.base64 returns at most 1 MiB
local OPTION_FILES = { ["google/protobuf/descriptor.proto"] = true, ["confluent/meta.proto"] = true }
local UNDEFINED = { scopes = {}, direct = {} } -- stands for an import that needs no definition

---@type table<string, protobuf.Schema>
local built_ins = {}

---@param text string
---@return boolean
local function is_base64(text)
    return text:find("^%w") ~= nil and not text:find("[^%w+/=\r\n]")
end

---@param text string
---@return protobuf.Node
local function read_file(text)
    local bytes = is_base64(text) and tm.base64.decode((text:gsub("[\r\n]", "")))
    local file = bytes and descriptor.read("file", bytes) or parse_text(text)
    -- A set has the number of a file's name for its files, and each of those begins with this byte.
    if file.name and file.name:find("^\n") then
        errors.invalid(nil, "the schema is a FileDescriptorSet: send one of its files, or the text of the .proto file")
    end
    file.name, file.source_code_info = nil, nil
    file.package = file.package ~= "" and file.package or nil
    file.syntax = file.syntax ~= "" and file.syntax ~= "proto2" and file.syntax or nil
    if file.syntax ~= "editions" then
        file.edition = nil
    end
    if file.syntax and file.syntax ~= "proto3" and not file.edition then
        errors.invalid(nil, 'the syntax must be "proto2", "proto3", or "editions" with an edition')
    end
    return file
end

---The package of an import that clients do not register, if its types need no definition.
---@param path string
---@param is_compiled boolean its compiler may have had newer files than the built-in ones
---@return string?
local function open_package(path, is_compiled)
    local folder = path:match("^google/type/") or path:match("^confluent/")
        or is_compiled and path:match("^google/protobuf/")
    return folder and "." .. folder:gsub("/", ".") or nil
end

---@param path string
---@return protobuf.Schema?
local function built_in(path)
    local text = not built_ins[path] and path:find("^google/protobuf/[%w_]+%.proto$") and store.file(path)
    if text then
        built_ins[path] = protobuf.parse(text, {})
    end
    return built_ins[path]
end

---@param file protobuf.Node
---@param references registry.Import[]
---@return protobuf.Import[]
local function find_direct(file, references)
    local direct, given, is_seen, manners = {}, {}, {}, model.import_manners(file)
    for _, reference in ipairs(references) do
        given[reference.name] = reference.schema
    end
    for i, path in model.each(file.dependency) do
        local line = file.import_lines and file.import_lines[i]
        local schema = given[path] or built_in(path) or open_package(path, not line) and UNDEFINED
        if not schema then
            errors.unresolved(line,
                "the import %s is unknown: register that file, and add a reference with this name",
                literals.quote(path))
        elseif is_seen[path] then
            errors.invalid(line, "%s is imported twice: remove one", literals.quote(path))
        end
        is_seen[path] = true
        direct[i] = { name = path, schema = schema, line = line, is_public = manners[i] == "public" }
    end
    return direct
end

---Extends a list of imports by the imports of its files that have a flag. The nearest version of a path wins.
---@param first protobuf.Import[]
---@param member "direct"|"imports"
---@param flag "is_public"|"is_used"
---@return protobuf.Import[]
local function reach(first, member, flag)
    local list, is_listed = {}, {}
    for i, import in ipairs(first) do
        list[i], is_listed[import.name] = import, true
    end
    for _, import in ipairs(list) do
        for _, inner in ipairs(import.schema[member]) do
            if inner[flag] and not is_listed[inner.name] then
                is_listed[inner.name] = true
                list[#list + 1] = { name = inner.name, schema = inner.schema, line = import.line }
            end
        end
    end
    return list
end

---Leaves out the files that no field needs, such as those that define options.
---@param schema protobuf.Schema
---@return string
local function write_form(schema)
    local used, files = reach({ { name = "default", schema = schema } }, "imports", "is_used"), {}
    for i = #used, 1, -1 do
        files[#files + 1] = descriptor.write("file", { name = used[i].name }) .. used[i].schema.bytes
    end
    return (descriptor.write("set", { file = files }))
end

---A record names its message by position. Descriptors count maps among the nested messages, and text does not.
---@param schema protobuf.Schema
---@return string? warning if one position therefore names two messages
local function find_ambiguity(schema)
    for _, scope in ipairs(schema.scopes) do
        local by_descriptor, declared = {}, 0
        for i, message in model.each(scope.nested_type) do
            if not model.option(message, "map_entry") then
                by_descriptor[i + (message.maps_before or 0)], declared = message, declared + 1
                if (by_descriptor[declared] or message) ~= message then
                    return ("%s declares %s and %s after a map, so clients number them differently, and a record of "
                        .. "one type can be read as the other: declare a record's type at the top level"):format(
                        scope.full_name:sub(2), by_descriptor[declared].name, message.name)
                end
            end
        end
    end
    return nil
end

---@param text string
---@param references registry.Import[]
---@return protobuf.Schema
function protobuf.parse(text, references)
    local file, open = read_file(text), {}
    local schema = { file = file, types = {}, scopes = {}, direct = find_direct(file, references) }
    schema.imports = reach(schema.direct, "direct", "is_public")
    for _, import in ipairs(schema.imports) do
        local package = (import.schema == UNDEFINED or not import.line) and open_package(import.name, true)
        if package then
            open[package] = true
        end
    end
    link(schema, open)
    check(schema)
    schema.bytes, schema.identity = descriptor.write("file", file)
    schema.form, schema.warning = write_form(schema), find_ambiguity(schema)
    schema.is_text = not is_base64(text)
    for _, import in ipairs(schema.direct) do
        schema.sees_options = schema.sees_options or OPTION_FILES[import.name] or import.schema.sees_options
    end
    return schema
end

---@param scope protobuf.Node
local function remove_extensions(scope)
    scope.extension, scope.extension_range = nil, nil
    for _, message in model.each(scope.nested_type) do
        remove_extensions(message)
    end
end

---@param text string
---@param form string
---@param style string?
---@return string
function protobuf.render(text, form, style)
    local is_serialized, is_bare = style == "serialized", style == "ignore_extensions"
    if is_base64(text) == is_serialized and not is_bare then
        return is_serialized and text:gsub("[\r\n]", "") or text
    end
    local bytes, chunks = table.remove(descriptor.read("set", form).file), {}
    if not is_serialized then
        local file = descriptor.read("file", bytes)
        if is_bare then
            remove_extensions(file)
        end
        return file.edition and protobuf.render(text, form, is_base64(text) and "serialized" or nil) or print_text(file)
    end
    for at = 1, #bytes, BASE64_CHUNK_BYTES do
        chunks[#chunks + 1] = tm.base64.encode(bytes:sub(at, at + BASE64_CHUNK_BYTES - 1))
    end
    return table.concat(chunks)
end

return protobuf

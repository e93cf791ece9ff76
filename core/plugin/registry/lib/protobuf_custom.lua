-- Spells the custom options of a file in one way, whether they came as text or as the bytes of a descriptor.
-- Both are read into trees, with the definitions in the file and its imports. Source: "Text Format Language
-- Specification" of Protobuf.

local descriptor = require("lib.protobuf_descriptor")
local errors = require("lib.errors")
local literals = require("lib.protobuf_literals")
local members = require("lib.protobuf_members")
local model = require("lib.protobuf_model")
local tokens = require("lib.protobuf_tokens")

local accept, each, expect, take = tokens.accept, model.each, tokens.expect, tokens.take

---A message. It lists the values of each field: trees, strings and numbers.
---@alias protobuf.Tree table<protobuf.Node, any[]>

---@class protobuf.Speller
---@field fields table<string, protobuf.Node> by "MESSAGE NUMBER" and "MESSAGE NAME"; an extension has its full name
---@field omits_zero table<protobuf.Node, boolean> by field
---@field scope string in which the names of extensions are resolved
---@field is_text boolean
---@field keeps_source boolean

local OPTIONS = { file = "File", message = "Message", field = "Field", oneof = "Oneof", range = "ExtensionRange",
    enumeration = "Enum", value = "EnumValue", service = "Service", method = "Method" }
local PACKINGS = { float = "<f", double = "<d", fixed32 = "<I4", sfixed32 = "<i4", fixed64 = "<i8", sfixed64 = "<i8" }
local WORDS = { ["true"] = 1, True = 1, t = 1, ["false"] = 0, False = 0, f = 0, inf = math.huge, nan = 0 / 0 }
local CLOSERS = { ["{"] = "}", ["<"] = ">" }

-- Definitions of options use the standard option `targets`, which counts as custom in stored identities.
local TARGETS = { number = 19, label = "repeated", type = "enum", target = {} }
for name in ("FILE EXTENSION_RANGE MESSAGE FIELD ONEOF ENUM ENUM_ENTRY SERVICE METHOD"):gmatch("%S+") do
    model.add(TARGETS.target, "value", { name = "TARGET_TYPE_" .. name, number = #(TARGETS.target.value or "") + 1 })
end

---@type fun(value: any): any
local function need(value)
    return value or errors.invalid(nil, "an option does not fit its definition")
end

---Indexes the fields of a file and of all its imports. The nearest definition wins.
---@type fun(speller: protobuf.Speller, schema: protobuf.Schema, is_seen: table<protobuf.Schema, true>)
local function index_fields(speller, schema, is_seen)
    is_seen[schema] = true
    for _, scope in ipairs(schema.scopes) do
        for _, member in ipairs({ "field", "extension" }) do
            for _, field in each(scope[member]) do
                local name = field.extendee and scope.full_name .. "." .. field.name or field.name
                for _, key in ipairs({ field.number, name }) do
                    local place = (field.extendee or scope.full_name) .. " " .. key
                    speller.fields[place] = speller.fields[place] or field
                end
                speller.omits_zero[field] = schema.file.syntax == "proto3" and field.label ~= "repeated"
                    and not (field.extendee or field.oneof_index)
            end
        end
    end
    for _, import in ipairs(schema.direct) do
        if not is_seen[import.schema] then
            index_fields(speller, import.schema, is_seen)
        end
    end
end

---Returns the tree for a further value of a field. The values of a single message are merged.
---@type fun(tree: protobuf.Tree, field: protobuf.Node, depth: integer): protobuf.Tree
local function enter(tree, field, depth)
    need(field.type == "message" and depth < model.DEPTH_MAX)
    if field.label == "repeated" or not tree[field] then
        model.add(tree, field, {})
    end
    return tree[field][#tree[field]]
end

---Reads one number, or a packed list.
---@type fun(tree: protobuf.Tree, field: protobuf.Node, bytes: string)
local function decode_numbers(tree, field, bytes)
    local packing, at, value = PACKINGS[field.type], 1, 0
    need(not packing or #bytes % #string.pack(packing, value) == 0)
    while at <= #bytes do
        if packing then
            value, at = string.unpack(packing, bytes, at)
        else
            value, at = descriptor.read_varint(bytes, at, #bytes + 1)
        end
        model.add(tree, field, model.SCALARS[field.type] == "zigzag" and value >> 1 ~ -(value & 1) or value)
    end
end

---@type fun(speller: protobuf.Speller, tree: protobuf.Tree, message: string, bytes: string, depth: integer)
local function decode(speller, tree, message, bytes, depth)
    for number, content in descriptor.entries(bytes) do
        local field = need(speller.fields[message .. " " .. number])
        if model.is_numeric(field) then
            decode_numbers(tree, field, content)
        elseif model.SCALARS[field.type] then
            model.add(tree, field, content)
        else
            decode(speller, enter(tree, field, depth), field.type_name, content, depth + 1)
        end
    end
end

---@type fun(input: protobuf.Input, field: protobuf.Node): number
local function parse_number(input, field)
    local sign, word = accept(input, "-") and -1 or 1, take(input)
    for _, value in each(field.target and field.target.value) do
        if value.name == word then
            return value.number
        end
    end
    if field.type == "float" or field.type == "double" then
        local value = WORDS[word] or tonumber(literals.default("double", (word:gsub("[fF]$", ""))) or "")
        return (string.unpack(PACKINGS[field.type], string.pack(PACKINGS[field.type], sign * (need(value) + 0.0))))
    end
    return sign * need(field.type == "bool" and WORDS[word] or literals.unsigned(word))
end

---Reads the name of a field, or that of an extension in brackets.
---@type fun(speller: protobuf.Speller, message: string, input: protobuf.Input): protobuf.Node
local function parse_name(speller, message, input)
    local close = accept(input, "(") and ")" or accept(input, "[") and "]"
    if not close then
        return need(speller.fields[message .. " " .. tokens.word(input)])
    end
    local scope = accept(input, ".") and "" or speller.scope
    local path = "." .. tokens.path(input)
    expect(input, close)
    while not speller.fields[message .. " " .. scope .. path] do
        scope = need(scope:match("^(.*)%."))
    end
    return speller.fields[message .. " " .. scope .. path]
end

---Reads a field's name and its values.
---@type fun(speller: protobuf.Speller, tree: protobuf.Tree, message: string, input: protobuf.Input, depth: integer)
local function parse(speller, tree, message, input, depth)
    local field = parse_name(speller, message, input)
    if accept(input, ".") then
        return parse(speller, enter(tree, field, depth), field.type_name, input, depth + 1)
    end
    local _ = accept(input, "=") or accept(input, ":")
    local is_list = accept(input, "[")
    while not (is_list and accept(input, "]")) do
        if model.is_numeric(field) then
            model.add(tree, field, parse_number(input, field))
        elseif model.SCALARS[field.type] then
            model.add(tree, field, tokens.string(input))
        else
            local inner, close = enter(tree, field, depth), need(CLOSERS[take(input)])
            while not accept(input, close) do
                parse(speller, inner, field.type_name, input, depth + 1)
            end
        end
        if not is_list then
            break
        end
        accept(input, ",")
    end
    _ = accept(input, ",") or accept(input, ";")
end

---@type fun(speller: protobuf.Speller, tree: protobuf.Tree): string
local function spell_tree(speller, tree)
    local parts = {}
    for field, values in next, tree do
        local texts = {}
        for i, value in ipairs(values) do
            texts[i] = type(value) == "table" and "{" .. spell_tree(speller, value) .. "}" or ("%q"):format(value)
        end
        if model.option(field.target, "map_entry") then
            table.sort(texts)
        end
        if not (speller.omits_zero[field] and (values[#values] == 0 or values[#values] == ""))
            and (speller.keeps_source or model.option(field, "retention") ~= "RETENTION_SOURCE") then
            parts[#parts + 1] = field.number .. ":" .. table.concat(texts, ",")
        end
    end
    table.sort(parts)
    return table.concat(parts, " ")
end

---Options that have no definition, or do not fit it, count as they were sent.
---@type fun(speller: protobuf.Speller, message: string, options: string[]): string
local function spell_options(speller, message, options)
    local tree = {}
    for _, option in ipairs(options) do
        local is_read, failure = pcall(speller.is_text and parse or decode, speller, tree, message,
            speller.is_text and tokens.open(option) or option, 0)
        if not is_read then
            return type(failure) == "table" and ("%q"):format(table.concat(options, "\0")) or error(failure, 0)
        end
    end
    return spell_tree(speller, tree)
end

---Adds a line for each node with custom options or unknown members.
---@type fun(speller: protobuf.Speller, lines: string[], node: protobuf.Node, kind: string, path: string, scope: string)
local function collect(speller, lines, node, kind, path, scope)
    for _, member in ipairs(members[kind].list) do
        local value = members[member.type] and node[member.name]
        for i, inner in each(member.is_list and value or value and { value }) do
            local place = ("%s/%s %s"):format(path, member.name, inner.name or i)
            if inner.custom then
                speller.scope = scope
                local text = spell_options(speller,
                    member.name == "options" and ".google.protobuf." .. OPTIONS[kind] .. "Options" or "", inner.custom)
                lines[#lines + 1] = text ~= "" and place .. " " .. text or nil
            end
            collect(speller, lines, inner, member.type, place, node.full_name or scope)
        end
    end
end

---@param schema protobuf.Schema
---@param implied protobuf.Schema defines options that need no reference
---@param keeps_source boolean also spells the options that compilers leave out of descriptors
---@return string
return function(schema, implied, keeps_source)
    local speller = { omits_zero = {}, scope = "", is_text = schema.is_text, keeps_source = keeps_source, fields = {
        [".google.protobuf.FieldOptions targets"] = TARGETS, [".google.protobuf.FieldOptions 19"] = TARGETS } }
    local lines, is_seen = { table.concat(schema.file.custom or {}) }, {}
    index_fields(speller, schema, is_seen)
    index_fields(speller, implied, is_seen)
    collect(speller, lines, schema.file, "file", "", assert(schema.file.full_name))
    table.sort(lines)
    return table.concat(lines, "\n")
end

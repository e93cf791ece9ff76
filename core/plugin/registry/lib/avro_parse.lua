-- Checks an Avro schema, and reads it into a graph of types. Source: Apache Avro 1.12, "Schema Declaration".
-- It also rewrites the JSON with full names and plain primitive types, so that equal schemas have equal JSON.
local errors = require("lib.errors")
local json_text = require("lib.json_text")

---@class avro.Type
---@field kind string a primitive type, "record", "enum", "fixed", "array", "map" or "union"
---@field json? table its definition
---@field name? string with its namespace
---@field short? string without it
---@field hides_primitive? boolean that short name is also the name of a primitive type
---@field fields? { json: table, type: avro.Type, has_default: boolean? }[] an invalid default does not count
---@field branches? avro.Type[]
---@field by_name? table<string, any> its fields, symbols or branches
---@field item? avro.Type of an array or a map
---@field scale? integer of a decimal

---@class avro.Parser
---@field named table<string, avro.Type>
---@field line_of registry.LineOf
---@field defaults table[] the fields that have a default
---@field flaws registry.Flaw[]

local kind_of = json_text.kind
local NAME_BYTES_MAX, SCALE_MAX = 1000, 300
local INNER = { array = "items", map = "values" }
local NAMED = { record = "record", error = "record", enum = "enum", fixed = "fixed" }
local NOT_FINITE = { NaN = true, Infinity = true, ["-Infinity"] = true }
local PRIMITIVES = {}
for kind in ("null boolean int long float double bytes string"):gmatch("%a+") do
    PRIMITIVES[kind] = { kind = kind }
end

---Refuses the schema with the line of `holder[key]`, unless the condition holds.
---@type fun(parser: avro.Parser, condition: any, holder: table, key: any, format: string, ...: any)
local function check(parser, condition, holder, key, format, ...)
    if not condition then
        errors.invalid(parser.line_of(holder, key) or 1, format, ...)
    end
end

---Notes a flaw at `holder[key]`. `owner` tells apart the flaws with one reason.
---@type fun(parser: avro.Parser, owner: string, holder: table, key: any, format: string, ...: any)
local function tolerate(parser, owner, holder, key, format, ...)
    local reason = format:format(...)
    parser.flaws[#parser.flaws + 1] = {
        key = owner .. " " .. reason, reason = reason, line = function() return parser.line_of(holder, key) end }
end

---Returns `holder[key]`, which must be of this kind of JSON.
---@type fun(parser: avro.Parser, holder: table, key: any, kind: string, what: string): any
local function need(parser, holder, key, kind, what)
    return kind_of(holder[key]) == kind and holder[key]
        or errors.invalid(parser.line_of(holder, key), "%s must be a JSON %s", what, kind)
end

---Avro's parser for Java takes the letters of all scripts. These ranges leave out the blocks of spaces and symbols.
---@type fun(character: string): string?
local function as_letter(character)
    local code = utf8.codepoint(character)
    return (code >= 0xc0 and code < 0x2000 and code ~= 0xd7 and code ~= 0xf7 or code > 0x3040 and code < 0xd800)
        and "a" or nil
end

---Up to version 1.11, that parser does not check namespaces.
---@type fun(parser: avro.Parser, holder: table, key: any, name: string, is_namespace?: boolean)
local function check_name(parser, holder, key, name, is_namespace)
    local valid = is_namespace and "^[%a_][%w_-]*$" or "^[%a_][%w_]*$"
    if not (name:find(valid) or name:gsub("[\194-\244][\128-\191]*", as_letter):find(valid)) then
        local reason = '"%s" is not a valid name: use only letters, digits and _, and do not begin with a digit'
        check(parser, name:find(is_namespace and "^[^\0]*$" or "^[%w_$\128-\255-]+$"), holder, key, reason, name)
        tolerate(parser, is_namespace and "namespace" or "name", holder, key, reason, name)
    end
end

---@type fun(name: string, space: string): string
local function full_name(name, space)
    return (space == "" or name:find(".", 1, true)) and name:match("^%.?(.*)") or space .. "." .. name
end

---@type fun(parser: avro.Parser, json: table, space: string)
local function read_aliases(parser, json, space)
    for i = 1, json.aliases == nil and 0 or #need(parser, json, "aliases", "array", '"aliases"') do
        json.aliases[i] = full_name(need(parser, json.aliases, i, "string", "an alias"), space)
    end
end

---Names a type, and returns the namespace of the types within it.
---@type fun(parser: avro.Parser, new: avro.Type, json: table, space: string): string
local function define(parser, new, json, space)
    if json.namespace ~= nil and json.namespace ~= tm.NULL then
        space = need(parser, json, "namespace", "string", '"namespace"')
    end
    local name = full_name(need(parser, json, "name", "string", 'the "name" of the ' .. new.kind), space)
    check(parser, #name <= NAME_BYTES_MAX, json, "name", "a full name may have at most %d bytes", NAME_BYTES_MAX)
    for part, behind in name:gmatch("([^.]*)()") do
        check_name(parser, json, behind <= #name - #json.name and "namespace" or "name", part, behind <= #name)
        new.short = part
    end
    check(parser, not PRIMITIVES[name], json, "name", '"%s" is a primitive type: use another name', name)
    new.hides_primitive = PRIMITIVES[new.short] and true
    check(parser, not parser.named[name], json, "name", '"%s" is defined twice: write only its name here', name)
    parser.named[name], new.name, json.name, json.namespace = new, name, name, nil
    space = name:match("^(.*)%.") or ""
    read_aliases(parser, json, space)
    return space
end

---@type fun(parser: avro.Parser, holder: table, key: any, space: string): avro.Type
local read_type

---@type table<string, fun(parser: avro.Parser, new: avro.Type, json: table, space: string)>
local readers = {}

function readers.record(parser, new, json, space)
    new.fields, new.by_name = {}, {}
    for i in ipairs(need(parser, json, "fields", "array", 'the "fields" of a record')) do
        local given = need(parser, json.fields, i, "object", "a field")
        check_name(parser, given, "name", need(parser, given, "name", "string", 'the "name" of a field'))
        check(parser, not new.by_name[given.name], given, "name", 'two fields are named "%s": rename one', given.name)
        read_aliases(parser, given, "")
        local field = { json = given, owner = new.name, type = read_type(parser, given, "type", space) }
        new.fields[i], new.by_name[given.name] = field, field
        parser.defaults[#parser.defaults + 1] = given.default ~= nil and field or nil
    end
end

function readers.enum(parser, new, json)
    new.by_name = {}
    for i, symbol in ipairs(need(parser, json, "symbols", "array", 'the "symbols" of an enum')) do
        check_name(parser, json.symbols, i, need(parser, json.symbols, i, "string", "a symbol"))
        check(parser, not new.by_name[symbol], json.symbols, i, 'the enum has "%s" twice: remove one', symbol)
        new.by_name[symbol] = true
    end
    if json.default ~= nil and not new.by_name[json.default] then
        tolerate(parser, "", json, "default", 'the "default" of enum %s must be one of its symbols', new.name)
    end
end

function readers.union(parser, new, json, space)
    new.branches, new.by_name = {}, {}
    for i in ipairs(json) do
        local branch = read_type(parser, json, i, space)
        local key = branch.name and "." .. branch.name or branch.kind
        check(parser, not branch.branches, json, i, "a union cannot contain a union: write one list")
        check(parser, not new.by_name[key], json, i, "the union has %s twice: remove one", branch.name or key)
        new.branches[i], new.by_name[key] = branch, branch
    end
end

---@type fun(value: any, least: integer, most?: integer): boolean
local function is_within(value, least, most)
    return type(value) == "number" and math.type(value) == "integer" and value >= least and value <= (most or value)
end

-- The specification demands that an invalid logical type is ignored.
function readers.bytes(parser, new, json)
    if json.logicalType == "decimal" and is_within(json.precision, 1)
        and is_within(json.scale or 0, 0, json.precision) then
        new.scale = json.scale or 0
        check(parser, new.scale <= SCALE_MAX, json, "scale", "the scale of a decimal may be at most %d", SCALE_MAX)
    end
end

function readers.fixed(parser, new, json, space)
    check(parser, is_within(json.size, 0, 0x7fffffff), json, "size", 'the "size" of a fixed must be a number of bytes')
    readers.bytes(parser, new, json, space)
end

function read_type(parser, holder, key, space)
    if PRIMITIVES[holder[key]] then
        return PRIMITIVES[holder[key]]
    end
    local json, shape = holder[key], kind_of(holder[key])
    if shape == "string" then
        local found = parser.named[full_name(json, space)] or parser.named[json]
        check(parser, found or not (NAMED[json] or INNER[json]), holder, key,
            'this type needs an object of its own: write {"type": "%s", ...} in place of its name', json)
        found = found or errors.unresolved(parser.line_of(holder, key) or 1, 'unknown type "%s": use a primitive type '
            .. 'such as "int" or "string", define the type before this use, or add it to "references"', json)
        holder[key] = found.name
        return found
    end
    check(parser, json ~= nil, holder, key, '"%s" is missing: give a type such as "string"', key)
    check(parser, type(json) == "table", holder, key, 'a type must be a name in quotes, an object or a list')
    local kind = shape == "array" and "union" or need(parser, json, "type", "string", 'the "type" of a definition')
    local new = { kind = NAMED[kind] or kind, json = json }
    if INNER[kind] then
        new.item = read_type(parser, json, INNER[kind], space)
    elseif NAMED[kind] or shape == "array" or kind == "bytes" then
        readers[new.kind](parser, new, json, NAMED[kind] and define(parser, new, json, space) or space)
    else
        new = read_type(parser, json, "type", space)
    end
    if shape == "object" and next(json, (next(json))) == nil then
        holder[key] = json.type
    end
    return new
end

---Whether a default is a value of the type. `known` keeps verdicts, or nested unions would take exponential time.
---@type fun(of: avro.Type, value: any, known: table<avro.Type, table<any, boolean>>): boolean
local function fits(of, value, known)
    local kind, shape = of.kind, kind_of(value)
    if kind == "union" and value == tm.NULL then
        return of.by_name.null ~= nil
    elseif kind == "union" then
        known[of] = known[of] or {}
        for _, branch in ipairs(known[of][value] == nil and of.branches or {}) do
            known[of][value] = known[of][value] or fits(branch, value, known)
        end
        return known[of][value] or false
    elseif kind == "record" and shape == "object" then
        for _, field in ipairs(of.fields) do
            local inner = value[field.json.name]
            if inner == nil and field.json.default == nil or inner ~= nil and not fits(field.type, inner, known) then
                return false
            end
        end
        return true
    elseif of.item and shape == (kind == "map" and "object" or "array") then
        for _, inner in next, value do
            if not fits(of.item, inner, known) then
                return false
            end
        end
        return true
    elseif kind == "int" or kind == "long" then
        local most = kind == "int" and 0x7fffffff or math.maxinteger
        return is_within(value, -most - 1, most)
    elseif kind == "float" or kind == "double" then
        return shape == "number" or NOT_FINITE[value] == true
    elseif kind == "bytes" or kind == "fixed" then -- each character up to U+00FF stands for a byte
        return shape == "string" and not value:find("[\xc4-\xff]")
            and (kind == "bytes" or utf8.len(value) == of.json.size)
    end
    return kind == shape or kind == "enum" and of.by_name[value] == true
end

---Whether Java and fastavro both parse this default, although it may not fit.
---@type fun(of: avro.Type, value: any): boolean
local function passes_elsewhere(of, value)
    local kind = (of.branches and of.branches[1] or of).kind
    return type(value) == "string" and (kind == "bytes" or kind == "fixed" or kind == "enum"
        or (of.kind == "float" or of.kind == "double") and tonumber(value) ~= nil)
end

---@param json any
---@param line_of registry.LineOf
---@param named table<string, avro.Type> has the imported types, and gets those of the text
---@return avro.Type root, any json, registry.Flaw[] flaws
return function(json, line_of, named)
    local parser, top = { named = named, line_of = line_of, defaults = {}, flaws = {} }, { json }
    if kind_of(json) == "object" and not NAMED[json.type] then
        check(parser, not (json.type == "object" or json["$schema"] or json["$ref"] or json.properties), json, nil,
            'this is not an Avro schema; for JSON Schema, set "schemaType" to "JSON"')
    end
    local root = read_type(parser, top, 1, "")
    for _, field in ipairs(parser.defaults) do
        local default = field.json.default
        field.has_default = fits(field.type, default, {})
        if not (field.has_default or passes_elsewhere(field.type, default)) then
            tolerate(parser, field.owner, field.json, "default",
                'the default of field "%s" does not fit its type, %s: %s', field.json.name, field.type.kind,
                default == tm.NULL and 'allow null with a union, as in ["null", "string"]' or "change or remove it")
        end
    end
    return root, top[1], parser.flaws
end

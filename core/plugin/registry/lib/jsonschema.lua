-- The format JSON Schema: checks a document, and turns it into the nodes of jsonschema_nodes.lua.
--
-- Drafts have the same meaning as in the plugin json-schema. Unlike that plugin, the registry accepts all keywords.
local errors = require("lib.errors")
local json_text = require("lib.json_text")
local nodes = require("lib.jsonschema_nodes")
local refs = require("lib.schema_refs")
local regex_parser = require("lib.regex_parser")
local sorted_names = require("lib.json_value").sorted_names
local KEYWORDS, KINDS, canonical, kind_of = nodes.KEYWORDS, nodes.KINDS, json_text.canonical, json_text.kind

---@class jsonschema.Parsed: registry.Parsed
---@field root jsonschema.Node
---@field top schema.Resource its `all.parsed` leads back here
---@field line_of registry.LineOf
---@field imports table<string, jsonschema.Parsed> by name and by URI
---@field nodes table<table, jsonschema.Node> by their JSON

---@class schema.Resources
---@field parsed? jsonschema.Parsed

local CHAIN_MAX = 500
local SINCE = { dependentRequired = 2019, dependentSchemas = 2019, maxContains = 2019, minContains = 2019,
    unevaluatedItems = 2019, unevaluatedProperties = 2019, prefixItems = 2020 }
local EXCLUSIVE = { minimum = "exclusiveMinimum", maximum = "exclusiveMaximum" }

local parsed ---@type jsonschema.Parsed the document that is being read
local queue ---@type jsonschema.Node[] its nodes
local resource ---@type schema.Resource of the node that is being read

---@param is_good any
---@param holder table
---@param key string|integer
---@param format string what follows the name in the message
---@param ... any
local function expect(is_good, holder, key, format, ...)
    if not is_good then
        local refuse = resource.all.parsed == parsed and errors.invalid or errors.unresolved
        refuse(resource.all.parsed.line_of(holder, key) or 1, "%s%s " .. format,
            resource.all.parsed == parsed and "" or "in a referenced schema, ",
            type(key) == "number" and "item " .. key or '"' .. key .. '"', ...)
    end
end

---Returns the node of `holder[key]`. It gets its keywords later.
---@param holder table
---@param key string|integer
---@param outer schema.Resource?
---@return jsonschema.Node
local function node_of(holder, key, outer)
    local json, home = holder[key], outer or resource
    if type(json) == "boolean" then
        return json and nodes.ANY or nodes.NEVER
    end
    expect(kind_of(json) == "object", holder, key, 'must be a schema, such as {"type": "string"}')
    local node = home.all.parsed.nodes[json] or parsed.nodes[json]
    if not node then
        node = { json = json, resource = refs.enter(json, home), texts = {} } --[[@as table]]
        queue[#queue + 1], parsed.nodes[json] = node, node
    end
    return node
end

---Patterns of other dialects pass; only unbalanced brackets are wrong in all of them.
---@param holder table
---@param key string
---@param pattern string
local function check_pattern(holder, key, pattern)
    local is_read, why = pcall(regex_parser.parse, pattern)
    expect(is_read or not tostring(why):find("^a [()%]] is missing"), holder, key, "is not a valid pattern: %s", why)
end

---By shape. Each returns the keyword's value in the node, and true if that holds no schemas.
---@type table<string, fun(json: table, name: string, node: jsonschema.Node): any, boolean?>
local readers = { schema = function(json, name) return node_of(json, name) end }

for shape, wanted in pairs({
    boolean = { "true or false", function(it) return type(it) == "boolean" end },
    string = { "a string", function(it) return type(it) == "string" end },
    count = { "a whole number from 0", function(it) return type(it) == "number" and it >= 0 and it % 1 == 0 end },
    step = { "a number above 0", function(it) return type(it) == "number" and it > 0 and it < math.huge end },
}) do
    readers[shape] = function(json, name)
        expect(wanted[2](json[name]), json, name, "must be %s", wanted[1])
        if name == "pattern" then
            check_pattern(json, name, json[name])
        end
        return json[name], true
    end
end
readers.dynamic = readers.string

function readers.limit(json, name, node)
    if EXCLUSIVE[name] or type(json[name]) ~= "boolean" then -- draft 4 has booleans
        expect(type(json[name]) == "number", json, name, "must be a number")
        local keyword = json[EXCLUSIVE[name]] == true and EXCLUSIVE[name] or name
        node[keyword], node.texts[keyword] = json[name], canonical(json, name)
    end
end

function readers.type(json, name)
    local kinds = 0
    for _, one in ipairs(kind_of(json.type) == "array" and json.type[1] and json.type or { json.type }) do
        expect(KINDS[one], json, name, "must be object, array, string, number, integer, boolean or null, in quotes%s",
            one == "record" and '; for Avro, set "schemaType" to "AVRO"' or "")
        kinds = kinds | KINDS[one] | (one == "number" and KINDS.integer or 0)
    end
    return kinds, true
end

function readers.enum(json, name, node)
    expect(name == "const" or kind_of(json.enum) == "array", json, name, "must be an array of values")
    local holder, members, literals, texts = name == "const" and json or json.enum, {}, {}, {}
    for i = 1, name == "const" and 1 or #holder do
        local key = name == "const" and name or i
        local text = canonical(holder, key)
        if not node.members or node.members[text] then
            members[text], texts[#texts + 1] = true, text
            literals[#texts] = nodes.literal(holder[key], kind_of(holder[key]), text)
        end
    end
    node.enum, node.members, node.texts.enum = literals, members, "[" .. table.concat(texts, ",") .. "]"
end

function readers.names(json, name)
    local names = {}
    for _, one in ipairs(kind_of(json[name]) == "array" and json[name] or { 0 }) do
        expect(type(one) == "string", json, name, 'must be an array of names, such as ["id"], beside "properties"')
        names[one] = true
    end
    return names, true
end

for shape, wanted in pairs({ list = "array", map = "object" }) do
    readers[shape] = function(json, name)
        local found = {}
        expect(kind_of(json[name]) == wanted, json, name, "must be an %s of schemas", wanted)
        for _, key in ipairs(sorted_names(json[name])) do
            found[key] = node_of(json[name], key)
            if name == "patternProperties" then
                check_pattern(json[name], key, key)
            end
        end
        return found
    end
end

function readers.items(json, name, node)
    if kind_of(json.items) ~= "array" then
        return node_of(json, name)
    end
    expect(not json.prefixItems or resource.draft < 2020, json, name, 'must be one schema beside "prefixItems"')
    node.prefixItems = readers.list(json, name, node)
    return json.additionalItems ~= nil and node_of(json, "additionalItems") or nil
end

function readers.dependencies(json, name, node)
    local given, all = json[name], node.dependentSchemas or {}
    expect(kind_of(given) == "object", json, name, "must be an object")
    for _, key in ipairs(sorted_names(given)) do
        local has_names = name == "dependentRequired" or name == "dependencies" and kind_of(given[key]) == "array"
        local one = has_names and readers.names(given, key, node) and node_of({ { required = given[key] } }, 1)
            or node_of(given, key)
        all[key] = all[key] and { allOf = { all[key], one }, keywords = { "allOf" }, texts = {} } or one
    end
    node.dependentSchemas = all
end

function readers.ref(json, name, node)
    local ref = readers.string(json, name, node)
    local target, home = refs.resolve(ref, resource)
    if not home then
        local imports, uri, fragment = resource.all.parsed.imports, ref:match("^([^#]*)#?(.*)")
        local import = imports[ref] or imports[uri] or imports[refs.join(resource.uri, uri)]
        import = import or errors.unresolved(resource.all.parsed.line_of(json, name) or 1,
            '%s"%s" names another document: register it, and add "%s" to the references',
            resource.all.parsed == parsed and "" or "in a referenced schema, ", name, uri)
        target, home = refs.resolve("#" .. fragment, import.top)
    end
    expect(kind_of(target) == "object" or type(target) == "boolean", json, name,
        'finds no schema at "%s": correct it, or define that schema', ref)
    return node_of({ target }, 1, home)
end

---@param node jsonschema.Node
local function read_keywords(node)
    local json = node.json
    resource, node.has_default, node.keywords = node.resource, json.default ~= nil or nil, {}
    for _, name in ipairs(sorted_names(json)) do
        if name == "$defs" or name == "definitions" then
            readers.map(json, name, node)
        elseif KEYWORDS[name] and resource.draft >= (SINCE[name] or 0)
            and (resource.draft > 7 or json["$ref"] == nil or name == "$ref") then
            local value, is_plain = readers[KEYWORDS[name].shape](json, name, node)
            if value ~= nil then
                node[name], node.texts[name] = value, is_plain and canonical(json, name) or nil
            end
        end
    end
    for name in next, node do
        node.keywords[#node.keywords + 1] = KEYWORDS[name] and name
    end
    table.sort(node.keywords)
    local tag = (node.oneOf or node.anyOf) and type(json.discriminator) == "table" and json.discriminator.propertyName
    node.discriminator = type(tag) == "string" and tag or nil
end

local IN_PLACE = { ["$ref"] = "all", allOf = "all", anyOf = "any", oneOf = "any", enum = "any",
    ["not"] = true, ["if"] = true, ["then"] = true, ["else"] = true, dependentSchemas = true }

---Sets the fields that depend on the other schemas of the same value.
---@param node jsonschema.Node
---@param referrer jsonschema.Node the last node on the way that has a "$ref"
---@param depth integer
---@return integer kinds
local function finish(node, referrer, depth)
    if node.kinds then
        return node.kinds
    end
    resource = referrer.resource
    expect(not node.is_entered and depth < CHAIN_MAX, referrer.json, "$ref",
        "leads in a circle, or through over %d schemas: move it into a property or item", CHAIN_MAX)
    node.is_entered = true
    local kinds, unions = node.type or nodes.ANY.kinds, {}
    for _, name in ipairs(node.keywords) do
        local some = 0
        for _, inner in ipairs(IN_PLACE[name] and nodes.children(node, name) or {}) do
            some = some | finish(inner, name == "$ref" and node or referrer, depth + 1)
            if IN_PLACE[name] == "all" then
                kinds, unions[#unions + 1] = kinds & inner.kinds, { inner }
            end
        end
        if IN_PLACE[name] == "any" then
            kinds, unions[#unions + 1] = kinds & some, node[name]
        end
    end
    node.kinds, node.unions = node["not"] and not node["not"].keywords[1] and 0 or kinds, unions[1] and unions
    node.target = not node.keywords[2] and node["$ref"] and node["$ref"].target or node
    return node.kinds
end

---The form can nest deeper than the text, and the serializer must be able to load it.
---@param root jsonschema.Node
---@return string
local function form_of(root)
    local form = nodes.write(root)
    local is_read, value = pcall(tm.json.decode, form)
    return is_read and value and form or errors.invalid(1, 'the schema nests too deeply: move inner parts to "$defs"')
end

-- Only a new schema needs these texts, not its references or older versions.
local LAZY = { __index = function(one, name)
    return name == "form" and form_of(one.root) or name == "identity" and canonical(one.top.root) or nil
end }

---@param text string
---@param imports registry.Import[]
---@return jsonschema.Parsed
local function parse(text, imports)
    local json, line_of, clean = json_text.parse(text)
    json = json == true and {} or json == false and { ["not"] = true } or json
    if kind_of(json) ~= "object" then
        errors.invalid(1, 'a JSON Schema must be an object, such as {"type": "string"}')
    end
    resource, queue = refs.open(json), {}
    parsed = setmetatable({ top = resource, line_of = line_of, text = clean, imports = {}, nodes = {} }, LAZY)
    resource.all.parsed = parsed
    for _, import in ipairs(imports) do
        parsed.imports[import.name] = import.schema
    end
    for _, name in ipairs(sorted_names(parsed.imports)) do -- identity ignores the order of references
        for _, uri in ipairs({ refs.join(resource.uri, name:match("^[^#]*")), parsed.imports[name].top.uri }) do
            parsed.imports[uri] = parsed.imports[uri] or parsed.imports[name]
        end
    end
    parsed.root = node_of({ json }, 1)
    for _, node in ipairs(queue) do -- also those that are added meanwhile
        read_keywords(node)
    end
    for _, node in ipairs(queue) do
        finish(node, node, 0)
    end
    return parsed
end

---@type registry.Format
return { parse = parse, problems = require("lib.jsonschema_problems") }

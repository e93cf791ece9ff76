-- The graph that a JSON Schema of any draft becomes: its nodes have the keywords of draft 2020-12, and no annotations.
local sorted_names = require("lib.json_value").sorted_names

---A node also has a field for each keyword. Schemas are nodes there, also that of "$ref", and "required" is a set.
---@class jsonschema.Node
---@field [string] any
---@field keywords string[] sorted
---@field texts table<string, string> the JSON of the keywords that hold no schemas
---@field kinds integer the bits of KINDS that a value may have
---@field target jsonschema.Node itself, unless it is only a "$ref"
---@field unions jsonschema.Node[][]? a value also fits at least one node of each list
---@field members table<string, true>? the JSON of the values of "enum"
---@field has_default boolean?
---@field discriminator string? the property that tells its choices apart
---@field tags table<string, true>? only in a comparison: the discriminators of the writer's unions around it

local nodes = {}

-- "number" leaves out the integers.
local KINDS = { null = 1, boolean = 2, integer = 4, number = 8, string = 16, array = 32, object = 64 }
local WORDS = { "null", "booleans", "integers", "fractions", "strings", "arrays", "objects" }
local ALL, NUMBERS = 127, KINDS.integer | KINDS.number
nodes.KINDS = KINDS

nodes.ANY = { keywords = {}, texts = {}, kinds = ALL }
nodes.NEVER = { keywords = { "not" }, texts = {}, kinds = 0, ["not"] = nodes.ANY }
nodes.ANY.target, nodes.NEVER.target = nodes.ANY, nodes.NEVER

---The shape of each keyword's value, and the kinds of values that it applies to.
---@type table<string, { shape: string, kinds: integer }>
nodes.KEYWORDS = {}
for kinds, shapes in pairs({
    [ALL] = { schema = "not if then else", list = "allOf anyOf oneOf", type = "type", enum = "enum const",
        ref = "$ref", dynamic = "$dynamicRef $recursiveRef" },
    [NUMBERS] = { limit = "minimum maximum exclusiveMinimum exclusiveMaximum", step = "multipleOf" },
    [KINDS.string] = { count = "minLength maxLength", string = "pattern format" },
    [KINDS.array] = { count = "minItems maxItems minContains maxContains", boolean = "uniqueItems", items = "items",
        list = "prefixItems", schema = "contains unevaluatedItems" },
    [KINDS.object] = { count = "minProperties maxProperties", names = "required", map = "properties patternProperties",
        schema = "additionalProperties propertyNames unevaluatedProperties",
        dependencies = "dependencies dependentRequired dependentSchemas" },
}) do
    for shape, names in pairs(shapes) do
        for name in names:gmatch("%S+") do
            nodes.KEYWORDS[name] = { shape = shape, kinds = kinds }
        end
    end
end

---@param keyword string
---@return boolean # whether it holds exactly one node
function nodes.is_single(keyword)
    return nodes.KEYWORDS[keyword].shape == "schema" or keyword == "items" or keyword == "$ref"
end

---@param node jsonschema.Node
---@param keyword string
---@return jsonschema.Node[]
function nodes.children(node, keyword)
    local given, found = nodes.is_single(keyword) and { node[keyword] } or node[keyword], {}
    for i, name in ipairs(given[1] and {} or sorted_names(given)) do
        found[i] = given[name]
    end
    return given[1] and given or found
end

---@param kinds integer
---@return string
function nodes.describe(kinds)
    local words = {}
    for i, word in ipairs(WORDS) do
        words[#words + 1] = kinds & 1 << i - 1 ~= 0 and word or nil
    end
    return table.concat(words, " or ")
end

-- An "enum" can be long, so the keywords of its values are computed.
local LITERAL = { __index = function(node, name)
    return name == "target" and node or name == "members" and { [node.text] = true }
        or (name == "keywords" or name == "texts") and nodes.NEVER[name]
        or (name == "minimum" or name == "maximum") and node.kinds & NUMBERS ~= 0 and node.value
        or (name == "minLength" or name == "maxLength") and node.kinds == KINDS.string and utf8.len(node.value) or nil
end }

---@param value any
---@param kind string
---@param text string its JSON
---@return jsonschema.Node # a writer of only this value
function nodes.literal(value, kind, text)
    local is_whole = kind == "number" and not text:find("%.") and not text:find("e%-")
    return setmetatable({ value = value, text = text, kinds = KINDS[is_whole and "integer" or kind] }, LITERAL)
end

---Writes the graph as one JSON Schema, with all targets of references in "$defs".
---@param root jsonschema.Node
---@return string
function nodes.write(root)
    local queue, seen, targets, numbers, out = { root }, { [root] = true }, {}, {}, {}
    for _, node in ipairs(queue) do
        for _, name in ipairs(node.keywords) do
            for _, inner in ipairs(node.texts[name] and {} or nodes.children(node, name)) do
                queue[#queue + 1], seen[inner] = not seen[inner] and inner or nil, true
                if name == "$ref" and not numbers[inner] then
                    targets[#targets + 1], numbers[inner] = inner, #targets + 1
                end
            end
        end
    end
    local function write(node, is_definition)
        if not is_definition and (node == nodes.NEVER or numbers[node]) then
            return node == nodes.NEVER and "false" or ('{"$ref":"#/$defs/%d"}'):format(numbers[node])
        end
        local members = {}
        for i, name in ipairs(node.keywords) do
            local text = node.texts[name] or name == "$ref" and ('"#/$defs/%d"'):format(numbers[node[name]])
                or nodes.is_single(name) and write(node[name])
            if not text then
                local parts, is_list = {}, nodes.KEYWORDS[name].shape == "list"
                for k, key in ipairs(sorted_names(node[name])) do
                    parts[k] = (is_list and "" or tm.json.encode(key) .. ":") .. write(node[name][key])
                end
                text = (is_list and "[%s]" or "{%s}"):format(table.concat(parts, ","))
            end
            members[i] = ('"%s":%s'):format(name, text)
        end
        return "{" .. table.concat(members, ",") .. "}"
    end
    for i, target in ipairs(targets) do
        out[i] = ('"%d":%s'):format(i, write(target, true))
    end
    local text = write(root, not numbers[root])
    return out[1] and ('{"$defs":{%s},%s'):format(table.concat(out, ","), text:sub(2)) or text
end

return nodes

-- Shows that a reader's JSON Schema accepts every value of a writer's, or finds the gaps in that proof.
--
-- For each kind of value, the writer must guarantee each *rule* of the reader: one keyword, or one of its names.
-- Every result is remembered, so the time is polynomial. A recursive pair is assumed to hold while it is open. If it
-- then fails, the proof starts again, and keeps only the failures.
local nodes = require("lib.jsonschema_nodes")
local scalars = require("lib.jsonschema_scalars")
local sorted_names = require("lib.json_value").sorted_names
local ANY, KEYWORDS, KINDS, matches = nodes.ANY, nodes.KEYWORDS, nodes.KINDS, scalars.matches

---@alias jsonschema.Rule { reader: jsonschema.Node, keyword: string, name: string? }

---A gap has a cause, or is a list of gaps.
---@class jsonschema.Gap
---@field [integer] jsonschema.Gap
---@field step string? to the property or item that it is about
---@field cause string? a key of the sentences in jsonschema_problems.lua
---@field detail string?

local NONE, DIFFERENT, TOO_DEEP = {}, {}, { cause = "depth" }
local DEPTH_MAX = 5000 -- of calls, to stay within Lua's stack

local ids, id_count, gaps, held, depth, rules_of, tagged
local is_stale -- an assumption has failed
local is_exact -- a default does not replace a required property, and a tag may be missing

---@param item table
---@return integer
local function id_of(item)
    if not ids[item] then
        ids[item], id_count = id_count, id_count + 1
    end
    return ids[item]
end

---@param tag integer tells the searches apart, from 0 to 3
---@param search fun(a: any, b: jsonschema.Node, kind: integer): jsonschema.Gap?
---@return fun(a: any, b: jsonschema.Node, kind: integer): jsonschema.Gap?
local function remembered(tag, search)
    return function(a, b, kind)
        local key = id_of(a) << 36 | id_of(b) << 10 | kind << 3 | tag << 1 | (is_exact and 1 or 0)
        if gaps[key] or held[key] then
            held[key] = "used"
            return gaps[key]
        end
        held[key], depth = "unused", depth + 1
        local gap = depth > DEPTH_MAX and TOO_DEEP or search(a, b, kind)
        gaps[key], depth = gap, depth - 1
        is_stale = is_stale or (gap and held[key] == "used")
        return gap
    end
end

---@param items table?
---@param test fun(item: any, key: any): any
---@return any # the first result that is true
local function any(items, test)
    for key, item in next, items or NONE do
        local found = test(item, key)
        if found then
            return found
        end
    end
end

local differs, overlap, rule_gap, kind_gap

---@param a jsonschema.Node
---@param b jsonschema.Node
---@param keyword string
---@return any
local function keyword_differs(a, b, keyword)
    local x, y = a[keyword], b[keyword]
    if x == nil or y == nil then
        return x ~= y
    elseif a.texts[keyword] then
        return a.texts[keyword] ~= b.texts[keyword] or KEYWORDS[keyword].shape == "dynamic"
    elseif nodes.is_single(keyword) then
        return differs(x, y, 0)
    end
    return any(y, function(_, key) return not x[key] end)
        or any(x, function(inner, key) return not y[key] or differs(inner, y[key], 0) end)
end

differs = remembered(0, function(a, b)
    a, b = a.target, b.target
    return (#a.keywords ~= #b.keywords or any(a.keywords, function(name) return keyword_differs(a, b, name) end))
        and DIFFERENT or nil
end)

---Lists schemas that a property must fit. If a pattern is not supported, there may be more.
---@param node jsonschema.Node
---@param name string
---@return jsonschema.Node[] schemas, boolean is_declared
local function schemas_of(node, name)
    local found, rest = { (node.properties or NONE)[name] }, node.additionalProperties
    for _, pattern in ipairs(sorted_names(node.patternProperties or NONE)) do
        local is_match = matches(pattern, name)
        found[#found + 1] = is_match and node.patternProperties[pattern] or nil
        rest = is_match ~= nil and rest
    end
    return found[1] and found or { rest or ANY }, found[1] ~= nil
end

---@param a jsonschema.Node
---@param b jsonschema.Node
---@param kinds integer
---@return boolean # whether no value of these kinds fits both
local function is_apart(a, b, kinds)
    a, b, kinds = a.target, b.target, kinds & a.kinds & b.kinds
    if kinds ~= 0 and a.members and b.members then
        return not any(a.members, function(_, text) return b.members[text] end)
    end
    return kinds == 0 or not overlap(a, b, kinds) or not overlap(b, a, kinds)
end

---@param writer jsonschema.Node
---@param other jsonschema.Node
---@return boolean?
local function has_other_tag(writer, other)
    return any(writer.tags, function(_, name)
        local own = (writer.properties or NONE)[name]
        return own and own.kinds ~= 0 and is_apart(own, schemas_of(other, name)[1], ANY.kinds)
    end)
end

overlap = remembered(1, function(a, b, kinds)
    local function meets(inner) return not is_apart(inner, b, kinds) end
    local is_shown = any(a.unions, function(union) return not any(union, meets) end)
        or kinds == KINDS.object and any(a.required, function(_, name)
            return is_apart(schemas_of(a, name)[1], schemas_of(b, name)[1], ANY.kinds)
        end)
        or kinds == KINDS.object and has_other_tag(a, b)
    return not is_shown and DIFFERENT or nil
end)

---@param reader jsonschema.Node
---@param writer jsonschema.Node
---@param step string?
---@return jsonschema.Gap?
local function gap_of(reader, writer, step)
    local found, lost = { step = step }, writer.kinds & ~reader.kinds
    found[1] = lost ~= 0 and { cause = "type", detail = nodes.describe(lost) } or nil
    for bit = 0, 6 do
        found[#found + 1] = kind_gap(reader, writer, reader.kinds & 1 << bit)
    end
    return found[1] and found
end

---@param schema jsonschema.Node the reader's, for this property
---@param writer jsonschema.Node
---@param name string
---@return jsonschema.Gap?
local function property_gap(schema, writer, name)
    local schemas, is_declared = schemas_of(writer, name)
    if any(schemas, function(one) return not gap_of(schema, one) end) then
        return nil
    end
    local cause = not is_declared and not schemas[1].keywords[1] and "open" or schema.kinds == 0 and "closed"
    return cause and { step = "." .. name, cause = cause } or gap_of(schema, schemas[1], "." .. name)
end

---Each reads only the writer's own keywords. It returns a gap, or true for a gap in the keyword as a whole.
---@type table<string, fun(reader: jsonschema.Node, writer: jsonschema.Node, kind: integer, name: any): any>
local searches = {}

function searches.properties(reader, writer, _, name)
    return property_gap(reader.properties[name], writer, name)
end

function searches.required(reader, writer, _, name)
    local schema = not is_exact and (reader.properties or NONE)[name] or ANY
    return not ((writer.required or NONE)[name] or schema.has_default or schema.target.has_default)
        and { step = "." .. name, cause = "required" }
end

function searches.patternProperties(reader, writer, _, pattern)
    local schema, same = reader.patternProperties[pattern], (writer.patternProperties or NONE)[pattern]
    if same then
        return gap_of(schema, same, "./" .. pattern .. "/")
    end
    return (gap_of(schema, writer.additionalProperties or ANY)
        or any(writer.patternProperties, function(other) return gap_of(schema, other) end)
        or any(writer.properties, function(_, name)
            return matches(pattern, name) ~= false and property_gap(schema, writer, name)
        end)) and true
end

function searches.additionalProperties(reader, writer)
    local schema, found = reader.additionalProperties, {}
    for _, name in ipairs(sorted_names(writer.properties or NONE)) do
        found[#found + 1] = not select(2, schemas_of(reader, name)) and property_gap(schema, writer, name) or nil
    end
    for _, pattern in ipairs(sorted_names(writer.patternProperties or NONE)) do
        found[#found + 1] = not (reader.patternProperties or NONE)[pattern]
            and gap_of(schema, writer.patternProperties[pattern], "./" .. pattern .. "/") or nil
    end
    local rest = gap_of(schema, writer.additionalProperties or ANY, ".*")
    found[#found + 1] = rest and schema.kinds == 0 and { cause = "closing" } or rest
    return found[1] and found
end

function searches.propertyNames(reader, writer)
    return kind_gap(reader.propertyNames, writer.propertyNames or ANY, KINDS.string) and true
end

function searches.dependentSchemas(reader, writer, kind, name)
    local schema = reader.dependentSchemas[name]
    return schemas_of(writer, name)[1].kinds ~= 0 and kind_gap(schema, writer, kind)
        and kind_gap(schema, (writer.dependentSchemas or NONE)[name] or ANY, kind)
        and { step = "." .. name, cause = "keyword", detail = "its dependency" }
end

function searches.items(reader, writer)
    local read, written, found = reader.prefixItems or NONE, writer.prefixItems or NONE, {}
    for i = 1, math.min(math.max(#read, #written) + 1, writer.maxItems or math.huge) do
        found[#found + 1] = gap_of(read[i] or reader.items or ANY, written[i] or writer.items or ANY,
            (read[i] or written[i]) and "[" .. i - 1 .. "]" or "[]")
    end
    return found[1] and found
end
searches.prefixItems = searches.items

function searches.contains(reader, writer)
    return not writer.contains or (writer.minContains or 1) < (reader.minContains or 1)
        or (writer.maxContains or math.huge) > (reader.maxContains or math.huge)
        or (reader.maxContains and differs(reader.contains, writer.contains, 0)
            or gap_of(reader.contains, writer.contains)) ~= nil
end

searches["not"] = function(reader, writer, kind)
    local was_exact = is_exact
    is_exact = true
    local is_shown = writer["not"] and not kind_gap(writer["not"], reader["not"], kind)
    is_exact = was_exact
    return not (is_shown or is_apart(reader["not"], writer, kind))
end

searches["if"] = function(reader, writer, kind)
    local is_same = not keyword_differs(reader, writer, "if")
    return any({ "then", "else" }, function(name)
        return reader[name] and kind_gap(reader[name], writer, kind)
            and (not is_same or kind_gap(reader[name], writer[name] or ANY, kind))
    end)
end

---@param a jsonschema.Node[]
---@param b jsonschema.Node[]
---@return boolean # whether they have the same schemas, in any order
local function is_same_list(a, b)
    local is_used = {}
    return #a == #b and not any(a, function(one)
        local at = any(b, function(other, i) return not is_used[i] and not differs(one, other, 0) and i end)
        is_used[at or 0] = true
        return not at
    end)
end

---Explains a gap by the choice that has the writer's tags.
---@param choices jsonschema.Node[]
---@param writer jsonschema.Node
---@param kind integer
---@return jsonschema.Gap?
local function namesake_gap(choices, writer, kind)
    return writer.tags and any(choices, function(choice)
        return not has_other_tag(writer, choice.target) and kind_gap(choice, writer, kind)
    end)
end

for _, keyword in ipairs({ "anyOf", "oneOf" }) do
    searches[keyword] = function(reader, writer, kind)
        if writer[keyword] and is_same_list(reader[keyword], writer[keyword]) then
            return nil
        end
        local near = {}
        for _, choice in ipairs(reader[keyword]) do
            near[#near + 1] = not is_apart(writer, choice, kind) and choice or nil
        end
        if #near == 1 then
            return kind_gap(near[1], writer, kind)
        elseif not near[1] then
            return namesake_gap(reader[keyword], writer, kind)
                or { cause = "type", detail = writer.text or ('a choice of "%s"'):format(keyword) }
        elseif keyword == "oneOf" then
            return { cause = "overlap" }
        end
        return not any(near, function(choice) return not kind_gap(choice, writer, kind) end)
    end
end

---@param rule jsonschema.Rule
---@param writer jsonschema.Node
---@param kind integer
---@return jsonschema.Gap?
local function own_gap(rule, writer, kind)
    local reader, keyword = rule.reader, rule.keyword
    local search, test, text = searches[keyword], scalars.tests[keyword], reader.texts[keyword]
    if KEYWORDS[keyword].shape == "dynamic" or keyword:find("^unevaluated") then
        return differs(reader, writer, 0) and { cause = "unknown", detail = keyword }
    end
    local gap = search and search(reader, writer, kind, rule.name)
        or not search and text ~= writer.texts[keyword] and not (test and test(reader, writer, kind))
    if gap ~= true then
        return gap or nil
    elseif keyword == "enum" and writer.text then
        return { cause = "type", detail = "the value " .. writer.text }
    end
    return { cause = "keyword", detail = ('"%s"%s'):format(keyword, text and #text < 100 and ": " .. text or "") }
end

---A copy of the writer whose objects have the tag. Generators such as pydantic leave a tag with a default out of
---"required", but write it, and cannot read the union without it.
---@param writer jsonschema.Node
---@param name string
---@return jsonschema.Node
local function with_tag(writer, name)
    local node = writer.target
    local key = id_of(node) .. " " .. name
    if not tagged[key] then
        local copy = setmetatable({ tags = { [name] = true }, unions = {} }, { __index = node })
        for outer in next, node.tags or NONE do
            copy.tags[outer] = true
        end
        for i, union in ipairs(node.unions or NONE) do
            copy.unions[i] = {}
            for k, choice in ipairs(union) do
                copy.unions[i][k] = with_tag(choice, name)
            end
        end
        tagged[key], copy.target = copy, copy
    end
    return tagged[key]
end

-- A rule also holds if all choices of one of the writer's unions guarantee it.
rule_gap = remembered(2, function(rule, writer, kind)
    local gap = own_gap(rule, writer, kind)
    if not gap then
        return nil
    end
    local tag = rule.keyword == "oneOf" and not is_exact and writer.discriminator
    writer = tag and not (writer.tags or NONE)[tag] and with_tag(writer, tag) or writer
    for _, union in ipairs(writer.unions or NONE) do
        local found = {}
        for _, choice in ipairs(union) do
            found[#found + 1] = choice.kinds & kind ~= 0 and rule_gap(rule, choice, kind) or nil
        end
        if not found[1] then
            return nil
        end
        gap = (tag or gap.cause) and found[1].cause ~= "open" and found or gap -- the more specific explanation
    end
    return gap
end)

-- These keywords have a rule for each name (true), or are covered by other rules (false).
local SPLIT = { properties = true, required = true, patternProperties = true, dependentSchemas = true, type = false,
    allOf = false, ["$ref"] = false, ["then"] = false, ["else"] = false, minContains = false, maxContains = false }

---@param reader jsonschema.Node
---@return jsonschema.Rule[]
local function list_rules(reader)
    local rules = {}
    for _, keyword in ipairs(reader.keywords) do
        rules[#rules + 1] = SPLIT[keyword] == nil and { reader = reader, keyword = keyword } or nil
        for _, name in ipairs(SPLIT[keyword] and sorted_names(reader[keyword]) or NONE) do
            rules[#rules + 1] = { reader = reader, keyword = keyword, name = name }
        end
    end
    return rules
end

local rules_gap = remembered(3, function(reader, writer, kind)
    local found = { reader["$ref"] and kind_gap(reader["$ref"], writer, kind) }
    for _, part in ipairs(reader.allOf or NONE) do
        found[#found + 1] = kind_gap(part, writer, kind)
    end
    rules_of[reader] = rules_of[reader] or list_rules(reader)
    for _, rule in ipairs(rules_of[reader]) do
        found[#found + 1] = KEYWORDS[rule.keyword].kinds & kind ~= 0 and rule_gap(rule, writer, kind) or nil
    end
    return found[1] and found
end)

---@param reader jsonschema.Node
---@param writer jsonschema.Node
---@param kind integer one bit, or 0
---@return jsonschema.Gap?
function kind_gap(reader, writer, kind)
    if writer.kinds & kind == 0 or not differs(reader, writer, 0) then
        return nil
    elseif reader.kinds & kind == 0 then
        return { cause = "type", detail = nodes.describe(kind) }
    end
    return rules_gap(reader.target, writer.target, kind)
end

---@param reader jsonschema.Node
---@param writer jsonschema.Node
---@return jsonschema.Gap?
return function(reader, writer)
    local gap
    ids, id_count, gaps, rules_of, tagged = {}, 0, {}, {}, {}
    repeat
        held, depth, is_stale, is_exact = {}, 0, false, false
        gap = gap_of(reader, writer)
    until gap or not is_stale
    return gap
end

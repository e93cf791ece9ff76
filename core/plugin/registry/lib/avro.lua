-- Avro as a format of the registry: joins a schema with its references.
local errors = require("lib.errors")
local json_text = require("lib.json_text")
local parse = require("lib.avro_parse")
local store = require("store")

---@class avro.Parsed: registry.Parsed
---@field root avro.Type
---@field named table<string, avro.Type> also those of its references

local DEPTH_MAX = 100 -- FORMAT_DEPTH_MAX of plugin/format
local SHAPES = {
    union = "[%s]", record = '{"type":"record","fields":[%s],"name":%s}',
    array = '{"type":"array","items":%s}', map = '{"type":"map","values":%s}',
}

local avro = { problems = require("lib.avro_resolve"), inline = require("lib.avro_inline") }

---The JSON for plugin/format. It defines each name at its first use, and has only the attributes that decoding needs.
---@param of avro.Type
---@param space string the enclosing namespace, with a final dot
---@param run { defined: table<string, boolean>, line_of: registry.LineOf }
---@param depth integer
---@return string
local function form_of(of, space, run, depth)
    local json, name = of.json, of.name
    if name then
        local own = name:sub(1, -#of.short - 1)
        -- The decoder drops one leading dot.
        name = (own == "" and space ~= "" or own:find("^%.")) and "." .. name
            or own == space and not of.hides_primitive and of.short or name
        space = own
        if run.defined[of.name] then
            return tm.json.encode(name)
        end
        run.defined[of.name] = true
    end
    if not json then
        return '"' .. of.kind .. '"'
    elseif depth == DEPTH_MAX and SHAPES[of.kind] then
        errors.invalid(run.line_of(json), "the types nest more than %d levels deep: flatten the schema", DEPTH_MAX)
    end
    local list = {}
    for i, member in ipairs(of.fields or of.branches or { of.item }) do
        local inner = form_of(member.type or member, space, run, depth + 1)
        list[i] = of.fields and '{"name":"' .. member.json.name .. '","type":' .. inner .. "}" or inner
    end
    if SHAPES[of.kind] then
        return SHAPES[of.kind]:format(table.concat(list, ","), name and tm.json.encode(name))
    end
    return json_text.canonical({
        type = of.kind, name = name, scale = of.scale, precision = of.scale and json.precision,
        symbols = of.kind == "enum" and json.symbols or nil, size = of.kind == "fixed" and json.size or nil,
        logicalType = (of.scale or json.logicalType == "uuid") and json.logicalType or nil,
    })
end

---@param text string
---@param imports registry.Import[]
---@return avro.Parsed
function avro.parse(text, imports)
    local named = {}
    for _, import in ipairs(imports) do
        for name, new in next, (import.schema --[[@as avro.Parsed]]).named do
            local old = named[name] or new
            if old ~= new and json_text.canonical(old.json) ~= json_text.canonical(new.json) then
                errors.invalid(nil, 'reference "%s" and an earlier one define "%s" differently: refer to versions '
                    .. "that agree", import.name, name)
            end
            named[name] = old
        end
    end
    local given, line_of, clean = json_text.parse(json_text.without_comments(text))
    local root, json, flaws = parse(given, line_of, named)
    -- References and older versions need neither text, and writing them takes as long as parsing.
    return setmetatable({ root = root, named = named, flaws = flaws, text = clean }, { __index = function(_, key)
        return key == "identity" and json_text.canonical(json)
            or key == "form" and form_of(root, "", { defined = {}, line_of = line_of }, 1) or nil
    end })
end

---@param schema avro.Parsed
---@param normalizes boolean?
---@return integer[]
function avro.similar(schema, normalizes)
    local form = normalizes and schema.form
    return form and store.forms(#form, #form, form) or {}
end

---@param a avro.Parsed
---@param b avro.Parsed
---@return boolean
function avro.equals(a, b)
    return avro.inline(a) == avro.inline(b)
end

return avro

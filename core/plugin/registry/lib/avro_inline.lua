-- Writes an Avro schema with the definitions of its references, each at its first use. Unlike the form, this text
-- keeps docs, defaults and all other attributes.
local json_text = require("lib.json_text")

-- The member that holds the inner types of each kind of definition.
local INNER = { record = "fields", error = "fields", array = "items", map = "values" }

---@class avro.Inliner
---@field named table<string, avro.Type>
---@field is_defined table<avro.Type, boolean>

---@type fun(run: avro.Inliner, json: any, in_namespace: boolean, is_field?: boolean): string
local function write(run, json, in_namespace, is_field)
    local parts, shape = {}, json_text.kind(json)
    if shape == "array" then
        for i, item in ipairs(json) do
            parts[i] = write(run, item, in_namespace, is_field)
        end
        return "[" .. table.concat(parts, ",") .. "]"
    end
    local named = run.named[json]
    if shape == "object" and not is_field then
        local own = run.named[json.name]
        named = own and own.json.type == json.type and own or run.named[json.type]
    end
    if named and not run.is_defined[named] then
        parts[1] = in_namespace and named.name == named.short and '"namespace":""' or nil
        run.is_defined[named], json, in_namespace = true, named.json, named.name ~= named.short
    elseif named or shape == "string" then
        return tm.json.encode(named and named.name or json)
    end
    local inner = is_field and "type" or INNER[json.type]
    for key, value in next, json do
        parts[#parts + 1] = tm.json.encode(key) .. ":"
            .. (key == inner and write(run, value, in_namespace, key == "fields") or json_text.canonical(json, key))
    end
    table.sort(parts)
    return "{" .. table.concat(parts, ",") .. "}"
end

---@param schema avro.Parsed
---@return string
return function(schema)
    local json = schema.root.json
    return json and write({ named = schema.named, is_defined = {} }, json, false) or schema.identity
end

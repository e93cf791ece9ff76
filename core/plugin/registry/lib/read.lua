-- The routes that read subjects, versions and schemas.
local errors = require("lib.errors")
local formats = require("lib.formats")
local store = require("store")
local versions = require("lib.versions")

local read = {}

local LIST_BYTES_MAX = 12 << 20

---A schema as the API shows it, with its version if one is given.
---@param request registry.Request
---@param version registry.Version?
---@param schema registry.Schema? that of the version, unless it is given
---@return table
function read.show(request, version, schema)
    schema = schema or assert(version and store.schema(version.id))
    local render = not request.flags.original and formats(schema.type).render
    local shown = {
        schema = render and render(schema.text, schema.form, request.query.format == "serialized") or schema.text,
        schemaType = schema.type ~= "AVRO" and schema.type or nil,
        references = schema.references and tm.json.decode(schema.references),
    }
    for name, value in pairs(version or {}) do
        shown[name] = value
    end
    return shown
end

---The values of one field in a list that is sorted by it, each once.
---@param list registry.Version[]
---@param field string
---@param with_deleted boolean?
---@return any[]
local function distinct(list, field, with_deleted)
    local values = {}
    for _, version in ipairs(list) do
        if (with_deleted or not version.deleted) and values[#values] ~= version[field] then
            values[#values + 1] = version[field]
        end
    end
    return values
end

---@param request registry.Request
---@return string[]
function read.subjects(request)
    -- ":*:" stands for all contexts, and there is only one.
    local prefix = (request.query.subjectPrefix or ""):gsub("^:%*:", "")
    local names = {}
    for _, name in ipairs(store.subjects(prefix)) do
        names[#names + 1] = versions.latest(name, request.flags.deleted) and name or nil
    end
    return names
end

---@param request registry.Request
---@return integer[]
function read.numbers(request)
    versions.need_subject(request.subject, request.flags.deleted)
    return distinct(versions.all(request.subject, true), "version", request.flags.deleted)
end

---@param request registry.Request
---@return table
function read.version(request)
    return read.show(request, versions.need(request, request.flags.deleted))
end

---@param request registry.Request
---@return integer[] ids
function read.referrers(request)
    local version = versions.need(request, true)
    return distinct(versions.referrers(version.subject)[version.version] or {}, "id", request.flags.deleted)
end

---@param request registry.Request
---@return string
function read.schemas(request)
    local skip = versions.number(request.query.offset) or 0
    local limit = versions.number(request.query.limit)
    local with_deleted = request.flags.deleted
    local list, bytes = {}, 0
    for _, name in ipairs(read.subjects(request)) do
        for _, version in ipairs(request.flags.latestOnly and { versions.latest(name, with_deleted) }
            or versions.all(name, with_deleted)) do
            skip = skip - 1
            if skip < 0 then
                list[#list + 1] = tm.json.encode(read.show(request, version))
                bytes = bytes + #list[#list]
            end
            if bytes > LIST_BYTES_MAX then
                errors.raise(42209, "the list has more than %d MiB: ask for less, with subjectPrefix, offset and limit",
                    LIST_BYTES_MAX >> 20)
            elseif #list == limit then
                goto done
            end
        end
    end
    ::done::
    return "[" .. table.concat(list, ",") .. "]"
end

---@param request registry.Request
---@return registry.Schema
local function need_schema(request)
    local schema = store.schema(versions.number(request.number) or 0)
    return schema and schema.text and schema
        or errors.raise(40403, "schema %s %s", request.number, schema and "was deleted permanently" or "does not exist")
end

---@param request registry.Request
---@return table
function read.schema(request)
    local schema = need_schema(request)
    request.is_final = true
    return read.show(request, nil, schema)
end

---@param request registry.Request
---@return string[]
function read.subjects_of_id(request)
    return distinct(store.uses(need_schema(request).id), "subject", request.flags.deleted)
end

---@param request registry.Request
---@return table[]
function read.versions_of_id(request)
    local list = {}
    for _, use in ipairs(store.uses(need_schema(request).id)) do
        if request.flags.deleted or not use.deleted then
            list[#list + 1] = { subject = use.subject, version = use.version }
        end
    end
    return list
end

return read

-- The routes that read subjects, versions and schemas.
local candidate = require("lib.candidate")
local errors = require("lib.errors")
local formats = require("lib.formats")
local store = require("store")
local versions = require("lib.versions")

local read = {}

local LIST_BYTES_MAX = 12 << 20

---@param schema registry.Schema
---@param style string? the parameter `format`
---@return string
local function text_of(schema, style)
    local format = assert(formats(schema.type))
    if style == "resolved" and schema.references and format.inline then
        return format.inline(candidate.parse_stored(schema))
    end
    return format.render and format.render(schema.text, schema.form, style) or assert(schema.text)
end

---The guid that never changes. registry_find_guid() in metadata/model/registry_core.h reads it.
---@param schema registry.Schema
---@return string
local function guid_of(schema)
    local a, b, c, d, e = schema.fingerprint:match("^(........)(....)(....)(....)(....)")
    return ("%s-%s-%s-%s-%s%08x"):format(a, b, c, d, e, schema.id)
end

---A schema as the API shows it, with its version if one is given.
---@param request registry.Request
---@param version registry.Version?
---@param schema registry.Schema? that of the version, unless it is given
---@return table
function read.show(request, version, schema)
    schema = schema or assert(version and store.schema(version.id))
    local shown = {
        schema = request.flags.original and schema.text or text_of(schema, request.query.format),
        guid = guid_of(schema),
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

---The part of a list that `offset` and `limit` select. Values below 1 are ignored.
---@generic T
---@param request registry.Request
---@param list T[]
---@return T[]
local function page(request, list)
    local function count(text)
        local number = tonumber(text and text:match("^%d+$") or "") or 0
        return number > 0 and math.min(number, #list)
    end
    local offset, limit = count(request.query.offset) or 0, count(request.query.limit) or #list
    return table.move(list, offset + 1, math.min(offset + limit, #list), 1, {})
end

---Whether `deleted` and `deletedOnly` select an item.
---@param request registry.Request
---@param is_deleted boolean?
---@return boolean?
local function is_listed(request, is_deleted)
    if request.flags.deletedOnly then
        return is_deleted
    end
    return request.flags.deleted or not is_deleted
end

---The subjects that `subjectPrefix` selects, also those without versions.
---@param request registry.Request
---@return string[]
local function with_prefix(request)
    -- ":*:" stands for all contexts, and ":.:" for the default context. There is no other.
    return store.subjects(((request.query.subjectPrefix or ""):gsub("^:[*.]:", "")))
end

---@param request registry.Request
---@return string[]
function read.subjects(request)
    local names = {}
    for _, name in ipairs(with_prefix(request)) do
        local latest = versions.latest(name) or versions.latest(name, true)
        names[#names + 1] = latest and is_listed(request, latest.deleted) and name or nil
    end
    return page(request, names)
end

---@param request registry.Request
---@return integer[]
function read.numbers(request)
    local numbers = {}
    versions.need_subject(request.subject, is_listed(request, true))
    for _, version in ipairs(versions.all(request.subject, true)) do
        numbers[#numbers + 1] = is_listed(request, version.deleted) and version.version or nil
    end
    return page(request, numbers)
end

---@param request registry.Request
---@return table
function read.version(request)
    return read.show(request, versions.need(request, request.flags.deleted))
end

---@param request registry.Request
---@return integer[] ids
function read.referrers(request)
    local version = versions.names_latest(request) and versions.latest(request.subject, request.flags.deleted)
        or versions.need(request, true)
    local users = versions.referrers(version.subject)[version.version] or {}
    return page(request, distinct(users, "id", request.flags.deleted))
end

---@param request registry.Request
---@return string
function read.schemas(request)
    if (request.query.ruleType or "") ~= "" then
        return "[]" -- no schema has rules
    end
    local with_deleted = request.flags.deleted
    local all, list, bytes = {}, {}, 0
    for _, name in ipairs(with_prefix(request)) do
        local found = request.flags.latestOnly and { versions.latest(name, with_deleted) }
            or versions.all(name, with_deleted)
        table.move(found, 1, #found, #all + 1, all)
    end
    for i, version in ipairs(page(request, all)) do
        list[i] = tm.json.encode(read.show(request, version))
        bytes = bytes + #list[i]
        if bytes > LIST_BYTES_MAX then
            errors.raise(42209, "the list has more than %d MiB: ask for less, with subjectPrefix, offset and limit",
                LIST_BYTES_MAX >> 20)
        end
    end
    return "[" .. table.concat(list, ",") .. "]"
end

---@param request registry.Request
---@return registry.Schema
local function need_schema(request)
    local schema = store.schema(versions.number(request.number) or 0)
    return schema and schema.text and schema
        or errors.raise(40403, "schema %s %s", request.number,
            schema and "was deleted permanently: register the same schema again to restore it" or "does not exist")
end

---@param request registry.Request
---@return table
function read.schema(request)
    local shown = read.show(request, nil, need_schema(request))
    shown.maxId = request.flags.fetchMaxId and store.last_id() or nil
    request.is_final = true
    return shown
end

---@param request registry.Request
---@return table
function read.guid(request)
    local digits = request.number:gsub("%-", "")
    local id = #digits == 32 and not digits:find("%X") and store.id_of_guid((assert(tm.hex.decode(digits))))
        or errors.raise(40403, "no schema has the guid %s: read this record with the registry that its producer used",
            request.number)
    request.is_final = true
    return read.show(request, nil, store.schema(id))
end

---@param request registry.Request
---@return string[]
function read.subjects_of_id(request)
    return page(request, distinct(store.uses(need_schema(request).id), "subject", request.flags.deleted))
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
    return page(request, list)
end

return read

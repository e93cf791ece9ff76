-- The schema in the body of a request: reads it with its references, and compares it with stored versions.
local errors = require("lib.errors")
local formats = require("lib.formats")
local store = require("store")
local versions = require("lib.versions")

---@class registry.Reference
---@field name string
---@field subject string
---@field version integer

---@class registry.Reading
---@field parsed? registry.Parsed
---@field imported table<integer, registry.Parsed> the referenced and similar schemas that are parsed so far, by id
---@field bytes integer of its text and theirs

---@class registry.Candidate: registry.Schema, registry.Reading
---@field parsed registry.Parsed

local candidate = {}

local PROBLEMS_MAX = 50
-- To bound its time, a search for an equal schema gives up after this many others, or this many bytes of their forms.
local SEARCH_SCHEMAS_MAX, SEARCH_BYTES_MAX = 32, 64 << 10
-- It skips a larger form, because parsing that too could take all the time of the request.
local SEARCH_FORM_BYTES_MAX = 192 << 10

---Finds the versions that the body's references name.
---@param given any
---@param kind string
---@param with_deleted boolean?
---@return registry.Reference[] references, string identity
local function read_references(given, kind, with_deleted)
    local references, identities, seen = {}, {}, {}
    local shape = "\"references\" must be a list of objects with \"name\", \"subject\" and \"version\""
    if type(given) ~= "table" or (next(given) and not given[1]) then
        errors.invalid(nil, shape)
    end
    for i, one in ipairs(given) do
        if type(one) ~= "table" or type(one.name) ~= "string" or type(one.subject) ~= "string"
            or not (one.version == -1 or versions.number(one.version)) then
            errors.invalid(nil, shape)
        end
        one.subject = versions.unqualify(one.subject)
        local number = versions.number(one.version)
        local version = number and versions.find(one.subject, number) or not number and versions.latest(one.subject)
        if not version or (version.deleted and not with_deleted) then
            version = errors.invalid(nil, "reference \"%s\": subject \"%s\" has no version%s; register that first",
                one.name, one.subject, number and " " .. number or "")
        end
        local schema = assert(store.schema(version.id))
        if schema.type ~= kind then
            errors.invalid(nil, "reference \"%s\" is %s, but the schema is %s", one.name, schema.type, kind)
        elseif seen[one.name] then
            errors.invalid(nil, "reference \"%s\" is given twice: remove one", one.name)
        end
        seen[one.name] = true
        references[i] = { name = one.name, subject = one.subject, version = version.version }
        -- Clients register an import under a subject of their own choice, so only its content counts.
        identities[i] = tm.json.encode(one.name) .. schema.fingerprint
    end
    table.sort(identities)
    return references, table.concat(identities)
end

---@param new registry.Reading keeps the referenced schemas
---@param schema registry.Schema
---@return registry.Parsed
local function parse(new, schema)
    local imports = {}
    new.bytes = new.bytes + #schema.text + #(schema.references or "")
    if not new.parsed and new.bytes > store.SCHEMA_BYTES_MAX then
        errors.raise(42209, "the schema and its references have more than %d MiB: remove docs or unused types",
            store.SCHEMA_BYTES_MAX >> 20)
    end
    for i, reference in ipairs(tm.json.decode(schema.references or "[]")) do
        local id = versions.find(reference.subject, reference.version).id
        new.imported[id] = new.imported[id] or parse(new, assert(store.schema(id)))
        imports[i] = { name = reference.name, schema = new.imported[id] }
    end
    return formats(schema.type).parse(schema.text, imports)
end

---@param body table
---@param with_deleted boolean? its references may be softly deleted
---@return registry.Candidate new without an id
function candidate.read(body, with_deleted)
    local kind = body.schemaType ~= "" and body.schemaType or "AVRO"
    if not formats(kind) then
        errors.invalid(nil, "\"schemaType\" must be AVRO, PROTOBUF or JSON")
    elseif type(body.schema) ~= "string" then
        errors.invalid(nil, "the body needs \"schema\", a string with the schema's text: `jq -Rs '{schema: .}' FILE` "
            .. "makes such a body")
    end
    local references, identity = read_references(body.references or {}, kind, with_deleted)
    local new = { type = kind, text = body.schema:gsub("^\u{FEFF}", ""), imported = {}, bytes = 0 }
    new.references = references[1] and tm.json.encode(references)
    new.parsed = parse(new, new)
    new.text, new.form = new.parsed.text or new.text, new.parsed.form
    new.fingerprint = tm.hex.encode(tm.hash.sha256(table.concat({ kind, identity, new.parsed.identity }, "\n")))
    return new
end

---@param schema registry.Schema
---@return registry.Parsed
function candidate.parse_stored(schema)
    return parse({ imported = {}, bytes = 0 }, schema)
end

---@param new registry.Candidate
---@param old registry.Schema an equal schema
---@return boolean is_moved, string? confusion see `registry.Format`
function candidate.compare_indexes(new, old)
    local compare = assert(formats(new.type)).compare_indexes
    if compare then
        return compare(new.parsed, assert(old.form))
    end
    return false, nil
end

---"normalize": see `registry.Format`. "look-up" also accepts moved indexes, unless a record could be misread: the
---client cannot get an id of its own, and records of top-level types are not affected.
---@alias registry.Leeway "normalize"|"look-up"

---Finds the newest stored schema that is equal, but has another fingerprint.
---@param new registry.Candidate
---@param choose fun(id: integer): any returns nil or false to skip a schema
---@param leeway registry.Leeway?
---@return any # the result of `choose`
function candidate.find_equal(new, choose, leeway)
    local format, bytes, normalizes = assert(formats(new.type)), 0, leeway ~= nil
    local ids = format.similar and format.similar(new.parsed, normalizes) or {}
    for i = #ids, 1, -1 do
        local chosen = bytes < SEARCH_BYTES_MAX and choose(ids[i])
        local old = chosen and store.schema(ids[i])
        if old and #old.form <= SEARCH_FORM_BYTES_MAX then
            new.imported[old.id] = new.imported[old.id] or parse(new, old)
            if format.equals(new.parsed, new.imported[old.id], normalizes) then
                local is_moved, confusion = candidate.compare_indexes(new, old)
                if not is_moved or leeway == "look-up" and not confusion then
                    return chosen
                end
            end
            bytes = bytes + math.max(#old.form, SEARCH_BYTES_MAX // SEARCH_SCHEMAS_MAX)
        end
    end
    return nil
end

---Refuses a flaw, unless the schema is stored already or the subject's latest version has that flaw too.
---@param new registry.Candidate
---@param subject string
function candidate.check_flaws(new, subject)
    local flaws, is_inherited = new.parsed.flaws or {}, {}
    if not flaws[1] or store.ids(new.fingerprint)[1] then
        return
    end
    local latest = versions.latest(subject)
    for _, flaw in ipairs(latest and parse(new, assert(store.schema(latest.id))).flaws or {}) do
        is_inherited[flaw.key] = true
    end
    for _, flaw in ipairs(flaws) do
        if not is_inherited[flaw.key] then
            errors.flawed(flaw)
        end
    end
end

---Lists why the schema cannot follow one version.
---@param new registry.Candidate
---@param version registry.Version
---@param level string
---@return string[]
function candidate.problems_with(new, version, level)
    local old, found = assert(store.schema(version.id)), {}
    if level == "NONE" or old.fingerprint == new.fingerprint then
        return found
    elseif old.type ~= new.type then
        return { ("version %d is %s, not %s: use another subject"):format(version.version, old.type, new.type) }
    end
    local problems, parsed = formats(new.type).problems, new.imported[old.id] or parse(new, old)
    for _, problem in ipairs(level:find("^FORWARD") and {} or problems(new.parsed, parsed, true)) do
        found[#found + 1] = ("it cannot read records of version %d: %s"):format(version.version, problem)
    end
    for _, problem in ipairs(level:find("^BACKWARD") and {} or problems(parsed, new.parsed, false)) do
        found[#found + 1] = ("version %d cannot read its records: %s"):format(version.version, problem)
    end
    if #found > PROBLEMS_MAX then
        found[PROBLEMS_MAX + 1] = ("and %d more"):format(#found - PROBLEMS_MAX)
    end
    return { table.unpack(found, 1, math.min(#found, PROBLEMS_MAX + 1)) }
end

---Lists why the schema cannot be the subject's next version.
---@param new registry.Candidate
---@param subject string
---@param level string
---@return string[] problems those with the newest version that has any
function candidate.problems(new, subject, level)
    for version in versions.each(subject) do
        local found = candidate.problems_with(new, version, level)
        if found[1] or not level:find("TRANSITIVE") then
            return found
        end
    end
    return {}
end

return candidate

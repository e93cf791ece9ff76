-- The routes that look up, test and register a schema.
local candidate = require("lib.candidate")
local errors = require("lib.errors")
local read = require("lib.read")
local settings = require("lib.settings")
local store = require("store")
local versions = require("lib.versions")

local register = {}

local IMPORT_FIRST = "import into a cluster before producers register schemas there"

---Reads a schema that is not being imported.
---@param request registry.Request
---@return registry.Candidate
local function read_strictly(request)
    local new = candidate.read(request.body)
    candidate.check_flaws(new, request.subject)
    return new
end

---The subject's version with one of the ids. A live version is preferred.
---@param ids integer[]
---@param subject string
---@param with_deleted boolean?
---@return registry.Version?
local function find_use(ids, subject, with_deleted)
    local live, deleted
    for _, id in ipairs(ids) do
        for _, use in ipairs(store.uses(id, subject)) do
            if use.deleted then
                deleted = use
            elseif not live or use.version > live.version then
                live = use
            end
        end
    end
    return live or with_deleted and deleted or nil
end

---@param new registry.Candidate
---@param subject string
---@param with_deleted boolean?
---@param leeway registry.Leeway?
---@return registry.Version?
local function find_version(new, subject, with_deleted, leeway)
    local function choose(id)
        return find_use({ id }, subject, with_deleted)
    end
    return find_use(store.ids(new.fingerprint), subject, with_deleted) or candidate.find_equal(new, choose)
        or leeway and candidate.find_equal(new, choose, leeway) or nil
end

---Shows the version that a schema gets. One fingerprint covers all positions of maps, so this may need a warning.
---@param request registry.Request
---@param new registry.Candidate
---@param version registry.Version
---@param schema registry.Schema? that of the version, which may not be stored yet
---@return table
local function show_match(request, new, version, schema)
    schema = schema or assert(store.schema(version.id))
    local _, confusion = candidate.compare_indexes(new, schema)
    if confusion and not request.is_declared then
        tm.log.warn("a client of subject \"%s\" counts maps differently than schema id %d, so its %s: declare a "
            .. "record's type at the top level", request.subject, version.id, confusion)
    end
    return read.show(request, version, schema)
end

---A client's look-up always normalizes, because an imported schema has the spelling of its old registry.
---@param request registry.Request
---@return table
function register.look_up(request)
    versions.need_subject(request.subject, request.flags.deleted)
    local new = candidate.read(request.body, true)
    local version = find_version(new, request.subject, request.flags.deleted,
        not request.is_declared and "look-up" or nil)
        or errors.raise(40403, "subject \"%s\" has no version with this schema: register it first", request.subject)
    return show_match(request, new, version)
end

---@param request registry.Request
---@return table
function register.test(request)
    local is_read, new = pcall(read_strictly, request)
    if not is_read then
        local failure = new --[[@as registry.Error]]
        if request.flags.verbose and not request.is_declared and failure.error_code == 42201 then
            return { is_compatible = false, messages = { errors.printable(failure.message) } }
        end
        error(failure, 0)
    end
    local level = settings.level(request.subject)
    local is_first = versions.names_latest(request) and not versions.latest(request.subject)
    local problems = request.number and not is_first and candidate.problems_with(new, versions.need(request), level)
        or candidate.problems(new, request.subject, level)
    return {
        is_compatible = #problems == 0,
        warning = request.is_declared and new.parsed.warning or nil,
        messages = request.flags.verbose and (problems[1] and problems or tm.json.array()) or nil,
    }
end

---@param subject string
---@return integer
local function next_number(subject)
    local latest = versions.latest(subject, true)
    return versions.number(latest and latest.version + 1 or 1)
        or errors.raise(42202, "subject \"%s\" has used up its version numbers: use another subject", subject)
end

---Whether a stored schema can serve a new version: neither it nor one of its references is deleted.
---@param schema registry.Schema
---@return boolean
local function is_usable(schema)
    for _, reference in ipairs(tm.json.decode(schema.references or "[]")) do
        if versions.find(reference.subject, reference.version).deleted then
            return false
        end
    end
    return schema.text ~= nil
end

---Stores a version, and its schema if that is new.
---@param request registry.Request
---@param new registry.Candidate
---@param version registry.Version
---@return table
local function store_version(request, new, version)
    if request.has_metadata then
        errors.unsupported("metadata")
    end
    local stored = store.schema(version.id)
    local schema = stored and is_usable(stored) and stored or new
    new.id = version.id
    if not request.flags.dryRun then
        if schema == new then
            store.put_schema(new)
        end
        store.put_version(version)
        store.put_subject(store.subject(version.subject))
    end
    local shown = show_match(request, new, version, schema)
    shown.warning = request.is_declared and new.parsed.warning or nil
    return shown
end

---Refuses an id that another schema has, and a version number that has another id.
---@param subject string
---@param id integer
---@param number integer?
---@param fingerprint string? of the schema that may have the id already
local function check_conflicts(subject, id, number, fingerprint)
    local stored, version = store.schema(id), number and versions.find(subject, number)
    if stored and stored.fingerprint ~= fingerprint then
        errors.raise(42205, "id %d belongs to another schema here, and an id never changes its meaning: %s", id,
            IMPORT_FIRST)
    elseif version and version.id ~= id then
        errors.raise(42205, "version %d of \"%s\" has the id %d here, not %d: %s", number, subject, version.id, id,
            IMPORT_FIRST)
    end
end

---Registers with the id, and perhaps the version, of another registry. That one has checked compatibility.
---@param request registry.Request
---@param id integer
---@param number integer?
---@return table
local function import(request, id, number)
    local subject, new = request.subject, candidate.read(request.body, true)
    check_conflicts(subject, id, number, new.fingerprint)
    local version = number and versions.find(subject, number) or not number and find_version(new, subject)
    if version and version.id == id then
        return read.show(request, version)
    end
    store.need("alter", store.DEFAULTS) -- all subjects share the ids
    if settings.mode(subject) ~= "IMPORT" and not request.is_declared then
        errors.raise(42205, "only the mode IMPORT lets a registration choose its id: leave \"id\" out, or use "
            .. "`tidemark schema import`")
    end
    return store_version(request, new, { subject = subject, version = number or next_number(subject), id = id })
end

---Clients send 0 or -1 for a number that they leave to the registry.
---@param body table
---@param name "id"|"version"
---@return integer?
local function chosen(body, name)
    if body[name] == nil or body[name] == 0 or body[name] == -1 then
        return nil
    end
    return versions.number(body[name])
        or errors.raise(42202, "\"%s\" must be a number from 1 to %d", name, store.NUMBER_END - 1)
end

---Chooses an id after an import or a skip has reached the highest one. Ids that the registry has lost lie in short
---runs, so a hash is very unlikely to hit one.
---@param fingerprint string
---@return integer
local function scattered_id(fingerprint)
    local half, hash = store.NUMBER_END // 2, tonumber(fingerprint:sub(1, 12), 16)
    while store.schema(half + hash % half) do
        hash = hash + 1000003
    end
    return half + hash % half
end

---@param request registry.Request
---@return table
function register.add(request)
    local subject, id, number = request.subject, chosen(request.body, "id"), chosen(request.body, "version")
    if subject == store.DEFAULTS then
        errors.raise(42208, "\"%s\" stands for the defaults: choose another subject", subject)
    elseif id then
        return import(request, id, number)
    end
    local new = read_strictly(request)
    local is_look_up = settings.mode(subject) == "READONLY" and not request.is_declared
    local normalizes = request.flags.normalize or settings.normalizes(subject) and not request.is_declared
    local version = find_version(new, subject, false, is_look_up and "look-up" or normalizes and "normalize" or nil)
    if version then
        return show_match(request, new, version)
    end
    settings.permit(request, "write")
    if settings.mode(subject) == "IMPORT" then
        errors.raise(42205, "subject \"%s\" has the mode IMPORT: give an \"id\", or set the mode READWRITE", subject)
    elseif number and number ~= next_number(subject) then
        errors.raise(42202, "the next version of \"%s\" is %d: leave \"version\" out", subject, next_number(subject))
    end
    local level = settings.level(subject)
    local problems = candidate.problems(new, subject, level)
    if problems[1] then
        errors.raise(40901, "the schema is incompatible with subject \"%s\" at level %s:\n%s", subject, level,
            table.concat(problems, "\n"))
    end
    id = store.ids(new.fingerprint)[1]
        or candidate.find_equal(new, function(other) return is_usable(assert(store.schema(other))) and other end)
        or versions.number(store.last_id() + 1) or scattered_id(new.fingerprint)
    return store_version(request, new, { subject = subject, version = next_number(subject), id = id })
end

---Refuses an id or a version that is in use. An import asks this before it copies anything.
---@param request registry.Request
---@return table
function register.check_free(request)
    local id = versions.number(request.number) or errors.raise(42202, "\"%s\" is not an id", request.number)
    check_conflicts(request.subject, id, versions.number(request.query.version))
    return { id = id }
end

---Keeps the ids up to the given one for an import.
---@param request registry.Request
---@return table
function register.reserve(request)
    local id = versions.number(request.number) or errors.raise(42202, "\"%s\" is not an id", request.number)
    store.need("alter", store.DEFAULTS)
    if id > store.last_id() then
        store.reserve(id)
    end
    return { id = math.max(id, store.last_id()) }
end

return register

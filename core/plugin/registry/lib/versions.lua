-- Finds the versions of a subject.
local errors = require("lib.errors")
local store = require("store")

local versions = {}

---An id or a version, from a path or a body. Returns nil for any other value.
---@param value any
---@return integer?
function versions.number(value)
    local number = type(value) == "string" and value:find("^%d+$") and tonumber(value) or value
    return math.type(number) == "integer" and number >= 1 and number < store.NUMBER_END and number or nil
end

---Removes ":.:", the default context, unless a stored subject has it in its name. Alone, it names the defaults.
---@param subject string
---@return string
function versions.unqualify(subject)
    local rest = subject:match("^:%.:(.*)")
    if not rest or store.subjects(subject)[1] == subject then
        return subject
    end
    return rest == "" and store.DEFAULTS or rest
end

---Iterates from the newest version to the oldest.
---@param subject string
---@param with_deleted boolean?
---@return fun(): registry.Version?
function versions.each(subject, with_deleted)
    local below = store.NUMBER_END
    return function()
        local version
        repeat
            version = store.version_below(subject, below)
            below = version and version.version or 0
        until not version or with_deleted or not version.deleted
        return version
    end
end

---@param subject string
---@param with_deleted boolean?
---@return registry.Version?
function versions.latest(subject, with_deleted)
    return versions.each(subject, with_deleted)()
end

---@param subject string
---@param with_deleted boolean?
---@return registry.Version[] list the oldest first
function versions.all(subject, with_deleted)
    local list = {}
    for version in versions.each(subject, with_deleted) do
        list[#list + 1] = version
    end
    table.sort(list, function(a, b) return a.version < b.version end)
    return list
end

---Also finds a softly deleted version.
---@param subject string
---@param number integer
---@return registry.Version?
function versions.find(subject, number)
    local version = store.version_below(subject, number + 1)
    return version and version.version == number and version or nil
end

---Returns the latest version, or raises.
---@param subject string
---@param with_deleted boolean?
---@return registry.Version
function versions.need_subject(subject, with_deleted)
    return versions.latest(subject, with_deleted) or errors.raise(40401, "subject \"%s\" does not exist", subject)
end

---@param request registry.Request
---@return boolean
function versions.names_latest(request)
    return request.number == "latest" or request.number == "-1"
end

---Returns the version that the path names, or raises.
---@param request registry.Request
---@param with_deleted boolean?
---@return registry.Version
function versions.need(request, with_deleted)
    if versions.names_latest(request) then
        return versions.need_subject(request.subject, with_deleted)
    end
    local number = versions.number(request.number)
        or errors.raise(42202, "\"%s\" is not a version: give a number from 1, or \"latest\"", request.number)
    local latest = versions.need_subject(request.subject, with_deleted)
    local version = versions.find(request.subject, number)
    return version and (with_deleted or not version.deleted) and version
        or errors.raise(40402, "subject \"%s\" has no version %d; its latest is %d", request.subject, number,
            latest.version)
end

---The versions that refer to each version of a subject, softly deleted ones too.
---@param subject string
---@return table<integer, registry.Version[]>
function versions.referrers(subject)
    local found = {}
    for _, id in ipairs(store.referrers(tm.json.encode(subject))) do
        for _, reference in ipairs(tm.json.decode(store.schema(id).references)) do
            if reference.subject == subject then
                found[reference.version] = found[reference.version] or {}
                for _, use in ipairs(store.uses(id)) do
                    table.insert(found[reference.version], use)
                end
            end
        end
    end
    return found
end

return versions

-- The routes that delete versions: first softly, then permanently.
local errors = require("lib.errors")
local settings = require("lib.settings")
local store = require("store")
local versions = require("lib.versions")

local delete = {}

---Deletes versions of the request's subject, unless a version that stays refers to one of them.
---@param request registry.Request
---@param list registry.Version[]
local function delete_versions(request, list)
    local is_permanent = request.flags.permanent
    local referrers = versions.referrers(request.subject)
    local goes, uses_left = {}, {}
    for _, version in ipairs(list) do
        goes[version.version] = true
    end
    for _, version in ipairs(list) do
        for _, user in ipairs(referrers[version.version] or {}) do
            if (is_permanent or not user.deleted) and not (user.subject == request.subject and goes[user.version]) then
                errors.raise(42206, "version %d of \"%s\" refers to version %d of \"%s\": delete the former first",
                    user.version, user.subject, version.version, version.subject)
            end
        end
        version.deleted, version.removed = true, is_permanent
        store.put_version(version)
        uses_left[version.id] = (uses_left[version.id] or #store.uses(version.id)) - 1
        if is_permanent and uses_left[version.id] == 0 then
            local schema = assert(store.schema(version.id))
            store.put_schema({ id = schema.id, type = schema.type, fingerprint = schema.fingerprint })
        end
    end
end

---Also deletes the subject's settings.
---@param request registry.Request
---@return integer[]
function delete.subject(request)
    local name, is_permanent = request.subject, request.flags.permanent
    settings.permit(request, "delete")
    versions.need_subject(name, true)
    if is_permanent and versions.latest(name) then
        errors.raise(40405, "subject \"%s\" has live versions: first delete it without permanent=true", name)
    elseif not is_permanent and not versions.latest(name) then
        errors.raise(40404, "subject \"%s\" is deleted already; permanent=true also removes its schemas", name)
    end
    local list, numbers = versions.all(name, is_permanent), {}
    delete_versions(request, list)
    store.put_subject({ name = name, removed = is_permanent })
    for i, version in ipairs(list) do
        numbers[i] = version.version
    end
    return numbers
end

---@param request registry.Request
---@return integer
function delete.version(request)
    local name, is_permanent = request.subject, request.flags.permanent
    settings.permit(request, "delete")
    local version = versions.need(request, is_permanent or versions.number(request.number) ~= nil)
    if is_permanent and not version.deleted then
        errors.raise(40407, "version %d of \"%s\" is live: first delete it without permanent=true",
            version.version, name)
    elseif not is_permanent and version.deleted then
        errors.raise(40406, "version %d of \"%s\" is deleted already; permanent=true also removes its schema",
            version.version, name)
    end
    delete_versions(request, { version })
    if is_permanent and not settings.has_any(store.subject(name)) and #versions.all(name, true) == 1 then
        store.put_subject({ name = name, removed = true })
    end
    return version.version
end

return delete

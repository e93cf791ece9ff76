-- The settings of a subject, and their routes.
local errors = require("lib.errors")
local store = require("store")
local versions = require("lib.versions")

local settings = {}

---@class registry.Setting
---@field key string in a stored subject, and in a PUT
---@field shown string its name in the answer to a GET
---@field values string[] the default first
---@field unset integer the error of a GET
---@field invalid integer the error of a PUT

---@type registry.Setting
local LEVEL = { key = "compatibility", shown = "compatibilityLevel", unset = 40408, invalid = 42203,
    values = { "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE" } }
---@type registry.Setting
local MODE = { key = "mode", shown = "mode", unset = 40409, invalid = 42204,
    values = { "READWRITE", "READONLY", "IMPORT" } }
-- The other members of Confluent's config that need no error. Only `normalize` is stored.
local OPTIONS = { normalize = true, validateFields = true, validateNewSchemas = true, validateRules = true,
    compatibilityPolicy = true }
local BOOLEANS = { ["true"] = true, ["false"] = false }

---@param setting registry.Setting
---@param subject string
---@return string
local function in_effect(setting, subject)
    return store.subject(subject)[setting.key] or store.subject(store.DEFAULTS)[setting.key] or setting.values[1]
end

---@param subject string
---@return string
function settings.level(subject)
    return in_effect(LEVEL, subject)
end

---@param subject string
---@return string
function settings.mode(subject)
    return in_effect(MODE, subject)
end

---@param subject string
---@return boolean?
function settings.normalizes(subject)
    return BOOLEANS[store.subject(subject).normalize or store.subject(store.DEFAULTS).normalize]
end

---@param subject registry.Subject
---@return boolean
function settings.has_any(subject)
    return (subject.compatibility or subject.mode or subject.normalize) ~= nil
end

---Notes the right for a change of the request's subject, and raises if the mode forbids the change.
---@param request registry.Request
---@param right "write"|"alter"|"delete"
function settings.permit(request, right)
    local is_readonly = settings.mode(request.subject) == "READONLY"
    store.need(right, request.subject, is_readonly and request.is_declared)
    if is_readonly and not request.is_declared then
        errors.raise(42205, "subject \"%s\" has the mode READONLY: change it in config.lua and run `tidemark apply`, "
            .. "or set the mode READWRITE", request.subject)
    end
end

---@param setting registry.Setting
---@param subject registry.Subject
---@param value string?
local function put(setting, subject, value)
    if subject[setting.key] ~= value or subject.normalize ~= store.subject(subject.name).normalize then
        subject[setting.key] = value
        subject.removed = not (settings.has_any(subject) or versions.latest(subject.name, true))
        store.put_subject(subject)
    end
end

---@param setting registry.Setting
---@param request registry.Request
---@param subject registry.Subject
---@param value string?
local function set(setting, request, subject, value)
    if setting == MODE then
        store.need("alter", subject.name)
    elseif value == settings.level(subject.name) and subject.name ~= store.DEFAULTS
        and subject.normalize == store.subject(subject.name).normalize then
        store.need("write", subject.name) -- kafkajs does this after each first registration
    else
        settings.permit(request, "alter")
    end
    put(setting, subject, value)
end

---Any other member may be a level under a wrong name.
---@param body table
---@return boolean
local function has_only_options(body)
    for name in pairs(body) do
        if not OPTIONS[name] then
            return false
        end
    end
    return true
end

---@param setting registry.Setting
---@return table<string, fun(request: registry.Request): table|string>
local function routes_of(setting)
    local routes = {}

    function routes.GET(request)
        request.subject = request.subject or store.DEFAULTS
        local value, own = in_effect(setting, request.subject), store.subject(request.subject)
        if not (own[setting.key] or setting == LEVEL and own.normalize or request.flags.defaultToGlobal
                or request.subject == store.DEFAULTS) then
            errors.raise(setting.unset, "subject \"%s\" has no %s of its own; the default is %s", request.subject,
                setting.key, value)
        end
        local normalize = own.normalize or request.flags.defaultToGlobal and store.subject(store.DEFAULTS).normalize
        return { [setting.shown] = value, normalize = BOOLEANS[setting == LEVEL and normalize] }
    end

    function routes.PUT(request)
        request.subject = request.subject or store.DEFAULTS
        local subject = store.subject(request.subject)
        local normalize = BOOLEANS[setting == LEVEL and tostring(request.body.normalize)]
        if normalize ~= nil then
            subject.normalize = tostring(normalize)
        end
        if setting == LEVEL and has_only_options(request.body) then
            settings.permit(request, "alter")
            put(LEVEL, subject, subject.compatibility)
            return normalize == nil and "{}" or { normalize = normalize }
        end
        local given = tostring(request.body[setting.key]):upper()
        for _, value in ipairs(setting.values) do
            if value == given then
                set(setting, request, subject, value)
                return { [setting.key] = value, normalize = normalize }
            end
        end
        return errors.raise(setting.invalid, "\"%s\" must be one of %s", setting.key,
            table.concat(setting.values, ", "))
    end

    function routes.DELETE(request)
        local before = routes.GET(request)
        local subject = store.subject(request.subject)
        if setting == LEVEL then
            subject.normalize = nil
        end
        set(setting, request, subject, nil)
        if setting == MODE and request.flags.recursive and request.subject == store.DEFAULTS then
            for _, name in ipairs(store.subjects("")) do
                put(MODE, store.subject(name), nil)
            end
        end
        return before
    end

    return routes
end

settings.level_routes = routes_of(LEVEL)
settings.mode_routes = routes_of(MODE)

return settings

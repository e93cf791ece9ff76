-- The errors of the REST API. A raised error becomes the answer of its request.

---@class registry.Error
---@field error_code integer its first three digits are the status of HTTP
---@field message string
---@field reason? string the message without its line, or without a remedy that only suits clients
---@field line? integer of the schema's text
---@field needs_reference? boolean another reference may correct the mistake
---@field is_flaw? boolean a subject whose latest version has this mistake accepts it

local errors = {}

---@param code integer
---@param format string
---@param ... any
---@return any never
function errors.raise(code, format, ...)
    error({ error_code = code, message = format:format(...) }, 0)
end

---@param line integer?
---@param reason string
---@param details table? further members of the error
---@return any never
local function refuse(line, reason, details)
    local failure = details or {}
    failure.error_code, failure.reason, failure.line = 42201, reason, line
    failure.message = line and ("line %d: %s"):format(line, reason) or reason
    error(failure, 0)
end

---Refuses a schema.
---@param line integer? of its text
---@param format string the mistake and its remedy
---@param ... any
---@return any never
function errors.invalid(line, format, ...)
    return refuse(line, format:format(...))
end

---As `invalid`, for a name that the schema's references do not define properly.
---@param line integer?
---@param format string
---@param ... any
---@return any never
function errors.unresolved(line, format, ...)
    return refuse(line, format:format(...), { needs_reference = true })
end

---@param flaw registry.Flaw
---@return any never
function errors.flawed(flaw)
    return refuse(flaw.line(), flaw.reason, { is_flaw = true })
end

---Refuses a member of the request's body.
---@param name string
---@return any never
function errors.unsupported(name)
    local reason = ("this registry does not support \"%s\""):format(name)
    error({ error_code = 42210, message = reason .. ": send the request without it", reason = reason }, 0)
end

---A message may quote bytes that are not UTF-8.
---@param message string
---@return string
function errors.printable(message)
    return utf8.len(message) and message or (message:gsub("[\128-\255]", "?"))
end

return errors

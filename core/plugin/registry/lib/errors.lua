-- The errors of the REST API. A raised error becomes the answer of its request.

---@class registry.Error
---@field error_code integer its first three digits are the status of HTTP
---@field message string

local errors = {}

---@param code integer
---@param format string
---@param ... any
---@return any never
function errors.raise(code, format, ...)
    error({ error_code = code, message = format:format(...) }, 0)
end

---Refuses a schema.
---@param line integer? of its text
---@param format string the mistake and its remedy
---@param ... any
---@return any never
function errors.invalid(line, format, ...)
    return errors.raise(42201, "%s%s", line and ("line %d: "):format(line) or "", format:format(...))
end

return errors

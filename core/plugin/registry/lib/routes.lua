-- Finds the route of a request, and turns its result or its error into an answer.
local delete = require("lib.delete")
local errors = require("lib.errors")
local read = require("lib.read")
local register = require("lib.register")
local settings = require("lib.settings")
local versions = require("lib.versions")

---@class registry.Request
---@field subject string the segment S of the path
---@field number string the segment N
---@field query table<string, string>
---@field flags table<string, boolean> whether a parameter of the query is true
---@field body table without its null members
---@field has_metadata boolean the body has metadata that a new version would lose
---@field is_declared boolean
---@field is_final boolean? out: see `struct registry_answer`

---A route returns its answer as a value, or as a string that is sent as it is.
---@type table<string, table<string, fun(request: registry.Request): any>>
local ROUTES = {
    [""] = { GET = function() return "{}" end },
    ["/subjects"] = { GET = read.subjects },
    ["/subjects/S"] = { POST = register.look_up, DELETE = delete.subject },
    ["/subjects/S/versions"] = { GET = read.numbers, POST = register.add },
    ["/subjects/S/versions/N"] = { GET = read.version, DELETE = delete.version },
    ["/subjects/S/versions/N/schema"] = { GET = function(request) return read.version(request).schema end },
    ["/subjects/S/versions/N/referencedby"] = { GET = read.referrers },
    ["/subjects/S/ids/N/free"] = { GET = register.check_free },
    ["/schemas"] = { GET = read.schemas },
    ["/schemas/types"] = { GET = function() return { "AVRO", "JSON", "PROTOBUF" } end },
    ["/schemas/ids/N"] = { GET = read.schema },
    ["/schemas/ids/N/schema"] = { GET = function(request) return read.schema(request).schema end },
    ["/schemas/ids/N/subjects"] = { GET = read.subjects_of_id },
    ["/schemas/ids/N/versions"] = { GET = read.versions_of_id },
    ["/schemas/ids/N/reserved"] = { PUT = register.reserve },
    ["/schemas/guids/N"] = { GET = read.guid },
    ["/compatibility/subjects/S/versions"] = { POST = register.test },
    ["/compatibility/subjects/S/versions/N"] = { POST = register.test },
    ["/config"] = settings.level_routes,
    ["/config/S"] = settings.level_routes,
    ["/mode"] = settings.mode_routes,
    ["/mode/S"] = settings.mode_routes,
}

-- The variable segment that follows each of these words.
local VARIABLES = { subjects = "S", config = "S", mode = "S", versions = "N", ids = "N", guids = "N" }
local SUBJECT_BYTES_MAX = 1000
-- These change how clients write records, so they must not be dropped silently.
local UNSUPPORTED = { "ruleSet", "defaultRuleSet", "overrideRuleSet", "defaultMetadata",
    "overrideMetadata", "alias", "compatibilityGroup" }

---@param text string
---@return string
local function unescape(text)
    return (text:gsub("%%(%x%x)", function(hex) return string.char(tonumber(hex, 16)) end))
end

---Fills in the parts of the target.
---@param request registry.Request
---@param target string
---@return string route a key of ROUTES, if the path is known
local function read_target(request, target)
    local path, query = target:match("^([^?]*)%??(.*)$")
    local route, variable = { "" }, nil
    for segment in path:gmatch("[^/]+") do
        route[#route + 1] = variable or segment:lower()
        if variable then
            request[variable == "S" and "subject" or "number"] = unescape(segment)
        end
        variable = VARIABLES[route[#route]]
    end
    for parameter in query:gmatch("[^&]+") do
        local name, value = parameter:match("^([^=]*)=?(.*)$")
        request.query[name] = unescape((value:gsub("%+", " ")))
        request.flags[name] = value:lower() == "true"
    end
    if request.subject and not request.is_declared then
        request.subject = versions.unqualify(request.subject)
    end
    request.flags.deletedOnly = request.flags.deletedOnly or request.flags.deleted_only -- as Python's client spells it
    return table.concat(route, "/")
end

---@param value any
---@return boolean
local function is_empty(value)
    if type(value) ~= "table" then
        return value == nil or value == tm.NULL or value == ""
    end
    for _, member in pairs(value) do
        if not is_empty(member) then
            return false
        end
    end
    return true
end

---@param text string
---@return table
local function read_body(text)
    if not utf8.len(text) then
        errors.raise(40001, "the body is not UTF-8: save the schema in that encoding")
    end
    local is_read, body, reason = pcall(tm.json.decode, (text:gsub("^\u{FEFF}", "")))
    if not is_read or type(body) ~= "table" then
        errors.raise(40001, "the body is not a JSON object%s", reason and ": " .. reason or "")
    end
    for name, value in pairs(body) do
        if value == tm.NULL then
            body[name] = nil
        end
    end
    for _, name in ipairs(UNSUPPORTED) do
        if not is_empty(body[name]) then
            errors.unsupported(name)
        end
        body[name] = nil
    end
    if type(body.metadata) == "table" and type(body.metadata.properties) == "table" then
        body.metadata.properties["confluent:version"] = nil -- it only repeats the version's number
    end
    return body
end

---@param request registry.Request
---@param method string
---@param target string
---@param body string
---@return string
local function serve(request, method, target, body)
    local methods = ROUTES[read_target(request, target)]
    if not methods then
        request.is_final = true
        errors.raise(404, "the schema registry has no such path; /subjects lists the subjects")
    elseif not methods[method] then
        request.is_final = true
        errors.raise(40501, "this path does not take the method %s", method)
    end
    local subject = request.subject or ""
    if #subject > SUBJECT_BYTES_MAX or not utf8.len(subject) or subject:find("%c") then
        errors.raise(42208, "a subject is at most %d bytes of UTF-8, without control characters", SUBJECT_BYTES_MAX)
    end
    request.body = body == "" and {} or read_body(body)
    request.has_metadata = not is_empty(request.body.metadata)
    local result = methods[method](request)
    if type(result) == "string" then
        return result
    end
    return type(result) == "table" and next(result) == nil and "[]" or tm.json.encode(result)
end

---@param method string
---@param target string
---@param body string
---@param is_declared boolean
---@return integer status, string body, boolean? is_final
return function(method, target, body, is_declared)
    local request = { query = {}, flags = {}, is_declared = is_declared }
    local is_done, result = pcall(serve, request, method, target, body)
    if is_done then
        return 200, result, request.is_final
    elseif type(result) ~= "table" then
        error(result, 0)
    end
    result.message, result.reason = errors.printable(result.message), result.reason and errors.printable(result.reason)
    local code = result.error_code
    -- Clients of the REST API get only the members that they know.
    local failure = is_declared and result or { error_code = code, message = result.message }
    return code < 1000 and code or code // 100, tm.json.encode(failure), request.is_final
end

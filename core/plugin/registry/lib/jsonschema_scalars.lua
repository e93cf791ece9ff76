-- The keywords of JSON Schema that hold no schemas: does a writer guarantee such a keyword of the reader?
local KINDS = require("lib.jsonschema_nodes").KINDS
local number = require("lib.json_number")
local regex = require("lib.regex")

local scalars = {}

local EXACT = 2 ^ 53 -- larger floats have lost digits
local ALL_VALUES = { [KINDS.null] = { null = true }, [KINDS.boolean] = { ["true"] = true, ["false"] = true } }

---@param pattern string
---@param text string
---@return boolean? # nil if the pattern is not supported
function scalars.matches(pattern, text)
    local is_supported, matches = pcall(regex, pattern)
    if is_supported then
        return matches(text)
    end
end

---A test reads only the writer's own keywords. Keywords with equal texts need no test.
---@type table<string, fun(reader: jsonschema.Node, writer: jsonschema.Node, kind: integer): any>
local tests = {}
scalars.tests = tests

for sign, names in pairs({ [-1] = { "minimum", "exclusiveMinimum" }, { "maximum", "exclusiveMaximum" } }) do
    for i, name in ipairs(names) do
        tests[name] = function(reader, writer, kind)
            local limit = reader[name] * 1.0 * sign
            for k, other in ipairs(names) do
                local most, is_open = writer[other] and writer[other] * 1.0 * sign or math.huge, k == 2
                local is_exact = math.abs(most) < EXACT
                if is_exact and kind == KINDS.integer then
                    most, is_open = is_open and math.ceil(most) - 1 or most // 1, false
                end
                if most < limit or (most == limit and is_exact and (is_open or i == 1)) then
                    return true
                end
            end
        end
    end
end

for _, size in ipairs({ "Length", "Items", "Properties" }) do
    local min, max = "min" .. size, "max" .. size
    tests[min] = function(reader, writer) return (writer[min] or 0) >= reader[min] end
    tests[max] = function(reader, writer) return (writer[max] or math.huge) <= reader[max] end
end

function tests.multipleOf(reader, writer, kind)
    local step = writer.value or writer.multipleOf or EXACT
    local divides = reader.multipleOf < EXACT and number.multiple_test(reader.multipleOf)
    return divides and ((kind == KINDS.integer and divides(1)) or (-EXACT < step and step < EXACT and divides(step)))
end

function tests.pattern(reader, writer)
    return writer.value and scalars.matches(reader.pattern, writer.value)
end

function tests.uniqueItems(reader, writer)
    return not reader.uniqueItems or (writer.maxItems or 2) < 2
end

function tests.enum(reader, writer, kind)
    local values = writer.text and { [writer.text] = true } or ALL_VALUES[kind]
    for text in pairs(values or {}) do
        if not reader.members[text] then
            return false
        end
    end
    return values
end

return scalars

-- statics.lua: a static name must be unique in its folder.
-- tidy.lua reads the files and reports the failures.
--
-- The files of a folder are compiled as one unit (scripts/make/unit). There, two
-- `static int count;` become one variable without an error.

local statics = {}

-- A declaration at the margin, up to its name. The second is a pointer to a function.
local DECLARATIONS = {
    "\nstatic%s[%w_%s*]-([%a_][%w_]*) ?[%[=;,]",
    "\nstatic%s[%w_%s*]-%(%*[%w_ ]-([%w_]+)[%[)]",
    "\nstatic%s[%w_%s*]-([%a_][%w_]*)%([^*]",
    "\nstatic%s[%w_%s]-%b{}[%s*]*([%w_]+)",
}

---@param code string
---@return string[] names in alphabetical order
local function names_in(code)
    local names, seen = {}, {}
    code = code:gsub("_Atomic%b()", "_Atomic"):gsub("_Alignas%b()", "")
        :gsub("__attribute__%b()", "")
    -- Each further name of `static int a, b;` becomes a declaration of its own.
    code = code:gsub("\nstatic [^(){};]*;", function(names_and_values)
        return (names_and_values:gsub(",", ";\nstatic "))
    end)
    for _, pattern in ipairs(DECLARATIONS) do
        for name in code:gmatch(pattern) do
            if not seen[name] then names[#names + 1] = name end
            seen[name] = true
        end
    end
    table.sort(names)
    return names
end

--- Calls fail() for each static name that its folder has twice.
---@param sources tidy.Source[]
---@param fail tidy.Fail
function statics.check(sources, fail)
    local owners = {}
    for _, source in ipairs(sources) do
        local file = source.file
        local folder = file:match("^(.*/).*%.c$")
        for _, name in ipairs(folder and names_in(source.code) or {}) do
            local other = owners[folder .. name]
            if other then
                fail("core/" .. file, "core/%s also defines %s: rename one",
                    other, name)
            end
            owners[folder .. name] = file
        end
    end
end

return statics

-- imports.lua: finds Python files of tests/ that import from a test file or a
-- conftest.py. Such an import runs that file's own imports and set-up, and
-- breaks when somebody moves or deletes a test.

local imports = {}

--- Returns the test file that a line of Python imports, without its suffix.
---@param line string
---@return string?
local function imported_test(line)
    local modules = line:match("^%s*from%s+([%w_.]+)%s+import%s") or
        line:match("^%s*import%s+([%w_., ]+)") or ""
    return modules:match("%f[%w_]test_[%w_]+") or
        modules:match("%f[%w_]conftest%f[^%w_]")
end

--- Calls fail() for each import from a test file.
---@param fail tidy.Fail
function imports.check(fail)
    local find <close> = assert(io.popen("find tests -name node_modules " ..
        "-prune -o -name '*.py' -print | LC_ALL=C sort"))
    for path in find:lines() do
        local number = 0
        for line in io.lines(path) do
            number = number + 1
            local name = imported_test(line)
            if name then
                fail(path .. ":" .. number, "imports from %s.py: move the " ..
                    "code to a shared module, see tests/README.md", name)
            end
        end
    end
end

return imports

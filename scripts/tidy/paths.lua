-- paths.lua: finds names of files that were moved or deleted, in the
-- developer pages of core/ and in the list of files that are not linted.
--
-- A page names a source file in backquotes, by the end of its path: `log.c`,
-- `log/log.[ch]`, `storage/log/log_*.c`. In the first column of a table on a
-- folder's page, a C file without a folder must be in that folder. The name
-- `x` stands for any file, as in `x_private.h`.

local paths = {}

local UNLINTED = "tests/lint/older.txt"
local IS_SOURCE = {
    c = true, h = true, lua = true, py = true, sql = true, wire = true,
}

--- Returns the paths of all files, sorted.
---@return string[]
local function list_files()
    local files = {}
    local find <close> = assert(io.popen("find config.lua core plugins " ..
        "schema scripts tests -name node_modules -prune -o -type f -print | " ..
        "LC_ALL=C sort"))
    for path in find:lines() do files[#files + 1] = path end
    return files
end

--- Returns every ending of the paths: "a/b.c" gives "a/b.c" and "b.c".
---@param files string[]
---@return tidy.Set
local function endings_of(files)
    local endings = {}
    for _, path in ipairs(files) do
        for start in path:gmatch("()[^/]+") do
            endings[path:sub(start --[[@as integer]])] = true
        end
    end
    return endings
end

---@param name string may contain "*"
---@param endings tidy.Set
---@return boolean
local function exists(name, endings)
    if not name:find("*", 1, true) then return endings[name] == true end
    local pattern = name:gsub("[.-]", "%%%0"):gsub("%*", "[^/]*")
    pattern = "^" .. pattern .. "$"
    for ending in pairs(endings) do
        if ending:find(pattern) then return true end
    end
    return false
end

--- Returns the source files that a text in backquotes names.
---@param quoted string
---@return string[]
local function names_of(quoted)
    local stem, suffix = quoted:match("^([%w*][%w_*/-]*)%.([%l%[%]]+)$")
    if not stem or stem:find("^build/") or stem:find("%f[%w]x%f[%W]") then
        return {}
    end
    if suffix == "[ch]" then return { stem .. ".c", stem .. ".h" } end
    return IS_SOURCE[suffix] and { quoted } or {}
end

---@param page string
---@param endings tidy.Set
---@param fail tidy.Fail
local function check_page(page, endings, fail)
    local folder = page:match("^core/.+/")
    local number = 0
    for line in io.lines(page) do
        local first_column_end = folder and line:match("^|[^|]*()") or 0
        number = number + 1
        for at, quoted in line:gmatch("()`([^`]+)`") do
            for _, name in ipairs(names_of(quoted)) do
                local is_own = at < first_column_end and
                    name:find("^[^/]+%.[ch]$")
                local path = is_own and folder .. name or name
                if not exists(path, endings) then
                    fail(page .. ":" .. number,
                        "%s does not exist: correct or remove the name", path)
                end
            end
        end
    end
end

---@param fail tidy.Fail
local function check_unlinted(fail)
    local number = 0
    for line in io.lines(UNLINTED) do
        number = number + 1
        if line:find("^[^#]") then
            local file <close> = io.open(line)
            if not file then
                fail(UNLINTED .. ":" .. number,
                    "%s does not exist: correct or remove the line", line)
            end
        end
    end
end

--- Calls fail() for each name of a missing file. The manual in core/docs is
--- left out, because it names files that its readers write.
---@param headers string[] all that core/ includes, also from libraries and
---generated code
---@param fail tidy.Fail
function paths.check(headers, fail)
    local files = list_files()
    local endings = endings_of(files)
    for ending in pairs(endings_of(headers)) do endings[ending] = true end
    for _, file in ipairs(files) do
        if file:find("^core/.*%.md$") and not file:find("^core/docs/") then
            check_page(file, endings, fail)
        end
    end
    check_unlinted(fail)
end

return paths

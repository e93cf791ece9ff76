-- layout.lua: the limits on cycles in core/.
-- tidy.lua reads the files and reports the failures.
--
-- A cycle is a set in which every member reaches every other, so none can be
-- read, tested or moved alone. There are two kinds:
--
--   include cycle   of modules. A module is x.c, x.h and x_private.h.
--   call cycle      of .c files. As for the linker, a file depends on another
--                   if it names a function or variable that the other exports.
--                   So does a name in a header's macro that the file calls.
--                   A call through a pointer is not a dependency.

local layout = {}

local INCLUDE_CYCLE_MAX = 6
local CALL_CYCLE_MAX = 12
-- Known misses of that limit, which must not grow. The files of a replica work
-- on one object, and each of its events can cause the others.
local CALL_CYCLE_MISSES = { ["core/cluster/replica"] = 19 }

---@class tidy.Source
---@field file string its path below core/
---@field code string its text without comments and the insides of literals
---@field includes string[] the headers that it includes in quotes
---@field functions string[] the functions that it exports

---@alias tidy.Set table<string, boolean>
---@alias tidy.Graph table<string, tidy.Set> the successors of each node
---@alias tidy.Fail fun(where: string, format: string, ...: any)

---@param map table<string, any>
---@return string[]
local function sorted_keys(map)
    local keys = {}
    for key in pairs(map) do keys[#keys + 1] = key end
    table.sort(keys)
    return keys
end

--- Returns the strongly connected components (Tarjan's algorithm).
---@param graph tidy.Graph
---@return string[][]
local function cycles_of(graph)
    local cycles, stack, depth_of = {}, {}, {}

    ---@param node string
    ---@return integer depth of the oldest node on the stack that it reaches
    local function visit(node)
        local depth = #stack + 1
        local oldest = depth
        stack[depth], depth_of[node] = node, depth
        for _, successor in ipairs(sorted_keys(graph[node] or {})) do
            oldest = math.min(oldest, depth_of[successor] or visit(successor))
        end
        if oldest == depth then
            local members = {}
            while #stack >= depth do
                local member = table.remove(stack)
                members[member], depth_of[member] = true, math.maxinteger
            end
            cycles[#cycles + 1] = sorted_keys(members)
        end
        return oldest
    end

    for _, node in ipairs(sorted_keys(graph)) do
        if not depth_of[node] then visit(node) end
    end
    return cycles
end

---@param sources tidy.Source[]
---@return tidy.Graph
local function include_graph(sources)
    local graph, exists = {}, {}
    for _, source in ipairs(sources) do exists[source.file] = true end

    ---@param file string
    ---@return string
    local function module_of(file)
        local stem = file:match("^(.*)_private%.h$")
        if stem and not exists[stem .. ".h"] and exists[stem .. "_core.h"] then
            return stem .. "_core"
        end
        return stem or file:sub(1, -3)
    end

    for _, source in ipairs(sources) do
        local module = module_of(source.file)
        graph[module] = graph[module] or {}
        for _, header in ipairs(source.includes) do
            graph[module][module_of(header)] = true
        end
    end
    return graph
end

local HAS_TAG = { struct = true, union = true, enum = true }
local FOLLOWS_TYPE = { [" "] = true, [" *"] = true, [" **"] = true }

--- Returns the identifiers in the code that may belong to another file: all
--- but fields, tags, and its own variables and static names.
---@param code string
---@param macro_arguments tidy.Set words that may complete a "prefix_##"
---@return tidy.Set
local function names_in(code, macro_arguments)
    local names, mentioned, declared, previous = {}, {}, {}, ""
    for gap, name, sign in code:gmatch("([^%w_]*)([%w_]+)([#(]?)") do
        local last = gap:sub(-1)
        if last ~= "." and last ~= ">" and not HAS_TAG[previous] then
            if sign == "#" then
                for word in pairs(macro_arguments) do
                    names[name .. word] = true
                end
            elseif sign == "(" then
                names[name] = true
            elseif FOLLOWS_TYPE[gap] and previous ~= "return" then
                declared[name] = true
            else
                mentioned[name] = true
            end
        end
        previous = name
    end
    -- A name that is not called may be a callback or a variable.
    for name in pairs(mentioned) do
        if not declared[name] and not macro_arguments[name] then
            names[name] = true
        end
    end
    for name in code:gmatch("\nstatic%s[%w_%s*]-([%w_]+) ?[(%[=;]") do
        names[name] = nil
    end
    return names
end

--- Maps each exported function and variable to its file.
---@param c_files tidy.Source[]
---@return table<string, string>
local function definitions_in(c_files)
    local files = {}
    for _, source in ipairs(c_files) do
        for _, name in ipairs(source.functions) do files[name] = source.file end
        for head in source.code:gmatch("\n([%a_][%w_ *]*)[%[=;]") do
            local first = head:match("^%S+")
            local previous, name = head:match("([%w_]+)[ *]+([%w_]+) ?$")
            if name and first ~= "static" and first ~= "extern" and
                first ~= "typedef" and not HAS_TAG[previous] then
                files[name] = source.file
            end
        end
    end
    return files
end

--- Maps each macro with parameters in a header to the names in its body.
---@param sources tidy.Source[]
---@param macro_arguments tidy.Set
---@return tidy.Graph
local function macros_in(sources, macro_arguments)
    local macros = {}
    for _, source in ipairs(sources) do
        if source.file:find("%.h$") then
            local joined = source.code:gsub("\\\n", "")
            for name, body in joined:gmatch("\n#define ([%w_]+)%b()([^\n]*)") do
                macros[name] = names_in(body, macro_arguments)
            end
        end
    end
    return macros
end

---@param c_files tidy.Source[]
---@param macros tidy.Graph
---@param macro_arguments tidy.Set
---@return tidy.Graph
local function call_graph(c_files, macros, macro_arguments)
    local graph, defined_in = {}, definitions_in(c_files)
    for _, source in ipairs(c_files) do
        local callees, expanded = {}, {}

        ---@param names tidy.Set
        local function add(names)
            for name in pairs(names) do
                if defined_in[name] then callees[defined_in[name]] = true end
                if macros[name] and not expanded[name] then
                    expanded[name] = true
                    add(macros[name])
                end
            end
        end

        add(names_in(source.code, macro_arguments))
        graph[source.file] = callees
    end
    return graph
end

---@class tidy.Limit
---@field name string
---@field unit string
---@field max integer
---@field misses? table<string, integer> the allowed size in some folders
---@field groups string[][] the members of each cycle
---@field remedy string

---@param limit tidy.Limit
---@param fail tidy.Fail
---@return string figure a line about the largest group
local function check_limit(limit, fail)
    local largest, largest_in = 0, "core"
    for _, members in ipairs(limit.groups) do
        local folder = "core/" .. members[1]:gsub("/[^/]*$", "")
        if #members > largest then largest, largest_in = #members, folder end
        if #members > (limit.misses and limit.misses[folder] or limit.max) then
            fail(folder, "%s of %d %s (limit %d): %s; %s", limit.name, #members,
                limit.unit, limit.max, table.concat(members, " "), limit.remedy)
        end
    end
    return string.format("largest %s: %d %s (limit %d), in %s", limit.name,
        largest, limit.unit, limit.max, largest_in)
end

--- Calls fail() for each cycle that is above its limit.
---@param sources tidy.Source[]
---@param macro_arguments tidy.Set the words in lists such as COMMANDS
---@param fail tidy.Fail
---@return string figures a line for each limit
function layout.check(sources, macro_arguments, fail)
    local c_files = {}
    for _, source in ipairs(sources) do
        if source.file:find("%.c$") then c_files[#c_files + 1] = source end
    end
    local includes = check_limit({
        name = "include cycle", unit = "modules", max = INCLUDE_CYCLE_MAX,
        groups = cycles_of(include_graph(sources)),
        remedy = "move the declarations that they share to a new module",
    }, fail)
    local macros = macros_in(sources, macro_arguments)
    local calls = check_limit({
        name = "call cycle", unit = ".c files", max = CALL_CYCLE_MAX,
        misses = CALL_CYCLE_MISSES,
        groups = cycles_of(call_graph(c_files, macros, macro_arguments)),
        remedy = "separate shared helpers from the file that calls their users",
    }, fail)
    return includes .. "\n" .. calls
end

return layout

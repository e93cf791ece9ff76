-- folders.lua: the rules of core/FLOORS: where a C file may be, which of
-- our headers it may include, and which outside libraries.
--
-- All paths are below core/.

local folders = {}

local FLOORS = "core/FLOORS"
local TOP_FOLDERS_MAX = 12

---@class tidy.Top
---@field name string
---@field uses tidy.Set the other top folders that it may include
---@field ranks table<string, integer> the places of its sub-folders, from 1

---@type tidy.Top[]
local order = {}
---@type table<string, tidy.Top>
local tops = {}
---@type table<string, string[]> the places that may include a header
local doors = {}
---@type tidy.Set the headers that need no door
local free = {}

---@param text string
---@return string[]
local function words_of(text)
    local words = {}
    for word in text:gmatch("%S+") do words[#words + 1] = word end
    return words
end

---@param text string "NAME | USES | SUB-FOLDERS"
local function add_top(text)
    local name, uses, subs = text:match("^(%S+)%s*|(.-)|(.*)")
    assert(name, FLOORS .. ": not NAME | USES | SUB-FOLDERS: " .. text)
    local top = { name = name, uses = {}, ranks = {} }
    for _, used in ipairs(words_of(uses)) do
        assert(tops[used], ("%s: %s uses %s, which is not listed before it")
            :format(FLOORS, name, used))
        top.uses[used] = true
    end
    for rank, sub in ipairs(words_of(subs)) do top.ranks[sub] = rank end
    order[#order + 1], tops[name] = top, top
end

for line in io.lines(FLOORS) do
    local kind, rest = line:match("^(%l+)%s+(.*)")
    if kind == "folder" then
        add_top(rest)
    elseif kind == "door" then
        local places = words_of(rest)
        doors[table.remove(places, 1)] = places
    elseif kind == "free" then
        for _, header in ipairs(words_of(rest)) do free[header] = true end
    end
end

--- Returns the top folder of a path and the rank of its sub-folder, or nothing
--- if core/FLOORS does not list the path's folder.
---@param path string
---@return tidy.Top?, integer?
local function locate(path)
    local name, sub = path:match("^([^/]+)/(.-)/?[^/]+$")
    local top = tops[name]
    if not top then return nil end
    local rank = top.ranks[sub] or (sub == "" and not next(top.ranks) and 1)
    if rank then return top, rank end
end

--- Whether a file is in a place: a folder, or a module without its suffix.
---@param file string
---@param place string
---@return boolean
local function is_in_place(file, place)
    return file:sub(1, #place + 1) == place .. "/" or
        file:gsub("%.[ch]$", "") == place
end

---@param file string
---@param places string[]
---@return boolean
function folders.is_in(file, places)
    for _, place in ipairs(places) do
        if is_in_place(file, place) then return true end
    end
    return false
end

--- Calls fail() for each place without a file: its rule would check nothing.
---@param where string the file that names the places
---@param places string[]
---@param files string[]
---@param fail tidy.Fail
function folders.check_places(where, places, files, fail)
    for _, place in ipairs(places) do
        local is_found = false
        for _, file in ipairs(files) do
            is_found = is_found or is_in_place(file, place)
        end
        if not is_found then
            fail(where, "%s matches no file: correct or remove it", place)
        end
    end
end

--- Returns the reason why the file may not include one of our headers, or nil.
---@param file string
---@param header string
---@return string?
function folders.refuse_own(file, header)
    local from, from_rank = locate(file)
    local to, to_rank = locate(header)
    if not file:find("/") then
        -- commands.c lists the commands of tools/.
        local is_private = header:find("_private%.h$") and
            not (file == "commands.c" and to == tops.tools)
        return is_private and "it is private to its top folder" or nil
    elseif not from then
        return nil -- check_files() reports the file
    elseif not to then
        return "its path from core/ is not a folder of " .. FLOORS
    elseif from == to then
        return to_rank > from_rank and
            "that sub-folder comes later in " .. FLOORS or nil
    elseif not from.uses[to.name] then
        return ("%s does not use %s"):format(from.name, to.name)
    end
    return header:find("_private%.h$") and "it is private to " .. to.name or nil
end

--- Returns the value of the longest header or prefix that covers a header.
---@generic T
---@param entries table<string, T>
---@param header string
---@return T?
local function entry_of(entries, header)
    local best
    for key in pairs(entries) do
        local covers = key == header or
            (not key:find("%.h$") and header:sub(1, #key) == key)
        if covers and (not best or #key > #best) then best = key end
    end
    return best and entries[best]
end

--- The same as refuse_own(), for a header in angle brackets.
---@param file string
---@param header string
---@return string?
function folders.refuse_outside(file, header)
    local places = entry_of(doors, header)
    if not places then
        return not entry_of(free, header) and "it has no door in " .. FLOORS or
            nil
    end
    return not folders.is_in(file, places) and
        "its only door is " .. table.concat(places, ", ") or nil
end

--- Calls fail() for each file outside the tree, and for each name in
--- core/FLOORS that has no file.
---@param files string[]
---@param fail tidy.Fail
function folders.check_files(files, fail)
    if #order > TOP_FOLDERS_MAX then
        fail(FLOORS, "%d top folders (limit %d): add a sub-folder instead",
            #order, TOP_FOLDERS_MAX)
    end
    for _, file in ipairs(files) do
        if file:find("/") and not locate(file) then
            fail("core/" .. file, "its folder is not in %s, which allows " ..
                "two levels", FLOORS)
        end
    end
    for _, top in ipairs(order) do
        local places = { top.name }
        for sub in pairs(top.ranks) do
            places[#places + 1] = top.name .. "/" .. sub
        end
        folders.check_places(FLOORS, places, files, fail)
    end
    for _, places in pairs(doors) do
        folders.check_places(FLOORS, places, files, fail)
    end
end

--- Returns a table of the lines in each folder, as text.
---@param lines table<string, integer> of each file
---@return string
function folders.sizes(lines)
    local sums, rows = {}, {}
    for file, count in pairs(lines) do
        local top, rank = locate(file)
        if top and rank then
            local sum = sums[top] or { all = 0 }
            sum.all, sum[rank] = sum.all + count, (sum[rank] or 0) + count
            sums[top] = sum
        end
    end
    for _, top in ipairs(order) do
        local sum, subs = sums[top] or { all = 0 }, {}
        for sub, rank in pairs(top.ranks) do
            subs[rank] = ("  %s %d"):format(sub, sum[rank] or 0)
        end
        rows[#rows + 1] = ("%-11s %6d lines%s"):format(top.name, sum.all,
            table.concat(subs))
    end
    return table.concat(rows, "\n")
end

return folders

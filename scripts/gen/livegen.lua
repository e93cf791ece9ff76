-- livegen.lua - makes the list LIVE_TABLES from the tags of schema/live.sql.
--
--   lua5.4 scripts/gen/livegen.lua schema/live.sql TARGET.h

local source, target = arg[1], arg[2]
if not target then
    io.stderr:write("usage: livegen.lua SOURCE TARGET\n")
    os.exit(2)
end

local TAGS = { verb = true, right = true, merge = true }
local number = 0 -- the current line

---@param holds any
---@param message string
local function check(holds, message)
    if not holds then
        io.stderr:write(("%s:%d: %s\n"):format(source, number, message))
        os.exit(1)
    end
end

---@param name string
---@param tags table<string, string>
---@return string
local function format_table(name, tags)
    local verb, rest = (tags.verb or ""):match("^([%w_.]+)%s*(.*)")
    local arguments = rest and rest:match("^{(.+)}$")
    check(rest == "" or arguments, name .. ' needs "@verb NAME" or "@verb NAME {JSON}"')
    check(tags.right == "BY_ROW" or (tags.right or ""):find("^ACL_[%u_]+$"),
        name .. ' needs "@right BY_ROW" or an operation such as "@right ACL_ALTER"')
    local request = ('{"verb":"%s"%s}'):format(verb, arguments and "," .. arguments or "")
    local merge = ("%q"):format(tags.merge and " " .. tags.merge or "")
    return ("    TABLE(%q, %q, %q, %s, %s)"):format(name, verb, request, tags.right, merge)
end

local list, tags = {}, {}
local last ---@type string? the tag that an indented line continues
for line in io.lines(source) do
    local tag, value = line:match("^%-%- ?@(%S*)%s*(.-)%s*$")
    local more = line:match("^%-%-  +(.-)%s*$")
    local name = line:match("^create temp table ([%w_]+)")
    number = number + 1
    if tag then
        check(TAGS[tag], "unknown tag @" .. tag)
        check(not tags[tag], "@" .. tag .. " is given twice")
        tags[tag], last = value, tag
    elseif last and more then
        tags[last] = tags[last] .. " " .. more
    elseif name then
        list[#list + 1] = format_table(name, tags)
        tags, last = {}, nil
    else
        check(not last, 'expected "create temp table" after the tags')
    end
end
check(not last, 'expected "create temp table" after the tags')

local file = assert(io.open(target, "w"))
assert(file:write(([[
/* Generated from %s: edit that. */
#ifndef SQL_LIVE_TABLES_H
#define SQL_LIVE_TABLES_H

/* Each table's name, verb, request, right and merge. */
#define LIVE_TABLES(TABLE) \
%s

#endif
]]):format(source, table.concat(list, " \\\n"))))
assert(file:close())

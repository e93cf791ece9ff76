-- rowgen.lua - makes the list ROW_KINDS from schema/rows.sql.
--
--   lua5.4 scripts/gen/rowgen.lua schema/rows.sql TARGET.h

local source, target = arg[1], arg[2]
if not target then
    io.stderr:write("usage: rowgen.lua SOURCE TARGET\n")
    os.exit(2)
end

---@param holds any
---@param number integer the line of the source
---@param message string
local function check(holds, number, message)
    if not holds then
        io.stderr:write(("%s:%d: %s\n"):format(source, number, message))
        os.exit(1)
    end
end

--- As in SQLite, a bare "?" follows the highest parameter before it.
---@param code string a statement without its quoted parts
---@return integer
local function count_cells(code)
    local count = 0
    for digits in code:gmatch("%?(%d*)") do
        count = math.max(count, tonumber(digits, 10) or count + 1)
    end
    return count
end

---@class rowgen.Row
---@field kind string
---@field name string
---@field number integer the line of the heading
---@field lines string[] the statement

---@return rowgen.Row[]
local function read_rows()
    local rows, seen, number = {}, {}, 0
    local open ---@type string[]? the statement that has no ";" yet
    for line in io.lines(source) do
        local text = line:match("^%s*(.-)%s*$")
        local kind, name = text:match("^%-%- (%u[%u%d_]*): (.+)")
        number = number + 1
        if kind then
            check(not seen[kind], number, kind .. " is defined twice")
            check(#rows < 256, number, "too many kinds: a kind must fit a byte")
            seen[kind], open = true, {}
            rows[#rows + 1] = { kind = kind, name = name, number = number, lines = open }
        elseif text ~= "" and not text:find("^%-%-") then
            check(open, number, 'expected a heading such as "-- TOPIC_PUT: topics put"')
            table.insert(assert(open), text)
            open = not text:find(";$") and open or nil
        end
    end
    return rows
end

local list, cells_max = {}, 0
for i, row in ipairs(read_rows()) do
    local sql = table.concat(row.lines, " ")
    local code = sql:gsub("(['\"]).-%1", " ")
    local cells = count_cells(code)
    -- The lines are joined, so a comment would hide the rest of the statement.
    check(not code:find("%-%-"), row.number, row.kind .. ": put comments on their own lines")
    check(code:find("^[^;]+;$"), row.number, row.kind .. ' needs one statement that ends with ";"')
    cells_max = math.max(cells_max, cells)
    list[i] = ("    KIND(%s, %q, %d, %q)"):format(row.kind, row.name, cells, sql:sub(1, -2))
end

local file = assert(io.open(target, "w"))
assert(file:write(([[
/* Generated from %s: edit that. */
#ifndef META_ROW_KINDS_H
#define META_ROW_KINDS_H

enum { ROW_CELLS_MAX = %d };

/* Each kind, its name, its number of cells, and its statement. */
#define ROW_KINDS(KIND) \
%s

#endif
]]):format(source, cells_max, table.concat(list, " \\\n"))))
assert(file:close())

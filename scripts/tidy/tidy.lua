-- tidy.lua: does the house still stand?  Run from the top of the tree.
--
-- It fails on what must never be: a file or an include against core/FLOORS
-- (folders.lua), an exported function that only tests call, a warning that
-- clients can cause without a gate, a page that names a function or a file
-- (paths.lua) which does not exist, a cycle above its limit (layout.lua), a
-- static name that is not unique (statics.lua), and an import from a Python
-- test file (imports.lua).
-- Then it prints, as a guide that fails nothing, our sizes beside those of C
-- code that reads well, and each place that is longer, or less explained, than
-- nine tenths of it.
--
-- It reads C by lines and not by grammar.  That is enough because the code is
-- formatted: a function's braces stand alone in column 0.

package.path = arg[0]:gsub("[^/]+$", "?.lua;") .. package.path
local folders = require("folders")
local imports = require("imports")
local layout = require("layout")
local paths = require("paths")
local statics = require("statics")

local LIMIT = {
    c_lines = 1000, h_lines = 300, function_lines = 70, columns = 80,
    parameters = 6, nesting = 4, exported = 15,
}

-- A place is a folder of core/, or a module without its suffix.
local MEMORY = { "base/mem" }
local PRINTERS = { "base/args", "tools", "server/broker", "main", "serve" }

-- Calls that only a few places may make.
local RESERVED = {
    malloc = MEMORY, calloc = MEMORY, realloc = MEMORY, free = MEMORY,
    printf = PRINTERS,
    fprintf = { "base/trace", "base/must", table.unpack(PRINTERS) },
    strcpy = {}, strcat = {}, sprintf = {}, strtok = {}, atoi = {},
    alloca = {}, gets = {}, system = {},
}

-- Folders whose every warning a client can cause: as often as it likes.
local GATED = { "server/api", "coordinator/group" }

-- Exported functions that no C file of core/ calls, and what they are for.
local UNCALLED = {
    ["a test looks into what the product only changes"] =
        "reserve_is_held",
    ["the text of a transcript"] = "row_kind_name",
    ["a step of the simulator or of a fuzzer"] =
        "log_abandon wal_abandon group_effects_clear",
    ["the slow way, beside the fast one"] = "crc32c_tables group_check",
    ["lanes: a step of the simulator"] = "lane_check",
    ["consumer groups: a step of the simulator"] = "consumer_group_check",
    ["transactions: compared with Kafka's bytes"] = "batch_control",
    ["called by the assembly of scripts/make/stubs"] = "libraries_find",
}
local UNUSED = {}
for why, names in pairs(UNCALLED) do
    for name in names:gmatch("%S+") do UNUSED[name] = why end
end

-- Columns as in `sizes` below; numbers of the models as they were measured.
local MODELS = {
    { "lua", 33, "552 / 1900 / 2202", "105 / 865", "10 / 27 / 773", 99, 3.5,
        22, 92, 0.3, 69 },
    { "raft", 51, "244 / 962 / 2041", "47 / 444", "16 / 56 / 172", 93, 4,
        18, 45, 1.1, 50 },
    { "dqlite", 82, "199 / 1083 / 3212", "59 / 2188", "15 / 56 / 216", 93, 4,
        19, 53, 0.9, 54 },
    { "libuv", 62, "205 / 1181 / 2750", "82 / 597", "14 / 57 / 310", 94, 6,
        16, 17, 0.3, 27 },
    { "wrk", 13, "135 / 576 / 585", "39 / 133", "9 / 29 / 140", 98, 5 },
}

local failures = {}
local guide = {}

local function fail(where, ...)
    failures[#failures + 1] = where .. ": " .. string.format(...)
end

local function note(file, line, ...)
    guide[#guide + 1] = { file = file, line = line, text = string.format(...) }
end

local function read(path)
    local f = io.open(path, "rb")
    if not f then return nil end
    local text = f:read("a")
    f:close()
    return text
end

local function lines_of(text)
    local lines = {}
    for line in text:gmatch("([^\n]*)\n?") do lines[#lines + 1] = line end
    while lines[#lines] == "" do lines[#lines] = nil end
    return lines
end

local function folder_of(file)
    return file:match("^(.*)/") or "core"
end

local function blanks(text)
    return (" "):rep(#text)
end

-- The text with comments and the insides of literals made blank, line for
-- line; and the comments alone, the same way.
local function split(text)
    local code, comments = {}, {}
    local function put(into, other, s)
        into[#into + 1] = s
        other[#other + 1] = s:gsub("[^\n]+", blanks)
    end
    local at = 1
    while true do
        local start = text:find("[/\"']", at)
        if not start then break end
        put(code, comments, text:sub(at, start - 1))
        local two, stop = text:sub(start, start + 1), nil
        if two == "/*" then
            stop = select(2, text:find("*/", start + 2, true)) or #text
            put(comments, code, text:sub(start, stop))
        elseif two == "//" then
            stop = (text:find("\n", start, true) or #text + 1) - 1
            put(comments, code, text:sub(start, stop))
        elseif two:sub(1, 1) == "/" then
            stop = start
            put(code, comments, "/")
        else
            local quote = two:sub(1, 1)
            stop = start + 1
            while stop <= #text and text:sub(stop, stop) ~= quote do
                stop = stop + (text:sub(stop, stop) == "\\" and 2 or 1)
            end
            put(code, comments, quote .. (" "):rep(stop - start - 1) .. quote)
        end
        at = stop + 1
    end
    put(code, comments, text:sub(at))
    return lines_of(table.concat(code)), lines_of(table.concat(comments))
end

-- Per file: its numbers, added to the totals of the tree.
local total = {
    c = {}, h = {}, functions = {}, exported = {}, lines = 0, wide = 0,
    comment = 0, code = 0, above = 0, placed = 0, asserts = 0, static = 0,
}
local included = {} -- header -> how many others include it
local words = {}    -- every identifier of the code
local exports = {}  -- { file, line, name } of each function that is not static
local uses = {}     -- name -> how often code names it, declarations apart
local headers = {}
local modules = {}  -- the name of each file, without folder and suffix
local guards = {}   -- include guard -> its header
local line_counts = {}
local sources = {}  -- a tidy.Source for each file
local all_includes = {}
local pasted = {}   -- each "prefix_" that a macro completes with ##
local listed = {}   -- each argument in a list of macro calls, like COMMANDS

local function parameters_of(signature)
    local inner = signature:match("%((.*)%)") or ""
    if inner:match("^%s*void%s*$") or inner:match("^%s*$") then return 0 end
    local flat = inner
    repeat
        local again
        flat, again = flat:gsub("%([^()]*%)", "")
    until again == 0
    return select(2, flat:gsub(",", "")) + 1
end

local function look_at_function(file, code, first, open, close)
    local signature = table.concat(code, " ", first, open - 1)
    local name = signature:match("([%w_]+)%s*%(") or "?"
    local length = close - first + 1
    table.insert(total.functions, length)
    if length > LIMIT.function_lines then
        note(file, first, "%s has %d lines", name, length)
    end
    local parameters = parameters_of(signature)
    if parameters > LIMIT.parameters then
        note(file, first, "%s has %d parameters", name, parameters)
    end
    local depth, deepest = 0, 0
    for i = open, close do
        for brace in code[i]:gmatch("[{}]") do
            depth = depth + (brace == "{" and 1 or -1)
            deepest = math.max(deepest, depth)
        end
        if code[i]:find("%f[%w_]must%(") then
            total.asserts = total.asserts + 1
        end
    end
    if deepest - 1 > LIMIT.nesting then
        note(file, first, "%s is nested %d deep", name, deepest - 1)
    end
    if signature:find("%f[%w_]static%f[^%w_]") then
        total.static = total.static + 1
        return nil
    end
    return name
end

local function look_at_functions(file, code, source)
    local exported = {}
    local open
    for i, line in ipairs(code) do
        if line:match("^{%s*$") then
            open = i
        elseif line:match("^}") and open then
            local first = open
            while first > 1 and code[first - 1]:find("%S") and
                not code[first - 1]:find("[;}]%s*$") and
                not code[first - 1]:find("^#") do
                first = first - 1
            end
            if table.concat(code, " ", first, open):find("%(") then
                local name = look_at_function(file, code, first, open, i)
                if name then
                    table.insert(exported, { name, first })
                    table.insert(exports, { file, first, name })
                    table.insert(source.functions, name)
                end
            end
            open = nil
        end
    end
    if not file:match("%.c$") then return end
    table.insert(total.exported, #exported)
    if #exported > LIMIT.exported then
        note(file, 1, "exports %d functions", #exported)
    end
    -- A module of several files shares their first word; a request's handler
    -- is handle_ and its file.
    local whole = file:match("([^/]+)%.c$")
    local prefix = whole:match("^[^_]+")
    for _, f in ipairs(exported) do
        if f[1]:sub(1, #prefix) ~= prefix and f[1] ~= "handle_" .. whole then
            note(file, f[2], "%s does not carry the file's name", f[1])
        end
    end
end

-- A header's declarations of functions, each with a comment right above it,
-- or right below one that has.
local function look_at_docstrings(file, lines, code)
    local depth, start, documented = 0, nil, false
    for i, line in ipairs(code) do
        if depth == 0 and not start and line:find("^[%a_]") then
            start = i
            local above = lines[i - 1] or ""
            documented = above:find("%*/%s*$") ~= nil or
                (documented and above:find("%S") ~= nil)
        elseif depth == 0 and not start and line:find("^#") then
            documented = false
        end
        for brace in line:gmatch("[{}]") do
            depth = depth + (brace == "{" and 1 or -1)
        end
        if start and depth == 0 and line:find("[;}]%s*$") then
            local text = table.concat(code, " ", start, i)
            local name = text:match("^[^={]-([%w_]+)%s*%(")
            if name and not documented and not text:find("^typedef") and
                name ~= "static_assert" and name ~= "_Static_assert" then
                note(file, start, "%s has no docstring", name)
            end
            start = nil
        end
    end
end

local function look_at_line(file, i, line, code, comment)
    total.lines = total.lines + 1
    -- Characters, not bytes; an invalid line counts by bytes.
    local width = utf8.len(line) or #line
    if width > LIMIT.columns then
        total.wide = total.wide + 1
        note(file, i, "%d columns", width)
    end
    if code:find("%S") then total.code = total.code + 1 end
    local has_comment = comment ~= blanks(comment)
    if has_comment and not code:find("%S") then
        total.comment = total.comment + 1
        if i > 25 then
            total.placed = total.placed + 1
            if not line:find("^    ") then total.above = total.above + 1 end
        end
    end
    local mark = has_comment and (comment:match("%f[%w]TODO%f[%W]") or
        comment:match("%f[%w]FIXME%f[%W]") or comment:match("%f[%w]XXX%f[%W]"))
    if mark then note(file, i, "%s", mark) end
    if code:find("typedef%s+struct") then note(file, i, "typedef struct") end
    for call in code:gmatch("%f[%w_]([%a_][%w_]*)%(") do
        local places = RESERVED[call]
        if places and not folders.is_in(file, places) then
            note(file, i, "%s() %s", call, #places == 0 and "has no place"
                or "belongs to " .. table.concat(places, ", "))
        end
    end
    if code:find("##", 1, true) then
        for prefix in code:gmatch("([%w_]+)##") do pasted[prefix] = true end
    end
    local row = code:match("^    [%u_]+(%b())[%s\\]*$") or
        code:match("^    [%u_]+(%(.*,)%s*\\$") or ""
    for word in row:gmatch("[%w_]+") do listed[word] = true end
    -- In a header, a line that begins in column 0 declares, unless it is a macro.
    local is_use = not file:find("%.h$") or code:find("^%s") or
        code:find("^#define")
    for word in code:gmatch("[%a_][%w_]*") do
        words[word] = true
        if is_use then uses[word] = (uses[word] or 0) + 1 end
    end
end

local function look_at_includes(file, lines, code, source)
    local own = file:gsub("%.c$", ".h")
    local first
    for i, line in ipairs(lines) do
        local kind, header = line:match('^%s*#%s*include%s*([<"])([^>"]+)')
        if kind and code[i]:find("#") then
            table.insert(all_includes, header)
            local refuse = kind == "<" and folders.refuse_outside or
                folders.refuse_own
            local reason = refuse(file, header)
            if reason then
                fail("core/" .. file .. ":" .. i, "may not include %s: %s",
                    header, reason)
            end
            if kind == '"' then
                table.insert(source.includes, header)
                if header ~= own then
                    included[header] = (included[header] or 0) + 1
                end
            end
            if not first and file:find("%.c$") and header ~= own and
                headers[own] and not header:find("_private%.h$") then
                note(file, i, "its own header does not come first")
            end
            first = first or header
        end
    end
end

-- What a client can cause once it can cause a thousand times.
local function look_for_bare_lines(file, code)
    for i, line in ipairs(code) do
        if line:find("%f[%w_]trace%(TRACE_WARN") then
            fail("core/" .. file .. ":" .. i,
                "a warning of %s passes a gate: trace_gated()",
                folder_of(file))
        end
    end
end

local function look_at(file)
    local text = read("core/" .. file)
    local lines = lines_of(text)
    local code, comments = split(text)
    local is_header = file:find("%.h$") ~= nil
    if folders.is_in(file, GATED) then look_for_bare_lines(file, code) end
    table.insert(is_header and total.h or total.c, #lines)
    line_counts[file] = #lines
    local limit = is_header and LIMIT.h_lines or LIMIT.c_lines
    if #lines > limit then note(file, 1, "%d lines", #lines) end
    for i, line in ipairs(lines) do
        look_at_line(file, i, line, code[i] or "", comments[i] or "")
    end
    local source = {
        file = file, code = "\n" .. table.concat(code, "\n"),
        includes = {}, functions = {},
    }
    table.insert(sources, source)
    look_at_includes(file, lines, code, source)
    look_at_functions(file, code, source)
    if is_header then
        look_at_docstrings(file, lines, code)
        local guard = text:match("#ifndef ([%w_]+)\n#define %1\n")
        if not guard then
            note(file, 1, "it has no include guard")
        elseif guards[guard] then
            fail("core/" .. file, "core/%s has the include guard %s too",
                guards[guard], guard)
        else
            guards[guard] = file
        end
    elseif not (comments[1] or ""):find("/%*") then
        note(file, 1, "no story at its head")
    end
end

-- The map and the pages of the top folders tell the life of a request by names:
-- `name()`, `some_name`. Each must be a word of the code, or a module.
local function look_at_page(page)
    for i, line in ipairs(lines_of(read(page))) do
        for quoted in line:gmatch("`([^`]+)`") do
            local name = quoted:match("^([%a_][%w_]*)%(%)$") or
                quoted:match("^([a-z][a-z0-9]*_[a-z0-9_]+)$")
            if name and not words[name] and not modules[name] then
                fail(page .. ":" .. i, "no %s in the code", name)
            end
        end
    end
end

-- An exported function that only tests call is theirs, or nobody's. What
-- scripts write into generated code ("reader_%s") is called there.
local function look_for_unused()
    local written, uncalled = {}, {}
    local generators, has_generator = "scripts/gen/*.lua", false
    for path in io.popen("ls " .. generators .. " 2> /dev/null"):lines() do
        has_generator = true
        for name in read(path):gmatch("[%a_][%w_]*_%%s") do
            written[name:match("^[^_]+")] = true
        end
    end
    if not has_generator then
        fail("scripts/tidy/tidy.lua", "%s matches no file: correct it",
            generators)
    end
    for _, e in ipairs(exports) do
        local file, line, name = table.unpack(e)
        local prefix, rest = name:match("^([^_]+_)(.*)")
        local is_unused = uses[name] == 1 and name ~= "main" and
            not (pasted[prefix] and listed[rest]) and
            not (file:find("^wire/") and written[name:match("^[^_]+")])
        if is_unused and not UNUSED[name] then
            fail("core/" .. file .. ":" .. line, "only tests call %s", name)
        end
        uncalled[name] = is_unused
    end
    for name in pairs(UNUSED) do
        if not uncalled[name] then
            fail("scripts/tidy/tidy.lua", "core/ %s %s: remove it from UNCALLED",
                uncalled[name] == nil and "does not export" or "calls", name)
        end
    end
end

local function at(sorted, share)
    if #sorted == 0 then return 0 end
    return sorted[math.max(1, math.ceil(#sorted * share))]
end

local function percent(part, whole)
    return whole == 0 and 0 or math.floor(100 * part / whole + 0.5)
end

local function spread(numbers, with_p90)
    table.sort(numbers)
    local parts = { at(numbers, 0.5), at(numbers, 0.9), at(numbers, 1) }
    if not with_p90 then table.remove(parts, 2) end
    return table.concat(parts, " / ")
end

local function sizes()
    local short = 0
    for _, n in ipairs(total.functions) do
        if n <= LIMIT.function_lines then short = short + 1 end
    end
    table.sort(total.exported)
    local count = #total.functions
    local ours = {
        "ours", #total.c, spread(total.c, true), spread(total.h),
        spread(total.functions, true), percent(short, count),
        at(total.exported, 0.5),
        percent(total.comment, total.comment + total.code),
        percent(total.above, total.placed),
        string.format("%.1f", total.asserts / math.max(1, count)),
        percent(total.static, count),
    }
    local heads = {
        "", ".c", ".c: median/p90/max", ".h: median/max",
        "function: median/p90/max", "<=70 %", "exported", "comment %",
        "above %", "must/function", "static %",
    }
    for _, row in ipairs({ heads, ours, table.unpack(MODELS) }) do
        local cells = {}
        for i, head in ipairs(heads) do
            local width = math.max(6, #head)
            cells[i] = string.format("%" .. width .. "s", row[i] or "-")
        end
        print(table.concat(cells, "  "))
    end
    print(string.format("%d lines, %d of them over %d columns",
        total.lines, total.wide, LIMIT.columns))
end

local files = {}
for path in io.popen("find core -name '*.[ch]' | LC_ALL=C sort"):lines() do
    local file = path:gsub("^core/", "")
    table.insert(files, file)
    if file:find("%.h$") then headers[file] = true end
    modules[file:match("([^/]+)%.[ch]$")] = true
end
for _, file in ipairs(files) do look_at(file) end

-- "The file is the prefix" needs names that are unique in all of core/.
local homes = {}
for _, file in ipairs(files) do
    local name = file:match("([^/]+)$"):gsub("_core%.", ".")
    local other = homes[name]
    if other and folder_of(other) ~= folder_of(file) then
        note(file, 1, "core/%s has this name", other)
    end
    homes[name] = homes[name] or file
end
for page in io.popen("ls core/README.md core/*/README.md"):lines() do
    if not page:find("^core/docs/") then look_at_page(page) end
end
folders.check_files(files, fail)
for _, places in ipairs({ GATED, MEMORY, RESERVED.fprintf }) do
    folders.check_places("scripts/tidy/tidy.lua", places, files, fail)
end
look_for_unused()
paths.check(all_includes, fail)
imports.check(fail)
statics.check(sources, fail)
local figures = layout.check(sources, listed, fail)
for file in pairs(headers) do
    if not included[file] then note(file, 1, "no other file includes it") end
end

table.sort(guide, function(a, b)
    if a.file ~= b.file then return a.file < b.file end
    return a.line < b.line
end)
for _, g in ipairs(guide) do
    print(string.format("core/%s:%d: %s", g.file, g.line, g.text))
end
if #guide > 0 then print() end
sizes()
print(folders.sizes(line_counts))
print(figures)
for _, line in ipairs(failures) do print("FAILED " .. line) end
local bad = {}
for _, line in ipairs(failures) do bad[line:match("^[^:]+")] = true end
local count = 0
for _ in pairs(bad) do count = count + 1 end
print(string.format("%d passed, %d failed", #files - count, count))
os.exit(#failures == 0)

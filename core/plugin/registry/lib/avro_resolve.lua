-- Lists why one Avro schema cannot read the values of another. Source: Apache Avro 1.12, "Schema Resolution".
-- Each pair of types is compared once, so a shared type's problem is reported only at its first path.

---@class avro.Comparison
---@field is_reader_new boolean
---@field problems string[]
---@field seen table<avro.Type, table<avro.Type, boolean>> by reader and writer
---@field indexes table<avro.Type, table<string, avro.Type>> see `index_of`

local PATH_BYTES_MAX = 200
local PROMOTIONS = {
    int = { "long", "float", "double" }, long = { "float", "double" }, float = { "double" },
    string = { "bytes" }, bytes = { "string" },
}

---@type fun(of: avro.Type): string
local function describe(of)
    return of.name and of.kind .. " " .. of.name or of.kind
end

---@type fun(run: avro.Comparison, path: string, format: string, ...: any)
local function report(run, path, format, ...)
    local place = path == "" and "the schema" or 'field "' .. path .. '"'
    run.problems[#run.problems + 1] = place .. " " .. format:format(...)
end

---The branches of a union, or the type itself, under each key by which a writer's type matches them.
---@type fun(reader: avro.Type): table<string, avro.Type>
local function index_of(reader)
    local index = {}
    for _, branch in ipairs(reader.branches or { reader }) do
        index[describe(branch)] = branch
        if branch.name then
            index[branch.kind .. ":" .. branch.short] = index[branch.kind .. ":" .. branch.short] or branch
            for _, alias in ipairs(branch.json.aliases or {}) do
                index[branch.kind .. " " .. alias] = index[branch.kind .. " " .. alias] or branch
            end
        end
    end
    return index
end

---Finds the reader's branch for a type: by full name, alias, short name or promotion.
---@type fun(run: avro.Comparison, reader: avro.Type, writer: avro.Type): avro.Type?
local function find_branch(run, reader, writer)
    if reader.branches and reader.by_name[writer.kind] then -- saves an index for each optional field
        return reader.by_name[writer.kind]
    end
    local index = run.indexes[reader] or index_of(reader)
    local found = index[describe(writer)] or writer.short and index[writer.kind .. ":" .. writer.short]
    run.indexes[reader] = index
    for _, kind in ipairs(PROMOTIONS[writer.kind] or {}) do
        found = found or index[kind]
    end
    return found
end

---Reports the writer's branches that the reader lacks.
---@type fun(run: avro.Comparison, reader: avro.Type, writer: avro.Type, path: string, lacking: avro.Type[])
local function report_branches(run, reader, writer, path, lacking)
    local spare = {}
    for _, branch in ipairs(reader.branches or { reader }) do
        spare[branch.kind] = spare[branch.kind] or not find_branch(run, writer, branch) and branch
    end
    for _, branch in ipairs(lacking) do
        local renamed = branch.name and spare[branch.kind]
        local old, new = branch, renamed or reader
        if not run.is_reader_new then
            old, new = new, old
        end
        if renamed and run.is_reader_new then
            report(run, path, 'has %s in place of %s: if it was renamed, give it "aliases": ["%s%s"]', describe(new),
                old.name, old.name == old.short and new.name ~= new.short and "." or "", old.name)
        elseif renamed or not (reader.branches or writer.branches) then
            report(run, path, "changes from %s to %s: keep %s", describe(old), describe(new),
                renamed and "the name" or "the type, and add a new field for the new one")
        else
            report(run, path, run.is_reader_new and "no longer allows %s: keep that type in a union"
                or "now allows %s: remove that type, and add a new field for it", describe(branch))
        end
    end
end

---@type fun(run: avro.Comparison, reader: avro.Type, writer: avro.Type, path: string)
local compare

---@type fun(run: avro.Comparison, reader: avro.Type, writer: avro.Type, path: string)
local function compare_records(run, reader, writer, path)
    local prefix = path == "" and "" or (#path > PATH_BYTES_MAX and "..." or "") .. path:sub(-PATH_BYTES_MAX) .. "."
    local spare = {}
    for _, field in ipairs(writer.fields) do
        if not reader.by_name[field.json.name] then
            spare[describe(field.type)] = field.json.name
        end
    end
    for _, field in ipairs(reader.fields) do
        local source, inner = writer.by_name[field.json.name], prefix .. field.json.name
        for _, alias in ipairs(field.json.aliases or {}) do
            source = source or writer.by_name[alias]
        end
        if source then
            compare(run, field.type, source.type, inner)
        elseif not field.has_default and run.is_reader_new and field.json.default ~= nil then
            report(run, inner, "is new, and its default does not fit %s: correct the default", describe(field.type))
        elseif not field.has_default and run.is_reader_new then
            local old = spare[describe(field.type)]
            report(run, inner, 'is new and has no default: give it a "default"%s',
                old and (', or "aliases": ["%s"] if it was renamed'):format(old) or "")
        elseif not field.has_default then
            report(run, inner, "is removed, but had no default: keep the field")
        end
    end
end

---Compares two types that match, and are not unions.
---@type fun(run: avro.Comparison, reader: avro.Type, writer: avro.Type, path: string)
local function compare_contents(run, reader, writer, path)
    local old = run.is_reader_new and writer or reader
    if reader.fields then
        compare_records(run, reader, writer, path)
    elseif reader.item then
        compare(run, reader.item, writer.item, path .. "[]")
    elseif reader.kind == "fixed" and reader.json.size ~= writer.json.size then
        report(run, path, 'changes the size of %s: keep "size": %d', describe(old), old.json.size)
    elseif reader.scale and writer.scale and reader.scale ~= writer.scale then
        report(run, path, 'changes the scale of a decimal, and so its values: keep "scale": %d', old.scale)
    elseif reader.kind == "enum" and not reader.by_name[reader.json.default] then
        for _, symbol in ipairs(writer.json.symbols) do
            if not reader.by_name[symbol] then
                report(run, path, run.is_reader_new
                    and 'loses the symbol %s: keep it, or give %s a "default" beside its "symbols"'
                    or 'gains the symbol %s: remove it until a version gives %s a "default" beside its "symbols"',
                    symbol, describe(reader))
            end
        end
    end
end

function compare(run, reader, writer, path)
    if reader == writer then -- primitive, or of the same reference
        return
    end
    local lacking = {}
    for _, branch in ipairs(writer.branches or { writer }) do
        local found = find_branch(run, reader, branch)
        if not found then
            lacking[#lacking + 1] = branch
        elseif not (run.seen[found] and run.seen[found][branch]) then
            run.seen[found] = run.seen[found] or {}
            run.seen[found][branch] = true
            compare_contents(run, found, branch, path)
        end
    end
    if lacking[1] then
        report_branches(run, reader, writer, path, lacking)
    end
end

---@param reader avro.Parsed
---@param writer avro.Parsed
---@param is_reader_new boolean
---@return string[]
return function(reader, writer, is_reader_new)
    local run = { is_reader_new = is_reader_new, problems = {}, seen = {}, indexes = {} }
    compare(run, reader.root, writer.root, "")
    return run.problems
end

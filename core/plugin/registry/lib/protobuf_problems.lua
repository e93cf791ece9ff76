-- Lists why one Protobuf schema cannot read the values of another. Messages match by name, and fields by number.

local model = require("lib.protobuf_model")

local each, option = model.each, model.option

---@class protobuf.Comparison
---@field is_reader_new boolean
---@field problems string[]
---@field queue protobuf.Node[][] pairs of the reader's and the writer's message
---@field is_queued table<protobuf.Node, table<protobuf.Node, true>> by the writer's and the reader's message

---@param comparison protobuf.Comparison
---@param format string
---@param ... any
local function report(comparison, format, ...)
    table.insert(comparison.problems, format:format(...))
end

---@generic T
---@param comparison protobuf.Comparison
---@param of_reader T
---@param of_writer T
---@return T old
---@return T new
local function by_age(comparison, of_reader, of_writer)
    if comparison.is_reader_new then
        return of_writer, of_reader
    end
    return of_reader, of_writer
end

---@param comparison protobuf.Comparison
---@param reader protobuf.Node?
---@param writer protobuf.Node?
local function enqueue(comparison, reader, writer)
    local readers = comparison.is_queued[writer] or {}
    if reader and writer and reader ~= writer and not writer.is_enum and not readers[reader] then
        comparison.is_queued[writer], readers[reader] = readers, true
        table.insert(comparison.queue, { reader, writer })
    end
end

---@param message protobuf.Node
---@param field protobuf.Node
---@return string
local function title(message, field)
    return ("field %s.%s (%d)"):format(message.full_name:sub(2), field.name, field.number)
end

---@param field protobuf.Node
---@return string
local function type_of(field)
    if option(field.target, "map_entry") then
        return ("map<%s, %s>"):format(field.target.field[1].type, type_of(field.target.field[2]))
    end
    local prefix = (field.type == "group" or field.is_group) and "group " or field.type == "enum" and "enum " or ""
    return field.type_name and prefix .. field.type_name:sub(2) or field.type
end

---Also enqueues the fields' messages, which may come from different versions of an import.
---@param comparison protobuf.Comparison
---@param read protobuf.Node
---@param written protobuf.Node
---@return boolean
local function types_match(comparison, read, written)
    local function class(field)
        return model.SCALARS[field.type] or field.type == "enum" and "varint" or type_of(field)
    end
    if option(read.target, "map_entry") and option(written.target, "map_entry") then
        local ours, theirs = read.target.field, written.target.field
        return types_match(comparison, ours[1], theirs[1]) and types_match(comparison, ours[2], theirs[2])
    elseif not (read.type and written.type) then
        return read.type_name == written.type_name
    elseif class(read) ~= class(written) then
        return false
    end
    enqueue(comparison, read.target, written.target)
    return true
end

---@param field protobuf.Node?
---@return boolean
local function is_required(field)
    return field and (field.label == "required" or field.is_required) or false
end

---Compares the fields of one number. One of the two may be missing.
---@param comparison protobuf.Comparison
---@param writer protobuf.Node
---@param read protobuf.Node?
---@param written protobuf.Node?
local function compare_field(comparison, writer, read, written)
    local old, new = by_age(comparison, read, written)
    local oneof = written and not read and model.oneof(writer, written)
    local problem
    if read and written and old and new and not types_match(comparison, read, written) then
        problem = ("changes from %s to %s: keep its type, and add a field with a new number"):format(type_of(old),
            type_of(new))
    elseif is_required(old) ~= is_required(new) then
        problem = is_required(new) and "is newly required: make it optional" or "was required: keep it as required"
    elseif old and new and (old.label == "repeated") ~= (new.label == "repeated") and model.is_numeric(new) then
        problem = ("is %s repeated: keep its label, and add a field with a new number"):format(
            new.label == "repeated" and "now" or "no longer")
    elseif oneof then
        problem = (new and "is new in the oneof %s, and old readers would find that empty: add it outside the oneof"
            or "is removed from the oneof %s: keep it, and mark it as deprecated"):format(oneof.name)
    end
    if problem then
        report(comparison, "%s %s", title(writer, assert(new or old)), problem)
    end
end

---@param comparison protobuf.Comparison
---@param reader protobuf.Node
---@param writer protobuf.Node
local function compare_message(comparison, reader, writer)
    local unread, firsts = {}, {}
    for _, field in each(writer.field) do
        unread[field.number] = field
    end
    for _, field in each(reader.field) do
        local written, oneof = unread[field.number], model.oneof(reader, field)
        compare_field(comparison, writer, field, written)
        if written and oneof then
            -- The reader keeps only one field of a oneof, so the writer must not be able to set two of them.
            local first = firsts[oneof] or written
            if (model.oneof(writer, first) or first) ~= (model.oneof(writer, written) or written) then
                report(comparison, comparison.is_reader_new
                    and "%s now shares the oneof %s with %s, but old values may have both: add only new fields to it"
                    or "%s no longer shares the oneof %s with %s: keep both in it",
                    title(reader, field), oneof.name, first.name)
            end
            firsts[oneof] = first
        end
        unread[field.number] = nil
    end
    for _, field in each(writer.field) do
        if unread[field.number] then
            compare_field(comparison, writer, nil, field)
        end
    end
end

---@param reader protobuf.Schema
---@param writer protobuf.Schema
---@param is_reader_new boolean
---@return string[]
return function(reader, writer, is_reader_new)
    local comparison = { is_reader_new = is_reader_new, problems = {}, queue = {}, is_queued = {} }
    if reader.file.package ~= writer.file.package then
        return { ('the package changes from "%s" to "%s": keep the old package'):format(
            by_age(comparison, reader.file.package or "", writer.file.package or "")) }
    end
    for _, message in ipairs(writer.scopes) do
        if writer.types[message.full_name] and not message.is_enum and not option(message, "map_entry") then
            local partner = reader.types[message.full_name]
            if partner and not partner.is_enum then
                enqueue(comparison, partner, message)
            else
                report(comparison, is_reader_new and "message %s is removed: keep it, even if no field uses it"
                    or "message %s is new, and old readers do not know it: define it in an imported file",
                    message.full_name:sub(2))
            end
        end
    end
    for _, pair in ipairs(comparison.queue) do
        compare_message(comparison, pair[1], pair[2])
    end
    return comparison.problems
end

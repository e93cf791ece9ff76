-- Checks the numbers, labels and defaults of a linked Protobuf file, so that clients can load it.

local errors = require("lib.errors")
local literals = require("lib.protobuf_literals")
local model = require("lib.protobuf_model")

local each, option = model.each, model.option

local IS_BAD_KEY = { float = true, double = true, bytes = true }

---@param scope protobuf.Node
---@param node protobuf.Node the scope, or a part of it
---@param format string continues the sentence after the node's name
---@param ... any
local function refuse(scope, node, format, ...)
    local name = scope.full_name .. (node ~= scope and node.name and "." .. node.name or "")
    errors.invalid(node.line, "%s %s", name:sub(2), format:format(...))
end

---The lowest and highest number in a message or enum.
---@param scope protobuf.Node
---@return integer, integer
local function bounds(scope)
    return scope.is_enum and -model.INT32_MAX - 1 or 1, scope.is_enum and model.INT32_MAX or model.NUMBER_MAX
end

---Gives the scope `ranges`, a sorted list of its reserved and extension ranges.
---@param scope protobuf.Node
local function sort_ranges(scope)
    local ranges, min, max = {}, bounds(scope)
    for _, member in ipairs({ "reserved_range", "extension_range" }) do
        for _, range in each(scope[member]) do
            range.start, range.stop = range.start or 0, range.stop or 0
            range.last, range.is_open = scope.is_enum and range.stop or range.stop - 1, member == "extension_range"
            if range.start < min or range.last < range.start or range.last > max then
                refuse(scope, range, "has the range %d to %d: use rising numbers from %d to %d", range.start,
                    range.last, min, max)
            end
            ranges[#ranges + 1] = range
        end
    end
    table.sort(ranges, function(a, b) return a.start < b.start end)
    for i = 2, #ranges do
        if ranges[i].start <= ranges[i - 1].last then
            refuse(scope, ranges[i], "has %d in two ranges: remove it from one", ranges[i].start)
        end
    end
    scope.ranges = ranges
end

---@param scope protobuf.Node
---@param number integer
---@return protobuf.Node?
local function find_range(scope, number)
    local low, high = 1, scope.ranges and #scope.ranges or 0
    while low <= high do
        local middle = (low + high) // 2
        if number < scope.ranges[middle].start then
            high = middle - 1
        elseif number > scope.ranges[middle].last then
            low = middle + 1
        else
            return scope.ranges[middle]
        end
    end
end

---@param scope protobuf.Node
---@param node protobuf.Node
local function check_bounds(scope, node)
    local number, min, max = node.number or 0, bounds(scope)
    if number < min or number > max then
        refuse(scope, node, "has the number %d: use one from %d to %d", number, min, max)
    elseif not scope.is_enum and number >= 19000 and number <= 19999 then
        refuse(scope, node, "has a number from 19000 to 19999, which Protobuf reserves: use another")
    end
    node.number = number
end

---Checks the fields of a message, or the values of an enum, against each other and the reservations.
---@param scope protobuf.Node
local function check_numbers(scope)
    local names, is_reserved = {}, {}
    for _, name in each(scope.reserved_name) do
        is_reserved[name] = true
    end
    for _, node in each(scope.field or scope.value) do
        check_bounds(scope, node)
        if names[node.number] and not option(scope, "allow_alias") then
            refuse(scope, node, "has the number %d, as %s has: use another", node.number, names[node.number])
        elseif find_range(scope, node.number) then
            refuse(scope, node, "has the reserved number %d: use another", node.number)
        elseif is_reserved[node.name] then
            refuse(scope, node, "has a reserved name: use another")
        end
        names[node.number] = node.name
    end
end

---Also notes the facts that the enum's users are checked against.
---@param enum protobuf.Node
---@param syntax string?
local function check_enum(enum, syntax)
    if not enum.value then
        refuse(enum, enum, "has no values: add one")
    elseif syntax == "proto3" and enum.value[1].number ~= 0 then
        refuse(enum, enum.value[1], "is the first value of an enum in proto3: give it the number 0")
    end
    enum.is_proto2, enum.has_value = not syntax, {}
    for _, value in ipairs(enum.value) do
        if value.name == "option" or value.name == "reserved" then
            refuse(enum, value, "is a keyword in the text of an enum: rename it")
        end
        enum.has_value[value.name] = true
    end
end

---Also gives the default the spelling of protoc.
---@param scope protobuf.Node
---@param field protobuf.Node
local function check_default(scope, field)
    local text = field.default_value
    if field.label == "repeated" or field.type == "message" or field.type == "group" then
        refuse(scope, field, "is a list or a message: remove its default")
    elseif not field.type_name then
        field.default_value = literals.default(field.type, text)
    elseif not text:find("^[%a_][%w_]*$") or field.target and not field.target.has_value[text] then
        field.default_value = nil
    end
    if not field.default_value then
        refuse(scope, field, "has the default %s: use a value of %s", literals.quote(text:sub(1, 40)),
            field.type_name and field.type_name:sub(2) or field.type)
    end
end

---@param scope protobuf.Node
---@param field protobuf.Node
---@param syntax string?
local function check_field(scope, field, syntax)
    local target = field.target
    local is_entry = option(target, "map_entry")
    local is_own = target and target.full_name == scope.full_name .. "." .. target.name
    local of_proto2 = field.label == "required" and "`required`" or field.default_value and "a default"
        or field.type == "group" and "a group" or target and target.is_proto2 and "an enum of proto2"
    if syntax == "proto3" and of_proto2 then
        refuse(scope, field, "uses %s, which proto3 forbids: remove that, or use proto2", of_proto2)
    elseif field.type == "group" and not syntax and not (target and is_own and target.name:lower() == field.name) then
        refuse(scope, field, "is a group, but its type is not its own: use a message")
    elseif is_entry and not (is_own and field.label == "repeated" and field.type == "message") then
        refuse(scope, field, "uses the entry of a map as its type: write map<KEY, VALUE>")
    elseif option(field, "packed") and (field.label ~= "repeated" or field.type and not model.is_numeric(field)) then
        refuse(scope, field, "is not a list of numbers: remove `packed`")
    elseif field.default_value then
        check_default(scope, field)
    end
end

---@param entry protobuf.Node
local function check_entry(entry)
    local function is_plain(number, name)
        local field = entry.field[number]
        return field.number == number and field.name == name and field.label == "optional" and not field.default_value
    end
    if #(entry.field or {}) ~= 2 or not is_plain(1, "key") or not is_plain(2, "value") or entry.oneof_decl
        or entry.nested_type or entry.enum_type or entry.extension then
        refuse(entry, entry, "is the entry of a map: give it only the fields key = 1 and value = 2")
    elseif entry.field[1].type_name or IS_BAD_KEY[entry.field[1].type] then
        refuse(entry, entry.field[1], "is the key of a map: use an integer type, bool or string")
    end
end

---@param message protobuf.Node
---@param syntax string?
local function check_fields(message, syntax)
    local json_names, has_fields = {}, {}
    local has_json = syntax == "proto3" and not option(message, "deprecated_legacy_json_field_conflicts")
    for _, field in each(message.field) do
        local json_name = field.json_name or has_json and model.json_name(field.name)
        check_field(message, field, syntax)
        if json_names[json_name] then
            refuse(message, field, "has the same name in JSON as %s: rename one", json_names[json_name])
        elseif json_name then
            json_names[json_name] = field.name
        end
        if field.oneof_index or field.proto3_optional or field.extendee then
            local oneof = field.oneof_index and message.oneof_decl and message.oneof_decl[field.oneof_index + 1]
            if not oneof or field.label ~= "optional" or field.extendee then
                refuse(message, field, "has an invalid oneof_index or extendee: compile the file again")
            end
            has_fields[oneof] = true
        end
    end
    for _, oneof in each(message.oneof_decl) do
        if not has_fields[oneof] then
            refuse(message, oneof, "has no fields: add one, or remove the oneof")
        end
    end
end

---@param scope protobuf.Node
---@param field protobuf.Node
---@param is_taken table<string, true>
local function check_extension(scope, field, is_taken)
    check_bounds(scope, field)
    local range, key = field.extended and find_range(field.extended, field.number), field.number .. field.extendee
    if is_taken[key] or field.extended and not (range and range.is_open) then
        refuse(scope, field, "has the number %d: use a free one from the `extensions` of %s", field.number,
            field.extendee:sub(2))
    elseif field.label == "required" or field.oneof_index or option(field.target, "map_entry") then
        refuse(scope, field, "is an extension: make it a plain optional or repeated field")
    end
    is_taken[key] = true
end

---@param schema protobuf.Schema
return function(schema)
    local syntax, extensions = schema.file.syntax, {}
    for _, scope in ipairs(schema.scopes) do
        if scope.extension_range and syntax == "proto3" then
            refuse(scope, scope.extension_range[1], "has `extensions`, which proto3 forbids: use proto2")
        elseif scope.extension_range or scope.reserved_range then
            sort_ranges(scope)
        end
        check_numbers(scope)
        if scope.is_enum then
            check_enum(scope, syntax)
        elseif option(scope, "map_entry") then
            check_entry(scope)
        end
    end
    for _, scope in ipairs(schema.scopes) do
        check_fields(scope, syntax)
        for _, field in each(scope.extension) do
            check_field(scope, field, syntax)
            check_extension(scope, field, extensions)
        end
    end
end

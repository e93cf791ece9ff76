-- Parses the options in a .proto file. An unknown option counts as custom, and only its tokens are kept.

local errors = require("lib.errors")
local literals = require("lib.protobuf_literals")
local members = require("lib.protobuf_members")
local model = require("lib.protobuf_model")
local tokens = require("lib.protobuf_tokens")

local options = {}

local accept, expect, take = tokens.accept, tokens.expect, tokens.take

local NESTING = { ["{"] = 1, ["}"] = -1 }

---@param input protobuf.Input
---@return string
local function read_name(input)
    local parts = {}
    repeat
        if accept(input, "(") then
            parts[#parts + 1] = "(" .. tokens.path(input) .. ")"
            expect(input, ")")
        else
            parts[#parts + 1] = tokens.word(input)
        end
    until not accept(input, ".")
    return table.concat(parts, ".")
end

---Reads any value, and returns it with uniform spaces and quotes.
---@param input protobuf.Input
---@return string
local function read_any(input)
    local sign, parts, depth, line = accept(input, "-") or "", {}, 0, input.line
    if not input.token:find("^%.?[%w_\"'{]") then
        tokens.refuse(input, "a value")
    end
    repeat
        if input.token == "" then
            tokens.refuse(input, 'a "}" for this option', line)
        end
        depth = depth + (NESTING[input.token] or 0)
        parts[#parts + 1] = input.kind == "string" and literals.quote(tokens.string(input)) or take(input)
    until depth == 0
    return sign .. table.concat(parts, " ")
end

---@param input protobuf.Input
---@param member protobuf.Member
---@return string|boolean
local function read_standard(input, member)
    local values = member.values
    if member.type == "string" then
        return tokens.string(input)
    elseif values and not values[input.token] then
        tokens.refuse(input, table.concat(values, " or ", values[0] and 0 or 1))
    elseif not values and input.token ~= "true" and input.token ~= "false" then
        tokens.refuse(input, "true or false")
    end
    return values and take(input) or take(input) == "true"
end

---Reads NAME = VALUE into the node.
---@param input protobuf.Input
---@param node protobuf.Node
---@param kind string of the node
function options.read(input, node, kind)
    local line, name = input.line, read_name(input)
    local member = members[members[kind].find.options.type].find[name]
    local function set(owner, key, value)
        if owner[key] ~= nil then
            errors.invalid(line, "the option %s is set twice: remove one", name)
        end
        owner[key] = value
    end
    expect(input, "=")
    if kind == "field" and name == "default" then
        local value = model.SCALARS[node.type] == "bytes" and tokens.string(input) or read_any(input)
        set(node, "default_value", node.type == "bytes" and literals.escape(value) or value)
    elseif kind == "field" and name == "json_name" then
        set(node, name, tokens.string(input))
    elseif name:match("^[^.]*") == "features" then
        errors.invalid(line, "only editions have features: remove the option")
    else
        node.options = node.options or {}
        if member then
            set(node.options, name, read_standard(input, member))
        else
            model.add(node.options, "custom", name .. "=" .. read_any(input))
        end
    end
end

---Reads the options in brackets, if there are any.
---@param input protobuf.Input
---@param node protobuf.Node
---@param kind string of the node
function options.read_list(input, node, kind)
    if accept(input, "[") then
        repeat
            options.read(input, node, kind)
        until not accept(input, ",")
        expect(input, "]")
    end
end

return options

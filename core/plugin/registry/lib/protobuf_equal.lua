-- Finds the stored schemas that equal a Protobuf file, although their fingerprints differ. A fingerprint has the custom
-- options as they were sent, so it depends on the client's language.

local descriptor = require("lib.protobuf_descriptor")
local formats = require("lib.formats")
local model = require("lib.protobuf_model")
local spell_custom = require("lib.protobuf_custom")
local store = require("store")

local equal = {}

-- Clients never register confluent/meta.proto.
local CONFLUENT_OPTIONS = [[syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
    message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
    message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
    extend google.protobuf.FileOptions { Meta file_meta = 1088; }
    extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
    extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
    extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
    extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }]]
local confluent

---Lists the ids of the stored schemas that may equal this one, without parsing them.
---@param schema protobuf.Schema
---@return integer[] ids ascending
function equal.similar(schema)
    if not schema.sees_options then
        return {}
    end
    -- Forms have no custom options. But only a descriptor tells whether an undefined type is an enum. That takes two
    -- bytes, and can lengthen the sizes around it.
    local file, form = schema.file, schema.form
    local undefined = select(2, form:gsub("%.google%.", "")) + select(2, form:gsub("%.confluent%.", ""))
    local slack = undefined > 0 and 3 * undefined + model.DEPTH_MAX or 0
    local head = descriptor.write("file", { name = "default", package = file.package, dependency = file.dependency })
    local first = descriptor.write("message", { name = schema.scopes[2] and schema.scopes[2].name })
    return store.forms(#form - slack, #form + slack, head, first)
end

---@param schema protobuf.Schema
---@param keeps_source boolean
---@return string
local function spell(schema, keeps_source)
    confluent = confluent or assert(formats("PROTOBUF")).parse(CONFLUENT_OPTIONS, {})
    local _, plain = descriptor.write("file", descriptor.read("file", schema.bytes))
    return plain .. spell_custom(schema, confluent --[[@as protobuf.Schema]], keeps_source)
end

---@param a protobuf.Schema
---@param b protobuf.Schema
---@param known? table<protobuf.Schema, protobuf.Schema> the imports that were found equal
---@return boolean
function equal.test(a, b, known)
    local keeps_source = a.is_text == b.is_text
    known = known or {}
    if a == b or known[a] == b then
        return true
    elseif not (a.file and b.file) or a.identity ~= b.identity and spell(a, keeps_source) ~= spell(b, keeps_source) then
        return false
    end
    for i, import in ipairs(a.direct) do
        if not equal.test(import.schema, b.direct[i].schema, known) then
            return false
        end
    end
    known[a] = b
    return true
end

return equal

-- The members of each kind of node, as descriptor.proto numbers them.

---@class protobuf.Member
---@field number integer
---@field name string
---@field type string "string", "int", "bool", "enum", or a kind
---@field is_list boolean
---@field values? table<integer|string, any> of an enum: names by number, and numbers by name

---@class protobuf.Kind
---@field list protobuf.Member[]
---@field find table<integer|string, protobuf.Member> by number and by name

-- A member is NUMBER:NAME:TYPE. A star marks a list. A file calls its messages nested_type, as a message does.
local KINDS = {
    set = "1:file:string*",
    file = [[1:name:string 2:package:string 3:dependency:string* 4:nested_type:message* 5:enum_type:enumeration*
        6:service:service* 7:extension:field* 8:options:file_options 9:source_code_info:string
        10:public_dependency:int* 11:weak_dependency:int* 12:syntax:string 14:edition:int]],
    message = [[1:name:string 2:field:field* 3:nested_type:message* 4:enum_type:enumeration* 5:extension_range:range*
        6:extension:field* 7:options:message_options 8:oneof_decl:oneof* 9:reserved_range:range*
        10:reserved_name:string*]],
    field = [[1:name:string 2:extendee:string 3:number:int 4:label:enum 5:type:enum 6:type_name:string
        7:default_value:string 8:options:field_options 9:oneof_index:int 10:json_name:string 17:proto3_optional:bool]],
    oneof = "1:name:string 2:options:other_options",
    range = "1:start:int 2:stop:int 3:options:other_options",
    enumeration = "1:name:string 2:value:value* 3:options:enum_options 4:reserved_range:range* 5:reserved_name:string*",
    value = "1:name:string 2:number:int 3:options:value_options",
    service = "1:name:string 2:method:method* 3:options:service_options",
    method = [[1:name:string 2:input_type:string 3:output_type:string 4:options:method_options 5:client_streaming:bool
        6:server_streaming:bool]],
    file_options = [[1:java_package:string 8:java_outer_classname:string 9:optimize_for:enum 10:java_multiple_files:bool
        11:go_package:string 16:cc_generic_services:bool 17:java_generic_services:bool 18:py_generic_services:bool
        20:java_generate_equals_and_hash:bool 23:deprecated:bool 27:java_string_check_utf8:bool 31:cc_enable_arenas:bool
        36:objc_class_prefix:string 37:csharp_namespace:string 39:swift_prefix:string 40:php_class_prefix:string
        41:php_namespace:string 44:php_metadata_namespace:string 45:ruby_package:string 50:features:features]],
    message_options = [[1:message_set_wire_format:bool 2:no_standard_descriptor_accessor:bool 3:deprecated:bool
        7:map_entry:bool 11:deprecated_legacy_json_field_conflicts:bool]],
    field_options = [[1:ctype:enum 2:packed:bool 3:deprecated:bool 5:lazy:bool 6:jstype:enum 10:weak:bool
        15:unverified_lazy:bool 16:debug_redact:bool 17:retention:enum 21:features:features]],
    enum_options = "2:allow_alias:bool 3:deprecated:bool 6:deprecated_legacy_json_field_conflicts:bool",
    value_options = "1:deprecated:bool 3:debug_redact:bool",
    service_options = "33:deprecated:bool",
    method_options = "33:deprecated:bool 34:idempotency_level:enum",
    other_options = "",
    features = "1:field_presence:enum 5:message_encoding:enum",
}

---@type table<string, table<integer|string, any>>
local ENUMS = {
    label = { "optional", "required", "repeated" },
    type = { "double", "float", "int64", "uint64", "int32", "fixed64", "fixed32", "bool", "string", "group", "message",
        "bytes", "uint32", "enum", "sfixed32", "sfixed64", "sint32", "sint64" },
    optimize_for = { "SPEED", "CODE_SIZE", "LITE_RUNTIME" },
    ctype = { [0] = "STRING", "CORD", "STRING_PIECE" },
    jstype = { [0] = "JS_NORMAL", "JS_STRING", "JS_NUMBER" },
    retention = { [0] = "RETENTION_UNKNOWN", "RETENTION_RUNTIME", "RETENTION_SOURCE" },
    idempotency_level = { [0] = "IDEMPOTENCY_UNKNOWN", "NO_SIDE_EFFECTS", "IDEMPOTENT" },
    field_presence = { "EXPLICIT", "IMPLICIT", "LEGACY_REQUIRED" },
    message_encoding = { "LENGTH_PREFIXED", "DELIMITED" },
}

for _, values in pairs(ENUMS) do
    for number = values[0] and 0 or 1, #values do
        values[values[number]] = number
    end
end

---@type table<string, protobuf.Kind>
local members = {}

for kind, text in pairs(KINDS) do
    local list, find = {}, {}
    for digits, name, of, star in text:gmatch("(%d+):([%w_]+):([%w_]+)(%*?)") do
        local member = { number = tonumber(digits), name = name, type = of, values = ENUMS[name], is_list = star ~= "" }
        list[#list + 1], find[member.number], find[name] = member, member, member
    end
    members[kind] = { list = list, find = find }
end

return members

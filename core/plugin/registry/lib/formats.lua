-- The types of schemas, and the interface of their modules.

---A parsed schema. Its format adds fields of its own.
---@class registry.Parsed
---@field identity string equal for equal schemas; it need not cover the references
---@field form string the schema with its references: see `struct registry_schema`
---@field text? string is stored in place of the given text, which some clients could not read
---@field flaws? registry.Flaw[]
---@field warning? string for the person who registers it

---A mistake that other registries accept. Only an import can bring it in, and later versions may keep it.
---@class registry.Flaw
---@field key string equal for the same flaw in another version
---@field line fun(): integer?
---@field reason string

---@class registry.Import
---@field name string as the importing schema calls it
---@field schema registry.Parsed of the same type. Several schemas may share it, so it must not be changed

---`parse` gets UTF-8 without a byte-order mark, and the direct references. It refuses with `errors.invalid`.
---`problems` lists why the reader cannot read the writer's values. Each sentence names a field, and a remedy that
---changes the new schema. `render` gives the text that a client gets; without it, that is the first spelling.
---`similar` and `equals` are for a format whose equal schemas can differ in their identity. With `normalizes`, they
---also ignore the order of Protobuf's fields and imports, and whether Avro's references are inlined.
---`compare_indexes` tells whether the form of an equal schema numbers the types of records differently, and describes
---a type that is then read as another.
---@class registry.Format
---@field parse fun(text: string, imports: registry.Import[]): registry.Parsed
---@field problems fun(reader: registry.Parsed, writer: registry.Parsed, is_reader_new: boolean): string[]
---@field similar? fun(schema: registry.Parsed, normalizes?: boolean): integer[] the ids for `equals`, ascending
---@field equals? fun(a: registry.Parsed, b: registry.Parsed, normalizes?: boolean): boolean
---@field compare_indexes? fun(schema: registry.Parsed, form: string): boolean, string?
---@field render? fun(text: string, form: string, style?: string): string the style is the parameter `format`
---@field inline? fun(schema: registry.Parsed): string a text that needs no references

local MODULES = { AVRO = "lib.avro", JSON = "lib.jsonschema", PROTOBUF = "lib.protobuf" }

---Loads the module of a type. Returns nil for an unknown type.
---@param name any
---@return registry.Format?
return function(name)
    return MODULES[name] and require(MODULES[name])
end

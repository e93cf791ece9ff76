---@meta store
-- The types of the module that registry_store.c provides. Reads do not see the writes of the same request.

---@class registry.Schema
---@field id integer
---@field type string
---@field fingerprint string
---@field text string? nil after a permanent deletion
---@field references string? as JSON
---@field form string?

---@class registry.Version
---@field subject string
---@field version integer
---@field id integer
---@field deleted boolean? softly
---@field removed boolean? only for put_version

---@class registry.Subject
---@field name string
---@field compatibility string?
---@field mode string?
---@field normalize string? "true" or "false"
---@field removed boolean? only for put_subject

---@class registry.Store
---@field SCHEMA_BYTES_MAX integer
---@field NUMBER_END integer ids and versions are below it
---@field DEFAULTS string the subject that has the default level and mode
---@field schema fun(id: integer): registry.Schema?
---@field id_of_guid fun(guid: string): integer? for its 16 bytes
---@field ids fun(fingerprint: string): integer[] ascending; only an import makes more than one
---@field referrers fun(part: string): integer[] the ids of the schemas whose references contain this text
---@field forms fun(least: integer, most: integer, ...: string): integer[] ids, by the size and parts of the form
---@field last_id fun(): integer
---@field version_below fun(subject: string, number: integer): registry.Version? the highest such version
---@field uses fun(id: integer, subject: string?): registry.Version[] ordered by subject and version
---@field subject fun(name: string): registry.Subject also for an unknown name
---@field subjects fun(prefix: string): string[]
---@field file fun(path: string): string? a built-in file below google/protobuf/
---@field put_schema fun(schema: registry.Schema)
---@field put_version fun(version: registry.Version)
---@field put_subject fun(subject: registry.Subject)
---@field reserve fun(id: integer) new schemas get higher ids
---@field need fun(right: "write"|"alter"|"delete", subject: string, overrides_mode: boolean?) the request's right
local store = {}

return store

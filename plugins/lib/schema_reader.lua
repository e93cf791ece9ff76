-- schema_reader: checks a JSON Schema document, and resolves its references.
--
-- It visits each schema that can apply to a value once. So a definition that
-- nothing refers to may contain anything. After it, compiling cannot fail.
local formats = require "lib.schema_formats"
local json = require "lib.json_value"
local refs = require "lib.schema_refs"
local regex = require "lib.regex"
local report = require "lib.schema_report"
local kind, next, type = json.kind, next, type

---@class schema.Document
---@field schemas table[] all that can apply, nearest to the root first
---@field targets table<table, table|boolean> of $ref, by the schema that has it
---@field trimmed table<table, table> without the keywords that a draft ignores

local schemas, targets, trimmed = {}, {}, {}
local resource_of = {} ---@type table<table, schema.Resource>
local resource ---@type schema.Resource of the schema that is being read

---@alias schema.Reader fun(holder: table, key: any) Checks `holder[key]`.
local readers = {} ---@type table<string, schema.Reader>

---@param names string
---@param reader schema.Reader
local function define(names, reader)
  for name in names:gmatch "%S+" do readers[name] = reader end
end

---Reports an error unless `holder[key]` has a type.
---@param holder table
---@param key any
---@param wanted json.Kind Lua's {} is an array and an object
---@return boolean
local function expect(holder, key, wanted)
  local given = holder[key]
  local got = kind(given)
  if got == wanted or type(given) == "table" and next(given) == nil
    and (wanted == "array" or wanted == "object") then
    return true
  end
  report.error(holder, key, "expected " .. wanted .. ", got " .. got)
  return false
end

---@param schema table
---@param outer schema.Resource
local function enqueue(schema, outer)
  if resource_of[schema] or next(schema) == nil then return end
  resource_of[schema] = refs.enter(schema, outer)
  schemas[#schemas + 1] = schema
end

---@type schema.Reader
local function read_schema(holder, key)
  local given = holder[key]
  if type(given) == "table" and given[1] == nil then
    enqueue(given, resource)
  elseif type(given) ~= "boolean" then
    expect(holder, key, "object")
  end
end

---@param shape "array"|"object"
---@param read_member schema.Reader
---@return schema.Reader
local function each(shape, read_member)
  return function(holder, key)
    if not expect(holder, key, shape) then return end
    local members = holder[key]
    for name in next, members do read_member(members, name) end
  end
end

---@param wanted json.Kind
---@return schema.Reader
local function any(wanted)
  return function(holder, key) expect(holder, key, wanted) end
end

---@param holder table
---@param key string
---@param pattern string
local function read_pattern(holder, key, pattern)
  local is_good, problem = pcall(regex, pattern, true)
  if not is_good then report.error(holder, key, tostring(problem)) end
end

local read_list = each("array", read_schema)
local read_names = each("array", any "string")

local function ignore() end

-- Annotations, and keywords that are read together with another one.
define([[$anchor $comment $defs $dynamicAnchor $id $recursiveAnchor $vocabulary
  contentEncoding contentMediaType contentSchema default definitions deprecated
  description discriminator example examples id markdownDescription readOnly
  title writeOnly additionalItems then else]], ignore)
define("$dynamicRef $recursiveRef unevaluatedItems unevaluatedProperties",
  function(schema, name)
    report.error(schema, name, "this keyword is not supported")
  end)
define([[maxContains maximum maxItems maxLength maxProperties minContains
  minimum minItems minLength minProperties]], any "number")
define("exclusiveMaximum exclusiveMinimum", function(schema, name)
  if type(schema[name]) ~= "boolean" then expect(schema, name, "number") end
end)
define("additionalProperties contains not propertyNames", read_schema)
define("allOf anyOf oneOf prefixItems", read_list)
define("dependentSchemas properties", each("object", read_schema))
readers.enum = any "array"
readers.uniqueItems = any "boolean"
readers.required = read_names
readers.dependentRequired = each("object", read_names)

function readers.const() end -- any value is right, but it is not an annotation

readers.dependencies = each("object", function(holder, name)
  local read = kind(holder[name]) == "array" and read_names or read_schema
  read(holder, name)
end)

readers.patternProperties = each("object", function(holder, pattern)
  read_pattern(holder, pattern, pattern)
  read_schema(holder, pattern)
end)

readers["if"] = function(schema)
  for _, name in ipairs { "if", "then", "else" } do
    if schema[name] ~= nil then read_schema(schema, name) end
  end
end

function readers.items(schema, name)
  if kind(schema.items) ~= "array" then return read_schema(schema, name) end
  read_list(schema, name)
  if schema.additionalItems ~= nil then
    read_schema(schema, "additionalItems")
  end
end

function readers.multipleOf(schema, name)
  local step = schema.multipleOf
  if expect(schema, name, "number") and (step <= 0 or step == math.huge) then
    report.error(schema, name, "must be more than 0, and finite")
  end
end

function readers.pattern(schema, name)
  if expect(schema, name, "string") then
    read_pattern(schema, name, schema.pattern)
  end
end

function readers.format(schema, name)
  if expect(schema, name, "string") and not formats[schema.format] then
    report.warn(schema, name, json.show(schema.format) .. " is not checked")
  end
end

local TYPES = { object = true, array = true, string = true, number = true,
  integer = true, boolean = true, null = true }
local NOT_A_TYPE = " is not one of "
  .. table.concat(json.sorted_names(TYPES), ", ")

function readers.type(schema, name)
  local given = schema.type
  if TYPES[given] then return end
  if type(given) ~= "string" and not expect(schema, name, "array") then
    return
  end
  for _, member in ipairs(type(given) == "string" and { given } or given) do
    if not TYPES[member] then
      report.error(schema, name, json.show(member) .. NOT_A_TYPE)
    end
  end
end

readers["$schema"] = function(schema, name)
  local uri = schema[name]
  if schema ~= resource.root or refs.draft_of(uri) then return end
  -- Since draft 2019-09, a custom meta-schema can turn keywords off.
  if type(uri) == "string" and not uri:find "json%-schema%.org"
    and (uri:find "2019%-09" or uri:find "2020%-12") then
    report.error(schema, name, "a custom meta-schema is not supported; \z
      write https://json-schema.org/draft/2020-12/schema")
  else
    report.warn(schema, name, "this is not the URI of a known draft")
  end
end

readers["$ref"] = function(schema, name)
  if not expect(schema, name, "string") then return end
  local ref = schema[name]
  local target, home = refs.resolve(ref, resource)
  if not home then
    report.error(schema, name, ref .. " is in another document; only \z
      references within the schema are supported")
  elseif target == nil then
    report.error(schema, name, ref .. " does not exist")
  elseif type(target) == "table" and target[1] == nil then
    targets[schema] = target
    enqueue(target, home)
  elseif type(target) == "boolean" then
    targets[schema] = target
  else
    report.error(schema, name, ref .. " is not a schema")
  end
end

-- The first draft of each keyword that draft 7 does not have.
local SINCE = { dependentRequired = 2019, dependentSchemas = 2019,
  maxContains = 2019, minContains = 2019, prefixItems = 2020 }

---Makes the compiler skip a keyword.
---@param schema table
---@param name string
---@param why string
local function trim(schema, name, why)
  if not trimmed[schema] then
    trimmed[schema] = {}
    for key, given in next, schema do trimmed[schema][key] = given end
  end
  trimmed[schema][name] = nil
  report.warn(schema, name, why)
end

---@param schema table
local function read_keywords(schema)
  local draft = resource.draft
  local has_only_ref = draft <= 7 and schema["$ref"] ~= nil
  for name in next, schema do
    local reader = readers[name]
    if reader == nil then
      if not name:find "^x%-" then
        report.warn(schema, name, "this keyword is unknown, and has no effect")
      end
    elseif has_only_ref and reader ~= ignore and name ~= "$ref"
      and name ~= "$schema" then
      trim(schema, name, "has no effect beside $ref before draft 2019-09")
    elseif SINCE[name] and draft < SINCE[name] then
      trim(schema, name, "has no effect in the draft that $schema names")
    else
      reader(schema, name)
    end
  end
end

-- The keywords whose schemas apply to the same value: true if there are many.
local IN_PLACE = { allOf = true, anyOf = true, oneOf = true,
  dependencies = true, dependentSchemas = true,
  ["not"] = false, ["if"] = false, ["then"] = false, ["else"] = false }

---Reports each $ref that leads back to itself without entering a field or item.
local function find_cycles()
  local is_open = {} ---@type table<table, boolean> false: it is finished
  local function visit(schema, last_ref)
    if not resource_of[schema] or is_open[schema] == false then return end
    if is_open[schema] then
      return report.error(last_ref, "$ref", last_ref["$ref"] .. " leads back \z
        here for the same value, so the check would never end")
    end
    is_open[schema] = true
    local keywords = trimmed[schema] or schema
    for name, given in next, keywords do
      if name == "$ref" then
        visit(targets[schema], schema)
      elseif IN_PLACE[name] and type(given) == "table" then
        for _, inner in next, given do visit(inner, last_ref) end
      elseif IN_PLACE[name] == false
        and (name == "not" or keywords["if"] ~= nil) then
        visit(given, last_ref)
      end
    end
    is_open[schema] = false
  end
  for _, schema in ipairs(schemas) do
    if targets[schema] then visit(schema, schema) end
  end
end

---Raises an error that lists all wrong and unsupported places.
---@param root table
---@return schema.Document
return function(root)
  if root[1] ~= nil then error("schema: expected object, got array", 0) end
  schemas, targets, trimmed, resource_of = {}, {}, {}, {}
  report.begin()
  enqueue(root, refs.open(root))
  for _, schema in ipairs(schemas) do -- also those that are added meanwhile
    resource = resource_of[schema]
    read_keywords(schema)
  end
  find_cycles()
  report.finish(root)
  resource_of = {}
  return { schemas = schemas, targets = targets, trimmed = trimmed }
end

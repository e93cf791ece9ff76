-- schema_refs: finds the target of a $ref within one JSON Schema document.
--
-- A *resource* is the root, or a schema with an $id. It gives the schemas in it
-- their base URI and their draft. Most documents use only pointers such as
-- "#/$defs/id", so the index of URIs and anchors is built when it is needed.
local kind = require("lib.json_value").kind
local refs = {}

---@class schema.Resource
---@field root table
---@field uri string
---@field draft integer 4, 6, 7, 2019 or 2020
---@field all schema.Resources

---@class schema.Resources those of one document
---@field top schema.Resource?
---@field by_root table<table, schema.Resource>
---@field index table<string, table>? schemas by URI

local DRAFTS = { ["draft-03"] = 4, ["draft-04"] = 4, ["draft-05"] = 4,
  ["draft-06"] = 6, ["draft-07"] = 7, ["draft/2019-09"] = 2019,
  ["draft/2020-12"] = 2020, [""] = 2020 }

---@param uri any the value of $schema
---@return integer? # nil if it is not the URI of a draft
function refs.draft_of(uri)
  return DRAFTS[type(uri) == "string"
    and uri:match "^https?://json%-schema%.org/(.-)/?schema#?$"]
end

---@param path string
---@return string # without the segments "." and ".."
local function remove_dots(path)
  local segments, last = {}, nil
  for segment in (path .. "/"):gmatch "([^/]*)/" do
    if segment ~= "." and segment ~= ".." then
      segments[#segments + 1] = segment
    elseif segment == ".." and (#segments > 1 or segments[1] ~= "") then
      segments[#segments] = nil
    end
    last = segment
  end
  if last == "." or last == ".." then segments[#segments + 1] = "" end
  return table.concat(segments, "/")
end

---@param uri string without a fragment
---@return string scheme, string authority, string path, string query
local function split(uri)
  local scheme = uri:match "^%a[%w+.-]*:" or ""
  local authority = uri:match("^//[^/?]*", #scheme + 1) or ""
  return scheme:lower(), authority,
    uri:match("^([^?]*)(.*)", #scheme + #authority + 1)
end

---Resolves a URI as in section 5.2 of RFC 3986.
---@param base string
---@param relative string without a fragment
---@return string
local function join(base, relative)
  if relative == "" then return base end
  local scheme, authority, path, query = split(relative)
  if scheme == "" then
    local base_scheme, base_authority, base_path = split(base)
    scheme = base_scheme
    if authority == "" then
      authority = base_authority
      if path == "" then
        path = base_path
      elseif not path:find "^/" then
        path = (base_path:match "^.*/" or authority ~= "" and "/" or "") .. path
      end
    end
  end
  return scheme .. authority .. remove_dots(path) .. query
end
refs.join = join

---@param schema table
---@param draft integer
---@return string uri empty if the schema does not begin a resource
---@return string anchor empty if its id has none
local function id_of(schema, draft)
  local id = schema["$id"] or draft == 4 and schema.id
  if type(id) ~= "string" then return "", "" end
  return id:match "^([^#]*)#?(.*)"
end

---@param schema table
---@param outer schema.Resource that of the schema around it
---@return schema.Resource
function refs.enter(schema, outer)
  if not (schema["$id"] or schema.id) then return outer end
  local resources = outer.all.by_root
  if resources[schema] then return resources[schema] end
  local uri = id_of(schema, outer.draft)
  -- Up to draft 7, a $ref hides the keywords beside it.
  if uri == "" or schema["$ref"] and outer.draft <= 7 then return outer end
  resources[schema] = { root = schema, uri = join(outer.uri, uri),
    draft = refs.draft_of(schema["$schema"]) or outer.draft, all = outer.all }
  return resources[schema]
end

---@param root table
---@return schema.Resource
function refs.open(root)
  local draft = refs.draft_of(root["$schema"]) or 2020
  local top = { root = root, uri = join("", (id_of(root, draft))),
    draft = draft }
  top.all = { top = top, by_root = { [root] = top } }
  return top
end

-- The keywords that hold schemas: true if the schemas have names.
local HOLDERS = {
  ["$defs"] = true, definitions = true, dependencies = true,
  dependentSchemas = true, patternProperties = true, properties = true,
}
for name in ([[additionalItems additionalProperties allOf anyOf contains
  contentSchema else if items not oneOf prefixItems propertyNames then
  unevaluatedItems unevaluatedProperties]]):gmatch "%S+" do
  HOLDERS[name] = false
end

---Adds the URIs and anchors of a schema, and of all schemas in it.
---@param found table<string, table>
---@param schema any
---@param outer schema.Resource
local function add_to_index(found, schema, outer)
  if kind(schema) ~= "object" then return end
  local resource = refs.enter(schema, outer)
  if resource.root == schema and not found[resource.uri] then
    found[resource.uri] = schema
  end
  for name, given in next, schema do
    if type(given) == "table" and HOLDERS[name] ~= nil then
      local has_many = HOLDERS[name] or given[1] ~= nil
      for _, inner in next, has_many and given or { given } do
        add_to_index(found, inner, resource)
      end
    elseif type(given) == "string" then
      local anchor = (name == "$anchor" or name == "$dynamicAnchor") and given
        or (name == "$id" or name == "id" and resource.draft == 4)
        and given:match "#(.+)"
      if anchor then
        found[resource.uri .. "#" .. anchor] = schema
      end
    end
  end
end

---@param all schema.Resources
---@param uri string
---@return table?
local function look_up(all, uri)
  if not all.index then
    all.index = {}
    add_to_index(all.index, all.top.root, all.top)
  end
  return all.index[uri]
end

local UNESCAPED = { ["~0"] = "~", ["~1"] = "/" }

---@param pointer string a JSON pointer (RFC 6901)
---@param resource schema.Resource
---@return any target nil if there is none
---@return schema.Resource
local function follow(pointer, resource)
  local target = resource.root ---@type any
  for step in pointer:gmatch "/([^/]*)" do
    if type(target) ~= "table" then return nil, resource end
    local name = step:gsub("%%(%x%x)", tm.hex.decode):gsub("~[01]", UNESCAPED)
    target = target[target[1] ~= nil and (tonumber(name) or -1) + 1 or name]
    if type(target) == "table" then resource = refs.enter(target, resource) end
  end
  return target, resource
end

---@param ref string
---@param resource schema.Resource that of the schema with the $ref
---@return any target nil if there is none
---@return schema.Resource? # of the target; nil if it is in another document
function refs.resolve(ref, resource)
  local relative, fragment = ref:match "^([^#]*)#?(.*)"
  local uri, all = join(resource.uri, relative), resource.all
  local home = uri == resource.uri and resource
    or all.by_root[look_up(all, uri)]
  if not home then return nil, nil end
  if fragment:find "^[^/]" then
    local anchor = fragment:gsub("%%(%x%x)", tm.hex.decode)
    return look_up(all, uri .. "#" .. anchor), home
  end
  local target, inner = follow(fragment, home)
  -- Some generators give each schema an $id, but still point from the root.
  if target == nil and relative == "" then return follow(fragment, all.top) end
  return target, inner
end

return refs

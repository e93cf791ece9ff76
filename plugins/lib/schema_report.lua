-- schema_report: collects the errors and warnings about a JSON Schema.
--
-- A finding is tied to a table of the document. The paths of these tables are
-- searched only at the end, so a good schema costs no strings.
local report = {}

-- The last places in the list of errors are kept for new kinds of error.
local ERRORS_MAX, REPEATED_ERRORS_MAX, WARNINGS_MAX = 95, 80, 20

---@alias schema.Finding { holder: table, key: any, text: string }

local errors, warnings = {}, {} ---@type schema.Finding[], schema.Finding[]
local error_count = 0
local is_seen = {} ---@type table<string, boolean> by key and text

---Forgets the findings about the last document.
function report.begin()
  errors, warnings, error_count, is_seen = {}, {}, 0, {}
end

---@param holder table
---@param key string|integer the wrong member of the holder
---@param text string
function report.error(holder, key, text)
  error_count = error_count + 1
  if #errors >= (is_seen[key .. text] and REPEATED_ERRORS_MAX or ERRORS_MAX) then
    return
  end
  is_seen[key .. text] = true
  errors[#errors + 1] = { holder = holder, key = key, text = text }
end

---Notes the first place of each kind of warning.
---@param holder table
---@param key string
---@param text string
function report.warn(holder, key, text)
  if #warnings == WARNINGS_MAX or is_seen[key .. text] then return end
  is_seen[key .. text] = true
  warnings[#warnings + 1] = { holder = holder, key = key, text = text }
end

---@param key string|integer
---@return string
local function step(key)
  return type(key) == "number" and "[" .. key - 1 .. "]" or "." .. key
end

---@param root table
---@param findings schema.Finding[]
---@return string[] # sorted, each as "path: text"
local function describe(root, findings)
  local paths, keys, lines = {}, {}, {}
  for _, finding in ipairs(findings) do paths[finding.holder] = "" end
  local function search(holder, depth)
    if paths[holder] then
      local steps = {}
      for i = 1, depth do steps[i] = step(keys[i]) end
      paths[holder] = table.concat(steps)
    end
    for key, inner in next, holder do
      if type(inner) == "table" then
        keys[depth + 1] = key
        search(inner, depth + 1)
      end
    end
  end
  search(root, 0)
  for i, finding in ipairs(findings) do
    lines[i] = "schema" .. paths[finding.holder] .. step(finding.key) .. ": "
      .. finding.text
  end
  table.sort(lines)
  return lines
end

---Raises the error, or a list of errors. If there are none, logs the warnings.
---@param root table
function report.finish(root)
  if error_count > 0 then
    local lines = describe(root, errors)
    if error_count > #errors then
      lines[#lines + 1] = ("and %d more places"):format(error_count - #errors)
    end
    error(lines[2] and lines or lines[1], 0)
  end
  if warnings[1] then
    tm.log.warn(table.concat(describe(root, warnings), "; "))
  end
end

return report

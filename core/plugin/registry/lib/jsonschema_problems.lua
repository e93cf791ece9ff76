-- Turns the gaps between two JSON Schemas into sentences with a property and a remedy.
local find_gap = require("lib.jsonschema_subset")

local CLOSE = 'close the object: set the level to NONE, register a version with "additionalProperties": false, and '
    .. "set the level back (at a transitive level, also delete the open versions)"

-- By cause: the sentence if the reader is the new schema, and another if that is the writer.
local SENTENCES = {
    type = { "no longer allows %s: allow that again, or use a new property",
        "now allows %s, which old readers refuse: remove that, or use a new property" },
    keyword = { "may break %s, which is new or changed: remove it, or restore its old form",
        "may break %s, which old readers check: restore it" },
    required = { 'is now required: remove it from "required", or give it a "default"',
        'is no longer required: keep it in "required"' },
    open = { "was added to an open object, so old records may have any value under this name: remove it, or " .. CLOSE,
        'was removed from an open object, so it may now have any value: keep it, or add '
            .. '"additionalProperties": false' },
    closed = { "is no longer allowed, but old records may have it: keep it as an optional property",
        "was added, but the old object is closed to it: remove it, or use the level BACKWARD" },
    closing = { "was open, so old records may have other properties: leave it open, or " .. CLOSE,
        'now allows other properties: keep "additionalProperties": false' },
    overlap = { 'may fit several choices of "oneOf": use "anyOf", or give each choice a required "const" property',
        'may fit several choices of the old "oneOf": restore these choices' },
    unknown = { 'has "%s", whose effect cannot be compared: set the level to NONE for this version' },
    depth = { "leads through too many references to be compared: set the level to NONE for this version" },
}

---@param text string
---@return string # without the middle of a long text
local function shorten(text)
    return #text <= 200 and text
        or text:sub(1, utf8.offset(text, 0, 80) - 1) .. "..." .. text:sub(utf8.offset(text, 0, #text - 80))
end

---@param reader jsonschema.Parsed
---@param writer jsonschema.Parsed
---@param is_reader_new boolean
---@return string[]
return function(reader, writer, is_reader_new)
    local problems, seen, queue = {}, {}, { find_gap(reader.root, writer.root) }
    local outer_paths = {} ---@type table<jsonschema.Gap, string>
    for _, gap in ipairs(queue) do -- breadth first, which gives short paths
        local path, both = shorten((outer_paths[gap] or "") .. (gap.step or "")), SENTENCES[gap.cause]
        local problem = both and (path == "" and "the top level " or ('property "%s" '):format(path:match("^%.?(.*)")))
            .. both[is_reader_new and 1 or #both]:format(shorten(gap.detail or ""))
        if problem and not seen[problem] then
            problems[#problems + 1], seen[problem] = problem, true
        end
        for _, inner in ipairs(gap) do
            if not outer_paths[inner] then
                queue[#queue + 1], outer_paths[inner] = inner, path
            end
        end
    end
    return problems
end

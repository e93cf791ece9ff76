-- manual.lua: counts the words of the manual, as `wc -w` does. Somebody must
-- read them all, so a new page has to replace other text.

local manual = {}

local WORDS_MAX = 97000
local PAGES = "README.md core/docs/*.md core/docs/reference/*.md plugins/*.md"

--- Returns a line with the count, and calls fail() if it is above the limit.
---@param fail tidy.Fail
---@return string
function manual.check(fail)
    local pages <close> = assert(io.popen("cat " .. PAGES .. " 2>/dev/null"))
    local _, words = pages:read("a"):gsub("%S+", "")
    if words > WORDS_MAX then
        fail("core/docs", "the manual has %d words, and its limit is %d: " ..
            "cut repeated text; `wc -w %s` counts each page", words, WORDS_MAX,
            PAGES)
    end
    return ("the manual: %d words, at most %d"):format(words, WORDS_MAX)
end

return manual

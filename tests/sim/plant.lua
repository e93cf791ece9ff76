-- Plants bugs: each one switches a safeguard of the broker off. A world is built
-- from changed copies of these files, so the product has no such switches.
--
--   plant.lua BUGS         lists the files, below core/
--   plant.lua BUGS FILE    prints the changed copy
--
-- BUGS is a Lua file that returns rows. A row has the names of its bugs, a file, a text
-- that occurs once in it, and the replacement. There, & is that text, and BUG is true
-- while one of these bugs is planted. A row without names adapts the program to the world,
-- and may call world_observe().
local changes = dofile(arg[1])

local file = arg[2]
if not file then
  for _, change in ipairs(changes) do
    print(change[2])
  end
  return
end

local source = assert(io.open("core/" .. file)):read("a")
for _, change in ipairs(changes) do
  local name, path, text, replacement = table.unpack(change)
  if path == file then
    local first, last = source:find(text, 1, true)
    if not first or source:find(text, last, true) then
      error(("core/%s must have `%s` once: update the bug %q"):format(file, text, name))
    end
    replacement = replacement:gsub("BUG", ("world_has_bug(%q)"):format(name)):gsub("&+", { ["&"] = text })
    source = source:sub(1, first - 1) .. replacement .. source:sub(last + 1)
  end
end
io.write("_Bool world_has_bug(const char *names);\nvoid world_observe(const void *state);\n")
io.write(('#line 1 "core/%s"\n'):format(file), source)

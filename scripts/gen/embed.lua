-- embed.lua - puts files into the program.
--
--   lua5.4 scripts/gen/embed.lua [--paths] NAME HEADER TARGET.c FILE...
--   lua5.4 scripts/gen/embed.lua --gzip NAME HEADER TARGET.c PATH=FILE...
--
-- writes TARGET.c, which defines what HEADER declares: NAME, an array of
-- pointers to the files' bytes with a NUL behind them, in the order of their
-- names, and NULL at its end. Numbers and not texts, because C allows a text
-- only so many characters. With --paths, each file's path precedes its bytes.
--
-- With --gzip, NAME is an array of struct packed_file: a PATH, the packed bytes
-- and their length, and zeros at its end. Files with the same PATH are joined.

local mode = (arg[1] == "--paths" or arg[1] == "--gzip") and table.remove(arg, 1)
local name, header, target = arg[1], arg[2], arg[3]
if not target then
    io.stderr:write("usage: embed.lua [--paths | --gzip] NAME HEADER TARGET.c FILE...\n")
    os.exit(2)
end

local function read(file)
    local f = assert(io.open(file, "rb"))
    local text = f:read("a")
    f:close()
    return text
end

local function gzip(text)
    local file = os.tmpname()
    local pipe = assert(io.popen(("gzip -9n > '%s'"):format(file), "w"))
    pipe:write(text)
    local is_done = pipe:close()
    local packed = read(file)
    os.remove(file)
    assert(is_done, "gzip failed")
    return packed
end

local paths, texts = {}, {}
for i = 4, #arg do
    local path, file = arg[i], arg[i]
    if mode == "--gzip" then
        path, file = arg[i]:match("^(.-)=(.*)$")
    end
    if texts[path] then
        texts[path] = texts[path] .. "\n" .. read(file)
    else
        paths[#paths + 1], texts[path] = path, read(file)
    end
end
table.sort(paths)

local out = {
    "/* Generated from " .. table.concat(paths, ", ") .. ": edit that. */",
    ('#include "%s"'):format(header),
    "",
    "#include <stddef.h>",
    "",
}
for i, path in ipairs(paths) do
    local text = mode == "--gzip" and gzip(texts[path]) or texts[path]
    out[#out + 1] = ("static const char file_%d[] = {"):format(i)
    for at = 1, #text, 18 do
        local bytes = { text:byte(at, at + 17) }
        for j, byte in ipairs(bytes) do
            bytes[j] = byte < 128 and byte or ("'\\%o'"):format(byte)
        end
        out[#out + 1] = "    " .. table.concat(bytes, ", ") .. ","
    end
    out[#out + 1] = "    0};"
    out[#out + 1] = ""
end
if mode == "--gzip" then
    out[#out + 1] = ("const struct packed_file %s[] = {"):format(name)
    for i, path in ipairs(paths) do
        out[#out + 1] = ("    {%q, {file_%d, sizeof(file_%d) - 1}},"):format(path, i, i)
    end
    out[#out + 1] = "    {0}};"
else
    out[#out + 1] = ("const char *const %s[] = {"):format(name)
    for i, path in ipairs(paths) do
        if mode == "--paths" then
            out[#out + 1] = ("    %q,"):format(path)
        end
        out[#out + 1] = ("    file_%d,"):format(i)
    end
    out[#out + 1] = "    NULL};"
end

local f = assert(io.open(target, "w"))
f:write(table.concat(out, "\n"), "\n")
f:close()

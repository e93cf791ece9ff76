/* source.c - the text of a Lua file, as people save it. */
#include "plugin/lua/source.h"

#include "base/mem.h"
#include "base/text.h"
#include "plugin/lua/lookalike.h"

enum err source_read(struct disk *disk, const char *path, size_t limit,
                     struct arena *arena, struct str *out, struct why *why)
{
    struct text text = {.cr_ends_line = true};
    char *decoded;
    char *bytes;
    size_t count;
    size_t size;
    enum err err = disk_read_all(disk, path, limit, &bytes, &count, why);

    if (err == ERR_NOT_FOUND) {
        return why_set(why, err, "no such file");
    }
    if (err == ERR_TOO_LARGE) {
        return why_set(why, err, "larger than %zu KiB", limit >> 10);
    }
    if (err) {
        return err;
    }
    decoded = arena_raw(arena, TEXT_ROOM(count) + TEXT_ROOM(0));
    size = text_decode(&text, bytes, count, decoded);
    size += text_decode_end(&text, decoded + size);
    mem_free(bytes);
    *out = str_sub(decoded, lookalike_clean(decoded, size));
    return ERR_NONE;
}

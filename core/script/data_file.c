/* data_file.c - reads a file that becomes an option of a plugin. */
#include "script/data_file.h"

#include "base/base64.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/text.h"
#include <stdlib.h>

static bool data_file_is_binary(struct str text)
{
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.ptr[i];

        if (c < '\t' || (c > '\r' && c < ' ')) {
            return true;
        }
    }
    return false;
}

static struct str data_file_text(struct arena *arena, struct str bytes)
{
    struct text text = {.cr_ends_line = true};
    char *decoded = arena_raw(arena, TEXT_ROOM(bytes.len) + TEXT_ROOM(0));
    size_t size = text_decode(&text, bytes.ptr, bytes.len, decoded);

    return str_sub(decoded, size + text_decode_end(&text, decoded + size));
}

static struct str data_file_base64(struct arena *arena, struct str bytes)
{
    char *digits = NULL;
    size_t count = 0;
    FILE *stream = open_memstream(&digits, &count);
    struct str text;

    must(stream != NULL);
    base64_write(stream, bytes);
    must(fclose(stream) == 0);
    text = arena_str(arena, str_sub(digits, count));
    free(digits);
    return text;
}

enum err data_file_read(struct disk *disk, const char *path,
                        struct arena *arena, struct data_file *out,
                        struct why *why)
{
    char *bytes;
    size_t count;
    enum err err =
        disk_read_all(disk, path, DATA_FILE_BYTES_MAX, &bytes, &count, why);

    if (err == ERR_NOT_FOUND) {
        return why_set(why, err, "%s: no such file", path);
    }
    if (err == ERR_TOO_LARGE) {
        return why_set(why, err, "%s: larger than %d KiB", path,
                       DATA_FILE_BYTES_MAX >> 10);
    }
    if (err) {
        return err;
    }
    out->text = data_file_text(arena, str_sub(bytes, count));
    out->is_binary = data_file_is_binary(out->text);
    if (out->is_binary) {
        out->text = data_file_base64(arena, str_sub(bytes, count));
    }
    mem_free(bytes);
    return text_check_utf8(out->text, str_of(path), 1, why);
}

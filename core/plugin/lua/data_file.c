/* data_file.c - reads a file that becomes an option of a plugin. */
#include "plugin/lua/data_file.h"

#include "base/base64.h"
#include "base/jsonscan.h"
#include "base/map.h"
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

struct repeats {
    struct jsonscan scan;
    struct value_place place; /* of `counted` */
    const char *counted;      /* line ends before it are in place.line */
    struct complaints *doubts;
    struct arena arena;
};

/* The first member of an object with some name. */
struct repeats_first {
    int line;
    struct jsonscan value;
};

/* Whether the next values of two scans differ only in spaces. */
static bool repeats_are_equal(struct jsonscan a, struct jsonscan b)
{
    int depth = 0;

    do {
        struct jsonscan_value x;
        struct jsonscan_value y;
        bool has_token = jsonscan_token(&a, &x);

        if (has_token != jsonscan_token(&b, &y) ||
            (has_token && (x.kind != y.kind || !str_eq(x.text, y.text)))) {
            return false;
        }
        depth += has_token
                     ? x.kind == JSONSCAN_OBJECT || x.kind == JSONSCAN_ARRAY
                     : -1;
    } while (depth > 0);
    return true;
}

/* names: those of the object so far, each with its struct repeats_first. */
static void repeats_note(struct repeats *r, struct map *names, struct str raw)
{
    char *room = arena_raw(&r->arena, raw.len + 1);
    struct str name = str_sub(room, jsonscan_unescape(raw, room));
    struct repeats_first *first = map_find(names, name);

    for (; r->counted < raw.ptr; r->counted++) {
        r->place.line += *r->counted == '\n';
    }
    if (first == NULL) {
        first = ARENA_NEW(&r->arena, struct repeats_first);
        *first = (struct repeats_first){r->place.line, r->scan};
        (void)map_put(names, name, first);
    } else if (!repeats_are_equal(first->value, r->scan)) {
        complaint_add(r->doubts, r->place, NULL,
                      "the name \"%.*s\" is given twice, first on line %d: "
                      "remove one of them",
                      STR_ARG(name), first->line);
    }
}

/* Walks over the members of an object or array, from behind its bracket. */
static void repeats_walk(struct repeats *r, bool is_object)
{
    struct map names = {0};
    struct jsonscan_value token;

    while (jsonscan_token(&r->scan, &token)) {
        if (is_object) {
            repeats_note(r, &names, token.text);
            (void)jsonscan_token(&r->scan, &token);
        }
        if (token.kind == JSONSCAN_OBJECT || token.kind == JSONSCAN_ARRAY) {
            repeats_walk(r, token.kind == JSONSCAN_OBJECT);
        }
    }
    map_fini(&names);
}

void data_file_find_repeats(struct str text, const char *path,
                            struct complaints *doubts)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct repeats r = {.scan = scan,
                        .place = {path, 1},
                        .counted = text.ptr,
                        .doubts = doubts};
    struct jsonscan_value whole;

    if (doubts != NULL && jsonscan_read(&scan, &whole) &&
        jsonscan_ends(&scan)) {
        repeats_walk(&r, false);
    }
    arena_reset(&r.arena);
}

static bool data_file_is_mark(const struct jsonscan_value *name)
{
    char start[sizeof(DATA_FILE_BYTES) + JSONSCAN_CHARACTER_BYTES];
    struct str rest = name->text;
    size_t bytes = jsonscan_unescape_start(&rest, start, sizeof(start));

    return rest.len == 0 &&
           str_eq(str_sub(start, bytes), STR_LIT(DATA_FILE_BYTES));
}

/* Searches the next value. jsonscan_enter() bounds the depth. */
static bool data_file_find_mark(struct jsonscan *scan)
{
    struct jsonscan_level level;
    struct jsonscan_value token;

    if (!jsonscan_enter(scan, &level)) {
        (void)jsonscan_read(scan, &token);
        return false;
    }
    while (jsonscan_member(scan, &level, &token)) {
        if ((level.is_object && data_file_is_mark(&token)) ||
            data_file_find_mark(scan)) {
            return true;
        }
    }
    return false;
}

bool data_file_has_binary(struct str options)
{
    return options.len > 0 &&
           data_file_find_mark(&(struct jsonscan){
               .at = options.ptr, .end = options.ptr + options.len});
}

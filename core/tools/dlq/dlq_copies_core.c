/* dlq_copies_core.c - see dlq_copies_core.h. */
#include "tools/dlq/dlq_copies_core.h"

#include "base/jsonscan.h"
#include "base/registry.h"
#include "plugin/host/hiding_core.h"

enum {
    COPIES_BYTES_MIN = 3, /* shorter contents recur by chance */
    COPIES_FIELDS_MAX = 256,
    COPIES_STRUCT_BYTES = 512, /* that the fields of Structs add to a path */
};

/* A record, divided into its masked contents and all other texts. */
struct copies_parts {
    struct str paths;
    bool has_struct;
    struct arena *arena;
    struct writer shown;
    struct {
        struct str path;
        struct str text;
    } masked[COPIES_FIELDS_MAX];
    int32_t masked_count;
};

/* Null: the path is not listed. */
static struct str copies_find_path(const struct copies_parts *parts,
                                   struct str path)
{
    struct str paths = parts->paths;

    for (size_t from = 0, at = 0; at <= paths.len; at++) {
        if (at == paths.len || paths.ptr[at] == ',') {
            if (at > from && hiding_covers(str_sub(paths.ptr + from, at - from),
                                           path, parts->has_struct)) {
                return str_sub(paths.ptr + from, at - from);
            }
            from = at + 1;
        }
    }
    return STR_NULL;
}

static void copies_show(struct copies_parts *parts, struct str text)
{
    writer_raw(&parts->shown, text.ptr, text.len);
    writer_raw(&parts->shown, "\n", 1);
}

/* jsonscan_read() has bounded the depth. */
static void copies_walk(struct copies_parts *parts, struct jsonscan_value value,
                        struct str path)
{
    struct jsonscan scan = {.at = value.text.ptr,
                            .end = value.text.ptr + value.text.len};
    struct str listed = copies_find_path(parts, path);
    bool is_object = value.kind == JSONSCAN_OBJECT;
    struct jsonscan_value name = {0}, inner;

    if (is_object || value.kind == JSONSCAN_ARRAY) {
        while (jsonscan_next(&scan, is_object ? &name : NULL, &inner)) {
            bool descends =
                is_object && listed.len == 0 &&
                path.len <= parts->paths.len +
                                (parts->has_struct ? COPIES_STRUCT_BYTES : 0);

            copies_show(parts, listed.len == 0 ? name.text : STR_NULL);
            copies_walk(
                parts, inner,
                descends
                    ? arena_printf(parts->arena, "%.*s%s%.*s", STR_ARG(path),
                                   path.len > 0 ? "." : "", STR_ARG(name.text))
                    : path);
        }
    } else if (listed.len == 0) {
        copies_show(parts, value.text);
    } else if (value.kind >= JSONSCAN_NUMBER &&
               parts->masked_count < COPIES_FIELDS_MAX) {
        /* A copy may spell an escape differently. */
        const char *escape = memchr(scan.at, '\\', value.text.len);

        value.text.len = (size_t)((escape ? escape : scan.end) - scan.at);
        parts->masked[parts->masked_count].path = listed;
        parts->masked[parts->masked_count++].text = value.text;
    }
}

/* Returns the shown texts. A mask shows nothing of a value that is not JSON. */
static struct str copies_divide(struct copies_parts *parts,
                                const struct dlq_copies_side *side)
{
    const struct batch_record *record = &side->record;
    struct str text = registry_payload(record->value);

    parts->paths = side->paths;
    parts->has_struct = side->has_struct;
    writer_init(&parts->shown, parts->arena, text.len + 1);
    copies_show(parts, STR_NULL);
    copies_show(parts, record->key);
    for (int32_t i = 0; i < record->headers_count; i++) {
        copies_show(parts, record->headers[i].value);
    }
    if (text.len > 0) {
        struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
        struct jsonscan_value whole;

        if (jsonscan_read(&scan, &whole)) {
            copies_walk(parts, whole, STR_LIT(""));
        }
    }
    return writer_output(&parts->shown);
}

static bool copies_is_in_word(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
           (c >= 'A' && c <= 'Z');
}

/* Does not count a part of a longer word or number.
 * shown: begins and ends with a newline, which `text` does not have. */
static int32_t copies_count(struct str shown, struct str text)
{
    const char *end = shown.ptr + shown.len;
    const char *at = shown.ptr;
    int32_t count = 0;

    while ((at = memmem(at, (size_t)(end - at), text.ptr, text.len)) != NULL) {
        count += !copies_is_in_word(at[-1]) && !copies_is_in_word(at[text.len]);
        at += text.len;
    }
    return count;
}

struct str dlq_copies_find(struct dlq_copies_side letter,
                           struct dlq_copies_side fixed)
{
    struct arena arena = {0};
    struct copies_parts parts = {.arena = &arena};
    struct str before = copies_divide(&parts, &letter);
    struct str after = copies_divide(&parts, &fixed);
    struct str found = STR_NULL;

    for (int32_t i = 0; i < parts.masked_count; i++) {
        struct str text = parts.masked[i].text;

        if (text.len >= COPIES_BYTES_MIN &&
            copies_count(after, text) > copies_count(before, text)) {
            found = parts.masked[i].path;
        }
    }
    arena_reset(&arena);
    return found;
}

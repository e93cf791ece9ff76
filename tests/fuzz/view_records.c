/* view_records.c - fuzzes `--where`, and the records that views read. The first
 * line is a condition, and the rest is a record's key, headers and value.
 *
 * For a condition on a JSON field: a value that matches is JSON, and selecting
 * that field gives JSON that still matches and that a second select keeps. */
#include "base/mem.h"
#include "base/must.h"
#include "plugin/view/select_core.h"
#include "plugin/view/where_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static const struct condition_reader nobody;

static bool is_json(struct str value)
{
    struct jsonscan scan = path_scan(value);
    struct jsonscan_value whole;

    return jsonscan_read(&scan, &whole) && !scan.failed && jsonscan_ends(&scan);
}

static void check_field(const struct where *where, struct str value,
                        bool is_match, struct arena *arena)
{
    struct select select = select_compile(&where->conditions->name, 1, arena);
    struct record kept = {0};
    struct str again;
    struct why why;

    if (select_apply(&select, value, arena, &kept.value, &why)) {
        must(!is_match);
        return;
    }
    must(is_json(value) && is_json(kept.value));
    must(2 * kept.value.len <= 5 * value.len);
    must(!is_match || where_matches(where, &kept, &nobody));
    must(select_apply(&select, kept.value, arena, &again, &why) == ERR_NONE);
    must(str_eq(again, kept.value));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const uint8_t *end = bytes == 0 ? NULL : memchr(data, '\n', bytes);
    struct arena arena = {0};
    struct where where;
    struct why why;
    char *text;

    if (end == NULL) {
        return 0;
    }
    text = mem_dup(data, (size_t)(end - data));
    if (!where_text_parse((const char *[]){text}, 1, &arena, &where, &why)) {
        struct str rest = str_sub(end + 1, bytes - (size_t)(end + 1 - data));
        struct record record = {
            .key = rest, .value = rest, .headers = rest, .headers_count = 2};
        bool is_match = where_matches(&where, &record, &nobody);

        if (where.conditions->place == CONDITION_JSON) {
            check_field(&where, rest, is_match, &arena);
        }
    }
    mem_free(text);
    arena_reset(&arena);
    return 0;
}

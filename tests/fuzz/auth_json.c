/* auth_json.c - fuzzes the changes that the verb security.change takes: any
 * change that is read can be written and read again. */
#include "metadata/model/auth_json.h"
#include "base/memtext.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static bool read_change(struct str text, struct arena *arena,
                        struct auth_change *out)
{
    struct jsontree *tree;

    return jsontree_parse(text, arena, &tree, NULL) == ERR_NONE &&
           auth_json_read_change(tree, arena, out, NULL) == ERR_NONE;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct arena arena = {0};
    struct auth_change change;
    struct auth_change again;
    struct memtext text;

    if (read_change(str_sub(data, bytes), &arena, &change)) {
        struct json bare = jsonwrite_bare(memtext_open(&text));

        auth_json_write_change(&bare, &change);
        must(read_change(memtext_get(&text), &arena, &again));
        must(str_eq(auth_change_text(&change, &arena),
                    auth_change_text(&again, &arena)));
        memtext_free(&text);
    }
    arena_reset(&arena);
    return 0;
}

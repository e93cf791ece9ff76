/* store_answer.h - gives any bytes to the readers of a store's answers. The
 * fuzzer and a unit test share it. */
#ifndef FUZZ_STORE_ANSWER_H
#define FUZZ_STORE_ANSWER_H

#include "base/must.h"
#include "io/store/store_answer_core.h"
#include "io/store/store_url_core.h"

/* The lines up to the first empty one are the head. */
static inline struct store_answer answer_of(struct str bytes)
{
    struct store_answer answer = {0};
    const char *end;

    while (bytes.len > 0 &&
           (end = memchr(bytes.ptr, '\n', bytes.len)) != NULL) {
        struct str line = str_sub(bytes.ptr, (size_t)(end + 1 - bytes.ptr));

        bytes = str_sub(end + 1, bytes.len - line.len);
        store_answer_take_line(&answer, line);
        if (line.len <= strlen("\r\n")) {
            break;
        }
    }
    answer.text = bytes;
    answer.sunk_bytes = answer.status == STORE_HTTP_PARTIAL ? bytes.len : 0;
    return answer;
}

static inline void check_failure(enum err err,
                                 const struct store_answer *answer,
                                 const struct store_failure *failure)
{
    must(!err || store_url_is_name(str_of(failure->code), ".-"));
    must(err != ERR_NOT_FOUND || (answer->status == STORE_HTTP_NOT_FOUND &&
                                  strcmp(failure->code, "NoSuchKey") == 0));
}

/* A URL that is accepted reads back as itself. */
static inline void check_url(struct str bytes, struct arena *arena)
{
    struct store_url url;
    struct store_url again;

    if (bytes.len > 0 &&
        store_url_parse(arena_str(arena, bytes).ptr, arena, &url) == NULL) {
        struct str text = arena_printf(arena, "%s%s", url.origin, url.path);

        must(store_answer_is_key(text));
        must(store_url_parse(text.ptr, arena, &again) == NULL);
        must(strcmp(url.path, again.path) == 0);
    }
}

static inline void check_answer(struct str bytes)
{
    const struct store_range range = {2, 3};
    struct store_answer answer = answer_of(bytes);
    struct store_failure failure;
    struct arena arena = {0};
    struct store_keys keys;
    enum err err = store_answer_check_range(&answer, range, &failure);

    must(err || (answer.first == 2 && answer.sunk_bytes == range.bytes));
    check_failure(err, &answer, &failure);
    check_failure(store_answer_check_put(&answer, &failure), &answer, &failure);
    check_failure(store_answer_check_get(&answer, &failure), &answer, &failure);
    check_failure(store_answer_check_delete(&answer, &failure), &answer,
                  &failure);
    (void)store_answer_rejects_keys(&answer);
    for (int is_xml = 0; is_xml <= 1; is_xml++) {
        if (store_answer_read_keys(answer.text, is_xml, &arena, &keys)) {
            must(store_answer_is_key(str_of(keys.access_key)) &&
                 store_answer_is_key(str_of(keys.token)));
            must(store_answer_renew_ms(keys.expires_ms) >= STORE_RENEW_MS_MIN);
        }
    }
    check_url(bytes, &arena);
    arena_reset(&arena);
}

#endif

/* history_live.c - see history_live.h. */
#include "tools/sql/history_live.h"

#include "base/jsonwrite.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/memtext.h"

#include <sqlite3.h>

struct history_live {
    const struct sql_source *source;
    struct arena arena;  /* all from here on is of one query */
    struct map answers;  /* request -> struct str; only of series that exist */
    struct str received; /* null: the answer has no row */
};

/* A row of history.points */
static void history_live_take(void *arg, const struct jsontree *row)
{
    struct history_live *live = arg;

    live->received =
        arena_str(&live->arena, jsontree_member(row, "points")->text);
}

static void history_live_write_request(FILE *out, sqlite3_value **values)
{
    static const char *const members[] = {"metric", "topic", "group"};
    struct json request = JSON_BEGIN(out, JSON_WORD("verb", "history.points"));

    for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
        const unsigned char *text = sqlite3_value_text(values[i]);

        if (text != NULL) {
            JSON_ADD(
                &request,
                JSON_TEXT(members[i], str_sub(text, (size_t)sqlite3_value_bytes(
                                                        values[i]))));
        }
    }
    jsonwrite_end(&request);
}

/* Leaves the points in live->received. */
static enum err history_live_find(struct history_live *live, struct str request,
                                  struct why *why)
{
    struct str *known = map_find(&live->answers, request);
    enum err err;

    live->received = known == NULL ? STR_NULL : *known;
    if (known != NULL) {
        return ERR_NONE;
    }
    err = live->source->ask(live->source->arg, request, history_live_take, live,
                            why);
    if (!err && !str_is_null(live->received)) {
        known = ARENA_NEW(&live->arena, struct str);
        *known = live->received;
        (void)map_put(&live->answers, request, known);
    }
    return err;
}

static void history_live_call(sqlite3_context *context, int count,
                              sqlite3_value **values)
{
    struct history_live *live = sqlite3_user_data(context);
    struct why why = {{0}};
    struct memtext request;

    (void)count;
    history_live_write_request(memtext_open(&request), values);
    if (history_live_find(live, memtext_get(&request), &why)) {
        sqlite3_result_error(context, why.text, -1);
    } else if (!str_is_null(live->received)) {
        sqlite3_result_text64(context, live->received.ptr, live->received.len,
                              SQLITE_TRANSIENT, SQLITE_UTF8);
    }
    memtext_free(&request);
}

struct history_live *history_live_open(struct sqlite3 *db,
                                       const struct sql_source *source)
{
    struct history_live *live = MEM_NEW(struct history_live);

    live->source = source;
    must(sqlite3_create_function(db, "live_history", 3,
                                 SQLITE_UTF8 | SQLITE_INNOCUOUS, live,
                                 history_live_call, NULL, NULL) == SQLITE_OK);
    return live;
}

void history_live_forget(struct history_live *live)
{
    map_fini(&live->answers);
    arena_reset(&live->arena);
    *live = (struct history_live){.source = live->source};
}

void history_live_close(struct history_live *live)
{
    if (live != NULL) {
        history_live_forget(live);
        mem_free(live);
    }
}

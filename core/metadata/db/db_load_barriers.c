/* db_load_barriers.c - reads barriers and barrier_readers. */
#include "metadata/db/db_private.h"

#include "base/array.h"
#include "base/jsonscan.h"

enum {
    BARRIER_COLUMN_TOPIC,
    BARRIER_COLUMN_PHASE,
    BARRIER_COLUMN_SINCE,
    BARRIER_COLUMN_PROBLEM,
    BARRIER_COLUMN_ENDS,
    BARRIER_COLUMN_FIRST_ENDS,
    BARRIER_COLUMN_TRIES,
    BARRIER_COLUMN_WAIT_MS,
    BARRIER_COLUMN_CHANGE,
    BARRIER_COLUMN_LOG_INDEX,
    BARRIER_COLUMN_EPOCHS,
};

struct barrier_ends db_read_ends(struct arena *arena, struct str text)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value item;
    int64_t *items = NULL;
    int32_t count = 0;
    int64_t end;

    while (text.len > 0 && jsonscan_next(&scan, NULL, &item) &&
           str_to_i64(item.text, &end)) {
        *ARRAY_PUSH_LEAN(arena, items, count) = end;
    }
    return (struct barrier_ends){items, count};
}

/* False: they could not be read. */
static bool db_read_readers(struct db_loader *loader, struct str topic,
                            struct order_barrier *out)
{
    sqlite3_stmt *row = loader->children;
    struct str *lists[2] = {NULL, NULL};
    int32_t counts[2] = {0, 0};
    int code;

    sqlite3_reset(row);
    sqlite3_bind_text(row, 1, topic.ptr, (int)topic.len, SQLITE_STATIC);
    while ((code = sqlite3_step(row)) == SQLITE_ROW) {
        bool is_ignored = sqlite3_column_int(row, 1) != 0;

        *ARRAY_PUSH_LEAN(&loader->arena, lists[is_ignored],
                         counts[is_ignored]) =
            arena_str(&loader->arena, db_text(row, 0));
    }
    out->awaited = (struct barrier_groups){lists[false], counts[false]};
    out->ignored = (struct barrier_groups){lists[true], counts[true]};
    return code == SQLITE_DONE;
}

enum err db_load_barrier(struct db_loader *loader, sqlite3_stmt *row)
{
    struct topics *topics = &loader->state->topics;
    struct str name = db_text(row, BARRIER_COLUMN_TOPIC);
    const struct topic *topic = topics_find(topics, name);
    struct order_barrier barrier = {
        .since_ms = sqlite3_column_int64(row, BARRIER_COLUMN_SINCE),
        .problem = db_text(row, BARRIER_COLUMN_PROBLEM),
        .ends = db_read_ends(&loader->arena, db_text(row, BARRIER_COLUMN_ENDS)),
        .first_ends = db_read_ends(&loader->arena,
                                   db_text(row, BARRIER_COLUMN_FIRST_ENDS)),
        .tries = sqlite3_column_int(row, BARRIER_COLUMN_TRIES),
        .wait_ms = sqlite3_column_int(row, BARRIER_COLUMN_WAIT_MS),
        .change = sqlite3_column_int64(row, BARRIER_COLUMN_CHANGE),
        .index = sqlite3_column_int64(row, BARRIER_COLUMN_LOG_INDEX),
        .epochs = sqlite3_column_int64(row, BARRIER_COLUMN_EPOCHS)};
    struct topic *after;

    if (topic == NULL ||
        !barrier_phase_find(db_text(row, BARRIER_COLUMN_PHASE),
                            &barrier.phase) ||
        !db_read_readers(loader, name, &barrier)) {
        return db_damaged(loader, "barriers", name);
    }
    topic_unref(topics_set_barrier(topics, topic, &barrier, &after));
    return ERR_NONE;
}

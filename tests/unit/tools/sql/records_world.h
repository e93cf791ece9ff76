/* records_world.h - a log on a simulated disk, and SQLite with `records` over
 * it; the same records by storage/offline/dump.h, to compare. */
#ifndef UNIT_SQL_RECORDS_WORLD_H
#define UNIT_SQL_RECORDS_WORLD_H

#include "storage/offline/dump.h"
#include "storage/log/log_txn.h"
#include "tools/sql/records_time.h"
#include "unit/storage/log/one_log.h"
#include <sqlite3.h>

enum { WORLD_ROWS_MAX = 20000, WORLD_TEXT_BYTES = 2000 };

struct world_row {
    int64_t offset;
    int64_t timestamp;
};

struct world {
    struct one_log one; /* orders-3; the partitions before it are empty */
    int64_t log_start;
    int64_t high_watermark;
    int64_t unstable; /* offsets from the last stable one to the log's end */
    int asked;
    sqlite3 *db;
    struct sql_source source;
    struct records_options options;
    struct world_row rows[WORLD_ROWS_MAX]; /* by storage/offline/dump.h */
    size_t count;
};

/* The verb log.aborted. */
static inline void
world_tell_aborted(struct world *world, const struct jsontree *request,
                   void (*row)(void *row_arg, const struct jsontree *row),
                   void *row_arg)
{
    int64_t from = jsontree_number(request, "offset");
    struct aborted_list aborted = {0};

    assert_int_equal(log_find_aborted(world->one.log, from,
                                      from + jsontree_number(request, "count"),
                                      &aborted),
                     ERR_NONE);
    for (size_t i = 0; i < aborted.count; i++) {
        uint8_t bytes[ABORTED_BYTES];

        aborted_encode(bytes, &aborted.items[i]);
        row(row_arg, &(struct jsontree){.kind = JSONTREE_OBJECT,
                                        .text = str_sub(bytes, sizeof(bytes))});
    }
    aborted_list_fini(&aborted);
}

/* sql_source.ask */
static inline enum err world_answer(void *arg, struct str request,
                                    void (*row)(void *row_arg,
                                                const struct jsontree *row),
                                    void *row_arg, struct why *why)
{
    struct world *world = arg;
    struct arena arena = {0};
    struct jsontree *tree = NULL;
    bool is_known = strstr(request.ptr, "\"orders\"") != NULL;

    world->asked++;
    if (strstr(request.ptr, "log.aborted") != NULL) {
        assert_int_equal(jsontree_parse(request, &arena, &tree, why), ERR_NONE);
        world_tell_aborted(world, tree, row, row_arg);
        is_known = false;
    }
    for (int i = 0; is_known && i < 4; i++) {
        struct str text = arena_printf(
            &arena,
            "{\"topic\":\"orders\",\"partition\":%d,\"log_start\":%lld,"
            "\"high_watermark\":%lld,\"last_stable_offset\":%lld}",
            i, i < 3 ? 0 : (long long)world->log_start,
            i < 3 ? 0 : (long long)world->high_watermark,
            i < 3 ? 0 : (long long)(world->high_watermark - world->unstable));

        assert_int_equal(jsontree_parse(text, &arena, &tree, why), ERR_NONE);
        row(row_arg, tree);
    }
    arena_reset(&arena);
    return ERR_NONE;
}

static inline void world_open(struct world *world, uint64_t seed)
{
    *world = (struct world){0};
    one_init(&world->one, seed);
    assert_int_equal(sqlite3_open(":memory:", &world->db), SQLITE_OK);
    world->source = (struct sql_source){.ask = world_answer, .arg = world};
    world->options = (struct records_options){
        .partitions = partition_live_open(world->db, &world->source),
        .source = &world->source,
        .data_folder = "",
        .disk = world->one.disk};
    assert_int_equal(records_register(world->db, &world->options, NULL),
                     ERR_NONE);
    records_time_register(world->db, &world->options);
}

static inline void world_close(struct world *world)
{
    assert_int_equal(sqlite3_close(world->db), SQLITE_OK);
    partition_live_close(world->options.partitions);
    if (world->one.log != NULL) {
        one_close(&world->one);
    }
    one_fini(&world->one);
}

/* Appends the batch, and waits for the disk. Gives its first offset. */
static inline int64_t world_append(struct world *world, struct str batch)
{
    struct one_log *one = &world->one;
    struct one_append *a = ARENA_NEW(&one->arena, struct one_append);

    *a = (struct one_append){
        .one = one,
        .append = {.batch = (uint8_t *)(uintptr_t)batch.ptr,
                   .bytes = (uint32_t)batch.len,
                   .leader_epoch = MAX(0, log_last_epoch(one->log)),
                   .done = one_append_done}};
    simenv_run(one->simenv, one_do_append, a);
    assert_true(a->done);
    assert_int_equal(a->err, ERR_NONE);
    for (int i = 0;
         i < 100 && log_flushed_end(one->log) <= a->append.last_offset; i++) {
        one_settle(one);
    }
    return a->append.base_offset;
}

static inline void world_see(void *arg, const struct dump_event *event)
{
    struct world *world = arg;

    if (event->kind == DUMP_RECORD && event->offset >= world->log_start &&
        event->offset < world->high_watermark &&
        (event->batch->attributes & BATCH_CONTROL) == 0) {
        assert_true(world->count < WORLD_ROWS_MAX);
        world->rows[world->count++] =
            (struct world_row){event->offset, event->timestamp};
    }
}

/* Everything up to the end of the log can be read from now on; world->rows are
 * its records. */
static inline void world_show(struct world *world)
{
    struct dump_options options = {
        .records = true, .each = world_see, .arg = world};
    struct dump_counts counts;

    one_show(&world->one);
    world->log_start = log_local_start(world->one.log);
    world->high_watermark = log_end_offset(world->one.log);
    world->unstable = world->high_watermark - log_stable_end(world->one.log);
    partition_live_forget(world->options.partitions);
    world->count = 0;
    assert_int_equal(
        dump_folder(world->one.disk, ONE_FOLDER, &options, &counts, NULL),
        ERR_NONE);
}

/* The query's rows: columns with "|" between, lines with "\n"; or its error. */
static inline const char *world_ask(struct world *world, const char *query)
{
    static char text[WORLD_TEXT_BYTES];
    sqlite3_stmt *statement = NULL;
    size_t at = 0;
    int result = sqlite3_prepare_v2(world->db, query, -1, &statement, NULL);

    text[0] = '\0';
    while (result == SQLITE_OK || result == SQLITE_ROW) {
        result = sqlite3_step(statement);
        for (int i = 0;
             result == SQLITE_ROW && i < sqlite3_column_count(statement); i++) {
            const unsigned char *cell = sqlite3_column_text(statement, i);

            at += (size_t)snprintf(text + at, sizeof(text) - at, "%s%s",
                                   i > 0    ? "|"
                                   : at > 0 ? "\n"
                                            : "",
                                   cell == NULL ? "-" : (const char *)cell);
            assert_true(at < sizeof(text));
        }
    }
    if (result != SQLITE_DONE) {
        (void)snprintf(text, sizeof(text), "%s", sqlite3_errmsg(world->db));
    }
    (void)sqlite3_finalize(statement);
    return text;
}

#endif

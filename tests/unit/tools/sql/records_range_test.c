/* records_range_test.c - conditions on offsets and timestamps beside a full
 * scan: any log, any bounds, both directions. */
#include "unit/tools/sql/records_world.h"
#include <inttypes.h>
#include <stdlib.h>

enum { SEEDS = 12, BATCHES = 60, QUERIES = 150, KEYS = 9 };

static uint64_t seed;  /* of the test that runs */
static bool goes_back; /* timestamps do, now and then */

/* 0 for a bound of 0. */
static int64_t below(int64_t bound)
{
    return (int64_t)(fixture_random(&seed) % (uint64_t)MAX(bound, 1));
}

/* A batch of any codec. */
static struct str any_batch(struct world *world, int64_t *time)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str batch;
    char value[200];
    char key[2] = {0};

    memset(value, 'v', sizeof(value));
    options.attributes = (int16_t)below(CODEC_ZSTD + 1);
    batch_builder_init(&builder, &world->one.arena, &options, 256);
    for (int64_t left = 1 + below(12); left > 0; left--) {
        *time += goes_back && below(10) == 0 ? -below(500) : below(60);
        key[0] = (char)('a' + below(KEYS));
        batch_builder_add(
            &builder,
            &(struct batch_record){
                .timestamp = MAX(*time, 1),
                .key = str_of(key),
                .value = str_sub(value, (size_t)below(sizeof(value)))});
    }
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    if (below(8) == 0) {
        batch_set_timestamps((void *)(uintptr_t)batch.ptr, true, *time);
    }
    return batch;
}

static void do_compact(void *arg)
{
    struct one_log *one = arg;

    log_compact(one->log, env_wall_ms(simenv_env(one->simenv)));
}

/* Several segments; some of them compacted, where the seed says so; the start
 * may be raised. */
static void any_log(struct world *world)
{
    struct one_log *one = &world->one;
    bool is_compacted = below(2) == 0;
    int64_t time = 100000;

    one->config.segment_bytes = 3000;
    one->config.index_interval_bytes = 200 + (int32_t)below(800);
    one->config.compact = is_compacted;
    one->config.retain = !is_compacted;
    one->config.compaction_lag_ms_max = INT64_MAX;
    one->config.delete_retention_ms = 3600000;
    one_open(one, false);
    for (int i = 0; i < BATCHES; i++) {
        (void)world_append(world, any_batch(world, &time));
        if (is_compacted && below(20) == 0) {
            simclock_run_for_ms(&one->clock, 3000);
            one_show(one);
            simenv_run(one->simenv, do_compact, one);
            simclock_run_for_ms(&one->clock, 5000);
        }
    }
    one_show(one);
    if (below(3) == 0) {
        assert_int_equal(one_raise_start(one, below(log_end_offset(one->log))),
                         ERR_NONE);
    }
    world_show(world);
}

/* Conditions as a text, and the rows that meet them. */
struct bounds {
    char text[300];
    int64_t first;
    int64_t last;
    int64_t since;
    int64_t until;
};

static void bound(struct bounds *it, const char *column, int64_t value,
                  int64_t *low, int64_t *high)
{
    static const char *const ops[] = {">", ">=", "<", "<=", "="};
    int64_t op = below(10);
    size_t at = strlen(it->text);

    if (op >= (int64_t)ARRAY_COUNT(ops)) {
        return; /* none */
    }
    (void)snprintf(it->text + at, sizeof(it->text) - at, " and %s %s %" PRId64,
                   column, ops[op], value);
    if (op == 0 || op == 1 || op == 4) {
        *low = MAX(*low, value + (op == 0));
    }
    if (op >= 2) {
        *high = MIN(*high, value - (op == 2));
    }
}

static struct bounds any_bounds(const struct world *world)
{
    struct bounds it = {.last = INT64_MAX, .until = INT64_MAX};
    int64_t end = world->high_watermark + 5;

    bound(&it, "offset", below(end), &it.first, &it.last);
    bound(&it, "offset", below(end), &it.first, &it.last);
    if (below(2) == 0) {
        const struct world_row *some =
            &world->rows[below((int64_t)world->count)];

        bound(&it, "timestamp", some->timestamp, &it.since, &it.until);
        bound(&it, "timestamp", some->timestamp + below(300), &it.since,
              &it.until);
    }
    return it;
}

static bool is_in(const struct bounds *it, const struct world_row *row)
{
    return row->offset >= it->first && row->offset <= it->last &&
           row->timestamp >= it->since && row->timestamp <= it->until;
}

/* Gives the place of the next row within the bounds. */
static size_t next_in(const struct world *world, const struct bounds *it,
                      size_t at, int step)
{
    while (at < world->count && !is_in(it, &world->rows[at])) {
        at += (size_t)step; /* wraps around below 0 */
    }
    return at;
}

static void compare(struct world *world, const struct bounds *it,
                    const char *columns, bool is_backward)
{
    char query[600];
    sqlite3_stmt *statement = NULL;
    int step = is_backward ? -1 : 1;
    size_t at = next_in(world, it, is_backward ? world->count - 1 : 0, step);
    int result;

    (void)snprintf(query, sizeof(query),
                   "select %s from records where topic = 'orders' and "
                   "partition = 3%s order by offset%s",
                   columns, it->text, is_backward ? " desc" : "");
    assert_int_equal(sqlite3_prepare_v2(world->db, query, -1, &statement, NULL),
                     SQLITE_OK);
    while ((result = sqlite3_step(statement)) == SQLITE_ROW) {
        if (at >= world->count ||
            sqlite3_column_int64(statement, 0) != world->rows[at].offset ||
            (sqlite3_column_count(statement) > 1 &&
             sqlite3_column_int64(statement, 1) != world->rows[at].timestamp)) {
            fail_msg(
                "%s: offset %lld instead of %lld", query,
                (long long)sqlite3_column_int64(statement, 0),
                (long long)(at < world->count ? world->rows[at].offset : -1));
        }
        at = next_in(world, it, at + (size_t)step, step);
    }
    if (result != SQLITE_DONE || at < world->count) {
        fail_msg("%s: %s, and rows are missing", query,
                 sqlite3_errmsg(world->db));
    }
    (void)sqlite3_finalize(statement);
}

static void records_are_those_of_a_full_scan(void **state)
{
    goes_back = true;
    for (int i = 1; i <= SEEDS; i++) {
        struct world *world = MEM_NEW(struct world);

        seed = (uint64_t)i;
        world_open(world, seed);
        any_log(world);
        assert_true(world->count > 0);
        for (int j = 0; j < QUERIES; j++) {
            struct bounds it = any_bounds(world);

            compare(world, &it,
                    below(2) == 0 ? "offset" : "offset, timestamp, value",
                    below(2) == 0);
        }
        world_close(world);
        mem_free(world);
    }
}

/* ---- record_time() ---- */

static void record_time_is_near_that_of_the_next_record(void **state)
{
    goes_back = false;
    for (int i = 1; i <= SEEDS; i++) {
        struct world *world = MEM_NEW(struct world);
        size_t next = 0;

        seed = (uint64_t)i;
        world_open(world, seed);
        any_log(world);
        for (int64_t at = 0; at <= world->high_watermark; at++) {
            char query[100];
            int64_t time = -1;

            while (next < world->count && world->rows[next].offset < at) {
                next++;
            }
            (void)snprintf(
                query, sizeof(query),
                "select ifnull(record_time('orders', 3, %" PRId64 "), -1)", at);
            assert_true(str_to_i64(str_of(world_ask(world, query)), &time));
            if (next == world->count
                    ? time != -1
                    : llabs(time - world->rows[next].timestamp) > 100) {
                fail_msg("%s is %lld, not %lld", query, (long long)time,
                         next == world->count
                             ? -1LL
                             : (long long)world->rows[next].timestamp);
            }
        }
        world_close(world);
        mem_free(world);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_are_those_of_a_full_scan),
        cmocka_unit_test(record_time_is_near_that_of_the_next_record),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

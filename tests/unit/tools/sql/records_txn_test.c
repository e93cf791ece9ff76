/* records_txn_test.c - random transactions in a real log, beside a list of what
 * consumers get: the table `records`, and the end that lag counts to. */
#include "storage/log/log_txn.h"
#include "unit/tools/sql/records_world.h"
#include "wire/marker.h"

enum { PRODUCERS = 3, STEPS = 120, SEEDS = 6 };

/* Every batch has one record, so a step is an offset. */
struct story {
    struct world world;
    int64_t producers[STEPS]; /* of an open transaction; otherwise 0 */
    bool is_hidden[STEPS];
    int64_t end;
};

static void story_write(struct story *story, int64_t producer_id)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str batch;

    if (producer_id > 0) {
        options.attributes = BATCH_TRANSACTIONAL;
        options.producer_id = producer_id;
        options.producer_epoch = 0;
        options.base_sequence = (int32_t)story->end;
    }
    batch_builder_init(&builder, &story->world.one.arena, &options, 256);
    batch_builder_add(&builder, &(struct batch_record){.value = STR_LIT("v")});
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    (void)world_append(&story->world, batch);
    story->producers[story->end++] = producer_id;
}

static void story_end(struct story *story, int64_t producer_id,
                      enum control_type type)
{
    uint8_t *marker = arena_raw(&story->world.one.arena, MARKER_BYTES);

    marker_write(marker, producer_id, 0,
                 &(struct control_marker){.type = type});
    (void)world_append(&story->world, str_sub(marker, MARKER_BYTES));
    for (int64_t i = 0; i < story->end; i++) {
        if (story->producers[i] == producer_id) {
            story->producers[i] = 0;
            story->is_hidden[i] = type == CONTROL_ABORT;
        }
    }
    story->is_hidden[story->end++] = true;
}

static struct story *story_open(uint64_t seed)
{
    struct story *story = MEM_NEW(struct story);

    world_open(&story->world, seed);
    story->world.one.config.segment_bytes = 1000;
    story->world.one.config.index_interval_bytes = 150;
    one_open(&story->world.one, false);
    return story;
}

static void story_close(struct story *story)
{
    world_close(&story->world);
    mem_free(story);
}

static void check_query(struct story *story, const char *order)
{
    struct arena *arena = &story->world.one.arena;
    struct str query = arena_printf(arena,
                                    "select offset from records where topic = "
                                    "'orders' and partition = 3 order by "
                                    "offset %s",
                                    order);
    bool is_back = strcmp(order, "desc") == 0;
    sqlite3_stmt *rows = NULL;
    int64_t stable = 0;

    while (stable < story->end && story->producers[stable] == 0) {
        stable++;
    }
    assert_int_equal(
        sqlite3_prepare_v2(story->world.db, query.ptr, -1, &rows, NULL),
        SQLITE_OK);
    for (int64_t i = 0; i < stable; i++) {
        int64_t offset = is_back ? stable - 1 - i : i;

        if (!story->is_hidden[offset]) {
            assert_int_equal(sqlite3_step(rows), SQLITE_ROW);
            assert_int_equal(sqlite3_column_int64(rows, 0), offset);
        }
    }
    assert_int_equal(sqlite3_step(rows), SQLITE_DONE);
    assert_int_equal(sqlite3_finalize(rows), SQLITE_OK);
}

static struct log_hidden check_hidden(struct story *story,
                                      struct log_hidden known)
{
    struct log *log = story->world.one.log;
    struct log_hidden hidden = log_find_hidden(log, story->end, known, STEPS);
    int64_t from = story->end;

    while (from > 0 && story->is_hidden[from - 1]) {
        from--;
    }
    assert_true(hidden.is_whole);
    assert_int_equal(hidden.from, from);
    assert_true(log_markers_end(log) == story->end || from == story->end);
    return hidden;
}

static void readers_get_exactly_the_committed_records(void **state)
{
    (void)state;
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        struct story *story = story_open(seed);
        struct log_hidden known = {0};
        uint32_t random = seed;

        while (story->end < STEPS) {
            int64_t producer_id;
            uint32_t choice;

            random = random * 1664525U + 1013904223U;
            producer_id = 1 + (random >> 8) % PRODUCERS;
            choice = random >> 28;
            if (choice < 9) {
                story_write(story, choice == 0 ? 0 : producer_id);
            } else {
                story_end(story, producer_id,
                          choice < 11 ? CONTROL_COMMIT : CONTROL_ABORT);
            }
            world_show(&story->world);
            known = check_hidden(story, known);
            if (story->end % 10 == 0) {
                check_query(story, "asc");
                check_query(story, "desc");
            }
        }
        story_close(story);
    }
}

static void a_long_abort_takes_several_bounded_searches(void **state)
{
    struct story *story = story_open(1);
    struct log_hidden hidden = {0};
    int searches = 0;

    (void)state;
    story_write(story, 0);
    one_show(&story->world.one);
    assert_int_equal(log_markers_end(story->world.one.log), 0);
    while (story->end < STEPS - 1) {
        story_write(story, 1);
    }
    story_end(story, 1, CONTROL_ABORT);
    one_close(&story->world.one);
    one_open(&story->world.one, true);
    one_show(&story->world.one);
    assert_int_equal(log_markers_end(story->world.one.log), STEPS);
    for (; !hidden.is_whole && searches < STEPS; searches++) {
        hidden = log_find_hidden(story->world.one.log, STEPS, hidden, 20);
    }
    assert_int_equal(hidden.from, 1);
    assert_in_range(searches, 4, 12);
    story_close(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(readers_get_exactly_the_committed_records),
        cmocka_unit_test(a_long_abort_takes_several_bounded_searches),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* records_race_test.c - the broker deletes and compacts while a query reads. */
#include "storage/files/names.h"
#include "unit/tools/sql/records_world.h"

enum { BATCHES = 40, KEYS = 5 };

/* Some segments, each of some batches of one record; the keys take turns. */
static void fill(struct world *world, bool is_compacted)
{
    struct one_log *one = &world->one;

    one->config.segment_bytes = 400;
    one->config.index_interval_bytes = 100;
    one->config.compact = is_compacted;
    one->config.retain = !is_compacted;
    one->config.compaction_lag_ms_max = INT64_MAX;
    one->config.delete_retention_ms = 3600000;
    one_open(one, false);
    for (int i = 0; i < BATCHES; i++) {
        struct batch_options options = BATCH_OPTIONS;
        struct batch_builder builder;
        char key[2] = {(char)('a' + i % KEYS), '\0'};
        struct str batch;

        batch_builder_init(&builder, &one->arena, &options, 256);
        batch_builder_add(&builder,
                          &(struct batch_record){.timestamp = i + 1,
                                                 .key = str_of(key),
                                                 .value = STR_LIT("v")});
        assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
        (void)world_append(world, batch);
    }
    simclock_run_for_ms(&one->clock, 3000);
    world_show(world);
}

static void do_compact(void *arg)
{
    struct one_log *one = arg;

    log_compact(one->log, env_wall_ms(simenv_env(one->simenv)));
}

/* The query, after it gave so many rows. */
static sqlite3_stmt *begin(struct world *world, int rows, const char *order)
{
    sqlite3_stmt *statement = NULL;
    char query[200];

    (void)snprintf(query, sizeof(query),
                   "select offset, key from records where topic = 'orders' and "
                   "partition = 3 order by offset%s",
                   order);
    assert_int_equal(sqlite3_prepare_v2(world->db, query, -1, &statement, NULL),
                     SQLITE_OK);
    for (int i = 0; i < rows; i++) {
        assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
    }
    return statement;
}

/* Segments are deleted at any time: no error, no row twice, none out of order,
 * and all that are left of the log at the end. */
static void records_go_on_at_the_new_start_of_the_log(void **state)
{
    for (int rows = 0; rows < BATCHES; rows += 3) {
        struct world *world = MEM_NEW(struct world);
        int64_t last = rows - 1;
        int64_t start = 25;
        sqlite3_stmt *statement;
        int result;

        world_open(world, 1);
        fill(world, false);
        statement = begin(world, rows, "");
        assert_int_equal(one_raise_start(&world->one, start), ERR_NONE);
        simclock_run_for_ms(&world->one.clock, 5000);
        while ((result = sqlite3_step(statement)) == SQLITE_ROW) {
            int64_t offset = sqlite3_column_int64(statement, 0);

            assert_true(offset == last + 1 ||
                        (offset > last && offset <= start));
            last = offset;
        }
        assert_int_equal(result, SQLITE_DONE);
        assert_int_equal(last, BATCHES - 1);
        (void)sqlite3_finalize(statement);
        world_close(world);
        mem_free(world);
    }
}

/* The log is compacted meanwhile: the last record of each key comes. */
static void records_lose_none_to_a_compaction(void **state)
{
    static const char *const orders[] = {"", " desc"};

    for (int i = 0; i < 2 * BATCHES; i += 3) {
        bool is_backward = i % 2 == 1;
        int64_t before = is_backward ? INT64_MAX : -1;
        int64_t newest[KEYS] = {0};
        struct world *world = MEM_NEW(struct world);
        sqlite3_stmt *statement;
        int result;

        world_open(world, 1);
        fill(world, true);
        statement = begin(world, 0, orders[is_backward]);
        for (int row = 0; (result = sqlite3_step(statement)) == SQLITE_ROW;
             row++) {
            int64_t offset = sqlite3_column_int64(statement, 0);
            int key = sqlite3_column_text(statement, 1)[0] - 'a';

            assert_true(is_backward ? offset < before : offset > before);
            before = offset;
            newest[key] = MAX(newest[key], offset);
            if (row == i / 2) {
                simenv_run(world->one.simenv, do_compact, &world->one);
                simclock_run_for_ms(&world->one.clock, 5000);
            }
        }
        assert_int_equal(result, SQLITE_DONE);
        for (int key = 0; key < KEYS; key++) {
            assert_int_equal(newest[key], BATCHES - KEYS + key);
        }
        (void)sqlite3_finalize(statement);
        world_close(world);
        mem_free(world);
    }
}

/* The bytes of a file behind those of another one. */
static void append_file(struct disk *disk, const char *from, struct file *into,
                        uint64_t *position)
{
    char *bytes = NULL;
    size_t count = 0;
    struct iovec part;

    assert_int_equal(disk_read_all(disk, from, 1 << 20, &bytes, &count, NULL),
                     ERR_NONE);
    part = (struct iovec){bytes, count};
    assert_int_equal(file_write(into, *position, &part, 1, NULL), ERR_NONE);
    *position += count;
    mem_free(bytes);
}

/* Half way through a compaction the new segment is a .log.swap, and of those
 * that it replaces only the first one is there. */
static void records_are_found_in_a_segment_that_replaces_others(void **state)
{
    struct world *world = MEM_NEW(struct world);
    struct disk *disk;
    struct file *file = NULL;
    uint64_t position = 0;
    int64_t second = 0;
    char path[NAMES_PATH_BYTES];

    world_open(world, 1);
    disk = world->one.disk;
    fill(world, false);
    do {
        names_path(path, ONE_FOLDER, ++second, NAMES_LOG);
    } while (!disk_exists(disk, path));
    assert_int_equal(file_open(disk,
                               ONE_FOLDER "/00000000000000000000.log.swap",
                               FILE_WRITE, &file, NULL),
                     ERR_NONE);
    append_file(disk, ONE_FOLDER "/00000000000000000000.log", file, &position);
    append_file(disk, path, file, &position);
    file_close(file);
    assert_int_equal(disk_remove(disk, path, NULL), ERR_NONE);
    assert_string_equal(
        world_ask(world, "select count(*), sum(length(value)) from records "
                         "where topic = 'orders'"),
        "40|40");
    world_close(world);
    mem_free(world);
}

static void records_of_a_topic_that_goes_end_with_an_error(void **state)
{
    struct world *world = MEM_NEW(struct world);

    world_open(world, 1);
    fill(world, false);
    one_close(&world->one);
    assert_int_equal(disk_rename(world->one.disk, ONE_FOLDER,
                                 "/log/orders-3.x-delete", NULL),
                     ERR_NONE);
    assert_non_null(strstr(
        world_ask(world, "select value from records where topic = 'orders'"),
        "was the topic deleted?"));
    world_close(world);
    mem_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_go_on_at_the_new_start_of_the_log),
        cmocka_unit_test(records_lose_none_to_a_compaction),
        cmocka_unit_test(records_are_found_in_a_segment_that_replaces_others),
        cmocka_unit_test(records_of_a_topic_that_goes_end_with_an_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

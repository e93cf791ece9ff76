/* log_reserve_test.c - the logs of a loop share a reading of the free space. */
#include "unit/storage/log/one_log.h"

enum { LOGS = 5, SECONDS = 4, RESERVE_BYTES = 1 << 20 };

static uint32_t readings;
static uint64_t free_bytes;

static uint64_t count_free_bytes(struct disk *disk, const char *path)
{
    readings++;
    return free_bytes;
}

static struct log *open_partition(struct one_log *one, int32_t partition)
{
    struct log_options options = {
        .folder = arena_printf(&one->arena, "/log/orders-%d", partition).ptr,
        .topic = STR_LIT("orders"),
        .partition = partition,
        .topic_id = {{1, 2, 3}},
        .config = one->config,
        .failed = one_failed,
        .failed_arg = one};
    struct log *log = NULL;

    assert_int_equal(log_open(simenv_env(one->simenv), &options, &log,
                              &one->report, &one->why),
                     ERR_NONE);
    return log;
}

static void append_to_all(struct one_log *one, struct log **logs, enum err err)
{
    struct one_batch batch = {.count = 1, .value_bytes = 10, .producer_id = 2};

    for (int i = 0; i < LOGS; i++) {
        one->log = logs[i];
        assert_int_equal(one_append(one, batch)->err, err);
    }
    simclock_run_for_ms(&one->clock, 1000);
}

static void slow_logs_share_a_reading_until_the_disk_is_full(void **state)
{
    struct log *logs[LOGS];
    const struct disk_ops *simulated;
    struct disk_ops counting;
    struct one_log one;

    one_init(&one, 1);
    one.config.reserve_bytes = RESERVE_BYTES;
    simulated = one.disk->ops;
    counting = *simulated;
    counting.free_bytes = count_free_bytes;
    one.disk->ops = &counting;
    free_bytes = UINT32_MAX;
    for (int32_t i = 0; i < LOGS; i++) {
        logs[i] = open_partition(&one, i);
    }
    append_to_all(&one, logs, ERR_NONE);
    readings = 0;
    for (int i = 0; i < SECONDS; i++) {
        append_to_all(&one, logs, ERR_NONE);
    }
    assert_int_equal(readings, SECONDS);
    free_bytes = RESERVE_BYTES;
    append_to_all(&one, logs, ERR_FULL);
    free_bytes = UINT32_MAX;
    append_to_all(&one, logs, ERR_NONE);
    one.disk->ops = simulated;
    for (int i = 0; i < LOGS; i++) {
        one.log = logs[i];
        one_close(&one);
    }
    one_fini(&one);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(slow_logs_share_a_reading_until_the_disk_is_full),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* plan_loss_test.c - a plan counts the same records while the broker replaces
 * segments with a compacted one. */
#include "config/trial/plan_look_private.h"
#include "unit/storage/offline/half_swap.h"

static enum err ask_nobody(const struct plan_look *look, struct str request,
                           void (*row)(void *arg, const struct jsontree *row),
                           void *arg, struct why *why)
{
    return ERR_NOT_FOUND;
}

/* The records that the topic would lose with these settings. */
static int64_t count_lost(struct one_log *one, int64_t start,
                          struct topic_settings after)
{
    static const struct plan_asker asker = {.ask = ask_nobody};
    struct topic_partition replicas[4] = {0};
    struct topic topic = {.name = STR_LIT("orders"),
                          .partitions = replicas,
                          .partitions_count = 4,
                          .settings = {.cleanup_policy = TOPIC_CLEANUP_DELETE,
                                       .retention_ms = -1,
                                       .retention_bytes = -1}};
    struct look_partition partitions[4];
    struct plan_look look = {
        .folder = "", .asker = &asker, .now_ms = HALF_SWAP_RECORDS};
    struct plan_item item = {0};
    struct look_topic used = {.topic = &topic,
                              .partitions = partitions,
                              .cleanup = &item,
                              .after = after};

    for (int i = 0; i < 4; i++) {
        partitions[i] =
            (struct look_partition){.disk = one->disk, .nearest = one->disk};
    }
    partitions[3].start = start;
    partitions[3].end = HALF_SWAP_RECORDS;
    plan_loss_count(&look, &used, 1, &one->arena);
    if (item.loss == NULL) {
        return 0;
    }
    assert_false(item.loss->may_be_fewer || item.loss->may_be_more);
    return item.loss->records;
}

static void expect_at_each_step(int64_t start, struct topic_settings after,
                                int64_t lost)
{
    struct half_swap swap;

    half_swap_open(&swap, 0);
    do {
        assert_int_equal(count_lost(&swap.one, start, after), lost);
    } while (half_swap_step(&swap));
    one_fini(&swap.one);
}

static void a_plan_counts_displaced_keys_during_a_swap(void **state)
{
    struct topic_settings after = {.cleanup_policy = TOPIC_CLEANUP_COMPACT};

    expect_at_each_step(0, after, HALF_SWAP_RECORDS - HALF_SWAP_KEYS);
    expect_at_each_step(30, after, HALF_SWAP_RECORDS - HALF_SWAP_KEYS - 30);
}

static void a_plan_counts_expired_records_during_a_swap(void **state)
{
    struct topic_settings after = {.cleanup_policy = TOPIC_CLEANUP_DELETE,
                                   .retention_ms = HALF_SWAP_RECORDS - 30,
                                   .retention_bytes = -1};

    expect_at_each_step(0, after, 30);
}

static void a_plan_counts_records_beyond_a_size_during_a_swap(void **state)
{
    struct topic_settings after = {.cleanup_policy = TOPIC_CLEANUP_DELETE,
                                   .retention_ms = -1,
                                   .retention_bytes =
                                       (int64_t)70 * HALF_SWAP_BATCH_BYTES};

    expect_at_each_step(0, after, HALF_SWAP_RECORDS - 70);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_plan_counts_displaced_keys_during_a_swap),
        cmocka_unit_test(a_plan_counts_expired_records_during_a_swap),
        cmocka_unit_test(a_plan_counts_records_beyond_a_size_during_a_swap),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* splits_core_test.c - when there is advice on split batches, and which. */
#include "plugin/attach/splits_core.h"

#include "lib/fixture.h"

static struct arena arena;

static int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

/* Notes batches of 100 records in 50 parts. */
static void note(struct splits *splits, int count, struct splits_batch batch)
{
    batch.records = 100;
    batch.parts = 50;
    for (int i = 0; i < count; i++) {
        splits_note(splits, &batch);
    }
}

static bool has_advice(const struct splits *splits, int64_t now_ms)
{
    return !str_is_null(splits_advise(splits, now_ms, &arena).problem);
}

static void only_many_small_parts_are_bad(void **state)
{
    assert_true(splits_is_bad(39, 4));
    assert_false(splits_is_bad(40, 4));
    assert_false(splits_is_bad(3, 3));
}

static void advice_needs_enough_recent_parts(void **state)
{
    struct splits splits = {0};

    note(&splits, 19, (struct splits_batch){.now_ms = 5});
    assert_false(has_advice(&splits, 5));
    note(&splits, 1, (struct splits_batch){.now_ms = 5});
    assert_non_null(strstr(splits_advise(&splits, 5, &arena).problem.ptr,
                           "50.0 parts for each batch, 2.0 records for each"));
    assert_non_null(strstr(splits_advise(&splits, 5, &arena).problem.ptr,
                           "stays for 5 minutes"));
    assert_true(has_advice(&splits, 4 + SPLITS_FORGET_MS));
    assert_false(has_advice(&splits, 5 + SPLITS_FORGET_MS));
    note(&splits, 1, (struct splits_batch){.now_ms = 5 + SPLITS_FORGET_MS});
    assert_false(has_advice(&splits, 5 + SPLITS_FORGET_MS));
}

static void the_remedy_fits_the_client_and_the_hash(void **state)
{
    static const struct {
        const char *software;
        enum splits_hash hash;
        const char *remedy;
    } cases[] = {
        {"librdkafka", SPLITS_MURMUR2, "partitioner=murmur2_random"},
        {"confluent-kafka-go", SPLITS_CRC32, "partitioner=consistent_random"},
        {"librdkafka", SPLITS_NO_HASH, "raise linger.ms in"},
        {"apache-kafka-java", SPLITS_CRC32, "(CRC32 of the key)"},
        {"apache-kafka-java", SPLITS_NO_HASH, "linger.ms and batch.size"},
        {"kafka-python", SPLITS_NO_HASH, "linger_ms and batch_size"},
        {"", SPLITS_MURMUR2, "(murmur2 of the key)"},
        {"sarama", SPLITS_NO_HASH, "the linger time"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct splits splits = {0};

        note(&splits, 20,
             (struct splits_batch){.software = str_of(cases[i].software),
                                   .hash = cases[i].hash});
        assert_non_null(strstr(splits_advise(&splits, 0, &arena).remedy.ptr,
                               cases[i].remedy));
    }
}

static void a_client_without_a_name_is_known_by_its_id(void **state)
{
    struct splits splits = {0};

    note(
        &splits, 20,
        (struct splits_batch){.client_id = STR_LIT("kafka-python-producer-1")});
    assert_non_null(strstr(splits_advise(&splits, 0, &arena).remedy.ptr,
                           "raise linger_ms and batch_size"));
    note(&splits, 1, (struct splits_batch){.client_id = STR_LIT("shop")});
    assert_non_null(strstr(splits_advise(&splits, 0, &arena).remedy.ptr,
                           "batch_size in kafka-python"));
}

/* 100 producers take turns, and move on by `step` partitions in each round. */
static bool is_spread_after(struct splits *splits, int rounds, int step)
{
    for (int i = 0; i < 100 * rounds; i++) {
        note(splits, 1,
             (struct splits_batch){.sender = (uint64_t)(1 + i % 100),
                                   .lane = i % 100 + i / 100 * step});
    }
    return splits_advise(splits, 0, &arena).is_spread;
}

static void producers_with_a_partition_each_do_not_spread(void **state)
{
    struct splits splits = {0};

    assert_false(is_spread_after(&splits, 100, 0));
    assert_true(is_spread_after(&splits, 2, 1));
    assert_false(is_spread_after(&splits, 20, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_many_small_parts_are_bad),
        cmocka_unit_test(advice_needs_enough_recent_parts),
        cmocka_unit_test(the_remedy_fits_the_client_and_the_hash),
        cmocka_unit_test(producers_with_a_partition_each_do_not_spread),
        cmocka_unit_test(a_client_without_a_name_is_known_by_its_id),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}

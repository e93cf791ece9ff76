/* advice_core_test.c - when there is advice on split batches and on lost order,
 * and which. */
#include "plugin/attach/advice_core.h"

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

static struct advice advise(const struct splits *splits,
                            const struct spread *spread, int64_t now_ms)
{
    const struct attachment plugin = {.plugin = STR_LIT("p"),
                                      .on_error = ATTACHMENT_REJECT,
                                      .options = STR_LIT("{}"),
                                      .keep = STR_LIT("{}")};

    return advice_give(&(struct advice_facts){.topic = STR_LIT("t"),
                                              .plugin = &plugin,
                                              .splits = splits,
                                              .spread = spread,
                                              .now_ms = now_ms},
                       &arena);
}

static struct advice advise_splits(const struct splits *splits, int64_t now_ms)
{
    return advise(splits, &(struct spread){0}, now_ms);
}

static bool has_advice(const struct splits *splits, int64_t now_ms)
{
    return !str_is_null(advise_splits(splits, now_ms).problem);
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
    assert_non_null(strstr(advise_splits(&splits, 5).problem.ptr,
                           "50.0 parts for each batch, 2.0 records for each"));
    assert_non_null(
        strstr(advise_splits(&splits, 5).problem.ptr, "stays for 5 minutes"));
    assert_true(has_advice(&splits, 4 + SPLITS_FORGET_MS));
    assert_false(has_advice(&splits, 5 + SPLITS_FORGET_MS));
    note(&splits, 1, (struct splits_batch){.now_ms = 5 + SPLITS_FORGET_MS});
    assert_false(has_advice(&splits, 5 + SPLITS_FORGET_MS));
}

static void a_slow_narrow_producer_gets_no_advice(void **state)
{
    for (int64_t step_ms = 10; step_ms <= 100; step_ms *= 10) {
        struct splits splits = {0};

        for (int64_t i = 0; i < 100; i++) {
            note(&splits, 1,
                 (struct splits_batch){.is_narrow = true,
                                       .now_ms = i * step_ms});
        }
        assert_int_equal(has_advice(&splits, 100 * step_ms), step_ms == 10);
    }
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
        assert_non_null(
            strstr(advise_splits(&splits, 0).remedy.ptr, cases[i].remedy));
    }
}

static void a_client_without_a_name_is_known_by_its_id(void **state)
{
    struct splits splits = {0};

    note(
        &splits, 20,
        (struct splits_batch){.client_id = STR_LIT("kafka-python-producer-1")});
    assert_non_null(strstr(advise_splits(&splits, 0).remedy.ptr,
                           "raise linger_ms and batch_size"));
    note(&splits, 1, (struct splits_batch){.client_id = STR_LIT("shop")});
    assert_non_null(strstr(advise_splits(&splits, 0).remedy.ptr,
                           "batch_size in kafka-python"));
}

/* 100 producers take turns, and move on by `step` partitions in each round. */
static bool is_spread_after(struct spread *spread, int rounds, int step)
{
    for (int i = 0; i < 100 * rounds; i++) {
        spread_note(spread,
                    &(struct spread_batch){.sender = (uint64_t)(1 + i % 100),
                                           .lane = i % 100 + i / 100 * step});
    }
    return spread->is_spread;
}

static void producers_with_a_partition_each_do_not_spread(void **state)
{
    struct spread spread = {0};

    assert_false(is_spread_after(&spread, 100, 0));
    assert_true(is_spread_after(&spread, 2, 1));
    assert_false(is_spread_after(&spread, SPREAD_STEADY_BATCHES + 1, 0));
}

/* The advice after a Java producer has sent this batch to two lanes. */
static struct advice advise_after(struct spread_batch batch, int64_t later_ms)
{
    struct spread spread = {0};

    batch.sender = 1;
    batch.now_ms = 1;
    batch.client_id = STR_LIT("t-producer");
    batch.software = STR_LIT("apache-kafka-java");
    for (batch.lane = 0; batch.lane < 2; batch.lane++) {
        spread_note(&spread, &batch);
    }
    return advise(&(struct splits){0}, &spread, 1 + later_ms);
}

static void lost_order_gets_a_new_client_id_and_the_batch_size(void **state)
{
    const struct spread_batch batch = {.records = 2, .has_read_record = true};

    assert_string_equal(
        advise_after(batch, 0).remedy.ptr,
        "in config.lua, write partitioner = { \"p\", narrow = { client_ids = { "
        "\"t-producer-2\" } } } for this topic, and run `tidemark apply`; then "
        "deploy the producer with the client id t-producer-2, and with "
        "batch.size=500000");
    assert_null(advise_after(batch, SPLITS_FORGET_MS).remedy.ptr);
}

static void order_is_safe_by_key_and_with_single_records(void **state)
{
    static const struct spread_batch batches[] = {
        {.records = 1, .has_read_record = true},
        {.records = 2, .has_read_record = true, .is_by_key = true},
        {.records = 2, .has_several_homes = true},
    };

    for (size_t i = 0; i < ARRAY_COUNT(batches); i++) {
        assert_null(advise_after(batches[i], 0).problem.ptr);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_many_small_parts_are_bad),
        cmocka_unit_test(advice_needs_enough_recent_parts),
        cmocka_unit_test(a_slow_narrow_producer_gets_no_advice),
        cmocka_unit_test(the_remedy_fits_the_client_and_the_hash),
        cmocka_unit_test(producers_with_a_partition_each_do_not_spread),
        cmocka_unit_test(lost_order_gets_a_new_client_id_and_the_batch_size),
        cmocka_unit_test(order_is_safe_by_key_and_with_single_records),
        cmocka_unit_test(a_client_without_a_name_is_known_by_its_id),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}

/* Requests of administrators about brokers, partitions and their logs. */
#include "unit/server/api/api_world.h"

static struct api_world world;

static int open_world(void **state)
{
    world_open(&world, 3);
    return 0;
}

static int close_world(void **state)
{
    world_close(&world);
    return 0;
}

/* Names in descending order, each twice. */
static void more_names_than_a_page_takes_come_in_order_and_once(void **state)
{
    enum { NAMES = 5000, PAGE = 2000 };
    struct client client = client_open(&world);
    struct arena arena = {0};
    struct describe_topic_partitions_request in;
    struct describe_topic_partitions_request_cursor cursor;
    int32_t told = 0;
    int pages = 0;

    describe_topic_partitions_request_init(&in);
    in.topics_count = 2 * NAMES;
    in.topics = arena_array(&arena, 2 * (size_t)NAMES, sizeof(*in.topics));
    for (int32_t i = 0; i < 2 * NAMES; i++) {
        in.topics[i].name =
            arena_printf(&arena, "absent-%05d", NAMES - 1 - i % NAMES);
    }
    do {
        struct describe_topic_partitions_response out;

        must(client_ask(&client, API_DESCRIBE_TOPIC_PARTITIONS, 0,
                        describe_topic_partitions, &in, &out));
        assert_in_range(out.topics_count, 1, PAGE);
        for (int32_t i = 0; i < out.topics_count; i++) {
            assert_true(
                str_eq(out.topics[i].name,
                       arena_printf(&arena, "absent-%05d", (int)told++)));
            assert_int_equal(out.topics[i].error_code,
                             ERR_UNKNOWN_TOPIC_OR_PARTITION);
        }
        in.cursor = NULL;
        if (out.next_cursor != NULL) {
            cursor.topic_name = arena_str(&arena, out.next_cursor->topic_name);
            cursor.partition_index = out.next_cursor->partition_index;
            in.cursor = &cursor;
        }
        pages++;
    } while (in.cursor != NULL);
    assert_int_equal(told, NAMES);
    assert_int_equal(pages, (NAMES + PAGE - 1) / PAGE);
    arena_reset(&arena);
    client_close(&client);
}

/* Their logs belong to all loops. */
static void records_of_many_partitions_are_deleted_at_once(void **state)
{
    enum { PARTITIONS = 8 };
    struct client client = client_open(&world);
    struct delete_records_request_partition p[PARTITIONS + 1];
    struct delete_records_request_topic t = {.name = STR_LIT("trimmed"),
                                             .partitions = p,
                                             .partitions_count =
                                                 PARTITIONS + 1};
    struct delete_records_request in = {
        .topics = &t, .topics_count = 1, .timeout_ms = 10000};
    struct delete_records_response out;

    assert_int_equal(client_create(&client, "trimmed", PARTITIONS, NULL),
                     ERR_NONE);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(client_produce(&client, "trimmed", i, 10, 10, NULL),
                         ERR_NONE);
        p[i].partition_index = i;
        p[i].offset = i + 1;
    }
    p[PARTITIONS].partition_index = 0; /* again: this one holds */
    p[PARTITIONS].offset = -1;
    must(client_ask(&client, API_DELETE_RECORDS, 2, delete_records, &in, &out));
    assert_int_equal(out.topics[0].partitions_count, PARTITIONS);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        struct delete_records_response_partition *one =
            &out.topics[0].partitions[i];

        assert_int_equal(one->partition_index, i);
        assert_int_equal(one->error_code, ERR_NONE);
        assert_int_equal(one->low_watermark, i == 0 ? 10 : i + 1);
    }
    client_send_fetch(&client, "trimmed", 3, 3, 1, 0);
    assert_int_equal(client_fetched(&client).error_code,
                     ERR_OFFSET_OUT_OF_RANGE);
    client_close(&client);
}

/* Each round, all clients trim the same partition to different offsets. */
static void trims_of_one_partition_do_not_disturb_each_other(void **state)
{
    enum { CLIENTS = 8, ROUNDS = 40 };
    struct client clients[CLIENTS];

    for (int32_t i = 0; i < CLIENTS; i++) {
        clients[i] = client_open(&world);
    }
    assert_int_equal(client_create(&clients[0], "rivals", 1, NULL), ERR_NONE);
    assert_int_equal(
        client_produce(&clients[0], "rivals", 0, CLIENTS * ROUNDS, 10, NULL),
        ERR_NONE);
    for (int32_t round = 0; round < ROUNDS; round++) {
        int64_t highest = 0;

        for (int32_t i = 0; i < CLIENTS; i++) {
            struct delete_records_request_partition p = {
                .offset = (round + 1) * CLIENTS - i};
            struct delete_records_request_topic t = {.name = STR_LIT("rivals"),
                                                     .partitions = &p,
                                                     .partitions_count = 1};
            struct delete_records_request in = {.topics = &t,
                                                .topics_count = 1};

            client_tell(&clients[i], API_DELETE_RECORDS, 2, delete_records,
                        &in);
        }
        for (int32_t i = 0; i < CLIENTS; i++) {
            struct delete_records_response out;

            must(client_hear(&clients[i], API_DELETE_RECORDS, 2, delete_records,
                             &out));
            assert_int_equal(out.topics[0].partitions[0].error_code, ERR_NONE);
            highest = MAX(highest, out.topics[0].partitions[0].low_watermark);
        }
        assert_int_equal(highest, (round + 1) * CLIENTS);
    }
    for (int32_t i = 0; i < CLIENTS; i++) {
        client_close(&clients[i]);
    }
}

/* The same partition a thousand times is one answer. */
static void what_is_named_often_is_described_once(void **state)
{
    enum { TIMES = 1000 };
    int32_t indexes[TIMES] = {0};
    struct client client = client_open(&world);
    struct describe_log_dirs_request_describable_log_dir_topic dirs_topic = {
        .topic = STR_LIT("often"),
        .partitions = indexes,
        .partitions_count = TIMES};
    struct describe_log_dirs_request dirs = {.topics = &dirs_topic,
                                             .topics_count = 1};
    struct describe_log_dirs_response dirs_out;
    struct describe_producers_request_topic topic = {
        .name = STR_LIT("often"),
        .partition_indexes = indexes,
        .partition_indexes_count = TIMES};
    struct describe_producers_request producers = {.topics = &topic,
                                                   .topics_count = 1};
    struct describe_producers_response producers_out;

    assert_int_equal(client_create(&client, "often", 1, NULL), ERR_NONE);
    must(client_ask(&client, API_DESCRIBE_LOG_DIRS, 4, describe_log_dirs, &dirs,
                    &dirs_out));
    assert_int_equal(dirs_out.results[0].topics_count, 1);
    assert_int_equal(dirs_out.results[0].topics[0].partitions_count, 1);
    must(client_ask(&client, API_DESCRIBE_PRODUCERS, 0, describe_producers,
                    &producers, &producers_out));
    assert_int_equal(producers_out.topics_count, 1);
    assert_int_equal(producers_out.topics[0].partitions_count, 1);
    client_close(&client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(more_names_than_a_page_takes_come_in_order_and_once),
        cmocka_unit_test(records_of_many_partitions_are_deleted_at_once),
        cmocka_unit_test(trims_of_one_partition_do_not_disturb_each_other),
        cmocka_unit_test(what_is_named_often_is_described_once),
    };

    return cmocka_run_group_tests(tests, open_world, close_world);
}

/* records_test.c - the table `records`: values, errors, and any condition
 * beside a full scan. */
#include "base/bytes.h"
#include "unit/tools/sql/records_world.h"

#define FROM_ORDERS " from records where topic = 'orders' "

/* ---- values ---- */

static struct str one_record(struct world *world, struct str key,
                             struct str value, const struct record_header *list,
                             int32_t count)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str batch;

    options.attributes = CODEC_ZSTD;
    batch_builder_init(&builder, &world->one.arena, &options, 256);
    batch_builder_add(&builder, &(struct batch_record){.timestamp = 17,
                                                       .key = key,
                                                       .value = value,
                                                       .headers = list,
                                                       .headers_count = count});
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    return batch;
}

static void records_are_text_where_they_are_utf8(void **state)
{
    const struct {
        struct str value;
        const char *kind;
    } cases[] = {
        {STR_LIT("{\"name\":\"Zo\xc3\xab\"}"), "text"},
        {STR_LIT(""), "text"},
        {STR_LIT("x"), "text"},
        {STR_LIT("a text of more than sixty-four bytes, so that a whole block "
                 "is looked at"),
         "text"},
        {STR_LIT("more than sixty-four bytes with a character behind them, "
                 "an \xe2\x82\xac is it"),
         "text"},
        {STR_LIT("\xff"), "blob"},
        {STR_LIT("1234567\0"), "blob"},
        {STR_LIT("a NUL behind some words\0and more of them"), "blob"},
        {STR_LIT("half a character \xe2\x82"), "blob"},
        {STR_NULL, "null"},
    };
    struct world *world = MEM_NEW(struct world);

    world_open(world, 1);
    one_open(&world->one, false);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        (void)world_append(
            world, one_record(world, cases[i].value, cases[i].value, NULL, 0));
    }
    world_show(world);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        char query[200];
        char want[100];

        (void)snprintf(query, sizeof(query),
                       "select typeof(value), typeof(key), "
                       "ifnull(length(cast(value as blob)), 0)" FROM_ORDERS
                       "and offset = %zu",
                       i);
        (void)snprintf(want, sizeof(want), "%s|%s|%zu", cases[i].kind,
                       cases[i].kind, cases[i].value.len);
        assert_string_equal(world_ask(world, query), want);
    }
    assert_string_equal(
        world_ask(world,
                  "select json_extract(value, '$.name'), codec, "
                  "timestamp, partition, topic" FROM_ORDERS "and offset = 0"),
        "Zo\xc3\xab|zstd|17|3|orders");
    world_close(world);
    mem_free(world);
}

static void records_have_their_headers_as_json(void **state)
{
    const struct record_header headers[] = {
        {STR_LIT("trace"), STR_LIT("17")},
        {STR_LIT("say \"hi\""), STR_NULL},
        {STR_LIT("raw"), STR_LIT("\xff")},
        {STR_LIT("a\0b"), STR_LIT("\xff")},
    };
    struct world *world = MEM_NEW(struct world);

    world_open(world, 1);
    one_open(&world->one, false);
    (void)world_append(world, one_record(world, STR_NULL, STR_NULL, headers,
                                         ARRAY_COUNT(headers)));
    (void)world_append(world, one_record(world, STR_NULL, STR_NULL, NULL, 0));
    world_show(world);
    assert_string_equal(
        world_ask(world, "select headers, headers ->> 'trace'" FROM_ORDERS),
        "{\"trace\":\"17\",\"say \\\"hi\\\"\":null,\"raw_base64\":\"/w==\","
        "\"a\\u0000b_base64\":\"/w==\"}|17\n-|-");
    world_close(world);
    mem_free(world);
}

static void records_of_a_batch_tell_what_its_header_says(void **state)
{
    struct world *world = MEM_NEW(struct world);

    world_open(world, 1);
    one_open(&world->one, false);
    (void)one_put(&world->one, (struct one_batch){.count = 3,
                                                  .timestamp = 5,
                                                  .producer_id = 9,
                                                  .epoch = 1,
                                                  .sequence = 0,
                                                  .value_bytes = 4});
    (void)one_put(&world->one, (struct one_batch){.count = 1});
    world_show(world);
    assert_string_equal(
        world_ask(world,
                  "select offset, producer_id, producer_epoch, sequence, "
                  "leader_epoch, codec, batch_offset, batch_bytes" FROM_ORDERS),
        "0|9|1|0|0|none|0|94\n1|9|1|1|0|none|0|94\n2|9|1|2|0|none|0|94\n"
        "3|-|-|-|0|none|3|68");
    world_close(world);
    mem_free(world);
}

/* ---- what is asked ---- */

static void records_say_what_a_query_lacks(void **state)
{
    static const struct {
        const char *query;
        const char *answer; /* a part of it */
    } cases[] = {
        {"select * from records", "add where topic = 'NAME'"},
        {"select * from records where partition = 3", "add where topic"},
        {"select * from records where topic = 'order'",
         "there is no topic \"order\""},
        {"select * from records where topic = 'orders' and offset > 'x'",
         "records.offset is a number, and \"x\" is not"},
        {"select count(*) from records a join records b using (offset) where "
         "a.topic in "
         "('orders', 'x') and b.topic in ('orders', 'y')",
         "5"},
        {"select count(*) from records where topic is 'orders'", "5"},
        {"select count(*) from records where topic = cast('orders' as blob)",
         "0"},
        {"select count(*) from records where topic = 'orders' || char(0)", "0"},
        {"select count(*) from (select '1' t union select 'x') cross join "
         "records on "
         "offset <= t where topic = 'orders'",
         "7"},
        {"select count(*) from records where topic = null", "0"},
        {"select count(*) from records where topic in ('orders', 'order')",
         "5"},
        {"select count(*) from records where (topic = 'orders' and partition = "
         "3 and offset < 2) or (topic = 'orders' and offset > 0)",
         "5"},
        {"select count(*) from records r, (select 'orders' as t union all "
         "select 'gone') where r.topic = t",
         "5"},
        {"select count(*) from records where topic = 'orders' and topic = 'x'",
         "0"},
        {"select min(offset), max(offset) from records where topic = 'orders'",
         "0|4"},
        {"select max(offset) from records where topic = 'orders' and "
         "partition = 3",
         "4"},
    };
    struct world *world = MEM_NEW(struct world);

    world_open(world, 1);
    one_open(&world->one, false);
    (void)one_put(&world->one, (struct one_batch){.count = 5});
    world_show(world);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const char *answer = world_ask(world, cases[i].query);

        if (strstr(answer, cases[i].answer) == NULL) {
            fail_msg("%s: %s", cases[i].query, answer);
        }
    }
    world_close(world);
    mem_free(world);
}

static void records_end_at_the_high_watermark(void **state)
{
    struct world *world = MEM_NEW(struct world);

    world_open(world, 1);
    one_open(&world->one, false);
    (void)one_put(&world->one, (struct one_batch){.count = 5});
    (void)one_put(&world->one, (struct one_batch){.count = 5});
    world_show(world);
    (void)one_put(&world->one, (struct one_batch){.count = 5});
    assert_string_equal(
        world_ask(world, "select count(*), max(offset)" FROM_ORDERS), "10|9");
    assert_string_equal(world_ask(world, "select offset" FROM_ORDERS
                                         "order by partition, offset desc "
                                         "limit 2"),
                        "9\n8");
    world_close(world);
    mem_free(world);
}

/* ---- damage ---- */

/* Of three batches the second one has a wrong byte, in the records or in the
 * header. */
static void records_name_damage_and_the_way_past_it(void **state)
{
    static const uint64_t places[] = {70, 16, 8};

    for (size_t i = 0; i < ARRAY_COUNT(places); i++) {
        struct world *world = MEM_NEW(struct world);
        uint64_t bytes;
        const char *answer;

        world_open(world, 1);
        one_open(&world->one, false);
        (void)one_put(&world->one,
                      (struct one_batch){.count = 5, .value_bytes = 10});
        bytes =
            (uint64_t)one_file_bytes(&world->one, "00000000000000000000.log");
        (void)one_put(&world->one,
                      (struct one_batch){.count = 5, .value_bytes = 10});
        (void)one_put(&world->one,
                      (struct one_batch){.count = 5, .value_bytes = 10});
        world_show(world);
        assert_true(simdisk_rot(world->one.sim,
                                ONE_FOLDER "/00000000000000000000.log",
                                bytes + places[i], 0x40));
        answer = world_ask(world, "select sum(length(value))" FROM_ORDERS);
        if (strstr(answer, "the batch at offset 5 is damaged") == NULL ||
            strstr(answer, "add: and offset >= 10") == NULL) {
            fail_msg("byte %d: %s", (int)places[i], answer);
        }
        answer = world_ask(world, "select sum(length(value))" FROM_ORDERS
                                  "and partition = 3 order by offset desc");
        assert_non_null(strstr(answer, "the batch at offset 5 is damaged"));
        assert_string_equal(world_ask(world,
                                      "select sum(length(value))" FROM_ORDERS
                                      "and offset >= 10"),
                            "50");
        assert_string_equal(world_ask(world,
                                      "select sum(length(value))" FROM_ORDERS
                                      "and offset < 5"),
                            "50");
        world_close(world);
        mem_free(world);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_are_text_where_they_are_utf8),
        cmocka_unit_test(records_have_their_headers_as_json),
        cmocka_unit_test(records_of_a_batch_tell_what_its_header_says),
        cmocka_unit_test(records_say_what_a_query_lacks),
        cmocka_unit_test(records_end_at_the_high_watermark),
        cmocka_unit_test(records_name_damage_and_the_way_past_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* cut_core_test.c - a client's batch becomes one batch for each home. */
#include "lib/fixture.h"
#include "plugin/route/cut_core.h"
#include "plugin/route/memo_core.h"

enum { RECORDS_MAX = 64, PARTS_MAX = 8 };

struct fixture {
    struct arena arena;
    struct cut_source source;
};

static int setup(void **state)
{
    static struct fixture f;

    f = (struct fixture){0};
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    arena_reset(&((struct fixture *)*state)->arena);
    return 0;
}

/* A batch whose record i has the key "ki", the time 1000 + i and a value. */
static void build(struct fixture *f, int32_t count, int16_t codec)
{
    static const struct record_header headers[] = {{{"h", 1}, {"v", 1}}};
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str out = STR_NULL;

    options.attributes = codec;
    options.producer_id = 7;
    options.producer_epoch = 1;
    options.base_sequence = 40;
    batch_builder_init(&builder, &f->arena, &options, 0);
    for (int32_t i = 0; i < count; i++) {
        struct str key = arena_printf(&f->arena, "k%d", i);

        batch_builder_add(&builder, &(struct batch_record){
                                        .timestamp = 1000 + i,
                                        .key = key,
                                        .value = i % 3 ? key : STR_NULL,
                                        .headers = headers,
                                        .headers_count = i % 2,
                                    });
    }
    assert_int_equal(batch_builder_finish(&builder, &out), ERR_NONE);
    f->source = (struct cut_source){.batch = (const uint8_t *)out.ptr,
                                    .batch_bytes_max = 1 << 20};
    assert_int_equal(batch_parse(out.ptr, out.len, &f->source.header),
                     ERR_NONE);
    f->source.payload_header = f->source.header;
    assert_int_equal(batch_payload(out.ptr, &f->source.header, 1 << 20,
                                   &f->arena, &f->source.payload),
                     ERR_NONE);
}

/* Checks that the part has exactly the records of its runs, whole. */
static void check_part(struct fixture *f, const struct receipt_part *part,
                       struct str batch)
{
    struct batch_header header;
    struct record_iter iter;
    struct record record;
    struct str payload;
    int32_t seen = 0;

    assert_int_equal(batch_parse(batch.ptr, batch.len, &header), ERR_NONE);
    assert_int_equal(header.record_count, part->count);
    assert_int_equal(header.last_offset_delta, part->count - 1);
    assert_int_equal(
        batch_payload(batch.ptr, &header, 1 << 20, &f->arena, &payload),
        ERR_NONE);
    record_iter_init(&iter, &header, payload);
    for (int32_t r = 0; r < part->runs_count; r++) {
        for (int32_t i = 0; i < part->runs[r].count; i++, seen++) {
            int32_t at = part->runs[r].first + i;
            struct str key = arena_printf(&f->arena, "k%d", at);

            assert_true(record_iter_next(&iter, &record));
            assert_int_equal(record.offset_delta, seen);
            assert_int_equal(record_timestamp(&header, &record), 1000 + at);
            assert_true(str_eq(record.key, key));
            assert_true(str_eq(record.value, at % 3 ? key : STR_NULL));
            assert_int_equal(record.headers_count, at % 2);
        }
    }
    assert_int_equal(record_iter_finish(&iter), ERR_NONE);
}

static void each_home_gets_its_records_in_order(void **state)
{
    struct fixture *f = *state;
    uint64_t random = 1;

    for (int round = 0; round < 200; round++) {
        struct receipt_run runs[PARTS_MAX][RECORDS_MAX];
        struct receipt_part parts[PARTS_MAX];
        struct str out[PARTS_MAX];
        int32_t count = 1 + (int32_t)(fixture_random(&random) % RECORDS_MAX);
        int32_t homes = 1 + (int32_t)(fixture_random(&random) % PARTS_MAX);

        build(f, count, (int16_t)(fixture_random(&random) % 5));
        for (int32_t p = 0; p < homes; p++) {
            parts[p] = (struct receipt_part){.runs = runs[p]};
        }
        for (int32_t i = 0; i < count; i++) {
            struct receipt_part *part =
                &parts[fixture_random(&random) % (uint64_t)homes];

            part->runs[part->runs_count++] = (struct receipt_run){i, 1};
            part->count++;
        }
        assert_int_equal(cut_parts(&f->source, parts, homes, &f->arena, out),
                         ERR_NONE);
        for (int32_t p = 0; p < homes; p++) {
            assert_int_equal(str_is_null(out[p]), parts[p].count == 0);
            if (parts[p].count > 0) {
                check_part(f, &parts[p], out[p]);
            }
        }
        arena_reset(&f->arena);
    }
}

static void a_batch_that_moves_whole_keeps_its_bytes(void **state)
{
    struct fixture *f = *state;
    struct receipt_run run = {0, 10};
    struct receipt_part part = {.runs = &run, .runs_count = 1, .count = 10};
    struct str out;

    build(f, 10, CODEC_ZSTD);
    assert_int_equal(cut_parts(&f->source, &part, 1, &f->arena, &out),
                     ERR_NONE);
    assert_int_equal(out.len, f->source.header.bytes);
    assert_ptr_not_equal(out.ptr, f->source.batch);
    assert_memory_equal(out.ptr, f->source.batch, out.len);
}

static void slow_codecs_become_lz4_unless_the_topic_asks_for_them(void **state)
{
    static const int wanted[][3] = {{CODEC_NONE, CODEC_NONE, CODEC_NONE},
                                    {CODEC_GZIP, CODEC_LZ4, CODEC_GZIP},
                                    {CODEC_SNAPPY, CODEC_SNAPPY, CODEC_SNAPPY},
                                    {CODEC_LZ4, CODEC_LZ4, CODEC_LZ4},
                                    {CODEC_ZSTD, CODEC_LZ4, CODEC_ZSTD}};
    struct fixture *f = *state;
    struct receipt_run run = {3, 50};
    struct receipt_part part = {.runs = &run, .runs_count = 1, .count = 50};

    for (int codec = 0; codec < 5; codec++) {
        for (int keep = 0; keep < 2; keep++) {
            struct batch_header header;
            struct str out;

            build(f, 60, (int16_t)codec);
            f->source.keep_codec = keep != 0;
            f->source.level = COMPRESS_LEVEL_DEFAULT;
            assert_int_equal(cut_parts(&f->source, &part, 1, &f->arena, &out),
                             ERR_NONE);
            assert_int_equal(batch_parse(out.ptr, out.len, &header), ERR_NONE);
            assert_int_equal(header.attributes & BATCH_CODEC_MASK,
                             wanted[codec][1 + keep]);
        }
    }
}

/* Cuts the first records out of the batch, and returns the part's codec. */
static int codec_of_part(struct fixture *f, int32_t count)
{
    struct receipt_run run = {0, count};
    struct receipt_part part = {.runs = &run, .runs_count = 1, .count = count};
    struct batch_header header;
    struct str out;

    f->source.level = COMPRESS_LEVEL_DEFAULT;
    assert_int_equal(cut_parts(&f->source, &part, 1, &f->arena, &out),
                     ERR_NONE);
    check_part(f, &part, out);
    assert_int_equal(batch_parse(out.ptr, out.len, &header), ERR_NONE);
    return header.attributes & BATCH_CODEC_MASK;
}

static void tiny_parts_are_compressed_only_if_the_topic_asks(void **state)
{
    struct fixture *f = *state;

    for (int codec = CODEC_GZIP; codec <= CODEC_ZSTD; codec++) {
        build(f, 60, (int16_t)codec);
        assert_int_equal(codec_of_part(f, 4), CODEC_NONE);
        f->source.avoids_lz4 = true;
        assert_int_equal(codec_of_part(f, 4), CODEC_NONE);
        assert_int_equal(codec_of_part(f, 50), codec);
        f->source.keep_codec = true;
        assert_int_equal(codec_of_part(f, 4), codec);
    }
}

static void a_tiny_part_is_compressed_if_only_then_it_fits(void **state)
{
    struct fixture *f = *state;

    build(f, 60, CODEC_GZIP);
    assert_int_equal(codec_of_part(f, 30), CODEC_NONE);
    f->source.batch_bytes_max = 400;
    assert_int_equal(codec_of_part(f, 30), CODEC_GZIP);
}

static void a_part_gets_its_number_when_it_is_sent(void **state)
{
    struct fixture *f = *state;
    struct receipt_run run = {3, 4};
    struct receipt_part part = {.runs = &run, .runs_count = 1, .count = 4};
    struct batch_header header;
    struct str out;

    build(f, 10, CODEC_NONE);
    assert_int_equal(cut_parts(&f->source, &part, 1, &f->arena, &out),
                     ERR_NONE);
    cut_number(
        (uint8_t *)(uintptr_t)out.ptr,
        &(struct cut_producer){
            .id = 99, .epoch = 3, .sequence = 12, .is_transactional = true});
    assert_int_equal(batch_parse(out.ptr, out.len, &header), ERR_NONE);
    assert_int_equal(header.attributes, BATCH_TRANSACTIONAL);
    assert_int_equal(header.producer_id, 99);
    assert_int_equal(header.producer_epoch, 3);
    assert_int_equal(header.base_sequence, 12);
    cut_number((uint8_t *)(uintptr_t)out.ptr, &(struct cut_producer){.id = -1});
    assert_int_equal(batch_parse(out.ptr, out.len, &header), ERR_NONE);
    assert_int_equal(header.attributes, 0);
    assert_int_equal(header.producer_id, -1);
    assert_int_equal(header.producer_epoch, -1);
    assert_int_equal(header.base_sequence, -1);
}

static void the_append_time_of_the_broker_holds_for_parts(void **state)
{
    struct fixture *f = *state;
    struct receipt_run run = {3, 4};
    struct receipt_part part = {.runs = &run, .runs_count = 1, .count = 4};
    struct batch_header header;
    struct str out;

    build(f, 10, CODEC_NONE);
    batch_set_timestamps((uint8_t *)(uintptr_t)f->source.batch, true, 5000);
    assert_int_equal(batch_parse(f->source.batch,
                                 (size_t)f->source.header.bytes,
                                 &f->source.header),
                     ERR_NONE);
    assert_int_equal(cut_parts(&f->source, &part, 1, &f->arena, &out),
                     ERR_NONE);
    assert_int_equal(batch_parse(out.ptr, out.len, &header), ERR_NONE);
    assert_int_equal(header.attributes & BATCH_LOG_APPEND_TIME,
                     BATCH_LOG_APPEND_TIME);
    assert_int_equal(header.max_timestamp, 5000);
}

static void a_part_that_outgrows_the_topic_is_refused(void **state)
{
    struct fixture *f = *state;
    struct receipt_run run = {3, 4};
    struct receipt_part part = {.runs = &run, .runs_count = 1, .count = 4};
    struct str out;

    build(f, 10, CODEC_NONE);
    f->source.batch_bytes_max = 80;
    assert_int_equal(cut_parts(&f->source, &part, 1, &f->arena, &out),
                     ERR_TOO_LARGE);
}

static int32_t mixed_homes[] = {1, 1, CUT_DROPPED, 1, CUT_DEAD_LETTER, 0};
static const struct cut_plan mixed = {.homes = mixed_homes,
                                      .count = 6,
                                      .partitions = 2,
                                      .dead_letters = {.topic = {{9}}}};

static void dropped_records_and_dead_letters_leave_no_gap(void **state)
{
    struct fixture *f = *state;
    struct receipt_part *parts;
    struct str out[3];

    build(f, 6, CODEC_NONE);
    assert_int_equal(cut_group(&mixed, &f->arena, &parts), 3);
    assert_int_equal(parts[0].runs_count, 2);
    assert_true(receipt_home_eq(parts[1].home, mixed.dead_letters));
    assert_memory_equal(cut_ungroup(parts, 3, 6, &f->arena), mixed_homes,
                        sizeof(mixed_homes));
    for (int selections = 0; selections < 3; selections++) {
        assert_int_equal(cut_parts(&f->source, parts, 3, &f->arena, out),
                         ERR_NONE);
        check_part(f, &parts[0], out[0]);
        assert_true(str_is_null(out[1]));
        check_part(f, &parts[2], out[2]);
        cut_select(&f->source, mixed_homes, &f->arena);
        assert_int_equal(f->source.payload_header.record_count, 4);
    }
}

static void a_memo_keeps_as_many_causes_as_fit(void **state)
{
    struct fixture *f = *state;
    struct letter_cause causes[RECORDS_MAX * 2];
    int32_t homes[ARRAY_COUNT(causes)];
    const struct cut_plan plan = {.homes = homes, .count = ARRAY_COUNT(homes)};
    struct memo memo = {.checksum = 7, .is_changed = true, .causes = causes};
    struct str bytes;

    for (int i = 0; i < plan.count; i++) {
        homes[i] = i == 2 ? 0 : CUT_DEAD_LETTER;
        causes[i] =
            (struct letter_cause){STR_LIT("s"), STR_LIT("p"), STR_LIT("v"),
                                  arena_printf(&f->arena, "%400d", i / 2)};
    }
    bytes = memo_encode(&memo, &plan, &f->arena);
    assert_true(bytes.len < MEMO_BYTES_MAX + 16);
    assert_int_equal(memo_decode(bytes, &plan, &f->arena, &memo), ERR_NONE);
    assert_true(memo.checksum == 7 && memo.is_changed);
    for (int i = 3; i < 70; i++) {
        assert_true(str_eq(memo.causes[i].reason, causes[i].reason));
    }
    assert_non_null(strstr(memo.causes[100].reason.ptr, "lost"));
    bytes.len--;
    assert_int_equal(memo_decode(bytes, &plan, &f->arena, &memo),
                     ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            dropped_records_and_dead_letters_leave_no_gap, setup, teardown),
        cmocka_unit_test_setup_teardown(a_memo_keeps_as_many_causes_as_fit,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(each_home_gets_its_records_in_order,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_batch_that_moves_whole_keeps_its_bytes, setup, teardown),
        cmocka_unit_test_setup_teardown(
            tiny_parts_are_compressed_only_if_the_topic_asks, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_tiny_part_is_compressed_if_only_then_it_fits, setup, teardown),
        cmocka_unit_test_setup_teardown(
            slow_codecs_become_lz4_unless_the_topic_asks_for_them, setup,
            teardown),
        cmocka_unit_test_setup_teardown(a_part_gets_its_number_when_it_is_sent,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            the_append_time_of_the_broker_holds_for_parts, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_part_that_outgrows_the_topic_is_refused, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* convert_core_test.c - the batches of a copy, as text: "FIRST-LAST" has
 * records, "(FIRST-LAST)" is a gap, and "abort@OFFSET" is a marker. */
#include "tools/mirror/convert_core.h"
#include "lib/fixture.h"
#include "metadata/model/mirror_core.h"
#include "plugin/host/reason_core.h"
#include "plugin/tm/tm_fate.h"
#include "storage/log/compact_batch_core.h"
#include "wire/marker.h"

static struct arena arena;
static struct writer answer;
static struct why why;

static int begin(void **state)
{
    (void)state;
    arena_reset(&arena);
    writer_init(&answer, &arena, 4096);
    return 0;
}

/* Adds a batch of producer 7 to the answer, and returns it. */
static uint8_t *add(int64_t base, int count, const char *key, int64_t time)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str batch;

    options.base_offset = base;
    options.producer_id = 7;
    batch_builder_init(&builder, &arena, &options, 100);
    for (int i = 0; i < count; i++) {
        batch_builder_add(&builder, &(struct batch_record){.timestamp = time,
                                                           .key = str_of(key)});
    }
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    return memcpy(writer_take(&answer, batch.len), batch.ptr, batch.len);
}

static struct str take_answer(void)
{
    struct str bytes = writer_output(&answer);

    writer_init(&answer, &arena, 4096);
    return bytes;
}

static const char *converted(struct convert *convert, int64_t high_watermark)
{
    const char *text = "";
    struct str out;
    enum err err = convert_answer(convert, take_answer(), high_watermark,
                                  &arena, &out, &why);

    if (err) {
        return err == ERR_INVALID ? "stop" : "retry";
    }
    while (out.len > 0) {
        struct control_marker marker;
        struct batch_header h;

        assert_int_equal(batch_parse(out.ptr, out.len, &h), ERR_NONE);
        if (marker_parse(out.ptr, &h, &marker)) {
            assert_int_equal(marker.type, CONTROL_ABORT);
            text =
                arena_printf(&arena, "%s abort@%ld", text, h.base_offset).ptr;
        } else {
            assert_int_equal(h.producer_id,
                             h.record_count ? MIRROR_PRODUCER_BITS + 7 : -1);
            text = arena_printf(&arena,
                                h.record_count ? "%s %ld-%ld" : "%s (%ld-%ld)",
                                text, h.base_offset, batch_last_offset(&h))
                       .ptr;
        }
        out = str_sub(out.ptr + h.bytes, out.len - (size_t)h.bytes);
    }
    return text + (text[0] == ' ');
}

static struct convert at(int64_t end, int64_t fetch_offset)
{
    return (struct convert){
        .end = end, .fetch_offset = fetch_offset, .last.offset = -1};
}

/* A copy that ends with the offsets 7 to 9. */
static struct convert resumed(void)
{
    struct convert convert = at(10, 9);

    add(7, 3, "k", 1);
    assert_int_equal(convert_expect(&convert, take_answer()), ERR_NONE);
    return convert;
}

static void gaps_are_filled_and_a_cut_batch_is_left(void **state)
{
    struct convert convert = at(0, 0);

    (void)state;
    add(0, 2, "k", 1);
    add(2, 1, "k", 1);
    add(9, 2, "k", 1);
    add(11, 1, "k", 1);
    add(20, 1, "k", 1);
    answer.at--;
    assert_string_equal(converted(&convert, 30), "0-1 2-2 (3-8) 9-10 11-11");
    assert_int_equal(convert.fetch_offset, 12);
}

static void a_log_start_may_be_far_or_inside_a_batch(void **state)
{
    struct convert convert = at(0, 15);

    (void)state;
    assert_string_equal(converted(&convert, 20), "");
    add(10, 10, "k", 1);
    assert_string_equal(converted(&convert, 20), "(0-9) 10-19");
    convert = at(0, 3000000000);
    assert_string_equal(converted(&convert, 3000000000),
                        "(0-2147483646) (2147483647-2999999999)");
    convert = at(0, INT64_MAX);
    assert_string_equal(converted(&convert, INT64_MAX), "stop");
}

static void deleted_offsets_abort_the_open_transactions_once(void **state)
{
    const struct describe_producers_response_producer_state producers[] = {
        {.current_txn_start_offset = 0},
        {.current_txn_start_offset = -1},
        {.current_txn_start_offset = 3}};
    struct convert convert = {
        5, 9, {-1, 0, 0}, producers, .producers_count = 3};

    (void)state;
    add(9, 1, "k", 1);
    add(15, 1, "k", 1);
    assert_string_equal(converted(&convert, 16),
                        "abort@5 abort@6 (7-8) 9-9 (10-14) 15-15");
    convert.fetch_offset = 17;
    assert_string_equal(converted(&convert, 17), "stop");
}

static void the_source_must_have_the_last_record(void **state)
{
    static const struct {
        int base, count;
        const char *key;
        int time;
        const char *result;
    } cases[] = {{7, 3, "k", 1, "20-20"},       {7, 3, "other", 1, "stop"},
                 {7, 3, NULL, 1, "stop"},       {7, 3, "k", 2, "stop"},
                 {9, 1, "k", 1, "stop"},        {7, 4, "k", 1, "stop"},
                 {12, 8, "k", 2, "12-19 20-20"}};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct convert convert = resumed();

        add(cases[i].base, cases[i].count, cases[i].key, cases[i].time);
        add(20, 1, "k", 1);
        assert_non_null(strstr(converted(&convert, 21), cases[i].result));
    }
}

static void only_two_known_producers_can_differ(void **state)
{
    (void)state;
    for (int id = -1; id <= 0; id++) {
        struct convert convert = resumed();
        uint8_t *batch = add(7, 3, "k", 1);

        bytes_put_i64(batch + BATCH_PRODUCER_ID_AT, id);
        batch_seal(batch);
        assert_string_equal(converted(&convert, 10), id < 0 ? "" : "stop");
    }
}

static void a_low_watermark_or_an_emptied_batch_proves_nothing(void **state)
{
    struct convert convert = resumed();

    (void)state;
    assert_string_equal(converted(&convert, 9), "");
    assert_int_equal(convert.fetch_offset, 9);
    compact_header(
        &(struct batch_header){.base_offset = 2, .last_offset_delta = 10},
        writer_take(&answer, BATCH_HEADER_BYTES));
    assert_string_equal(converted(&convert, 13), "(10-12)");
}

static void wrong_batches_are_never_copied(void **state)
{
    struct convert convert = at(0, 0);

    (void)state;
    add(0, 1, "k", 1);
    add(1, 1, "k", 1)[BATCH_HEADER_BYTES]++;
    assert_string_equal(converted(&convert, 9), "0-0");
    add(1, 1, "k", 1)[BATCH_HEADER_BYTES]++;
    assert_string_equal(converted(&convert, 9), "retry");
    add(0, 1, "k", 1);
    assert_string_equal(converted(&convert, 9), "retry");
    add(1, 1, "k", 1)[BATCH_MAGIC_AT] = 1;
    assert_string_equal(converted(&convert, 9), "stop");
    add(8, 2, "k", 1);
    assert_string_equal(converted(&convert, 9), "");
    add(8, 2, "k", 1);
    assert_string_equal(converted(&convert, 9), "retry");
    add(3, 1, "k", 1);
    add(2, 4, "k", 1);
    assert_string_equal(converted(&convert, 9), "retry");
}

static void the_null_of_an_older_source_is_never_copied(void **state)
{
    struct record_header mark = {STR_LIT(CHAIN_MARK),
                                 STR_LIT(REASON_ON_FETCH_FAILED)};
    struct batch_options options = BATCH_OPTIONS;

    (void)state;
    for (int is_ours = 0; is_ours < 2; is_ours++) {
        struct convert convert = {.may_withhold = is_ours};
        struct batch_builder builder;
        struct str batch;

        batch_builder_init(&builder, &arena, &options, 100);
        batch_builder_add(&builder, &(struct batch_record){.headers = &mark,
                                                           .headers_count = 1});
        assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
        assert_int_equal(
            convert_answer(&convert, batch, 1, &arena, &batch, &why),
            is_ours ? ERR_POLICY_VIOLATION : ERR_NONE);
    }
}

#define TEST(name) cmocka_unit_test_setup(name, begin)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(gaps_are_filled_and_a_cut_batch_is_left),
        TEST(a_log_start_may_be_far_or_inside_a_batch),
        TEST(deleted_offsets_abort_the_open_transactions_once),
        TEST(the_source_must_have_the_last_record),
        TEST(only_two_known_producers_can_differ),
        TEST(a_low_watermark_or_an_emptied_batch_proves_nothing),
        TEST(the_null_of_an_older_source_is_never_copied),
        TEST(wrong_batches_are_never_copied),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

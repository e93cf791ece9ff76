/* object_core_test.c - where an object ends, what its row and trailer say, and
 * what the readers make of changed bytes. */
#include "lib/fixture.h"

#include "cluster/tier/object_core.h"
#include "fuzz/tier_object.h"
#include "wire/marker.h"

static struct object_draft draft;
static uint8_t batch[TRAILER_BLOCK_BYTES];

static int begin(void **unused)
{
    (void)unused;
    object_begin(&draft, &(struct tier_object){0}, STR_LIT("t"), NULL);
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    object_fini(&draft);
    return 0;
}

/* Ten records, in a transaction unless the producer is -1. */
static bool add(int32_t bytes, int32_t epoch, int64_t producer_id, int64_t ms)
{
    return object_add(
        &draft,
        &(struct batch_header){.base_offset = draft.row->end_offset,
                               .last_offset_delta = 9,
                               .record_count = 10,
                               .bytes = bytes,
                               .leader_epoch = epoch,
                               .producer_id = producer_id,
                               .attributes =
                                   producer_id < 0 ? 0 : BATCH_TRANSACTIONAL,
                               .base_timestamp = ms,
                               .max_timestamp = ms},
        batch);
}

static bool add_marker(int64_t producer_id, enum control_type type)
{
    uint8_t marker[MARKER_BYTES];
    struct batch_header h;

    marker_write(marker, producer_id, 0,
                 &(struct control_marker){.type = type});
    assert_false(batch_header_parse(marker, sizeof(marker), &h));
    h.base_offset = draft.row->end_offset;
    h.leader_epoch = 0;
    return object_add(&draft, &h, marker);
}

static void an_object_has_one_epoch_and_a_bounded_size(void **unused)
{
    (void)unused;
    for (int i = 0; i < OBJECT_BYTES_MAX / TRAILER_BLOCK_BYTES; i++) {
        assert_true(add(TRAILER_BLOCK_BYTES, 3, -1, 1000 - i));
        assert_false(add(100, 4, -1, 1));
    }
    assert_false(add(100, 3, -1, 1));
    object_finish(&draft, 7);
    assert_int_equal(draft.trailer.blocks_count, 256);
    assert_int_equal(draft.row->oldest_at_ms, 745);
    assert_int_equal(draft.row->newest_at_ms, 1000);
}

static void many_aborts_end_an_object(void **unused)
{
    (void)unused;
    for (int i = 0; i < OBJECT_ABORTS_MAX; i++) {
        assert_true(add_marker(1, CONTROL_ABORT));
    }
    assert_false(add(100, 0, -1, 1));
}

static void without_timestamps_the_time_of_the_file_counts(void **unused)
{
    (void)unused;
    assert_true(add(100, 0, -1, -1));
    object_finish(&draft, 7);
    assert_int_equal(draft.row->oldest_at_ms, -1);
    assert_int_equal(draft.row->newest_at_ms, 7);
}

static void the_last_record_is_neither_aborted_nor_a_marker(void **unused)
{
    (void)unused;
    assert_true(add(100, 0, 1, 1) && add(100, 0, 2, 1)); /* 0 to 19 */
    assert_true(add(100, 0, 3, 1) && add(100, 0, 4, 1)); /* 20 to 39 */
    assert_true(add_marker(1, CONTROL_COMMIT) && add_marker(3, CONTROL_ABORT));
    aborted_list_add(&draft.trailer.aborted,
                     &(struct aborted_txn){3, 20, 41, 0});
    aborted_list_add(&draft.trailer.aborted,
                     &(struct aborted_txn){4, 30, 99, 0});
    object_finish(&draft, 0);
    assert_int_equal(draft.row->records_end, 20);
    assert_int_equal(draft.spans_count, 2);
    assert_true(draft.spans[0].producer_id == 2 && draft.spans[0].is_committed);
    assert_true(draft.spans[1].producer_id == 4 &&
                !draft.spans[1].is_committed);
}

static void a_trailer_fits_only_its_own_row(void **unused)
{
    struct trailer read = {0};

    (void)unused;
    for (int i = 0; i < 5; i++) {
        assert_true(add(400000, 0, -1, i));
    }
    object_finish(&draft, 0);
    assert_true(trailer_decode(&read, draft.encoded, draft.row));
    assert_int_equal(read.blocks_count, 3);
    assert_int_equal(read.blocks[1].bytes, 800000);
    assert_int_equal(read.blocks[1].newest_at_ms, 3);
    assert_int_equal(trailer_find(&read, 39), 1);
    assert_int_equal(trailer_find(&read, 40), 2);
    trailer_fini(&read);
    draft.row->first_offset++;
    assert_false(trailer_decode(&read, draft.encoded, draft.row));
    draft.row->first_offset--;
    draft.row->trailer_crc++;
    assert_false(trailer_decode(&read, draft.encoded, draft.row));
}

static void changed_bytes_break_no_rule(void **unused)
{
    uint8_t block[2 * MARKER_BYTES] = {0};
    char text[OWNER_BYTES];
    struct str samples[] = {
        STR_NULL, str_sub(block, sizeof(block)),
        owner_encode(&(struct owner){.cluster_id = "ak-Q4t4_Qe6V2fPTr-SOhQ"},
                     text)};
    uint64_t seed = 1;

    (void)unused;
    for (size_t i = 0; i < 2; i++) {
        marker_write(block + i * MARKER_BYTES, 1, 0,
                     &(struct control_marker){0});
        bytes_put_u64(block + i * MARKER_BYTES, i * (FUZZED_END - 1));
    }
    for (int i = 0; i < 3; i++) {
        assert_true(add(TRAILER_BLOCK_BYTES, 0, -1, i));
    }
    object_finish(&draft, 0);
    samples[0] = draft.encoded;
    for (size_t i = 0; i < 30000; i++) {
        struct str sample = samples[i % ARRAY_COUNT(samples)];
        size_t len =
            i % 7 == 0 ? 1 + fixture_random(&seed) % sample.len : sample.len;
        char *changed = memcpy(mem_alloc(len), sample.ptr, len);

        for (size_t j = 0; j < i % 4; j++) {
            size_t at = fixture_random(&seed) % len;

            changed[at] = (char)(fixture_random(&seed) % 3 * 127 + i % 2);
        }
        check_tier_object(str_sub(changed, len));
        mem_free(changed);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_object_has_one_epoch_and_a_bounded_size),
        TEST(many_aborts_end_an_object),
        TEST(without_timestamps_the_time_of_the_file_counts),
        TEST(the_last_record_is_neither_aborted_nor_a_marker),
        TEST(a_trailer_fits_only_its_own_row),
        TEST(changed_bytes_break_no_rule),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

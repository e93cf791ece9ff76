/* skip_marker_core_test.c - the markers that move consumers over a stretch. */
#include "plugin/view/skip_marker_core.h"

#include "lib/fixture.h"
#include <inttypes.h>
#include <stdio.h>

static struct skip_scan scan_of(int64_t fetch_offset, int64_t sent_end,
                                int64_t scanned_end)
{
    return (struct skip_scan){.fetch_offset = fetch_offset,
                              .sent_end = sent_end,
                              .scanned_end = scanned_end,
                              .leader_epoch = 7};
}

/* batch_parse() refuses the base offset -1, which no stored batch has. */
static struct batch_header offsets_of(const uint8_t batch[MARKER_BYTES])
{
    assert_true(batch_crc_matches(batch, MARKER_BYTES));
    return (struct batch_header){
        .base_offset = bytes_get_i64(batch),
        .last_offset_delta = bytes_get_i32(batch + BATCH_LAST_OFFSET_DELTA_AT)};
}

/* The marker's offsets as "FIRST..LAST", or "none". */
static const char *answer(struct skip_client *client, int16_t version,
                          struct skip_scan scan)
{
    static char text[64];
    uint8_t batch[MARKER_BYTES];
    struct batch_header h;

    if (!skip_marker_write(client, version, &scan, batch)) {
        return "none";
    }
    h = offsets_of(batch);
    (void)snprintf(text, sizeof(text), "%" PRId64 "..%" PRId64, h.base_offset,
                   batch_last_offset(&h));
    return text;
}

static void the_form_depends_on_the_version_of_fetch(void **state)
{
    static const struct {
        int64_t fetch_offset, sent_end, scanned_end;
        const char *of_11, *of_10;
    } rows[] = {
        {5, 0, 20, "19..19", "4..19"},
        {0, 0, 20, "19..19", "-1..19"},
        {5, 5, 6, "5..5", "4..5"},
        {5, 10, 20, "19..19", "none"},
        {5, 20, 20, "none", "none"},
        {5, 0, 5, "none", "none"},
        {5, 0, 0, "none", "none"},
        {1, 0, 5000000001, "5000000000..5000000000", "0..2147483647"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct skip_scan scan = scan_of(rows[i].fetch_offset, rows[i].sent_end,
                                        rows[i].scanned_end);

        assert_string_equal(answer(&(struct skip_client){0}, 11, scan),
                            rows[i].of_11);
        assert_string_equal(answer(&(struct skip_client){0}, 10, scan),
                            rows[i].of_10);
    }
}

static void a_marker_is_one_commit_record_without_a_producer(void **state)
{
    static const uint8_t wanted[MARKER_BYTES] = {
        0,    0,    0,    0,    0,    0,    0,    4, /* base offset */
        0,    0,    0,    66,   0,    0,    0,    7, /* length, leader epoch */
        2,    0,    0,    0,    0,                   /* magic, CRC */
        0,    0x30, 0,    0,    0,    15,            /* attributes, delta */
        0,    0,    0,    0,    0,    0,    0,    0, /* base timestamp */
        0,    0,    0,    0,    0,    0,    0,    0, /* max timestamp */
        0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, /* producer */
        0xff, 0xff, 0xff, 0xff, 0xff, 0xff,           /* its epoch, sequence */
        0,    0,    0,    1,                          /* count */
        32,   0,    0,    0,                          /* length, deltas */
        8,    0,    0,    0,    1,                    /* key: COMMIT */
        12,   0,    0,    0,    0,    0,    0,    0}; /* value, no headers */
    struct skip_scan scan = scan_of(5, 0, 20);
    uint8_t batch[MARKER_BYTES];

    assert_true(skip_marker_write(&(struct skip_client){0}, 4, &scan, batch));
    assert_true(batch_crc_matches(batch, sizeof(batch)));
    memset(batch + BATCH_CRC_AT, 0, sizeof(uint32_t));
    assert_memory_equal(batch, wanted, sizeof(batch));
}

static void a_client_that_advances_by_one_gets_the_other_form(void **state)
{
    struct skip_client client = {0};
    struct skip_scan other = scan_of(0, 3, 9);

    other.partition = 1;
    assert_string_equal(answer(&client, 10, scan_of(5, 0, 20)), "4..19");
    assert_string_equal(answer(&client, 10, scan_of(6, 0, 20)), "19..19");
    assert_string_equal(answer(&client, 10, scan_of(20, 0, 30)), "29..29");
    assert_string_equal(answer(&client, 10, other), "8..8");
}

/* Such clients would deliver the other form as a record. */
static void nothing_else_switches_the_form(void **state)
{
    struct skip_client client = {0};
    struct skip_scan other = scan_of(31, 0, 40);

    assert_string_equal(answer(&client, 4, scan_of(5, 0, 6)), "4..5");
    assert_string_equal(answer(&client, 4, scan_of(6, 0, 20)), "5..19");
    assert_string_equal(answer(&client, 4, scan_of(6, 0, 20)), "5..19");
    assert_string_equal(answer(&client, 4, scan_of(20, 21, 30)), "none");
    assert_string_equal(answer(&client, 4, scan_of(21, 0, 30)), "20..29");
    assert_string_equal(answer(&client, 4, scan_of(30, 0, 40)), "29..39");
    other.partition = 1;
    assert_string_equal(answer(&client, 4, other), "30..39");
    other.partition = 0;
    other.view_id.bytes[0] = 1;
    assert_string_equal(answer(&client, 4, other), "30..39");
}

/* Its first partition was given to another member after one fetch. */
static void a_slow_client_is_found_among_many_partitions(void **state)
{
    struct skip_client client = {0};
    int64_t round = 0;

    (void)answer(&client, 10, scan_of(0, 0, 1000));
    for (; round < 1000 && !client.needs_ahead; round++) {
        for (int32_t partition = 1; partition <= 1000; partition++) {
            struct skip_scan scan = scan_of(round, 0, 1000);

            scan.partition = partition;
            (void)answer(&client, 10, scan);
        }
    }
    assert_in_range(round, 2, 4);
}

/* Each kind of client, as it was seen to treat the two forms. */
static void random_logs_are_read_to_their_end(void **state)
{
    uint64_t seed = 22;

    for (int i = 0; i < 3000; i++) {
        bool is_slow = i % 3 == 0;
        int16_t version = i % 3 == 1 ? 11 : 10;
        struct skip_client client = {0};
        int64_t position = 0;
        int slow_steps = 0;

        while (position < 200) {
            int64_t end = position + 1 + (int64_t)(fixture_random(&seed) % 9);
            int64_t sent = end - (int64_t)(fixture_random(&seed) % 12);
            struct skip_scan scan = scan_of(position, sent, end);
            int64_t next = MAX(position, sent);
            uint8_t batch[MARKER_BYTES];
            struct batch_header h;

            if (skip_marker_write(&client, version, &scan, batch)) {
                h = offsets_of(batch);
                /* Old clients deliver a marker at or after their position. */
                assert_true(is_slow || version == 11 ||
                            h.base_offset < position);
                next = is_slow && h.base_offset < position
                           ? position + 1
                           : batch_last_offset(&h) + 1;
                slow_steps += next < end;
            }
            assert_in_range(next, position + 1, end);
            position = next;
        }
        assert_in_range(slow_steps, 0, is_slow);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_form_depends_on_the_version_of_fetch),
        cmocka_unit_test(a_marker_is_one_commit_record_without_a_producer),
        cmocka_unit_test(a_client_that_advances_by_one_gets_the_other_form),
        cmocka_unit_test(nothing_else_switches_the_form),
        cmocka_unit_test(a_slow_client_is_found_among_many_partitions),
        cmocka_unit_test(random_logs_are_read_to_their_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* backup_core_test.c - how a backup follows a leader, and checks batches. */
#include "tools/backup/backup_core.h"
#include "lib/fixture.h"
#include "wire/batch.h"

static void a_piece_fits_unless_it_lacks_needed_tombstones(void **state)
{
    struct manifest_partition p = {.compacted = 40, .count = 1};

    assert_true(backup_join_piece(&p, 20, -1, -1));
    assert_true(backup_join_piece(&p, 20, 90, 40));
    assert_false(backup_join_piece(&p, 20, 90, 41));
    assert_true(backup_join_piece(&p, 50, 90, 50));
    assert_int_equal(p.compacted, 40);
    assert_true(backup_join_piece(&p, 20, 0, 0));
    assert_int_equal(p.compacted, 20);
}

static void backup_follows_growth_retention_compaction_and_cuts(void **state)
{
    static const struct {
        int64_t start, written, epoch_end, compacted;
        enum backup_verdict verdict;
    } cases[] = {
        {0, 100, 100, -1, BACKUP_APPEND}, {0, 200, 150, -1, BACKUP_APPEND},
        {0, 200, 99, -1, BACKUP_CUT},     {0, 200, -1, -1, BACKUP_CUT},
        {0, 0, -1, -1, BACKUP_CUT},       {100, 200, -1, -1, BACKUP_APPEND},
        {0, 200, 200, 40, BACKUP_APPEND}, {0, 200, 200, 41, BACKUP_COMPACTED},
        {0, 200, 99, 41, BACKUP_CUT},
    };
    struct manifest_partition p = {
        .end = 100, .compacted = 40, .last_epoch = 3, .count = 1};

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct backup_leader leader = {.start = cases[i].start,
                                       .written = cases[i].written,
                                       .epoch_end = cases[i].epoch_end,
                                       .compacted = cases[i].compacted};

        assert_int_equal(backup_judge(&p, &leader), cases[i].verdict);
    }
}

/* Two batches of producer 7, at offsets 10 and 11, in epoch 3. */
static size_t two_batches(uint8_t *into)
{
    struct batch_options options = BATCH_OPTIONS;
    struct arena arena = {0};
    struct batch_builder builder;
    struct str batch;

    options.base_offset = 10;
    options.leader_epoch = 3;
    options.producer_id = 7;
    batch_builder_init(&builder, &arena, &options, 100);
    batch_builder_add(&builder, &(struct batch_record){.value = STR_LIT("v")});
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    memcpy(into, batch.ptr, batch.len);
    memcpy(into + batch.len, batch.ptr, batch.len);
    batch_set_base_offset(into + batch.len, 11);
    arena_reset(&arena);
    return batch.len;
}

static enum err walk(const uint8_t *batches, size_t bytes, int64_t high)
{
    struct backup_walk at = {.end = 10, .last_epoch = 3};

    return backup_walk(&at, str_sub(batches, bytes), high, NULL);
}

static void backup_checks_what_the_crc_leaves_out(void **state)
{
    uint8_t batches[256];
    size_t one = two_batches(batches);

    assert_int_equal(walk(batches, 2 * one, 12), ERR_NONE);
    assert_int_equal(walk(batches, 2 * one, 11), ERR_CORRUPT);
    assert_int_equal(walk(batches, 2 * one - 1, 12), ERR_TORN);
    batch_set_base_offset(batches + one, 10);
    assert_int_equal(walk(batches, 2 * one, 12), ERR_CORRUPT);
    batch_set_leader_epoch(batches, 2);
    assert_int_equal(walk(batches, one, 12), ERR_CORRUPT);
    (void)two_batches(batches);
    batches[one - 1] ^= 1;
    assert_int_equal(walk(batches, one, 12), ERR_CORRUPT);
}

static void backup_clears_the_producer_and_nothing_else(void **state)
{
    uint8_t batches[256];
    size_t one = two_batches(batches);
    struct batch_header batch;

    backup_clear_producer(batches);
    assert_int_equal(batch_parse(batches, one, &batch), ERR_NONE);
    assert_true(batch.producer_id == -1);
    assert_int_equal(batch.base_offset, 10);
    assert_int_equal(batch.leader_epoch, 3);
    assert_memory_equal(batches + BATCH_RECORD_COUNT_AT,
                        batches + one + BATCH_RECORD_COUNT_AT,
                        one - BATCH_RECORD_COUNT_AT);
}

static void backup_ends_a_segment_that_is_full_or_partly_deleted(void **state)
{
    struct manifest_segment last = {.base = 10, .end = 20, .bytes = 100};
    struct manifest_partition p = {.start = 10, .segments = &last, .count = 1};

    assert_false(backup_needs_segment(&p, 30));
    assert_true(backup_needs_segment(&p, INT64_C(11) + INT32_MAX));
    p.start = 11;
    assert_true(backup_needs_segment(&p, 30));
    p.start = 0;
    last.bytes = BACKUP_SEGMENT_BYTES;
    assert_true(backup_needs_segment(&p, 30));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_piece_fits_unless_it_lacks_needed_tombstones),
        cmocka_unit_test(backup_follows_growth_retention_compaction_and_cuts),
        cmocka_unit_test(backup_checks_what_the_crc_leaves_out),
        cmocka_unit_test(backup_clears_the_producer_and_nothing_else),
        cmocka_unit_test(backup_ends_a_segment_that_is_full_or_partly_deleted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

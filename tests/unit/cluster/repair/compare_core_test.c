/* compare_core_test.c - which copy is outvoted, and when none is. */
#include "lib/fixture.h"
#include "cluster/repair/compare_core.h"

/* A batch at offset 10 with a record for each letter; '.' leaves one out. */
static struct compare_batch describe(const char *letters, int32_t epoch)
{
    struct batch_options options = BATCH_OPTIONS;
    struct arena arena = {0};
    struct batch_builder builder;
    struct batch_header header;
    struct compare_batch out;
    struct str batch;

    options.base_offset = 10;
    options.leader_epoch = epoch;
    batch_builder_init(&builder, &arena, &options, 256);
    for (int32_t i = 0; letters[i] != '\0'; i++) {
        if (letters[i] != '.') {
            batch_builder_add_at(
                &builder, i,
                &(struct batch_record){.value = str_sub(letters + i, 1)});
        }
    }
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    assert_int_equal(batch_parse(batch.ptr, batch.len, &header), ERR_NONE);
    out = compare_describe(&header, (const uint8_t *)batch.ptr);
    arena_reset(&arena);
    return out;
}

/* A letter for each copy. a, b, c: different batches; e: a in another epoch;
 * l: a, compacted; m: b, compacted; r: a, just repaired; -: none; ?: unknown;
 * g: an accepted loss; s: one offset; d: s, behind damage; t: a loss of s. */
static void expect(const char *copies, bool is_compacted,
                   enum compare_kind kind, uint64_t mask)
{
    static const char letters[] = "abcelmrsdgt";
    const struct compare_batch batches[] = {
        describe("xyz", 1),
        describe("xyZ", 1),
        describe("XYZ", 1),
        describe("xyz", 2),
        describe("..z", 1),
        describe("..Z", 1),
        describe("xyz", 1),
        describe("x", 1),
        describe("x", 1),
        {.from = 10, .to = 13, .is_empty = true},
        {.from = 10, .to = 11, .is_empty = true}};
    struct compare_view views[8];
    struct compare_verdict verdict;
    int32_t count = (int32_t)strlen(copies);

    for (int32_t i = 0; i < count; i++) {
        const char *letter = strchr(letters, copies[i]);

        views[i] = (struct compare_view){
            .is_known = copies[i] != '?',
            .is_repaired = copies[i] == 'r',
            .follows_damage = copies[i] == 'd',
            .batch = letter == NULL ? NULL : &batches[letter - letters]};
    }
    verdict = compare_judge(views, count, is_compacted);
    if (verdict.kind != kind || verdict.copies != mask) {
        fail_msg("%s: kind %d, copies %d", copies, verdict.kind,
                 (int)verdict.copies);
    }
}

static void copies_that_agree_or_are_unknown_are_equal(void **state)
{
    expect("aaa", false, COMPARE_EQUAL, 0);
    expect("a?a", false, COMPARE_EQUAL, 0);
    expect("a", false, COMPARE_EQUAL, 0);
    expect("---", false, COMPARE_EQUAL, 0);
    expect("ara", false, COMPARE_EQUAL, 0);
}

static void a_majority_of_all_replicas_outvotes_the_others(void **state)
{
    expect("baa", false, COMPARE_OUTVOTED, 1);
    expect("aea", false, COMPARE_OUTVOTED, 2);
    expect("aa-", false, COMPARE_OUTVOTED, 4);
    expect("aal", false, COMPARE_OUTVOTED, 4);
    expect("abaca", false, COMPARE_OUTVOTED, 10);
}

static void without_a_majority_copies_are_in_conflict(void **state)
{
    expect("ab", false, COMPARE_CONFLICT, 3);
    expect("abc", false, COMPARE_CONFLICT, 7);
    expect("a?b", false, COMPARE_CONFLICT, 5);
    expect("aab??", false, COMPARE_CONFLICT, 7);
}

static void the_only_copy_of_a_batch_is_never_outvoted(void **state)
{
    expect("--a", false, COMPARE_CONFLICT, 7);
    expect("--a", true, COMPARE_COMPACTED, 0);
    expect("gga", false, COMPARE_OUTVOTED, 3);
    expect("gga", true, COMPARE_COMPACTED, 0);
    expect("gab", false, COMPARE_CONFLICT, 6);
    expect("gg?", false, COMPARE_EQUAL, 0);
}

static void a_copy_that_was_just_repaired_has_no_vote(void **state)
{
    expect("arb", false, COMPARE_CONFLICT, 7);
    expect("aaarb", false, COMPARE_OUTVOTED, 16);
}

static void compaction_may_remove_records_but_not_change_them(void **state)
{
    expect("al-", true, COMPARE_EQUAL, 0);
    expect("aal", true, COMPARE_EQUAL, 0);
    expect("llm", true, COMPARE_OUTVOTED, 4);
    expect("lle", true, COMPARE_OUTVOTED, 4);
    expect("aab", true, COMPARE_OUTVOTED, 4);
    expect("alb", true, COMPARE_CONFLICT, 7);
    expect("a-b", true, COMPARE_CONFLICT, 5);
}

static void sums_are_never_negative(void **state)
{
    assert_int_equal(compare_add(INT64_MAX, 3), 2);
}

/* The leader has accepted a loss, and has replaced a later COMMIT by an ABORT.
 * Its followers will do the same when they take the gap. */
static void a_damaged_copy_does_not_bring_a_commit_back(void **state)
{
    expect("tdd", false, COMPARE_EQUAL, 0);
    expect("ttd", false, COMPARE_EQUAL, 0);
    expect("tts", false, COMPARE_OUTVOTED, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies_that_agree_or_are_unknown_are_equal),
        cmocka_unit_test(a_majority_of_all_replicas_outvotes_the_others),
        cmocka_unit_test(without_a_majority_copies_are_in_conflict),
        cmocka_unit_test(the_only_copy_of_a_batch_is_never_outvoted),
        cmocka_unit_test(a_copy_that_was_just_repaired_has_no_vote),
        cmocka_unit_test(compaction_may_remove_records_but_not_change_them),
        cmocka_unit_test(sums_are_never_negative),
        cmocka_unit_test(a_damaged_copy_does_not_bring_a_commit_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

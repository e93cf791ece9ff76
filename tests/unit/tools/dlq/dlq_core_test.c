/* dlq_core_test.c - the notes of dead letters, and the ledger of replays. */
#include "tools/dlq/dlq_ledger_core.h"
#include "tools/dlq/dlq_letter_core.h"
#include "lib/fixture.h"

enum { OFFSETS = 60 };

static struct dlq_ledger ledger;

static void the_stored_ledger_agrees_with_a_list_of_flags(void **state)
{
    char text[DLQ_LEDGER_TEXT_BYTES];
    uint32_t random = 1;

    (void)state;
    for (int round = 0; round < 100; round++) {
        bool done[OFFSETS] = {false};

        dlq_ledger_read(&ledger, -1, STR_NULL);
        for (int step = 0; step < 30; step++) {
            struct dlq_range range;
            struct dlq_range gap;

            random = random * 1664525U + 1013904223U;
            range.from = (random >> 8) % (OFFSETS - 7);
            range.end = range.from + (random >> 29);
            assert_true(dlq_ledger_add(&ledger, range));
            dlq_ledger_read(&ledger, ledger.done[0].end,
                            dlq_ledger_write(&ledger, text));
            for (int64_t i = 0; i < OFFSETS; i++) {
                done[i] |= i >= range.from && i < range.end;
                assert_int_equal(
                    dlq_ledger_find_gap(&ledger, (struct dlq_range){i, i + 1},
                                        &gap),
                    !done[i]);
            }
        }
    }
}

static void foreign_metadata_finishes_no_offset(void **state)
{
    static const char *const texts[] = {
        "",         "note 1 2", "dlq",     "dlq 1",
        "dlq -1 5", "dlq 0 5",  "dlq 1 x", "dlq 1 9223372036854775807"};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        dlq_ledger_read(&ledger, 3, str_of(texts[i]));
        assert_int_equal(ledger.count, 1);
        assert_int_equal(ledger.done[0].end, 3);
    }
}

static void a_full_ledger_refuses_ranges_until_they_merge(void **state)
{
    char text[DLQ_LEDGER_TEXT_BYTES];
    int64_t at = 100;

    (void)state;
    dlq_ledger_read(&ledger, 0, STR_NULL);
    while (dlq_ledger_add(&ledger, (struct dlq_range){at, at + 1})) {
        at += 100;
    }
    assert_int_equal(ledger.count, DLQ_LEDGER_RANGES_MAX);
    assert_true(str_is_null(dlq_ledger_write(&ledger, text)));
    assert_true(dlq_ledger_add(&ledger, (struct dlq_range){0, at}));
    assert_true(str_eq(dlq_ledger_write(&ledger, text), STR_LIT("")));
}

/* Encodes the record and reads it back. */
static struct record stored(struct arena *arena, struct batch_record in)
{
    struct batch_builder builder;
    struct batch_header header;
    struct record_iter iter;
    struct record out;
    struct str batch;

    batch_builder_init(&builder, arena, &BATCH_OPTIONS, 256);
    batch_builder_add(&builder, &in);
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    assert_int_equal(batch_parse(batch.ptr, batch.len, &header), ERR_NONE);
    record_iter_init(&iter, &header,
                     str_sub(batch.ptr + BATCH_HEADER_BYTES,
                             batch.len - BATCH_HEADER_BYTES));
    assert_true(record_iter_next(&iter, &out));
    return out;
}

static struct record letter(struct arena *arena)
{
    const struct record_header headers[] = {
        {STR_LIT("tidemark.dlq.reason"), STR_LIT("from the client")},
        {STR_LIT("own"), STR_NULL},
        {STR_LIT("tidemark.dlq.plugin"), STR_LIT("check")},
        {STR_LIT("tidemark.dlq.reason"), STR_LIT("bad")},
        {STR_LIT("tidemark.dlq.at"), STR_LIT("700")}};

    return stored(arena,
                  (struct batch_record){.key = STR_LIT(""),
                                        .headers = headers,
                                        .headers_count = ARRAY_COUNT(headers)});
}

static void stripping_leaves_the_record_of_the_client(void **state)
{
    struct arena arena = {0};
    struct record in = letter(&arena);
    struct batch_record out = dlq_letter_strip(&in, 5, &arena);

    (void)state;
    assert_int_equal(dlq_letter_time(&in, 5), 700);
    assert_true(str_eq(out.key, STR_LIT("")) && str_is_null(out.value));
    assert_int_equal(out.headers_count, 1);
    assert_true(str_eq(out.headers[0].key, STR_LIT("own")));
    assert_true(str_is_null(out.headers[0].value));
    in = stored(&arena, out);
    assert_int_equal(dlq_letter_time(&in, out.timestamp), 5);
    arena_reset(&arena);
}

static void renewing_replaces_notes_and_does_not_pile_them_up(void **state)
{
    struct arena arena = {0};
    struct record in = letter(&arena);
    struct dlq_renewal renewal = {
        .timestamp = 5, .now_ms = 800, .held = STR_LIT("later")};

    (void)state;
    in = stored(&arena, dlq_letter_renew(&in, &renewal, &arena));
    assert_int_equal(dlq_letter_time(&in, 5), 800);
    assert_true(str_eq(dlq_letter_note(&in, "reason"), STR_LIT("bad")));
    assert_true(str_eq(dlq_letter_note(&in, "held"), STR_LIT("later")));
    renewal = (struct dlq_renewal){
        .timestamp = 5, .now_ms = 900, .reason = STR_LIT("new")};
    for (int i = 0; i < 2; i++) {
        in = stored(&arena, dlq_letter_renew(&in, &renewal, &arena));
        assert_int_equal(in.headers_count, 6);
    }
    assert_true(str_eq(dlq_letter_note(&in, "reason"), STR_LIT("new")));
    assert_true(str_is_null(dlq_letter_note(&in, "plugin")));
    assert_int_equal(dlq_letter_timestamp(&in, 900), 5);
    assert_int_equal(
        dlq_letter_origin(&in, 0, 5, (struct uuid){{0}}).first_at_ms, 700);
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_stored_ledger_agrees_with_a_list_of_flags),
        cmocka_unit_test(foreign_metadata_finishes_no_offset),
        cmocka_unit_test(a_full_ledger_refuses_ranges_until_they_merge),
        cmocka_unit_test(stripping_leaves_the_record_of_the_client),
        cmocka_unit_test(renewing_replaces_notes_and_does_not_pile_them_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

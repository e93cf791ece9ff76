/* receipt_core_test.c - entries of a journal: their bytes, which never change
 * once a version was released, their text, and what is refused. */
#include "lib/fixture.h"
#include "plugin/route/receipt_core.h"
#include "wire/lane_id.h"

#include <stdio.h>

/* Another topic than the lane's. */
static const struct uuid other = {{1, 2, 3, 4}};

static struct receipt_run one_to_two[] = {{1, 2}};
static struct receipt_run zero_and_four[] = {{0, 1}, {4, 1}};

static struct receipt_part parts[] = {
    {.home = {.partition = 3},
     .epoch = 1,
     .sequence = 40,
     .count = 2,
     .runs = one_to_two,
     .runs_count = 1},
    {.home = {.topic = other, .partition = 0},
     .epoch = 1,
     .sequence = 0,
     .count = 2,
     .runs = zero_and_four,
     .runs_count = 2},
};

static struct receipt batch = {.producer_id = 7,
                               .producer_epoch = 2,
                               .base_sequence = 10,
                               .count = 6,
                               .generation = 5,
                               .append_time_ms = 1000,
                               .parts = parts,
                               .parts_count = 2};

static struct receipt_stream streams[] = {
    {.home = {.partition = 3}, .epoch = 1, .next_sequence = 42},
};

static struct receipt_client clients[] = {
    {.producer_id = 7,
     .producer_epoch = 2,
     .next_sequence = 16,
     .part_epoch = 1,
     .seen_ms = 1000,
     .streams = streams,
     .streams_count = 1,
     .receipts = &batch,
     .receipts_count = 1},
};

/* As hexadecimal digits. */
static char *hex(struct str bytes, struct arena *arena)
{
    char *out = arena_alloc(arena, 2 * bytes.len + 1);

    for (size_t i = 0; i < bytes.len; i++) {
        snprintf(out + 2 * i, 3, "%02x", (uint8_t)bytes.ptr[i]);
    }
    return out;
}

/* To these bytes; they read back as the same, and explain themselves so. */
static void assert_entry(const struct receipt_entry *entry, const char *bytes,
                         const char *text)
{
    struct arena arena = {0};
    struct receipt_entry back;
    struct str once;
    struct str again;
    struct str said;

    assert_int_equal(receipt_encode(entry, &arena, &once), ERR_NONE);
    assert_string_equal(hex(once, &arena), bytes);
    assert_int_equal(receipt_decode(once, &arena, &back, NULL), ERR_NONE);
    assert_int_equal(receipt_encode(&back, &arena, &again), ERR_NONE);
    assert_true(str_eq(once, again));
    said = receipt_explain(&back, &arena);
    assert_string_equal(arena_printf(&arena, "%.*s", STR_ARG(said)).ptr, text);
    arena_reset(&arena);
}

#define BATCH_BYTES                                                            \
    "0000000000000007" /* producer id, epoch, sequence, count */               \
    "0002"                                                                     \
    "0000000a"                                                                 \
    "00000006"                                                                 \
    "0000000000000005" /* generation, time */                                  \
    "00000000000003e8"                                                         \
    "00000001" /* topics */                                                    \
    "01020304000000000000000000000000"                                         \
    "00000002" /* parts: topic, partition, epoch, sequence, count, runs */     \
    "ffff0000000300010000002800000002"                                         \
    "00000000020102"                                                           \
    "00000000000000010000000000000002"                                         \
    "000000000400010301"

static void a_receipt_has_bytes_and_a_text(void **state)
{
    (void)state;
    assert_entry(
        &(struct receipt_entry){.kind = RECEIPT_BATCH, .batch = batch},
        "0100" BATCH_BYTES,
        "receipt: producer 7 epoch 2 sequence 10, 6 records, plugin "
        "attached at log index 5; partition 3 gets 1-2 as epoch 1 "
        "sequence 40; partition 0 of topic AQIDBAAAAAAAAAAAAAAAAA gets "
        "0,4 as epoch 1 sequence 0; 2 dropped");
}

static void only_a_receipt_with_a_memo_has_version_1(void **state)
{
    struct receipt_entry entry = {.kind = RECEIPT_BATCH, .batch = batch};
    struct arena arena = {0};
    struct str text = arena_str(&arena, receipt_explain(&entry, &arena));

    (void)state;
    entry.batch.memo = STR_LIT("ab");
    assert_entry(&entry, "0101" BATCH_BYTES "000000026162", text.ptr);
    arena_reset(&arena);
}

static void a_restart_has_bytes_and_a_text(void **state)
{
    (void)state;
    assert_entry(
        &(struct receipt_entry){.kind = RECEIPT_RESTART,
                                .restart = {.producer_id = 7,
                                            .home = {.partition = 3},
                                            .old_epoch = 1,
                                            .old_sequence = 40,
                                            .new_epoch = 2}},
        "0200"
        "0000000000000007"
        "00000000000000000000000000000000"
        "00000003"
        "0001"
        "00000028"
        "0002",
        "restart: producer 7, partition 3: epoch 1 sequence 40 becomes epoch 2 "
        "sequence 0");
}

static void a_note_has_bytes_and_a_text(void **state)
{
    (void)state;
    assert_entry(
        &(struct receipt_entry){.kind = RECEIPT_NOTE,
                                .note = {.index = 1,
                                         .is_last = true,
                                         .first_epoch = 4,
                                         .clients = clients,
                                         .clients_count = 1}},
        "0300"
        "00000001" /* index, last, first epoch, topics */
        "01"
        "0004"
        "00000000"
        "00000001" /* clients: id, epoch, sequence, part epoch, time */
        "0000000000000007"
        "0002"
        "00000010"
        "0001"
        "00000000000003e8"
        "00000001" /* streams */
        "ffff0000000300010000002a"
        "00000001" /* receipts, each with its bytes */
        "0000006a" BATCH_BYTES,
        "note, entry 2, the last: 1 client; producer 7 epoch 2 next sequence "
        "16, partition 3 next epoch 1 sequence 42 [receipt: producer 7 epoch 2 "
        "sequence 10, 6 records, plugin attached at log index 5; partition 3 "
        "gets 1-2 as epoch 1 sequence 40; partition 0 of topic "
        "AQIDBAAAAAAAAAAAAAAAAA gets 0,4 as epoch 1 sequence 0; 2 dropped]");
}

static void a_part_that_is_stored_keeps_no_runs(void **state)
{
    struct receipt_part stored = parts[0];
    struct receipt it = batch;
    struct receipt_entry back;
    struct arena arena = {0};
    struct str bytes;

    (void)state;
    stored.is_stored = true;
    it.parts = &stored;
    it.parts_count = 1;
    assert_int_equal(
        receipt_encode(
            &(struct receipt_entry){.kind = RECEIPT_BATCH, .batch = it}, &arena,
            &bytes),
        ERR_NONE);
    assert_int_equal(receipt_decode(bytes, &arena, &back, NULL), ERR_NONE);
    assert_true(back.batch.parts[0].is_stored);
    assert_int_equal(back.batch.parts[0].count, 2);
    assert_int_equal(back.batch.parts[0].runs_count, 0);
    arena_reset(&arena);
}

static void assert_refused(struct str bytes, enum err err, const char *text)
{
    struct arena arena = {0};
    struct receipt_entry entry;
    struct why why = {""};

    assert_int_equal(receipt_decode(bytes, &arena, &entry, &why), err);
    assert_string_equal(why.text, text);
    arena_reset(&arena);
}

static void only_a_receipt_of_a_transaction_has_version_3(void **state)
{
    struct receipt_entry entry = {.kind = RECEIPT_BATCH, .batch = batch};

    (void)state;
    entry.batch.serial = 9;
    entry.batch.records_crc = 0xfedcba98;
    assert_entry(&entry,
                 "0103" BATCH_BYTES "00000000" /* memo */
                 "0000000000000000"            /* stored sequences */
                 "0000000000000009fedcba98",
                 "receipt: producer 7 epoch 2 sequence 10, 6 records, plugin "
                 "attached at log index 5, in transaction 9; partition 3 gets "
                 "1-2 as epoch 1 sequence 40; partition 0 of topic "
                 "AQIDBAAAAAAAAAAAAAAAAA gets 0,4 as epoch 1 sequence 0; 2 "
                 "dropped");
}

static void a_note_has_only_receipts_of_its_clients_transaction(void **state)
{
    struct receipt_client client = clients[0];
    const struct receipt_entry entry = {
        .kind = RECEIPT_NOTE, .note = {.clients = &client, .clients_count = 1}};
    struct arena arena = {0};
    struct str bytes;

    (void)state;
    client.serial = 9;
    assert_int_equal(receipt_encode(&entry, &arena, &bytes), ERR_NONE);
    assert_refused(bytes, ERR_MALFORMED,
                   "an entry of the journal contradicts itself: transaction 0");
    arena_reset(&arena);
}

static void what_is_not_an_entry_is_refused_with_a_reason(void **state)
{
    struct receipt_entry entry = {.kind = RECEIPT_BATCH, .batch = batch};
    struct arena arena = {0};
    struct str bytes;
    char *copy;

    (void)state;
    assert_int_equal(receipt_encode(&entry, &arena, &bytes), ERR_NONE);
    copy = arena_alloc(&arena, bytes.len + 1);
    memcpy(copy, bytes.ptr, bytes.len);
    assert_refused(str_sub(copy, 1), ERR_MALFORMED,
                   "an entry of 1 bytes has no kind and version");
    assert_refused(str_sub(copy, bytes.len - 1), ERR_MALFORMED,
                   "a receipt is cut short or too long");
    assert_refused(str_sub(copy, bytes.len + 1), ERR_MALFORMED,
                   "a receipt is cut short or too long");
    copy[1] = 4;
    assert_refused(str_sub(copy, bytes.len), ERR_UNSUPPORTED,
                   "this version does not know entries of kind 1 in version 4: "
                   "a newer one wrote it");
    copy[1] = 0;
    copy[0] = 4;
    assert_refused(str_sub(copy, bytes.len), ERR_UNSUPPORTED,
                   "this version does not know entries of kind 4 in version 0: "
                   "a newer one wrote it");
    copy[0] = 1;
    copy[bytes.len - 2] = 5; /* the last run ends behind the batch */
    assert_refused(str_sub(copy, bytes.len), ERR_MALFORMED,
                   "an entry of the journal contradicts itself: run 1");
    arena_reset(&arena);
}

static void an_entry_that_contradicts_itself_is_refused(void **state)
{
    struct receipt_part part = parts[0];
    struct receipt it = batch;
    struct receipt_entry entry = {.kind = RECEIPT_BATCH};
    struct arena arena = {0};
    struct str bytes;

    (void)state;
    it.parts = &part;
    it.parts_count = 1;
    for (int i = 0; i < 6; i++) {
        static const char *const texts[] = {"producer id 4398046511104",
                                            "epoch -1",
                                            "records of a batch 0",
                                            "partition -1",
                                            "numbers of a part for partition 3",
                                            "records of a part 3"};
        char text[128];

        entry.batch = it;
        part = parts[0];
        entry.batch.producer_id = i == 0 ? LANE_ID_FIRST : 7;
        entry.batch.producer_epoch = i == 1 ? -1 : 0;
        entry.batch.count = i == 2 ? 0 : 6;
        part.home.partition = i == 3 ? -1 : 3;
        part.sequence = i == 4 ? -1 : 0;
        part.count = i == 5 ? 3 : 2;
        assert_int_equal(receipt_encode(&entry, &arena, &bytes), ERR_NONE);
        snprintf(text, sizeof(text),
                 "an entry of the journal contradicts itself: %s", texts[i]);
        assert_refused(bytes, ERR_MALFORMED, text);
    }
    arena_reset(&arena);
}

/* An id tells its lane and its client, to the last of both. */
static void ids_of_lanes_are_above_those_of_clients(void **state)
{
    static const int32_t partitions[] = {0, 1, LANE_ID_PARTITION_MAX};
    static const int64_t ids[] = {0, 7, LANE_ID_FIRST - 1};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(partitions); i++) {
        for (size_t k = 0; k < ARRAY_COUNT(ids); k++) {
            int64_t id = lane_id_of(partitions[i], ids[k]);

            assert_true(id > 0 && lane_id_is(id) && !lane_id_is(ids[k]));
            assert_int_equal(lane_id_partition(id), partitions[i]);
            assert_int_equal(lane_id_client(id), ids[k]);
        }
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_receipt_has_bytes_and_a_text),
        cmocka_unit_test(only_a_receipt_with_a_memo_has_version_1),
        cmocka_unit_test(a_restart_has_bytes_and_a_text),
        cmocka_unit_test(a_note_has_bytes_and_a_text),
        cmocka_unit_test(a_part_that_is_stored_keeps_no_runs),
        cmocka_unit_test(only_a_receipt_of_a_transaction_has_version_3),
        cmocka_unit_test(a_note_has_only_receipts_of_its_clients_transaction),
        cmocka_unit_test(what_is_not_an_entry_is_refused_with_a_reason),
        cmocka_unit_test(an_entry_that_contradicts_itself_is_refused),
        cmocka_unit_test(ids_of_lanes_are_above_those_of_clients),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

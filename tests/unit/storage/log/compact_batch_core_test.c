/* compact_batch_core_test.c - random histories, beside a simple model. */
#include "lib/fixture.h"
#include "storage/log/compact_batch_core.h"
#include <stdio.h>

enum { RECORDS_MAX = 8, BATCHES = 60, KEYS = 12, RUNS = 6, RETENTION_MS = 50 };

/* A record, as the model knows it. */
struct told {
    int key; /* -1: none */
    bool has_value;
    bool is_there;
    int64_t time;
};

/* A batch: as the model knows it, and its bytes. */
struct pair {
    struct told records[RECORDS_MAX];
    int count;
    int64_t base;
    int64_t horizon_ms; /* -1: none */
    struct str bytes;   /* null: gone */
};

struct history {
    struct pair batches[BATCHES];
    struct arena arena;
    uint64_t random;
};

static int below(struct history *h, int limit)
{
    return (int)(fixture_random(&h->random) % (uint64_t)limit);
}

/* A batch of random records, with random codecs and kinds of times. */
static void history_add(struct history *h, int at)
{
    static const int16_t codecs[] = {CODEC_NONE, CODEC_GZIP, CODEC_SNAPPY,
                                     CODEC_LZ4, CODEC_ZSTD};
    struct pair *pair = &h->batches[at];
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;

    pair->base =
        at == 0 ? 0 : h->batches[at - 1].base + h->batches[at - 1].count;
    pair->count = 1 + below(h, RECORDS_MAX);
    pair->horizon_ms = -1;
    options.base_offset = pair->base;
    options.leader_epoch = 3;
    options.attributes = codecs[below(h, 5)];
    options.producer_id = 9;
    options.producer_epoch = 1;
    options.base_sequence = (int32_t)pair->base;
    batch_builder_init(&builder, &h->arena, &options, 64);
    for (int i = 0; i < pair->count; i++) {
        struct told *told = &pair->records[i];
        struct record_header header = {STR_LIT("h"), STR_NULL};
        char key[8];

        *told = (struct told){.key = below(h, KEYS + 1) - 1,
                              .has_value = below(h, 3) > 0,
                              .is_there = true,
                              .time = 1000 + below(h, 1000)};
        (void)snprintf(key, sizeof(key), "%d", told->key);
        batch_builder_add(
            &builder, &(struct batch_record){
                          .timestamp = told->time,
                          .key = told->key < 0 ? STR_NULL : str_of(key),
                          .value = told->has_value ? STR_LIT("v") : STR_NULL,
                          .headers = &header,
                          .headers_count = i % 2});
    }
    assert_int_equal(batch_builder_finish(&builder, &pair->bytes), ERR_NONE);
    if (below(h, 4) == 0) {
        batch_set_timestamps((void *)(uintptr_t)pair->bytes.ptr, true, 5000);
        for (int i = 0; i < pair->count; i++) {
            pair->records[i].time = 5000;
        }
    }
}

/* Whether a later record of the key lies in [from, end). */
static bool model_has_later(const struct history *h, int key, int64_t offset,
                            int64_t from, int64_t end)
{
    for (int b = 0; b < BATCHES; b++) {
        for (int i = 0; i < h->batches[b].count; i++) {
            const struct told *told = &h->batches[b].records[i];
            int64_t at = h->batches[b].base + i;

            if (told->is_there && told->key == key && at > offset &&
                at >= from && at < end) {
                return true;
            }
        }
    }
    return false;
}

/* Compacts the model: plain loops over all records. */
static void model_compact(struct history *h, int64_t from, int64_t end,
                          int64_t now_ms)
{
    for (int b = 0; b < BATCHES; b++) {
        struct pair *pair = &h->batches[b];
        bool has_tombstone = false;

        for (int i = 0; i < pair->count; i++) {
            struct told *told = &pair->records[i];
            int64_t offset = pair->base + i;
            bool is_over = pair->horizon_ms >= 0 && now_ms >= pair->horizon_ms;

            if (offset < end &&
                (told->key < 0 || (!told->has_value && is_over) ||
                 model_has_later(h, told->key, offset, from, end))) {
                told->is_there = false;
            }
            has_tombstone =
                has_tombstone || (told->is_there && !told->has_value);
        }
        if (has_tombstone && pair->horizon_ms < 0 &&
            pair->base + pair->count <= end) {
            pair->horizon_ms = now_ms + RETENTION_MS;
        }
    }
}

/* The same with the product; gives the offset up to which the log is clean. */
static int64_t product_compact(struct history *h, int64_t from, int64_t now_ms,
                               size_t keys_max)
{
    struct compact_rules rules = {.mapped_from = from,
                                  .mapped_end = from,
                                  .last_offset = -1,
                                  .wall_ms = now_ms,
                                  .delete_retention_ms = RETENTION_MS};
    bool full = false;

    compact_map_init(&rules.map, keys_max);
    for (int b = 0; b < BATCHES && !full; b++) {
        const struct str bytes = h->batches[b].bytes;
        struct batch_header header;

        if (!str_is_null(bytes) &&
            h->batches[b].base + h->batches[b].count > from) {
            assert_int_equal(batch_parse(bytes.ptr, bytes.len, &header), 0);
            assert_int_equal(compact_note(&rules, (const uint8_t *)bytes.ptr,
                                          &header, &h->arena, &full),
                             ERR_NONE);
        }
    }
    for (int b = 0; b < BATCHES; b++) {
        struct str *bytes = &h->batches[b].bytes;
        enum compact_fate fate;
        struct batch_header header;
        struct str out;

        if (str_is_null(*bytes)) {
            continue;
        }
        assert_int_equal(batch_parse(bytes->ptr, bytes->len, &header), 0);
        assert_int_equal(compact_batch(&rules, (const uint8_t *)bytes->ptr,
                                       &header, &h->arena, &fate, &out),
                         ERR_NONE);
        *bytes = fate == COMPACT_AS_IS ? *bytes : out;
    }
    compact_map_fini(&rules.map);
    return rules.mapped_end;
}

/* The batch has the records of the model, and its old header fields. */
static void compare(struct history *h, const struct pair *pair)
{
    struct str payload;
    struct batch_header header;
    struct record_iter iter;
    struct record record;
    int there = 0;

    for (int i = 0; i < pair->count; i++) {
        there += pair->records[i].is_there;
    }
    if (there == 0 || str_is_null(pair->bytes)) {
        assert_int_equal(there, 0);
        assert_true(str_is_null(pair->bytes));
        return;
    }
    assert_int_equal(batch_parse(pair->bytes.ptr, pair->bytes.len, &header), 0);
    assert_int_equal(header.record_count, there);
    assert_int_equal(header.base_offset, pair->base);
    assert_int_equal(header.last_offset_delta, pair->count - 1);
    assert_int_equal(header.leader_epoch, 3);
    assert_int_equal(header.producer_id, 9);
    assert_int_equal(header.base_sequence, pair->base);
    assert_int_equal((header.attributes & BATCH_DELETE_HORIZON) != 0,
                     pair->horizon_ms >= 0);
    if (pair->horizon_ms >= 0) {
        assert_int_equal(header.base_timestamp, pair->horizon_ms);
    }
    assert_int_equal(
        batch_payload(pair->bytes.ptr, &header, 1 << 20, &h->arena, &payload),
        0);
    record_iter_init(&iter, &header, payload);
    while (record_iter_next(&iter, &record)) {
        const struct told *told = &pair->records[record.offset_delta];
        char key[8];

        (void)snprintf(key, sizeof(key), "%d", told->key);
        assert_true(told->is_there);
        assert_true(told->key < 0 ? str_is_null(record.key)
                                  : str_eq(record.key, str_of(key)));
        assert_int_equal(record.value.ptr != NULL, told->has_value);
        assert_int_equal(record.headers_count, record.offset_delta % 2);
        assert_int_equal(record_timestamp(&header, &record), told->time);
    }
    assert_int_equal(record_iter_finish(&iter), ERR_NONE);
}

static void compact_keeps_what_a_simple_model_keeps(void **state)
{
    struct history *h = test_calloc(1, sizeof(*h));

    for (uint64_t seed = 1; seed <= 300; seed++) {
        int64_t clean_end = 0;
        int64_t now_ms = 10000;

        h->random = seed;
        for (int b = 0; b < BATCHES; b++) {
            history_add(h, b);
        }
        for (int run = 0; run < RUNS; run++) {
            int64_t from = clean_end;

            now_ms += below(h, 60);
            clean_end = product_compact(h, from, now_ms,
                                        1 + (size_t)below(h, 2 * KEYS));
            assert_true(clean_end >= from);
            model_compact(h, from, clean_end, now_ms);
            for (int b = 0; b < BATCHES; b++) {
                compare(h, &h->batches[b]);
            }
        }
        arena_reset(&h->arena);
    }
    test_free(h);
}

/* With many keys and little memory it takes several runs; then each key has one
 * record, as after a single run. */
static void compact_comes_to_the_same_in_several_runs(void **state)
{
    struct history *h = test_calloc(1, sizeof(*h));
    int64_t end = 0;
    int64_t clean_end = 0;
    int there[KEYS] = {0};
    int runs = 0;

    h->random = 5;
    for (int b = 0; b < BATCHES; b++) {
        history_add(h, b);
        end = h->batches[b].base + h->batches[b].count;
    }
    for (; clean_end < end; runs++) {
        int64_t from = clean_end;

        clean_end = product_compact(h, from, 10000, 3);
        assert_true(clean_end > from);
        model_compact(h, from, clean_end, 10000);
    }
    assert_true(runs > 5);
    for (int b = 0; b < BATCHES; b++) {
        compare(h, &h->batches[b]);
        for (int i = 0; i < h->batches[b].count; i++) {
            if (h->batches[b].records[i].is_there) {
                there[h->batches[b].records[i].key]++;
            }
        }
    }
    for (int key = 0; key < KEYS; key++) {
        assert_int_equal(there[key], 1);
    }
    arena_reset(&h->arena);
    test_free(h);
}

/* A batch with the one record, of these attributes and this producer. */
static struct str one(struct arena *arena, int16_t attributes, int64_t base,
                      int64_t producer_id, struct str value)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str out;

    options.base_offset = base;
    options.attributes = attributes;
    options.producer_id = producer_id;
    options.producer_epoch = producer_id < 0 ? -1 : 0;
    options.base_sequence = producer_id < 0 ? -1 : 7;
    batch_builder_init(&builder, arena, &options, 64);
    batch_builder_add_at(
        &builder, 2,
        &(struct batch_record){.key = STR_LIT("k"), .value = value});
    assert_int_equal(batch_builder_finish(&builder, &out), ERR_NONE);
    return out;
}

static enum compact_fate fate_of(struct compact_rules *rules, struct str batch,
                                 struct arena *arena)
{
    struct batch_header header;
    enum compact_fate fate;
    struct str out;

    assert_int_equal(batch_parse(batch.ptr, batch.len, &header), ERR_NONE);
    assert_int_equal(compact_batch(rules, (const uint8_t *)batch.ptr, &header,
                                   arena, &fate, &out),
                     ERR_NONE);
    return fate;
}

static void compact_lets_only_committed_records_replace_others(void **state)
{
    struct arena arena = {0};
    struct compact_rules rules = {.last_offset = -1, .wall_ms = 1000};
    struct str old = one(&arena, 0, 0, -1, STR_LIT("v"));
    struct str in_txn = one(&arena, BATCH_TRANSACTIONAL, 3, 4, STR_NULL);
    struct batch_options options = BATCH_OPTIONS;
    struct control_marker abort = {.type = CONTROL_ABORT};
    struct batch_header header;
    bool full;

    compact_map_init(&rules.map, 10);
    assert_int_equal(batch_parse(in_txn.ptr, in_txn.len, &header), ERR_NONE);
    for (int is_committed = 0; is_committed <= 1; is_committed++) {
        rules.is_aborted = !is_committed;
        assert_int_equal(compact_note(&rules, (const uint8_t *)in_txn.ptr,
                                      &header, &arena, &full),
                         ERR_NONE);
        assert_int_equal(rules.mapped_end, 6);
        assert_int_equal(fate_of(&rules, in_txn, &arena),
                         is_committed ? COMPACT_LESS : COMPACT_NONE);
        rules.is_aborted = false;
        assert_int_equal(fate_of(&rules, old, &arena),
                         is_committed ? COMPACT_NONE : COMPACT_AS_IS);
    }
    rules.ends_batches = true;
    options.producer_id = 4;
    assert_int_equal(
        fate_of(&rules, batch_control(&arena, &options, &abort), &arena),
        COMPACT_AS_IS);
    compact_map_fini(&rules.map);
    arena_reset(&arena);
}

/* Sequences and offsets can be read from it; it takes part in no search by
 * time. */
static void compact_leaves_a_header_that_says_what_it_said(void **state)
{
    struct arena arena = {0};
    struct compact_rules rules = {.mapped_end = 100, .wall_ms = 1000};
    struct str batch = one(&arena, CODEC_GZIP, 40, 4, STR_NULL);
    uint8_t header[BATCH_HEADER_BYTES];
    struct batch_header was, is;

    compact_map_init(&rules.map, 10);
    assert_int_equal(batch_parse(batch.ptr, batch.len, &was), ERR_NONE);
    compact_header(&was, header);
    assert_int_equal(batch_parse(header, sizeof(header), &is), ERR_NONE);
    assert_int_equal(is.bytes, BATCH_HEADER_BYTES);
    assert_int_equal(is.attributes, 0);
    assert_int_equal(is.base_offset, 40);
    assert_int_equal(batch_last_offset(&is), 42);
    assert_int_equal(is.leader_epoch, was.leader_epoch);
    assert_int_equal(is.record_count, 0);
    assert_int_equal(is.producer_id, 4);
    assert_int_equal(is.producer_epoch, 0);
    assert_int_equal(batch_last_sequence(&is), 9);
    assert_int_equal(is.max_timestamp, -1);
    assert_int_equal(fate_of(&rules, str_sub(header, sizeof(header)), &arena),
                     COMPACT_NONE);
    compact_map_fini(&rules.map);
    arena_reset(&arena);
}

/* Behind it nothing may come for long, and clients read up to there. */
static void compact_leaves_a_record_in_the_last_batch(void **state)
{
    struct arena arena = {0};
    struct compact_rules rules = {
        .mapped_end = 43, .last_offset = 42, .wall_ms = INT64_MAX};
    struct str last = one(&arena, BATCH_DELETE_HORIZON, 40, -1, STR_NULL);
    struct str before = one(&arena, BATCH_DELETE_HORIZON, 37, -1, STR_NULL);

    compact_map_init(&rules.map, 10);
    assert_int_equal(fate_of(&rules, last, &arena), COMPACT_AS_IS);
    assert_int_equal(fate_of(&rules, before, &arena), COMPACT_NONE);
    compact_map_fini(&rules.map);
    arena_reset(&arena);
}

/* The count outside the records must not decide about memory. */
static void compact_refuses_records_that_cannot_be_read(void **state)
{
    struct arena arena = {0};
    struct compact_rules rules = {.mapped_end = 100};
    struct str batch = one(&arena, 0, 0, -1, STR_LIT("v"));
    uint8_t *bytes = (uint8_t *)(uintptr_t)batch.ptr;
    struct batch_header header;
    enum compact_fate fate;
    struct str out;
    bool full;

    compact_map_init(&rules.map, 10);
    bytes_put_i32(bytes + BATCH_RECORD_COUNT_AT, INT32_MAX);
    batch_seal(bytes);
    assert_int_equal(batch_parse(bytes, batch.len, &header), ERR_NONE);
    assert_int_equal(compact_note(&rules, bytes, &header, &arena, &full),
                     ERR_CORRUPT);
    assert_int_equal(compact_batch(&rules, bytes, &header, &arena, &fate, &out),
                     ERR_CORRUPT);
    compact_map_fini(&rules.map);
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(compact_keeps_what_a_simple_model_keeps),
        cmocka_unit_test(compact_comes_to_the_same_in_several_runs),
        cmocka_unit_test(compact_lets_only_committed_records_replace_others),
        cmocka_unit_test(compact_leaves_a_header_that_says_what_it_said),
        cmocka_unit_test(compact_leaves_a_record_in_the_last_batch),
        cmocka_unit_test(compact_refuses_records_that_cannot_be_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

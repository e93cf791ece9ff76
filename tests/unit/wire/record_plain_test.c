/* record_plain_test.c - the fast ways over records agree with a cursor. */
#include "base/mem.h"
#include "lib/fixture.h"
#include "wire/batch.h"
#include "wire/record.h"
#include "wire/writer.h"

enum { ROUNDS = 50000, RECORDS = 3 };

static uint32_t draw(uint32_t *seed, uint32_t below)
{
    *seed = *seed * 1664525 + 1013904223;
    return (*seed >> 8) % below;
}

static void write_number(struct writer *w, int64_t number)
{
    writer_uvarlong(w, (uint64_t)number << 1 ^ (number < 0 ? UINT64_MAX : 0));
}

static void write_slice(struct writer *w, uint32_t *seed)
{
    static const int lengths[] = {-1, 0, 1, 2, 9, 63, 64, 100};
    static const uint8_t zeros[100];
    int length = lengths[draw(seed, ARRAY_COUNT(lengths))];

    write_number(w, length);
    writer_raw(w, zeros, (size_t)MAX(length, 0));
}

/* Some payloads have one wrong byte, or lack their end. */
static struct str random_payload(struct arena *arena, uint32_t *seed)
{
    static const int64_t deltas[] = {0, 1, 70, -70, 9000, 9001, -71, 1 << 21};
    struct writer all;
    struct str payload;

    writer_init(&all, arena, 0);
    for (int i = 0; i < RECORDS; i++) {
        struct writer one;

        writer_init(&one, arena, 0);
        writer_u8(&one, 0);
        write_number(&one, deltas[draw(seed, ARRAY_COUNT(deltas))]);
        write_number(&one, i);
        write_slice(&one, seed);
        write_slice(&one, seed);
        write_number(&one, 0);
        write_number(&all, (int64_t)writer_total(&one));
        writer_raw(&all, one.start, writer_total(&one));
    }
    payload = writer_output(&all);
    if (draw(seed, 2) == 0) {
        all.start[draw(seed, (uint32_t)payload.len)] = (uint8_t)draw(seed, 256);
    }
    payload.len -= draw(seed, 4) == 0 ? draw(seed, 8) : 0;
    return payload;
}

/* Returns whether the slice is null. */
static bool skip_slice(struct reader *r)
{
    int32_t length = reader_varint(r);

    if (length != -1) {
        (void)reader_take(r, length < 0 ? SIZE_MAX : (size_t)length);
    }
    return length == -1;
}

/* Reads a record that must be well-formed and plain. Returns its delta. */
static int64_t expect_plain(struct reader *r, int32_t index,
                            const struct record_plain *plain)
{
    int32_t length = reader_varint(r);
    const uint8_t *start = r->at;
    int64_t delta;

    assert_int_equal(reader_u8(r), 0);
    delta = reader_varlong(r);
    assert_true(delta >= plain->delta_min && delta <= plain->delta_max);
    assert_int_equal(reader_varint(r), index);
    assert_false(skip_slice(r) && plain->needs_key);
    (void)skip_slice(r);
    assert_int_equal(reader_varint(r), 0);
    assert_false(r->failed);
    assert_int_equal(r->at - start, length);
    return delta;
}

/* The payload is a block of its own, so a sanitizer sees a read behind it. */
static void only_well_formed_plain_records_are_skipped(void **state)
{
    const struct batch_header header = {.record_count = RECORDS};
    uint32_t stops[RECORDS + 1] = {0};
    uint32_t seed = 1;

    for (int round = 0; round < ROUNDS; round++) {
        struct record_plain plain = {-70, 9000, round % 2 == 0};
        struct arena arena = {0};
        struct str payload = random_payload(&arena, &seed);
        void *bytes = memcpy(mem_alloc(payload.len), payload.ptr, payload.len);
        int64_t largest = INT64_MIN;
        struct record_iter iter;
        struct reader cursor;
        int64_t delta_max;
        int32_t count;

        record_iter_init(&iter, &header, str_sub(bytes, payload.len));
        count = record_iter_skip_plain(&iter, 0, &plain, &delta_max);
        reader_init(&cursor, bytes, payload.len);
        for (int32_t i = 0; i < count; i++) {
            int64_t delta = expect_plain(&cursor, i, &plain);

            largest = MAX(largest, delta);
        }
        assert_int_equal(delta_max, largest);
        assert_ptr_equal(iter.reader.at, cursor.at);
        assert_int_equal(iter.left, RECORDS - count);
        stops[count]++;
        mem_free(bytes);
        arena_reset(&arena);
    }
    for (int i = 0; i <= RECORDS; i++) {
        assert_true(stops[i] > ROUNDS / 100);
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_well_formed_plain_records_are_skipped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

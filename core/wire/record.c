/* record.c - walking over the records of a batch. The bytes: record.h.
 *
 * 1. record_read_short() reads a common record: one with short varints and no
 *    headers. It needs no cursor, and takes a third of the time.
 * 2. record_read() reads all other records, with a cursor that ends where the
 *    record says it ends. It also finds the malformed ones.
 *
 * Invariants:
 * 1. Every slice lies inside its record, every record inside the payload.
 * 2. After a failure the iterator gives nothing more, and finish says so. */
#include "wire/record.h"

#include "wire/batch.h"

enum {
    HEADER_BYTES_MIN = 2, /* of a record's header: two lengths */
    SHORT_VARINT_BYTES = 3,
    SHORT_FIXED_BYTES = 1 + 4 * SHORT_VARINT_BYTES, /* up to the key */
    PREFETCH_BYTES = 2048,
};

int64_t record_timestamp(const struct batch_header *h,
                         const struct record *record)
{
    if ((h->attributes & BATCH_LOG_APPEND_TIME) != 0) {
        return h->max_timestamp;
    }
    return (int64_t)((uint64_t)h->base_timestamp +
                     (uint64_t)record->timestamp_delta);
}

void record_iter_init(struct record_iter *iter, const struct batch_header *h,
                      struct str payload)
{
    reader_init(&iter->reader, payload.ptr, payload.len);
    iter->left = h->record_count;
}

/* A key, value or header text: a varint length, -1 for null. */
static struct str record_slice(struct reader *r)
{
    int32_t length = reader_varint(r);
    const uint8_t *at;

    if (length < 0) {
        if (length != -1) {
            reader_fail(r);
        }
        return STR_NULL;
    }
    at = reader_take(r, (size_t)length);
    return at == NULL ? STR_NULL : str_sub(at, (size_t)length);
}

bool record_header_next(struct reader *headers, struct record_header *out)
{
    out->key = record_slice(headers);
    if (out->key.ptr == NULL) {
        reader_fail(headers);
    }
    out->value = record_slice(headers);
    return !headers->failed;
}

/* Skips over the headers and keeps their bytes. */
static void record_read_headers(struct reader *r, struct record *out)
{
    struct record_header header;
    const uint8_t *start;
    int32_t count = reader_varint(r);

    if (count < 0 || (size_t)count > reader_left(r) / HEADER_BYTES_MIN) {
        reader_fail(r);
        count = 0;
    }
    out->headers_count = count;
    start = r->at;
    while (count > 0 && record_header_next(r, &header)) {
        count--;
    }
    out->headers = str_sub(start, (size_t)(r->at - start));
}

/* A zigzag varint of at most SHORT_VARINT_BYTES, all of which may be looked at;
 * gives where it ends, or NULL when it is longer. */
static inline const uint8_t *short_varint(const uint8_t *at, int32_t *out)
{
    uint32_t v = *at++;

    if (v >= 0x80) {
        v = (v & 0x7f) | (uint32_t)*at++ << 7;
        if (v >= 0x80 << 7) {
            v = (v & 0x3fff) | (uint32_t)*at++ << 14;
            if (v >= 0x80 << 14) {
                return NULL;
            }
        }
    }
    *out = (int32_t)((v >> 1) ^ (0 - (v & 1)));
    return at;
}

/* Reads a key or value that must end at or before limit. Returns its end, or
 * NULL. The caller ensures that SHORT_VARINT_BYTES can be read at `at`. */
static inline const uint8_t *short_slice(const uint8_t *at,
                                         const uint8_t *limit, struct str *out)
{
    int32_t length;

    at = short_varint(at, &length);
    *out = STR_NULL;
    if (at == NULL || at > limit) {
        return NULL;
    }
    if (length == -1) {
        return at;
    }
    if (length < 0 || length > limit - at) {
        return NULL;
    }
    *out = str_sub(at, (size_t)length);
    return at + length;
}

/* Reads the common record at `at`, in a payload that ends at `end`. Returns the
 * record's end, or NULL if it is not a common record. Forced inline, so that a
 * caller does not pay for the fields that it ignores. */
__attribute__((always_inline)) static inline const uint8_t *
record_read_short(const uint8_t *at, const uint8_t *end, struct record *out)
{
    const uint8_t *start;
    int32_t length;
    int32_t delta;

    if (end - at < SHORT_FIXED_BYTES) {
        return NULL;
    }
    start = short_varint(at, &length);
    if (start == NULL) {
        return NULL;
    }
    out->attributes = (int8_t)*start;
    at = short_varint(start + 1, &delta);
    if (at == NULL) {
        return NULL;
    }
    out->timestamp_delta = delta;
    at = short_varint(at, &out->offset_delta);
    if (at == NULL ||
        (at = short_slice(at, end - SHORT_VARINT_BYTES, &out->key)) == NULL ||
        (at = short_slice(at, end - 1, &out->value)) == NULL || *at != 0 ||
        at + 1 - start != length) {
        return NULL;
    }
    out->headers_count = 0;
    out->headers = str_sub(at + 1, 0);
    return start + length;
}

/* Any record, by a cursor that ends with it. */
static bool record_read(struct reader *r, struct record *out)
{
    int32_t length = reader_varint(r);
    const uint8_t *start = length < 0 ? NULL : reader_take(r, (size_t)length);
    struct reader body;

    if (start == NULL || r->failed) {
        reader_fail(r);
        return false;
    }
    reader_init(&body, start, (size_t)length);
    out->attributes = reader_i8(&body);
    out->timestamp_delta = reader_varlong(&body);
    out->offset_delta = reader_varint(&body);
    out->key = record_slice(&body);
    out->value = record_slice(&body);
    record_read_headers(&body, out);
    if (reader_finish(&body) != ERR_NONE) {
        reader_fail(r);
        return false;
    }
    return true;
}

bool record_iter_next(struct record_iter *iter, struct record *out)
{
    struct reader *r = &iter->reader;
    const uint8_t *next;

    if (iter->left == 0) {
        return false;
    }
    next = record_read_short(r->at, r->end, out);
    if (next != NULL) {
        r->at = next;
    } else if (!record_read(r, out)) {
        return false;
    }
    iter->left--;
    return true;
}

int32_t record_iter_skip_plain(struct record_iter *iter, int32_t index,
                               const struct record_plain *plain,
                               int64_t *delta_max)
{
    const struct record_plain rules = *plain;
    const uint8_t *at = iter->reader.at;
    const uint8_t *end = iter->reader.end;
    int64_t largest = INT64_MIN;
    int32_t left = iter->left;

    for (; left > 0; left--, index++) {
        struct record record;
        const uint8_t *next = record_read_short(at, end, &record);

        if (next == NULL || record.attributes != 0 ||
            record.offset_delta != index ||
            record.timestamp_delta < rules.delta_min ||
            record.timestamp_delta > rules.delta_max ||
            (rules.needs_key && record.key.ptr == NULL)) {
            break;
        }
        /* Each record's place depends on the one before it, so the processor
         * would wait for one cache miss after another. */
        __builtin_prefetch((const void *)((uintptr_t)at + PREFETCH_BYTES));
        largest = MAX(largest, record.timestamp_delta);
        at = next;
    }
    iter->reader.at = at;
    iter->left = left;
    *delta_max = largest;
    return index;
}

enum err record_iter_finish(const struct record_iter *iter)
{
    return iter->left != 0 || reader_finish(&iter->reader) ? ERR_CORRUPT
                                                           : ERR_NONE;
}

/* marker.c - the bytes of a transaction's marker. */
#include "wire/marker.h"

enum {
    MARKER_KEY_BYTES = 4,
    MARKER_VALUE_BYTES = 6,
    MARKER_TYPE_AT = BATCH_HEADER_BYTES + 7,
    MARKER_EPOCH_AT = BATCH_HEADER_BYTES + 12,
};

void marker_write(uint8_t out[MARKER_BYTES], int64_t producer_id,
                  int16_t producer_epoch, const struct control_marker *marker)
{
    uint8_t *record = out + BATCH_HEADER_BYTES;

    memset(out, 0, MARKER_BYTES);
    bytes_put_i32(out + 8, MARKER_BYTES - BATCH_PREFIX_BYTES);
    batch_set_leader_epoch(out, -1);
    out[BATCH_MAGIC_AT] = BATCH_MAGIC;
    bytes_put_i16(out + BATCH_ATTRIBUTES_AT,
                  BATCH_CONTROL | BATCH_TRANSACTIONAL);
    bytes_put_i64(out + BATCH_BASE_TIMESTAMP_AT, marker->timestamp);
    bytes_put_i64(out + BATCH_MAX_TIMESTAMP_AT, marker->timestamp);
    bytes_put_i64(out + BATCH_PRODUCER_ID_AT, producer_id);
    bytes_put_i16(out + BATCH_PRODUCER_EPOCH_AT, producer_epoch);
    bytes_put_i32(out + BATCH_BASE_SEQUENCE_AT, -1);
    bytes_put_i32(out + BATCH_RECORD_COUNT_AT, 1);
    /* The three lengths are zigzag varints of one byte. */
    record[0] = 2 * (MARKER_BYTES - BATCH_HEADER_BYTES - 1);
    record[4] = 2 * MARKER_KEY_BYTES;
    record[5 + MARKER_KEY_BYTES] = 2 * MARKER_VALUE_BYTES;
    bytes_put_i16(out + MARKER_TYPE_AT, (int16_t)marker->type);
    bytes_put_i32(out + MARKER_EPOCH_AT, marker->coordinator_epoch);
    batch_seal(out);
}

bool marker_parse(const void *batch, const struct batch_header *h,
                  struct control_marker *out)
{
    struct record_iter iter;
    struct record record;
    int16_t type;

    if ((h->attributes & BATCH_CONTROL) == 0 ||
        (h->attributes & BATCH_CODEC_MASK) != CODEC_NONE) {
        return false;
    }
    record_iter_init(&iter, h,
                     str_sub((const uint8_t *)batch + BATCH_HEADER_BYTES,
                             (size_t)h->bytes - BATCH_HEADER_BYTES));
    if (!record_iter_next(&iter, &record) ||
        record.key.len < MARKER_KEY_BYTES ||
        record.value.len < MARKER_VALUE_BYTES) {
        return false;
    }
    type = bytes_get_i16(record.key.ptr + 2);
    if (type != CONTROL_ABORT && type != CONTROL_COMMIT) {
        return false;
    }
    *out = (struct control_marker){.type = (enum control_type)type,
                                   .coordinator_epoch =
                                       bytes_get_i32(record.value.ptr + 2),
                                   .timestamp = record_timestamp(h, &record)};
    return true;
}

void marker_set_type(uint8_t *batch, const struct batch_header *h,
                     enum control_type type)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, h,
                     str_sub(batch + BATCH_HEADER_BYTES,
                             (size_t)h->bytes - BATCH_HEADER_BYTES));
    if (record_iter_next(&iter, &record)) {
        bytes_put_i16(batch + (record.key.ptr - (const char *)batch) + 2,
                      (int16_t)type);
        batch_seal(batch);
    }
}

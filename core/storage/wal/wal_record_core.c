/* wal_record_core.c - encodes records, and finds them in a file. */
#include "storage/wal/wal_record_core.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/must.h"

enum {
    WAL_CRC_AT = 8,
    WAL_LENGTH_AT = 12,
    WAL_WRITE_AT = 16,
    WAL_KIND_AT = 20,
    WAL_NAME_LENGTH_AT = 22,
    WAL_TOPIC_AT = 24,
    WAL_OFFSET_AT = 40,
    WAL_BASE_AT = 48,
    WAL_POSITION_AT = 56,
    WAL_FIRST_TIME_AT = 64,
    WAL_CREATED_AT = 72,
    WAL_VISIBLE_AT = 80,
    WAL_EPOCHS_AT = 88,
};

size_t wal_record_head_bytes(const struct wal_record *record)
{
    return WAL_HEADER_BYTES + record->name.len;
}

void wal_record_encode(const struct wal_record *record, uint8_t *into)
{
    const struct wal_point *point = &record->point;
    size_t bytes = wal_record_head_bytes(record) + record->batches.len;

    must(record->name.len <= WAL_NAME_BYTES_MAX && bytes <= UINT32_MAX);
    bytes_put_u32(into + WAL_LENGTH_AT, (uint32_t)bytes);
    bytes_put_u16(into + WAL_KIND_AT, (uint16_t)record->kind);
    bytes_put_u16(into + WAL_NAME_LENGTH_AT, (uint16_t)record->name.len);
    memcpy(into + WAL_TOPIC_AT, &record->topic_id, sizeof(struct uuid));
    bytes_put_i64(into + WAL_OFFSET_AT, point->offset);
    bytes_put_i64(into + WAL_BASE_AT, point->base);
    bytes_put_u64(into + WAL_POSITION_AT, point->position);
    bytes_put_i64(into + WAL_FIRST_TIME_AT, point->first_timestamp);
    bytes_put_i64(into + WAL_CREATED_AT, point->created_ms);
    bytes_put_i64(into + WAL_VISIBLE_AT, point->visible);
    bytes_put_u32(into + WAL_EPOCHS_AT, point->epochs_crc);
    memcpy(into + WAL_HEADER_BYTES, record->name.ptr, record->name.len);
}

static uint32_t wal_record_crc(const uint8_t *record, size_t bytes)
{
    return crc32c(0, record + WAL_LENGTH_AT, bytes - WAL_LENGTH_AT);
}

void wal_records_seal(uint8_t *records, size_t bytes, uint64_t salt,
                      uint32_t position)
{
    for (size_t at = 0; at < bytes;) {
        uint8_t *record = records + at;
        uint32_t length = bytes_get_u32(record + WAL_LENGTH_AT);

        bytes_put_u64(record, salt);
        bytes_put_u32(record + WAL_WRITE_AT, position);
        bytes_put_u32(record + WAL_CRC_AT, wal_record_crc(record, length));
        at += length;
    }
}

/* Whether the record names a place inside the folder of all logs. */
static bool wal_record_is_sound(const struct wal_record *record,
                                size_t position)
{
    const struct wal_point *point = &record->point;
    struct str name = record->name;

    return (record->kind == WAL_APPEND || record->kind == WAL_FORGET ||
            (record->kind == WAL_REPLAYED && position == 0)) &&
           name.len > 0 && memchr(name.ptr, '/', name.len) == NULL &&
           memchr(name.ptr, '\0', name.len) == NULL &&
           !str_eq(name, STR_LIT(".")) && !str_eq(name, STR_LIT("..")) &&
           point->base >= 0 && point->offset >= point->base &&
           point->position >= record->batches.len &&
           point->position <= UINT32_MAX;
}

static struct wal_point wal_point_decode(const uint8_t *at)
{
    return (struct wal_point){.offset = bytes_get_i64(at + WAL_OFFSET_AT),
                              .base = bytes_get_i64(at + WAL_BASE_AT),
                              .position = bytes_get_u64(at + WAL_POSITION_AT),
                              .first_timestamp =
                                  bytes_get_i64(at + WAL_FIRST_TIME_AT),
                              .created_ms = bytes_get_i64(at + WAL_CREATED_AT),
                              .visible = bytes_get_i64(at + WAL_VISIBLE_AT),
                              .epochs_crc = bytes_get_u32(at + WAL_EPOCHS_AT)};
}

/* Returns the length of the good record at position; 0: there is none. */
static size_t wal_reader_decode(const struct wal_reader *reader,
                                size_t position, struct wal_record *out)
{
    const uint8_t *at = (const uint8_t *)reader->file.ptr + position;
    size_t left = reader->file.len - position;
    size_t length;
    size_t head;

    if (left < WAL_HEADER_BYTES ||
        memcmp(at, reader->salt, sizeof(reader->salt)) != 0) {
        return 0;
    }
    length = bytes_get_u32(at + WAL_LENGTH_AT);
    head = WAL_HEADER_BYTES + (size_t)bytes_get_u16(at + WAL_NAME_LENGTH_AT);
    if (head > WAL_HEADER_BYTES + WAL_NAME_BYTES_MAX || length < head ||
        length > left || bytes_get_u32(at + WAL_WRITE_AT) > position ||
        bytes_get_u32(at + WAL_CRC_AT) != wal_record_crc(at, length)) {
        return 0;
    }
    *out = (struct wal_record){
        .kind = (enum wal_kind)bytes_get_u16(at + WAL_KIND_AT),
        .name = str_sub(at + WAL_HEADER_BYTES, head - WAL_HEADER_BYTES),
        .point = wal_point_decode(at),
        .batches = str_sub(at + head, length - head)};
    memcpy(&out->topic_id, at + WAL_TOPIC_AT, sizeof(struct uuid));
    return wal_record_is_sound(out, position) ? length : 0;
}

/* The next position at which a record may begin, or the end of the file. */
static size_t wal_reader_search(const struct wal_reader *reader, size_t from)
{
    for (size_t at = from; at + WAL_HEADER_BYTES <= reader->file.len; at++) {
        if (memcmp(reader->file.ptr + at, reader->salt, sizeof(reader->salt)) ==
            0) {
            return at;
        }
    }
    return reader->file.len;
}

void wal_reader_init(struct wal_reader *reader, struct str file, uint64_t salt)
{
    struct wal_record record;
    size_t first;

    *reader = (struct wal_reader){.file = file};
    bytes_put_u64(reader->salt, salt);
    first = wal_reader_decode(reader, 0, &record);
    if (first > 0 && record.kind == WAL_REPLAYED) {
        reader->position = MIN(MAX(record.point.position, first), file.len);
        reader->records_end = reader->position;
    }
    for (size_t at = reader->position; at < file.len;) {
        size_t length = wal_reader_decode(reader, at, &record);

        if (length == 0) {
            at = wal_reader_search(reader, at + 1);
        } else {
            reader->synced_end = bytes_get_u32(file.ptr + at + WAL_WRITE_AT);
            at += length;
            reader->records_end = at;
        }
    }
}

bool wal_reader_next(struct wal_reader *reader, struct wal_record *out)
{
    while (reader->position < reader->records_end) {
        size_t at = reader->position;
        size_t length = wal_reader_decode(reader, at, out);

        if (length > 0) {
            reader->record_at = at;
            reader->position += length;
            if (!reader->is_torn || out->kind == WAL_FORGET) {
                return true;
            }
        } else if (at < reader->synced_end) {
            reader->position =
                MIN(wal_reader_search(reader, at + 1), reader->synced_end);
            reader->damaged_bytes += reader->position - at;
        } else {
            reader->position = wal_reader_search(reader, at + 1);
            reader->is_torn = true;
        }
    }
    return false;
}

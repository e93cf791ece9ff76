/* dlq_letter_core.c - reads, strips and renews the notes of a dead letter. */
#include "cli_plugin/dlq_letter_core.h"

#include <inttypes.h>

#define DLQ_NOTE "tidemark.dlq."

enum { DLQ_NEW_NOTES_MAX = 3 };

/* The name of a note; null: the header is not a note. */
static struct str dlq_letter_name(struct str key)
{
    size_t len = sizeof(DLQ_NOTE) - 1;

    return key.len >= len && memcmp(key.ptr, DLQ_NOTE, len) == 0
               ? str_sub(key.ptr + len, key.len - len)
               : STR_NULL;
}

struct str dlq_letter_note(const struct record *record, const char *name)
{
    struct str value = STR_NULL;
    struct record_header header;
    struct reader in;

    reader_init(&in, record->headers.ptr, record->headers.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&in, &header); i++) {
        if (str_eq(dlq_letter_name(header.key), str_of(name))) {
            value = header.value;
        }
    }
    return value;
}

int64_t dlq_letter_time(const struct record *record, int64_t timestamp)
{
    struct str text = dlq_letter_note(record, "at");
    int64_t ms;

    return text.len > 0 && str_to_i64(text, &ms) ? ms : timestamp;
}

static bool dlq_letter_is_note(struct str name)
{
    return !str_is_null(name);
}

static bool dlq_letter_is_time(struct str name)
{
    return str_eq(name, STR_LIT("at"));
}

static bool dlq_letter_is_verdict(struct str name)
{
    return dlq_letter_is_time(name) || str_eq(name, STR_LIT("reason")) ||
           str_eq(name, STR_LIT("stage")) || str_eq(name, STR_LIT("plugin")) ||
           str_eq(name, STR_LIT("version"));
}

/* Copies the record without some notes. Gives the copy's headers, which have
 * room for new notes. */
static struct record_header *dlq_letter_copy(const struct record *record,
                                             bool (*omits)(struct str name),
                                             struct arena *arena,
                                             struct batch_record *out)
{
    struct str encoded = arena_str(arena, record->headers);
    struct record_header *headers =
        arena_array(arena, (size_t)record->headers_count + DLQ_NEW_NOTES_MAX,
                    sizeof(*headers));
    struct record_header header;
    struct reader in;

    out->key = arena_str(arena, record->key);
    out->value = arena_str(arena, record->value);
    out->headers = headers;
    reader_init(&in, encoded.ptr, encoded.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&in, &header); i++) {
        if (!omits(dlq_letter_name(header.key))) {
            headers[out->headers_count++] = header;
        }
    }
    return headers;
}

struct batch_record dlq_letter_strip(const struct record *record,
                                     int64_t timestamp, struct arena *arena)
{
    struct batch_record out = {.timestamp = timestamp};

    dlq_letter_copy(record, dlq_letter_is_note, arena, &out);
    return out;
}

struct batch_record dlq_letter_renew(const struct record *record,
                                     int64_t timestamp, struct str reason,
                                     int64_t now_ms, struct arena *arena)
{
    struct batch_record out = {.timestamp = timestamp};
    struct record_header *headers = dlq_letter_copy(
        record,
        str_is_null(reason) ? dlq_letter_is_time : dlq_letter_is_verdict, arena,
        &out);

    if (!str_is_null(reason)) {
        headers[out.headers_count++] = (struct record_header){
            STR_LIT(DLQ_NOTE "stage"), STR_LIT("replay")};
        headers[out.headers_count++] = (struct record_header){
            STR_LIT(DLQ_NOTE "reason"), arena_str(arena, reason)};
    }
    headers[out.headers_count++] = (struct record_header){
        STR_LIT(DLQ_NOTE "at"), arena_printf(arena, "%" PRId64, now_ms)};
    return out;
}

/* dlq_letter_core.c - reads, strips and renews the notes of a dead letter. */
#include "tools/dlq/dlq_letter_core.h"

#include "plugin/host/reason_core.h"
#include "wire/own_clients.h"
#include <inttypes.h>

#define DLQ_NOTE "tidemark.dlq."

enum { DLQ_NEW_NOTES_MAX = 6 };

static struct str dlq_letter_behind(struct str key, struct str prefix)
{
    return key.len >= prefix.len && memcmp(key.ptr, prefix.ptr, prefix.len) == 0
               ? str_sub(key.ptr + prefix.len, key.len - prefix.len)
               : STR_NULL;
}

/* The name of a note; null: the header is not a note. Behind another note, the
 * headers of a queue are notes too: "errors.group". */
static struct str dlq_letter_name(struct str key, struct str previous)
{
    struct str name = dlq_letter_behind(key, STR_LIT(DLQ_NOTE));

    return str_is_null(name) && !str_is_null(previous)
               ? dlq_letter_behind(key, STR_LIT("__dlq."))
               : name;
}

struct str dlq_letter_note(const struct record *record, const char *name)
{
    struct str value = STR_NULL;
    struct str found = STR_NULL;
    struct record_header header;
    struct reader in;

    reader_init(&in, record->headers.ptr, record->headers.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&in, &header); i++) {
        found = dlq_letter_name(header.key, found);
        if (str_eq(found, str_of(name))) {
            value = header.value;
        } else if (str_eq(found, STR_LIT("topic"))) {
            value = STR_NULL;
        }
    }
    return value;
}

static int64_t dlq_letter_number(const struct record *record, const char *name,
                                 int64_t otherwise)
{
    struct str text = dlq_letter_note(record, name);
    int64_t number;

    return text.len > 0 && str_to_i64(text, &number) ? number : otherwise;
}

int64_t dlq_letter_time(const struct record *record, int64_t timestamp)
{
    return dlq_letter_number(record, "at", timestamp);
}

static int64_t dlq_letter_first_time(const struct record *record,
                                     int64_t timestamp)
{
    return dlq_letter_number(record, "first_at",
                             dlq_letter_time(record, timestamp));
}

int64_t dlq_letter_timestamp(const struct record *record, int64_t stored)
{
    return dlq_letter_number(record, "timestamp", stored);
}

/* Whether it is a note of replay_core.h. These are never stored. */
static bool dlq_letter_is_about_mask(struct str name)
{
    return !str_is_null(dlq_letter_behind(name, STR_LIT("mask.")));
}

bool dlq_letter_is_withheld(const struct record *record)
{
    struct str last = STR_NULL;
    struct record_header header;
    struct reader in;

    reader_init(&in, record->headers.ptr, record->headers.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&in, &header); i++) {
        if (!dlq_letter_is_about_mask(dlq_letter_name(header.key, STR_NULL))) {
            last = header.key;
        }
    }
    return reason_is_withheld(record) ||
           (str_is_null(record->value) &&
            str_eq(last, STR_LIT("tidemark.mark")));
}

struct dlq_job_place dlq_letter_job(const struct record *record)
{
    return (struct dlq_job_place){
        .group = dlq_letter_note(record, "errors.group"),
        .topic = dlq_letter_note(record, "errors.topic"),
        .partition = (int32_t)dlq_letter_number(record, "errors.partition", -1),
        .offset = dlq_letter_number(record, "errors.offset", -1)};
}

static bool dlq_letter_is_returned(const struct record *record)
{
    struct str client = dlq_letter_note(record, "client_id");

    return !str_is_null(dlq_letter_note(record, "first_at")) ||
           str_eq(dlq_letter_note(record, "stage"), STR_LIT("replay")) ||
           dlq_letter_behind(client, STR_LIT(OWN_CLIENT_REPLAY)).len > 0;
}

struct dlq_origin dlq_letter_origin(const struct record *record,
                                    int32_t partition, int64_t timestamp,
                                    struct uuid topic_id)
{
    struct str noted = dlq_letter_note(record, "topic_id");
    struct uuid id;

    return (struct dlq_origin){
        .partition = partition,
        .offset = dlq_letter_number(record, "topic_offset", -1),
        .timestamp = timestamp,
        .first_at_ms = dlq_letter_first_time(record, timestamp),
        .is_of_deleted_topic =
            noted.len > 0 && uuid_parse(noted, &id) && !uuid_eq(id, topic_id),
        .is_returned = dlq_letter_is_returned(record),
        .key_may_change =
            !str_is_null(dlq_letter_note(record, "key_may_change"))};
}

static bool dlq_letter_is_note(struct str name)
{
    return !str_is_null(name);
}

static bool dlq_letter_is_renewed(struct str name)
{
    return str_eq(name, STR_LIT("at")) || str_eq(name, STR_LIT("first_at")) ||
           str_eq(name, STR_LIT("timestamp")) ||
           str_eq(name, STR_LIT("held")) || dlq_letter_is_about_mask(name);
}

static bool dlq_letter_is_verdict(struct str name)
{
    return dlq_letter_is_renewed(name) || str_eq(name, STR_LIT("reason")) ||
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
    struct str name = STR_NULL;
    struct record_header header;
    struct reader in;

    out->key = arena_str(arena, record->key);
    out->value = arena_str(arena, record->value);
    out->headers = headers;
    reader_init(&in, encoded.ptr, encoded.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&in, &header); i++) {
        name = dlq_letter_name(header.key, name);
        if (!omits(name)) {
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

bool dlq_letter_has_same_key_and_headers(const struct batch_record *a,
                                         const struct batch_record *b)
{
    bool is_same =
        str_eq(a->key, b->key) && a->headers_count == b->headers_count;

    for (int32_t i = 0; is_same && i < a->headers_count; i++) {
        is_same = str_eq(a->headers[i].key, b->headers[i].key) &&
                  str_eq(a->headers[i].value, b->headers[i].value);
    }
    return is_same;
}

struct batch_record dlq_letter_renew(const struct record *record,
                                     const struct dlq_renewal *renewal,
                                     struct arena *arena)
{
    bool has_reason = !str_is_null(renewal->reason);
    const struct record_header notes[DLQ_NEW_NOTES_MAX] = {
        {STR_LIT(DLQ_NOTE "stage"), has_reason ? STR_LIT("replay") : STR_NULL},
        {STR_LIT(DLQ_NOTE "reason"), arena_str(arena, renewal->reason)},
        {STR_LIT(DLQ_NOTE "held"), arena_str(arena, renewal->held)},
        {STR_LIT(DLQ_NOTE "first_at"),
         arena_printf(arena, "%" PRId64,
                      dlq_letter_first_time(record, renewal->timestamp))},
        {STR_LIT(DLQ_NOTE "at"),
         arena_printf(arena, "%" PRId64, renewal->now_ms)},
        {STR_LIT(DLQ_NOTE "timestamp"),
         arena_printf(arena, "%" PRId64, renewal->timestamp)}};
    struct batch_record out = {.timestamp = renewal->now_ms};
    struct record_header *headers = dlq_letter_copy(
        record, has_reason ? dlq_letter_is_verdict : dlq_letter_is_renewed,
        arena, &out);

    for (size_t i = 0; i < ARRAY_COUNT(notes); i++) {
        if (!str_is_null(notes[i].value)) {
            headers[out.headers_count++] = notes[i];
        }
    }
    return out;
}

/* records_decoded.c - see records_decoded.h. A lookup asks for one batch. While
 * a scan moves forward, it asks for twice as much each time. */
#include "tools/sql/records_decoded.h"

#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/registry.h"
#include "wire/batch.h"
#include "wire/record.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    DECODED_ASK_BYTES_MIN = 8 << 10,
    DECODED_ASK_BYTES_MAX = 1 << 20,
    DECODED_UNPACKED_BYTES_MAX = 256 << 20,
};

struct records_decoded_value {
    int64_t offset;
    struct record record;
};

/* A row of log.render */
static void decoded_take_row(void *arg, const struct jsontree *row)
{
    struct records_decoded *decoded = arg;
    struct str part = row->text;

    if (jsontree_member(row, "as_stored")->whole != 0) {
        decoded->is_as_stored = true;
    } else if (jsontree_member(row, "only_local")->whole != 0) {
        decoded->is_only_local = true;
    } else if (part.len > 0) {
        decoded->batches =
            mem_realloc(decoded->batches, decoded->bytes + part.len);
        memcpy(decoded->batches + decoded->bytes, part.ptr, part.len);
        decoded->bytes += part.len;
    }
}

/* more: further members. */
static enum err decoded_ask(struct records_decoded *decoded,
                            const struct records_decoded_place *place,
                            struct json_member more, struct why *why)
{
    struct arena arena = {0};
    struct str request = JSON_PRINT(&arena, JSON_WORD("verb", "log.render"),
                                    JSON_WORD("topic", place->topic), more);
    enum err err = place->source->ask(place->source->arg, request,
                                      decoded_take_row, decoded, why);

    arena_reset(&arena);
    return err;
}

/* Replaces the kept batches with those from the place on. */
static enum err decoded_load(struct records_decoded *decoded,
                             const struct records_decoded_place *place,
                             struct why *why)
{
    bool goes_on =
        place->partition == decoded->partition && decoded->bytes > 0 &&
        place->offset >= decoded->end &&
        place->offset - decoded->end <= decoded->end - decoded->first;
    struct batch_header header;
    enum err err;

    if (place->broker_id >= 0 && decoded->is_only_local) {
        return why_set(why, ERR_INVALID,
                       "this broker lacks the record, and the cluster is below "
                       "feature level 8: ask broker %" PRId64
                       ", or finish the upgrade",
                       place->broker_id);
    }
    decoded->asked_bytes =
        goes_on
            ? MIN(MAX(2 * decoded->asked_bytes, (size_t)DECODED_ASK_BYTES_MIN),
                  (size_t)DECODED_ASK_BYTES_MAX)
            : 1;
    decoded->partition = place->partition;
    decoded->first = decoded->end = place->offset;
    decoded->bytes = decoded->next_batch = decoded->values_count = 0;
    err = decoded_ask(
        decoded, place,
        JSON_GROUP(JSON_NUMBER("partition", place->partition),
                   JSON_NUMBER("offset", place->offset),
                   JSON_NUMBER("bytes", decoded->asked_bytes),
                   JSON_IF(place->broker_id >= 0,
                           JSON_NUMBER("broker", place->broker_id))),
        why);
    for (size_t at = 0; !err && at < decoded->bytes;
         at += (size_t)header.bytes) {
        if (batch_header_parse(decoded->batches + at, decoded->bytes - at,
                               &header)) {
            return why_set(why, ERR_CORRUPT, "the broker sent a bad batch");
        }
        decoded->first = MIN(decoded->first, header.base_offset);
        decoded->end = batch_last_offset(&header) + 1;
    }
    return err;
}

static enum err decoded_unpack(struct records_decoded *decoded,
                               const char *batch,
                               const struct batch_header *header)
{
    struct record_iter iter;
    struct record record;
    struct str payload;
    enum err err;

    arena_reset(&decoded->arena);
    err = batch_payload(batch, header, DECODED_UNPACKED_BYTES_MAX,
                        &decoded->arena, &payload);
    if (err) {
        return err;
    }
    decoded->values = arena_array(
        &decoded->arena, MIN((size_t)header->record_count, payload.len),
        sizeof(*decoded->values));
    record_iter_init(&iter, header, payload);
    while (record_iter_next(&iter, &record)) {
        decoded->values[decoded->values_count++] =
            (struct records_decoded_value){
                header->base_offset + record.offset_delta, record};
    }
    return record_iter_finish(&iter);
}

/* Unpacks the kept batch that reaches the offset, unless that is done. */
static enum err decoded_enter(struct records_decoded *decoded, int64_t offset)
{
    size_t count = decoded->values_count;

    if (count == 0 || offset < decoded->values[0].offset) {
        decoded->next_batch = 0;
    } else if (offset <= decoded->values[count - 1].offset) {
        return ERR_NONE;
    }
    decoded->values_count = 0;
    while (decoded->next_batch < decoded->bytes) {
        const char *batch = decoded->batches + decoded->next_batch;
        struct batch_header header;
        enum err err = batch_header_parse(
            batch, decoded->bytes - decoded->next_batch, &header);

        if (err) {
            return err;
        }
        decoded->next_batch += (size_t)header.bytes;
        if (batch_last_offset(&header) >= offset) {
            return decoded_unpack(decoded, batch, &header);
        }
    }
    return ERR_NONE;
}

static int decoded_compare(const void *offset, const void *value)
{
    int64_t x = *(const int64_t *)offset;
    int64_t y = ((const struct records_decoded_value *)value)->offset;

    return (x > y) - (x < y);
}

/* Finds the record in the kept batches. */
static enum err decoded_search(struct records_decoded *decoded, int64_t offset,
                               struct record *record, struct why *why)
{
    const struct records_decoded_value *found = NULL;
    enum err err = decoded_enter(decoded, offset);

    if (err) {
        return why_set(why, ERR_CORRUPT, "could not unpack its batch: %s",
                       err_text(err));
    }
    if (decoded->values_count > 0) {
        found = bsearch(&offset, decoded->values, decoded->values_count,
                        sizeof(*found), decoded_compare);
    }
    if (found == NULL) {
        return why_set(why, ERR_NOT_FOUND,
                       "retention or compaction has just deleted it: run the "
                       "query again");
    }
    *record = found->record;
    return ERR_NONE;
}

/* Undecoded Avro and Protobuf keep their prefix: it names their schema. */
static struct str decoded_without_prefix(struct str value)
{
    struct str payload = registry_payload(value);
    struct jsonscan_value json;
    struct jsonscan scan;

    if (!registry_has_prefix(value)) {
        return value;
    }
    scan =
        (struct jsonscan){.at = payload.ptr, .end = payload.ptr + payload.len};
    return jsonscan_read(&scan, &json) && jsonscan_ends(&scan) ? payload
                                                               : value;
}

enum err records_decoded_find(struct records_decoded *decoded,
                              const struct records_decoded_place *place,
                              struct str *value, struct why *why)
{
    struct record record = *place->record;
    enum err err = ERR_NONE;
    bool is_rendered;

    if (decoded->topic == NULL || strcmp(decoded->topic, place->topic) != 0) {
        records_decoded_fini(decoded);
        *decoded =
            (struct records_decoded){.topic = str_dup(str_of(place->topic))};
        decoded->schemas.place = place->source->data_folder;
        decoded->schemas.topic = str_of(decoded->topic);
        decoded->is_as_stored = place->is_fetched;
        err = place->is_fetched ? ERR_NONE
                                : decoded_ask(decoded, place, JSON_NONE, why);
    }
    is_rendered = !decoded->is_as_stored && !place->is_key;
    if (!err && is_rendered &&
        (place->partition != decoded->partition ||
         place->offset < decoded->first || place->offset >= decoded->end)) {
        err = decoded_load(decoded, place, why);
    }
    if (!err && is_rendered) {
        err = decoded_search(decoded, place->offset, &record, why);
    }
    decoded->schemas.marks.wants_times = place->wants_times;
    if (!err && place->is_key) {
        record.value = STR_NULL;
        *value = schema_lookup_decode(&decoded->schemas, &record).key;
        decoded->schemas.marks = decoded->schemas.key_marks;
    } else if (!err) {
        record.key = STR_NULL;
        *value = schema_lookup_decode(&decoded->schemas, &record).value;
    }
    if (!err) {
        err = schema_lookup_check(&decoded->schemas, why);
    }
    if (err) {
        return why_wrap(why, err,
                        "could not decode offset %" PRId64 " of %s-%" PRId64,
                        place->offset, place->topic, place->partition);
    }
    *value = decoded_without_prefix(*value);
    return ERR_NONE;
}

void records_decoded_fini(struct records_decoded *decoded)
{
    schema_lookup_fini(&decoded->schemas);
    mem_free(decoded->topic);
    mem_free(decoded->batches);
    arena_reset(&decoded->arena);
}

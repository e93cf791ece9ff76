/* letter_core.c - builds the part of a batch that goes to TOPIC.dlq. */
#include "plugin/route/letter_core.h"

#include "base/crc32c.h"
#include "wire/lane_id.h"

enum {
    LETTER_TOPIC_HASHES = 1 << 20,
    /* Above the largest value of limits.partitions_per_topic. */
    LETTER_INCARNATION_FIRST = 1 << 17,
    LETTER_INCARNATIONS = LANE_ID_PARTITION_MAX + 1 - LETTER_TOPIC_HASHES -
                          LETTER_INCARNATION_FIRST,
};

struct letter_writing {
    const struct letter_batch *letters;
    struct batch_builder builder;
    char topic_id[UUID_TEXT_BYTES];
    /* The records of the batch so far that stay in the lane's partition. */
    int64_t staying;
};

struct letter_headers {
    struct writer writer;
    int32_t count;
};

static void letter_note(struct letter_headers *headers, const char *name,
                        struct str value)
{
    struct writer *w = &headers->writer;
    size_t bytes = strlen(name);

    writer_varint(w, (int32_t)bytes);
    writer_raw(w, name, bytes);
    writer_varint(w, (int32_t)value.len);
    writer_raw(w, value.ptr, value.len);
    headers->count++;
}

static void letter_note_number(struct letter_headers *headers, const char *name,
                               int64_t number)
{
    char text[sizeof("-9223372036854775808")];
    char *at = text + sizeof(text);
    uint64_t rest = number < 0 ? -(uint64_t)number : (uint64_t)number;

    do {
        *--at = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (number < 0) {
        *--at = '-';
    }
    letter_note(headers, name, str_sub(at, (size_t)(text + sizeof(text) - at)));
}

static void letter_note_cause(struct letter_headers *headers,
                              const struct letter_batch *letters,
                              const struct letter_cause *cause)
{
    letter_note(headers, "tidemark.dlq.topic", letters->topic);
    letter_note_number(headers, "tidemark.dlq.partition", letters->partition);
    letter_note(headers, "tidemark.dlq.stage", cause->stage);
    letter_note(headers, "tidemark.dlq.plugin", cause->plugin);
    letter_note(headers, "tidemark.dlq.version", cause->version);
    letter_note(headers, "tidemark.dlq.reason", cause->reason);
    letter_note(headers, "tidemark.dlq.client_id", letters->client_id);
    letter_note(headers, "tidemark.dlq.principal", letters->principal);
    letter_note_number(headers, "tidemark.dlq.at", letters->rules->now_ms);
}

static void letter_note_place(struct letter_headers *headers,
                              const struct letter_writing *writing)
{
    const struct letter_batch *letters = writing->letters;

    letter_note(headers, "tidemark.dlq.topic_id", str_of(writing->topic_id));
    if (!letters->is_retry) {
        letter_note_number(headers, "tidemark.dlq.topic_offset",
                           letters->moment.high_watermark + writing->staying);
    }
    if (letters->keys_may_change) {
        letter_note(headers, "tidemark.dlq.key_may_change", STR_LIT("true"));
    }
}

static void letter_add(struct letter_writing *writing,
                       const struct record *record,
                       const struct letter_cause *cause)
{
    const struct letter_batch *letters = writing->letters;
    const struct validate_rules *rules = letters->rules;
    int64_t timestamp =
        record_timestamp(&letters->sent->payload_header, record);
    max_align_t room[2048 / sizeof(max_align_t)];
    struct arena arena = {0};
    struct letter_headers headers = {.count = record->headers_count};
    struct record letter = *record;

    if (rules->log_append_time || !validate_takes_timestamp(rules, timestamp)) {
        timestamp = rules->now_ms;
    }
    arena_lend(&arena, room, sizeof(room));
    writer_init(&headers.writer, &arena,
                record->headers.len + sizeof(room) / 2);
    writer_raw(&headers.writer, record->headers.ptr, record->headers.len);
    letter_note_cause(&headers, letters, cause);
    if (letters->moment.moves_timestamp) {
        letter_note_number(&headers, "tidemark.dlq.timestamp", timestamp);
        timestamp = rules->now_ms;
    }
    if (rules->needs_keys) {
        letter_note_place(&headers, writing);
    }
    letter.headers = writer_output(&headers.writer);
    letter.headers_count = headers.count;
    if (letters->mask != NULL) {
        letters->mask(letters->mask_arg, &letter, &arena);
    }
    batch_builder_add(&writing->builder,
                      &(struct batch_record){
                          .timestamp = timestamp,
                          .key = letter.key,
                          .value = letter.value,
                          .headers_count = letter.headers_count,
                          .headers_encoded = letter.headers,
                      });
    arena_reset(&arena);
}

enum err letter_build(const struct letter_batch *letters, struct arena *arena,
                      struct str *out)
{
    const struct cut_source *sent = letters->sent;
    struct letter_writing writing = {.letters = letters};
    struct batch_builder *builder = &writing.builder;
    struct record_iter iter;
    struct record record;

    uuid_text(letters->topic_id, writing.topic_id);
    batch_builder_init(builder, arena, &BATCH_OPTIONS, 1024);
    record_iter_init(&iter, &sent->payload_header, sent->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if (letters->homes[i] != CUT_DEAD_LETTER) {
            writing.staying += letters->homes[i] == letters->partition;
            continue;
        }
        letter_add(&writing, &record, &letters->causes[i]);
        if (batch_builder_bytes(builder) > LETTER_BYTES_MAX) {
            return ERR_TOO_LARGE;
        }
    }
    builder->options.attributes = sent->header.attributes & BATCH_CODEC_MASK;
    return letter_finish(builder, letters->plain_bytes_max, letters->bytes_max,
                         out);
}

enum err letter_finish(struct batch_builder *builder, size_t plain_bytes_max,
                       size_t bytes_max, struct str *out)
{
    if (builder->options.attributes == CODEC_NONE &&
        batch_builder_bytes(builder) > MIN(plain_bytes_max, bytes_max)) {
        /* Every client reads gzip without an extra package. */
        builder->options.attributes = CODEC_GZIP;
        builder->options.level = 1;
    }
    if (batch_builder_finish(builder, out) || out->len > bytes_max) {
        return ERR_TOO_LARGE;
    }
    return ERR_NONE;
}

/* The record's headers, and the notes that every single letter has. */
static struct letter_headers letter_begin(const struct letter_single *single,
                                          const struct record *record,
                                          struct arena *arena)
{
    struct letter_headers headers = {.count = record->headers_count};
    struct validate_rules rules = {.now_ms = single->now_ms};

    writer_init(&headers.writer, arena, record->headers.len + 1024);
    writer_raw(&headers.writer, record->headers.ptr, record->headers.len);
    letter_note_cause(&headers,
                      &(struct letter_batch){.rules = &rules,
                                             .topic = single->topic,
                                             .partition = single->partition,
                                             .client_id = single->client_id,
                                             .principal = single->principal},
                      &single->cause);
    letter_note_number(&headers, "tidemark.dlq.timestamp",
                       single->timestamp_ms);
    return headers;
}

static struct batch_record letter_end(const struct letter_headers *headers,
                                      const struct record *record,
                                      int64_t now_ms)
{
    return (struct batch_record){.timestamp = now_ms,
                                 .key = record->key,
                                 .value = record->value,
                                 .headers_count = headers->count,
                                 .headers_encoded =
                                     writer_output(&headers->writer)};
}

struct batch_record letter_make(const struct letter_single *single,
                                struct arena *arena)
{
    struct letter_headers headers = letter_begin(single, single->record, arena);

    letter_note_number(&headers, "tidemark.dlq.offset", single->offset);
    return letter_end(&headers, single->record, single->now_ms);
}

struct batch_record letter_of_queue(const struct letter_queue *dead,
                                    struct record record, struct arena *arena)
{
    const struct letter_single *single = &dead->single;
    struct letter_headers headers = {0};

    if (!dead->has_record || dead->is_too_large) {
        record = (struct record){0};
    }
    if (dead->has_notes) {
        struct letter_batch place = {.moment.high_watermark =
                                         single->offset + 1,
                                     .keys_may_change = dead->keys_may_change};
        struct letter_writing writing = {.letters = &place};

        uuid_text(dead->topic_id, writing.topic_id);
        headers = letter_begin(single, &record, arena);
        letter_note_place(&headers, &writing);
    } else {
        writer_init(&headers.writer, arena, 256);
    }
    letter_note(&headers, "__dlq.errors.topic", dead->named);
    letter_note_number(&headers, "__dlq.errors.partition", single->partition);
    letter_note_number(&headers, "__dlq.errors.offset", single->offset);
    letter_note(&headers, "__dlq.errors.group", dead->group);
    letter_note_number(&headers, "__dlq.errors.delivery.count",
                       dead->deliveries);
    letter_note(&headers, "__dlq.errors.message", single->cause.reason);
    if (dead->is_too_large) {
        letter_note(&headers, "tidemark.mark",
                    STR_LIT("the record is too large for a dead letter"));
    }
    return letter_end(&headers, &record, single->now_ms);
}

int64_t letter_producer_id(struct uuid topic_id, int64_t incarnation,
                           int64_t lane_id)
{
    int64_t number =
        incarnation > 0
            ? LETTER_INCARNATION_FIRST + incarnation % LETTER_INCARNATIONS
            : LANE_ID_PARTITION_MAX -
                  (int64_t)(crc32c(0, &topic_id, sizeof(topic_id)) %
                            LETTER_TOPIC_HASHES);

    return lane_id_of((int32_t)number, lane_id_client(lane_id));
}

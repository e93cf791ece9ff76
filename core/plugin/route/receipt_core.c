/* receipt_core.c - entries of a journal: to bytes, and back with every check
 * that one entry allows. receipt_text_core.c explains them. */
#include "plugin/route/receipt_core.h"

#include "base/array.h"
#include "wire/lane_id.h"
#include "wire/receipts.h"

enum {
    RECEIPT_VERSION = 0,
    RECEIPT_VERSION_MEMO = 1,
    RECEIPT_VERSION_RUN = 2,
    RECEIPT_VERSION_SERIAL = 3,
};

/* The topics that an entry names, each once. */
struct receipt_topics {
    struct arena *arena;
    struct uuid *list;
    int32_t count;
    int32_t capacity;
    bool failed;
};

bool receipt_home_eq(struct receipt_home a, struct receipt_home b)
{
    return a.partition == b.partition && uuid_eq(a.topic, b.topic);
}

static int16_t receipt_topic_put(struct receipt_topics *topics,
                                 struct uuid topic)
{
    if (uuid_is_zero(topic)) {
        return -1;
    }
    for (int32_t i = 0; i < topics->count; i++) {
        if (uuid_eq(topics->list[i], topic)) {
            return (int16_t)i;
        }
    }
    if (topics->count == INT16_MAX) {
        topics->failed = true;
        return -1;
    }
    *ARRAY_PUSH(topics->arena, topics->list, topics->count, topics->capacity) =
        topic;
    return (int16_t)(topics->count - 1);
}

static struct str receipt_runs_pack(const struct receipt_part *part,
                                    struct arena *arena)
{
    struct writer w;
    int32_t at = 0;

    if (part->is_stored) {
        return STR_LIT("");
    }
    writer_init(&w, arena, (size_t)part->runs_count * 3);
    for (int32_t i = 0; i < part->runs_count; i++) {
        const struct receipt_run *run = &part->runs[i];

        writer_uvarint(&w, (uint32_t)(run->first - at));
        writer_uvarint(&w, (uint32_t)run->count);
        at = run->first + run->count;
    }
    return writer_output(&w);
}

static void receipt_write_batch(struct writer *w, int8_t version,
                                const struct receipt *receipt)
{
    struct receipt_topics topics = {.arena = w->arena};
    struct journal_batch_part *parts =
        arena_array(w->arena, (size_t)receipt->parts_count, sizeof(*parts));
    struct journal_batch out = {.producer_id = receipt->producer_id,
                                .producer_epoch = receipt->producer_epoch,
                                .base_sequence = receipt->base_sequence,
                                .count = receipt->count,
                                .generation = receipt->generation,
                                .append_time_ms = receipt->append_time_ms,
                                .serial = receipt->serial,
                                .records_crc = (int32_t)receipt->records_crc,
                                .stored_first = receipt->stored.first,
                                .stored_count = receipt->stored.count,
                                .parts = parts,
                                .parts_count = receipt->parts_count};

    for (int32_t i = 0; i < receipt->parts_count; i++) {
        const struct receipt_part *part = &receipt->parts[i];

        parts[i] = (struct journal_batch_part){
            .topic = receipt_topic_put(&topics, part->home.topic),
            .partition = part->home.partition,
            .epoch = part->epoch,
            .sequence = part->sequence,
            .count = part->count,
            .is_stored = part->is_stored,
            .runs = receipt_runs_pack(part, w->arena)};
    }
    out.topics = topics.list;
    out.topics_count = topics.count;
    out.memo = receipt->memo.len > 0 ? receipt->memo : STR_LIT("");
    journal_batch_encode(w, version, &out);
    w->failed = w->failed || topics.failed;
}

static void receipt_write_restart(struct writer *w,
                                  const struct receipt_restart *restart)
{
    journal_restart_encode(
        w, RECEIPT_VERSION,
        &(struct journal_restart){.producer_id = restart->producer_id,
                                  .topic = restart->home.topic,
                                  .partition = restart->home.partition,
                                  .old_epoch = restart->old_epoch,
                                  .old_sequence = restart->old_sequence,
                                  .new_epoch = restart->new_epoch});
}

static struct journal_note_client
receipt_note_client(struct writer *w, int8_t version,
                    struct receipt_topics *topics,
                    const struct receipt_client *client)
{
    struct journal_note_client out = {
        .producer_id = client->producer_id,
        .producer_epoch = client->producer_epoch,
        .next_sequence = client->next_sequence,
        .part_epoch = client->part_epoch,
        .seen_ms = client->seen_ms,
        .serial = client->serial,
        .stored_first = client->stored.first,
        .stored_count = client->stored.count,
        .streams = arena_array(w->arena, (size_t)client->streams_count,
                               sizeof(*out.streams)),
        .streams_count = client->streams_count,
        .batches = arena_array(w->arena, (size_t)client->receipts_count,
                               sizeof(*out.batches)),
        .batches_count = client->receipts_count};

    for (int32_t i = 0; i < client->streams_count; i++) {
        const struct receipt_stream *stream = &client->streams[i];

        out.streams[i] = (struct journal_note_stream){
            .topic = receipt_topic_put(topics, stream->home.topic),
            .partition = stream->home.partition,
            .epoch = stream->epoch,
            .next_sequence = stream->next_sequence};
    }
    for (int32_t i = 0; i < client->receipts_count; i++) {
        struct writer inner;

        writer_init(&inner, w->arena, 128);
        receipt_write_batch(&inner, version, &client->receipts[i]);
        out.batches[i] = writer_output(&inner);
        w->failed = w->failed || inner.failed;
    }
    return out;
}

static void receipt_write_note(struct writer *w, int8_t version,
                               const struct receipt_note *note)
{
    struct receipt_topics topics = {.arena = w->arena};
    struct journal_note out = {
        .index = note->index,
        .is_last = note->is_last,
        .first_epoch = note->first_epoch,
        .clients = arena_array(w->arena, (size_t)note->clients_count,
                               sizeof(*out.clients)),
        .clients_count = note->clients_count};

    for (int32_t i = 0; i < note->clients_count; i++) {
        out.clients[i] =
            receipt_note_client(w, version, &topics, &note->clients[i]);
    }
    out.topics = topics.list;
    out.topics_count = topics.count;
    journal_note_encode(w, version, &out);
    w->failed = w->failed || topics.failed;
}

/* The oldest version that can hold the entry, so older brokers still read the
 * journals of topics without serializers. */
static int8_t receipt_choose_version(const struct receipt_entry *entry)
{
    bool has_memo = entry->kind == RECEIPT_BATCH && entry->batch.memo.len > 0;
    bool has_run =
        entry->kind == RECEIPT_BATCH && entry->batch.stored.count > 0;
    bool has_serial = entry->kind == RECEIPT_BATCH && entry->batch.serial != 0;
    bool has_crc =
        entry->kind == RECEIPT_BATCH && entry->batch.records_crc != 0;

    for (int32_t i = 0;
         entry->kind == RECEIPT_NOTE && i < entry->note.clients_count; i++) {
        const struct receipt_client *client = &entry->note.clients[i];

        has_serial = has_serial || client->serial != 0;
        has_run = has_run || client->stored.count > 0;
        for (int32_t k = 0; k < client->receipts_count; k++) {
            has_memo = has_memo || client->receipts[k].memo.len > 0;
            has_crc = has_crc || client->receipts[k].records_crc != 0;
        }
    }
    if (has_serial || has_crc) {
        return RECEIPT_VERSION_SERIAL;
    }
    if (has_run) {
        return RECEIPT_VERSION_RUN;
    }
    return has_memo ? RECEIPT_VERSION_MEMO : RECEIPT_VERSION;
}

enum err receipt_encode(const struct receipt_entry *entry, struct arena *arena,
                        struct str *out)
{
    int8_t version = receipt_choose_version(entry);
    struct writer w;

    writer_init(&w, arena, 256);
    writer_i8(&w, (int8_t)entry->kind);
    writer_i8(&w, version);
    switch (entry->kind) {
    case RECEIPT_BATCH:
        receipt_write_batch(&w, version, &entry->batch);
        break;
    case RECEIPT_RESTART:
        receipt_write_restart(&w, &entry->restart);
        break;
    case RECEIPT_NOTE:
        receipt_write_note(&w, version, &entry->note);
        break;
    }
    *out = writer_output(&w);
    return w.failed ? ERR_TOO_LARGE : ERR_NONE;
}

/* What is read of an entry: where arrays go, and what was wrong. */
struct receipt_reading {
    struct arena *arena;
    struct why *why;
    int8_t version;
    const struct uuid *topics;
    int32_t topics_count;
};

static enum err receipt_wrong(const struct receipt_reading *reading,
                              const char *what, int64_t number)
{
    return why_set(reading->why, ERR_MALFORMED,
                   "an entry of the journal contradicts itself: %s %lld", what,
                   (long long)number);
}

/* The home that an entry names by the place of its topic. */
static enum err receipt_read_home(const struct receipt_reading *reading,
                                  int16_t topic, int32_t partition,
                                  struct receipt_home *out)
{
    if (partition < 0) {
        return receipt_wrong(reading, "partition", partition);
    }
    if (topic < -1 || topic >= reading->topics_count) {
        return receipt_wrong(reading, "place of a topic", topic);
    }
    *out = (struct receipt_home){.partition = partition};
    if (topic >= 0) {
        out->topic = reading->topics[topic];
    }
    return ERR_NONE;
}

/* Of a producer: its id, its epoch, a sequence. */
static enum err receipt_check_producer(const struct receipt_reading *reading,
                                       int64_t id, int16_t epoch,
                                       int32_t sequence)
{
    if (id < 0 || lane_id_is(id)) {
        return receipt_wrong(reading, "producer id", id);
    }
    if (epoch < 0) {
        return receipt_wrong(reading, "epoch", epoch);
    }
    if (sequence < 0) {
        return receipt_wrong(reading, "sequence", sequence);
    }
    return ERR_NONE;
}

static enum err receipt_check_stored(const struct receipt_reading *reading,
                                     struct sequence_run stored)
{
    return sequence_run_is_valid(stored)
               ? ERR_NONE
               : receipt_wrong(reading, "stored sequences", stored.count);
}

static enum err receipt_check_serial(const struct receipt_reading *reading,
                                     int64_t serial)
{
    return serial >= 0 ? ERR_NONE
                       : receipt_wrong(reading, "transaction", serial);
}

/* limit: records of the whole batch. */
static enum err receipt_read_runs(const struct receipt_reading *reading,
                                  struct str bytes, int32_t limit,
                                  struct receipt_part *part)
{
    struct reader r;
    int64_t at = 0;
    int64_t count = 0;

    reader_init(&r, bytes.ptr, bytes.len);
    part->runs =
        arena_array(reading->arena, bytes.len / 2, sizeof(*part->runs));
    while (reader_left(&r) > 0) {
        int64_t skipped = reader_uvarint(&r);
        int64_t taken = reader_uvarint(&r);

        if (r.failed || taken == 0 || at + skipped + taken > limit) {
            return receipt_wrong(reading, "run", part->runs_count);
        }
        part->runs[part->runs_count++] = (struct receipt_run){
            .first = (int32_t)(at + skipped), .count = (int32_t)taken};
        at += skipped + taken;
        count += taken;
    }
    if (r.failed || count != (part->is_stored ? 0 : part->count)) {
        return receipt_wrong(reading, "records of a part", part->count);
    }
    return ERR_NONE;
}

static enum err receipt_read_part(const struct receipt_reading *reading,
                                  const struct journal_batch_part *in,
                                  int32_t limit, struct receipt_part *out)
{
    enum err err =
        receipt_read_home(reading, in->topic, in->partition, &out->home);

    if (err != ERR_NONE) {
        return err;
    }
    if (in->epoch < 0 || in->sequence < 0 || in->count <= 0) {
        return receipt_wrong(reading, "numbers of a part for partition",
                             in->partition);
    }
    out->epoch = in->epoch;
    out->sequence = in->sequence;
    out->count = in->count;
    out->is_stored = in->is_stored;
    return receipt_read_runs(reading, in->runs, limit, out);
}

static enum err receipt_read_batch(struct receipt_reading *reading,
                                   struct reader *r, struct receipt *out)
{
    struct journal_batch in;
    int64_t count = 0;
    enum err err;

    journal_batch_decode(r, reading->arena, reading->version, &in);
    if (reader_finish(r) != ERR_NONE) {
        return why_set(reading->why, ERR_MALFORMED,
                       "a receipt is cut short or too long");
    }
    reading->topics = in.topics;
    reading->topics_count = in.topics_count;
    *out = (struct receipt){.producer_id = in.producer_id,
                            .producer_epoch = in.producer_epoch,
                            .base_sequence = in.base_sequence,
                            .count = in.count,
                            .generation = in.generation,
                            .append_time_ms = in.append_time_ms,
                            .serial = in.serial,
                            .records_crc = (uint32_t)in.records_crc,
                            .memo = in.memo,
                            .stored = {in.stored_first, in.stored_count},
                            .parts_count = MAX(in.parts_count, 0)};
    err = receipt_check_producer(reading, in.producer_id, in.producer_epoch,
                                 in.base_sequence);
    if (err == ERR_NONE && in.count <= 0) {
        err = receipt_wrong(reading, "records of a batch", in.count);
    }
    err = err ? err : receipt_check_stored(reading, out->stored);
    err = err ? err : receipt_check_serial(reading, in.serial);
    out->parts = arena_array(reading->arena, (size_t)out->parts_count,
                             sizeof(*out->parts));
    for (int32_t i = 0; i < out->parts_count && err == ERR_NONE; i++) {
        err =
            receipt_read_part(reading, &in.parts[i], in.count, &out->parts[i]);
        count += out->parts[i].count;
    }
    if (err == ERR_NONE && count > in.count) {
        err = receipt_wrong(reading, "records of all parts", count);
    }
    return err;
}

static enum err receipt_read_restart(struct receipt_reading *reading,
                                     struct reader *r,
                                     struct receipt_restart *out)
{
    struct journal_restart in;

    journal_restart_decode(r, reading->arena, RECEIPT_VERSION, &in);
    if (reader_finish(r) != ERR_NONE) {
        return why_set(reading->why, ERR_MALFORMED,
                       "a restart is cut short or too long");
    }
    if (in.partition < 0 || in.new_epoch < 0) {
        return receipt_wrong(reading, "partition", in.partition);
    }
    *out = (struct receipt_restart){
        .producer_id = in.producer_id,
        .home = {.topic = in.topic, .partition = in.partition},
        .old_epoch = in.old_epoch,
        .old_sequence = in.old_sequence,
        .new_epoch = in.new_epoch};
    return receipt_check_producer(reading, in.producer_id, in.old_epoch,
                                  in.old_sequence);
}

/* One of the client's receipts in a note. */
static enum err receipt_read_noted(const struct receipt_reading *reading,
                                   const struct journal_note_client *client,
                                   int32_t index, struct receipt *out)
{
    struct receipt_reading inner = *reading;
    struct reader r;
    enum err err;

    reader_init(&r, client->batches[index].ptr, client->batches[index].len);
    err = receipt_read_batch(&inner, &r, out);
    if (err == ERR_NONE && out->producer_id != client->producer_id) {
        return receipt_wrong(reading, "producer id", out->producer_id);
    }
    if (err == ERR_NONE && out->serial != client->serial) {
        return receipt_wrong(reading, "transaction", out->serial);
    }
    return err;
}

static enum err receipt_read_client(struct receipt_reading *reading,
                                    const struct journal_note_client *in,
                                    struct receipt_client *out)
{
    enum err err = receipt_check_producer(
        reading, in->producer_id, in->producer_epoch, in->next_sequence);

    *out =
        (struct receipt_client){.producer_id = in->producer_id,
                                .producer_epoch = in->producer_epoch,
                                .next_sequence = in->next_sequence,
                                .part_epoch = in->part_epoch,
                                .seen_ms = in->seen_ms,
                                .serial = in->serial,
                                .stored = {in->stored_first, in->stored_count},
                                .streams_count = MAX(in->streams_count, 0),
                                .receipts_count = MAX(in->batches_count, 0)};
    err = err ? err : receipt_check_stored(reading, out->stored);
    err = err ? err : receipt_check_serial(reading, in->serial);
    out->streams = arena_array(reading->arena, (size_t)out->streams_count,
                               sizeof(*out->streams));
    out->receipts = arena_array(reading->arena, (size_t)out->receipts_count,
                                sizeof(*out->receipts));
    for (int32_t i = 0; i < out->streams_count && err == ERR_NONE; i++) {
        const struct journal_note_stream *stream = &in->streams[i];

        out->streams[i] = (struct receipt_stream){
            .epoch = stream->epoch, .next_sequence = stream->next_sequence};
        err = receipt_read_home(reading, stream->topic, stream->partition,
                                &out->streams[i].home);
        if (err == ERR_NONE &&
            (stream->epoch < 0 || stream->next_sequence < 0)) {
            err = receipt_wrong(reading, "numbers for partition",
                                stream->partition);
        }
    }
    for (int32_t i = 0; i < out->receipts_count && err == ERR_NONE; i++) {
        err = receipt_read_noted(reading, in, i, &out->receipts[i]);
    }
    return err;
}

static enum err receipt_read_note(struct receipt_reading *reading,
                                  struct reader *r, struct receipt_note *out)
{
    struct journal_note in;
    enum err err = ERR_NONE;

    journal_note_decode(r, reading->arena, reading->version, &in);
    if (reader_finish(r) != ERR_NONE) {
        return why_set(reading->why, ERR_MALFORMED,
                       "a note is cut short or too long");
    }
    reading->topics = in.topics;
    reading->topics_count = in.topics_count;
    *out = (struct receipt_note){.index = in.index,
                                 .is_last = in.is_last,
                                 .first_epoch = in.first_epoch,
                                 .clients_count = MAX(in.clients_count, 0)};
    if (in.index < 0 || in.first_epoch < 0) {
        return receipt_wrong(reading, "number of a note", in.index);
    }
    out->clients = arena_array(reading->arena, (size_t)out->clients_count,
                               sizeof(*out->clients));
    for (int32_t i = 0; i < out->clients_count && err == ERR_NONE; i++) {
        err = receipt_read_client(reading, &in.clients[i], &out->clients[i]);
    }
    return err;
}

enum err receipt_decode(struct str value, struct arena *arena,
                        struct receipt_entry *out, struct why *why)
{
    struct receipt_reading reading = {.arena = arena, .why = why};
    struct reader r;
    int8_t kind;
    int8_t version;

    reader_init(&r, value.ptr, value.len);
    kind = reader_i8(&r);
    version = reader_i8(&r);
    if (r.failed) {
        return why_set(why, ERR_MALFORMED,
                       "an entry of %zu bytes has no kind and version",
                       value.len);
    }
    if (kind < RECEIPT_BATCH || kind > RECEIPT_NOTE || version < 0 ||
        version > (kind == RECEIPT_RESTART ? RECEIPT_VERSION
                                           : RECEIPT_VERSION_SERIAL)) {
        return why_set(why, ERR_UNSUPPORTED,
                       "this version does not know entries of kind %d in "
                       "version %d: a newer one wrote it",
                       kind, version);
    }
    reading.version = version;
    out->kind = (enum receipt_kind)kind;
    switch (out->kind) {
    case RECEIPT_BATCH:
        return receipt_read_batch(&reading, &r, &out->batch);
    case RECEIPT_RESTART:
        return receipt_read_restart(&reading, &r, &out->restart);
    case RECEIPT_NOTE:
        break;
    }
    return receipt_read_note(&reading, &r, &out->note);
}

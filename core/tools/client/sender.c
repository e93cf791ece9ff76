/* sender.c - produces records to one topic.
 *
 * Each partition has a queue of records. sender_flush():
 * 1. For each partition a batch is built of the first records of its queue.
 * 2. Each leader gets one request with the batches of its partitions.
 * 3. An acknowledged batch takes its records off the queue. After a retriable
 *    error it stays; after a pause the metadata is read again.
 * 4. This is repeated until all queues are empty.
 *
 * In a transaction, full batches leave without a flush: sender_send_ahead().
 *
 * A batch keeps its sequence, so the broker recognises one that it has already.
 *
 * Failure modes:
 * - The connection breaks: with a producer id the batch is sent again; without
 *   one nobody knows whether it was written, and that is an error.
 * - No broker for SENDER_DELIVERY_MS: ERR_TIMEOUT, with the words of the last
 *   answer.
 * - The topic takes only smaller batches: smaller ones are built. A record that
 *   is too large by itself is left out and reported after the others are
 *   written, unless options.compresses_to_fit makes it fit.
 * - Any other error ends the flush.
 *
 * Invariant: sequence grows only when a batch was acknowledged. */
#include "base/jsontree.h"
#include "base/mem.h"
#include "base/murmur2.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "tools/client/sender.h"
#include "tools/client/transactor.h"
#include "wire/init_producer_id.h"
#include "wire/produce.h"

enum {
    SENDER_BATCH_BYTES = 256 << 10, /* before compression */
    SENDER_QUEUED_BYTES = 32 << 20, /* of all partitions together */
    SENDER_RECORD_BYTES = 40,       /* a record takes at most so much more */
    /* A larger plain record could exceed the limits of a request. */
    SENDER_PLAIN_BYTES = 8 << 20,
    SENDER_RETRY_MS = 100,
    SENDER_DELIVERY_MS = 60000,
    /* From this version on, a write adds its partition to the transaction. */
    SENDER_TRANSACTION_VERSION = 12,
};

/* The attempts of compresses_to_fit. Every client reads gzip without an extra
 * package. bytes_max keeps a slow attempt within a transaction's time. */
static const struct sender_packing {
    enum codec codec;
    int level;
    size_t bytes_max;
} sender_packings[] = {{CODEC_GZIP, COMPRESS_LEVEL_DEFAULT, SIZE_MAX},
                       {CODEC_ZSTD, 9, SIZE_MAX},
                       {CODEC_ZSTD, 19, SENDER_PLAIN_BYTES}};

/* A record that waits for its acknowledgement. */
struct sender_item {
    struct batch_record record; /* copied */
    size_t bytes;               /* in a batch, about */
    int64_t line;
    size_t packings; /* that were begun; it uses the last of them */
    struct sender_item *next;
};

/* A partition, its queue and the batch that is on its way. */
struct sender_part {
    int32_t index;
    int32_t leader;     /* a node; -1: not known */
    struct arena arena; /* of the queue and the batches */
    struct sender_item *first;
    struct sender_item *last;
    /* A queue that never runs empty frees its start through a second arena. */
    struct arena older_arena;
    const struct sender_item *older_last; /* NULL: that arena is empty */
    size_t queued_bytes;
    struct str batch;      /* of the first records; null: none */
    int32_t batch_count;   /* records in it */
    size_t unpacked_bytes; /* of the batch before compression */
    int32_t sequence;      /* of the next batch */
    int64_t first_offset;
    int64_t last_base_offset;
    int32_t last_epoch;
    int64_t records;
    int64_t diverted; /* of these: dead letters and dropped records */
};

struct sender {
    struct client *client; /* borrowed */
    struct sender_options options;
    struct sender_part *parts; /* owned, by index */
    int32_t part_count;
    int32_t turn;        /* the partition of records without a key */
    int64_t producer_id; /* -1: none, retries could double */
    int16_t producer_epoch;
    size_t batch_bytes;  /* of a batch; shrinks when a topic takes less */
    size_t queued_bytes; /* of all partitions */
    struct sender_refusal refused;
    struct why refused_why;
    struct sender_totals totals;
    struct sender_report report;
    bool is_discarding;
    struct connection connection; /* of `ahead` */
    struct exchange ahead;
    bool is_ahead; /* its answer is not read yet */
};

/* Reads the topic's leaders. The first time it also makes the partitions. */
static enum err sender_refresh(struct sender *sender, struct why *why)
{
    struct arena arena = {0};
    struct metadata_response_topic *topic;
    enum err err =
        client_topic_for(sender->client, sender->options.topic,
                         sender->options.transactor == NULL,
                         sender->options.partition, &arena, &topic, why);

    if (!err && sender->parts == NULL) {
        sender->part_count = topic->partitions_count;
        sender->parts =
            mem_zalloc((size_t)sender->part_count * sizeof(*sender->parts));
        for (int32_t i = 0; i < sender->part_count; i++) {
            sender->parts[i].index = i;
            sender->parts[i].leader = -1;
            sender->parts[i].first_offset = -1;
            sender->parts[i].last_base_offset = -1;
        }
    }
    for (int32_t i = 0; !err && i < topic->partitions_count; i++) {
        int32_t index = topic->partitions[i].partition_index;

        if (index >= 0 && index < sender->part_count) {
            sender->parts[index].leader = topic->partitions[i].leader_id;
        }
    }
    arena_reset(&arena);
    return err;
}

/* An id makes retries harmless. A broker that has none is used without. */
static enum err sender_identify(struct sender *sender, struct why *why)
{
    struct arena arena = {0};
    struct init_producer_id_response response;
    struct init_producer_id_request request;
    struct exchange x = {.arena = &arena};
    enum err err = client_exchange(sender->client, CLIENT_ANY, &x,
                                   API_INIT_PRODUCER_ID, 4, why);

    if (!err) {
        init_producer_id_request_init(&request);
        request.transactional_id = STR_NULL;
        request.transaction_timeout_ms = INT32_MAX;
        request.producer_id = -1;
        request.producer_epoch = -1;
        err = EXCHANGE_ASK(init_producer_id, &x, &request, &response, why);
    }
    if (!err && response.error_code == 0) {
        sender->producer_id = response.producer_id;
        sender->producer_epoch = response.producer_epoch;
    } else if (!err && client_is_failover(sender->client,
                                          client_error(response.error_code))) {
        err = client_error(response.error_code);
        err =
            why_set(why, err, "could not get a producer id: %s", err_text(err));
    }
    arena_reset(&arena);
    return err == ERR_UNSUPPORTED ? ERR_NONE : err;
}

enum err sender_open(struct client *client,
                     const struct sender_options *options, struct sender **out,
                     struct why *why)
{
    struct sender *sender = MEM_NEW(struct sender);
    enum err err;

    sender->client = client;
    sender->options = *options;
    sender->connection = (struct connection){.node = -1, .fd = -1};
    sender->producer_id = -1;
    sender->producer_epoch = -1;
    sender->batch_bytes = SENDER_BATCH_BYTES;
    /* Short runs begin at different partitions. */
    sender->turn = (int32_t)(client_now_ms() & 0xffff);
    err = sender_refresh(sender, why);
    if (!err && options->partition >= sender->part_count) {
        err = why_set(
            why, ERR_INVALID, "topic \"%.*s\" has no partition %d: it has %d",
            STR_ARG(options->topic), options->partition, sender->part_count);
    }
    if (!err && options->acks == -1 && options->transactor == NULL) {
        int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;

        do {
            err = sender_identify(sender, why);
        } while (client_retry(client, err, deadline_ms));
    }
    if (err) {
        sender_close(sender);
        sender = NULL;
    }
    *out = sender;
    return err;
}

void sender_close(struct sender *sender)
{
    if (sender == NULL) {
        return;
    }
    for (int32_t i = 0; i < sender->part_count; i++) {
        arena_reset(&sender->parts[i].arena);
        arena_reset(&sender->parts[i].older_arena);
    }
    connection_fini(&sender->connection);
    mem_free(sender->parts);
    mem_free(sender);
}

static struct sender_part *sender_choose(const struct sender *sender,
                                         const struct sender_record *record)
{
    struct str key = record->record.key;
    int32_t index = sender->turn % sender->part_count;

    if (sender->options.partition >= 0) {
        index = sender->options.partition;
    } else if (!str_is_null(key) && !sender->options.ignores_keys) {
        index = murmur2_partition(key, sender->part_count);
    } else if (record->partition >= 0) {
        index = record->partition % sender->part_count;
    }
    return &sender->parts[index];
}

/* Gives the record the next stronger compression. False: there is none. */
static bool sender_pack_harder(const struct sender *sender,
                               struct sender_item *item)
{
    if (!sender->options.compresses_to_fit ||
        item->packings == ARRAY_COUNT(sender_packings) ||
        item->bytes > sender_packings[item->packings].bytes_max) {
        return false;
    }
    item->packings++;
    return true;
}

/* An upper bound of its size in a batch. */
static size_t sender_record_bytes(const struct batch_record *in)
{
    size_t bytes = in->key.len + in->value.len + in->headers_encoded.len +
                   SENDER_RECORD_BYTES;

    for (int32_t i = 0; in->headers != NULL && i < in->headers_count; i++) {
        bytes += in->headers[i].key.len + in->headers[i].value.len + 10;
    }
    return bytes;
}

static size_t sender_packed_bytes(const struct batch_record *record,
                                  struct sender_packing packing)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct arena arena = {0};
    struct str batch;
    enum err err;

    options.attributes = (int16_t)packing.codec;
    options.level = packing.level;
    batch_builder_init(&builder, &arena, &options, sender_record_bytes(record));
    batch_builder_add(&builder, record);
    err = batch_builder_finish(&builder, &batch);
    arena_reset(&arena);
    return err ? SIZE_MAX : batch.len;
}

bool sender_can_fit(const struct batch_record *record, size_t bytes_max)
{
    struct sender_packing plain = {.codec = CODEC_NONE};
    size_t bytes = sender_record_bytes(record);
    bool fits = BATCH_HEADER_BYTES + bytes <= bytes_max ||
                sender_packed_bytes(record, plain) <= bytes_max;

    for (size_t i = 0; !fits && i < ARRAY_COUNT(sender_packings); i++) {
        fits = bytes <= sender_packings[i].bytes_max &&
               sender_packed_bytes(record, sender_packings[i]) <= bytes_max;
    }
    return fits;
}

/* Copies the record into the queue. */
static void sender_queue(struct sender *sender, struct sender_part *part,
                         const struct sender_record *in, size_t bytes)
{
    struct sender_item *item = ARENA_NEW(&part->arena, struct sender_item);
    size_t count =
        in->record.headers == NULL ? 0 : (size_t)in->record.headers_count;
    struct record_header *headers =
        count == 0 ? NULL : arena_array(&part->arena, count, sizeof(*headers));

    for (size_t i = 0; i < count; i++) {
        headers[i].key = arena_str(&part->arena, in->record.headers[i].key);
        headers[i].value = arena_str(&part->arena, in->record.headers[i].value);
    }
    item->record = in->record;
    item->record.key = arena_str(&part->arena, in->record.key);
    item->record.value = arena_str(&part->arena, in->record.value);
    item->record.headers = headers;
    item->record.headers_encoded =
        arena_str(&part->arena, in->record.headers_encoded);
    item->line = in->line;
    item->bytes = bytes;
    if (bytes > SENDER_PLAIN_BYTES && sender->options.codec == CODEC_NONE) {
        (void)sender_pack_harder(sender, item);
    }
    if (part->first == NULL) {
        part->first = item;
    } else {
        part->last->next = item;
    }
    part->last = item;
    sender->refused.last_line = in->line;
    part->queued_bytes += bytes;
    sender->queued_bytes += bytes;
}

/* Builds a batch of the first records that wait: at least one. */
static enum err sender_build(const struct sender *sender,
                             struct sender_part *part, struct why *why)
{
    struct batch_options options = BATCH_OPTIONS;
    size_t packings = part->first->packings;
    struct batch_builder builder;
    enum err err;

    options.attributes = (int16_t)sender->options.codec;
    if (packings > 0) {
        options.attributes = (int16_t)sender_packings[packings - 1].codec;
        options.level = sender_packings[packings - 1].level;
    }
    if (sender->options.transactor != NULL) {
        options.attributes |= BATCH_TRANSACTIONAL;
    }
    options.producer_id = sender->producer_id;
    options.producer_epoch = sender->producer_epoch;
    options.base_sequence = sender->producer_id < 0 ? -1 : part->sequence;
    batch_builder_init(&builder, &part->arena, &options,
                       MIN(part->queued_bytes, sender->batch_bytes));
    part->batch_count = 0;
    for (const struct sender_item *item = part->first; item != NULL;
         item = item->next) {
        if (part->batch_count > 0 &&
            batch_builder_bytes(&builder) + item->bytes > sender->batch_bytes) {
            break;
        }
        batch_builder_add(&builder, &item->record);
        part->batch_count++;
    }
    part->unpacked_bytes = batch_builder_bytes(&builder);
    err = batch_builder_finish(&builder, &part->batch);
    return err ? why_set(why, err, "could not build a batch: %s", err_text(err))
               : ERR_NONE;
}

/* Every partition whose queue is not empty gets a batch. */
static enum err sender_build_all(struct sender *sender, struct why *why)
{
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < sender->part_count; i++) {
        struct sender_part *part = &sender->parts[i];

        if (part->first != NULL && str_is_null(part->batch)) {
            err = sender_build(sender, part, why);
        }
    }
    return err;
}

/* Takes the records of the batch off the queue. */
static void sender_unqueue(struct sender *sender, struct sender_part *part)
{
    for (; part->batch_count > 0; part->batch_count--) {
        const struct sender_item *item = part->first;

        part->queued_bytes -= item->bytes;
        sender->queued_bytes -= item->bytes;
        part->first = item->next;
        if (item == part->older_last) {
            part->older_last = NULL;
            arena_reset(&part->older_arena);
        }
    }
    part->batch = STR_NULL;
    if (part->first == NULL) {
        arena_reset(&part->arena);
    }
}

/* The batch was acknowledged: counts its records. */
static void sender_delivered(struct sender *sender, struct sender_part *part,
                             int64_t base_offset)
{
    const struct sender_item *item = part->first;

    if (part->records == 0) {
        part->first_offset = base_offset;
    }
    for (int32_t i = 0; i < part->batch_count; i++, item = item->next) {
        sender->totals.bytes +=
            (int64_t)(item->record.key.len + item->record.value.len);
    }
    part->records += part->batch_count;
    part->sequence = batch_sequence_add(part->sequence, part->batch_count);
    sender->totals.records += part->batch_count;
    sender_unqueue(sender, part);
}

/* Reads the report of plugin/route/sift.c on the partition's batch. */
static void sender_take_report(struct sender *sender, struct sender_part *part,
                               struct str json)
{
    struct sender_report *report = &sender->report;
    const struct sender_item *item = part->first;
    struct arena arena = {0};
    struct jsontree *row;

    if (json.len > 0 && !jsontree_parse_row(json, &arena, &row, NULL)) {
        int64_t letters = jsontree_member(row, "dead_letters")->whole;
        int64_t dropped = jsontree_member(row, "dropped")->whole;

        for (int64_t i = jsontree_number(row, "index");
             i > 0 && item->next != NULL; i--) {
            item = item->next;
        }
        if (letters > 0 &&
            (report->dead_letters == 0 || item->line < report->line)) {
            report->line = item->line;
            why_set(&report->reason, ERR_NONE, "%.*s",
                    STR_ARG(jsontree_member(row, "reason")->text));
        }
        report->dead_letters += letters;
        report->dropped += dropped;
        report->is_changed |= jsontree_member(row, "changed")->whole != 0;
        report->is_incomplete |= jsontree_member(row, "repeated")->whole != 0;
        part->diverted += letters + dropped;
    }
    arena_reset(&arena);
}

/* Explains why a record that is alone in its batch is too large. detail: the
 * broker's words, for brokers that do not tell their configs. */
static void sender_explain(struct sender *sender,
                           const struct sender_part *part, enum err err,
                           struct str detail)
{
    struct arena arena = {0};
    struct str topic = sender->options.topic;
    struct describe_configs_response_result configs;
    bool plain = sender->options.codec == CODEC_NONE;
    struct str config = err == ERR_RECORD_LIST_TOO_LARGE
                            ? STR_LIT("segment.bytes")
                            : STR_LIT("max.message.bytes");
    struct str limit = STR_NULL;

    if (configs_ask(sender->client, topic, &arena, &configs, NULL) ==
        ERR_NONE) {
        limit = configs_value(&configs, config);
    }
    if (!str_is_null(limit)) {
        detail = arena_printf(&arena, "%.*s is %.*s", STR_ARG(config),
                              STR_ARG(limit));
    }
    (void)why_set(&sender->refused_why, ERR_MESSAGE_TOO_LARGE,
                  "the record takes %zu bytes%s, too many for topic \"%.*s\": "
                  "%.*s; make it smaller%s or raise %.*s of the "
                  "topic",
                  part->batch.len, plain ? "" : " after compression",
                  STR_ARG(topic), STR_ARG(detail),
                  plain ? ", use --compression zstd" : "", STR_ARG(config));
    arena_reset(&arena);
}

/* The topic does not take this batch. Several records go into smaller
 * batches; a record that is alone is compressed, or left out. */
static void sender_narrow(struct sender *sender, struct sender_part *part,
                          enum err err, struct str detail)
{
    if (part->batch_count > 1) {
        sender->batch_bytes =
            MIN(sender->batch_bytes, part->unpacked_bytes / 2);
        part->batch = STR_NULL;
        return;
    }
    if ((err == ERR_MESSAGE_TOO_LARGE || err == ERR_RECORD_LIST_TOO_LARGE) &&
        sender_pack_harder(sender, part->first)) {
        part->batch = STR_NULL;
        return;
    }
    if (sender->options.refused != NULL) {
        sender->options.refused(sender->options.arg, part->first->line,
                                detail.len > 0 ? detail
                                               : str_of(err_text(err)));
    } else if (sender->refused.count++ == 0) {
        sender->refused.line = part->first->line;
        sender_explain(sender, part, err, detail);
    }
    sender_unqueue(sender, part);
}

/* Takes the records that the answer names out of the queue. If it names none,
 * smaller batches find them. */
static void
sender_remove_invalid(struct sender *sender, struct sender_part *part,
                      const struct produce_response_partition *answer)
{
    enum err err = client_error(answer->error_code);
    struct sender_item **link = &part->first;
    int32_t named = 0;

    for (int32_t i = 0; *link != NULL; i++) {
        struct sender_item *item = *link;
        struct str reason;

        if (i >= part->batch_count || named >= answer->record_errors_count ||
            answer->record_errors[named].batch_index != i) {
            part->last = item;
            link = &item->next;
            continue;
        }
        reason = answer->record_errors[named++].batch_index_error_message;
        sender->options.refused(sender->options.arg, item->line,
                                reason.len > 0 ? reason
                                               : str_of(err_text(err)));
        part->queued_bytes -= item->bytes;
        sender->queued_bytes -= item->bytes;
        *link = item->next;
    }
    if (named == 0) {
        sender_narrow(sender, part, err, answer->error_message);
        return;
    }
    part->batch_count = 0;
    sender_unqueue(sender, part);
}

static enum err sender_failed(const struct sender *sender,
                              const struct sender_part *part, enum err err,
                              struct str detail, struct why *why)
{
    if (detail.len == 0) {
        detail = str_of(err_text(err));
    }
    return why_set(why, err,
                   "partition \"%.*s-%d\" refused the records: %.*s%s",
                   STR_ARG(sender->options.topic), part->index, STR_ARG(detail),
                   client_remedy(err));
}

/* Reads a broker's answer for each batch. After a retriable error the batch
 * stays. */
static enum err sender_answer(struct sender *sender,
                              const struct produce_response *response,
                              struct why *why)
{
    for (int32_t t = 0; t < response->responses_count; t++) {
        const struct produce_response_topic *topic = &response->responses[t];

        for (int32_t p = 0; p < topic->partition_responses_count; p++) {
            const struct produce_response_partition *answer =
                &topic->partition_responses[p];
            enum err err = client_error(answer->error_code);
            struct sender_part *part;

            if (answer->index < 0 || answer->index >= sender->part_count) {
                continue;
            }
            part = &sender->parts[answer->index];
            if (str_is_null(part->batch)) {
                continue;
            }
            if (!err && answer->base_offset >= 0) {
                part->last_base_offset = answer->base_offset;
                part->last_epoch = answer->current_leader.leader_epoch;
            }
            if (!err || err == ERR_DUPLICATE_SEQUENCE_NUMBER) {
                sender_take_report(sender, part, answer->error_message);
                sender_delivered(sender, part, answer->base_offset);
            } else if (err == ERR_MESSAGE_TOO_LARGE ||
                       err == ERR_RECORD_LIST_TOO_LARGE) {
                sender_narrow(sender, part, err, answer->error_message);
            } else if (sender->options.refused != NULL &&
                       (err == ERR_INVALID_RECORD ||
                        err == ERR_INVALID_TIMESTAMP)) {
                sender_remove_invalid(sender, part, answer);
            } else {
                enum err failed = sender_failed(sender, part, err,
                                                answer->error_message, why);

                if (!err_is_retriable(err)) {
                    return failed;
                }
            }
        }
    }
    return ERR_NONE;
}

/* The batches that a node leads, as the request has them. */
static void sender_request(struct sender *sender, int32_t node,
                           struct produce_request *request,
                           struct produce_request_topic *topic,
                           struct arena *arena)
{
    produce_request_init(request);
    produce_request_topic_init(topic);
    request->transactional_id = sender->options.transactor == NULL
                                    ? STR_NULL
                                    : sender->options.transactor->id;
    request->acks = sender->options.acks;
    request->timeout_ms = EXCHANGE_TIMEOUT_MS;
    request->topic_data = topic;
    request->topic_data_count = 1;
    topic->name = sender->options.topic;
    topic->partition_data = arena_array(arena, (size_t)sender->part_count,
                                        sizeof(*topic->partition_data));
    for (int32_t i = 0; i < sender->part_count; i++) {
        struct sender_part *part = &sender->parts[i];
        struct produce_request_partition *out;

        if (part->leader != node || str_is_null(part->batch)) {
            continue;
        }
        out = &topic->partition_data[topic->partition_data_count++];
        produce_request_partition_init(out);
        out->index = part->index;
        out->records.ptr = (const uint8_t *)part->batch.ptr;
        out->records.bytes = (int32_t)part->batch.len;
    }
}

static enum err sender_decode(struct sender *sender, struct exchange *x,
                              struct why *why)
{
    struct produce_response response;
    enum err err;

    produce_response_init(&response);
    produce_response_decode(&x->reader, x->arena, x->version, &response);
    err = exchange_finish(x, why);
    if (err) {
        return err;
    }
    exchange_throttle(x, response.throttle_time_ms);
    return sender_answer(sender, &response, why);
}

/* One request to one leader. With acks=0 nobody answers. */
static enum err sender_send(struct sender *sender, int32_t node,
                            struct why *why)
{
    struct arena arena = {0};
    struct produce_request_topic topic;
    struct produce_request request;
    struct exchange x = {.arena = &arena};
    int16_t version =
        sender->options.transactor == NULL ? 9 : SENDER_TRANSACTION_VERSION;
    enum err err =
        client_exchange(sender->client, node, &x, API_PRODUCE, version, why);

    if (client_is_failover(sender->client, err)) {
        return ERR_NONE; /* nothing was sent: the batches stay */
    }
    if (!err) {
        sender_request(sender, node, &request, &topic, &arena);
        produce_request_encode(&x.writer, x.version, &request);
        x.timeout_ms += EXCHANGE_TIMEOUT_MS;
        err = sender->options.acks == 0 ? exchange_send(&x, why)
                                        : exchange_run(&x, why);
    }
    if (!err && sender->options.acks == 0) {
        for (int32_t i = 0; i < topic.partition_data_count; i++) {
            sender_delivered(sender,
                             &sender->parts[topic.partition_data[i].index], -1);
        }
    } else if (!err) {
        err = sender_decode(sender, &x, why);
    }
    arena_reset(&arena);
    return err;
}

/* A leader that has batches to get, or -1. */
static int32_t sender_next_node(const struct sender *sender, int32_t after)
{
    int32_t next = -1;

    for (int32_t i = 0; i < sender->part_count; i++) {
        const struct sender_part *part = &sender->parts[i];

        if (!str_is_null(part->batch) && part->leader > after &&
            (next < 0 || part->leader < next)) {
            next = part->leader;
        }
    }
    return next;
}

/* Whether no batch is left of a round. */
static bool sender_is_done(const struct sender *sender)
{
    for (int32_t i = 0; i < sender->part_count; i++) {
        if (!str_is_null(sender->parts[i].batch)) {
            return false;
        }
    }
    return true;
}

/* Whether a batch may be sent again. After a broken connection nobody knows
 * whether it was written: without a producer id it could be written twice. */
static bool sender_may_retry(const struct sender *sender, enum err err)
{
    return (err == ERR_CLOSED || err == ERR_TIMEOUT) &&
           sender->producer_id >= 0;
}

/* Every leader gets its batches once. */
static enum err sender_round(struct sender *sender, struct why *why)
{
    enum err err = ERR_NONE;

    for (int32_t node = sender_next_node(sender, -1); !err && node >= 0;
         node = sender_next_node(sender, node)) {
        err = sender_send(sender, node, why);
    }
    return err;
}

/* Waits a moment after a failure, then asks who leads now. */
static enum err sender_pause(struct sender *sender, struct why *why)
{
    enum err err;

    client_sleep(sender->client, SENDER_RETRY_MS);
    err = client_stop ? why_set(why, ERR_CANCELLED, "interrupted")
                      : sender_refresh(sender, why);
    return sender_may_retry(sender, err) ||
                   client_is_failover(sender->client, err)
               ? ERR_NONE
               : err;
}

void sender_set_discarding(struct sender *sender, bool is_discarding)
{
    sender->is_discarding = is_discarding;
}

static void sender_discard(struct sender *sender)
{
    for (int32_t i = 0; i < sender->part_count; i++) {
        struct sender_part *part = &sender->parts[i];

        while (part->first != NULL) {
            part->batch_count = 1;
            sender_unqueue(sender, part);
        }
    }
}

/* Each transaction has a new epoch, whose sequences begin at 0. */
static void sender_follow_transactor(struct sender *sender)
{
    const struct transactor *transactor = sender->options.transactor;

    if (transactor == NULL || (transactor->producer_id == sender->producer_id &&
                               transactor->epoch == sender->producer_epoch)) {
        return;
    }
    sender->producer_id = transactor->producer_id;
    sender->producer_epoch = transactor->epoch;
    for (int32_t i = 0; i < sender->part_count; i++) {
        sender->parts[i].sequence = 0;
    }
}

/* Reads the answer to sender_send_ahead(). If it is lost, the batches stay. */
static enum err sender_collect(struct sender *sender, struct why *why)
{
    struct exchange x = sender->ahead;
    struct arena arena = {0};
    enum err err = ERR_NONE;

    if (!sender->is_ahead) {
        return ERR_NONE;
    }
    sender->is_ahead = false;
    x.arena = &arena;
    if (exchange_receive(&x, why)) {
        connection_close(&sender->connection);
    } else {
        err = sender_decode(sender, &x, why);
    }
    arena_reset(&arena);
    return err;
}

/* Returns whether the request has left. */
static bool sender_write_ahead(struct sender *sender, int32_t node,
                               struct why *why)
{
    struct exchange *x = &sender->ahead;
    struct produce_request_topic topic;
    struct produce_request request;
    struct arena arena = {0};
    enum err err;

    if (sender->connection.node != node) {
        connection_fini(&sender->connection);
        client_init_connection(sender->client, node, &sender->connection);
    }
    x->arena = &arena;
    err = exchange_connect(&sender->connection, why);
    err = err ? err
              : exchange_begin(x, &sender->connection, API_PRODUCE,
                               SENDER_TRANSACTION_VERSION, why);
    if (!err) {
        sender_request(sender, node, &request, &topic, &arena);
        produce_request_encode(&x->writer, x->version, &request);
        err = exchange_send(x, why);
    }
    if (err) {
        connection_close(&sender->connection);
    }
    x->arena = NULL;
    arena_reset(&arena);
    return !err;
}

/* Sends the batches for the leader of a full queue, and does not wait: the
 * caller works on while the broker syncs. A flush deals with any left-over
 * batch. */
static enum err sender_send_ahead(struct sender *sender,
                                  struct sender_part *part, struct why *why)
{
    enum err err = sender_collect(sender, why);

    if (err) {
        return err;
    }
    if (!sender_is_done(sender) || sender->is_discarding || part->leader < 0) {
        return sender_flush(sender, why);
    }
    sender_follow_transactor(sender);
    err = sender_build_all(sender, why);
    sender->is_ahead = !err && sender_write_ahead(sender, part->leader, why);
    if (part->older_last == NULL) {
        part->older_last = part->last;
        part->older_arena = part->arena;
        part->arena = (struct arena){0};
    }
    return err;
}

enum err sender_add(struct sender *sender, const struct sender_record *record,
                    struct why *why)
{
    size_t bytes = sender_record_bytes(&record->record);
    bool alone = bytes >= sender->batch_bytes / 2;
    struct sender_part *part;

    if (alone && sender->queued_bytes > 0) {
        enum err err = sender_flush(sender, why);

        if (err) {
            return err;
        }
    }
    part = sender_choose(sender, record);
    sender_queue(sender, part, record, bytes);
    if (alone || sender->queued_bytes >= SENDER_QUEUED_BYTES) {
        return sender_flush(sender, why);
    }
    if (part->queued_bytes < sender->batch_bytes * (sender->is_ahead ? 2 : 1)) {
        return ERR_NONE;
    }
    return sender->options.transactor == NULL
               ? sender_flush(sender, why)
               : sender_send_ahead(sender, part, why);
}

enum err sender_flush(struct sender *sender, struct why *why)
{
    int64_t deadline_ms = client_now_ms() + SENDER_DELIVERY_MS;
    int64_t refused = sender->refused.count;
    enum err err = sender_collect(sender, why);

    sender_follow_transactor(sender);
    while (!err && sender->queued_bytes > 0) {
        if (sender->is_discarding) {
            sender_discard(sender);
            break;
        }
        err = sender_build_all(sender, why);
        if (err) {
            return err;
        }
        err = sender_round(sender, why);
        if (err && !sender_may_retry(sender, err)) {
            return err;
        }
        if (!err && sender_is_done(sender)) {
            deadline_ms = client_now_ms() + SENDER_DELIVERY_MS;
            continue;
        }
        if (client_now_ms() > deadline_ms) {
            return ERR_TIMEOUT; /* why: from the last answer */
        }
        err = sender_pause(sender, why);
    }
    sender->turn++;
    return !err && sender->refused.count > refused
               ? why_set(why, ERR_MESSAGE_TOO_LARGE, "%s",
                         sender->refused_why.text)
               : err;
}

struct sender_refusal sender_refused(const struct sender *sender)
{
    return sender->refused;
}

const struct sender_report *sender_report(const struct sender *sender)
{
    return &sender->report;
}

int32_t sender_partitions(const struct sender *sender)
{
    return sender->part_count;
}

int64_t sender_producer_id(const struct sender *sender)
{
    return sender->producer_id;
}

struct sender_totals sender_totals(const struct sender *sender)
{
    return sender->totals;
}

bool sender_partition_totals(const struct sender *sender, int32_t index,
                             struct sender_partition_totals *out)
{
    if (index >= sender->part_count) {
        return false;
    }
    *out = (struct sender_partition_totals){
        .partition = sender->parts[index].index,
        .first_offset = sender->parts[index].first_offset,
        .records = sender->parts[index].records,
        .diverted = sender->parts[index].diverted,
        .last_base_offset = sender->parts[index].last_base_offset,
        .last_epoch = sender->parts[index].last_epoch,
    };
    return true;
}

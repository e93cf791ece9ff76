/* clients.c - a producer and a consumer for each partition, and an operator's
 * requests. All speak Kafka's protocol over the simulated network. */
#include "sim/cluster/client.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/batch.h"
#include "wire/delete_records.h"
#include "wire/elect_leaders.h"
#include "wire/fetch.h"
#include "wire/init_producer_id.h"
#include "wire/list_offsets.h"
#include "wire/metadata.h"
#include "wire/produce.h"

enum { TIMEOUT_MS = 3000, READ_PAUSE_MS = 1000, KEYS = 6 };

void client_disconnect(struct client *client)
{
    if (client->broker != 0) {
        world_close(client->fd);
    }
    client->broker = 0;
}

void client_connect(struct client *client, int broker)
{
    if (client->broker != broker) {
        client_disconnect(client);
        client->fd = world_connect(broker, KAFKA_PORT);
        client->broker = broker;
    }
}

struct writer *client_begin(struct client *client, enum api_key key,
                            int16_t version)
{
    arena_reset(&client->arena);
    writer_init(&client->writer, &client->arena, 512);
    writer_frame_open(&client->writer);
    envelope_write_request(&client->writer, &(struct request_header){
                                                .request_api_key = key,
                                                .request_api_version = version,
                                                .client_id = STR_LIT("sim")});
    return &client->writer;
}

bool client_exchange(struct client *client, enum api_key key, int16_t version)
{
    int64_t deadline_ms = now_ms() + TIMEOUT_MS + RETRY_MS;
    int32_t correlation_id;
    uint8_t size[4];

    must(!writer_frame_close(&client->writer));
    if (world_send(client->fd, writer_output(&client->writer)) &&
        world_receive(client->fd, size, sizeof(size), deadline_ms)) {
        size_t bytes = (size_t)bytes_get_i32(size);
        uint8_t *frame = arena_raw(&client->arena, bytes);

        if (world_receive(client->fd, frame, bytes, deadline_ms)) {
            reader_init(&client->reader, frame, bytes);
            must(!envelope_read_response(&client->reader, api_find(key),
                                         version, &correlation_id));
            return true;
        }
    }
    client_disconnect(client);
    return false;
}

static const struct metadata_response_partition *
client_describe(struct client *client, const struct partition *p)
{
    struct metadata_request_topic topic = {.name = str_of(p->topic->name)};
    struct metadata_request request = {.topics = &topic, .topics_count = 1};
    struct metadata_response response;

    client_connect(client, any_node()->id);
    return ASK(client, metadata, API_METADATA, 9, &request, &response) &&
                   response.topics[0].partitions_count > p->index
               ? &response.topics[0].partitions[p->index]
               : NULL;
}

/* A client stays with its broker until that one fails or refuses. */
bool client_find_leader(struct client *client, const struct partition *p)
{
    if (client->broker == 0) {
        const struct metadata_response_partition *described =
            client_describe(client, p);

        if (described != NULL && described->leader_id > 0) {
            client_connect(client, described->leader_id);
        } else {
            client_disconnect(client);
        }
    }
    return client->broker != 0;
}

/* ---- the producer: idempotent, with acks=all and one batch in flight ---- */

static int64_t producer_take_id(struct client *client)
{
    struct init_producer_id_request request = {0};
    struct init_producer_id_response response;

    do {
        sleep_ms(RETRY_MS);
        client_connect(client, any_node()->id);
    } while (!ASK(client, init_producer_id, API_INIT_PRODUCER_ID, 1, &request,
                  &response) ||
             response.error_code != ERR_NONE);
    client_disconnect(client);
    return response.producer_id;
}

/* The keys in use move on, so that values and tombstones become final. */
static void producer_add_record(struct partition *p,
                                struct batch_builder *builder)
{
    static const char value[200];
    struct sent record = {.time_ms = true_wall_ms(),
                          .bytes_before = p->sent_bytes,
                          .offset = -1,
                          .key = p->record_count / KEYS + random_below(KEYS),
                          .is_tombstone = p->topic->is_compacted && chance(30)};

    for (int id = MAX(p->record_count - KEYS * KEYS, 0); id < p->record_count;
         id++) {
        p->records[id].is_replaced |= p->records[id].key == record.key;
    }
    *ARRAY_PUSH_LEAN(NULL, p->records, p->record_count) = record;
    batch_builder_add(builder,
                      &(struct batch_record){
                          .timestamp = record.time_ms,
                          .key = str_sub(&record.key, sizeof(record.key)),
                          .value = record.is_tombstone
                                       ? STR_NULL
                                       : str_sub(value, (size_t)random_below(
                                                            sizeof(value)))});
}

static struct str producer_build(struct partition *p, int64_t producer_id,
                                 struct arena *arena)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str batch;

    options.producer_id = producer_id;
    options.producer_epoch = 0;
    options.base_sequence = p->record_count;
    batch_builder_init(&builder, arena, &options, 1024);
    do {
        producer_add_record(p, &builder);
    } while (chance(30));
    must(!batch_builder_finish(&builder, &batch));
    p->sent_bytes += (int64_t)batch.len;
    return batch;
}

/* Gives the batch's offset, or -1. */
static int64_t producer_send(struct client *client, const struct partition *p,
                             struct str batch)
{
    struct produce_request_partition part = {
        p->index, {.ptr = (const uint8_t *)batch.ptr, .bytes = (int)batch.len}};
    struct produce_request_topic topic = {.name = str_of(p->topic->name),
                                          .partition_data = &part,
                                          .partition_data_count = 1};
    struct produce_request request = {.acks = -1,
                                      .timeout_ms = TIMEOUT_MS,
                                      .topic_data = &topic,
                                      .topic_data_count = 1};
    struct produce_response response;
    const struct produce_response_partition *answer;

    if (!client_find_leader(client, p) ||
        !ASK(client, produce, API_PRODUCE, 9, &request, &response)) {
        return -1;
    }
    answer = response.responses[0].partition_responses;
    if (answer->error_code == ERR_NONE) {
        return answer->base_offset;
    }
    say("%s: broker %d answers %s", p->name, client->broker,
        err_name((enum err)answer->error_code));
    client_disconnect(client);
    return -1;
}

/* Sometimes it gives a batch up, so replicas can hold different records. All
 * producers write at the same moments, which turns the write-ahead log on. */
static void *producer_run(void *arg)
{
    struct partition *p = arg;
    struct client client = {0};
    int64_t producer_id = producer_take_id(&client);

    for (;; sleep_ms(world.write_pause_ms - now_ms() % world.write_pause_ms)) {
        struct arena arena = {0};
        int id = p->record_count;
        struct str batch = producer_build(p, producer_id, &arena);
        int64_t offset;

        while ((offset = producer_send(&client, p, batch)) < 0 && !chance(5)) {
            sleep_ms(RETRY_MS);
        }
        arena_reset(&arena);
        if (offset < 0) {
            producer_id = producer_take_id(&client);
            continue;
        }
        say("%s: broker %d acknowledges record %d at offset %lld", p->name,
            client.broker, id, (long long)offset);
        while (id < p->record_count) {
            check_committed(p, (struct found){id++, offset++});
        }
        p->acknowledged_end = offset;
    }
    return NULL;
}

/* ---- the consumer: it follows the end, and sometimes begins again ---- */

static int64_t consumer_find_start(struct client *client,
                                   const struct partition *p)
{
    struct list_offsets_request_partition part = {.partition_index = p->index,
                                                  .timestamp = -2};
    struct list_offsets_request_topic topic = {str_of(p->topic->name), &part,
                                               1};
    struct list_offsets_request request = {
        .replica_id = -1, .topics = &topic, .topics_count = 1};
    struct list_offsets_response response;
    int64_t start;

    if (!ASK(client, list_offsets, API_LIST_OFFSETS, 2, &request, &response) ||
        response.topics[0].partitions[0].error_code != ERR_NONE) {
        client_disconnect(client);
        return -1;
    }
    start = response.topics[0].partitions[0].offset;
    check_complete(p, 0, &(struct found_list){.end = start}, client->broker);
    return start;
}

/* Gives the next position, or -1 if this one is out of range. */
static int64_t consumer_fetch(struct client *client, struct partition *p,
                              int64_t position)
{
    struct fetch_request_partition part = {.partition = p->index,
                                           .fetch_offset = position,
                                           .partition_max_bytes = 1 << 20};
    struct fetch_request_topic topic = {.topic = str_of(p->topic->name),
                                        .partitions = &part,
                                        .partitions_count = 1};
    struct fetch_request request;
    struct fetch_response response;
    const struct fetch_response_partition *answer;
    struct found_list list = {.end = position};
    int64_t asked_ms = now_ms();
    int64_t tiered_end = p->tiered_end;

    fetch_request_init(&request);
    request.topics = &topic;
    request.topics_count = 1;
    if (position < tiered_end && chance(80)) {
        request.min_bytes = 1;
        request.max_wait_ms = READ_PAUSE_MS;
    }
    if (!ASK(client, fetch, API_FETCH, 6, &request, &response) ||
        asked_ms < p->unverified_until_ms) {
        return position;
    }
    answer = response.responses[0].partitions;
    if (answer->error_code == ERR_OFFSET_OUT_OF_RANGE &&
        position >= MAX(p->log_start, p->trim_asked) &&
        position < MIN(tiered_end, p->tiered_end)) {
        wrong("%s: broker %d says that the stored offset %lld is out of range",
              p->name, client->broker, (long long)position);
    }
    if (answer->error_code != ERR_NONE) {
        client_disconnect(client);
        return answer->error_code == ERR_OFFSET_OUT_OF_RANGE ? -1 : position;
    }
    records_parse(
        str_sub(answer->records.ptr, (size_t)MAX(answer->records.bytes, 0)),
        &list, &client->arena);
    for (int i = 0; i < list.count; i++) {
        check_committed(p, list.items[i]);
    }
    check_complete(p, position, &list, client->broker);
    return list.end;
}

static void *consumer_run(void *arg)
{
    struct partition *p = arg;
    struct client client = {0};

    for (int64_t position = -1;;) {
        int64_t before = position;

        if (client_find_leader(&client, p)) {
            position = position < 0 ? consumer_find_start(&client, p)
                                    : consumer_fetch(&client, p, position);
        }
        if (position <= before || position >= p->acknowledged_end) {
            sleep_ms(random_below(2 * READ_PAUSE_MS));
            position = chance(10) ? -1 : position;
        }
    }
    return NULL;
}

void clients_start(struct partition *p)
{
    world_thread_start(producer_run, p);
    world_thread_start(consumer_run, p);
}

/* ---- the operator ---- */

static struct client admin;

unsigned client_replicas(const struct partition *p)
{
    const struct metadata_response_partition *described =
        client_describe(&admin, p);
    unsigned replicas = 0;

    for (int i = 0; described != NULL && i < described->replica_nodes_count;
         i++) {
        replicas |= 1u << described->replica_nodes[i];
    }
    client_disconnect(&admin);
    return replicas;
}

int64_t client_start_offset(const struct partition *p)
{
    int64_t start =
        client_find_leader(&admin, p) ? consumer_find_start(&admin, p) : -1;

    client_disconnect(&admin);
    return start;
}

bool client_read_all(struct partition *p, int64_t end_ms)
{
    int64_t end = p->acknowledged_end;
    int64_t position = -1;

    for (; position < end && now_ms() < end_ms; sleep_ms(10)) {
        if (client_find_leader(&admin, p)) {
            position = position < 0 ? consumer_find_start(&admin, p)
                                    : consumer_fetch(&admin, p, position);
        }
    }
    client_disconnect(&admin);
    return position >= end;
}

void client_trim(struct partition *p, int64_t offset)
{
    struct delete_records_request_partition part = {p->index, offset};
    struct delete_records_request_topic topic = {str_of(p->topic->name), &part,
                                                 1};
    struct delete_records_request request = {&topic, 1, TIMEOUT_MS};
    struct delete_records_response response;

    if (!client_find_leader(&admin, p)) {
        return;
    }
    p->trim_asked = MAX(p->trim_asked, offset);
    if (ASK(&admin, delete_records, API_DELETE_RECORDS, 1, &request,
            &response) &&
        response.topics[0].partitions[0].error_code == ERR_NONE) {
        say("%s: broker %d has trimmed", p->name, admin.broker);
        p->trim_done = MAX(p->trim_done, offset);
    }
    client_disconnect(&admin);
}

void client_elect(const struct partition *p)
{
    struct elect_leaders_request_topic_partitions topic = {
        str_of(p->topic->name), &(int32_t){p->index}, 1};
    struct elect_leaders_request request = {.topic_partitions = &topic,
                                            .topic_partitions_count = 1,
                                            .timeout_ms = TIMEOUT_MS};
    struct elect_leaders_response response;

    client_connect(&admin, any_node()->id);
    (void)ASK(&admin, elect_leaders, API_ELECT_LEADERS, 1, &request, &response);
    client_disconnect(&admin);
}

void client_move(const struct partition *p, int32_t *replicas)
{
    struct alter_partition_reassignments_request_reassignable_partition part = {
        p->index, replicas, p->topic->replicas};
    struct alter_partition_reassignments_request_reassignable_topic topic = {
        str_of(p->topic->name), &part, 1};
    struct alter_partition_reassignments_request request = {TIMEOUT_MS, true,
                                                            &topic, 1};
    struct alter_partition_reassignments_response response;

    client_connect(&admin, any_node()->id);
    (void)ASK(&admin, alter_partition_reassignments,
              API_ALTER_PARTITION_REASSIGNMENTS, 0, &request, &response);
    client_disconnect(&admin);
}

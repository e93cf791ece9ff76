/* produce.c - the Produce request (api key 0).
 *
 * Happy path: check each partition's batch; append each to its partition's log,
 * on that partition's loop; wait until what acks asks for is reached (on disk
 * with flush = "commit"); answer. Partitions fail one by one: an error of one
 * is a field of the answer. With acks=0 there is no answer, and an error closes
 * the connection: the only way to say so. The error of a batch can depend on
 * the connection's earlier answers (produce_order.c). A transactional batch
 * waits for its gate (produce_txn.c), and is stored as with acks=all.
 *
 * Source: protocol guide, "Produce"; KIP-98 (idempotence), KIP-467 (record
 *         errors), KIP-516 (topic ids). */
#include "server/api/produce_private.h"

#include "base/murmur2.h"
#include "server/api/hints.h"
#include "server/api/lookup.h"
#include "server/api/client_quota.h"
#include "plugin/attach/plugin_manager.h"
#include "server/api/produce_limit.h"
#include "wire/own_clients.h"
#include <inttypes.h>

/* What a compressed batch may unpack to, so many times max.message.bytes and
 * at least so much: a bomb is refused, a good codec is not. */
enum {
    UNPACKED_BYTES_MIN = 16 << 20,
    UNPACKED_BYTES_MAX = 256 << 20, /* whatever max.message.bytes says */
    UNPACKED_FACTOR = 64,
};

/* The records of a refused batch that kafka-python is told about, at most. */
enum { BLAMED_RECORDS_MAX = 4096 };

/* Offsets that no client has when the broker does not tell one: what a client
 * counts up from it stays below zero. */
#define PRODUCE_NO_OFFSET (INT64_MIN / 2)

static enum flow_verdict produce_check(struct flow *flow);
static enum flow_verdict produce_append(struct flow *flow);
static enum flow_verdict produce_respond(struct flow *flow);

static const struct flow_step produce_steps[] = {
    {"check", produce_check, NULL},     /* rights, CRC, records, clock */
    {"append", produce_append, NULL},   /* waits for every log and its disk */
    {"order", produce_order, NULL},     /* errors wait for earlier answers */
    {"respond", produce_respond, NULL}, /* always runs, exactly once */
};

void handle_produce(struct api_request *r)
{
    struct produce *p = ARENA_NEW(r->arena, struct produce);

    p->r = r;
    if (!API_DECODE(r, produce, &p->body)) {
        return;
    }
    r->own = p;
    p->throttle_ms = client_quota_produce(r);
    for (int32_t i = 0; i < p->body.topic_data_count; i++) {
        p->part_count += (uint32_t)p->body.topic_data[i].partition_data_count;
    }
    p->parts = arena_array(r->arena, p->part_count, sizeof(*p->parts));
    flow_start(&r->flow, produce_steps, ARRAY_COUNT(produce_steps));
}

/* The topic's rules for a batch that comes now. */
static struct validate_rules produce_rules(const struct produce *p,
                                           const struct topic_settings *topic,
                                           int64_t largest)
{
    const struct env *env = loop_env(loop_current());
    int64_t now_ms = p->r->request->begun_wall_ms;
    /* While two clocks disagree, a timestamp may fit either of them. */
    int64_t late_ms = env_stamp_time(env, now_ms);
    int64_t doubt_ms = late_ms - env_expiry_time(env, now_ms);
    int level = COMPRESS_LEVEL_DEFAULT;

    if (topic->compression_type == TOPIC_COMPRESSION_GZIP &&
        topic->gzip_level != -1) {
        level = (int)topic->gzip_level;
    } else if (topic->compression_type == TOPIC_COMPRESSION_LZ4) {
        level = (int)topic->lz4_level;
    } else if (topic->compression_type == TOPIC_COMPRESSION_ZSTD) {
        level = (int)topic->zstd_level;
    }
    return (struct validate_rules){
        .produce_version = p->r->version,
        .batch_bytes_max = (int32_t)largest,
        .payload_bytes_max =
            (size_t)MIN(MAX(largest * UNPACKED_FACTOR, UNPACKED_BYTES_MIN),
                        UNPACKED_BYTES_MAX),
        .needs_keys = (topic->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0,
        .log_append_time = topic->timestamp_type == TOPIC_LOG_APPEND_TIME,
        .now_ms = late_ms,
        .before_ms_max =
            MIN(topic->timestamp_before_ms_max, INT64_MAX - doubt_ms) +
            doubt_ms,
        .after_ms_max = topic->timestamp_after_ms_max,
        .codec = (int)topic->compression_type,
        .level = level};
}

/* Whether a retry of a stored batch, which is older than the producer's last
 * five, gets DUPLICATE_SEQUENCE_NUMBER. Clients report that as a success. Only
 * Java needs it; some others reuse sequences for new records after a failure,
 * and would lose those. */
static bool produce_may_retry_late(const struct api_request *r)
{
    return conn_mark(r->request->conn) == API_CLIENT_JAVA;
}

static bool produce_is_transactional(const struct produce_part *part)
{
    return (part->checked.header.attributes & BATCH_TRANSACTIONAL) != 0;
}

static struct gate_request *
produce_gate_request(const struct produce_part *part)
{
    return produce_is_transactional(part) ? part->produce->gate_request : NULL;
}

/* Whether it is the dry run of a replay, which stores nothing. */
static bool produce_is_dry(const struct produce *p)
{
    return p->body.acks == OWN_CLIENT_DRY_ACKS &&
           str_is_null(p->body.transactional_id) &&
           attachment_matches(STR_LIT(OWN_CLIENT_REPLAY "*"), p->r->client_id);
}

/* The batch goes straight to the partition's log. */
static void produce_take_replica(struct produce_part *part,
                                 struct replica *replica)
{
    const struct produce *p = part->produce;

    part->append = (struct replica_append){
        .replica = replica,
        .batch = part->checked.batch,
        .bytes = (uint32_t)part->checked.header.bytes,
        .client = (uint64_t)(uintptr_t)p->r->request->conn,
        .acks = produce_is_transactional(part) ? -1 : p->body.acks,
        .timeout_ms = p->body.timeout_ms,
        .may_retry_late = produce_may_retry_late(p->r),
        .follows_refusal = produce_order_follows_refusal(part),
        .gate_request = produce_gate_request(part)};
}

/* The batch goes through the partition's lane. */
static void produce_take_lane(struct produce_part *part,
                              const struct lookup_partition *found,
                              const struct validate_rules *rules,
                              int32_t partition)
{
    struct api_request *r = part->produce->r;
    const struct validate_result *checked = &part->checked;
    const struct topic_settings *settings = &found->topic->settings;
    struct route_append *append = &part->lane->append;

    *append = (struct route_append){
        .route = r->api->options.route,
        .replica = found->replica,
        .topic = topic_ref((struct topic *)(uintptr_t)found->topic),
        .partition = partition,
        .source = {.batch = checked->batch,
                   .header = checked->header,
                   .payload = checked->payload,
                   .payload_header = checked->payload_header,
                   .keep_codec =
                       settings->compression_type != TOPIC_COMPRESSION_PRODUCER,
                   .level = rules->level,
                   .batch_bytes_max = (int32_t)MIN(rules->batch_bytes_max,
                                                   settings->segment_bytes)},
        .rules = *rules,
        .needs_check = part->lane->needs_check,
        .is_dry = produce_is_dry(part->produce),
        .may_retry_late = produce_may_retry_late(r),
        .gate_request = produce_gate_request(part),
        .context = api_plugin_context(r, found->topic->name),
        .software = arena_str(r->arena, conn_software(r->request->conn)),
        .is_librdkafka = conn_mark(r->request->conn) == API_CLIENT_LIBRDKAFKA,
        .sender = murmur2(str_of(conn_peer(r->request->conn))),
        .budget = r->arena->budget,
        .append_time_ms = part->append_time_ms,
        .timeout_ms = part->produce->body.timeout_ms,
    };
    append->context.is_idempotent = checked->header.producer_id >= 0;
}

/* Serializers may repair or remove records with a missing key or a bad
 * timestamp, so with serializers the lane judges those afterwards. */
static enum err produce_validate(struct produce_part *part,
                                 const struct produce_request_partition *in,
                                 const struct validate_rules *rules,
                                 bool has_serializers)
{
    struct arena *arena = part->produce->r->arena;
    struct validate_result *checked = &part->checked;
    uint8_t *batch = (uint8_t *)(uintptr_t)in->records.ptr;
    size_t bytes = (size_t)MAX(in->records.bytes, 0);
    enum err err = validate_batch(batch, bytes, rules, arena, checked);

    if (has_serializers && checked->errors_count > 0) {
        struct validate_rules lenient = *rules;

        lenient.needs_keys = false;
        lenient.before_ms_max = INT64_MAX;
        lenient.after_ms_max = INT64_MAX;
        part->lane->needs_check = true;
        arena_reset(rules->keep);
        err = validate_batch(batch, bytes, &lenient, arena, checked);
    }
    if (err == ERR_MESSAGE_TOO_LARGE) {
        checked->text = arena_printf(arena, "%s; max.message.bytes is %" PRId32,
                                     checked->text, rules->batch_bytes_max)
                            .ptr;
    }
    return has_serializers && checked->unpacks_too_large ? ERR_INVALID_RECORD
                                                         : err;
}

/* Everything that can be known of a partition's batch without its log. */
static enum err produce_check_part(struct produce *p,
                                   const struct lookup_topic *named,
                                   const struct produce_request_partition *in,
                                   struct produce_part *part)
{
    const struct route *route = p->r->api->options.route;
    struct lookup_partition found;
    struct validate_rules rules;
    enum err err;

    if ((p->body.acks < -1 || p->body.acks > 1) && !produce_is_dry(p)) {
        return ERR_INVALID_REQUIRED_ACKS;
    }
    if (!named->by_id && topic_name_is_reserved(named->name)) {
        return ERR_INVALID_TOPIC_EXCEPTION;
    }
    err = lookup_partition(p->r, named, in->index, &found);
    if (found.topic != NULL && topic_check_writable(found.topic, NULL)) {
        part->checked.text = lookup_refuse_write(p->r->arena, found.topic).ptr;
        return ERR_POLICY_VIOLATION;
    }
    if (err != ERR_NONE) {
        return err;
    }
    if (p->body.acks == -1 &&
        found.partition->isr_count < found.partition->min_insync) {
        return ERR_NOT_ENOUGH_REPLICAS;
    }
    if (route != NULL &&
        plugin_manager_is_barred(route_plugins(route), found.topic)) {
        part->checked.text = "the topic's serializers could not be attached: "
                             "`tidemark apply` says why and tries again";
        return ERR_POLICY_VIOLATION;
    }
    rules = produce_rules(p, &found.topic->settings,
                          produce_limit_bytes(p->r, found.topic, &in->records));
    if (topic_awaits_lanes(found.topic)) {
        return ERR_LEADER_NOT_AVAILABLE;
    }
    if (topic_has_lanes(found.topic)) {
        part->lane = ARENA_NEW(p->r->arena, struct produce_lane);
        part->lane->part = part;
        part->lane->unpacked.budget = p->r->arena->budget;
        rules.keep = &part->lane->unpacked;
    }
    err = produce_validate(part, in, &rules,
                           lineup_count(found.topic->serializers) > 0);
    if (err != ERR_NONE) {
        return err;
    }
    if (produce_is_transactional(part)) {
        err = produce_txn_check(part, &found);
    }
    if (err != ERR_NONE) {
        return err;
    }
    if (rules.log_append_time) {
        part->append_time_ms = rules.now_ms;
    }
    if (part->lane != NULL) {
        produce_take_lane(part, &found, &rules, in->index);
    } else {
        produce_take_replica(part, found.replica);
    }
    return ERR_NONE;
}

/* A transactional batch needs a right on its id too. */
static enum err produce_authorize(struct produce *p,
                                  const struct produce_request_topic *topic,
                                  const struct lookup_topic *named,
                                  struct str *text)
{
    struct str id = p->body.transactional_id;
    bool is_transactional = false;
    enum err err = ERR_NONE;

    for (int32_t i = 0; !str_is_null(id) && i < topic->partition_data_count;
         i++) {
        const struct wire_records *records = &topic->partition_data[i].records;
        struct batch_header header;

        if (batch_header_parse(records->ptr, (size_t)MAX(records->bytes, 0),
                               &header) == ERR_NONE &&
            (header.attributes & BATCH_TRANSACTIONAL) != 0) {
            is_transactional = true;
        }
    }
    if (is_transactional) {
        err = authorize(p->r, ACL_TRANSACTIONAL_ID, id, text);
    }
    return err != ERR_NONE ? err : authorize_topic(p->r, named, text);
}

static enum flow_verdict produce_check(struct flow *flow)
{
    struct produce *p = api_own(flow);
    struct produce_part *part = p->parts;

    for (int32_t i = 0; i < p->body.topic_data_count; i++) {
        const struct produce_request_topic *topic = &p->body.topic_data[i];
        struct lookup_topic named = {.name = topic->name,
                                     .id = topic->topic_id,
                                     .by_id = p->r->version >= 13};
        struct str denial = STR_NULL;
        enum err denied = produce_authorize(p, topic, &named, &denial);

        for (int32_t j = 0; j < topic->partition_data_count; j++, part++) {
            part->produce = p;
            part->append_time_ms = -1;
            part->topic = topic;
            part->in = &topic->partition_data[j];
            part->checked.text = denial.ptr;
            part->err = denied != ERR_NONE
                            ? denied
                            : produce_check_part(p, &named, part->in, part);
            if (part->err != ERR_NONE) {
                produce_order_note(part);
            }
        }
    }
    return FLOW_NEXT;
}

/* The cause of an error that the replica does not know of, and that may last
 * while the producer retries. */
static enum holdup_cause produce_find_refusal(const struct produce_part *part)
{
    if (err_wire(part->err) == ERR_KAFKA_STORAGE_ERROR) {
        return HOLDUP_DISK;
    }
    if (part->lane == NULL || part->lane->append.admission.err != ERR_NONE) {
        return HOLDUP_NONE;
    }
    if (part->err == ERR_NOT_LEADER_OR_FOLLOWER &&
        part->lane->append.refusal.why.text[0] != '\0') {
        return HOLDUP_PLUGIN;
    }
    return part->err == ERR_NOT_ENOUGH_REPLICAS ||
                   part->err == ERR_REQUEST_TIMED_OUT
               ? HOLDUP_LANE
               : HOLDUP_NONE;
}

static void produce_note_refusal(const struct produce_part *part)
{
    const struct api_request *r = part->produce->r;
    enum holdup_cause cause = produce_find_refusal(part);
    struct lookup_topic named = {.name = part->topic->name,
                                 .id = part->topic->topic_id,
                                 .by_id = r->version >= 13};
    struct lookup_partition found;

    if (cause != HOLDUP_NONE &&
        lookup_partition(r, &named, part->in->index, &found) == ERR_NONE) {
        replica_note_refusal(found.replica, cause);
    }
}

static void produce_part_done(struct produce_part *part, enum err err)
{
    struct produce *p = part->produce;

    part->is_late_retry = err == ERR_DUPLICATE_SEQUENCE_NUMBER;
    part->err = part->is_late_retry ? ERR_NONE : err;
    if (part->err != ERR_NONE && produce_is_transactional(part)) {
        produce_txn_explain(part);
    }
    if (part->err != ERR_NONE) {
        produce_note_refusal(part);
        produce_order_note(part);
    }
    if (--p->pending == 0) {
        flow_resume(&p->r->flow, ERR_NONE);
    }
}

static void produce_part_appended(struct produce_part *part, enum err err,
                                  bool is_duplicate)
{
    if (is_duplicate && produce_is_transactional(part) &&
        (err == ERR_NONE || err == ERR_DUPLICATE_SEQUENCE_NUMBER)) {
        produce_duplicate_confirm(part, err, produce_part_done);
    } else {
        produce_part_done(part, err);
    }
}

static void produce_append_done(struct replica_append *append)
{
    produce_part_appended(container_of(append, struct produce_part, append),
                          append->err, append->is_duplicate);
}

static void produce_lane_done(struct route_append *append)
{
    struct produce_lane *lane =
        container_of(append, struct produce_lane, append);
    struct produce_part *part = lane->part;

    topic_unref(append->topic);
    part->append.base_offset =
        append->moved ? PRODUCE_NO_OFFSET : append->base_offset;
    part->append.log_start_offset = append->log_start_offset;
    if (append->refusal.why.text[0] != 0) {
        refusal_copy(&append->refusal, part->produce->r->arena, &lane->refusal);
        part->checked.text = lane->refusal.why.text;
        part->checked.errors = lane->refusal.errors;
        part->checked.errors_count = lane->refusal.errors_count;
    }
    lane->refusal.report =
        arena_str(part->produce->r->arena, append->refusal.report);
    produce_part_appended(part, append->err, append->is_duplicate);
}

static enum flow_verdict produce_append(struct flow *flow)
{
    struct produce *p = api_own(flow);

    p->pending = 1; /* this step's own, so that no answer resumes too early */
    for (uint32_t i = 0; i < p->part_count; i++) {
        struct produce_part *part = &p->parts[i];

        if (part->err != ERR_NONE ||
            (part->lane == NULL && produce_is_dry(p))) {
            continue;
        }
        p->pending++;
        if (part->lane != NULL) {
            if (replica_is_full(part->lane->append.replica) ||
                route_is_crowded(part->lane->append.route)) {
                conn_run_alone(p->r->request);
            }
            part->lane->append.done = produce_lane_done;
            route_append(&part->lane->append);
        } else {
            part->append.done = produce_append_done;
            replica_append(&part->append);
        }
    }
    return --p->pending == 0 ? FLOW_NEXT : FLOW_WAIT;
}

/* A full disk and the like pass, but some clients give up on
 * KAFKA_STORAGE_ERROR: kafka-python 2 does not know it, librdkafka counts its
 * retries. All of them retry NOT_LEADER_OR_FOLLOWER; the text has the reason.
 */
int16_t produce_wire_err(enum err err)
{
    int16_t code = err_wire(err);

    return code == ERR_KAFKA_STORAGE_ERROR ? ERR_NOT_LEADER_OR_FOLLOWER : code;
}

bool produce_has_failed(const struct produce *p)
{
    for (uint32_t i = 0; i < p->part_count; i++) {
        if (p->parts[i].err != ERR_NONE) {
            return true;
        }
    }
    return false;
}

/* Whether the plugins of its topic refused the batch. */
static bool produce_is_rejection(const struct produce_part *part)
{
    return part->err == ERR_POLICY_VIOLATION ||
           (part->err == ERR_INVALID_RECORD && part->lane != NULL &&
            part->lane->refusal.errors_count > 0);
}

/* An idempotent producer of kafka-python 3 ends at any final error except a
 * sequence error, after which it fails the batch, takes a new producer id and
 * goes on. It sends no batch again under that id, so nothing is doubled. With
 * two or more record errors it raises InvalidRecordError for the listed
 * records, whatever the code; a record error without a text shows the batch's
 * message. */
static void
produce_disguise_rejection(struct arena *arena,
                           const struct produce_request_partition *in,
                           struct produce_response_partition *out)
{
    struct produce_response_record_error *errors;
    struct batch_header header;
    int32_t count;

    if (batch_header_parse(in->records.ptr, (size_t)MAX(in->records.bytes, 0),
                           &header) != ERR_NONE ||
        header.producer_id < 0) {
        return;
    }
    out->error_code = ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    if (out->record_errors_count >= 2) {
        return;
    }
    count = out->record_errors_count == 1
                ? 1
                : MIN(header.last_offset_delta, BLAMED_RECORDS_MAX - 1) + 1;
    /* The header may not have been checked, so its count can be a lie. */
    count = MAX(1, MIN(count, (int32_t)in->records.bytes));
    errors = arena_array(arena, (size_t)count + 1, sizeof(*errors));
    for (int32_t i = 0; i < count; i++) {
        errors[i] = (struct produce_response_record_error){
            .batch_index = i, .batch_index_error_message = STR_NULL};
    }
    if (out->record_errors_count == 1) {
        errors[0] = out->record_errors[0];
    }
    errors[count] = errors[count - 1];
    out->record_errors = errors;
    out->record_errors_count = count + 1;
}

/* A pipeline's worker notes the leader epoch of its output, so that it finds a
 * later cut. The present epoch is never below that of the batch. */
static void produce_tell_epoch(const struct produce *p,
                               const struct produce_part *part,
                               struct produce_response_partition *out)
{
    struct lookup_topic named = {.name = part->topic->name};
    struct lookup_partition found;

    if (!str_is_null(pipeline_of_group(p->body.transactional_id)) &&
        named.name.len > 0 &&
        lookup_partition(p->r, &named, out->index, &found) == ERR_NONE) {
        out->current_leader.leader_id = found.partition->leader;
        out->current_leader.leader_epoch = replica_leader_epoch(found.replica);
    }
}

static void produce_answer_part(struct produce *p,
                                const struct produce_part *part,
                                const struct produce_request_partition *in,
                                struct produce_response_partition *out)
{
    uint32_t client = conn_mark(p->r->request->conn);

    produce_response_partition_init(out);
    out->index = in->index;
    out->error_code = produce_wire_err(part->err);
    out->base_offset = -1;
    out->log_append_time_ms = -1;
    if (part->err == ERR_NONE && part->is_late_retry) {
        out->error_code = ERR_DUPLICATE_SEQUENCE_NUMBER;
        return;
    }
    if (part->err == ERR_NONE) {
        out->base_offset = part->append.base_offset;
        if (out->base_offset == PRODUCE_NO_OFFSET &&
            (client == API_CLIENT_KEEPS_NO_OFFSET ||
             client == API_CLIENT_JAVA ||
             client == API_CLIENT_KAFKA_PYTHON_3)) {
            out->base_offset = -1;
        }
        out->log_append_time_ms = part->append_time_ms;
        out->log_start_offset = part->append.log_start_offset;
        if (part->lane != NULL) {
            out->error_message = part->lane->refusal.report;
        }
        produce_tell_epoch(p, part, out);
        return;
    }
    out->error_message = str_of(
        part->checked.text != NULL ? part->checked.text : err_text(part->err));
    out->record_errors_count = part->checked.errors_count;
    out->record_errors =
        arena_array(p->r->arena, (size_t)part->checked.errors_count,
                    sizeof(*out->record_errors));
    for (int32_t i = 0; i < part->checked.errors_count; i++) {
        out->record_errors[i] = (struct produce_response_record_error){
            .batch_index = part->checked.errors[i].index,
            .batch_index_error_message = str_of(part->checked.errors[i].text)};
    }
    if (client == API_CLIENT_KAFKA_PYTHON_3 && produce_is_rejection(part)) {
        produce_disguise_rejection(p->r->arena, in, out);
    }
    /* A sequence error ends librdkafka's producer. After this error it aborts,
     * and takes a new epoch whose sequences begin at 0. */
    if (client == API_CLIENT_LIBRDKAFKA && produce_is_transactional(part) &&
        part->err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER) {
        out->error_code = ERR_UNKNOWN_PRODUCER_ID;
    }
}

static void produce_answer(struct produce *p)
{
    struct api_request *r = p->r;
    const struct produce_part *part = p->parts;
    struct produce_response response;

    produce_response_init(&response);
    response.throttle_time_ms = p->throttle_ms;
    response.responses_count = p->body.topic_data_count;
    response.responses = arena_array(r->arena, (size_t)response.responses_count,
                                     sizeof(*response.responses));
    for (int32_t i = 0; i < p->body.topic_data_count; i++) {
        const struct produce_request_topic *in = &p->body.topic_data[i];
        struct produce_response_topic *out = &response.responses[i];

        out->name = in->name;
        out->topic_id = in->topic_id;
        out->partition_responses_count = in->partition_data_count;
        out->partition_responses =
            arena_array(r->arena, (size_t)in->partition_data_count,
                        sizeof(*out->partition_responses));
        for (int32_t j = 0; j < in->partition_data_count; j++, part++) {
            produce_answer_part(p, part, &in->partition_data[j],
                                &out->partition_responses[j]);
        }
    }
    hints_add_to_produce(r, &response);
    API_ANSWER(r, produce, &response, 64 + 64 * (size_t)p->part_count);
}

static enum flow_verdict produce_respond(struct flow *flow)
{
    struct produce *p = api_own(flow);

    produce_order_end(p);
    gate_request_unref(p->gate_request);
    for (uint32_t i = 0; i < p->part_count; i++) {
        if (p->parts[i].lane != NULL) {
            arena_reset(&p->parts[i].lane->unpacked);
        }
    }
    if (p->body.acks != 0) {
        produce_answer(p);
    } else if (produce_has_failed(p)) {
        api_close(p->r);
    } else {
        api_answer_nothing(p->r);
    }
    return FLOW_NEXT;
}

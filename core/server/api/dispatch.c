/* dispatch.c - the header of a request, and its handler.
 *
 * A key or version that is not served closes the connection, as Kafka does;
 * ApiVersions alone is answered in any version (api_versions.c). */
#include "server/api/dispatch.h"

#include "server/api/admin_verb.h"
#include "server/api/api_features.h"
#include "server/api/session.h"
#include "base/bytes.h"
#include "wire/envelope.h"
#include "wire/verb_request.h"

/* What the arrays of a request may take once they are decoded: a quarter of a
 * million partitions. Small elements swell: a frame of 100 MiB could ask for
 * gigabytes. */
enum { DECODED_BYTES_MAX = 16 << 20 };

#define ON_CONFIGS(operation)                                                  \
    .topic = (operation), .group = (operation), .cluster = (operation)

/* A request that is added stands here, in dispatch.h, in a file of its own, and
 * nowhere else. Keep the rows positional: then a row without its rights does
 * not compile (-Wmissing-field-initializers). */
static const struct dispatch_entry entries[] = {
    {API_PRODUCE,
     handle_produce,
     {.topic = ACL_WRITE, .transactional_id = ACL_WRITE}},
    {API_FETCH, handle_fetch, {.topic = ACL_READ}},
    {API_LIST_OFFSETS,
     handle_list_offsets,
     {.topic = ACL_DESCRIBE, .group = ACL_DESCRIBE}},
    {API_METADATA, handle_metadata, {.topic = ACL_DESCRIBE}},
    {API_OFFSET_COMMIT,
     handle_offset_commit,
     {.group = ACL_READ, .topic = ACL_READ}},
    {API_OFFSET_FETCH,
     handle_offset_fetch,
     {.group = ACL_DESCRIBE, .topic = ACL_DESCRIBE}},
    {API_FIND_COORDINATOR,
     handle_find_coordinator,
     {.group = ACL_DESCRIBE, .transactional_id = ACL_DESCRIBE}},
    {API_JOIN_GROUP, handle_join_group, {.group = ACL_READ}},
    {API_HEARTBEAT, handle_heartbeat, {.group = ACL_READ}},
    {API_LEAVE_GROUP, handle_leave_group, {.group = ACL_READ}},
    {API_SYNC_GROUP, handle_sync_group, {.group = ACL_READ}},
    {API_DESCRIBE_GROUPS, handle_describe_groups, {.group = ACL_DESCRIBE}},
    {API_LIST_GROUPS,
     handle_list_groups,
     {.group = ACL_DESCRIBE, .or_cluster = ACL_DESCRIBE}},
    {API_SASL_HANDSHAKE, handle_sasl_handshake, {.needs_none = true}},
    {API_API_VERSIONS, handle_api_versions, {.needs_none = true}},
    {API_CREATE_TOPICS,
     handle_create_topics,
     {.topic = ACL_CREATE, .or_cluster = ACL_CREATE}},
    {API_DELETE_TOPICS,
     handle_delete_topics,
     {.topic = ACL_DELETE, .or_cluster = ACL_DELETE}},
    {API_DELETE_RECORDS, handle_delete_records, {.topic = ACL_DELETE}},
    {API_INIT_PRODUCER_ID,
     handle_init_producer_id,
     {.cluster = ACL_IDEMPOTENT_WRITE, .transactional_id = ACL_WRITE}},
    {API_OFFSET_FOR_LEADER_EPOCH,
     handle_offset_for_leader_epoch,
     {.topic = ACL_DESCRIBE, .or_cluster = ACL_CLUSTER_ACTION}},
    {API_ADD_PARTITIONS_TO_TXN,
     handle_add_partitions_to_txn,
     {.transactional_id = ACL_WRITE, .topic = ACL_WRITE}},
    {API_ADD_OFFSETS_TO_TXN,
     handle_add_offsets_to_txn,
     {.transactional_id = ACL_WRITE, .group = ACL_READ}},
    {API_END_TXN, handle_end_txn, {.transactional_id = ACL_WRITE}},
    {API_TXN_OFFSET_COMMIT,
     handle_txn_offset_commit,
     {.transactional_id = ACL_WRITE, .group = ACL_READ, .topic = ACL_READ}},
    {API_DESCRIBE_ACLS,
     handle_describe_acls,
     {.cluster = ACL_DESCRIBE, .is_always_enforced = true}},
    {API_CREATE_ACLS,
     handle_create_acls,
     {.cluster = ACL_ALTER, .is_always_enforced = true}},
    {API_DELETE_ACLS,
     handle_delete_acls,
     {.cluster = ACL_ALTER, .is_always_enforced = true}},
    {API_DESCRIBE_CONFIGS,
     handle_describe_configs,
     {ON_CONFIGS(ACL_DESCRIBE_CONFIGS)}},
    {API_ALTER_CONFIGS, handle_alter_configs, {ON_CONFIGS(ACL_ALTER_CONFIGS)}},
    {API_ALTER_REPLICA_LOG_DIRS,
     handle_alter_replica_log_dirs,
     {.cluster = ACL_ALTER}},
    {API_DESCRIBE_LOG_DIRS,
     handle_describe_log_dirs,
     {.cluster = ACL_DESCRIBE}},
    {API_SASL_AUTHENTICATE, handle_sasl_authenticate, {.needs_none = true}},
    {API_CREATE_PARTITIONS, handle_create_partitions, {.topic = ACL_ALTER}},
    {API_DELETE_GROUPS, handle_delete_groups, {.group = ACL_DELETE}},
    {API_ELECT_LEADERS, handle_elect_leaders, {.cluster = ACL_ALTER}},
    {API_INCREMENTAL_ALTER_CONFIGS,
     handle_incremental_alter_configs,
     {ON_CONFIGS(ACL_ALTER_CONFIGS)}},
    {API_ALTER_PARTITION_REASSIGNMENTS,
     handle_alter_partition_reassignments,
     {.cluster = ACL_ALTER}},
    {API_LIST_PARTITION_REASSIGNMENTS,
     handle_list_partition_reassignments,
     {.cluster = ACL_DESCRIBE}},
    {API_OFFSET_DELETE,
     handle_offset_delete,
     {.group = ACL_DELETE, .topic = ACL_READ}},
    {API_DESCRIBE_CLIENT_QUOTAS,
     handle_describe_client_quotas,
     {.cluster = ACL_DESCRIBE_CONFIGS}},
    {API_ALTER_CLIENT_QUOTAS,
     handle_alter_client_quotas,
     {.cluster = ACL_ALTER_CONFIGS}},
    {API_DESCRIBE_USER_SCRAM_CREDENTIALS,
     handle_describe_user_scram_credentials,
     {.cluster = ACL_DESCRIBE, .is_always_enforced = true}},
    {API_ALTER_USER_SCRAM_CREDENTIALS,
     handle_alter_user_scram_credentials,
     {.cluster = ACL_ALTER, .is_always_enforced = true}},
    {API_DESCRIBE_QUORUM, handle_describe_quorum, {.cluster = ACL_DESCRIBE}},
    {API_UPDATE_FEATURES, handle_update_features, {.cluster = ACL_ALTER}},
    {API_DESCRIBE_CLUSTER, handle_describe_cluster, {.needs_none = true}},
    {API_DESCRIBE_PRODUCERS, handle_describe_producers, {.topic = ACL_READ}},
    {API_DESCRIBE_TRANSACTIONS,
     handle_describe_transactions,
     {.transactional_id = ACL_DESCRIBE, .topic = ACL_DESCRIBE}},
    {API_LIST_TRANSACTIONS,
     handle_list_transactions,
     {.transactional_id = ACL_DESCRIBE}},
    {API_CONSUMER_GROUP_HEARTBEAT,
     handle_consumer_group_heartbeat,
     {.group = ACL_READ, .topic = ACL_DESCRIBE}},
    {API_CONSUMER_GROUP_DESCRIBE,
     handle_consumer_group_describe,
     {.group = ACL_DESCRIBE, .topic = ACL_DESCRIBE}},
    {API_LIST_CONFIG_RESOURCES,
     handle_list_config_resources,
     {.cluster = ACL_DESCRIBE_CONFIGS}},
    {API_DESCRIBE_TOPIC_PARTITIONS,
     handle_describe_topic_partitions,
     {.topic = ACL_DESCRIBE}},
    {API_SHARE_GROUP_HEARTBEAT,
     handle_share_group_heartbeat,
     {.group = ACL_READ, .topic = ACL_DESCRIBE}},
    {API_SHARE_GROUP_DESCRIBE,
     handle_consumer_group_describe,
     {.group = ACL_DESCRIBE, .topic = ACL_DESCRIBE}},
    {API_SHARE_FETCH,
     handle_share_fetch,
     {.group = ACL_READ, .topic = ACL_READ}},
    {API_SHARE_ACKNOWLEDGE,
     handle_share_acknowledge,
     {.group = ACL_READ, .topic = ACL_READ}},
    {API_DESCRIBE_SHARE_GROUP_OFFSETS,
     handle_describe_share_group_offsets,
     {.group = ACL_DESCRIBE, .topic = ACL_DESCRIBE}},
    {API_ALTER_SHARE_GROUP_OFFSETS,
     handle_alter_share_group_offsets,
     {.group = ACL_READ, .topic = ACL_READ}},
    {API_DELETE_SHARE_GROUP_OFFSETS,
     handle_delete_share_group_offsets,
     {.group = ACL_DELETE, .topic = ACL_READ}},
};

const struct dispatch_entry *dispatch_entries(size_t *count)
{
    *count = ARRAY_COUNT(entries);
    return entries;
}

static const struct dispatch_entry *dispatch_find(int16_t key)
{
    for (size_t i = 0; i < ARRAY_COUNT(entries); i++) {
        if (entries[i].key == key) {
            return &entries[i];
        }
    }
    return NULL;
}

static void dispatch_unserved(struct api_request *r, const char *what)
{
    api_tell_closed(r, what);
    api_close(r);
}

/* Handles Tidemark's own requests. False: the key counts as unknown. */
static bool dispatch_private(struct api_request *r)
{
    if (r->key == MIRROR_APPEND_KEY && r->version == 0 &&
        !str_is_null(principal_mirror(api_principal(r)))) {
        handle_mirror_append(r);
        return true;
    }
    return r->key == VERB_REQUEST_KEY && admin_verb_take(r);
}

void dispatch_request(void *arg, struct request *request)
{
    struct api *api = arg;
    struct api_request *r = ARENA_NEW(&request->arena, struct api_request);
    struct request_header header = {0};
    const struct dispatch_entry *entry;
    const struct api_info *info;
    enum err err;

    request->context = r;
    r->api = api;
    r->request = request;
    r->arena = &request->arena;
    r->counts = &api->options.counts[loop_index(conn_loop(request->conn))];
    if (session_take_bare_message(r)) {
        return;
    }
    reader_init(&r->body, request->frame, request->bytes);
    err = envelope_read_request(&r->body, &header);
    r->key = header.request_api_key;
    r->version = header.request_api_version;
    r->correlation_id = header.correlation_id;
    r->client_id = header.client_id;
    conn_set_client_id(request->conn, header.client_id);
    if (!session_admit(r)) {
        return;
    }
    r->body.arena_bytes_max = DECODED_BYTES_MAX;
    if (api->options.slow_request_ms > 0) {
        flow_measure(&r->flow, ARENA_NEW(r->arena, struct flow_times));
    }
    if (err == ERR_NONE && dispatch_private(r)) {
        return;
    }
    info = api_find(r->key);
    entry = dispatch_find(r->key);
    if (info == NULL || entry == NULL ||
        api_features_lack_share(
            controller_image(api->options.controller)->feature_level, r->key)) {
        dispatch_unserved(r, "is not served here");
        return;
    }
    if (r->key != API_API_VERSIONS &&
        (r->version < info->version_min || r->version > info->version_max)) {
        dispatch_unserved(r, "is not served in this version");
        return;
    }
    counter_add(&r->counts->requests[r->key], 1);
    if (err != ERR_NONE && r->key != API_API_VERSIONS) {
        api_malformed(r);
        return;
    }
    r->rights = &entry->rights;
    entry->handle(r);
}

bool dispatch_overlaps(void *arg, const uint8_t *frame, uint32_t bytes)
{
    (void)arg;
    return bytes >= 2 && bytes_get_i16(frame) == API_PRODUCE;
}

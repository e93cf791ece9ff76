/* dispatch.h - from a frame to its handler. */
#ifndef API_DISPATCH_H
#define API_DISPATCH_H

#include "server/api/api.h"
#include "server/api/authorize.h"

/* The handler for net/: arg is a struct api. */
void dispatch_request(void *arg, struct request *request);
bool dispatch_overlaps(void *arg, const uint8_t *frame, uint32_t bytes);

/* A request that this broker answers. */
struct dispatch_entry {
    int16_t key;
    void (*handle)(struct api_request *r);
    struct api_rights rights; /* which the handler checks with authorize.h */
};

/* All of them, by key; for ApiVersions and for tests. */
const struct dispatch_entry *dispatch_entries(size_t *count);

/* The handlers, one file for each request or family of requests. */
void handle_produce(struct api_request *r);
void handle_fetch(struct api_request *r);
void handle_list_offsets(struct api_request *r);
void handle_metadata(struct api_request *r);
void handle_offset_commit(struct api_request *r);
void handle_offset_fetch(struct api_request *r);
void handle_find_coordinator(struct api_request *r);
void handle_join_group(struct api_request *r);
void handle_heartbeat(struct api_request *r);
void handle_consumer_group_heartbeat(struct api_request *r);
void handle_share_group_heartbeat(struct api_request *r);
void handle_share_fetch(struct api_request *r);
void handle_share_acknowledge(struct api_request *r);
void handle_leave_group(struct api_request *r);
void handle_sync_group(struct api_request *r);
void handle_describe_groups(struct api_request *r);
void handle_list_groups(struct api_request *r);
void handle_sasl_handshake(struct api_request *r);
void handle_api_versions(struct api_request *r);
void handle_create_topics(struct api_request *r);
void handle_delete_topics(struct api_request *r);
void handle_delete_records(struct api_request *r);
void handle_init_producer_id(struct api_request *r);
void handle_offset_for_leader_epoch(struct api_request *r);
void handle_add_partitions_to_txn(struct api_request *r);
void handle_add_offsets_to_txn(struct api_request *r);
void handle_end_txn(struct api_request *r);
void handle_txn_offset_commit(struct api_request *r);
void handle_describe_acls(struct api_request *r);
void handle_create_acls(struct api_request *r);
void handle_delete_acls(struct api_request *r);
void handle_describe_configs(struct api_request *r);
void handle_alter_configs(struct api_request *r);
void handle_alter_replica_log_dirs(struct api_request *r);
void handle_describe_log_dirs(struct api_request *r);
void handle_sasl_authenticate(struct api_request *r);
void handle_create_partitions(struct api_request *r);
void handle_describe_share_group_offsets(struct api_request *r);
void handle_alter_share_group_offsets(struct api_request *r);
void handle_delete_share_group_offsets(struct api_request *r);
void handle_delete_groups(struct api_request *r);
void handle_elect_leaders(struct api_request *r);
void handle_incremental_alter_configs(struct api_request *r);
void handle_alter_partition_reassignments(struct api_request *r);
void handle_list_partition_reassignments(struct api_request *r);
void handle_offset_delete(struct api_request *r);
void handle_describe_client_quotas(struct api_request *r);
void handle_alter_client_quotas(struct api_request *r);
void handle_describe_user_scram_credentials(struct api_request *r);
void handle_alter_user_scram_credentials(struct api_request *r);
void handle_describe_quorum(struct api_request *r);
void handle_update_features(struct api_request *r);
void handle_describe_cluster(struct api_request *r);
void handle_describe_producers(struct api_request *r);
void handle_describe_transactions(struct api_request *r);
void handle_list_transactions(struct api_request *r);
void handle_consumer_group_describe(struct api_request *r);
void handle_list_config_resources(struct api_request *r);
void handle_describe_topic_partitions(struct api_request *r);
void handle_mirror_append(struct api_request *r);

#endif

/* metrics_table.c - the names of all metrics, and what they mean.
 *
 * Names follow the conventions of Prometheus: base units (bytes, seconds) at
 * the end, "_total" behind what only grows. Monitoring is built on them, so
 * names and labels stay. Counters begin at zero with each run of the broker. */
#include "server/metrics/metrics_private.h"

static const struct metric broker[BROKER_VALUES] = {
    [BROKER_TOPICS] = {"tidemark_topics", "gauge", "Topics.", NULL},
    [BROKER_PARTITIONS] = {"tidemark_partitions", "gauge",
                           "Partitions of all topics.", NULL},
    [BROKER_PARTITIONS_CLOSED] = {"tidemark_partitions_unavailable", "gauge",
                                  "Partitions whose log could not be opened.",
                                  NULL},
    [BROKER_UNDER_REPLICATED] = {"tidemark_partitions_under_replicated",
                                 "gauge",
                                 "Partitions of the cluster that have a "
                                 "leader, and a replica that is not in sync.",
                                 NULL},
    [BROKER_UNDER_MIN_ISR] = {"tidemark_partitions_under_min_isr", "gauge",
                              "Partitions of the cluster with too few replicas "
                              "in sync for acks=all.",
                              NULL},
    [BROKER_OFFLINE] = {"tidemark_partitions_offline", "gauge",
                        "Partitions of the cluster without a leader.", NULL},
    [BROKER_MOVING] = {"tidemark_partitions_moving", "gauge",
                       "Partitions of the cluster that move between brokers.",
                       NULL},
    [BROKER_REPLICAS] = {"tidemark_replicas", "gauge",
                         "Replicas that are assigned to this broker.", NULL},
    [BROKER_LEADERS] = {"tidemark_leaders", "gauge",
                        "Partitions that this broker leads.", NULL},
    [BROKER_BROKERS] = {"tidemark_brokers", "gauge",
                        "Brokers of the cluster, live or not.", NULL},
    [BROKER_BROKERS_LIVE] = {"tidemark_brokers_live", "gauge",
                             "Brokers of the cluster that are live.", NULL},
    [BROKER_CONTROLLER] = {"tidemark_controller_id", "gauge",
                           "Node id of the controller; -1: there is none.",
                           NULL},
    [BROKER_LOG_BYTES] = {"tidemark_log_size_bytes", "gauge",
                          "Size of the log files of all topics.", NULL},
    [BROKER_CONNECTIONS] = {"tidemark_connections", "gauge",
                            "Open connections of Kafka clients.", NULL},
    [BROKER_CONNECTIONS_ACCEPTED] = {"tidemark_connections_accepted_total",
                                     "counter",
                                     "Connections that were accepted.", NULL},
    [BROKER_CONNECTIONS_REFUSED] =
        {"tidemark_connections_refused_total", "counter",
         "Connections that were closed at once, because of a limit.", NULL},
    [BROKER_DISK_SIZE] = {"tidemark_disk_size_bytes", "gauge",
                          "Size of the volume that holds the data.", NULL},
    [BROKER_DISK_FREE] = {"tidemark_disk_free_bytes", "gauge",
                          "Free space of the volume that holds the data.",
                          NULL},
    [BROKER_DISK_FULL] = {"tidemark_disk_full", "gauge",
                          "1: the volume is full and records are refused.",
                          NULL},
    [BROKER_STEPPED_BACK] = {"tidemark_stepped_back", "gauge",
                             "1: this broker has stepped back, because its "
                             "disk is slow, full or failing.",
                             NULL},
    [BROKER_DISK_SLOW] = {"tidemark_disk_slow", "gauge",
                          "1: for 10 s, most syncs have taken 50 ms or more, "
                          "or a call to the disk has not returned.",
                          NULL},
    [BROKER_DISK_SATURATED] =
        {"tidemark_disk_saturated", "gauge",
         "1: for 10 s, syncs have waited in a long queue.", NULL},
    [BROKER_DISK_WAITING] =
        {"tidemark_disk_waiting_jobs", "gauge",
         "Syncs and other jobs that wait for a disk thread.", NULL},
    [BROKER_DISK_SYNCS] =
        {"tidemark_disk_syncs_total", "counter",
         "Syncs of files and folders, without those of SQLite.", NULL},
    [BROKER_DISK_SYNC_SECONDS] =
        {"tidemark_disk_sync_seconds_total", "counter",
         "Time that syncs of files and folders have taken.", NULL},
    [BROKER_STALLED_SECONDS] =
        {"tidemark_stalled_seconds_total", "counter",
         "Time in stalls, in which a loop served nobody for a second or more.",
         NULL},
    [BROKER_SCAN_BYTES] = {"tidemark_scan_read_bytes_total", "counter",
                           "Bytes that the background scan and `cluster "
                           "verify` have read.",
                           NULL},
    [BROKER_SCAN_REBUILT] = {"tidemark_scan_rebuilt_files_total", "counter",
                             "Missing or wrong files that they have rebuilt.",
                             NULL},
    [BROKER_SCAN_ENDED] = {"tidemark_scan_last_round_timestamp_seconds",
                           "gauge",
                           "When the background scan last ended a whole round; "
                           "0: never, or not known yet.",
                           NULL},
    [BROKER_COMPACTIONS_WAITING] = {"tidemark_compaction_waiting_partitions",
                                    "gauge",
                                    "Partitions that are due for compaction, "
                                    "and wait for another one to finish.",
                                    NULL},
    [BROKER_LOG_WAL_SYNCS] = {"tidemark_log_wal_syncs_total", "counter",
                              "Syncs of the write-ahead log that partitions "
                              "share.",
                              NULL},
    [BROKER_LOG_WAL_BATCHES] = {"tidemark_log_wal_batches_total", "counter",
                                "Batches that were copied to the write-ahead "
                                "log.",
                                NULL},
    [BROKER_LOG_WAL_BYTES] = {"tidemark_log_wal_written_bytes_total", "counter",
                              "Bytes that were written to the write-ahead log.",
                              NULL},
    [BROKER_LOG_WAL_CHECKPOINTS] = {"tidemark_log_wal_checkpoints_total",
                                    "counter",
                                    "Checkpoints of the write-ahead log.",
                                    NULL},
    [BROKER_WAL_BYTES] = {"tidemark_metadata_wal_size_bytes", "gauge",
                          "Used size of the WAL of meta.db.", NULL},
    [BROKER_DAMAGED_RANGES] = {"tidemark_damaged_ranges_total", "counter",
                               "Ranges of offsets that were found damaged.",
                               NULL},
    [BROKER_REPAIRED_RANGES] = {"tidemark_repaired_ranges_total", "counter",
                                "Damaged ranges that another replica supplied.",
                                NULL},
    [BROKER_REPAIRED_BYTES] =
        {"tidemark_repaired_bytes_total", "counter",
         "Bytes that other replicas supplied for repairs.", NULL},
    [BROKER_QUORUM_LEADER] = {"tidemark_quorum_is_leader", "gauge",
                              "1: this broker leads the quorum.", NULL},
    [BROKER_QUORUM_TERM] = {"tidemark_quorum_term", "gauge",
                            "Term of the quorum's leader.", NULL},
    [BROKER_QUORUM_COMMITTED] =
        {"tidemark_quorum_committed_index", "gauge",
         "Last change of the metadata that this broker has applied.", NULL},
    [BROKER_QUORUM_END] = {"tidemark_quorum_last_index", "gauge",
                           "Last change of the metadata in this broker's log.",
                           NULL},
    [BROKER_PRODUCER_MEMORY] =
        {"tidemark_producer_memory_bytes", "gauge",
         "Memory for the idempotent producers of topics with plugins.", NULL},
    [BROKER_PRODUCER_MEMORY_LIMIT] = {"tidemark_producer_memory_limit_bytes",
                                      "gauge",
                                      "The setting limits.producer_memory.",
                                      NULL},
    [BROKER_PRODUCERS_FORGOTTEN] =
        {"tidemark_producers_forgotten_early_total", "counter",
         "Times that a partition forgot an idempotent producer within 15 "
         "minutes of its last batch.",
         NULL},
    [BROKER_TRANSACTIONAL_IDS] = {"tidemark_transactional_ids", "gauge",
                                  "Transactional ids of the cluster.", NULL},
    [BROKER_TRANSACTIONS_OPEN] =
        {"tidemark_transactions_open", "gauge",
         "Transactions of the cluster that are open or ending.", NULL},
    [BROKER_TRANSACTION_AGE] = {"tidemark_transaction_oldest_age_seconds",
                                "gauge",
                                "Age of the oldest of them; 0: there is none.",
                                NULL},
    [BROKER_TRANSACTION_COMMITS] =
        {"tidemark_transaction_commits_total", "counter",
         "Transactions that this broker has committed as the controller.",
         NULL},
    [BROKER_TRANSACTION_ABORTS] =
        {"tidemark_transaction_aborts_total", "counter",
         "Transactions that it has aborted, for any reason.", NULL},
    [BROKER_TRANSACTION_TIMEOUTS] =
        {"tidemark_transaction_timeouts_total", "counter",
         "Transactions that it has aborted at their timeout.", NULL},
    [BROKER_DENIED] =
        {"tidemark_access_denied_total", "counter",
         "Denials of a right, one for each resource of a request.", NULL},
    [BROKER_WOULD_DENY] = {"tidemark_access_would_deny_total", "counter",
                           "Missing rights that the mode audit has let pass.",
                           NULL},
    [BROKER_LEFT_OUT] =
        {"tidemark_metrics_left_out", "gauge",
         "Topics, and pairs of a group and a topic, that this page leaves out "
         "because there are too many.",
         NULL},
    [BROKER_CPU_SECONDS] = {"process_cpu_seconds_total", "counter",
                            "CPU time of the process.", NULL},
    [BROKER_MEMORY] = {"process_resident_memory_bytes", "gauge",
                       "Memory of the process.", NULL},
    [BROKER_FILES] = {"process_open_fds", "gauge",
                      "Open files and connections of the process.", NULL},
    [BROKER_FILES_MAX] = {"process_max_fds", "gauge",
                          "Largest number of files and connections that the "
                          "process may have open.",
                          NULL},
    [BROKER_START] = {"process_start_time_seconds", "gauge",
                      "When the process was started, in seconds since 1970.",
                      NULL},
};

static const struct metric version[] = {
    {"tidemark_build_info", "gauge", "Always 1; the label has the version.",
     NULL},
};

static const struct metric requests[] = {
    {"tidemark_requests_total", "counter", "Requests of Kafka clients.", NULL},
};

static const struct metric throttled[] = {
    {"tidemark_throttled_requests_total", "counter",
     "Requests that exceeded a quota.", NULL},
    {"tidemark_throttled_seconds_total", "counter",
     "The throttle times of these requests.", NULL},
};

static const struct metric errors[] = {
    {"tidemark_request_errors_total", "counter",
     "Errors in answers to Kafka clients, one for each partition, topic or "
     "group that failed.",
     NULL},
};

static const struct metric logins[] = {
    {"tidemark_logins_total", "counter", "Logins that succeeded.", NULL},
    {"tidemark_logins_failed_total", "counter", "Logins that failed.", NULL},
};

static const struct metric topics[TOPIC_VALUES] = {
    [TOPIC_PARTITIONS] = {"tidemark_topic_partitions", "gauge",
                          "Partitions of the topic.", NULL},
    [TOPIC_LOG_BYTES] = {"tidemark_topic_log_size_bytes", "gauge",
                         "Size of the topic's log files.", NULL},
    [TOPIC_RECEIVED_RECORDS] = {"tidemark_topic_received_records_total",
                                "counter", "Records that were written.", NULL},
    [TOPIC_RECEIVED_BYTES] = {"tidemark_topic_received_bytes_total", "counter",
                              "Bytes of records that were written, as they are "
                              "stored.",
                              NULL},
    [TOPIC_UNSTABLE_RECORDS] =
        {"tidemark_topic_unstable_records", "gauge",
         "Offsets from the last stable offset to the high watermark, in the "
         "partitions that this broker leads.",
         NULL},
    [TOPIC_SENT_RECORDS] = {"tidemark_topic_sent_records_total", "counter",
                            "Records that were sent to consumers.", NULL},
    [TOPIC_SENT_BYTES] = {"tidemark_topic_sent_bytes_total", "counter",
                          "Bytes of records that were sent to consumers.",
                          NULL},
};

static const struct metric views[] = {
    {"tidemark_view_scanned_records_total", "counter",
     "Records that were scanned for readers of the view, since it last "
     "changed.",
     NULL},
    {"tidemark_view_shown_records_total", "counter",
     "Scanned records that the view has shown.", NULL},
};

static const struct metric problems[] = {
    {"tidemark_problems", "gauge",
     "Faults of this broker, such as damaged ranges of offsets; `tidemark "
     "cluster status` lists them.",
     NULL},
};

static const struct metric certificates[] = {
    {"tidemark_tls_certificate_expiry_timestamp_seconds", "gauge",
     "When the listener's certificate expires; with an automatic one, its CA.",
     NULL},
};

static const struct metric groups[] = {
    {"tidemark_group_lag_records", "gauge",
     "Records of the topic that the group has not committed yet; all stored "
     "records of a partition without a commit. It counts offsets, so it "
     "includes the markers between transactions.",
     NULL},
    {"tidemark_group_partition_lag_records_max", "gauge",
     "The same for the partition that is furthest behind.", NULL},
    {"tidemark_group_lost_records", "gauge",
     "The part of tidemark_group_lag_records that retention or a trim deleted "
     "before the group read it.",
     NULL},
    {"tidemark_group_lag_seconds", "gauge",
     "Age of the oldest record that the group has not committed, in the "
     "partitions that this broker leads; 0 if there is none, and absent if it "
     "is unknown.",
     NULL},
};

static const struct metric plugins[] = {
    {"tidemark_plugin_batches_total", "counter",
     "Batches that the plugin decided about.", NULL},
    {"tidemark_plugin_records_total", "counter",
     "Records that the plugin decided about.", NULL},
    {"tidemark_plugin_moved_records_total", "counter",
     "Records that went to another partition than their client chose; with "
     "mode = \"shadow\": that would have.",
     NULL},
    {"tidemark_plugin_failed_records_total", "counter",
     "Records for which the plugin failed.", NULL},
    {"tidemark_plugin_timeouts_total", "counter",
     "Batches for which the plugin took too long.", NULL},
    {"tidemark_plugin_left_alone_total", "counter",
     "How often the plugin was disabled for a while, because it failed too "
     "often.",
     NULL},
    {"tidemark_plugin_changed_records_total", "counter",
     "Records that a serializer changed; plans of an assignor that were "
     "repaired.",
     NULL},
    {"tidemark_plugin_marked_records_total", "counter",
     "Records that got the header tidemark.mark.", NULL},
    {"tidemark_plugin_dropped_records_total", "counter",
     "Records that a serializer dropped.", NULL},
    {"tidemark_plugin_rejected_records_total", "counter",
     "Records for which a serializer refused their batch.", NULL},
    {"tidemark_plugin_dead_letters_total", "counter",
     "Records that a serializer sent to the dead letters.", NULL},
    {"tidemark_plugin_split_batches_total", "counter",
     "Batches whose records a partitioner sent to several partitions.", NULL},
    {"tidemark_plugin_split_records_total", "counter",
     "Records of the split batches.", NULL},
    {"tidemark_plugin_parts_total", "counter",
     "Parts of the split batches: one for each batch and partition.", NULL},
    {"tidemark_plugin_disagreed_records_total", "counter",
     "Records that a shadow_partitioner would treat differently from the live "
     "partitioner.",
     NULL},
    {"tidemark_plugin_skipped_records_total", "counter",
     "Records that a shadow did not see, because it was too slow.", NULL},
    {"tidemark_plugin_zero_index_records_total", "counter",
     "Records for which a partitioner read all[0] or available[0], which is "
     "nil.",
     NULL},
    {"tidemark_plugin_withheld_records_total", "counter",
     "Fetched records whose value a serializer could not handle, and withheld.",
     NULL},
    {"tidemark_plugin_loaded", "gauge",
     "1 if this broker could load the plugin, else 0.", NULL},
};

static const struct metric pipelines[PIPELINE_VALUES] = {
    {"tidemark_pipeline_records_total", "counter",
     "Records that the pipeline has read and committed.", NULL},
    {"tidemark_pipeline_emitted_records_total", "counter",
     "Records that the pipeline has committed to its targets.", NULL},
    {"tidemark_pipeline_commits_total", "counter",
     "Transactions that the pipeline has committed.", NULL},
    {"tidemark_pipeline_failed_calls_total", "counter",
     "Calls of the processor that failed.", NULL},
    {"tidemark_pipeline_timeouts_total", "counter",
     "Calls of the processor that ran out of time.", NULL},
    {"tidemark_pipeline_skipped_records_total", "counter",
     "Records that were skipped because the processor failed.", NULL},
    {"tidemark_pipeline_dead_letters_total", "counter",
     "Records that the pipeline sent to its dead letters.", NULL},
    {"tidemark_pipeline_missed_records_total", "counter",
     "Offsets that were deleted before the pipeline read them.", NULL},
    {"tidemark_pipeline_late_records_total", "counter",
     "Records that came after the pipeline's clock had passed them.", NULL},
    {"tidemark_pipeline_restarts_total", "counter",
     "Restarts of the worker after a failure.", NULL},
    {"tidemark_pipeline_running", "gauge",
     "1 if the pipeline runs; 0 while it starts, fails or is paused.", NULL},
    {"tidemark_pipeline_failing", "gauge",
     "1 if an error stops the pipeline, else 0.", NULL},
    {"tidemark_pipeline_state_keys", "gauge",
     "Keys in the state of the pipeline.", NULL},
    {"tidemark_pipeline_memory_bytes", "gauge",
     "The memory of the state and the lookups.", NULL},
    {"tidemark_pipeline_memory_limit_bytes", "gauge",
     "The memory at which the pipeline stops.", NULL},
};

static const struct metric mirrors[] = {
    {"tidemark_mirror_lag_offsets", "gauge",
     "Offsets that the copy lacks; only while it is being copied.", NULL},
    {"tidemark_mirror_waiting", "gauge",
     "1 if this broker cannot copy the topic now, else 0.", NULL},
    {"tidemark_mirror_stopped", "gauge",
     "1 if copying has stopped for good, else 0.", NULL},
    {"tidemark_mirror_promoted", "gauge", "1 if the topic is promoted, else 0.",
     NULL},
};

static const struct metric store_info[] = {
    {"tidemark_tier_info", "gauge",
     "1, with the store's address, its standing, and the code of its error.",
     NULL},
};

static const struct metric store_sizes[] = {
    {"tidemark_tier_waiting_bytes", "gauge",
     "Closed log files that wait for their upload, in the partitions that this "
     "broker leads.",
     NULL},
    {"tidemark_tier_objects", "gauge",
     "Objects of the cluster in the store; uploads stop at 1,000,000.", NULL},
    {"tidemark_tier_cache_bytes", "gauge",
     "Memory that holds records from the store.", NULL},
};

static const struct metric store_requests[] = {
    {"tidemark_tier_requests_total", "counter", "Requests to the store.", NULL},
    {"tidemark_tier_failures_total", "counter",
     "Requests to the store that failed.", NULL},
    {"tidemark_tier_transferred_bytes_total", "counter",
     "Bytes of objects that were read or uploaded.", NULL},
};

static const struct metric queues[] = {
    {"tidemark_queue_records", "gauge", "Open records, by state.", NULL},
};

static const struct metric events[] = {
    {"tidemark_queue_events_total", "counter", "Records, by event.", NULL},
};

static const struct metric alerts[] = {
    {"tidemark_alert", "gauge",
     "An alert that fires or has failed: its column value, or else 1.", NULL},
};

static const struct metric counters[] = {
    {"tidemark_plugin_counter_total", "counter",
     "What plugins count with tm.metric.count.", NULL},
};

static const struct metric gauges[] = {
    {"tidemark_plugin_gauge", "gauge", "What plugins set with tm.metric.gauge.",
     NULL},
};

static const struct metric summaries[] = {
    {"tidemark_plugin_summary", "summary",
     "What plugins measure with tm.metric.observe.", "_sum"},
    {"tidemark_plugin_summary", NULL, NULL, "_count"},
};

#define TABLE(METRICS)                                                         \
    {                                                                          \
        METRICS, ARRAY_COUNT(METRICS)                                          \
    }

const struct metrics_table metrics_tables[METRICS_SETS] = {
    [METRICS_BROKER] = TABLE(broker),
    [METRICS_VERSION] = TABLE(version),
    [METRICS_PROBLEMS] = TABLE(problems),
    [METRICS_CERTIFICATES] = TABLE(certificates),
    [METRICS_REQUESTS] = TABLE(requests),
    [METRICS_THROTTLED] = TABLE(throttled),
    [METRICS_ERRORS] = TABLE(errors),
    [METRICS_LOGINS] = TABLE(logins),
    [METRICS_STORE_INFO] = TABLE(store_info),
    [METRICS_STORE] = TABLE(store_sizes),
    [METRICS_STORE_REQUESTS] = TABLE(store_requests),
    [METRICS_TOPICS] = TABLE(topics),
    [METRICS_VIEWS] = TABLE(views),
    [METRICS_GROUPS] = TABLE(groups),
    [METRICS_PIPELINES] = TABLE(pipelines),
    [METRICS_MIRRORS] = TABLE(mirrors),
    [METRICS_QUEUES] = TABLE(queues),
    [METRICS_QUEUE_EVENTS] = TABLE(events),
    [METRICS_ALERTS] = TABLE(alerts),
    [METRICS_PLUGINS] = TABLE(plugins),
    [METRICS_COUNTERS] = TABLE(counters),
    [METRICS_GAUGES] = TABLE(gauges),
    [METRICS_SUMMARIES] = TABLE(summaries),
};

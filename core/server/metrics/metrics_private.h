/* metrics_private.h - what the files of the page /metrics share.
 *
 * Series that have the same labels are a row: it has a value for each metric
 * of its set. Sets are gathered first, some of them over many turns, and then
 * written metric by metric, as the format wants it. */
#ifndef MONITOR_METRICS_PRIVATE_H
#define MONITOR_METRICS_PRIVATE_H

#include "server/admin/live.h"
#include "server/metrics/metrics.h"
#include "server/metrics/group_measure.h"
#include "server/queue/queue_survey.h"
#include "server/workers/workers.h"

/* What a set's rows are for. */
enum metrics_set {
    METRICS_BROKER, /* a single row, without labels */
    METRICS_VERSION,
    METRICS_PROBLEMS,     /* a row for each kind */
    METRICS_REQUESTS,     /* a row for each kind of request */
    METRICS_ERRORS,       /* and for each error that it was answered with */
    METRICS_LOGINS,       /* a row for each mechanism that was used */
    METRICS_THROTTLED,    /* a row for Produce, and one for Fetch */
    METRICS_CERTIFICATES, /* a row for each listener with TLS */
    METRICS_STORE_INFO,   /* these two: a single row, if there is a store */
    METRICS_STORE,
    METRICS_STORE_REQUESTS, /* a row for each operation */
    METRICS_TOPICS,
    METRICS_VIEWS,
    METRICS_GROUPS,    /* a row for each topic that a group reads */
    METRICS_PIPELINES, /* a row for each worker of this broker */
    METRICS_MIRRORS,   /* a row for each mirrored topic */
    METRICS_QUEUES,    /* a row for each state of records */
    METRICS_QUEUE_EVENTS,
    METRICS_ALERTS, /* a row for each one that fires or has failed */
    METRICS_PLUGINS,
    METRICS_COUNTERS, /* of plugins, as the next two */
    METRICS_GAUGES,
    METRICS_SUMMARIES,
    METRICS_SETS,
};

/* The values of a set's row, in the order of its metrics. */
enum metrics_broker_value {
    BROKER_TOPICS,
    BROKER_PARTITIONS,
    BROKER_PARTITIONS_CLOSED,
    BROKER_UNDER_REPLICATED,
    BROKER_UNDER_MIN_ISR,
    BROKER_OFFLINE,
    BROKER_MOVING,
    BROKER_REPLICAS,
    BROKER_LEADERS,
    BROKER_BROKERS,
    BROKER_BROKERS_LIVE,
    BROKER_CONTROLLER,
    BROKER_LOG_BYTES,
    BROKER_CONNECTIONS,
    BROKER_CONNECTIONS_ACCEPTED,
    BROKER_CONNECTIONS_REFUSED,
    BROKER_DISK_SIZE,
    BROKER_DISK_FREE,
    BROKER_DISK_FULL,
    BROKER_STEPPED_BACK,
    BROKER_DISK_SLOW,
    BROKER_DISK_SATURATED,
    BROKER_DISK_WAITING,
    BROKER_DISK_SYNCS,
    BROKER_DISK_SYNC_SECONDS,
    BROKER_STALLED_SECONDS,
    BROKER_SCAN_BYTES,
    BROKER_SCAN_REBUILT,
    BROKER_SCAN_ENDED,
    BROKER_LOG_WAL_SYNCS,
    BROKER_LOG_WAL_BATCHES,
    BROKER_LOG_WAL_BYTES,
    BROKER_LOG_WAL_CHECKPOINTS,
    BROKER_COMPACTIONS_WAITING,
    BROKER_WAL_BYTES,
    BROKER_DAMAGED_RANGES,
    BROKER_REPAIRED_RANGES,
    BROKER_REPAIRED_BYTES,
    BROKER_QUORUM_LEADER,
    BROKER_QUORUM_TERM,
    BROKER_QUORUM_COMMITTED,
    BROKER_QUORUM_END,
    BROKER_PRODUCER_MEMORY,
    BROKER_PRODUCER_MEMORY_LIMIT,
    BROKER_PRODUCERS_FORGOTTEN,
    BROKER_TRANSACTIONAL_IDS,
    BROKER_TRANSACTIONS_OPEN,
    BROKER_TRANSACTION_AGE,
    BROKER_TRANSACTION_COMMITS,
    BROKER_TRANSACTION_ABORTS,
    BROKER_TRANSACTION_TIMEOUTS,
    BROKER_DENIED,
    BROKER_WOULD_DENY,
    BROKER_LEFT_OUT,
    BROKER_CPU_SECONDS,
    BROKER_MEMORY,
    BROKER_FILES,
    BROKER_FILES_MAX,
    BROKER_START,
    BROKER_VALUES,
};
enum metrics_topic_value {
    TOPIC_PARTITIONS,
    TOPIC_LOG_BYTES,
    TOPIC_RECEIVED_RECORDS,
    TOPIC_RECEIVED_BYTES,
    TOPIC_SENT_RECORDS,
    TOPIC_SENT_BYTES,
    TOPIC_UNSTABLE_RECORDS,
    TOPIC_VALUES,
};
enum metrics_pipeline_value { /* enum worker_counter comes first */
                              PIPELINE_RUNNING = WORKER_COUNTERS,
                              PIPELINE_FAILING,
                              PIPELINE_STATE_KEYS,
                              PIPELINE_MEMORY,
                              PIPELINE_MEMORY_LIMIT,
                              PIPELINE_VALUES,
};

struct metric {
    const char *name;   /* "tidemark_topic_log_size_bytes" */
    const char *type;   /* "gauge"; NULL: it is part of the one before */
    const char *about;  /* a sentence */
    const char *suffix; /* of the name in its series; NULL: none */
};

struct metrics_table {
    const struct metric *metrics;
    size_t count;
};

/* metrics_table.c */
extern const struct metrics_table metrics_tables[METRICS_SETS];

struct metrics_rows {
    const char **labels; /* from mem_, as the values; the texts in the arena */
    double *values;      /* NAN: this series is left out */
    size_t count;
    size_t capacity;
};

/* A page that is being made. */
struct metrics {
    struct http_body body;
    struct http_conn *conn;
    const struct admin_options *options;
    unsigned *pages;
    struct arena arena;
    const struct image *image; /* a reference */
    struct live_topics topics; /* the image's, sorted by name */
    struct group_measure groups;
    struct env_timer reads; /* ends those of `groups` */
    struct work work;
    struct metrics_rows rows[METRICS_SETS];
    double broker[BROKER_VALUES];
    size_t step; /* of gathering */
    /* The topic that is being added up, and how far. */
    size_t topic;
    int32_t partition;
    double sums[TOPIC_VALUES];
    int32_t pipeline; /* that is gathered next */
    struct mirror_walk *mirrors;
    struct queue_survey queues;
    struct sorted_list alerts; /* a copy */
    int32_t alert;             /* that is gathered next */
    /* What is written next. */
    size_t set;
    size_t metric;
    size_t row;
};

struct metrics_label {
    const char *name;
    struct str value;
};

/* {topic="users",plugin="by-country"}, in the arena. more: NULL, or labels that
 * follow, each with a comma before it. */
const char *metrics_labels(struct metrics *m,
                           const struct metrics_label *labels, size_t count,
                           const char *more);
#define METRICS_LABELS(M, MORE, ...)                                           \
    metrics_labels(M, (const struct metrics_label[]){__VA_ARGS__},             \
                   ARRAY_COUNT(((const struct metrics_label[]){__VA_ARGS__})), \
                   MORE)
/* Adds a row; gives its values, zeros, until the next one is added. NULL: the
 * set has as many as it may have, and this one is counted as left out. */
double *metrics_add(struct metrics *m, enum metrics_set set,
                    const char *labels);
/* Writes the next lines; false: there are no more. */
bool metrics_write(struct metrics *m, FILE *out);

/* Any thread: what the system tells of this process. */
void metrics_gather_process(struct metrics *m);
/* On the control loop. Each does a part of its work in a turn, and gives true
 * when there is more. */
bool metrics_gather_broker(struct metrics *m);
bool metrics_gather_problems(struct metrics *m);
bool metrics_gather_certificates(struct metrics *m);
bool metrics_gather_store(struct metrics *m);
bool metrics_gather_requests(struct metrics *m);
bool metrics_gather_topics(struct metrics *m);
bool metrics_gather_groups(struct metrics *m);
bool metrics_gather_mirrors(struct metrics *m);
bool metrics_gather_pipelines(struct metrics *m);
bool metrics_gather_queues(struct metrics *m);
bool metrics_gather_alerts(struct metrics *m);
/* Frees the memory of metrics_gather_groups(), also before its end. */
void metrics_end_groups(struct metrics *m);
/* The plugins of a topic; NULL: the assignors. */
void metrics_gather_plugins(struct metrics *m, const struct topic *topic);

#endif

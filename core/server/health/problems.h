/* problems.h - the faults of this broker that the metadata does not show.
 *
 * One list feeds the verb live.problems, and through it `cluster status` and
 * `doctor`, and the metric tidemark_problems. A source is a line in the table
 * of problems.c. Control loop; a source takes some milliseconds at most. */
#ifndef PROBLEMS_PROBLEMS_H
#define PROBLEMS_PROBLEMS_H

#include "cluster/controller/controller.h"
#include "cluster/replica/replicas.h"
#include "io/loop/disk_meter.h"

struct issuer;
struct lag_report;
struct net;
struct plugin_manager;
struct queue_survey;
struct repair;
struct replica_manager;
struct scrub;
struct settings;
struct tier;
struct tls_server;
struct workers;

/* The parts of the broker that the sources ask; all borrowed. */
struct problems_options {
    const char *data_folder;
    uint64_t reserve_bytes; /* with less free space, the disk is full */
    struct controller *controller;
    struct replicas *replicas;
    struct replica_manager *replica_manager;
    struct net *net; /* NULL: it is closed */
    struct scrub *scrub;
    struct issuer *issuer; /* of tokens; NULL: none */
    struct repair *repair;
    struct tier *tier;
    struct plugin_manager *plugins;
    struct workers *workers;
    const struct queue_report *queues; /* in the arena of the list */
    const struct lag_report *history;  /* NULL: lag_history is off */
    const struct settings *settings;
    struct tls_server *const *tls; /* of each listener; NULL: it has none */
};

enum { PROBLEMS_LISTED_MAX = 1000 }; /* of each kind; all are counted */

/* Series of one metric on a page. Prometheus stores each of them. */
enum { PROBLEMS_METRICS_ROWS_MAX = 10000 };

/* The worst comes first. problems.c has their names. */
enum problem_kind {
    PROBLEM_LOST,        /* no copy has these offsets */
    PROBLEM_CONFLICT,    /* copies have different records at these offsets */
    PROBLEM_METADATA,    /* meta.db or quorum/ is damaged */
    PROBLEM_UNCONFIRMED, /* after a crash, a leader awaits another replica */
    PROBLEM_ADVERTISE,   /* another live broker advertises the same address */
    PROBLEM_DAMAGED,     /* this copy lacks these offsets */
    PROBLEM_DISK,        /* it is full, slow or saturated, or it blocks */
    PROBLEM_STALL,       /* a loop has stalled for another reason */
    PROBLEM_STORE,       /* that of tiered storage is away, or has damage */
    PROBLEM_CONNECTIONS, /* a limit has just refused some */
    PROBLEM_PLUGIN,      /* an attached plugin is not loaded, or is disabled */
    PROBLEM_PIPELINE,    /* the worker of a pipeline is failing */
    PROBLEM_MIRROR,      /* a mirrored topic is waiting or stopped */
    PROBLEM_QUEUE,       /* a queue cannot deliver some of its records */
    PROBLEM_LOST_WORK,   /* the table `losses` has rows that are not accepted */
    PROBLEM_RETENTION,   /* it waits for unfinished work, or may delete it */
    PROBLEM_FOLDER,      /* a data folder was old, empty or replaced */
    PROBLEM_WAL,         /* a reader of meta.db makes its WAL grow */
    PROBLEM_SECRET,      /* a change of cluster.secret is not finished */
    PROBLEM_CERTIFICATE, /* a certificate expires, or cannot be used */
    PROBLEM_SEAL_KEY,    /* seal.key is missing or damaged */
    PROBLEM_TRANSACTION, /* one holds consumers back; too many ids */
    PROBLEM_PRODUCERS,   /* some wait for limits.producer_memory */
    PROBLEM_ORDER,       /* a barrier of keep_order has expired */
    PROBLEM_GROUPS,      /* limits.groups is nearly reached */
    PROBLEM_HISTORY,     /* lag_history lacks samples, or is too short */
    PROBLEM_METRICS,     /* /metrics leaves out groups or topics */
    PROBLEM_CLOCK,       /* its wall clock differs from the others */
    PROBLEM_DEFAULTS,    /* its config has other defaults than the cluster */
    PROBLEM_CONFIG,      /* it has refused a change in its config */
    PROBLEM_ADDRESS,     /* cluster.peers has an old address of a broker */
    PROBLEM_GROWTH,      /* the cluster waits for a new broker */
    PROBLEM_LOGIN,       /* no listener has a login; no keys for tokens */
    PROBLEM_LISTENER,    /* clients of a listener cannot find this broker */
    PROBLEM_ALERT,       /* an alert fires, or its query fails */
    PROBLEM_KINDS,
};

/* Its texts are constant, or in the arena of the list. */
struct problem {
    enum problem_kind kind;
    const char *cause; /* a word that narrows the kind; may be NULL */
    struct str topic;  /* null: it concerns no partition */
    int32_t partition; /* with a topic */
    int64_t from;      /* the offsets [from, to); both 0: none */
    int64_t to;
    int32_t other_broker; /* that has moved, or that a leader waits for */
    /* A sentence without a full stop. Equal texts of several brokers are shown
     * once, so name the broker where it matters. */
    struct str text;
    struct str remedy;
    bool is_fatal;        /* although its kind is not */
    struct problem *next; /* private */
};

struct problems {
    const struct problems_options *options;
    struct arena *arena;
    int64_t counts[PROBLEM_KINDS];
    struct disk_reading disk; /* problems_find_disk() sets these three */
    bool is_disk_full;
    bool is_disk_slow;
    struct problem *first; /* private from here on */
    struct problem **end;
};

/* Asks all sources. */
void problems_gather(struct problems *problems,
                     const struct problems_options *options,
                     struct arena *arena);
/* Starts the survey for problems_options.queues. While the disk hangs, a loop
 * may not answer: then done() is called at once, and the survey is empty. */
void problems_survey_queues(struct queue_survey *survey);
/* For a source. The struct is copied. */
void problems_add(struct problems *problems, const struct problem *problem);
/* "lost" */
const char *problem_kind_name(enum problem_kind kind);
/* Whether `cluster status` exits with 1. */
bool problem_is_fatal(const struct problem *problem);
/* Whether the disk is slow enough to explain a lost contact with the quorum. */
bool problems_disk_takes_seconds(void);

/* For a start: logs the problems of listeners that the settings alone show. */
void problems_log_listeners(const struct settings *settings);

/* The sources, each in a file problems_*.c. */
void problems_find_conflicts(struct problems *problems);
void problems_find_damaged_metadata(struct problems *problems);
void problems_find_damage(struct problems *problems);
void problems_find_disk(struct problems *problems);
void problems_find_space(struct problems *problems); /* a part of that one */
void problems_find_stall(struct problems *problems);
void problems_find_store(struct problems *problems);
void problems_find_refused_connections(struct problems *problems);
void problems_find_plugins(struct problems *problems);
void problems_find_pipelines(struct problems *problems);
void problems_find_mirrors(struct problems *problems);
void problems_find_queues(struct problems *problems);
void problems_find_lost_work(struct problems *problems);
void problems_find_expiring_work(struct problems *problems);
void problems_find_forks(struct problems *problems);
void problems_find_held_wal(struct problems *problems);
void problems_find_old_secret(struct problems *problems);
void problems_find_awaited_disks(struct problems *problems);
void problems_find_diverged_peer(struct problems *problems);
void problems_find_certificates(struct problems *problems);
void problems_find_lost_seal_key(struct problems *problems);
void problems_find_slow_transactions(struct problems *problems);
void problems_find_many_transactional_ids(struct problems *problems);
void problems_find_waiting_producers(struct problems *problems);
void problems_find_lost_order(struct problems *problems);
void problems_find_many_groups(struct problems *problems);
void problems_find_omitted_metrics(struct problems *problems);
void problems_find_unconfirmed_leaders(struct problems *problems);
void problems_find_short_history(struct problems *problems);
void problems_find_wrong_clock(struct problems *problems);
void problems_find_moved_brokers(struct problems *problems);
void problems_find_missing_brokers(struct problems *problems);
void problems_find_other_defaults(struct problems *problems);
void problems_find_refused_config(struct problems *problems);
void problems_find_listeners(struct problems *problems);
void problems_find_missing_login(struct problems *problems);
void problems_find_alerts(struct problems *problems);

/* That problem, for the first lines of a broker. */
bool problems_lacks_login(const struct settings *settings,
                          const struct auth *auth);
#define PROBLEM_LOGIN_TEXT                                                     \
    "nobody can log in to broker %d, so its clients are denied: "              \
    "security.mode is \"enforce\", and no listener has a login"
#define PROBLEM_LOGIN_REMEDY                                                   \
    "start it with `tidemark serve --secure`; or, to allow everything, write " \
    "security = { mode = \"off\" } in config.lua and run `tidemark apply`"

#endif

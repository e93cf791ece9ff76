/* queue_read.h - reads a queue's records from its log, through views, masks and
 * the router. On the queue's loop; plugins run on a view thread. */
#ifndef QUEUE_QUEUE_READ_H
#define QUEUE_QUEUE_READ_H

#include "cluster/replica/replica.h"
#include "metadata/model/queue_settings_core.h"
#include "plugin/host/plugin.h"
#include "plugin/render/routed_core.h"
#include "server/queue/queue_store.h"

#define QUEUE_STORE_WAIT "the store of tiered storage"

/* A `waits_for`: see queue_order_holds(). */
extern const char queue_placement_wait[];

/* The parts of the broker that queues use. */
struct queue_options {
    struct loops *loops;
    struct controller *controller;
    struct replicas *replicas;
    struct route *route;
};

/* Borrowed for the turn. */
struct queue_source {
    const struct topic *named; /* a topic or a view */
    const struct topic *topic; /* never a view */
    struct replica *replica;
};

/* A leader epoch of -1 fits any. Errors: ERR_UNKNOWN_TOPIC_ID,
 * ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_NOT_LEADER_OR_FOLLOWER. */
MUST_USE enum err queue_source_find(const struct queue_options *options,
                                    const struct queue_place *place,
                                    struct queue_source *out);
/* Whether the queue reads only up to the last stable offset. */
bool queue_source_is_stable(const struct queue_source *source,
                            const struct queue_settings *settings);
/* The high watermark, or the last stable offset. */
int64_t queue_source_end(const struct queue_source *source,
                         const struct queue_settings *settings);
/* A number that changes with the router, the view and the masks. */
uint64_t queue_source_plugins(const struct queue_source *source,
                              const struct queue_settings *settings);

enum queue_read_kind {
    QUEUE_READ_NEW,     /* finds and routes the records from `from` on */
    QUEUE_READ_ROUTES,  /* routes the wanted records again */
    QUEUE_READ_RECORDS, /* the wanted records, for a member */
    QUEUE_READ_DEAD,    /* the same, unmasked and not compressed */
};

/* Caller's memory, in use until it is done. */
struct queue_read {
    const struct queue_options *options;
    const struct queue_place *place;
    const struct queue_settings *settings; /* borrowed for the call */
    enum queue_read_kind kind;
    struct plugin_context reader; /* its topic and decoder are not used */
    int64_t from;                 /* both only for new records */
    int64_t max_records;
    struct queue_ranges wanted;
    uint32_t max_bytes;  /* both only for a member */
    bool whole_first;    /* the first batch may exceed max_bytes */
    struct arena *arena; /* for the results; only the loop uses it */
    void (*done)(struct queue_read *read);
    /* Out. err: of queue_source_find(), or ERR_KAFKA_STORAGE_ERROR. */
    enum err err;
    /* It may stop early, and name more records than were asked for. It is empty
     * with err or waits_for. */
    struct routed_list found;
    const char *waits_for; /* static; not NULL: try again after a pause */
    /* With err or waits_for: the store lacks this offset so far; -1: none. */
    int64_t store_offset;
    int64_t scanned_bytes; /* of a view, in search of new records */
    /* The batches with all open records of `found`; the caller unpins them. */
    struct log_range range;
    const char *rendered; /* not NULL: range.bytes are here, not in a file */
};

/* True: it is complete. False: done() follows in a later turn. */
MUST_USE bool queue_read_start(struct queue_read *read);

#endif

/* queues.h - the queues that this broker leads, and their members' requests.
 *
 * All queues and sessions of a group belong to one loop, which its id chooses.
 * A request goes there, and returns with its whole answer. */
#ifndef QUEUE_QUEUES_H
#define QUEUE_QUEUES_H

#include "server/queue/queue_core.h"
#include "server/queue/queue_read.h"

struct queues;
struct share_client;

enum { SHARE_EPOCH_OPEN = 0, SHARE_EPOCH_CLOSE = -1 };

/* One partition of a request or of its answer. */
struct share_item {
    struct uuid topic_id;
    int32_t partition;
    bool is_forgotten; /* it leaves the session, and gets no answer */
    struct queue_ack *acks;
    int32_t acks_count;
    /* Out. */
    enum err ack_err;
    enum err err;
    const char *message; /* for err; may be NULL */
    struct queue_ranges acquired;
    struct log_range range; /* the caller unpins it */
    const char *rendered;   /* not NULL: range.bytes are here, not in a file */

    struct share_request *request; /* private from here on */
    struct list node; /* while its acknowledgements are being stored */
    int64_t ticket;
};

/* The progress of a fetch through the partitions of its session. */
struct share_pass {
    size_t left;      /* partitions to visit */
    bool has_scanned; /* the current one */
    bool is_alone;    /* the reservation is a last delivery */
    bool has_new_error;
    int64_t records;
    int64_t deadline_ms;
    struct hosted_queue *reading; /* NULL: `read` is not in use */
    struct queue_read read;
    struct arena scratch; /* for one read */
};

/* A ShareFetch or a ShareAcknowledge. Caller's memory, in use until done. */
struct share_request {
    struct queues *queues;
    struct share_client *client; /* NULL: it is a ShareAcknowledge */
    struct arena *arena;
    struct str group_id;
    struct str member_id;
    int32_t epoch;
    struct plugin_context reader;
    int64_t auth_version; /* a newer one ends the wait for records */
    int32_t max_wait_ms;
    int32_t max_records; /* 0: it fetches nothing */
    uint32_t max_bytes;
    bool to_batch_end;
    bool is_renewal;
    bool asks_brokers_in_turn; /* its client does, as librdkafka */
    bool fetches_ahead;        /* its client does, as franz-go */
    /* Its client sends a release only if its program asks for that. */
    bool releases_only_failures;
    /* On the group's loop. */
    bool (*may_read)(struct share_request *request, struct str topic);
    void (*done)(struct share_request *request); /* on the loop that asked */
    struct share_item **items;                   /* the answer may add more */
    int32_t items_count;
    /* Out. */
    enum err err;
    struct str message; /* may be null */
    int32_t lock_ms;
    uint32_t bytes;
    int64_t scanned_bytes; /* of views, for the quota */

    struct mail mail; /* private from here on */
    struct loop *home;
    struct queues_loop *loop;
    struct share_session *session; /* while it is the session's fetch */
    int32_t unstored;              /* items */
    struct uuid allowed_id;        /* the last topic that may_read() allowed */
    struct env_task task;
    struct env_timer timer;
    struct list node; /* in the group's line */
    struct share_pass pass;
};

/* These three run on the control loop. */
struct queues *queues_open(const struct queue_options *options,
                           struct budget *budget);
/* From now on, a closed connection costs its records no delivery. */
void queues_stop(struct queues *queues);
/* Call it when all connections are closed. */
void queues_close(struct queues *queues, void (*done)(void *arg), void *arg);

/* A connection that fetches. On its loop. */
struct share_client *share_client_open(struct queues *queues);
/* Ends its sessions and their waits, and frees it. NULL is accepted. */
void share_client_close(struct share_client *client);

struct share_item *share_request_add(struct share_request *request,
                                     struct uuid topic_id, int32_t partition);
/* Any loop. Answers by mail. */
void share_request_start(struct share_request *request);

#endif

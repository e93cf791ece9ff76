/* queues_private.h - the groups, queues and sessions of one loop.
 *
 * An event only touches its queue. At the end of the turn, the queue serves
 * waiting fetches, starts a store or letters, or is freed. */
#ifndef QUEUE_QUEUES_PRIVATE_H
#define QUEUE_QUEUES_PRIVATE_H

#include "base/counter.h"
#include "base/map.h"
#include "base/roster.h"
#include "base/trace.h"
#include "io/loop/cluster_time.h"
#include "server/queue/queue_letters.h"
#include "server/queue/queues.h"

enum {
    QUEUES_RECORD_BYTES_MIN = 256 << 20,
    QUEUES_SESSION_BYTES_MAX = 128 << 20,
    QUEUES_OPEN_MIN = 100, /* a queue may always have so many open records */
};

struct queues_loop {
    struct queues *queues;
    struct loop *loop;
    struct env *env;
    struct map groups;    /* id -> struct share_group */
    struct list touched;  /* of struct hosted_queue */
    struct roster roster; /* all of them */
    struct env_task task;
    struct counter events[QUEUE_EVENT_COUNT]; /* since the broker's start */
    struct trace_gate gate;
    bool is_closing;
    struct mail close;
};

struct queues {
    struct queue_options options;
    struct budget *budget;
    struct queue_store *store;
    struct controller_watch watch;
    _Atomic int64_t record_bytes;  /* the memory of all open records */
    _Atomic int64_t record_groups; /* the groups that use any of it */
    _Atomic int64_t session_bytes; /* that of sessions and their partitions */
    _Atomic bool is_stopping;
    unsigned open_loops;
    void (*closed)(void *arg);
    void *closed_arg;
    struct queues_loop loops[];
};

/* It exists while it has a session or a queue. */
struct share_group {
    struct queues_loop *loop;
    struct str id;
    struct map queues;   /* share_key() -> struct hosted_queue */
    struct map sessions; /* member id and principal -> struct share_session */
    struct list line;    /* the fetches, the oldest first */
    const struct image *image; /* a reference, for the settings */
    struct queue_settings settings;
    int64_t record_bytes;
};

/* It exists while a session names it, or it has something to finish. */
struct hosted_queue {
    struct share_group *group;
    uint32_t number;            /* in the roster */
    uint32_t resets;            /* queue_store_resets() at the last refresh */
    struct queue_writer writer; /* has its place */
    struct queue *core;         /* NULL: it is not loaded */
    struct list partitions;     /* of sessions */
    struct list unstored;       /* of struct share_item */
    uint64_t image_index;       /* of the core's settings */
    uint64_t plugins;           /* queue_source_plugins() */
    int64_t end;                /* of the readable log, at the last refresh */
    int64_t limit;              /* barrier_limit(), likewise */
    bool is_busy;               /* with a load or a write */
    int32_t reads;              /* under way */
    struct share_request *scanner; /* whose scan counts; may be NULL */
    int64_t paused_until_ms;       /* for loads and reads */
    bool is_staggered;             /* since a member has left with records */
    const char *waits_for;         /* of its last read; may be NULL */
    int64_t store_since_ms;        /* since then it waits for the store; or 0 */
    int64_t loading_offset;        /* its arrival ends the pause; -1: none */
    int64_t search_ms;             /* where a new queue starts; 0: unknown */
    struct hosted_letters *letters; /* NULL: none are under way */
    int64_t letters_at_ms;          /* of the next attempt */
    int64_t letters_failures;       /* in a row */
    char *letters_problem;          /* of the last attempt; may be NULL */
    struct queue_stats counted;     /* in the totals */
    int64_t unreported_dead;        /* records that the log has not named yet */
    int64_t unreported_lost;
    int64_t report_at_ms; /* of the next line, at the earliest */
    struct replica_waiter waiter;
    struct env_timer timer;
    struct list node; /* while it is touched */
};

struct share_session {
    struct share_group *group;
    struct str key;
    struct str member_id;
    struct str principal;
    struct str client_id;
    int32_t epoch; /* of the next request */
    int64_t held;  /* records */
    int64_t delivered_ms;
    int64_t answers;       /* that had records */
    int64_t unread_answer; /* see struct queue_exit */
    bool asks_brokers_in_turn;
    bool releases_only_failures;
    bool is_closing;             /* by a request of its member */
    struct map by_key;           /* share_key() -> struct session_partition */
    struct list partitions;      /* the first one has the next turn */
    struct share_request *fetch; /* NULL: none is under way */
    struct share_client *client;
    struct list node; /* of that client */
};

struct session_partition {
    struct share_session *session;
    struct hosted_queue *queue;
    struct queue_member *member; /* NULL: it has not joined the core */
    bool is_fetched;             /* otherwise it only keeps its locks */
    bool is_reserved;
    enum err last_err;       /* that a fetch has reported */
    struct share_item *item; /* in the answer of that fetch; may be NULL */
    struct list session_node;
    struct list queue_node;
};

static inline struct session_partition *session_partition_of(struct list *node)
{
    return container_of(node, struct session_partition, session_node);
}

struct share_key {
    struct uuid topic_id;
    int32_t partition;
};

/* For a struct with these two fields. It lives as long as the block. */
#define share_key(of)                                                          \
    str_sub(&(struct share_key){(of)->topic_id, (of)->partition},              \
            sizeof(struct share_key))

static inline struct queue_time queues_time(const struct queues_loop *loop)
{
    return (struct queue_time){env_now_ms(loop->env),
                               cluster_time_correct(env_wall_ms(loop->env))};
}

/* queues.c */
struct queues_loop *queues_loop_of(struct queues *queues, struct str group_id);
/* Open records may use QUEUES_RECORD_BYTES_MIN and this much memory. Small
 * groups share as much again. */
int64_t queues_reserve_bytes(const struct queues *queues);
void share_group_add_bytes(struct share_group *group, int64_t bytes);
/* Whether the group has used up its share of that memory. */
bool share_group_is_full(const struct share_group *group);
/* Finds or creates the group, with current settings. */
struct share_group *share_group_open(struct queues_loop *loop, struct str id);
void share_group_refresh(struct share_group *group);
void share_group_close_if_idle(struct share_group *group);

/* hosted_queue.c */
/* Finds or creates the queue, but does not load it. */
struct hosted_queue *hosted_queue_open(struct share_group *group,
                                       const struct share_item *item);
void hosted_queue_touch(struct hosted_queue *queue);
/* Takes over the log's ends and new settings. It unloads a queue whose leader
 * epoch has ended. Errors: those of queue_source_find(). */
MUST_USE enum err hosted_queue_refresh(struct hosted_queue *queue,
                                       struct queue_source *out);
/* Forgets all that is not stored. Waiting acknowledgements get err. */
void hosted_queue_unload(struct hosted_queue *queue, enum err err);
void hosted_queue_pause(struct hosted_queue *queue, int64_t ms);
bool hosted_queue_is_paused(const struct hosted_queue *queue);
/* Starts all that the touched queue needs, or frees it. */
void hosted_queue_follow(struct hosted_queue *queue);

/* hosted_report.c */
/* Logs a line that begins with the queue's name, unless there are too many. */
PRINTF_LIKE(2, 3)
void hosted_queue_warn(struct hosted_queue *queue, const char *format, ...);
/* Adds the core's new events and memory to the totals, and logs the records
 * that are gone. is_last: the core is about to close. */
void hosted_report(struct hosted_queue *queue, bool is_last);
/* Until the next hosted_report() is due; 0: none is needed. */
int64_t hosted_report_wait_ms(const struct hosted_queue *queue, int64_t now_ms);

/* hosted_load.c */
bool hosted_load_is_due(const struct hosted_queue *queue);
void hosted_load_start(struct hosted_queue *queue,
                       const struct queue_source *source);

/* share_session.c */
/* Finds or opens the request's session, and checks its epoch. A fetch also
 * updates the partitions. NULL: the request has an error. */
struct share_session *share_session_enter(struct share_group *group,
                                          struct share_request *request);
/* Frees the partitions that it no longer fetches, unless they may have locks.
 */
void share_session_prune(struct share_session *session);
/* Ends its fetch and its locks. Its member may fetch again. */
void share_session_release(struct share_session *session);
void share_session_close(struct share_session *session);
/* Its member begins to fetch. If the group was reset before, the queue's next
 * change is refused, so the member waits for one. */
void share_session_confirm(struct session_partition *partition);
/* Ends the partition's reservation, if it has one. */
void share_session_give_back(struct session_partition *partition);

/* share_request.c */
/* Errors: ERR_UNKNOWN_TOPIC_ID, ERR_TOPIC_AUTHORIZATION_FAILED. */
MUST_USE enum err share_request_authorize(struct share_request *request,
                                          const struct share_group *group,
                                          struct uuid topic_id);
/* The item's acknowledgements are stored, or have failed. */
void share_request_settle(struct share_item *item, enum err err);
void share_request_answer(struct share_request *request);

/* share_delivery.c */
/* Looks for records, waits for them if needed, and answers. */
void share_delivery_begin(struct share_request *request);
/* Looks again, if the fetch waits for records. */
void share_delivery_resume(struct share_request *request);
/* Offers the queue's records, or its error, to the fetches that wait. */
void share_delivery_serve(struct hosted_queue *queue);
/* The session's fetch, if any, takes no more records and is answered soon. */
void share_delivery_end(struct share_session *session);

#endif

/* fetch_private.h - a Fetch request, as the files fetch*.c share it. */
#ifndef API_FETCH_PRIVATE_H
#define API_FETCH_PRIVATE_H

#include "storage/producer/aborted_core.h"
#include "server/api/fetch_sessions.h"
#include "server/api/lookup.h"
#include "cluster/replica/replica.h"
#include "security/acl/quota_core.h"
#include "storage/log/log_job.h"
#include "wire/fetch.h"

/* One answer renders or scans no more and no longer, except for its first
 * batch. */
enum { FETCH_RENDER_BYTES_MAX = 8 << 20, FETCH_RENDER_MS = 250 };

struct fetch;
struct fetch_render;
struct fetch_scan;
struct fetch_views;

/* One partition of the request. */
struct fetch_item {
    struct fetch *fetch;
    struct fetch_session_partition *wish; /* the session's, or in the arena */
    struct replica_waiter waiter;
    struct replica *replica; /* of this turn */
    struct uuid topic_id;    /* of the topic or view that the request names */
    enum err denied;         /* by fetch_authorize() */
    enum err err;
    int32_t preferred; /* the answer names this broker instead of err; or -1 */
    bool is_unsettled; /* err is only given if the wait ends first */
    bool reads_store;
    bool awaits_store;
    bool is_view;
    /* The client asks for uncommitted records, which the topic withholds. */
    bool hides_uncommitted;
    bool has_halted;         /* its scan could not get past a record */
    struct fetch_scan *scan; /* NULL: fetch_view.c has had nothing to scan */
    int64_t high_watermark;
    int64_t stable_offset;
    int64_t log_start;
    struct holdup holdup; /* only for the worker of a pipeline */
    int64_t limit;        /* barrier_limit(): it gets no record from here on */
    bool is_paused; /* the limit is not a barrier yet, and clients never see it
                     */
    int32_t diverging_epoch; /* -1: the client's log is a prefix of ours */
    int64_t diverging_end;
    struct log_range range;
    bool is_masked;       /* on_fetch() has changed records for a mirror */
    const char *rendered; /* not NULL: range.bytes are here, not in a file */
    struct aborted_list aborted; /* in the range; sorted; while it is read */
    struct fetch_response_aborted_transaction *listed; /* in the arena */
    int32_t listed_count;
};

/* The batches that an item wants from its log. */
struct fetch_want {
    int64_t offset;
    uint32_t max_bytes;
    bool whole_first;
};

/* The read of the item at next_item, which gets the range. */
struct fetch_load {
    struct log_job job;
    struct fetch_want want;
    int32_t leader_epoch;
    int64_t limit; /* of the item */
    bool is_stable;
    bool is_ready; /* a reader thread has finished, and the result is unused */
    enum err err;
    int64_t gap_end;  /* the store has no record from want.offset to here */
    int64_t until_ms; /* for all cold reads; 0: there was none yet */
};

struct fetch {
    struct api_request *r;
    struct fetch_request body;
    struct fetch_sessions *sessions;
    struct fetch_session *session; /* NULL: without one */
    bool incremental;
    bool is_by_worker;
    bool must_refresh; /* all partitions get NOT_LEADER_OR_FOLLOWER */
    enum err err;      /* of the whole answer */
    struct fetch_item *items;
    uint32_t item_count;
    int32_t *near; /* the brokers in the client's rack; NULL: racks are off */
    int32_t near_count;
    bool is_near;         /* this broker is among them */
    int64_t auth_version; /* that fetch_authorize() saw last */
    struct quota_limit quota;
    int32_t throttle_ms;
    int64_t deadline_ms;
    bool registered;
    struct env_timer timer;
    bool is_gone;    /* the client hung up while a thread worked for it */
    bool has_waited; /* in the step "read"; earlier looks are out of date */
    bool is_parked;  /* that step waits for the logs to grow */
    bool reads_only_scans; /* in this round of it */
    uint32_t next_item;    /* to read */
    uint32_t read_bytes;
    struct fetch_load load;
    struct fetch_render *render; /* NULL: no partition needed a plugin */
    struct fetch_views *views;   /* NULL: no item has a scan */
    struct arena rendered;       /* freed once the answer is encoded */
};

/* Of the connection's loop. */
static inline struct env *fetch_env(const struct fetch *f)
{
    return loop_env(conn_loop(f->r->request->conn));
}

/* Whether the request names topics by id. */
static inline bool fetch_is_by_id(const struct fetch *f)
{
    return f->r->version >= 13;
}

/* Whether the client asks for read_committed. */
static inline bool fetch_is_committed(const struct fetch *f)
{
    return f->body.isolation_level == 1;
}

/* Whether the client reads only up to the last stable offset. */
static inline bool fetch_is_stable(const struct fetch_item *item)
{
    return fetch_is_committed(item->fetch) || item->hides_uncommitted;
}

/* The topic as the request names it. */
static inline struct lookup_topic fetch_topic(const struct fetch_item *item)
{
    return (struct lookup_topic){.name = item->wish->topic,
                                 .id = item->wish->topic_id,
                                 .by_id = fetch_is_by_id(item->fetch),
                                 .takes_views = true};
}

/* Checks the right on each topic, unless ACLs and roles are as they were at the
 * last call. Call it after every wait, before fetch_look(). */
void fetch_authorize(struct fetch *f);
/* Finds the partition's replica, offsets and error. Gives how many bytes could
 * be read now, at most limit. */
uint64_t fetch_look(struct fetch_item *item, uint64_t limit);
/* `bytes`, but at most the size limit of the answer. */
uint32_t fetch_limit(const struct fetch *f, int32_t bytes);
/* Takes the last stable offset and the high watermark from the replica. */
void fetch_note_ends(struct fetch_item *item);
/* Sorts `aborted`, and fills `listed` for the item's range.
 * Errors: ERR_DAMAGED, ERR_DISK. */
MUST_USE enum err fetch_aborted_order(struct fetch_item *item);

/* fetch_nearest.c */
/* Sets f->near, which the other three functions need. */
void fetch_nearest_begin(struct fetch *f);
/* After a look without an error: redirects to a nearer follower, if any. */
void fetch_nearest_lead(struct fetch_item *item,
                        const struct topic_partition *partition);
/* Clears a lookup's ERR_NOT_LEADER_OR_FOLLOWER if this follower may serve. */
void fetch_nearest_follow(struct fetch_item *item,
                          const struct lookup_partition *found);
/* Completes the answer for an item with a preferred broker. */
void fetch_nearest_answer(struct fetch_item *item,
                          struct fetch_response_partition *out);

/* fetch_load.c */
/* Pins the item's range, with its aborted transactions, and sets *err. False:
 * a reader thread does it, and resumes the flow; then repeat the call. */
MUST_USE bool fetch_load(struct fetch_item *item, struct fetch_want want,
                         enum err *err);
/* Releases a result for which that call was not repeated. */
void fetch_load_discard(struct fetch *f);

/* fetch_read.c */
/* Reads the partitions from next_item on. After FLOW_AGAIN, call it again. */
enum flow_verdict fetch_read(struct fetch *f);
/* Makes err the item's answer. */
void fetch_read_fail(struct fetch_item *item, enum err err);
/* Releases the item's range. */
void fetch_read_drop(struct fetch_item *item);
/* Whether the client gets no records while a plugin is disabled, whatever its
 * on_fetch_error says. */
bool fetch_read_waits_for_plugins(const struct fetch *f);

/* fetch_view.c */
enum fetch_view_step {
    FETCH_VIEW_SCAN, /* another round over the items with a scan */
    FETCH_VIEW_WAIT, /* until a log grows, then a round over all items */
    FETCH_VIEW_ANSWER,
};

/* Where the item's scan continues. INT64_MAX: not in this request. */
int64_t fetch_view_next_offset(const struct fetch_item *item);
/* Scans the next range of the partition, after a look without an error.
 * FLOW_AGAIN: a thread does it, and then resumes the flow. */
enum flow_verdict fetch_view_read(struct fetch_item *item);
/* Gives the item no records in this request, which may wait for the others. */
void fetch_view_hold(struct fetch_item *item);
/* The next step after a round. These two need f->views. */
enum fetch_view_step fetch_view_decide(struct fetch *f);
/* Gives each item with a scan its batches and its marker, or its error. */
void fetch_view_finish(struct fetch *f);

#endif

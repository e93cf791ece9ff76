/* span_core.h - the inside of queue_core.h. Pure.
 *
 * A span is a range of records that share everything. With a key or a `to`, it
 * is one record.
 *
 * A changed span waits in the journal until it is stored, and cannot change
 * again there. So the ranges of a change never overlap. A finished span keeps
 * its key that long, which holds back the next record of the key. */
#ifndef QUEUE_SPAN_CORE_H
#define QUEUE_SPAN_CORE_H

#include "base/heap.h"
#include "base/list.h"
#include "base/map.h"
#include "base/treap.h"
#include "server/queue/queue_core.h"

#define QUEUE_UNCOUNTED QUEUE_EVENT_COUNT

enum span_stage {
    SPAN_LOOSE, /* only within a call */
    SPAN_UNROUTED,
    SPAN_BACKING_OFF,
    SPAN_EARLY, /* before its `at` */
    SPAN_BLOCKED,
    SPAN_READY,
    SPAN_FAILED,
    SPAN_DEAD,
    SPAN_RESERVED, /* from here on, it is in a list: of its member, */
    SPAN_HELD,
    SPAN_RELEASED, /* or the journal */
    SPAN_DYING,
    SPAN_FINISHED,
    SPAN_STAGE_COUNT,
};

struct span_key {
    uint64_t hash;
    struct treap spans;
    int64_t busy;          /* spans that a member or the journal has */
    struct span_key *next; /* in its bucket */
};

/* A value of `to`. */
struct span_route {
    struct str to;
    struct treap ready;
    int64_t spans;
    bool is_served; /* only within queue_unserved_route() */
};

struct span {
    struct queue_range range;
    enum span_stage stage;
    bool ends_batch;  /* it is new, and lies within one batch */
    bool needs_route; /* before its own next delivery */
    bool is_stale;    /* its key is unknown, so the whole queue waits */
    bool is_given_up; /* held, and released by its member's last request */
    struct treap_node by_offset;
    struct treap_node by_key;
    union {
        struct treap_node by_stage;
        struct {
            struct list link;
            struct queue_member *member;
            union {
                int64_t answer; /* while a member has it */
                int64_t ticket; /* in the journal */
            };
        };
    };
    struct heap_node timer;
    struct span_key *key;
    struct span_route *route;
    int64_t at_ms;
    int64_t failed_ms; /* monotonic */
    char *reason;
};

struct queue_member {
    struct queue *queue;
    struct list link;
    struct str member_id;
    struct str client_id;
    int64_t *taken;
    int64_t awaited_changes; /* it gets nothing until so many are stored */
    struct list reserved;    /* they ascend */
    struct list held;
    bool is_leaving;
};

struct queue {
    struct queue_settings settings;
    struct queue_time time; /* of the latest call that had one */
    int64_t next;
    int32_t next_epoch;
    int64_t log_start;
    struct list members;

    struct treap open;
    struct treap ready; /* without a `to` */
    struct treap unrouted;
    struct treap dead;
    struct heap timers;        /* locks and back-offs */
    struct heap early;         /* by the wall clock */
    struct span_key **buckets; /* a map would hash and copy each key again */
    size_t bucket_count;       /* 0, or a power of two */
    size_t key_count;
    struct map names;    /* routes to one client id */
    struct map prefixes; /* the other routes, without their `*` */
    size_t prefix_max;   /* no prefix is longer */
    int64_t stale;       /* records */
    int64_t stale_from;  /* no stale record is below it */

    struct list journal;
    int64_t ticket; /* of the newest span of the journal */
    int64_t taken_ticket;
    int64_t stored_ticket;
    int64_t awaited_ticket; /* nothing is delivered until it is stored */
    int64_t taken_next;
    int32_t first_epoch; /* of the first change */
    bool needs_confirm;
    int64_t taken_changes;
    int64_t stored_changes;

    int64_t records[SPAN_STAGE_COUNT];
    int64_t events[QUEUE_EVENT_COUNT + 1];
    struct queue_range discarded;
    size_t bytes;
};

#define SPAN_OF(node, member) container_of(node, struct span, member)

static inline int64_t span_size(const struct span *span)
{
    return span->range.last - span->range.first + 1;
}

/* The span is open and loose. */
struct span *span_new(struct queue *queue, struct queue_range range);
void span_free(struct queue *queue, struct span *span);
/* The first open span that ends at or above the offset, or NULL. */
struct span *span_find(const struct queue *queue, int64_t offset);
struct span *span_next(const struct span *span);
/* Moves the records above `last`, if any, to a new span in the same stage. */
void span_cut(struct queue *queue, struct span *span, int64_t last);
/* The first open span between these offsets, cut to fit; or NULL. */
struct span *span_within(struct queue *queue, int64_t first, int64_t last);

/* Both take 0 or null for none. The second needs a span that is not ready, and
 * returns false if the queue has too many routes. */
void span_set_key(struct queue *queue, struct span *span, uint64_t hash);
bool span_set_route(struct queue *queue, struct span *span, struct str to);

/* The caller adds the span to the list or the heap of its new stage. */
void span_move(struct queue *queue, struct span *span, enum span_stage stage);
/* Decides the stage of a span that no member and no change needs any more. */
void span_settle(struct queue *queue, struct span *span);
void span_finish(struct queue *queue, struct span *span,
                 enum queue_event event);
/* Ends a lock as a failed delivery. */
void span_release(struct queue *queue, struct span *span,
                  enum queue_event event, bool skips_backoff);
/* Cuts the span to one verdict of the list, and returns it; NULL: it is hidden.
 * The span starts below list->end. *at: 0 for the first of ascending spans. */
const struct routed *span_verdict(struct queue *queue, struct span *span,
                                  const struct routed_list *list, int32_t *at);
/* Follows a verdict, which may be NULL. */
void span_judge(struct queue *queue, struct span *span,
                const struct routed *verdict);

/* Extends the last range by this one, if they are alike and adjacent. */
bool span_merge(struct queue_ranges *ranges, struct queue_range range);
/* Merges or appends. */
void span_list(struct queue_ranges *ranges, struct queue_range range,
               struct arena *arena);

#endif

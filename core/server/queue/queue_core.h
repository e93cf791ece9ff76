/* queue_core.h - the open records of one share group in one partition. Pure.
 *
 *   log --admit--> ready --reserve, deliver--> held --accept--> finished
 *                   ^ ^                         | |                ^
 *   blocked (key) --+ +-- delayed <--release----+ +--reject--> dead
 *
 * A queue's first delivery, a redelivery, a dead letter and the next record of
 * a key wait until the change before them is stored. After each call, the shell
 * looks at queue_has_changes(), queue_has_dead() and queue_wait_ms(). */
#ifndef QUEUE_QUEUE_CORE_H
#define QUEUE_QUEUE_CORE_H

#include "base/arena.h"
#include "base/err.h"
#include "metadata/model/queue_range_core.h"
#include "metadata/model/queue_settings_core.h"
#include "plugin/render/routed_core.h"

enum { QUEUE_ROUTES_MAX = 1024 }; /* different values of `to` */

struct queue;
struct queue_member;

struct queue_time {
    int64_t now_ms;  /* monotonic: for locks and back-offs */
    int64_t wall_ms; /* for `at` and for stored times */
};

enum queue_state {
    QUEUE_READY, /* also while it waits for a store or for the router */
    QUEUE_HELD,
    QUEUE_DELAYED,
    QUEUE_BLOCKED,
    QUEUE_FAILED,
    QUEUE_DEAD,
    QUEUE_STATE_COUNT,
};

enum queue_event {
    QUEUE_DELIVERED,
    QUEUE_ACCEPTED,
    QUEUE_RELEASED, /* also by the end of a session */
    QUEUE_REJECTED,
    QUEUE_TIMED_OUT,
    QUEUE_DROPPED,       /* by the router */
    QUEUE_DEAD_LETTERED, /* dead, and its letter is written */
    QUEUE_DISCARDED,     /* dead, without a dead-letter topic */
    QUEUE_LOST,          /* open, and deleted by retention */
    QUEUE_EVENT_COUNT,
};

struct queue_stats {
    int64_t start; /* the lowest open offset, or else `next` */
    int64_t next;
    int64_t open;
    int64_t states[QUEUE_STATE_COUNT]; /* records */
    int64_t events[QUEUE_EVENT_COUNT]; /* records, since queue_open() */
    size_t bytes;                      /* of memory */
    struct queue_range discarded;      /* the latest, with the cause of death */
};

/* stored: its `next` and all open ranges. Ranges at or above `next` are cut.
 * The first change has this `next`. settings: copied; no pointer is followed.
 */
struct queue *queue_open(const struct queue_change *stored,
                         const struct queue_settings *settings,
                         struct queue_time time);
/* Also frees its members, without counting a delivery. */
void queue_close(struct queue *queue);
/* has_new_plugins: failed records get another try, and a router must see all
 * open records before the next delivery. The shell drops the result of a scan
 * that began earlier, and gives an earlier reservation back. */
void queue_configure(struct queue *queue, const struct queue_settings *settings,
                     bool has_new_plugins, struct queue_time time);
/* Takes constant time. */
struct queue_stats queue_stats(const struct queue *queue);

/* Ends the locks and delays that are due. */
void queue_tick(struct queue *queue, struct queue_time time);
/* Until the next queue_tick(); -1: none is needed. */
int64_t queue_wait_ms(const struct queue *queue, struct queue_time time);
/* Finishes the records below the log's start, and raises `next` to it. A held
 * one can still be acknowledged. Cheap if there are none. */
void queue_trim(struct queue *queue, int64_t log_start);

/* --- scans --- */

int64_t queue_next(const struct queue *queue);
/* How many new records the window has room for. */
int64_t queue_room(const struct queue *queue);

/* Memory or stored ranges, which the queues of all groups share. */
struct queue_pool {
    int64_t limit;
    int64_t used;
    int64_t groups;  /* that use any of it */
    int64_t reserve; /* beyond the limit, for groups below an equal share */
};

/* Whether a group that uses this much of the pool must stop growing. */
bool queue_exceeds_share(struct queue_pool pool, int64_t own);

/* Opens the records of a scan that began at or below `next`, while there is
 * room. */
void queue_admit(struct queue *queue, const struct routed_list *scanned,
                 struct queue_time time);
bool queue_has_unrouted(const struct queue *queue);
/* The oldest open records that the router must see again. */
struct queue_ranges queue_unrouted(struct queue *queue, int32_t max_records,
                                   struct arena *arena);
/* asked: from queue_unrouted(). Ignores records that have changed since. */
void queue_route(struct queue *queue, struct queue_ranges asked,
                 const struct routed_list *scanned, struct queue_time time);

/* --- members --- */

/* Both texts are borrowed until queue_leave(). held: the queue adds the records
 * that the member holds or has reserved; its other queues share the number. */
struct queue_member *queue_join(struct queue *queue, struct str member_id,
                                struct str client_id, int64_t *held);

/* How a member's session has ended. queue_exit_core.c has the rules. */
struct queue_exit {
    bool may_excuse; /* the cluster can store excused deliveries */
    bool is_crash;   /* the member has not closed its session */
    /* The client has fetched this answer ahead of its program; 0: none. */
    int64_t unread_answer;
    /* When the member may last have had work from another broker. Monotonic;
     * 0: never. */
    int64_t elsewhere_ms;
    /* The oldest answer with held records, and their number. Both start at 0.
     */
    int64_t oldest_answer;
    int64_t oldest_records;
};

/* The member's last acknowledgements follow. The records that they release stay
 * held until queue_leave(). */
void queue_exit_begin(struct queue_member *member);
/* Call it for each queue of the session, before the first queue_leave(). */
void queue_exit_add(struct queue_exit *exit, const struct queue_member *member);
/* Its locks end as failed deliveries, which may be excused. Only released
 * records back off. A reservation ends uncounted. Frees the member. */
void queue_leave(struct queue_member *member, const struct queue_exit *exit,
                 struct queue_time time);

struct queue_reservation {
    int64_t answer; /* counts the session's answers with records, from 1 */
    int32_t max_records;
    bool to_batch_end; /* new records may exceed max_records */
    bool is_first;     /* the answer has no records yet */
    /* Out. Neighbours with the same deliveries are merged. */
    struct queue_ranges ranges;
    bool is_alone; /* a last delivery: the answer may get no other record */
};

/* Whether some member could reserve a record. */
bool queue_has_ready(const struct queue *queue);
bool queue_has_ready_for(const struct queue_member *member);
/* The failed deliveries of the next record for this member; 0 without one. */
int32_t queue_next_deliveries(const struct queue_member *member);
/* Sets the oldest ready records aside, while the shell reads them. A member has
 * one reservation at a time. */
void queue_reserve(struct queue_member *member,
                   struct queue_reservation *reservation, struct arena *arena);
/* Ends the reservation: locks and returns the records that `read` has as open.
 * Those from read->end on are ready again, uncounted. */
struct queue_ranges queue_deliver(struct queue_member *member,
                                  const struct routed_list *read,
                                  struct queue_time time, struct arena *arena);

/* Kafka's numbers. */
enum queue_ack_type {
    QUEUE_ACK_GAP,
    QUEUE_ACK_ACCEPT,
    QUEUE_ACK_RELEASE,
    QUEUE_ACK_REJECT,
    QUEUE_ACK_RENEW,
};

/* As the client sent it, unchecked. */
struct queue_ack {
    int64_t first;
    int64_t last;
    const int8_t *types; /* one for all offsets, or one for each */
    int32_t types_count;
};

/* Sorts the acknowledgements, and applies all or none. As in Kafka, offsets
 * below the lowest open one are ignored.
 * Errors: ERR_INVALID_REQUEST, ERR_INVALID_RECORD_STATE. */
MUST_USE enum err queue_acknowledge(struct queue_member *member,
                                    struct queue_ack *acks, int32_t count,
                                    struct queue_time time);

/* --- storing --- */

/* Asks for a change, even an empty one. The member, which may be NULL, gets no
 * records until that change is stored. */
void queue_confirm(struct queue *queue, struct queue_member *member);
/* Whether anything waits for queue_take_change(). Merely admitted records wait
 * for a change that has another cause. */
bool queue_has_changes(const struct queue *queue);
/* The oldest changes. One is on its way at a time, until it is stored or the
 * queue is closed. */
struct queue_change queue_take_change(struct queue *queue, int32_t max_ranges,
                                      struct arena *arena);
void queue_stored(struct queue *queue, struct queue_time time);
int64_t queue_stored_ticket(const struct queue *queue);
/* All changes so far are durable when queue_stored_ticket() reaches this. */
int64_t queue_ticket(const struct queue *queue);

/* --- dead letters --- */

struct queue_dead {
    struct queue_ranges ranges;
    struct str *reasons; /* a plugin's, for each range; null: unknown */
};

/* Whether records are stored as dead, and wait for their letters. */
bool queue_has_dead(const struct queue *queue);
/* A copy of the oldest of them. */
struct queue_dead queue_dead(struct queue *queue, int32_t max_records,
                             struct arena *arena);
/* Finishes the records of queue_dead() below `end`. */
void queue_finish_dead(struct queue *queue, struct queue_ranges dead,
                       int64_t end);

/* Opens a finished record that the state has opened again already. */
void queue_reopen(struct queue *queue, int64_t offset, struct queue_time time);

/* --- for people --- */

struct queue_row {
    int64_t first;
    int64_t last;
    enum queue_state state;
    int32_t deliveries;  /* the failed ones */
    int64_t due_at_ms;   /* wall clock: the end of its delay or lock; or -1 */
    int64_t blocked_by;  /* an offset, or -1 */
    struct str route_to; /* both borrowed until the next call; may be null */
    struct str member_id;
};

/* The first open records at or above this offset. False: there are none. */
MUST_USE bool queue_row_at(const struct queue *queue, int64_t offset,
                           struct queue_time time, struct queue_row *out);
/* A `to` of ready records that no member matches; null: there is none. */
struct str queue_unserved_route(const struct queue *queue);

#endif

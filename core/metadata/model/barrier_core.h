/* barrier_core.h - a change of the partitioning of a topic with keep_order.
 *
 *   REHEARSE -> PAUSE -> SWITCH -> DRAIN -> DONE
 *    |  ^         |        |         `----> EXPIRED
 *    |  `---------+--------+
 *    `------------+--------+--> CANCELLED
 *
 * Only the command that changes the partitioning leads from SWITCH to DRAIN.
 * change_barrier makes all other moves; server/repartition proposes them.
 *
 * A struct order_barrier is a part of its topic, and as immutable. The last one
 * stays when it is over. Pure; any thread. */
#ifndef META_BARRIER_CORE_H
#define META_BARRIER_CORE_H

#include "base/arena.h"
#include "base/str.h"

#include <stdatomic.h>

/* The numbers are stored. */
enum barrier_phase {
    BARRIER_REHEARSE,  /* clients go on; readers show that they keep up */
    BARRIER_PAUSE,     /* batches wait, and consumers get nothing */
    BARRIER_SWITCH,    /* the same; all lanes are idle, and `ends` are final */
    BARRIER_DRAIN,     /* producers go on; consumers stop at `ends` */
    BARRIER_DONE,      /* all readers have reached them */
    BARRIER_EXPIRED,   /* `awaited` have not, and may lose their order */
    BARRIER_CANCELLED, /* the partitioning is unchanged */
};

enum {
    BARRIER_WAIT_MS = 90000, /* the default of --wait */
    BARRIER_WAIT_MS_MAX = 3600000,
    BARRIER_AWAITED_MAX = 100,
    BARRIER_IGNORED_MAX = 1000,
};

/* An offset for each partition. Later partitions have 0. */
struct barrier_ends {
    const int64_t *items;
    int32_t count;
};

struct barrier_groups {
    const struct str *items;
    int32_t count;
};

struct order_barrier {
    _Atomic uint32_t refs; /* private, like the arena */
    struct arena arena;
    enum barrier_phase phase;
    int64_t change;   /* the index of the command that began the change */
    int64_t index;    /* the same for the phase */
    int64_t since_ms; /* the wall time of that command */
    int32_t wait_ms;
    int32_t tries;                  /* the pauses so far */
    int64_t epochs;                 /* topic_sum_epochs() at the last pause */
    struct barrier_ends first_ends; /* at the rehearsal; stored with `ends` */
    struct barrier_ends ends;
    struct barrier_groups ignored; /* patterns that may end in "*" */
    struct barrier_groups awaited; /* sorted */
    struct str problem; /* another obstacle, or why it ended; null: none */
};

/* Copies all but the private fields. Gives a reference. */
struct order_barrier *barrier_new(const struct order_barrier *from);
/* barrier: NULL is accepted by all functions down to barrier_limit(). */
struct order_barrier *barrier_ref(struct order_barrier *barrier);
void barrier_unref(struct order_barrier *barrier);

static inline bool barrier_is_over(const struct order_barrier *barrier)
{
    return barrier == NULL || barrier->phase > BARRIER_DRAIN;
}

/* Whether lanes must let their batches wait. */
static inline bool barrier_pauses(const struct order_barrier *barrier)
{
    return barrier != NULL && (barrier->phase == BARRIER_PAUSE ||
                               barrier->phase == BARRIER_SWITCH);
}

static inline int64_t barrier_end(struct barrier_ends ends, int32_t partition)
{
    return partition < ends.count ? ends.items[partition] : 0;
}

/* Consumers get only the records below this offset. During the pause they get
 * nothing, because another broker may have applied the switch already. */
static inline int64_t barrier_limit(const struct order_barrier *barrier,
                                    int32_t partition)
{
    if (barrier_is_over(barrier) || barrier->phase == BARRIER_REHEARSE) {
        return INT64_MAX;
    }
    return barrier_pauses(barrier) ? 0 : barrier_end(barrier->ends, partition);
}

/* Whether the barrier may enter the phase, or stay in it with other notes. A
 * new leader may have stored records since the pause was confirmed.
 * epochs: topic_sum_epochs() now. */
bool barrier_may_enter(const struct order_barrier *barrier,
                       enum barrier_phase phase, int64_t epochs);
/* The barrier after such a move, by the command with this index. It borrows
 * from the old one. */
struct order_barrier barrier_enter(const struct order_barrier *barrier,
                                   enum barrier_phase phase, int64_t epochs,
                                   int64_t index);
/* Whether --ignore-group has named it. */
bool barrier_ignores(const struct order_barrier *barrier, struct str group_id);

/* "rehearse" */
const char *barrier_phase_name(enum barrier_phase phase);
MUST_USE bool barrier_phase_find(struct str name, enum barrier_phase *out);
/* "[120,7]", in the arena. */
struct str barrier_ends_text(struct barrier_ends ends, struct arena *arena);
/* group "billing", pipeline "totals" and 7 more; printable, in the arena. */
struct str barrier_groups_text(struct barrier_groups groups,
                               struct arena *arena);
/* The phase and whom it waits for, or how it has ended; likewise. */
struct str barrier_describe(const struct order_barrier *barrier,
                            struct arena *arena);
uint64_t barrier_fingerprint(const struct order_barrier *barrier);

#endif

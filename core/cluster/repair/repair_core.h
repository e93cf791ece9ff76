/* repair_core.h - which replica to ask for which damaged range, and what
 * follows from the answers.
 *
 * A *round* asks every other replica, in the order of their ids, for each range
 * that is still damaged. Its *verdict* is about the damage that remains. The
 * offsets are lost only if every replica has answered in that round. Rounds
 * repeat, with growing pauses, while there is damage and another replica.
 *
 * An operator's acceptance of a loss begins a new round, and takes effect only
 * at its end. So no offset is given up that a replica can still deliver. Pure.
 */
#ifndef REPAIR_REPAIR_CORE_H
#define REPAIR_REPAIR_CORE_H

#include "storage/files/damage_core.h"
#include "storage/files/epochs_core.h"

enum { REPAIR_PAUSE_MS_MIN = 50, REPAIR_PAUSE_MS_MAX = 10000 };

struct repair_verdict {
    enum repair_state {
        REPAIR_UNDER_WAY, /* no round has ended for this damage */
        REPAIR_WAITING,   /* for broker, which may have the records */
        REPAIR_BLOCKED,   /* this broker cannot store them */
        REPAIR_LOST,
    } state;
    int32_t broker;
    enum err err; /* why it waits or is blocked; ERR_NONE: the broker is down */
};

/* Another replica of the partition. */
struct repair_source {
    int32_t broker;
    bool can_answer;
};

/* The partition at the time of a call. */
struct repair_view {
    const struct damage_list *damage;
    const struct repair_source *sources;
    int32_t sources_count;
    int64_t start; /* of the log */
};

/* An operator gives up the offsets [from, to). Zero: none. */
struct repair_consent {
    int64_t from;
    int64_t to;
    bool is_forced; /* also if a replica does not answer */
};

struct repair_step {
    enum {
        REPAIR_FETCH, /* [from, to) from the source */
        REPAIR_SKIP,  /* makes [from, to) a gap */
        REPAIR_TRIM,  /* raises the start of the log to `to` */
        REPAIR_PAUSE, /* the round has ended; so has the consent */
    } kind;
    int32_t source;
    int64_t from;
    int64_t to;
    bool is_last_resort; /* see struct log_repair */
    int64_t pause_ms;    /* -1: until repair_core_wake() */
    bool must_log;       /* the verdict is new and has lasted */
};

/* Zero is valid. The caller may read the first two members. */
struct repair_core {
    struct repair_verdict verdict;
    int64_t found_count; /* of damaged ranges so far */

    struct damage_list known; /* when the round began */
    enum { ROUND_NONE, ROUND_FETCH, ROUND_LAST_RESORT, ROUND_ACCEPT } phase;
    struct repair_verdict outcome; /* of this round, so far */
    struct repair_consent consent;
    struct repair_verdict logged;
    int64_t source; /* the replicas with lower ids were asked */
    int64_t cursor; /* the source was asked for the offsets below it */
    int64_t pause_ms;
    bool needs_last_resort;
};

void repair_core_fini(struct repair_core *core);
/* The next step; after a pause it begins a round. */
struct repair_step repair_core_next(struct repair_core *core,
                                    const struct repair_view *view);
/* The last step has ended. err: as log_repair.done() gives it, unless
 * is_of_source: then the source did not answer or has refused. */
void repair_core_end_step(struct repair_core *core, enum err err,
                          bool is_of_source);
/* Something has changed: the pauses begin short again. */
void repair_core_wake(struct repair_core *core);
/* Call it between two steps. */
void repair_core_accept(struct repair_core *core,
                        struct repair_consent consent);
/* The verdict for a range of the present damage. */
struct repair_verdict repair_core_verdict(const struct repair_core *core,
                                          const struct log_damage *range);

/* One of two logs that are compared. */
struct repair_history {
    const struct epochs *epochs;
    int64_t end;
    int64_t guessed_end; /* see log_guessed_end() */
};

/* The offset below which the source has the same records as the damaged log,
 * from `from` on. Two logs with a leader epoch in common are equal up to the
 * earlier of its two ends, committed or not. If a log has lost its epochs, or
 * has guessed that end, only the source's committed records count.
 * Errors: ERR_OFFSET_NOT_AVAILABLE (the source cannot tell yet), ERR_CORRUPT
 * (it has committed records of another history at `from`). */
MUST_USE enum err repair_core_shared_end(struct repair_history damaged,
                                         struct repair_history source,
                                         int64_t committed, int64_t from,
                                         int64_t *out);

#endif

/* mirror_status.h - the status of each mirrored topic, as this broker knows it.
 * It feeds SQL, `mirror status`, problems and metrics. Control loop. */
#ifndef WORKERS_MIRROR_STATUS_H
#define WORKERS_MIRROR_STATUS_H

#include "server/workers/mirror_fault.h"

/* A format; it takes the names of the mirror and the topic. */
#define MIRROR_STOP_REMEDY                                                     \
    "keep the copy with `tidemark mirror promote %s %s --force`, or delete "   \
    "the topic here to copy it anew"

enum { MIRROR_TOPICS_A_TURN = 200 };

struct workers;

enum mirror_status_state {
    MIRROR_IS_WAITING,
    MIRROR_IS_COPYING,
    MIRROR_IS_STOPPED,
    MIRROR_IS_PROMOTED,
    MIRROR_STATUS_STATES,
};

extern const char *const mirror_status_names[MIRROR_STATUS_STATES];

struct mirror_status {
    struct str mirror;
    struct str topic; /* null: the mirror has no topic yet */
    bool has_copy;
    enum mirror_status_state state;
    const struct mirror_fault *problem; /* NULL: none */
    const struct mirror_fault *warnings;
    int64_t lag; /* these three are the last known ones; -1: unknown */
    int64_t offsets;
    int64_t seen_at_ms;
    struct mirror_status *next;
};

/* Begins a walk, which may take many turns. It ends with the arena. */
struct mirror_walk *mirror_status_walk(struct workers *workers,
                                       struct arena *arena);
/* In no order; in the walk's arena, with its texts. NULL: there is no more. */
struct mirror_status *mirror_status_next(struct mirror_walk *walk);
/* The row of live.mirrors and of `mirror status --json`. */
struct json mirror_status_begin_row(const struct mirror_status *it, FILE *out);

#endif

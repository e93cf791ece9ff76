/* mirror_view.h - this broker's view of each mirrored topic. It feeds SQL,
 * `mirror status`, problems and metrics. Control loop. */
#ifndef WORKERS_MIRROR_VIEW_H
#define WORKERS_MIRROR_VIEW_H

#include "base/jsonwrite.h"
#include "metadata/model/mirror_core.h"
#include "server/workers/workers.h"

/* Only the controller knows the lag. On another broker, a sound copy is waiting
 * without a problem. A merged row that is still like that gets this problem. */
#define MIRROR_UNREPORTED                                                      \
    "the controller has not reported on it; if this lasts, check that all "    \
    "brokers have the same setting `mirrors`"

#define MIRROR_WAITING MIRROR_NONE /* as the state of a view */

struct mirror_view {
    struct str mirror;
    struct str topic; /* null: the mirror has no topic yet */
    bool has_copy;
    enum mirror_state state;
    struct str problem; /* "text; remedy"; null: none */
    int64_t lag;        /* these three are of the last round; -1: unknown */
    int64_t offsets;
    int64_t seen_at_ms;
    int64_t since_ms; /* for mirror_problems.c */
    struct mirror_view *next;
};

/* A list in no order. It is in the arena, with its texts. */
struct mirror_view *mirror_view_list(struct workers *workers,
                                     struct arena *arena);
const char *mirror_view_state_name(const struct mirror_view *view);
/* The row of live.mirrors and of `mirror status --json`. */
struct json mirror_view_begin_row(const struct mirror_view *view, FILE *out);
/* Why this broker runs no worker for the mirror; null: it runs one. */
struct str mirror_view_failure(struct workers *workers, struct str mirror,
                               struct arena *arena);

#endif

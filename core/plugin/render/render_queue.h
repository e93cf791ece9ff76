/* render_queue.h - the part of a scan that only a queue needs: it wants only
 * some offsets, and gets a verdict about each, from its router if it has one.
 *
 * If a topic's codec or mask fails for a record, the verdict is ROUTED_FAILED.
 * A view's on_error can stop there instead, but skips only its own failures. */
#ifndef RENDER_RENDER_QUEUE_H
#define RENDER_RENDER_QUEUE_H

#include "plugin/attach/runner.h"
#include "plugin/render/render_filter.h"
#include "plugin/render/routed_core.h"

struct render_queue {
    struct queue_ranges wanted; /* not empty */
    bool may_have_failed;       /* as in struct router_batch */
    enum render_form form;
    struct runner *router; /* NULL: none */
    struct str group;
    struct arena *arena;
    struct routed_list found; /* each scan adds items, but leaves the end */
};

/* The lowest wanted offset from this one on; INT64_MAX: there is none. */
int64_t render_queue_next(const struct render_queue *queue, int64_t offset);
/* Behind the last wanted offset. */
int64_t render_queue_end(const struct render_queue *queue);
/* How many offsets of the batch are wanted. */
int64_t render_queue_count(const struct render_queue *queue,
                           const struct batch_header *header);
/* Appends a copy of the item to `found`. */
void render_queue_add(struct render_queue *queue, struct routed item);
/* On a view thread. Adds the verdicts about a filtered batch. If the router
 * halts, the batch ends there. */
void render_queue_take(struct render_queue *queue,
                       const struct render_filter *filter,
                       struct render_filtered *filtered, int64_t now_ms);

#endif

/* render.h - turns stored batches into the batches that a consumer gets:
 * decode() of the codec of each batch's leader epoch, then on_fetch(). Markers
 * pass unchanged.
 *
 * It renders from the start of a range, and stops early at a limit of bytes,
 * memory or time; for a slow hook, even inside a batch. The consumer's next
 * fetch continues there. It also stops before a record that a plugin fails for,
 * and the consumer waits there. */
#ifndef ROUTE_RENDER_H
#define ROUTE_RENDER_H

#include "storage/producer/aborted_core.h"
#include "plugin/attach/plugin_set.h"
#include "storage/log/log.h"

/* A fetch of masked dead letters by `dlq replay`: see replay_core.h. */
struct render_replay {
    struct str mask; /* the plugin to name; null: this is another fetch */
    bool may_read_stored;
    bool is_covered;
    bool shows_unreadable; /* to `dlq show`: letters that no mask can read */
};

struct render {
    struct plugin_set *plugins; /* fits the topic; borrowed */
    struct plugin_context context;
    int32_t partition;
    const struct log_range *range; /* pinned, not empty */
    int64_t first_offset;          /* that the reader wants */
    /* Borrowed and sorted: transactions whose records the reader will skip.
     * Plugins do not see these, and the reader gets placeholders. */
    struct aborted_list aborted;
    struct render_replay replay;
    uint32_t max_bytes;
    bool whole_first;    /* the first batch may exceed max_bytes */
    bool is_for_mirror;  /* it gets only whole batches */
    int64_t now_ms;      /* monotonic */
    struct arena *arena; /* for the result; it has a budget */
    /* Out. */
    enum err err;       /* the first batch cannot be read */
    struct str batches; /* may be empty */
    int64_t end_offset; /* behind the last of them */
    bool is_masked;     /* for a mirror: on_fetch() has changed a record */
    /* A plugin that was disabled or not loaded; null: none. From the set. */
    struct str absent;
};

/* Any thread. False once only the last quarter of the budget is free: consumers
 * that are slow to take their answers must leave room for other requests. */
bool render_has_memory(struct budget *budget);
/* On a plugin thread. Renders nothing unless render_has_memory().
 * Errors (in render->err): ERR_DAMAGED, ERR_DISK, ERR_POLICY_VIOLATION (a
 * plugin is absent, or fails for the first record). */
void render_run(struct render *render);

#endif

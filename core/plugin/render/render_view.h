/* render_view.h - scans stored batches for the reader of a view.
 *
 * A record passes the source's decode() and on_fetch(), then `where`, the
 * view's serializers and `select`. A record that any of them fails for is never
 * shown. The source's markers, aborted batches and emptied batches are left
 * out.
 *
 * A topic may stand in for the view. The same batches are left out, and the
 * others pass the topic's plugins by the rules of render.h.
 *
 * A scan starts at the beginning of a range, and stops early at a limit of
 * bytes, memory or time, or at a record that it cannot decide about. */
#ifndef ROUTE_RENDER_VIEW_H
#define ROUTE_RENDER_VIEW_H

#include "storage/producer/aborted_core.h"
#include "plugin/attach/plugin_manager.h"
#include "storage/log/log.h"
#include "plugin/render/render_queue.h"

struct image;

enum { RENDER_VIEW_TRIES = 3 }; /* for a record that overruns */

struct render_view {
    const struct topic *view;          /* a topic, or a readable view */
    struct plugin_set *plugins;        /* they fit the view; NULL: none */
    struct plugin_set *source_plugins; /* likewise for its source */
    struct plugin_errors *errors;      /* gets the failures of `select` */
    struct plugin_context reader;      /* its topic is not used */
    struct render_queue *queue;        /* NULL: the reader is a consumer */
    int32_t partition;
    const struct log_range *range; /* pinned, not empty */
    struct aborted_list aborted;   /* borrowed and sorted; may be empty */
    int64_t first_offset;          /* earlier records are left out */
    bool is_last_try;              /* an overrun at first_offset is a failure */
    /* A disabled plugin or an overrun halts it, whatever on_fetch_error says:
     * for views, queues, pipelines and SQL. */
    bool waits_for_plugins;
    bool needs_values; /* a withheld value halts it too: for pipelines */
    bool takes_zstd;   /* otherwise such batches are decompressed */
    uint32_t max_bytes;
    bool whole_first;    /* the first batch may exceed max_bytes */
    bool takes_range;    /* the caller can send the start of the range itself */
    int64_t now_ms;      /* monotonic */
    struct arena *arena; /* for the result; it has a budget */
    /* Out. The offsets are 0 if there is no such record or batch. */
    enum err err;         /* of the batch behind the scanned ones */
    enum chain_halt halt; /* of the record at scanned_end */
    bool is_full;         /* the next batch does not fit, or is not wanted */
    uint32_t bytes;       /* of the batches that the reader gets */
    const char *batches;  /* NULL: none, or they are the start of the range */
    int64_t scanned_end;  /* it has decided about all records below it */
    int32_t leader_epoch; /* of the last of them */
    int64_t sent_end;     /* behind the last of the batches */
    int64_t shown_end;    /* behind the last record in them */
    int32_t shown_count;
    size_t scanned_bytes; /* as they are stored */
};

/* log_read() of at least one batch, on the same threads. With `aborted`, it
 * stops at the last stable offset, and fills and sorts that list. */
MUST_USE enum err render_view_pin(struct log *log, int64_t offset,
                                  uint32_t max_bytes, struct log_range *out,
                                  struct aborted_list *aborted);
/* Any loop. Sets the plugins and `errors` for render->view. False: they are
 * being loaded, or memory is short. render_view_release() always follows. */
MUST_USE bool render_view_prepare(struct render_view *render,
                                  const struct image *image,
                                  const struct plugin_manager *manager,
                                  const struct topic *source);
void render_view_release(const struct render_view *render);
/* Whether the batch is a marker, aborted or emptied. */
bool render_view_leaves_out(const struct batch_header *header,
                            const struct aborted_list *aborted);

/* On a view thread (io/loop/view_work.h). Adds to the view's counters. It needs
 * no Lua state if neither the view nor its source has plugins.
 * Errors (in render->err): ERR_DAMAGED, ERR_DISK. */
void render_view_run(struct render_view *render);

#endif

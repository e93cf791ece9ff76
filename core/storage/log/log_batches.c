/* log_batches.c - the batches for an upload: their end, and a verified walk. */
#include "storage/log/log_piece.h"

#include "storage/log/log_txn.h"

/* A full follower commits the rest of a segment only after it has got room. */
int64_t log_upload_end(const struct log *log)
{
    int64_t safe_end = MIN(log_stable_end(log), log_flushed_end(log));

    return MAX(log_segment_base(log, safe_end),
               MIN(MIN(safe_end, log->stalled_end), log->local_expired_end));
}

static enum err log_batches_damaged(int64_t offset, struct why *why)
{
    return why_set(why, ERR_DAMAGED, "this copy is damaged behind offset %lld",
                   (long long)offset - 1);
}

/* *next: behind the batches so far; INT64_MAX ends the walk. */
static enum err log_batches_in(struct log_walk *walk,
                               struct log_batches *batches, int64_t *next,
                               struct why *why)
{
    const struct batch_header *h = &walk->batch.header;

    while (*next < batches->to) {
        enum err err = log_walk_next(walk);
        const uint8_t *batch;

        if (err == ERR_NOT_FOUND) {
            return ERR_NONE;
        }
        if (walk->low <= *next) {
            continue;
        }
        if (err || log_damage_in(walk->log, *next, walk->low, NULL)) {
            return log_batches_damaged(*next, why);
        }
        err = log_walk_take(walk, &batch, why);
        if (err) {
            return err;
        }
        *next =
            batches->each(batches, h, batch,
                          &(struct log_range){.fd = walk->handle->file->fd,
                                              .position = walk->batch.position,
                                              .bytes = (uint32_t)h->bytes,
                                              .end_offset = walk->low,
                                              .pin = walk->handle})
                ? walk->low
                : INT64_MAX;
    }
    return ERR_NONE;
}

enum err log_walk_batches(struct log *log, struct log_batches *batches,
                          struct why *why)
{
    struct view_mark visible;
    struct view_list *list = view_take_at(&log->view, &visible);
    int64_t next = batches->from;
    enum err err = ERR_NONE;

    if (list == NULL || list->segments[0]->base > next) {
        view_list_unref(list);
        return why_set(why, ERR_NOT_FOUND, "this copy lacks offset %lld",
                       (long long)next);
    }
    for (uint32_t at = view_list_floor(list, next);
         !err && next < batches->to && at < list->count &&
         list->segments[at]->base < batches->to;
         at++) {
        struct log_walk walk = {.log = log,
                                .segment = list->segments[at],
                                .high = log_high(list, at, visible)};
        uint64_t limit = 0;

        batches->segment_ms =
            log_segment_time(log, walk.segment, env_wall_ms(log->env));
        err = log_limit(log, list, at, visible, &limit);
        err = err ? why_set(why, err, "%s", err_text(err))
                  : log_walk_open(&walk, next, limit, why);
        err = err ? err : log_batches_in(&walk, batches, &next, why);
        log_walk_close(&walk);
    }
    view_list_unref(list);
    return !err && next < batches->to &&
                   log_damage_in(log, next, batches->to, NULL)
               ? log_batches_damaged(next, why)
               : err;
}

void log_range_pin(const struct log_range *range)
{
    struct lazy_handle *handle = range->pin;

    (void)atomic_fetch_add_explicit(&handle->refs, 1, memory_order_relaxed);
}

/* fetch_load.c - takes the range of one partition from its log: on the loop if
 * the bytes are cached, and otherwise on a reader thread.
 *
 * A Fetch has one such read at a time, so consumers share the disk evenly. */
#include "server/api/fetch_private.h"

#include "plugin/render/render_view.h"
#include "storage/log/log_headers.h"
#include "storage/log/log_txn.h"

/* After so long, an answer leaves the other cold partitions to the next Fetch.
 * Otherwise many consumers on a slow disk would all run into their timeouts. */
enum { FETCH_LOAD_MS = 1000 };

/* Ends the range before the first batch that reaches beyond the limit. */
static enum err fetch_load_cut(struct log_range *range, int64_t limit)
{
    struct log_headers walk;
    struct batch_header h;
    uint32_t bytes = 0;
    enum err err;

    log_headers_init(&walk, range);
    while ((err = log_headers_next(&walk, &h)) == ERR_NONE &&
           h.base_offset < limit) {
        bytes = walk.next;
        range->end_offset = batch_last_offset(&h) + 1;
    }
    range->bytes = bytes;
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

static void fetch_load_run(struct log_job *job)
{
    struct fetch *f = container_of(job, struct fetch, load.job);
    struct fetch_item *item = &f->items[f->next_item];
    struct fetch_want want = f->load.want;
    int64_t local_start = log_local_start(job->log);
    enum err err;

    if (item->scan != NULL) {
        err =
            render_view_pin(job->log, want.offset, want.max_bytes, &item->range,
                            f->load.is_stable ? &item->aborted : NULL);
    } else if (f->load.is_stable) {
        err = log_read_stable(job->log, want.offset, want.max_bytes,
                              want.whole_first, &item->range, &item->aborted);
    } else {
        err = log_read(job->log, want.offset, want.max_bytes, want.whole_first,
                       &item->range);
    }
    f->load.gap_end =
        !err && item->range.bytes == 0 && log_reads_store(job->log, want.offset)
            ? MIN(local_start, f->load.limit)
            : 0;
    if (!err && f->load.limit != INT64_MAX) {
        err = fetch_load_cut(&item->range, f->load.limit);
    }
    if (!err && item->scan == NULL && f->load.is_stable) {
        err = fetch_aborted_order(item);
    }
    if (err || item->range.bytes == 0) {
        fetch_read_drop(item);
    }
    f->load.err = err == ERR_LOADING ? ERR_NONE : err;
}

static void fetch_load_done(struct log_job *job)
{
    struct fetch *f = container_of(job, struct fetch, load.job);

    f->load.is_ready = true;
    flow_resume(&f->r->flow, ERR_NONE);
}

void fetch_load_discard(struct fetch *f)
{
    if (f->load.is_ready) {
        f->load.is_ready = false;
        fetch_read_drop(&f->items[f->next_item]);
    }
}

/* Whether the answer should leave without more cold partitions. While memory is
 * over its limit, the loop's other requests wait for this one. */
static bool fetch_load_is_over(struct fetch *f)
{
    int64_t now_ms = env_now_ms(fetch_env(f));

    if (f->load.until_ms == 0) {
        f->load.until_ms = now_ms + FETCH_LOAD_MS;
    }
    return f->is_gone ||
           (f->read_bytes >= MAX(fetch_limit(f, f->body.min_bytes), 1U) &&
            (now_ms >= f->load.until_ms ||
             budget_is_over(f->r->arena->budget)));
}

bool fetch_load(struct fetch_item *item, struct fetch_want want, enum err *err)
{
    struct fetch *f = item->fetch;
    struct fetch_load *load = &f->load;
    struct log *log = replica_log(item->replica);
    int32_t epoch = replica_leader_epoch(item->replica);

    /* During the wait, the topic may have been replaced, cut or altered. */
    if (load->is_ready && load->job.log == log && load->leader_epoch == epoch &&
        load->is_stable == fetch_is_stable(item) &&
        load->limit == item->limit) {
        load->is_ready = false;
        *err = load->err;
        return true;
    }
    fetch_load_discard(f);
    load->gap_end = 0;
    if (want.offset >= item->limit) {
        *err = ERR_NONE;
        return true;
    }
    load->limit = item->limit;
    load->job.log = log;
    load->job.run = fetch_load_run;
    load->job.done = fetch_load_done;
    load->want = want;
    load->leader_epoch = epoch;
    load->is_stable = fetch_is_stable(item);
    if (log_job_try(&load->job)) {
        *err = load->err;
        return true;
    }
    fetch_read_drop(item);
    load->gap_end = 0;
    *err = ERR_NONE;
    if (item->scan == NULL && fetch_load_is_over(f)) {
        return true;
    }
    f->has_waited = true;
    log_job_submit(&load->job);
    return false;
}

/* flush_wal.c - a log's side of the write-ahead log (storage/wal/wal.h).
 *
 * Only plain appends go there. A new segment, folder or leader epoch needs a
 * direct sync. Appends behind it wait until it has ended, and then go to the
 * write-ahead log. Otherwise a busy log would sync directly for ever.
 *
 * Invariants:
 * 1. All bytes below wal.added are synced, or in records without a gap.
 * 2. While flushed is above synced, the write-ahead log holds this log.
 * 3. Records become obsolete only after a stored point has their high
 *    watermark, unless the log is removed or space or descriptors are lacking.
 */
#include "storage/log/flush_private.h"

#include "base/mem.h"
#include "io/loop/cached.h"

static const struct view_mark flush_no_mark = {.offset = -1};

static struct flush *flush_of(struct wal_member *member)
{
    return container_of(member, struct flush, wal.member);
}

static void flush_wal_syncing(struct wal_member *member)
{
    struct flush_wal *wal = &flush_of(member)->wal;

    wal->syncing = wal->added;
}

static void flush_wal_ended(struct wal_member *member)
{
    struct flush *flush = flush_of(member);

    if (!flush->broken && flush->wal.syncing.offset > flush->flushed.offset) {
        flush->flushed = flush->wal.syncing;
        flush->calls->advanced(flush->arg);
    }
}

static void flush_wal_refused(struct wal_member *member)
{
    struct flush *flush = flush_of(member);

    flush->wal.added = flush->wal.syncing = flush_no_mark;
    flush_direct(flush);
}

static void flush_wal_end_checkpoint(struct flush_wal *wal)
{
    wal->checkpoint_end = -1;
    wal_checkpointed(&wal->member);
}

static void flush_wal_checkpoint(struct wal_member *member)
{
    struct flush *flush = flush_of(member);

    flush->wal.checkpoint_end = flush->wal.added_end;
    if (flush->synced.offset < flush->wal.added_end) {
        flush_direct(flush);
    } else if (flush->stored.offset < flush->wal.added_end) {
        flush_point_now(flush);
    } else {
        flush_wal_end_checkpoint(&flush->wal);
    }
}

static enum err flush_wal_sync_now(struct wal_member *member, struct why *why)
{
    struct flush *flush = flush_of(member);
    struct segment *segment = flush->wal.segment;

    return segment == NULL ? ERR_NONE : flush_sync_segment(flush, segment, why);
}

/* The file of the active segment may be closed again, once it is synced. */
static void flush_wal_unreserve(struct flush_wal *wal)
{
    if (wal->segment != NULL) {
        wal_segment_synced(&wal->member);
        segment_unref(wal->segment);
        wal->segment = NULL;
        open_files_unreserve();
    }
}

static void flush_wal_reset(struct flush_wal *wal)
{
    flush_wal_unreserve(wal);
    wal->added = wal->syncing = flush_no_mark;
    wal->added_end = wal->checkpoint_end = wal->offered_end = -1;
}

static void flush_wal_released(struct wal_member *member)
{
    struct flush *flush = flush_of(member);

    flush_wal_reset(&flush->wal);
    if (flush->synced.offset < flush->flushed.offset) {
        flush_direct(flush); /* after sync_now(): the point must follow */
    }
    flush_tell_idle(flush);
}

void flush_wal_init(struct flush *flush, const struct flush_options *options)
{
    static const struct wal_calls calls = {.syncing = flush_wal_syncing,
                                           .synced = flush_wal_ended,
                                           .refused = flush_wal_refused,
                                           .checkpoint = flush_wal_checkpoint,
                                           .sync_now = flush_wal_sync_now,
                                           .released = flush_wal_released};
    const char *slash = strrchr(options->folder, '/');

    flush->wal.member = (struct wal_member){
        .wal = options->wal,
        .calls = &calls,
        .name = str_of(slash == NULL ? options->folder : slash + 1),
        .topic_id = options->topic_id};
    wal_member_init(&flush->wal.member);
    flush_wal_reset(&flush->wal);
}

void flush_wal_abandon(struct flush *flush)
{
    wal_member_abandon(&flush->wal.member);
    flush_wal_reset(&flush->wal);
}

static bool flush_has_indexes(const struct flush_item *items, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (items[i].indexes) {
            return true;
        }
    }
    return false;
}

/* Whether the next direct sync has more to store than batches. */
static bool flush_waits_with_files(const struct flush *flush)
{
    return flush->bars_wal || flush->folder_dirty || flush->files != NULL ||
           flush_has_indexes(flush->items, flush->item_count);
}

static bool flush_runs_with_files(const struct flush *flush)
{
    const struct flush_job *job = &flush->job;

    return flush->busy && (job->bars_wal || job->folder || job->files != NULL ||
                           flush_has_indexes(job->items, job->item_count));
}

bool flush_wal_has_all(const struct flush *flush)
{
    return flush->wal.added.offset == flush->written.offset &&
           !flush_waits_with_files(flush);
}

static void flush_wal_add(struct flush *flush,
                          const struct small_files_point *at,
                          const struct iovec *batches, int count)
{
    struct wal_point point = {.offset = at->offset,
                              .base = at->base,
                              .position = at->position,
                              .first_timestamp = at->first_timestamp,
                              .created_ms = at->created_ms,
                              .visible = at->visible,
                              .epochs_crc = at->epochs_crc};

    wal_add(&flush->wal.member, &point, batches, count);
    flush->wal.visible = point.visible;
}

/* All bytes below it are flushed, or in records. */
static struct view_mark flush_wal_covered(const struct flush *flush)
{
    return flush->wal.added.offset > flush->flushed.offset ? flush->wal.added
                                                           : flush->flushed;
}

/* Whether the write-ahead log takes all bytes behind the covered ones. */
static bool flush_wal_takes_rest(struct flush *flush)
{
    return flush->wal.member.wal != NULL && !flush->broken &&
           flush->written.base == flush->synced.base &&
           !flush_waits_with_files(flush) && !flush_runs_with_files(flush) &&
           wal_takes(&flush->wal.member, flush->written.position -
                                             flush_wal_covered(flush).position);
}

/* The segment of the last write, which no sync has captured yet. */
static struct segment *flush_last_segment(const struct flush *flush)
{
    return flush->items[flush->item_count - 1].segment;
}

/* Adds these bytes, unless the segment's file cannot stay open. */
static void flush_wal_add_rest(struct flush *flush, const struct iovec *batches,
                               int count)
{
    struct flush_wal *wal = &flush->wal;
    struct small_files_point point;

    if (wal->segment == NULL) {
        if (!open_files_reserve()) {
            return;
        }
        wal->segment = flush_last_segment(flush);
        segment_ref(wal->segment);
    }
    wal->added = flush->written;
    wal->added_end = wal->added.offset;
    point = flush_point_at(flush, wal->added);
    flush_wal_add(flush, &point, batches, count);
}

void flush_offer(struct flush *flush, int64_t from, const struct iovec *batches,
                 int count)
{
    flush->wal.offered_end = flush->written.offset;
    if (from == flush_wal_covered(flush).offset &&
        flush_wal_takes_rest(flush)) {
        flush_wal_add_rest(flush, batches, count);
    }
}

/* Reads batches that were just written, if they are still cached. They are
 * checked, because the kernel may replace pages whose write has failed. */
static bool flush_read_back(struct segment *segment, uint64_t position,
                            struct iovec into)
{
    struct lazy_handle *handle = NULL;
    struct batch_header batch = {0};
    enum err err = segment_take(segment, &handle, NULL);

    if (!err) {
        cached_begin_unlimited();
        err = file_read_whole(handle->file, position, into.iov_base,
                              into.iov_len, NULL);
        (void)cached_end();
    }
    lazy_handle_unref(handle);
    for (size_t at = 0; !err && at < into.iov_len; at += (size_t)batch.bytes) {
        err =
            batch_parse((char *)into.iov_base + at, into.iov_len - at, &batch);
    }
    return !err;
}

/* Offers the appends again that have waited behind a direct sync. */
static void flush_offer_waiting(struct flush *flush)
{
    struct view_mark from = flush_wal_covered(flush);
    struct iovec batches = {.iov_len = flush->written.position - from.position};

    if (flush->closing || flush->wal.offered_end != flush->written.offset ||
        from.offset == flush->written.offset || !flush_wal_takes_rest(flush)) {
        return;
    }
    batches.iov_base = mem_alloc(batches.iov_len);
    if (flush_read_back(flush_last_segment(flush), from.position, batches)) {
        flush_wal_add_rest(flush, &batches, 1);
    }
    mem_free(batches.iov_base);
}

void flush_wal_shown(struct flush *flush, int64_t visible)
{
    if (flush->synced.offset < flush->flushed.offset &&
        flush->wal.visible < visible) {
        flush_start_timer(flush);
    }
}

void flush_wal_add_visible(struct flush *flush)
{
    struct small_files_point point;

    if (flush->broken || flush->closing ||
        flush->synced.offset >= flush->flushed.offset) {
        return;
    }
    point = flush_point_at(flush, flush->flushed);
    if (point.visible <= flush->wal.visible) {
        return;
    }
    if (wal_takes(&flush->wal.member, 0)) {
        flush_wal_add(flush, &point, NULL, 0);
    } else {
        flush_direct(flush);
    }
}

void flush_wal_count(struct flush *flush, int change)
{
    if (flush->wal.member.wal != NULL) {
        wal_count_direct(flush->wal.member.wal, change);
    }
}

bool flush_wal_must_leave(const struct flush *flush)
{
    return !flush->closing && wal_holds(&flush->wal.member) &&
           flush_has_indexes(flush->job.items, flush->job.item_count);
}

void flush_wal_synced(struct flush *flush)
{
    struct flush_wal *wal = &flush->wal;

    if (wal->checkpoint_end >= 0 &&
        flush->synced.offset >= wal->checkpoint_end) {
        flush->point_due = true;
    }
    if (flush->synced.offset >= wal->added_end) {
        flush_wal_unreserve(wal);
        /* Compaction or a repair may replace a closed segment. */
        if (flush->job.leaves_wal) {
            wal_forget(&wal->member);
        }
    }
    flush_offer_waiting(flush);
}

/* The checkpoint must not wait for space: a removal, which would free some, may
 * wait for the checkpoint. The job has usually synced the segments already. */
void flush_wal_delayed(struct flush *flush)
{
    struct flush_wal *wal = &flush->wal;

    if (wal->checkpoint_end >= 0 &&
        flush_wal_sync_now(&wal->member, NULL) == ERR_NONE) {
        flush_wal_end_checkpoint(wal);
    }
}

void flush_wal_stored(struct flush *flush)
{
    struct flush_wal *wal = &flush->wal;

    if (wal->checkpoint_end >= 0 &&
        flush->point_job.point.offset >= wal->checkpoint_end &&
        flush->point_job.cuts == point_cuts(&flush->point)) {
        flush_wal_end_checkpoint(wal);
    }
}

static enum err flush_wal_store_now(struct flush *flush, struct why *why)
{
    struct small_files_point point = flush_point_at(flush, flush->synced);
    enum err err =
        point_store(&flush->point, point_cuts(&flush->point), &point, why);

    return file_err_passes(err) ? ERR_NONE : err;
}

enum err flush_wal_forget(struct flush *flush, bool keeps_visible,
                          struct why *why)
{
    struct flush_wal *wal = &flush->wal;
    enum err err = flush_wal_sync_now(&wal->member, why);

    if (!err && wal->added.offset > flush->flushed.offset) {
        flush->flushed = wal->added;
    }
    if (!err) {
        flush->synced = flush->flushed;
    }
    if (!err && keeps_visible && flush->stored.offset < wal->added_end) {
        err = flush_wal_store_now(flush, why);
    }
    if (err) {
        wal_fail(wal->member.wal, why);
        return err;
    }
    flush_wal_reset(wal);
    return wal_forget_now(&wal->member, why);
}

bool flush_leave_wal(struct flush *flush, bool is_removed)
{
    struct wal_member *member = &flush->wal.member;
    struct why why;

    if (!wal_holds(member)) {
        return true;
    }
    /* Only a broken log has unsynced bytes here. */
    if (!is_removed && flush_wal_sync_now(member, &why) != ERR_NONE) {
        wal_fail(member->wal, &why);
    } else {
        wal_forget(member);
    }
    return false;
}

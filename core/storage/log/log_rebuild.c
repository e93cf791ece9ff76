/* log_rebuild.c - one segment at a start, or where a truncation cuts it: its
 * indexes, its batches, and what is to be done about those that are bad. */
#include "storage/log/log_rebuild.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "storage/files/names.h"
#include "storage/files/scan.h"
#include "storage/log/segment_aborts.h"
#include <stdio.h>

/* The scan of one segment. */
struct log_rebuild_pass {
    struct log_rebuild *r;
    struct segment *segment;
    const struct recover_segment *found;
    const struct recover_plan *plan;
    struct scan scan;
    struct scan_batch batch; /* that was read */
    bool first;              /* it is the one of the index's last entry */
};

enum { LOG_REBUILD_CHUNK_BYTES = 1 << 20, LOG_REBUILD_CUTS_MAX = 100000 };

enum err log_rebuild_full(struct log_rebuild *r, enum err err,
                          const struct why *why)
{
    char name[300];

    if (err != ERR_FULL) {
        return err;
    }
    trace(TRACE_WARN, "partition \"%s\" is opened all the same: %s",
          log_name(r->log, name), why->text);
    return ERR_NONE;
}

void log_rebuild_report(struct log_rebuild *r, const struct log_damage *damage,
                        const char *what)
{
    struct log_damage it = *damage;
    struct log_damage stored;

    /* An empty file may stand for a missing one. */
    if (it.position == 0 && it.cause == LOG_DAMAGE_SHORT && r->stored != NULL &&
        damage_find(r->stored, it.from, it.to, &stored)) {
        it.cause = stored.cause;
    }
    (void)log_damage_found(r->log, NULL, &it, what);
}

/* Reports bad bytes, and lets readers step over them. scan: that has found
 * them; NULL is accepted. */
static void log_rebuild_report_bytes(struct log_rebuild *r,
                                     struct segment *segment,
                                     const struct segment_damage *bytes,
                                     const struct scan *scan, const char *what)
{
    struct log_damage damage = segment_damage_range(segment, bytes);

    if (r->is_short && bytes->end_offset == r->batches_end) {
        damage.cause = LOG_DAMAGE_SHORT;
    }
    what = log_damage_explain(r->log, scan, &damage, what);
    (void)segment_add_damage(segment, bytes);
    log_rebuild_report(r, &damage, what);
}

void log_cut_path(const struct log *log, int64_t base,
                  char path[NAMES_PATH_BYTES])
{
    char suffix[32];

    names_path(path, log->folder, base, NAMES_CUT);
    for (int i = 1;
         disk_exists(log->env->disk, path) && i < LOG_REBUILD_CUTS_MAX; i++) {
        (void)snprintf(suffix, sizeof(suffix), ".%d" NAMES_CUT, i);
        names_path(path, log->folder, base, suffix);
    }
}

/* Copies the bytes [position, end) of the segment to a file. */
static enum err log_rebuild_copy(struct segment *segment, uint64_t position,
                                 uint64_t end, const char *path, bool syncs,
                                 struct why *why)
{
    uint8_t *chunk = mem_alloc(LOG_REBUILD_CHUNK_BYTES);
    struct file *file = NULL;
    struct lazy_handle *handle = NULL;
    enum err err = segment_take(segment, &handle, why);

    if (!err) {
        err = file_open(segment->disk, path, FILE_WRITE, &file, why);
    }
    for (uint64_t at = position; !err && at < end;) {
        struct iovec part = {chunk, LOG_REBUILD_CHUNK_BYTES};

        part.iov_len = (size_t)MIN((uint64_t)part.iov_len, end - at);
        err = file_read_whole(handle->file, at, chunk, part.iov_len, why);
        if (!err) {
            err = file_write(file, at - position, &part, 1, why);
        }
        at += part.iov_len;
    }
    if (!err && syncs) {
        err = file_sync(file, why);
    }
    err = file_close_written(file, err, why);
    lazy_handle_unref(handle);
    mem_free(chunk);
    return err;
}

/* Copies the bytes from position on to a *.cut file, then cuts them off the
 * segment. The copy is synced first if the flushed point may have been lost. */
static enum err log_rebuild_cut_tail(struct log_rebuild *r,
                                     struct segment *segment, uint64_t position,
                                     uint64_t end, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    bool syncs = !r->defers_sync || (r->log->loaded.offset < 0 &&
                                     end - position > LOG_REBUILD_CHUNK_BYTES);
    enum err err;

    log_cut_path(r->log, segment->base, path);
    err = log_rebuild_copy(segment, position, end, path, syncs, why);
    if (err == ERR_FULL) {
        /* What was never acknowledged goes without a copy. */
        err = log_rebuild_full(r, err, why);
        err = err ? err : disk_remove(r->log->env->disk, path, why);
        err = err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    if (!err && syncs) {
        err = disk_sync_folder(r->log->env->disk, r->log->folder, why);
    } else if (!err) {
        r->log->cut_path = mem_dupz(path);
    }
    if (!err) {
        err = segment_truncate(segment, position, why);
    }
    r->report->cut_bytes += end - position;
    return err;
}

/* Whether nothing but zeros follows: segment_make_room() wrote them ahead of
 * the batches that did not come any more. Bytes that cannot be read are none.
 */
static bool log_rebuild_is_room(const struct log_rebuild *r,
                                struct segment *segment, uint64_t position,
                                uint64_t end)
{
    uint8_t *chunk = mem_alloc(LOG_REBUILD_CHUNK_BYTES);
    struct lazy_handle *handle = NULL;
    bool is_room = r->log->config.room_bytes > 0 &&
                   segment_take(segment, &handle, NULL) == ERR_NONE;

    for (uint64_t at = position; is_room && at < end;) {
        size_t bytes = (size_t)MIN(end - at, (uint64_t)LOG_REBUILD_CHUNK_BYTES);

        is_room =
            file_read_whole(handle->file, at, chunk, bytes, NULL) == ERR_NONE &&
            chunk[0] == 0 && memcmp(chunk, chunk + 1, bytes - 1) == 0;
        at += bytes;
    }
    lazy_handle_unref(handle);
    mem_free(chunk);
    return is_room;
}

void log_rebuild_end(struct log_rebuild *r)
{
    if (r->report->cut_from_offset < 0) {
        r->report->cut_from_offset = r->expected;
    }
    r->ended = true;
    r->changed = true;
}

/* Time entries that the offset index does not reach are made again. */
static enum err log_rebuild_times(struct segment *segment, struct why *why)
{
    uint32_t count = index_count(&segment->times);
    uint32_t keep = count;
    struct index_entry entry;

    while (keep > 0) {
        enum err err = index_get(&segment->times, keep - 1, &entry, why);

        if (err) {
            return err;
        }
        if (index_count(&segment->offsets) > 0 &&
            entry.value <= segment->offsets.last.key) {
            break;
        }
        keep--;
    }
    return keep == count ? ERR_NONE
                         : index_truncate(&segment->times, keep, why);
}

/* Whether the last time entry agrees with its batch, and is as late as the last
 * indexed batch, which has this time. */
static bool log_rebuild_times_right(struct segment *segment, struct scan *scan,
                                    int64_t time)
{
    struct index_entry entry = segment->times.last;
    struct segment_spot spot;
    struct scan_batch batch;

    if (index_count(&segment->times) == 0) {
        return time < 0;
    }
    if (entry.key <= time) {
        return entry.key == time;
    }
    if (segment_find(segment, entry.value, scan->end, &spot, NULL)) {
        return false;
    }
    scan->position = spot.position;
    return scan_next(scan, &batch, NULL) == ERR_NONE &&
           batch.header.max_timestamp == entry.key;
}

/* Whether the last entries of both indexes agree with their batches. */
static bool log_rebuild_points_right(struct log_rebuild *r,
                                     struct segment *segment)
{
    struct lazy_handle *handle = NULL;
    struct index_entry entry = segment->offsets.last;
    struct scan_batch batch;
    struct scan scan;
    bool is_right;
    enum err err = segment_take(segment, &handle, NULL);

    if (err) {
        return false;
    }
    log_scan_init(r->log, &scan, handle, (uint64_t)entry.value,
                  segment_bytes(segment));
    is_right =
        scan_next(&scan, &batch, NULL) == ERR_NONE &&
        batch_last_offset(&batch.header) == entry.key &&
        log_rebuild_times_right(segment, &scan, batch.header.max_timestamp);
    scan_fini(&scan);
    lazy_handle_unref(handle);
    return is_right;
}

static enum err log_rebuild_nothing(struct segment *segment, struct why *why)
{
    enum err err = index_load_checked(&segment->offsets, 0, why);

    if (!err) {
        err = index_load_checked(&segment->times, segment->base, why);
    }
    return err;
}

static enum err log_rebuild_check(struct log_rebuild *r,
                                  struct segment *segment, uint64_t sure,
                                  struct why *why)
{
    enum err err = index_load_checked(
        &segment->offsets, (int64_t)MIN(sure, segment_bytes(segment)), why);

    if (!err) {
        err = index_load_checked(&segment->times,
                                 segment->base + INT32_MAX + INT64_C(1), why);
    }
    err = err ? err : log_rebuild_times(segment, why);
    if (!err && index_count(&segment->offsets) > 0 &&
        !log_rebuild_points_right(r, segment)) {
        return log_rebuild_nothing(segment, why);
    }
    return err;
}

/* Before an index that the point says is sealed is changed: a crash half way
 * would leave one that is believed. */
static enum err log_rebuild_unseal(struct log_rebuild *r,
                                   const struct recover_plan *plan,
                                   struct why *why)
{
    struct small_files_point *point = &r->log->loaded;
    struct file *file = NULL;
    enum err err;

    if (!plan->holds_point || point->seal != SMALL_FILES_SEALED) {
        return ERR_NONE;
    }
    point->seal = SMALL_FILES_OPEN;
    err = small_files_save_point(r->log->env->disk, r->log->folder, &file,
                                 point, why);
    file_close(file);
    return err;
}

/* Loads the indexes of a segment that was sealed. Errors: ERR_CORRUPT: they
 * are not what they were. */
static enum err log_rebuild_trust(struct log_rebuild *r,
                                  struct segment *segment,
                                  const struct recover_plan *plan,
                                  struct why *why)
{
    struct disk *disk = r->log->env->disk;
    const struct small_files_point *loaded = &r->log->loaded;
    struct recover_point point = {loaded->offset, loaded->base,
                                  loaded->position};
    char path[NAMES_PATH_BYTES];
    char times[NAMES_PATH_BYTES];
    struct recover_tail tail;
    enum err err = index_load(&segment->offsets, why);

    err = err ? err : index_load(&segment->times, why);
    if (err) {
        return err;
    }
    names_path(path, r->log->folder, segment->base, NAMES_INDEX);
    names_path(times, r->log->folder, segment->base, NAMES_TIMES);
    tail = (struct recover_tail){.offsets = index_count(&segment->offsets),
                                 .last_offset = segment->offsets.last.key,
                                 .last_position =
                                     (uint64_t)segment->offsets.last.value,
                                 .times = index_count(&segment->times),
                                 .last_time_offset = segment->times.last.value};
    if ((plan->indexes != 0 && plan->indexes != segment_indexes_crc(segment)) ||
        (plan->holds_point && !recover_seal_holds(&point, &tail)) ||
        !recover_index_fits(segment_bytes(segment),
                            disk_exists(disk, path) && disk_exists(disk, times),
                            tail.offsets, tail.last_position)) {
        return why_set(why, ERR_CORRUPT, "\"%s\" is not of its segment", path);
    }
    return ERR_NONE;
}

enum err log_rebuild_indexes(struct log_rebuild *r, struct segment *segment,
                             struct recover_plan *plan, struct why *why)
{
    enum err err;

    if (plan->index == RECOVER_INDEX_TRUST) {
        err = log_rebuild_trust(r, segment, plan, why);
        if (err != ERR_CORRUPT) {
            return err;
        }
        plan->read = true;
        plan->index = RECOVER_INDEX_CHECK;
        if (!plan->holds_point) {
            trace(TRACE_WARN, "%s: it is made anew", why->text);
            plan->index = RECOVER_INDEX_REBUILD;
        }
    }
    err = log_rebuild_unseal(r, plan, why);
    if (err) {
        return err;
    }
    return plan->index == RECOVER_INDEX_CHECK
               ? log_rebuild_check(r, segment, plan->sure, why)
               : log_rebuild_nothing(segment, why);
}

/* A bad batch below the point: reports it and goes on behind it. */
static enum err log_rebuild_damage(struct log_rebuild_pass *pass,
                                   struct why *why)
{
    struct log_rebuild *r = pass->r;
    struct scan *scan = &pass->scan;
    uint64_t end = scan->end;
    struct segment_damage damage = {.position = scan->position,
                                    .offset = r->expected,
                                    .end_offset = r->batches_end};
    struct why what = *why;
    enum err err;

    scan->end = MIN(pass->plan->sure, end);
    err = scan_resync(scan, r->expected + 1, r->batches_end, why);
    damage.end_position = scan->position;
    if (!err) {
        err = scan_next(scan, &pass->batch, why);
        scan->position = damage.end_position;
    }
    if (!err) {
        damage.end_offset = pass->batch.header.base_offset;
    }
    if (damage.end_offset != INT64_MAX) {
        r->expected = MAX(r->expected, damage.end_offset);
        r->last_end = r->expected;
    }
    scan->end = end;
    log_rebuild_report_bytes(r, pass->segment, &damage, scan, what.text);
    segment_rewind(pass->segment, scan->position);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

void log_rebuild_last_epoch(struct log_rebuild *r)
{
    if (r->epoch.segment != NULL &&
        log_assign_epoch(r->log, r->epoch.epoch, r->epoch.offset)) {
        r->changed = true;
        r->epochs_changed = true;
    }
    r->epoch.segment = NULL;
}

/* A sound batch that says an epoch in which it cannot have been written. */
static void log_rebuild_wrong_epoch(struct log_rebuild *r,
                                    const struct log_rebuild_epoch *it)
{
    struct segment_damage damage = {.position = it->position,
                                    .end_position = it->end_position,
                                    .offset = it->offset,
                                    .end_offset = it->end_offset};
    char text[64];

    (void)snprintf(text, sizeof(text),
                   "its leader epoch is %d, between lower ones", it->epoch);
    log_rebuild_report_bytes(r, it->segment, &damage, NULL, text);
}

/* The epochs may be known from the batches only: takes one over when the next
 * batch bears it out. What a damaged batch says is never taken over, for all
 * that comes would seem too old. */
static void log_rebuild_note_epoch(struct log_rebuild_pass *pass)
{
    struct log_rebuild *r = pass->r;
    const struct batch_header *h = &pass->batch.header;
    struct log_rebuild_epoch it = {.segment = pass->segment,
                                   .position = pass->batch.position,
                                   .end_position = pass->scan.position,
                                   .offset = h->base_offset,
                                   .end_offset = batch_last_offset(h) + 1,
                                   .epoch = h->leader_epoch};

    if (it.epoch == -1 || r->defers_epochs) {
        return;
    }
    if (r->epoch.segment != NULL && it.epoch < r->epoch.epoch) {
        log_rebuild_wrong_epoch(r, &r->epoch);
        r->epoch.segment = NULL;
    }
    log_rebuild_last_epoch(r);
    switch (epochs_judge(&r->log->epochs, it.offset, it.epoch)) {
    case EPOCHS_FITS:
        break;
    case EPOCHS_NEW:
        r->epoch = it;
        break;
    case EPOCHS_WRONG:
    default:
        log_rebuild_wrong_epoch(r, &it);
        break;
    }
}

/* A good batch takes its offsets off the stored damage: somebody has put the
 * file back. In a compacted log the gaps around it go too. */
static void log_rebuild_disprove(const struct log_rebuild_pass *pass)
{
    struct log_rebuild *r = pass->r;
    const struct segment *segment = pass->segment;
    const struct batch_header *h = &pass->batch.header;
    struct log_damage range;

    if (r->stored == NULL ||
        !damage_find(r->stored, h->base_offset, r->expected, &range) ||
        range.cause == LOG_DAMAGE_OUTDATED ||
        (range.cause == LOG_DAMAGE_STALE &&
         range.position == pass->found->bytes)) {
        return;
    }
    (void)damage_remove(
        r->stored,
        r->is_compacted ? MAX(range.from, segment->base) : h->base_offset,
        r->is_compacted ? MIN(range.to, r->batches_end) : r->expected);
}

/* Notes one good batch: indexes it when it is behind the last entry. */
static enum err log_rebuild_good(struct log_rebuild_pass *pass, struct why *why)
{
    struct log_rebuild *r = pass->r;
    const struct batch_header *h = &pass->batch.header;
    enum err err = ERR_NONE;

    r->expected = batch_last_offset(h) + 1;
    r->last_end = r->expected;
    r->has_markers = r->has_markers || (h->attributes & BATCH_CONTROL) != 0;
    log_rebuild_note_epoch(pass);
    log_rebuild_disprove(pass);
    if (pass->first) {
        segment_skip(pass->segment, h);
    } else {
        err = segment_note(pass->segment, h,
                           r->log->config.index_interval_bytes, why);
    }
    return err == ERR_FULL ? ERR_NONE : err;
}

/* The next batch. Errors: as scan_next(). */
static enum err log_rebuild_read(struct log_rebuild_pass *pass, struct why *why)
{
    struct log_rebuild *r = pass->r;
    struct scan *scan = &pass->scan;
    bool below = scan->position < pass->plan->sure;

    pass->batch = (struct scan_batch){.position = scan->position};
    if (pass->plan->holds_point && !below) {
        r->expected = MAX(r->expected, r->log->loaded.offset);
    }
    /* Above the point the list of epochs may be older, or younger. A list that
     * comes from this scan would take the next epoch for damage. */
    scan->epoch_of = below && !r->learns_epochs ? scan->epoch_of : NULL;
    return pass->first ? scan_next(scan, &pass->batch, why)
                       : scan_next_in(scan, r->expected,
                                      below ? r->batches_end : INT64_MAX,
                                      &pass->batch, why);
}

/* The next batch, and what it is; why says what is wrong with it.
 * Errors: ERR_NOT_FOUND (the end), ERR_DISK. */
static enum err log_rebuild_next(struct log_rebuild_pass *pass,
                                 enum recover_verdict *verdict, struct why *why)
{
    struct recover_batch seen = {.position = pass->scan.position};
    enum err err = log_rebuild_read(pass, why);

    if (err == ERR_NOT_FOUND || err == ERR_DISK) {
        return err;
    }
    seen.good = err == ERR_NONE;
    if (seen.good) {
        seen.base_offset = pass->batch.header.base_offset;
        seen.last_offset = batch_last_offset(&pass->batch.header);
    }
    *verdict = recover_judge(pass->found, pass->plan, pass->r->expected, &seen);
    if (seen.good && *verdict != RECOVER_GOOD) {
        (void)why_set(why, ERR_CORRUPT, "offset %lld is of no such segment",
                      (long long)seen.base_offset);
    }
    if (*verdict != RECOVER_GOOD) {
        pass->scan.position = seen.position;
    }
    return ERR_NONE;
}

/* Whether the last run has listed the bad batch at which the scan stands. It
 * was whole then, so it is not a torn tail. */
static bool log_rebuild_is_listed(const struct log_rebuild_pass *pass,
                                  struct log_damage *range)
{
    const struct log_rebuild *r = pass->r;

    return r->stored != NULL &&
           damage_find(r->stored, r->expected, r->expected + 1, range) &&
           range->from == r->expected && range->base == pass->segment->base &&
           range->position == pass->scan.position;
}

/* Steps over a listed range above the point. If the next good batch does not
 * follow it directly, the log ends with the range. */
static enum err log_rebuild_listed(struct log_rebuild_pass *pass,
                                   const struct log_damage *range,
                                   struct why *why)
{
    struct log_rebuild *r = pass->r;
    struct scan *scan = &pass->scan;
    struct segment_damage damage = {.position = scan->position,
                                    .offset = range->from,
                                    .end_offset = range->to};
    enum err err = scan_resync(scan, range->to, INT64_MAX, why);

    damage.end_position = err ? scan->end : scan->position;
    err = err ? err : scan_next(scan, &pass->batch, why);
    if (err && err != ERR_NOT_FOUND) {
        return err;
    }
    scan->position = damage.end_position;
    r->expected = range->to;
    r->last_end = range->to;
    log_rebuild_report_bytes(r, pass->segment, &damage, scan, NULL);
    segment_rewind(pass->segment, scan->position);
    if (err || pass->batch.header.base_offset == range->to) {
        return err;
    }
    log_rebuild_end(r);
    return log_rebuild_cut_tail(r, pass->segment, scan->position, scan->end,
                                why);
}

/* What follows from the verdict. */
static enum err log_rebuild_act(struct log_rebuild_pass *pass,
                                enum recover_verdict verdict, struct why *why)
{
    struct log_damage range;

    switch (verdict) {
    case RECOVER_GOOD:
        return log_rebuild_good(pass, why);
    case RECOVER_DAMAGE:
        return log_rebuild_damage(pass, why);
    case RECOVER_CUT:
    default:
        if (log_rebuild_is_listed(pass, &range)) {
            return log_rebuild_listed(pass, &range, why);
        }
        if (log_rebuild_is_room(pass->r, pass->segment, pass->scan.position,
                                pass->scan.end)) {
            enum err err =
                segment_truncate(pass->segment, pass->scan.position, why);

            /* Nothing is to be synced: they may come back. */
            return err ? err : ERR_NOT_FOUND; /* the segment ends here */
        }
        log_rebuild_end(pass->r);
        return log_rebuild_cut_tail(pass->r, pass->segment, pass->scan.position,
                                    pass->scan.end, why);
    }
}

enum err log_rebuild_scan(struct log_rebuild *r, struct segment *segment,
                          const struct recover_segment *found,
                          const struct recover_plan *plan, struct why *why)
{
    struct log_rebuild_pass pass = {
        .r = r, .segment = segment, .found = found, .plan = plan};
    bool indexed = index_count(&segment->offsets) > 0;
    uint64_t from = indexed ? (uint64_t)segment->offsets.last.value : 0;
    struct lazy_handle *handle = NULL;
    enum err err = segment_take(segment, &handle, why);

    if (err) {
        return err;
    }
    log_scan_init(r->log, &pass.scan, handle, from, found->bytes);
    /* Damage cuts nothing, so even an error that passes does no harm there. */
    pass.scan.forgives_below = plan->sure;
    segment_rewind(segment, from);
    r->expected = MAX(r->expected, segment->base);
    r->last_end = segment->base;
    while (!err && !r->ended) {
        enum recover_verdict verdict = RECOVER_CUT;

        pass.first = indexed && pass.scan.position == from;
        err = log_rebuild_next(&pass, &verdict, why);
        err = err ? err : log_rebuild_act(&pass, verdict, why);
    }
    r->report->scanned_bytes += pass.scan.read_bytes;
    scan_fini(&pass.scan);
    lazy_handle_unref(handle);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* Opens the segment's file by its name. If the file was deleted or replaced but
 * is still open, its first bytes are copied back, and a foreign file is kept as
 * *.cut. Bytes that cannot be copied become damage. */
static enum err log_rebuild_reopen(struct log *log, struct segment *old,
                                   uint64_t bytes, struct segment **out,
                                   struct why *why)
{
    struct lazy_handle *handle = lazy_file_peek(&old->log);
    char path[NAMES_PATH_BYTES];
    char aside[NAMES_PATH_BYTES];
    struct file *file = NULL;
    struct file_info info;
    enum err err;

    names_path(path, log->folder, old->base, NAMES_LOG);
    if (handle != NULL && !file_stat(handle->file, &info, NULL) &&
        info.is_unlinked) {
        log_cut_path(log, old->base, aside);
        err = disk_rename(old->disk, path, aside, NULL);
        if (!err || err == ERR_NOT_FOUND) {
            (void)log_rebuild_copy(old, 0, bytes, path, true, NULL);
        }
    }
    lazy_handle_unref(handle);
    err = file_open(old->disk, path, FILE_WRITE, &file, why);
    file_close(file);
    return err ? err
               : segment_open(old->disk, log->folder, old->base, out, why);
}

enum err log_rebuild_cut_segment(struct log *log, struct segment *old,
                                 uint64_t position, struct segment **out,
                                 struct why *why)
{
    struct log_recovery report = {0};
    struct log_rebuild r = {
        .log = log, .report = &report, .batches_end = INT64_MAX};
    struct recover_segment found = {.base = old->base, .bytes = position};
    struct recover_plan plan = {
        .index = RECOVER_INDEX_CHECK, .read = true, .sure = position};
    struct segment *segment = NULL;
    enum err err = log_rebuild_reopen(log, old, position, &segment, why);

    if (err) {
        return err;
    }
    err = segment_truncate(segment, position, why);
    if (!err && !log->defers_syncs) {
        err = segment_sync(segment, false, why);
    }
    segment->has_unchecked_aborts = true;
    if (!err && segment_aborts_file(old) != NULL) {
        err = segment_aborts_load(segment, INT64_MAX, why);
    }
    if (!err) {
        err = log_rebuild_indexes(&r, segment, &plan, why);
    }
    segment_load_times(segment);
    if (!err) {
        err = log_rebuild_scan(&r, segment, &found, &plan, why);
        log_rebuild_last_epoch(&r);
    }
    if (err) {
        segment_unref(segment);
        return err;
    }
    segment_activate(segment);
    *out = segment;
    return ERR_NONE;
}

/* ---- the epochs, from the batches ---- */

enum { DAMAGED_BATCH_BYTES_MAX = 100 << 20 };

/* log_find_batch() for a caller that cannot try again later. If the disk fails
 * it, the segment's bad sectors are listed as damage first. */
static enum err log_rebuild_find(struct log *log, uint32_t at, int64_t offset,
                                 struct segment_spot *spot)
{
    struct segment *segment = log->segments[at];
    enum err err = log_find_batch(log, at, offset, spot);
    struct lazy_handle *handle = NULL;
    int64_t low = segment->base;
    struct scan_batch batch;
    struct scan scan;

    if (err != ERR_DISK || segment_take(segment, &handle, NULL)) {
        return err;
    }
    log_scan_init(log, &scan, handle, 0, segment_bytes(segment));
    scan.forgives_below = scan.end;
    while (!log_scan_next(log, segment, &scan, &low, log_segment_end(log, at),
                          &batch, NULL)) {
    }
    scan_fini(&scan);
    lazy_handle_unref(handle);
    return log_find_batch(log, at, offset, spot);
}

/* The first good batch with an epoch that ends at offset or above. A repair
 * fills gaps with batches that have none, if the list is lost.
 * Errors: ERR_NOT_FOUND, ERR_LIMIT, ERR_DISK. */
static enum err log_rebuild_batch_at(struct log *log, int64_t offset,
                                     struct segment_spot *spot)
{
    uint32_t at = log->segment_count - 1;
    enum err err = ERR_NOT_FOUND;

    while (at > 0 && log->segments[at]->base > offset) {
        at--;
    }
    for (; err == ERR_NOT_FOUND && at < log->segment_count; at++) {
        err = log_rebuild_find(log, at, offset, spot);
        while (!err && spot->leader_epoch == -1) {
            err = log_rebuild_find(log, at, spot->last_offset + 1, spot);
        }
        err = err == ERR_DAMAGED ? ERR_NOT_FOUND : err;
    }
    return err;
}

/* Finds the end of the batches that have the epoch of the first one. */
static enum err log_rebuild_epoch_end(struct log *log,
                                      const struct segment_spot *first,
                                      int64_t *end)
{
    int64_t high = log->end_offset;

    *end = first->last_offset + 1;
    for (int64_t probe = high - 1; *end < high;
         probe = *end + (high - *end) / 2) {
        struct segment_spot spot;
        enum err err = log_rebuild_batch_at(log, probe, &spot);

        if (err && err != ERR_NOT_FOUND) {
            return err;
        }
        if (!err && spot.leader_epoch == first->leader_epoch) {
            *end = spot.last_offset + 1;
        } else {
            high = probe;
        }
    }
    return ERR_NONE;
}

/* Reads the header of a damaged batch, if the damage lies in the bytes that the
 * CRC covers. Its offset and epoch are then as credible as any batch's. A
 * header without records may be a repair's placeholder, whose epoch is a guess.
 */
static bool log_rebuild_damaged_header(struct file *file,
                                       const struct segment_damage *damage,
                                       struct batch_header *out)
{
    uint8_t head[BATCH_HEADER_BYTES];
    uint64_t room = damage->end_position - damage->position;
    bool is_credible;
    uint8_t *batch;

    if (room < sizeof(head) ||
        file_read_whole(file, damage->position, head, sizeof(head), NULL) ||
        batch_header_parse(head, MIN(room, DAMAGED_BATCH_BYTES_MAX), out) ||
        out->base_offset != damage->offset ||
        out->bytes == BATCH_HEADER_BYTES) {
        return false;
    }
    batch = mem_alloc((size_t)out->bytes);
    is_credible = !file_read_whole(file, damage->position, batch,
                                   (size_t)out->bytes, NULL) &&
                  !batch_crc_matches(batch, (size_t)out->bytes);
    mem_free(batch);
    return is_credible;
}

/* Adds the epochs that only damaged batches have. Without them, the followers'
 * good copies of these batches would look like a fork, and be cut. Takes these
 * batches off the list unread. */
static void log_rebuild_damaged_epochs(struct log *log, struct segment *segment,
                                       struct damage_list *unread)
{
    struct segment_damage damage = {0};
    struct lazy_handle *handle = NULL;
    struct batch_header h;

    while (segment_damage_at(segment, damage.end_position, &damage) &&
           damage.end_position > damage.position &&
           (handle != NULL ||
            !lazy_file_take(&segment->log, FILE_READ, &handle, NULL))) {
        while (log_rebuild_damaged_header(handle->file, &damage, &h)) {
            if (log->epochs.count > 0 &&
                h.leader_epoch > epochs_last(&log->epochs) &&
                h.base_offset > epochs_last_start(&log->epochs)) {
                (void)epochs_assign(&log->epochs, h.leader_epoch,
                                    h.base_offset);
            } else {
                (void)epochs_insert(&log->epochs, h.leader_epoch,
                                    h.base_offset);
            }
            damage.position += (uint64_t)h.bytes;
            damage.offset = h.base_offset + h.last_offset_delta + 1;
            (void)damage_remove(unread, h.base_offset, damage.offset);
        }
    }
    if (handle != NULL) {
        lazy_handle_unref(handle);
    }
}

/* Lists the epochs of the good batches that begin below `to`. *agrees: the list
 * `other` gives each of them the same epoch. */
static enum err log_rebuild_read_epochs(struct log *log, int64_t to,
                                        struct epochs *seen,
                                        const struct epochs *other,
                                        bool *agrees)
{
    int64_t start = log_local_start(log);
    struct segment_spot first;
    enum err err = log_rebuild_batch_at(log, start, &first);

    *agrees = true;
    while (!err && first.base_offset < to) {
        int32_t epoch = first.leader_epoch;
        int64_t from = MAX(first.base_offset, start);
        int64_t end = 0;

        err = log_rebuild_epoch_end(log, &first, &end);
        err = err ? err : log_rebuild_batch_at(log, end, &first);
        /* An epoch above the next one is a flipped bit. */
        if (epoch > epochs_last(seen) && (err || first.leader_epoch >= epoch)) {
            (void)epochs_assign(seen, epoch, from);
            *agrees = *agrees && epochs_of(other, from) == epoch &&
                      epochs_of(other, end - 1) == epoch;
        }
    }
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* The offset behind the last unread range in which an epoch may begin; 0: there
 * is no such range. */
static int64_t log_rebuild_guessed_end(struct log *log,
                                       const struct damage_list *unread)
{
    for (uint32_t i = unread->count; i > 0; i--) {
        const struct log_damage *range = &unread->ranges[i - 1];
        struct segment_spot next;

        if (log_rebuild_batch_at(log, range->to, &next)) {
            return log->end_offset;
        }
        if (next.leader_epoch != epochs_of(&log->epochs, range->from - 1)) {
            return next.base_offset;
        }
    }
    return 0;
}

enum err log_rebuild_epochs(struct log_rebuild *r, struct epochs *doubted,
                            int64_t *guessed_end)
{
    struct log *log = r->log;
    struct damage_list unread = {0};
    struct epochs seen = {0};
    bool agrees;
    enum err err;

    epochs_fini(&log->epochs); /* the searches must not rely on them */
    err = log_rebuild_read_epochs(log, INT64_MAX, &seen, doubted, &agrees);
    agrees = agrees && doubted->count > 0;
    log->epochs = agrees ? *doubted : seen;
    *doubted = agrees ? seen : *doubted;
    log_damage_list(log, &unread);
    for (uint32_t i = 0; i < log->segment_count; i++) {
        log_rebuild_damaged_epochs(log, log->segments[i], &unread);
    }
    (void)epochs_cut_end(&log->epochs, log->end_offset);
    *guessed_end =
        agrees || epochs_extend(&log->epochs, log->loaded.epochs_crc, INT64_MAX)
            ? 0
            : log_rebuild_guessed_end(log, &unread);
    damage_fini(&unread);
    r->changed = true;
    r->epochs_changed = true;
    return err;
}

/* Adds the epochs of the batches in front of the list, once none of them is
 * damaged. A partial list would let a replica with a fork supply the rest. */
static enum err log_rebuild_first_epochs(struct log *log)
{
    int64_t from = log_local_start(log);
    int64_t to = log->epochs.count > 0 ? epochs_first_start(&log->epochs)
                                       : log->end_offset;
    struct epochs seen = {0};
    bool agrees;
    enum err err;

    if (log->no_epochs || from >= to || log_damage_in(log, from, to, NULL)) {
        return ERR_NONE;
    }
    err = log_rebuild_read_epochs(log, to, &seen, &log->epochs, &agrees);
    if (!err && log->epochs.count == 0) {
        (void)log_assign_epoch(log, epochs_last(&seen),
                               epochs_last_start(&seen));
    }
    must(pthread_mutex_lock(&log->epochs_lock) == 0);
    while (!err && epochs_last(&seen) >= 0) {
        from = epochs_last_start(&seen);
        log->epochs_changed |=
            epochs_prepend(&log->epochs, epochs_last(&seen), from);
        (void)epochs_cut_end(&seen, from);
    }
    must(pthread_mutex_unlock(&log->epochs_lock) == 0);
    epochs_fini(&seen);
    return err;
}

void log_rebuild_complete_epochs(struct log *log)
{
    char path[NAMES_PATH_BYTES];
    enum err err = log_rebuild_first_epochs(log);

    if (!err && log->epochs_changed) {
        err = log_save_epochs(log, NULL);
    }
    if (!err && log->guessed_end > 0 &&
        !log_damage_in(log, 0, log->guessed_end, NULL)) {
        log->guessed_end = 0;
        names_join(path, log->folder, NAMES_GUESSED);
        (void)!disk_remove(log->env->disk, path, NULL);
    }
}

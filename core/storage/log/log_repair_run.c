/* log_repair_run.c - checks pieces and merges them with old segments. */
#include "storage/log/log_repair_run.h"

#include "base/array.h"
#include "base/mem.h"
#include "storage/log/compact_batch_core.h"
#include "storage/log/log_rebuild.h"
#include "storage/log/log_txn.h"
#include "storage/files/names.h"
#include "wire/marker.h"

enum {
    REPAIR_GAP_OFFSETS_MAX = 1 << 30, /* that one empty batch stands for */
    REPAIR_PRODUCERS_MAX = 100000,
    REPAIR_CUT_BYTES = 256 << 10,
};

struct repair_run *log_repair_run_open(struct log *log)
{
    struct repair_run *run = MEM_NEW(struct repair_run);

    run->log = log;
    run->config = log->config;
    run->list = view_take(&log->view);
    run->end_offset = log->flush.stored.base;
    run->wall_ms = env_wall_ms(log->env);
    run->seen_ms = log->replayed_damage ? env_stamp_now(log->env) : 0;
    run->writer.index_interval_bytes = log->config.index_interval_bytes;
    producer_state_init(&run->producers, INT64_MAX);
    run->producers.limit = REPAIR_PRODUCERS_MAX;
    run->txns.is_used =
        log_ledger(log) != NULL && txn_ledger_is_used(log_ledger(log));
    log_open_txns(log, LOG_ALL_CLIENTS, &run->txns.unended);
    return run;
}

void log_repair_run_close(struct repair_run *run, bool removes_files)
{
    log_walk_close(&run->walk);
    file_close(run->cut_file);
    for (uint32_t i = 0; i < run->fresh_count; i++) {
        int64_t base = run->fresh[i]->base;

        segment_unref(run->fresh[i]);
        if (removes_files && !run->decided) {
            compact_swap_forget(run->log->env->disk, run->log->folder, base);
        }
    }
    view_list_unref(run->list);
    producer_state_fini(&run->producers);
    repair_txns_fini(&run->txns);
    compact_writer_fini(&run->writer);
    mem_free((void *)run->fresh);
    mem_free(run->covered);
    mem_free(run->cuts);
    mem_free(run->piece_bytes);
    mem_free(run);
}

enum err log_repair_run_load(struct repair_run *run, struct why *why)
{
    struct disk *disk = run->log->env->disk;

    run->own.clean_end = MAX(small_files_load_clean(disk, run->log->folder), 0);
    return small_files_load_purged(disk, run->log->folder, &run->own.purged_end,
                                   why);
}

void log_repair_run_feed(struct repair_run *run, const struct log_piece *piece)
{
    uint32_t count = run->covered_count;

    if (count == 0) {
        run->first = view_list_floor(run->list, piece->from);
        run->at = run->first;
        run->boundary = run->first + 1;
        /* The log's start may lie inside its first batch. */
        run->low = run->first == 0 ? 0 : run->list->segments[run->first]->base;
    }
    if (count == 0 || run->covered[count - 1].to < piece->from) {
        ARRAY_PUSH_LEAN(NULL, run->covered, run->covered_count)->from =
            piece->from;
    }
    run->covered[run->covered_count - 1].to = piece->to;
    run->piece = *piece;
    run->piece_at = 0;
    run->piece_bytes = mem_realloc(run->piece_bytes, piece->batches.len + 1);
    if (piece->batches.len > 0) {
        memcpy(run->piece_bytes, piece->batches.ptr, piece->batches.len);
    }
    run->piece.batches.ptr = run->piece_bytes;
}

/* ---- the new segments ---- */

/* Seals the last new segment, and closes its files: there may be many. */
static enum err repair_run_seal(struct repair_run *run, struct why *why)
{
    struct segment *fresh = run->fresh[run->fresh_count - 1];
    enum err err = compact_writer_seal(&run->writer, fresh, why);

    segment_rest(fresh);
    return err;
}

static enum err repair_run_begin(struct repair_run *run, int64_t base,
                                 struct why *why)
{
    struct disk *disk = run->log->env->disk;
    struct segment *fresh = NULL;
    enum err err = run->fresh_count > 0 ? repair_run_seal(run, why) : ERR_NONE;

    compact_swap_forget(disk, run->log->folder, base);
    err =
        err ? err
            : segment_create_beside(disk, run->log->folder, base, &fresh, why);
    if (!err) {
        fresh->created_ms = run->wall_ms;
        *ARRAY_PUSH_LEAN(NULL, run->fresh, run->fresh_count) = fresh;
    }
    return err;
}

/* Begins a new segment for the batch where an old one began, or where the last
 * one is full. */
static enum err repair_run_place(struct repair_run *run,
                                 const struct batch_header *h, struct why *why)
{
    const struct view_list *list = run->list;
    const struct segment *fresh;
    int64_t last = batch_last_offset(h);
    bool rolls = false;

    while (run->boundary < list->count &&
           list->segments[run->boundary]->base <= h->base_offset) {
        run->boundary++;
        rolls = true;
    }
    if (run->fresh_count == 0) {
        return repair_run_begin(
            run, MIN(list->segments[run->first]->base, h->base_offset), why);
    }
    fresh = run->fresh[run->fresh_count - 1];
    if (!rolls && last - fresh->base <= INT32_MAX &&
        segment_bytes(fresh) + run->writer.bytes + (uint32_t)h->bytes <=
            (uint64_t)MIN(run->config.segment_bytes, (int64_t)INT32_MAX)) {
        return ERR_NONE;
    }
    return repair_run_begin(
        run, last - run->low <= INT32_MAX ? run->low : h->base_offset, why);
}

static enum err repair_run_write(struct repair_run *run,
                                 const struct batch_header *header,
                                 const void *batch, bool is_damaged,
                                 struct why *why)
{
    struct batch_header h = *header;
    uint8_t room[MARKER_BYTES];
    const void *bytes = repair_txns_overrule(&run->txns, &h, batch, room);
    enum err err = repair_run_place(run, &h, why);

    run->low = batch_last_offset(&h) + 1;
    err =
        err ? err
            : compact_writer_put(&run->writer, run->fresh[run->fresh_count - 1],
                                 bytes, (uint32_t)h.bytes, why);
    return err ? err : repair_txns_note(run, &h, is_damaged, why);
}

/* Writes batches without records for the offsets of [from, to) that the output
 * has not passed, as compaction leaves them: one for each leader epoch.
 * is_damaged: they get a wrong CRC. */
static enum err repair_run_write_empty(struct repair_run *run, int64_t from,
                                       int64_t to, bool is_damaged,
                                       struct why *why)
{
    enum err err = ERR_NONE;

    for (from = MAX(from, run->low); !err && from < to; from = run->low) {
        struct batch_header h = {.base_offset = from,
                                 .bytes = BATCH_HEADER_BYTES,
                                 .leader_epoch =
                                     log_local_epoch_of(run->log, from),
                                 .producer_id = -1,
                                 .producer_epoch = -1,
                                 .base_sequence = -1};
        int64_t count = MIN(to - from, (int64_t)REPAIR_GAP_OFFSETS_MAX);
        uint8_t batch[BATCH_HEADER_BYTES];
        int32_t epoch;
        int64_t end;

        log_epoch_end(run->log, h.leader_epoch, &epoch, &end);
        count = end > from ? MIN(count, end - from) : count;
        h.last_offset_delta = (int32_t)(count - 1);
        compact_header(&h, batch);
        batch[BATCH_CRC_AT] ^= is_damaged ? UINT8_MAX : 0;
        err = repair_run_write(run, &h, batch, is_damaged, why);
    }
    return err;
}

/* The first covered range that ends above offset; an empty one at INT64_MAX if
 * there is none. */
static struct repair_range repair_run_covered(const struct repair_run *run,
                                              int64_t offset)
{
    for (uint32_t i = 0; i < run->covered_count; i++) {
        if (run->covered[i].to > offset) {
            return run->covered[i];
        }
    }
    return (struct repair_range){INT64_MAX, INT64_MAX};
}

/* The output moves on to offset. Damage on the way that no piece covers must
 * show in the new segment as well: a plain gap would look like compaction. */
static enum err repair_run_pass(struct repair_run *run, int64_t offset,
                                struct why *why)
{
    int64_t at = MAX(run->low, run->list->segments[run->first]->base);
    struct log_damage damage;
    enum err err = ERR_NONE;

    while (!err && at < offset &&
           log_damage_in(run->log, at, offset, &damage)) {
        int64_t from = MAX(at, damage.from);
        struct repair_range covered = repair_run_covered(run, from);

        if (covered.from <= from) {
            at = covered.to;
        } else {
            at = MIN(MIN(damage.to, offset), covered.from);
            err = repair_run_write_empty(run, from, at, true, why);
        }
    }
    return err;
}

static enum err repair_run_put(struct repair_run *run,
                               const struct batch_header *h, const void *batch,
                               struct why *why)
{
    enum err err = repair_run_pass(run, h->base_offset, why);

    return err ? err : repair_run_write(run, h, batch, false, why);
}

/* Writes an accepted loss up to the last marker that it needs. */
static enum err repair_run_write_markers(struct repair_run *run, int64_t from,
                                         int64_t to, struct why *why)
{
    struct gap_txn *txns = NULL;
    uint32_t count = 0;
    enum err err =
        repair_txns_plan_gap(run, MAX(from, run->low), to, &txns, &count, why);

    for (uint32_t i = 0; !err && i < count; i++) {
        const struct gap_txn *it = &txns[i];
        struct batch_header h = {.base_offset = it->marker_offset};
        struct control_marker marker = {.type = it->is_commit ? CONTROL_COMMIT
                                                              : CONTROL_ABORT};
        uint8_t batch[MARKER_BYTES];

        if (it->marker_offset < 0) {
            continue;
        }
        if (run->txns.is_crowded && i + 1 == count) {
            marker.coordinator_epoch = MARKER_STAND_IN_CROWDED;
        }
        h.leader_epoch = log_local_epoch_of(run->log, h.base_offset);
        repair_txns_stand_in(&it->txn, marker, &h, batch);
        err = repair_run_write_empty(run, from, h.base_offset, false, why);
        err = err ? err : repair_run_write(run, &h, batch, false, why);
        repair_txns_note_new(run, &h, batch);
    }
    mem_free(txns);
    return err;
}

static enum err repair_run_put_gap(struct repair_run *run, int64_t from,
                                   int64_t to, struct why *why)
{
    enum err err = from < to ? repair_run_pass(run, from, why) : ERR_NONE;

    if (!err && run->accepts_loss) {
        err = repair_run_write_markers(run, from, to, why);
    }
    return err ? err : repair_run_write_empty(run, from, to, false, why);
}

static enum err repair_run_diverges(const struct batch_header *h,
                                    struct why *why)
{
    return why_set(why, ERR_CORRUPT,
                   "the batch of offsets %lld to %lld overlaps another batch",
                   (long long)h->base_offset, (long long)batch_last_offset(h));
}

/* Adds a batch, of which only the offsets [from, to) are wanted if it is empty.
 */
static enum err repair_run_add(struct repair_run *run,
                               const struct batch_header *h, const void *batch,
                               struct repair_range wanted, struct why *why)
{
    int64_t end = batch_last_offset(h) + 1;

    if (h->record_count == 0 &&
        (h->base_offset < MAX(wanted.from, run->low) || end > wanted.to)) {
        return repair_run_put_gap(run, MAX(h->base_offset, wanted.from),
                                  MIN(end, wanted.to), why);
    }
    return h->base_offset < run->low || end > wanted.to
               ? repair_run_diverges(h, why)
               : repair_run_put(run, h, batch, why);
}

/* ---- this log's batches ---- */

/* Notes the bad bytes that the walk has skipped. A read error may be transient,
 * so unreadable bytes are given up only if they were known before. */
static enum err repair_run_note_bad(struct repair_run *run, struct why *why)
{
    const struct log_walk *walk = &run->walk;

    if (walk->is_unreadable && walk->is_new) {
        return why_set(why, ERR_DISK, "cannot read offsets %lld to %lld",
                       (long long)walk->bad.offset,
                       (long long)walk->bad.end_offset - 1);
    }
    if (walk->bad.position < walk->bad.end_position) {
        *ARRAY_PUSH_LEAN(NULL, run->cuts, run->cut_count) =
            (struct repair_cut){walk->segment, walk->bad};
    }
    return ERR_NONE;
}

/* Reads the next good batch of the old segments that begin below limit.
 * run->has_own: there is one. */
static enum err repair_run_peek(struct repair_run *run, int64_t limit,
                                struct why *why)
{
    struct segment *const *segments = run->list->segments;
    struct log_walk *walk = &run->walk;
    enum err err = ERR_NONE;

    while (!err && !run->has_own) {
        if (walk->segment == NULL) {
            struct segment *old = segments[run->at];

            if (old->base >= limit) {
                break;
            }
            *walk = (struct log_walk){.log = run->log,
                                      .segment = old,
                                      .high = segments[++run->at]->base};
            err = log_walk_open(walk, old->base, segment_bytes(old), why);
            continue;
        }
        err = log_walk_next(walk);
        run->has_own = !err;
        if (err == ERR_NOT_FOUND) {
            log_walk_close(walk);
        }
        err = err == ERR_DAMAGED ? repair_run_note_bad(run, why) : ERR_NONE;
    }
    return err;
}

/* The batch that was read overlaps a batch of a piece. */
static enum err repair_run_reject(struct repair_run *run, struct why *why)
{
    run->has_own = false;
    return log_walk_reject(&run->walk)
               ? repair_run_note_bad(run, why)
               : repair_run_diverges(&run->walk.batch.header, why);
}

/* Whether the piece replaces this log's batch that ends at `last`, also if the
 * piece has a gap there. */
static bool repair_run_overrules(const struct repair_run *run, int64_t last)
{
    const struct log_piece *piece = &run->piece;
    struct log_damage damage;

    return last >= piece->from && last < piece->to &&
           (run->is_widened ||
            (last < MAX(piece->compacted_end, piece->purged_end) &&
             log_damage_in(run->log, last, last + 1, &damage) &&
             damage_cause_is_stale(damage.cause)));
}

/* Copies the batch that was read, unless the pieces replace it. */
static enum err repair_run_keep(struct repair_run *run, struct why *why)
{
    const struct batch_header *h = &run->walk.batch.header;
    const struct log_piece *piece = &run->piece;
    int64_t last = batch_last_offset(h);
    const uint8_t *batch;
    enum err err = ERR_NONE;

    run->has_own = false;
    run->slice_bytes += (uint32_t)h->bytes;
    if (last < run->low || repair_run_overrules(run, last)) {
        return ERR_NONE;
    }
    if (h->base_offset < run->low && h->record_count > 0) {
        return repair_run_reject(run, why);
    }
    if (run->accepts_loss) {
        err = repair_run_put_gap(run, piece->from,
                                 MIN(h->base_offset, piece->to), why);
    }
    err = err ? err : log_walk_take(&run->walk, &batch, why);
    return err ? err
               : repair_run_add(run, h, batch,
                                (struct repair_range){0, INT64_MAX}, why);
}

/* Merges this log's batches that end below limit, from the segments that begin
 * below bases_end. *done: false if the slice is used up first. */
static enum err repair_run_advance(struct repair_run *run, int64_t bases_end,
                                   int64_t limit, bool *done, struct why *why)
{
    enum err err = ERR_NONE;

    *done = false;
    while (!err && !*done && run->slice_bytes < LOG_WALK_SLICE_BYTES) {
        err = repair_run_peek(run, bases_end, why);
        *done = !run->has_own ||
                batch_last_offset(&run->walk.batch.header) >= limit;
        if (!err && !*done) {
            err = repair_run_keep(run, why);
        }
    }
    return err;
}

/* ---- the pieces' batches ---- */

/* Checks the next batch of the piece. */
static enum err repair_run_parse(const struct repair_run *run,
                                 struct batch_header *h, struct why *why)
{
    const struct log_piece *piece = &run->piece;
    int32_t epoch;

    if (batch_parse(piece->batches.ptr + run->piece_at,
                    piece->batches.len - run->piece_at, h) ||
        !scan_has_offsets(h) || batch_last_offset(h) < piece->from ||
        h->base_offset >= piece->to) {
        return why_set(why, ERR_CORRUPT,
                       "the piece of offsets %lld to %lld has a bad batch",
                       (long long)piece->from, (long long)piece->to - 1);
    }
    epoch = log_local_epoch_of(run->log, MAX(h->base_offset, piece->from));
    if (epoch >= 0 && h->leader_epoch != -1 && h->leader_epoch != epoch) {
        return why_set(why, ERR_CORRUPT,
                       "offset %lld has leader epoch %d there and %d here",
                       (long long)h->base_offset, h->leader_epoch, epoch);
    }
    return ERR_NONE;
}

/* Merges the next batch of the piece, after this log's batches before it. */
static enum err repair_run_take(struct repair_run *run, struct why *why)
{
    const struct log_piece *piece = &run->piece;
    const char *batch = piece->batches.ptr + run->piece_at;
    struct batch_header h;
    bool is_next = false;
    enum err err = repair_run_parse(run, &h, why);

    err = err ? err
              : repair_run_advance(run, h.base_offset, h.base_offset, &is_next,
                                   why);
    if (err || !is_next) {
        return err;
    }
    if (run->has_own && run->walk.batch.header.record_count > 0 &&
        run->walk.batch.header.base_offset < h.base_offset) {
        return repair_run_reject(run, why);
    }
    run->piece_at += (uint32_t)h.bytes;
    run->slice_bytes += (uint32_t)h.bytes;
    /* Retention has passed it meanwhile. It could open a transaction whose
     * marker is deleted. */
    if (batch_last_offset(&h) < run->list->segments[0]->base) {
        return ERR_NONE;
    }
    producer_state_note(&run->producers, &h,
                        MAX(MIN(h.max_timestamp, run->wall_ms), run->seen_ms));
    err = repair_run_add(run, &h, batch,
                         (struct repair_range){piece->from, piece->to}, why);
    repair_txns_note_new(run, &h, batch);
    return err;
}

static enum err repair_run_begin_slice(struct repair_run *run, struct why *why)
{
    const char *folder = run->log->folder;

    run->slice_bytes = 0;
    return disk_free_bytes(run->log->env->disk, folder) <
                   (uint64_t)run->config.reserve_bytes
               ? why_set(why, ERR_FULL, "\"%s\" has no room for a segment",
                         folder)
               : ERR_NONE;
}

enum err log_repair_run_merge(struct repair_run *run, bool *done,
                              struct why *why)
{
    const struct log_piece *piece = &run->piece;
    enum err err = repair_run_begin_slice(run, why);
    int64_t end = piece->to;

    if (!err && !run->has_begun) {
        run->has_begun = true;
        err = repair_txns_begin(run, why);
    }
    while (!err && run->piece_at < piece->batches.len &&
           run->slice_bytes < LOG_WALK_SLICE_BYTES) {
        err = repair_run_take(run, why);
    }
    err = err ? err : repair_run_advance(run, end, end, done, why);
    if (err || !*done) {
        return err;
    }
    if (run->has_own) {
        end = MIN(end, run->walk.batch.header.base_offset);
    }
    /* The output reaches the end of each piece, so that it passes the bases of
     * the segments that it replaces. */
    return repair_run_put_gap(
        run, MAX(piece->from, run->accepts_loss ? 0 : end - 1), end, why);
}

/* ---- the end ---- */

static bool repair_run_replaces(const struct repair_run *run,
                                const struct segment_damage *bad)
{
    int64_t from = MAX(bad->offset, log_local_start(run->log));
    struct repair_range covered = repair_run_covered(run, from);

    return !run->accepts_loss && covered.from <= from &&
           bad->end_offset <= covered.to;
}

/* Moves the first of these bad bytes to the *.cut file. Bytes that the old file
 * lacks, or that cannot be read, are left out. */
static enum err repair_run_cut(struct repair_run *run, struct repair_cut *cut,
                               struct why *why)
{
    struct segment_damage *bad = &cut->bad;
    size_t want = (size_t)MIN(bad->end_position - bad->position,
                              (uint64_t)REPAIR_CUT_BYTES);
    struct iovec part = {mem_alloc(want), 0};
    struct lazy_handle *handle = NULL;
    enum err err = segment_take(cut->segment, &handle, why);

    if (!err && file_read(handle->file, bad->position, part.iov_base, want,
                          &part.iov_len, NULL)) {
        part.iov_len = 0;
    }
    if (!err && part.iov_len > 0 && run->cut_file == NULL) {
        char path[NAMES_PATH_BYTES];

        log_cut_path(run->log, cut->segment->base, path);
        err = file_open(run->log->env->disk, path, FILE_WRITE, &run->cut_file,
                        why);
    }
    if (!err && part.iov_len > 0) {
        err = file_write(run->cut_file, run->cut_bytes, &part, 1, why);
    }
    run->cut_bytes += part.iov_len;
    run->slice_bytes += want;
    bad->position += want;
    lazy_handle_unref(handle);
    mem_free(part.iov_base);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* Keeps the bad bytes that no piece replaces. */
static enum err repair_run_cut_some(struct repair_run *run, struct why *why)
{
    enum err err = ERR_NONE;

    while (!err && run->cut_at < run->cut_count &&
           run->slice_bytes < LOG_WALK_SLICE_BYTES) {
        struct repair_cut *cut = &run->cuts[run->cut_at];

        if (cut->bad.position == cut->bad.end_position ||
            repair_run_replaces(run, &cut->bad)) {
            run->cut_at++;
        } else {
            err = repair_run_cut(run, cut, why);
        }
    }
    return err || run->cut_file == NULL ? err : file_sync(run->cut_file, why);
}

/* The log will be as compacted as its least compacted part, and will lack the
 * tombstones that the other copy lacks. */
static enum err repair_run_store_level(struct repair_run *run, struct why *why)
{
    struct disk *disk = run->log->env->disk;
    const char *folder = run->log->folder;
    int64_t from = run->covered[0].from;
    int64_t to = run->covered[run->covered_count - 1].to;
    int64_t clean_end = MAX(run->source.clean_end, from);
    enum err err = ERR_NONE;

    if (run->source.purged_end > from) {
        err = log_raise_purged(run->log, MIN(run->source.purged_end, to), why);
    }
    if (!err && !run->accepts_loss && clean_end < run->own.clean_end) {
        err = small_files_save_clean(disk, folder, clean_end, why);
    }
    return err;
}

/* Merges the rest of the touched segments, and further ones as long as a doomed
 * transaction lacks its marker. */
static enum err repair_run_advance_last(struct repair_run *run, bool *done,
                                        struct why *why)
{
    enum err err = repair_run_advance(run, run->piece.to, INT64_MAX, done, why);

    while (!err && *done && run->txns.doomed.count > 0 &&
           run->list->segments[run->at]->base < run->end_offset) {
        /* The state at this base does not know the gap's markers. */
        run->txns.needs_replay = true;
        err = repair_run_advance(run, run->list->segments[run->at]->base + 1,
                                 INT64_MAX, done, why);
    }
    return err;
}

enum err log_repair_run_complete(struct repair_run *run, bool *done,
                                 struct why *why)
{
    enum err err = repair_run_begin_slice(run, why);

    err = err ? err : repair_run_advance_last(run, done, why);
    if (err || !*done) {
        return err;
    }
    err = repair_run_cut_some(run, why);
    *done = run->cut_at == run->cut_count;
    if (err || !*done) {
        return err;
    }
    err = repair_run_pass(run, run->list->segments[run->at]->base, why);
    err = err ? err : repair_run_seal(run, why);
    err = err ? err : repair_txns_end(run, why);
    return err ? err : repair_run_store_level(run, why);
}

enum err log_repair_run_swap(struct repair_run *run, struct why *why)
{
    const struct compact_swap swap = {.fresh = run->fresh,
                                      .fresh_count = run->fresh_count,
                                      .old = run->list->segments + run->first,
                                      .old_count = run->at - run->first};
    enum err err = compact_swap(&swap, &run->decided, why);

    run->swapped = !err;
    return err;
}

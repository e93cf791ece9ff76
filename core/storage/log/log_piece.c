/* log_piece.c - the source of a repair: verified batches for another copy.
 *
 * A job reads the segments and the damage list as they were at the request. It
 * gives every batch that passes the checks, also inside a listed range. Offsets
 * without a batch count as damaged if the list has them, or if the log was
 * never compacted. */
#include "storage/log/log_piece.h"

#include "base/mem.h"
#include "base/must.h"

enum { LOG_WALK_SECTOR_BYTES = 4096 };

/* ---- walking through one segment ---- */

/* Moves to the batch of an index entry, if that batch confirms the entry. */
static bool log_walk_seek(struct log_walk *walk, struct index_entry entry)
{
    struct scan_batch batch;
    bool is_right;

    walk->scan.position = (uint64_t)entry.value;
    is_right = scan_next_in(&walk->scan, walk->low, walk->high, &batch, NULL) ==
                   ERR_NONE &&
               batch_last_offset(&batch.header) == entry.key;
    walk->scan.position = (uint64_t)entry.value;
    walk->low = is_right ? batch.header.base_offset : walk->low;
    return is_right;
}

enum err log_walk_open(struct log_walk *walk, int64_t offset, uint64_t limit,
                       struct why *why)
{
    struct index *index = &walk->segment->offsets;
    struct index_entry entry = {0};
    bool found = false;
    enum err err = segment_take(walk->segment, &walk->handle, why);

    walk->low = walk->segment->base;
    if (err == ERR_NOT_FOUND) {
        return ERR_NONE; /* log_walk_next() reports it */
    }
    if (err) {
        walk->segment = NULL;
        return err;
    }
    log_scan_init(walk->log, &walk->scan, walk->handle, 0, limit);
    while (offset > walk->low &&
           !index_floor(index, offset, &entry, &found, NULL) && found) {
        if (log_walk_seek(walk, entry)) {
            return ERR_NONE;
        }
        offset = MIN(entry.key, offset) - 1;
    }
    walk->scan.position = 0;
    return ERR_NONE;
}

/* Moves behind bytes that the disk cannot read: to the next good batch that the
 * index knows, or to the end. */
static void log_walk_skip_unreadable(struct log_walk *walk)
{
    struct index *index = &walk->segment->offsets;
    struct index_entry entry;

    for (uint32_t i = 0; index_get(index, i, &entry, NULL) == ERR_NONE; i++) {
        if ((uint64_t)entry.value > walk->bad.position &&
            log_walk_seek(walk, entry)) {
            return;
        }
    }
    walk->scan.position = walk->scan.end;
    walk->low = walk->high;
}

/* Moves behind bad bytes: to the next good batch, or to the end. */
static void log_walk_skip(struct log_walk *walk)
{
    struct scan *scan = &walk->scan;
    struct segment_damage known;
    struct scan_batch next;
    enum err err = ERR_NONE;

    if (segment_damage_at(walk->segment, scan->position, &known) &&
        known.position <= scan->position) {
        scan->position = MIN(known.end_position, scan->end);
        walk->low = MAX(walk->low, MIN(known.end_offset, walk->high));
        return;
    }
    err = walk->is_unreadable ? ERR_DISK
                              : scan_resync(scan, walk->low, walk->high, NULL);
    err = err ? err : scan_next(scan, &next, NULL);
    if (!err) {
        scan->position = next.position;
        walk->low = next.header.base_offset;
    } else if (err == ERR_NOT_FOUND) {
        walk->low = walk->high;
    } else {
        walk->is_unreadable = true;
        log_walk_skip_unreadable(walk);
    }
}

static enum err log_walk_read(struct log_walk *walk, struct why *why)
{
    struct scan *scan = &walk->scan;
    enum err err = scan_next_in(scan, walk->low, walk->high, &walk->batch, why);

    if (err == ERR_DISK) {
        /* A large read fails for a bad sector that lies behind the batch. */
        scan->capacity = LOG_WALK_SECTOR_BYTES;
        err = scan_next_in(scan, walk->low, walk->high, &walk->batch, why);
    }
    return err;
}

/* Reports and skips the bad bytes at which the scan stands. */
static void log_walk_report(struct log_walk *walk, const char *what)
{
    struct log_damage damage;

    walk->bad = (struct segment_damage){.offset = walk->low};
    if (walk->handle != NULL) {
        walk->bad.position = walk->scan.position;
        log_walk_skip(walk);
        walk->bad.end_position = walk->scan.position;
    } else {
        walk->low = walk->high;
    }
    walk->bad.end_offset = walk->low;
    damage = segment_damage_range(walk->segment, &walk->bad);
    if (walk->handle == NULL || walk->is_unreadable) {
        damage.cause =
            walk->is_unreadable ? LOG_DAMAGE_UNREADABLE : LOG_DAMAGE_MISSING;
    }
    walk->is_new = log_damage_found(walk->log, walk->segment, &damage, what);
}

enum err log_walk_next(struct log_walk *walk)
{
    struct why why = {"the file is gone"};
    enum err err = walk->low < walk->high ? ERR_TORN : ERR_NOT_FOUND;

    if (walk->handle != NULL) {
        err = log_walk_read(walk, &why);
    }
    if (!err) {
        walk->low = batch_last_offset(&walk->batch.header) + 1;
    }
    if (!err || err == ERR_NOT_FOUND) {
        return err;
    }
    walk->is_unreadable = err == ERR_DISK;
    log_walk_report(walk, why.text);
    return ERR_DAMAGED;
}

bool log_walk_reject(struct log_walk *walk)
{
    if (walk->batch.position == 0 ||
        walk->batch.position != walk->bad.end_position) {
        return false;
    }
    walk->scan.position = walk->batch.position;
    walk->low = walk->bad.offset;
    walk->is_unreadable = false;
    log_walk_report(walk, "its base offset is wrong");
    return true;
}

enum err log_walk_take(struct log_walk *walk, const uint8_t **out,
                       struct why *why)
{
    return scan_take(&walk->scan, &walk->batch, SIZE_MAX, out, why) ? ERR_DISK
                                                                    : ERR_NONE;
}

void log_walk_close(struct log_walk *walk)
{
    if (walk->handle != NULL) {
        scan_fini(&walk->scan);
        lazy_handle_unref(walk->handle);
    }
    walk->handle = NULL;
    walk->segment = NULL;
}

/* ---- a piece ---- */

struct log_piece_job {
    struct work work;
    struct log_piece_read *read;
    struct view_list *list;
    struct view_mark end;
    struct damage_list damage;
    uint32_t cuts;
    uint32_t at; /* the next segment of the list */
    struct log_walk walk;
    int64_t to;
    int64_t next; /* the piece has all batches below it */
    size_t capacity;
    bool has_begun;
    bool may_have_gaps;
    bool is_complete;
};

/* The address is the key of all these jobs: they take one disk thread at most.
 */
static const char log_piece_key;

static void log_piece_end(struct log_piece_job *job, enum log_piece_kind kind,
                          int64_t to)
{
    job->read->piece.kind = kind;
    job->read->piece.to = to;
    job->is_complete = true;
}

/* The next batch begins at offset. Ends the piece if damage or the end of the
 * request comes before that. */
static void log_piece_reach(struct log_piece_job *job, int64_t offset)
{
    int64_t to = MIN(offset, job->to);
    struct log_damage lacking = {.from = job->next, .to = to};

    if (job->next < to &&
        (!job->may_have_gaps ||
         damage_find(&job->damage, job->next, to, &lacking))) {
        lacking.from = MAX(lacking.from, job->next);
        if (lacking.from > job->read->from) {
            log_piece_end(job, LOG_PIECE_BATCHES, lacking.from);
        } else {
            log_piece_end(job, LOG_PIECE_DAMAGED, MIN(lacking.to, to));
        }
    } else if (offset >= job->to) {
        log_piece_end(job, LOG_PIECE_BATCHES, job->to);
    }
}

static enum err log_piece_add(struct log_piece_job *job)
{
    const struct batch_header *h = &job->walk.batch.header;
    struct log_piece_read *read = job->read;
    size_t bytes = read->piece.batches.len + (uint32_t)h->bytes;
    const uint8_t *batch;
    enum err err;

    if (read->piece.batches.len > 0 && bytes > read->max_bytes) {
        log_piece_end(job, LOG_PIECE_BATCHES, job->next);
        return ERR_NONE;
    }
    err = log_walk_take(&job->walk, &batch, NULL);
    if (err) {
        return err;
    }
    if (bytes > job->capacity) {
        job->capacity = MAX(bytes, MIN(2 * bytes, (size_t)read->max_bytes));
        read->bytes = mem_realloc(read->bytes, job->capacity);
    }
    memcpy(read->bytes + read->piece.batches.len, batch, (uint32_t)h->bytes);
    read->piece.batches = str_sub(read->bytes, bytes);
    job->next = batch_last_offset(h) + 1;
    if (job->next >= job->to) {
        log_piece_end(job, LOG_PIECE_BATCHES,
                      h->record_count > 0 ? job->next : job->to);
    }
    return ERR_NONE;
}

static enum err log_piece_open_segment(struct log_piece_job *job)
{
    const struct view_list *list = job->list;
    struct segment *segment =
        job->at < list->count ? list->segments[job->at] : NULL;

    if (segment == NULL || segment->base >= job->to) {
        log_piece_reach(job, job->to);
        return ERR_NONE;
    }
    job->walk = (struct log_walk){.log = job->read->log,
                                  .segment = segment,
                                  .high = log_high(list, job->at++, job->end)};
    return log_walk_open(&job->walk, job->next,
                         job->at == list->count ? job->end.position
                                                : segment_bytes(segment),
                         NULL);
}

/* Reads one batch. *bytes: counted up. */
static enum err log_piece_step(struct log_piece_job *job, uint64_t *bytes)
{
    struct log_walk *walk = &job->walk;
    enum err err = log_walk_next(walk);

    if (err == ERR_DAMAGED) {
        struct log_damage bad = segment_damage_range(walk->segment, &walk->bad);

        (void)damage_add(&job->damage, &bad);
    } else if (err) {
        log_walk_close(walk);
    } else {
        *bytes += (uint32_t)walk->batch.header.bytes;
        if (walk->low > job->next) {
            log_piece_reach(job, walk->batch.header.base_offset);
            return job->is_complete ? ERR_NONE : log_piece_add(job);
        }
    }
    return ERR_NONE;
}

/* On a disk thread. The compacted end is read before the batches and the purged
 * end after them, so both hold even if a compaction runs meanwhile. */
static void log_piece_run(struct work *work)
{
    struct log_piece_job *job = container_of(work, struct log_piece_job, work);
    struct log_piece_read *read = job->read;
    struct disk *disk = read->log->env->disk;
    const char *folder = read->log->folder;
    uint64_t bytes = 0;

    if (!job->has_begun) {
        job->has_begun = true;
        read->piece.compacted_end =
            MAX(small_files_load_clean(disk, folder), 0);
        job->may_have_gaps |= read->piece.compacted_end > 0;
    }
    while (!read->err && !job->is_complete && bytes < LOG_WALK_SLICE_BYTES) {
        read->err = job->walk.segment == NULL ? log_piece_open_segment(job)
                                              : log_piece_step(job, &bytes);
    }
    if (!read->err && job->is_complete) {
        read->err = small_files_load_purged(disk, folder,
                                            &read->piece.purged_end, NULL);
    }
}

static void log_piece_done(struct work *work)
{
    struct log_piece_job *job = container_of(work, struct log_piece_job, work);
    struct log_piece_read *read = job->read;
    struct log *log = read->log;

    if (log->state != LOG_OPEN || job->cuts != point_cuts(&log->flush.point)) {
        read->err = ERR_BUSY;
    }
    if (!read->err && !job->is_complete) {
        env_work(log->env, work);
        return;
    }
    log_walk_close(&job->walk);
    view_list_unref(job->list);
    damage_fini(&job->damage);
    mem_free(job);
    read->job = NULL;
    log_unpin(log);
    read->done(read);
}

void log_read_piece(struct log_piece_read *read)
{
    struct log *log = read->log;
    struct log_piece_job *job = MEM_NEW(struct log_piece_job);
    int64_t start = log_local_start(log);

    must(log->state == LOG_OPEN && read->from < read->to);
    read->job = job;
    read->err = log->broken ? ERR_DISK : ERR_NONE;
    read->bytes = NULL;
    read->piece = (struct log_piece){.from = read->from};
    job->read = read;
    job->list = view_take(&log->view);
    job->at = view_list_floor(job->list, read->from);
    job->end = log_end_mark(log);
    log_damage_list(log, &job->damage);
    job->cuts = point_cuts(&log->flush.point);
    job->next = read->from;
    job->to = MIN(read->to, log->end_offset);
    job->may_have_gaps = log->config.compact;
    if (read->from < start) {
        log_piece_end(job, LOG_PIECE_BELOW_START, MIN(start, read->to));
    } else if (read->from >= log->end_offset) {
        log_piece_end(job, LOG_PIECE_ABOVE_END, read->to);
    }
    job->work = (struct work){.run = log_piece_run,
                              .done = log_piece_done,
                              .key = (uint64_t)(uintptr_t)&log_piece_key};
    log_pin(log);
    env_work(log->env, &job->work);
}

/* verify_batches.c - reads the batches of a slice from the file with the
 * segment's name. The slice ends at the first damage. On a disk thread. */
#include "storage/log/verify_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "storage/files/names.h"

enum {
    VERIFY_SEEK_ENTRIES = 4,
    VERIFY_SECTOR_BYTES = 4096,
    VERIFY_SECTORS_MAX = 64, /* unreadable ones that are stepped over singly */
    VERIFY_RETRY_BYTES = 4 << 20,
};

enum err verify_open_log(struct verify_job *job, struct file **out)
{
    struct segment *segment = job->segment;
    struct why *why = &job->verify->why;
    char path[NAMES_PATH_BYTES];
    uint64_t bytes = 0;
    enum err err;

    *out = NULL;
    names_path(path, job->log->folder, segment->base, NAMES_LOG);
    err = file_open(segment->disk, path, FILE_READ, out, why);
    if (err == ERR_NOT_FOUND) {
        job->fault = VERIFY_MISSING;
        return ERR_NONE;
    }
    err = err ? err : file_size(*out, &bytes, why);
    if (!err && verify_is_replaced(&segment->log, *out)) {
        job->fault = VERIFY_REPLACED;
    } else if (!err &&
               (bytes < job->bytes || (bytes > job->bytes && job->is_closed &&
                                       job->log->config.room_bytes == 0))) {
        job->fault = VERIFY_RESIZED;
    }
    if (err || job->fault) {
        file_close(*out);
        *out = NULL;
    }
    return err;
}

/* Moves the scan to the entry's batch, if that is what the entry says and does
 * not begin above from. */
static bool verify_try_entry(struct scan *scan, struct index_entry entry,
                             int64_t from, int64_t *low)
{
    struct scan_batch batch;
    bool fits;

    scan->position = (uint64_t)entry.value;
    scan->headers_only = scan->skims = true;
    fits = entry.value >= 0 && scan_next(scan, &batch, NULL) == ERR_NONE &&
           batch_last_offset(&batch.header) == entry.key &&
           batch.header.base_offset <= from;
    scan->headers_only = scan->skims = false;
    scan->position = fits ? (uint64_t)entry.value : 0;
    *low = fits ? batch.header.base_offset : *low;
    return fits;
}

/* Moves the scan to a batch at or shortly before from. Returns its offset. */
static int64_t verify_seek(const struct verify_job *job, struct scan *scan,
                           int64_t from)
{
    struct index *index = &job->segment->offsets;
    int64_t low = job->segment->base;
    int64_t key = from;

    for (int i = 0; i < VERIFY_SEEK_ENTRIES && from > low; i++) {
        struct index_entry entry = {0};
        bool found = false;

        if (index_floor(index, key, &entry, &found, NULL) || !found ||
            verify_try_entry(scan, entry, from, &low)) {
            break;
        }
        key = entry.key - 1;
    }
    return low;
}

struct segment_damage verify_skip_damage(struct scan *scan, int64_t low,
                                         int64_t high)
{
    struct segment_damage damage = {.position = scan->position,
                                    .end_position = scan->end,
                                    .offset = low,
                                    .end_offset = high};
    struct scan_batch next;
    enum err err = scan_resync(scan, low + 1, high, NULL);

    for (uint64_t i = 0; err == ERR_DISK; i++) {
        scan->position +=
            i < VERIFY_SECTORS_MAX ? VERIFY_SECTOR_BYTES : 1 << 20;
        err = scan->position >= scan->end
                  ? ERR_NOT_FOUND
                  : scan_resync(scan, low + 1, high, NULL);
    }
    if (!err) {
        uint64_t position = scan->position;

        if (scan_next(scan, &next, NULL) == ERR_NONE) {
            damage.end_position = position;
            damage.end_offset = next.header.base_offset;
        }
    }
    scan->position = damage.end_position;
    return damage;
}

static enum err verify_take(struct verify_job *job, struct scan *scan,
                            const struct scan_batch *batch)
{
    struct verify *verify = job->verify;
    const struct batch_header *h = &batch->header;
    const uint8_t *bytes = NULL;

    if (verify->loads_batches &&
        scan_take(scan, batch, INT32_MAX, &bytes, &verify->why)) {
        return ERR_BUSY; /* the next try finds out why */
    }
    if (verify->visit != NULL) {
        verify->visit(verify, h, bytes);
    }
    *ARRAY_PUSH_LEAN(NULL, job->batches, job->count) =
        (struct verify_batch){batch->position, h->base_offset,
                              batch_last_offset(h), h->max_timestamp};
    job->position = scan->position;
    return ERR_NONE;
}

/* Ends the slice with this damage, if it reaches into the slice. */
static bool verify_meets(struct verify_job *job,
                         const struct segment_damage *damage)
{
    struct verify *verify = job->verify;

    if (damage->end_offset <= verify->begin) {
        return false;
    }
    job->damage = *damage;
    verify->damaged = MAX(damage->offset, verify->begin);
    verify->next = damage->end_offset;
    return true;
}

static enum err verify_walk(struct verify_job *job, struct scan *scan)
{
    struct verify *verify = job->verify;
    int64_t low = verify_seek(job, scan, verify->begin);
    enum err err = ERR_NONE;

    verify->damaged = verify->next = job->to;
    while (!err && low < job->to) {
        struct segment_damage damage;
        struct scan_batch batch;

        if (job->count > 0 &&
            job->position - job->batches[0].position >= verify->max_bytes) {
            verify->damaged = verify->next = low;
            break;
        }
        if (segment_damage_at(job->segment, scan->position, &damage) &&
            damage.position <= scan->position &&
            damage.end_offset <= verify->begin) {
            scan->position = damage.end_position;
            low = MAX(low, damage.end_offset);
            continue;
        }
        err = scan_next_in(scan, low, job->high, &batch, &job->what);
        if (!err) {
            low = batch_last_offset(&batch.header) + 1;
            err = low > verify->begin && low <= job->to
                      ? verify_take(job, scan, &batch)
                      : ERR_NONE;
        } else if (err == ERR_NOT_FOUND) {
            if (low < job->batches_end && job->limit == job->bytes) {
                job->fault = VERIFY_RESIZED;
            }
        } else {
            job->cause =
                err == ERR_DISK ? LOG_DAMAGE_UNREADABLE : LOG_DAMAGE_BATCH;
            damage = verify_skip_damage(scan, low, job->high);
            low = damage.end_offset;
            err = verify_meets(job, &damage) ? ERR_NOT_FOUND : ERR_NONE;
        }
    }
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

enum err verify_batches(struct verify_job *job)
{
    struct lazy_handle named = {0};
    struct scan scan;
    enum err err = verify_open_log(job, &named.file);

    if (named.file == NULL) {
        return err;
    }
    file_bypass_cache(named.file);
    log_scan_init(job->log, &scan, &named, 0, job->limit);
    err = verify_walk(job, &scan);
    job->verify->read_bytes += scan.read_bytes;
    scan_fini(&scan);
    file_close(named.file);
    return err;
}

void verify_retry_read(struct verify_job *job, struct file *file)
{
    const struct segment_damage *range = &job->unreadable;
    size_t bytes = (size_t)MIN(range->end_position - range->position,
                               (uint64_t)VERIFY_RETRY_BYTES);
    void *block = mem_alloc(bytes);

    file_bypass_cache(file);
    if (!file_read_whole(file, range->position, block, bytes, NULL)) {
        job->fault = VERIFY_READABLE;
    }
    job->verify->read_bytes += bytes;
    mem_free(block);
}

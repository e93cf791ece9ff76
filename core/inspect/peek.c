/* peek.c - see peek.h.
 *
 * The offset index says where to begin in a segment; batches before the first
 * wanted offset are skipped by their headers. */
#include "inspect/peek.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "log/names.h"
#include "log/small_files.h"
#include "log/scan.h"

#include <stdlib.h>

enum {
    PEEK_INDEX_MAX = 64 << 20,
    PEEK_PAYLOAD_MAX = 64 << 20,
    PEEK_INDEX_ENTRY = 8,
};

struct peek_segments {
    int64_t *bases;
    size_t count;
    size_t capacity;
};

/* A search on its way. */
struct peek_job {
    struct disk *disk;
    const struct peek *peek;
    uint64_t bytes;
    bool is_over;
};

static void peek_add_segment(void *arg, const char *name, bool is_folder)
{
    struct peek_segments *segments = arg;
    int64_t base;

    if (is_folder || !names_parse(name, NAMES_LOG, &base)) {
        return;
    }
    if (segments->count == segments->capacity) {
        segments->capacity = MAX(segments->capacity * 2, (size_t)16);
        segments->bases =
            mem_realloc(segments->bases, segments->capacity * sizeof(int64_t));
    }
    segments->bases[segments->count++] = base;
}

static int peek_compare(const void *a, const void *b)
{
    int64_t left = *(const int64_t *)a;
    int64_t right = *(const int64_t *)b;

    return left < right ? -1 : left > right;
}

/* The position of a batch that is not behind the first wanted offset. 0 where
 * the index does not know: it may lag behind, and it can be made again. */
static uint64_t peek_position(const struct peek_job *job, int64_t base)
{
    char path[NAMES_PATH_BYTES];
    char *bytes = NULL;
    size_t count = 0;
    size_t low = 0;
    size_t high;
    uint64_t position = 0;

    names_path(path, job->peek->folder, base, NAMES_INDEX);
    if (disk_read_all(job->disk, path, PEEK_INDEX_MAX, &bytes, &count, NULL)) {
        return 0;
    }
    high = count / PEEK_INDEX_ENTRY;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const char *entry = bytes + middle * PEEK_INDEX_ENTRY;

        if (base + bytes_get_i32(entry) <= job->peek->from) {
            position = (uint64_t)bytes_get_i32(entry + 4);
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    mem_free(bytes);
    return position;
}

static void peek_batch(struct peek_job *job, struct scan *scan,
                       const struct scan_batch *batch)
{
    const struct batch_header *h = &batch->header;
    const struct peek *peek = job->peek;
    void *bytes = mem_alloc((size_t)h->bytes);
    struct arena arena = {0};
    struct record_iter iter;
    struct record record;
    struct str payload;

    if (scan_load(scan, batch, bytes, NULL) ||
        batch_payload(bytes, h, PEEK_PAYLOAD_MAX, &arena, &payload)) {
        job->is_over = true;
    } else {
        record_iter_init(&iter, h, payload);
        while (!job->is_over && record_iter_next(&iter, &record)) {
            int64_t offset = h->base_offset + record.offset_delta;

            if (offset >= peek->from && offset < peek->to) {
                job->is_over = !peek->each(peek->arg, &record);
            }
        }
    }
    arena_reset(&arena);
    mem_free(bytes);
}

static enum err peek_segment(struct peek_job *job, int64_t base,
                             struct why *why)
{
    const struct peek *peek = job->peek;
    char path[NAMES_PATH_BYTES];
    struct scan_batch batch;
    struct scan scan;
    struct file *file;
    uint64_t end;
    enum err err;

    names_path(path, peek->folder, base, NAMES_LOG);
    err = file_open(job->disk, path, FILE_READ, &file, why);
    if (err) {
        /* Retention may have been faster. */
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    err = file_size(file, &end, why);
    scan_init(&scan, file, peek_position(job, base), end);
    while (!err && !job->is_over && !scan_next(&scan, &batch, NULL)) {
        if (batch.header.base_offset >= peek->to ||
            job->bytes > peek->bytes_max) {
            job->is_over = true;
        } else if (batch_last_offset(&batch.header) >= peek->from &&
                   (batch.header.attributes & BATCH_CONTROL) == 0) {
            job->bytes += (uint32_t)batch.header.bytes;
            peek_batch(job, &scan, &batch);
        }
    }
    scan_fini(&scan);
    file_close(file);
    return err;
}

enum err peek_records(struct disk *disk, const struct peek *peek,
                      struct why *why)
{
    struct peek_segments segments = {0};
    struct peek_job job = {.disk = disk, .peek = peek};
    enum err err =
        disk_list(disk, peek->folder, peek_add_segment, &segments, why);

    if (segments.count > 1) {
        qsort(segments.bases, segments.count, sizeof(int64_t), peek_compare);
    }
    for (size_t i = 0; !err && !job.is_over && i < segments.count; i++) {
        bool is_before =
            i + 1 < segments.count && segments.bases[i + 1] <= peek->from;

        if (!is_before && segments.bases[i] < peek->to) {
            err = peek_segment(&job, segments.bases[i], why);
        }
    }
    mem_free(segments.bases);
    return err;
}

struct peek_last {
    int64_t base; /* of the last segment; -1: there is none */
    bool has_swap;
};

static void peek_find_last(void *arg, const char *name, bool is_folder)
{
    struct peek_last *last = arg;
    int64_t base;

    if (!is_folder && names_parse(name, NAMES_LOG, &base)) {
        last->base = MAX(last->base, base);
    }
    last->has_swap |= !is_folder && names_ends_with(name, NAMES_SWAP);
}

static bool peek_is_cut_short(struct disk *disk, const char *folder,
                              int64_t base)
{
    struct small_files_point point;
    char path[NAMES_PATH_BYTES];
    struct file *file;
    uint64_t bytes;
    bool is_short;

    names_path(path, folder, base, NAMES_LOG);
    if (small_files_load_point(disk, folder, &point, NULL) ||
        point.offset < 0 || point.base != base ||
        file_open(disk, path, FILE_READ, &file, NULL)) {
        return false;
    }
    is_short = !file_size(file, &bytes, NULL) && bytes < point.position;
    file_close(file);
    return is_short;
}

bool peek_is_lost(struct disk *disk, const char *folder)
{
    struct peek_last last = {.base = -1};
    enum err err = disk_list(disk, folder, peek_find_last, &last, NULL);

    if (err != ERR_NONE || last.has_swap) {
        return err == ERR_NOT_FOUND;
    }
    return last.base < 0 || peek_is_cut_short(disk, folder, last.base);
}

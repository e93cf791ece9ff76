/* peek.c - see peek.h.
 *
 * The offset index says where to begin in a segment; batches before the first
 * wanted offset are skipped by their headers. */
#include "inspect/peek.h"

#include "aborts/aborted_set.h"
#include "base/mem.h"
#include "log/index.h"
#include "log/names.h"
#include "log/small_files.h"
#include "log/scan.h"
#include "wire/marker.h"

#include <stdlib.h>

enum {
    PEEK_PAYLOAD_MAX = 64 << 20,
    PEEK_ENTRY_BYTES_MAX = 12,
    PEEK_SMALL_BYTES = 8 << 10, /* such a segment is read without its indexes */
    PEEK_TIME_BYTES_MAX = 16 << 20, /* read behind an entry of the time index */
};

struct peek_bases {
    int64_t *bases;
    size_t count;
    size_t capacity;
};

/* A search on its way. */
struct peek_job {
    struct disk *disk;
    struct peek *peek;
    struct aborted_list aborted;
    uint64_t bytes;
    bool is_over;
};

static void peek_add_segment(void *arg, const char *name, bool is_folder)
{
    struct peek_bases *segments = arg;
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

/* The sorted bases of the segments. out->bases: from mem_, also on errors. */
static enum err peek_list_bases(struct disk *disk, const char *folder,
                                struct peek_bases *out, struct why *why)
{
    enum err err = disk_list(disk, folder, peek_add_segment, out, why);

    if (out->count > 1) {
        qsort(out->bases, out->count, sizeof(int64_t), peek_compare);
    }
    return err;
}

/* The last entry of an index whose key and value are not above those of limit.
 * Without one, the key is -1 and the value 0: an index may lag behind, and it
 * can be made again. */
static struct index_entry peek_search(struct disk *disk, const char *folder,
                                      int64_t base, enum index_kind kind,
                                      struct index_entry limit)
{
    bool wants_last = limit.key == INT64_MAX && limit.value == INT64_MAX;
    const struct index index = {.kind = kind, .base = base};
    uint32_t entry_bytes = index_entry_bytes(kind);
    struct index_entry found = {.key = -1};
    char path[NAMES_PATH_BYTES];
    struct file *file;
    uint64_t low = 0;
    uint64_t high;

    names_path(path, folder, base,
               kind == INDEX_TIMES ? NAMES_TIMES : NAMES_INDEX);
    if (file_open(disk, path, FILE_READ, &file, NULL)) {
        return found;
    }
    high = file_size(file, &high, NULL) ? 0 : high / entry_bytes;
    while (low < high) {
        uint64_t at = wants_last ? high - 1 : low + (high - low) / 2;
        uint8_t bytes[PEEK_ENTRY_BYTES_MAX];
        struct index_entry entry;

        if (file_read_whole(file, at * entry_bytes, bytes, entry_bytes, NULL)) {
            break;
        }
        entry = index_decode(&index, bytes);
        if (entry.key <= limit.key && entry.value <= limit.value) {
            found = entry;
            low = at + 1;
        } else {
            high = at;
        }
    }
    file_close(file);
    return found;
}

static struct index_entry peek_floor(struct disk *disk, const char *folder,
                                     int64_t base, enum index_kind kind,
                                     int64_t key)
{
    return peek_search(disk, folder, base, kind,
                       (struct index_entry){key, INT64_MAX});
}

/* The position of a batch that is not behind the offset, in a segment of so
 * many bytes. On another broker's disk, each further file costs a request. */
static uint64_t peek_position(struct disk *disk, const char *folder,
                              int64_t base, uint64_t bytes, int64_t offset)
{
    if (offset <= base || bytes <= PEEK_SMALL_BYTES) {
        return 0;
    }
    return (uint64_t)peek_floor(disk, folder, base, INDEX_OFFSETS, offset)
        .value;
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
    } else if (peek->each_batch != NULL) {
        job->is_over = !peek->each_batch(peek->arg, h, payload);
    } else {
        record_iter_init(&iter, h, payload);
        while (!job->is_over && record_iter_next(&iter, &record)) {
            job->is_over = peek_wants(peek, h, &record) &&
                           !peek->each(peek->arg, h, &record);
        }
    }
    job->peek->is_cut = job->is_over;
    arena_reset(&arena);
    mem_free(bytes);
}

static void peek_header(const struct peek *peek, struct scan *scan,
                        const struct scan_batch *batch)
{
    const struct batch_header *h = &batch->header;
    struct control_marker marker;
    const uint8_t *bytes = NULL;
    bool is_marker = (h->attributes & BATCH_CONTROL) != 0 &&
                     !scan_take(scan, batch, PEEK_SMALL_BYTES, &bytes, NULL) &&
                     marker_parse(bytes, h, &marker);

    peek->each_header(peek->arg, h, is_marker ? &marker : NULL);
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
    scan_init(&scan, file,
              peek_position(job->disk, peek->folder, base, end, peek->from),
              end);
    while (!err && !job->is_over && !scan_next(&scan, &batch, NULL)) {
        if (batch.header.base_offset >= peek->to ||
            job->bytes > peek->bytes_max) {
            job->is_over = true;
            job->peek->is_cut = batch.header.base_offset < peek->to;
        } else if (batch_last_offset(&batch.header) < peek->from) {
            continue;
        } else if (peek->each_header != NULL) {
            peek_header(peek, &scan, &batch);
        } else if ((batch.header.attributes & BATCH_CONTROL) == 0 &&
                   aborted_set_find(&job->aborted, batch.header.producer_id,
                                    batch.header.base_offset) == NULL) {
            job->bytes += (uint32_t)batch.header.bytes;
            peek_batch(job, &scan, &batch);
        }
    }
    scan_fini(&scan);
    file_close(file);
    return err;
}

enum err peek_records(struct disk *disk, struct peek *peek, struct why *why)
{
    struct peek_bases segments = {0};
    struct peek_job job = {.disk = disk, .peek = peek};
    enum err err = peek_list_bases(disk, peek->folder, &segments, why);

    if (!err && peek->skips_aborted) {
        err = aborted_set_load(disk, peek->folder, &job.aborted, why);
    }
    peek->is_cut = false;
    for (size_t i = 0; !err && !job.is_over && i < segments.count; i++) {
        bool is_before =
            i + 1 < segments.count && segments.bases[i + 1] <= peek->from;

        if (!is_before && segments.bases[i] < peek->to) {
            err = peek_segment(&job, segments.bases[i], why);
        }
    }
    aborted_list_fini(&job.aborted);
    mem_free(segments.bases);
    return err;
}

/* The indexes lack the last batches, and the file of the active segment may end
 * with zeros. */
static enum err peek_measure(struct disk *disk, const char *folder,
                             int64_t base, bool is_active,
                             struct retain_segment *out, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    struct scan_batch batch;
    struct scan scan;
    struct file *file;
    enum err err;

    names_path(path, folder, base, NAMES_LOG);
    err = file_open(disk, path, FILE_READ, &file, why);
    if (err) {
        out->max_timestamp = -1; /* retention may have been faster */
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    err = file_size(file, &out->bytes, why);
    out->max_timestamp =
        out->bytes <= PEEK_SMALL_BYTES
            ? -1
            : peek_floor(disk, folder, base, INDEX_TIMES, INT64_MAX).key;
    scan_init(&scan, file,
              peek_position(disk, folder, base, out->bytes, INT64_MAX),
              out->bytes);
    scan.headers_only = true;
    while (!err && !scan_next(&scan, &batch, NULL)) {
        out->max_timestamp =
            MAX(out->max_timestamp, batch.header.max_timestamp);
    }
    out->bytes = is_active ? scan.position : out->bytes;
    scan_fini(&scan);
    file_close(file);
    return err;
}

enum err peek_list_segments(struct disk *disk, const char *folder, int64_t end,
                            struct arena *arena, struct peek_segments *out,
                            struct why *why)
{
    struct peek_bases list = {0};
    enum err err = peek_list_bases(disk, folder, &list, why);

    out->count = (uint32_t)list.count;
    out->items = arena_array(arena, list.count, sizeof(*out->items));
    out->bases = arena_array(arena, list.count, sizeof(*out->bases));
    for (size_t i = 0; i < list.count && !err; i++) {
        bool is_active = i + 1 == list.count;

        out->bases[i] = list.bases[i];
        out->items[i].end_offset =
            is_active ? MAX(end, list.bases[i]) : list.bases[i + 1];
        err = peek_measure(disk, folder, list.bases[i], is_active,
                           &out->items[i], why);
    }
    mem_free(list.bases);
    return err;
}

struct peek_time {
    int64_t time_ms;
    int64_t offset; /* all records below it are older */
};

static bool peek_skip_older(void *arg, const struct batch_header *batch,
                            const struct record *record)
{
    struct peek_time *search = arg;
    bool is_older = record_timestamp(batch, record) < search->time_ms;

    search->offset = batch->base_offset + record->offset_delta + is_older;
    return is_older;
}

int64_t peek_find_time(struct disk *disk, const char *folder,
                       const struct peek_segments *segments, int64_t time_ms)
{
    struct peek_time search = {.time_ms = time_ms};
    struct peek peek = {.folder = folder,
                        .bytes_max = PEEK_TIME_BYTES_MAX,
                        .each = peek_skip_older,
                        .arg = &search};
    uint32_t i = 0;

    while (i < segments->count && segments->items[i].max_timestamp < time_ms) {
        search.offset = segments->items[i++].end_offset;
    }
    if (i < segments->count) {
        int64_t base = segments->bases[i];
        int64_t older =
            segments->items[i].bytes <= PEEK_SMALL_BYTES
                ? base
                : peek_floor(disk, folder, base, INDEX_TIMES, time_ms - 1)
                      .value;

        search.offset = peek.from = MAX(base, older);
        peek.to = segments->items[i].end_offset;
        (void)!peek_records(disk, &peek, NULL);
    }
    return search.offset;
}

/* The first offset of the batch that holds the byte at this position. */
static int64_t peek_find_position(struct disk *disk, const char *folder,
                                  int64_t base, uint64_t position)
{
    struct index_entry limit = {INT64_MAX, (int64_t)position};
    char path[NAMES_PATH_BYTES];
    struct scan_batch batch;
    struct scan scan;
    struct file *file;
    int64_t offset = base;
    uint64_t end;

    names_path(path, folder, base, NAMES_LOG);
    if (file_open(disk, path, FILE_READ, &file, NULL)) {
        return base;
    }
    if (file_size(file, &end, NULL) == ERR_NONE) {
        scan_init(
            &scan, file,
            (uint64_t)peek_search(disk, folder, base, INDEX_OFFSETS, limit)
                .value,
            end);
        scan.headers_only = scan.skims = true;
        while (scan.position <= position && !scan_next(&scan, &batch, NULL)) {
            offset = batch.header.base_offset;
        }
        scan_fini(&scan);
    }
    file_close(file);
    return offset;
}

int64_t peek_find_size(struct disk *disk, const char *folder,
                       const struct peek_segments *segments, uint64_t bytes)
{
    for (uint32_t i = segments->count; i > 0; i--) {
        const struct retain_segment *segment = &segments->items[i - 1];

        if (bytes == 0) {
            return segment->end_offset;
        }
        if (segment->bytes > bytes) {
            return peek_find_position(disk, folder, segments->bases[i - 1],
                                      segment->bytes - bytes);
        }
        bytes -= segment->bytes;
    }
    return 0;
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

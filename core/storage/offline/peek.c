/* peek.c - see peek.h. */
#include "storage/offline/peek.h"

#include "storage/producer/aborted_set.h"
#include "storage/files/names.h"
#include "storage/files/small_files.h"
#include "storage/offline/reader.h"
#include "wire/marker.h"

enum {
    PEEK_PAYLOAD_MAX = 64 << 20,
    /* Such a segment is read without its indexes: on another broker's disk,
     * each further file costs a request. */
    PEEK_SMALL_BYTES = 8 << 10,
    PEEK_TIME_BYTES_MAX = 16 << 20, /* read behind an entry of the time index */
};

/* False: the search is over. */
static bool peek_batch(const struct peek *peek, struct batch_reader *reader,
                       const struct scan_batch *batch)
{
    const struct batch_header *h = &batch->header;
    struct arena arena = {0};
    struct record_iter iter;
    struct record record;
    struct str payload;
    bool goes_on = !batch_reader_take(reader, batch, &arena, &payload, NULL);

    if (goes_on && peek->each_batch != NULL) {
        goes_on = peek->each_batch(peek->arg, h, payload);
    } else if (goes_on) {
        record_iter_init(&iter, h, payload);
        while (goes_on && record_iter_next(&iter, &record)) {
            goes_on = !peek_wants(peek, h, &record) ||
                      peek->each(peek->arg, h, &record);
        }
    }
    arena_reset(&arena);
    return goes_on;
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

static enum err peek_walk(struct peek *peek, struct segment_list *segments,
                          const struct aborted_list *aborted, struct why *why)
{
    struct batch_reader reader;
    struct scan_batch batch;
    const struct batch_header *h = &batch.header;
    uint64_t bytes = 0;
    enum err err = ERR_NONE;

    batch_reader_init(&reader, segments, peek->from, peek->to, INT64_MIN);
    reader.payload_bytes_max = PEEK_PAYLOAD_MAX;
    reader.small_bytes = PEEK_SMALL_BYTES;
    reader.stops_at_damage = true;
    while (!peek->is_cut && !(err = batch_reader_next(&reader, &batch, why))) {
        if (bytes > peek->bytes_max) {
            peek->is_cut = true;
        } else if (peek->each_header != NULL) {
            peek_header(peek, &reader.scan, &batch);
        } else if ((h->attributes & BATCH_CONTROL) == 0 &&
                   aborted_set_find(aborted, h->producer_id, h->base_offset) ==
                       NULL) {
            bytes += (uint32_t)h->bytes;
            peek->is_cut = !peek_batch(peek, &reader, &batch);
        }
    }
    peek->has_skipped = reader.has_skipped;
    batch_reader_fini(&reader);
    /* A deleted file is not an error. */
    return err == ERR_NOT_FOUND || err == ERR_UNKNOWN_TOPIC_OR_PARTITION
               ? ERR_NONE
               : err;
}

enum err peek_records(struct disk *disk, struct peek *peek, struct why *why)
{
    struct segment_list segments = {.disk = disk, .folder = peek->folder};
    struct aborted_list aborted = {0};
    enum err err = segment_list_read(&segments, why);

    if (!err && peek->skips_aborted) {
        err = aborted_set_load(disk, peek->folder, &aborted, why);
    }
    peek->is_cut = peek->has_skipped = false;
    err = err ? err : peek_walk(peek, &segments, &aborted, why);
    aborted_list_fini(&aborted);
    segment_list_fini(&segments);
    return err;
}

/* Opens the segment with this base for a scan of its headers, from a batch at
 * the position or before it. Ends with peek_close().
 * Errors: ERR_NOT_FOUND (retention or compaction was faster), ERR_DISK. */
static enum err peek_open(struct segment_list *segments, int64_t base,
                          uint64_t position, struct scan *scan, struct why *why)
{
    struct segment_name name = {0};
    struct file *file = NULL;
    uint64_t bytes = 0;
    enum err err = segment_list_open(segments, base, &name, &file, why);

    if (!err) {
        err = name.base == base ? file_size(file, &bytes, why) : ERR_NOT_FOUND;
    }
    if (err) {
        file_close(file);
        return err;
    }
    scan_init(scan, file, 0, bytes);
    scan->headers_only = scan->skims = true;
    if (bytes > PEEK_SMALL_BYTES) {
        batch_reader_seek_position(segments, base, MIN(position, bytes - 1),
                                   scan);
    }
    return ERR_NONE;
}

static void peek_close(struct scan *scan)
{
    scan_fini(scan);
    file_close(scan->file);
}

/* The indexes lack the last batches, and the file of the active segment may end
 * with zeros. out->end_offset: behind its last batch. */
static enum err peek_measure(struct segment_list *segments, int64_t base,
                             bool is_active, struct retain_segment *out,
                             struct why *why)
{
    struct scan_batch batch;
    struct scan scan;
    enum err err = peek_open(segments, base, UINT64_MAX, &scan, why);

    *out = (struct retain_segment){.end_offset = base, .max_timestamp = -1};
    if (err) {
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    if (scan.end > PEEK_SMALL_BYTES) {
        out->max_timestamp =
            batch_reader_find_time(segments, base, INT64_MAX).key;
    }
    scan.skims = false;
    while (!scan_next(&scan, &batch, NULL)) {
        out->end_offset = batch_last_offset(&batch.header) + 1;
        out->max_timestamp =
            MAX(out->max_timestamp, batch.header.max_timestamp);
    }
    out->bytes = is_active ? scan.position : scan.end;
    peek_close(&scan);
    return ERR_NONE;
}

enum err peek_list_segments(struct disk *disk, const char *folder, int64_t end,
                            struct arena *arena, struct peek_segments *out,
                            struct why *why)
{
    struct segment_list list = {.disk = disk, .folder = folder};
    enum err err = segment_list_read(&list, why);
    size_t count = list.count;
    /* A copy, because a file that has gone makes the list change. */
    struct segment_name *names = arena_array(arena, count, sizeof(*names));

    for (size_t i = 0; i < count; i++) {
        names[i] = list.items[i];
    }
    *out = (struct peek_segments){
        .items = arena_array(arena, count, sizeof(*out->items)),
        .bases = arena_array(arena, count, sizeof(*out->bases))};
    for (size_t i = 0; i < count && !err;) {
        struct segment_name name = names[i++];
        struct retain_segment *it = &out->items[out->count];

        out->bases[out->count++] = name.base;
        err = peek_measure(&list, name.base, i == count, it, why);
        /* The segments that a swap replaces must not count twice. */
        while (name.is_swap && i + 1 < count &&
               names[i].base < it->end_offset) {
            i++;
        }
        it->end_offset = i == count ? MAX(end, name.base) : names[i].base;
    }
    segment_list_fini(&list);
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
        struct segment_list list = {.disk = disk, .folder = folder};
        int64_t base = segments->bases[i];
        int64_t older =
            segments->items[i].bytes <= PEEK_SMALL_BYTES
                ? base
                : batch_reader_find_time(&list, base, time_ms - 1).value;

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
    struct segment_list list = {.disk = disk, .folder = folder};
    struct scan_batch batch;
    struct scan scan;
    int64_t offset = base;

    if (peek_open(&list, base, position, &scan, NULL) == ERR_NONE) {
        while (scan.position <= position && !scan_next(&scan, &batch, NULL)) {
            offset = batch.header.base_offset;
        }
        peek_close(&scan);
    }
    segment_list_fini(&list);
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
    struct segment_list list = {.disk = disk, .folder = folder};
    enum err err = segment_list_read(&list, NULL);
    int64_t last = segment_list_last(&list);
    bool has_swap = list.has_swap;

    segment_list_fini(&list);
    if (err != ERR_NONE || has_swap) {
        return err == ERR_NOT_FOUND;
    }
    return last < 0 || peek_is_cut_short(disk, folder, last);
}

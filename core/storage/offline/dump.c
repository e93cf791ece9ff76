/* dump.c - one pass over each segment, with its indexes beside.
 *
 * Index entries are sorted as the batches are, so each is compared when the
 * scan comes to the batch that it should speak of. */
#include "storage/offline/dump.h"

#include "storage/producer/txn_index.h"
#include "base/arena.h"
#include "base/array.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "storage/offline/index_check_core.h"
#include "storage/files/small_files.h"
#include "storage/files/epochs_core.h"
#include "storage/files/names.h"
#include "storage/producer/producer_files_core.h"
#include "storage/files/scan.h"
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    DUMP_PAYLOAD_MAX = 256 << 20,
    DUMP_FILE_MAX = 1 << 30,
    DUMP_TEXT_BYTES = 400,
    DUMP_OFFSET_ENTRY = 8,
    DUMP_TIME_ENTRY = 12,
};

/* Names of one kind, as 20-digit bases. */
struct dump_bases {
    int64_t *list;
    size_t count;
    size_t capacity;
};

struct dump {
    struct disk *disk;
    const struct dump_options *options;
    struct dump_counts *counts;
    const char *folder;
    const char *partition;
    bool records; /* tell each */
    struct dump_bases logs;
    struct dump_bases snapshots;
    struct dump_bases deeps;
    struct small_files_point point;
    struct epochs epochs;
    bool doubts_epochs; /* the point has another checksum for their file */
    bool has_point;     /* these two files are there */
    bool was_compacted;
    bool has_gaps; /* between two good batches of a segment */
    struct recover_list list;
    struct index_check aborts;
    bool checks_aborts;        /* in this segment */
    struct damage_list stored; /* the broker's list, less what was told */
    int64_t last_base;         /* of the segments; -1: there is none */
    int64_t mark;              /* the start in a file's name; -1: none */
    int64_t start;             /* of the log; -1: not stored */
    int64_t expected;          /* the lowest offset that may come */
    int64_t replay_end;        /* of the write-ahead log; -1: none */
    int64_t replay_start;      /* see redo_start_of() */
    int64_t swap;     /* the base of a segment that is replacing others ... */
    bool is_swapping; /* ... if there is one */
    enum err err;
};

/* An index file in memory, and how far it has been compared. */
struct dump_index {
    char name[64];
    char *bytes;
    size_t count;
    size_t at;
    size_t each;
};

static void dump_tell(struct dump *d, struct dump_event event)
{
    event.folder = d->folder;
    event.partition = d->partition;
    event.start_offset = d->start;
    d->counts->problems += event.kind == DUMP_PROBLEM;
    d->counts->losses += event.end_offset > 0;
    d->counts->tails += event.kind == DUMP_TAIL;
    if (d->options->each != NULL) {
        d->options->each(d->options->arg, &event);
    }
}

static void dump_problem(struct dump *d, const char *file, uint64_t position,
                         int64_t offset, const char *format, ...)
    PRINTF_LIKE(5, 6);

static void dump_problem(struct dump *d, const char *file, uint64_t position,
                         int64_t offset, const char *format, ...)
{
    char text[DUMP_TEXT_BYTES];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    dump_tell(d, (struct dump_event){.kind = DUMP_PROBLEM,
                                     .file = file,
                                     .position = position,
                                     .offset = offset,
                                     .text = text});
}

/* Tells that the log lacks good batches for [from, to). */
static void dump_loss(struct dump *d, int64_t base, uint64_t position,
                      int64_t from, int64_t to, const char *text)
{
    char name[64];

    (void)snprintf(name, sizeof(name), "%020" PRId64 NAMES_LOG, base);
    (void)damage_remove(&d->stored, from, to);
    index_check_skip(&d->aborts, to);
    dump_tell(
        d, (struct dump_event){.kind = DUMP_PROBLEM,
                               .file = name,
                               .position = position,
                               .offset = from,
                               .end_offset = to > MAX(from, d->start) ? to : 0,
                               .text = text});
}

/* The retention of a running broker may have renamed the mark meanwhile. */
static bool dump_has_mark(const struct dump *d)
{
    char path[NAMES_PATH_BYTES];

    names_path(path, d->folder, MAX(d->mark, 0), NAMES_MARK);
    return d->mark >= 0 && disk_exists(d->disk, path);
}

/* A running broker may have created the segment since the folder was listed. */
static bool dump_has_segment(const struct dump *d, int64_t base)
{
    char path[NAMES_PATH_BYTES];

    names_path(path, d->folder, base, NAMES_LOG);
    return disk_exists(d->disk, path);
}

/* The batches of the segment end at position and at d->expected, and the log
 * goes on at to. Tells the offsets between them, a file at a time. */
static void dump_gap(struct dump *d, int64_t base, uint64_t position,
                     int64_t to)
{
    int64_t from = MAX(d->expected, d->start);
    bool may_have_gaps = d->list.entries == NULL &&
                         (d->was_compacted || d->has_gaps || !d->has_point);

    while (from < to) {
        const struct recover_listed *entry = recover_list_find(&d->list, from);
        int64_t next = recover_list_next(&d->list, from + 1, to);
        int64_t end = recover_lost_end(&d->list, from, next);
        int64_t file = entry != NULL ? MAX(entry->base, base) : base;

        if (end > from && file != base && !dump_has_segment(d, file)) {
            dump_loss(d, file, 0, from, end, "the segment file is missing");
        } else if (end > from && file == base && !may_have_gaps) {
            dump_loss(
                d, MAX(base, 0), position, from, end,
                base < 0        ? "the oldest segment files are missing"
                : position == 0 ? "the segment is empty, or was missing"
                : entry != NULL
                    ? "the segment is too short"
                    : "the segment is too short, or the next one is missing");
        }
        from = next;
    }
}

/* ---- indexes ---- */

/* Entries that were never written, at the end: a running Kafka makes the files
 * of its last segment as large as they may become. */
static bool dump_index_is_blank(const struct dump_index *index, size_t at)
{
    const char *entry = index->bytes + at * index->each;

    for (size_t i = 0; i < index->each; i++) {
        if (entry[i] != 0) {
            return false;
        }
    }
    return true;
}

static void dump_index_open(struct dump *d, struct dump_index *index,
                            int64_t base, const char *suffix, size_t each)
{
    bool is_last = base == d->logs.list[d->logs.count - 1];
    char path[NAMES_PATH_BYTES];
    size_t bytes = 0;
    enum err err;

    names_path(path, d->folder, base, suffix);
    *index = (struct dump_index){.each = each};
    (void)snprintf(index->name, sizeof(index->name), "%020" PRId64 "%s", base,
                   suffix);
    err = disk_read_all(d->disk, path, DUMP_FILE_MAX, &index->bytes, &bytes,
                        NULL);
    if (err && err != ERR_NOT_FOUND) {
        dump_problem(d, index->name, 0, -1, "cannot be read: %s",
                     err_text(err));
    }
    if (bytes % each != 0) {
        dump_problem(d, index->name, bytes, -1, "ends inside an entry");
    }
    index->count = bytes / each;
    while (is_last && index->count > 0 &&
           dump_index_is_blank(index, index->count - 1)) {
        index->count--;
    }
}

/* Compares the offset entries that point to this batch, or before it. */
static void dump_offsets(struct dump *d, struct dump_index *index, int64_t base,
                         const struct scan_batch *batch)
{
    for (; index->at < index->count; index->at++) {
        const char *entry = index->bytes + index->at * index->each;
        int64_t offset = base + bytes_get_i32(entry);
        int64_t position = bytes_get_i32(entry + 4);

        if (position > (int64_t)batch->position) {
            return;
        }
        if (position < (int64_t)batch->position ||
            offset != batch_last_offset(&batch->header)) {
            dump_problem(d, index->name, index->at * index->each, offset,
                         "entry says that offset %" PRId64
                         " is at position %" PRId64 ", and it is not",
                         offset, position);
        }
    }
}

/* The same for the time entries; max: the largest timestamp up to this batch,
 * which lies in the batch that ends at max_offset. */
static void dump_times(struct dump *d, struct dump_index *index, int64_t base,
                       const struct scan_batch *batch, int64_t max,
                       int64_t max_offset)
{
    for (; index->at < index->count; index->at++) {
        const char *entry = index->bytes + index->at * index->each;
        int64_t time = bytes_get_i64(entry);
        int64_t offset = base + bytes_get_i32(entry + 8);

        if (offset > batch_last_offset(&batch->header)) {
            return;
        }
        if (offset != max_offset || time != max) {
            dump_problem(d, index->name, index->at * index->each, offset,
                         "entry says that offset %" PRId64
                         " has the largest timestamp %" PRId64
                         " so far, and it has not",
                         offset, time);
        }
    }
}

/* Entries that nothing was found for. */
static void dump_index_close(struct dump *d, struct dump_index *index)
{
    if (index->at < index->count) {
        dump_problem(d, index->name, index->at * index->each, -1,
                     "%zu entries are behind the last batch",
                     index->count - index->at);
    }
    mem_free(index->bytes);
}

/* The index is complete only below the flushed point. Without a point, as in
 * a backup or in Kafka's folder, only an existing file is checked. */
static void dump_aborts_open(struct dump *d, int64_t base)
{
    char path[NAMES_PATH_BYTES];
    enum err err;

    names_path(path, d->folder, base, TXN_INDEX_SUFFIX);
    d->checks_aborts = d->has_point || disk_exists(d->disk, path);
    err = txn_index_read(d->disk, path, &d->aborts.entries, NULL);
    if (err && base < d->point.base) {
        dump_problem(d, path + strlen(d->folder) + 1, 0, -1,
                     "cannot be read: %s", err_text(err));
        d->checks_aborts = false;
    }
}

static void dump_aborts_close(struct dump *d, int64_t base)
{
    struct index_check *check = &d->aborts;
    char name[64];

    index_check_end_entries(check);
    if (check->fault != NULL && d->checks_aborts &&
        check->fault_offset >= d->start &&
        (base < d->point.base || !d->has_point ||
         (d->point.seal == SMALL_FILES_SEALED &&
          check->fault_offset < d->point.offset))) {
        (void)snprintf(name, sizeof(name), "%020" PRId64 TXN_INDEX_SUFFIX,
                       base);
        dump_problem(d, name, 0, check->fault_offset, "the file %s",
                     check->fault);
    }
    check->fault = NULL;
}

/* ---- batches ---- */

static void dump_records(struct dump *d, const char *file,
                         const struct scan_batch *batch, const uint8_t *bytes)
{
    const struct batch_header *h = &batch->header;
    struct arena arena = {0};
    struct record_iter iter;
    struct record record;
    struct str payload = STR_NULL;
    enum err err = batch_payload(bytes, h, DUMP_PAYLOAD_MAX, &arena, &payload);

    if (err) {
        dump_problem(d, file, batch->position, h->base_offset,
                     "records do not unpack: %s", err_text(err));
        arena_reset(&arena);
        return;
    }
    record_iter_init(&iter, h, payload);
    while (record_iter_next(&iter, &record)) {
        d->counts->records++;
        if (d->records) {
            dump_tell(d, (struct dump_event){
                             .kind = DUMP_RECORD,
                             .file = file,
                             .position = batch->position,
                             .offset = h->base_offset + record.offset_delta,
                             .batch = h,
                             .record = &record,
                             .timestamp = record_timestamp(h, &record)});
        }
    }
    err = record_iter_finish(&iter);
    if (err) {
        dump_problem(d, file, batch->position, h->base_offset,
                     "records do not match the header");
    }
    arena_reset(&arena);
}

/* A good batch, which ends at d->expected, lies in a range that the broker has
 * listed: the file was put back. */
static void dump_disprove(struct dump *d, int64_t offset)
{
    struct log_damage range = {.from = offset, .to = d->expected};

    if (d->was_compacted) {
        (void)damage_find(&d->stored, offset, d->expected, &range);
    }
    if (!damage_cause_is_stale(range.cause) ||
        (range.cause == LOG_DAMAGE_STALE && range.position == 0)) {
        (void)damage_remove(&d->stored, range.from, range.to);
    }
}

/* Blames the file of epochs, once, if it is in doubt and a batch disagrees. */
static void dump_epoch(struct dump *d, const struct batch_header *h)
{
    if (d->doubts_epochs && h->leader_epoch >= 0 &&
        h->base_offset >= d->start && h->base_offset < d->point.offset &&
        epochs_of(&d->epochs, h->base_offset) != h->leader_epoch) {
        dump_problem(d, NAMES_EPOCHS, 0, h->base_offset,
                     "the file lacks this batch's leader epoch %d",
                     h->leader_epoch);
        d->doubts_epochs = false;
        epochs_fini(&d->epochs);
    }
}

static enum err dump_batch(struct dump *d, const char *file, struct scan *scan,
                           const struct scan_batch *batch, struct why *why)
{
    const struct batch_header *h = &batch->header;
    uint8_t *bytes = mem_alloc((size_t)h->bytes);
    enum err err = scan_load(scan, batch, bytes, why);
    struct control_marker marker;
    bool is_marker = !err && marker_parse(bytes, h, &marker);

    d->counts->batches++;
    d->counts->bytes += (uint32_t)h->bytes;
    dump_tell(d, (struct dump_event){.kind = DUMP_BATCH,
                                     .file = file,
                                     .position = batch->position,
                                     .offset = h->base_offset,
                                     .batch = h,
                                     .marker = is_marker ? &marker : NULL});
    d->has_gaps = d->has_gaps || h->base_offset > d->expected;
    d->expected = batch_last_offset(h) + 1;
    dump_disprove(d, h->base_offset);
    dump_epoch(d, h);
    if (!err) {
        index_check_note(&d->aborts, h, is_marker ? &marker : NULL);
        dump_records(d, file, batch, bytes);
    }
    mem_free(bytes);
    return err;
}

/* A bad batch is a tail above the flushed point, and damage below it. Returns
 * whether the scan goes on. */
static bool dump_bad(struct dump *d, const char *file, int64_t base,
                     struct scan *scan, int64_t high, const struct why *why)
{
    uint64_t position = scan->position;
    struct scan_batch batch;
    bool found;
    bool sure = d->point.offset >= 0 &&
                (base < d->point.base ||
                 (base == d->point.base && position < d->point.position));

    if (!sure && d->expected < d->replay_end) {
        return false; /* dump_replay() reports it */
    }
    if (!sure) {
        dump_tell(d, (struct dump_event){.kind = DUMP_TAIL,
                                         .file = file,
                                         .position = position,
                                         .offset = d->expected,
                                         .text = why->text});
        return false;
    }
    found = scan_resync(scan, d->expected + 1, high, NULL) == ERR_NONE;
    if (found) {
        uint64_t next = scan->position;

        high = scan_next(scan, &batch, NULL) ? high : batch.header.base_offset;
        scan->position = next;
    }
    high = high == INT64_MAX ? d->point.offset : high;
    if (high > d->start) { /* nobody reads or repairs deleted records */
        dump_loss(d, base, position, d->expected, high, why->text);
    }
    index_check_skip(&d->aborts, high);
    d->expected = MAX(d->expected, high);
    return found;
}

/* Where the next segment begins; INT64_MAX: there is none. */
static int64_t dump_next_base(const struct dump *d, int64_t base)
{
    int64_t next = INT64_MAX;

    for (size_t i = 0; i < d->logs.count; i++) {
        if (d->logs.list[i] > base) {
            next = MIN(next, d->logs.list[i]);
        }
    }
    return next;
}

/* Of what is not known to be on the disk, the file may not know yet. */
static int32_t dump_epoch_of(void *arg, int64_t offset)
{
    const struct dump *d = arg;

    return offset < d->point.offset && !d->doubts_epochs
               ? epochs_of(&d->epochs, offset)
               : -1;
}

/* One .log, which is open, with its indexes. */
static enum err dump_scan(struct dump *d, const char *name, int64_t base,
                          struct file *file, uint64_t end, struct why *why)
{
    struct dump_index offsets;
    struct dump_index times;
    struct scan_batch batch;
    struct scan scan;
    int64_t max = -1;
    int64_t max_offset = -1;
    int64_t next_base = dump_next_base(d, base);
    enum err err = ERR_NONE;

    dump_index_open(d, &offsets, base, NAMES_INDEX, DUMP_OFFSET_ENTRY);
    dump_index_open(d, &times, base, NAMES_TIMES, DUMP_TIME_ENTRY);
    scan_init(&scan, file, 0, end);
    scan.epoch_of = dump_epoch_of;
    scan.epoch_arg = d;
    for (;;) {
        bool is_below_point =
            base == d->point.base && scan.position < d->point.position;
        int64_t high =
            is_below_point ? MIN(next_base, d->point.offset) : next_base;

        err = scan_next_in(&scan, d->expected, high, &batch, why);
        if (err == ERR_NOT_FOUND || err == ERR_DISK) {
            break;
        }
        if (err) {
            if (!dump_bad(d, name, base, &scan, high, why)) {
                err = ERR_NONE;
                break;
            }
            continue;
        }
        if (batch.header.max_timestamp > max) {
            max = batch.header.max_timestamp;
            max_offset = batch_last_offset(&batch.header);
        }
        dump_offsets(d, &offsets, base, &batch);
        dump_times(d, &times, base, &batch, max, max_offset);
        err = dump_batch(d, name, &scan, &batch, why);
        if (err) {
            break;
        }
    }
    scan_fini(&scan);
    dump_index_close(d, &offsets);
    dump_index_close(d, &times);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

static enum err dump_segment(struct dump *d, size_t at, struct why *why)
{
    int64_t base = d->logs.list[at];
    char path[NAMES_PATH_BYTES];
    const char *name = path + strlen(d->folder) + 1;
    struct file *file = NULL;
    uint64_t end = 0;
    enum err err;

    names_path(path, d->folder, base, NAMES_LOG);
    d->counts->segments++;
    dump_tell(d, (struct dump_event){
                     .kind = DUMP_SEGMENT, .file = name, .offset = base});
    if (base < d->expected) {
        dump_problem(d, name, 0, base, "the segment before it ends at %" PRId64,
                     d->expected);
    }
    if (at == 0 && dump_has_mark(d)) {
        dump_gap(d, -1, 0, MIN(base, d->point.base));
    }
    d->expected = base;
    err = file_open(d->disk, path, FILE_READ, &file, why);
    if (!err) {
        err = file_size(file, &end, why);
    }
    if (!err) {
        dump_aborts_open(d, base);
        err = dump_scan(d, name, base, file, end, why);
    }
    if (!err && base < d->point.base) {
        int64_t next = MIN(dump_next_base(d, base), d->point.base);

        dump_gap(d, base, end, next);
    }
    dump_aborts_close(d, base);
    file_close(file);
    return err;
}

/* ---- the small files ---- */

enum { DUMP_SECTOR_BYTES = 512 };

/* Whether the file looks as a power cut leaves an unsynced one: it ends at the
 * end of a sector, or a sector has only zeros. */
static bool dump_is_torn(const char *bytes, size_t count)
{
    static const char zeros[DUMP_SECTOR_BYTES];

    for (size_t at = 0; at < count; at += sizeof(zeros)) {
        if (memcmp(bytes + at, zeros, MIN(count - at, sizeof(zeros))) == 0) {
            return true;
        }
    }
    return count % sizeof(zeros) == 0;
}

static void dump_state(struct dump *d, const char *name, bool is_deep)
{
    char path[NAMES_PATH_BYTES];
    struct producer_state state;
    char *bytes = NULL;
    size_t count = 0;
    int64_t offset = -1;
    enum err err;

    names_join(path, d->folder, name);
    producer_state_init(&state, INT64_MAX);
    if (is_deep) {
        err = small_files_load_state(d->disk, path, &offset, &bytes, &count,
                                     NULL);
        err = err ? err
                  : producer_files_decode_deep(&state, str_sub(bytes, count));
    } else {
        err = disk_read_all(d->disk, path, DUMP_FILE_MAX, &bytes, &count, NULL);
        err =
            err ? err
                : producer_files_decode_kafka(&state, str_sub(bytes, count), 0);
    }
    /* These are not synced: a power failure may leave producer-state in any
     * shape, and a new snapshot torn. */
    if (err && err != ERR_NOT_FOUND && err != ERR_DISK &&
        (is_deep ? strcmp(name, NAMES_STATE) == 0
                 : dump_is_torn(bytes, count))) {
        dump_tell(d, (struct dump_event){
                         .kind = DUMP_TAIL,
                         .file = name,
                         .offset = -1,
                         .text = "cannot be read; a start does not need it"});
    } else if (err && err != ERR_NOT_FOUND) {
        dump_problem(d, name, 0, offset, "producers' state cannot be read: %s",
                     err_text(err));
    }
    producer_state_fini(&state);
    mem_free(bytes);
}

static void dump_states(struct dump *d)
{
    char name[64];

    for (size_t i = 0; i < d->snapshots.count; i++) {
        (void)snprintf(name, sizeof(name), "%020" PRId64 NAMES_SNAPSHOT,
                       d->snapshots.list[i]);
        dump_state(d, name, false);
    }
    for (size_t i = 0; i < d->deeps.count; i++) {
        (void)snprintf(name, sizeof(name), "%020" PRId64 NAMES_DEEP,
                       d->deeps.list[i]);
        dump_state(d, name, true);
    }
    dump_state(d, NAMES_STATE, true);
}

static void dump_start(struct dump *d)
{
    enum err err = small_files_load_start(d->disk, d->folder, &d->start, NULL);

    if (err) {
        d->start = -1;
        dump_problem(d, NAMES_START, 0, -1, "cannot be read: %s",
                     err_text(err));
    } else if (d->start > d->mark && dump_has_mark(d)) {
        dump_problem(d, NAMES_START, 0, -1,
                     "has the start %" PRId64 " instead of %" PRId64, d->start,
                     d->mark);
        d->start = d->mark;
    }
    d->start = MAX(d->start, d->mark > 0 ? d->mark : -1);
}

static void dump_lists(struct dump *d)
{
    enum err err = small_files_load_list(d->disk, d->folder, &d->list, NULL);

    /* It is not synced, so a power failure may leave it empty. */
    if (err && err != ERR_NOT_FOUND) {
        dump_tell(d, (struct dump_event){
                         .kind = DUMP_TAIL,
                         .file = NAMES_SEGMENTS,
                         .offset = -1,
                         .text = "cannot be read; the next start rebuilds it"});
    }
    err = small_files_load_damage(d->disk, d->folder, &d->stored, NULL);
    if (err) {
        dump_problem(d, NAMES_DAMAGE, 0, -1, "cannot be read: %s",
                     err_text(err));
    }
}

/* Tells the offsets that are missing below the flushed point, and the damage
 * that only the broker's list knows. */
static void dump_end(struct dump *d)
{
    int64_t end = small_files_batches_end(&d->point);
    int64_t from;

    if (d->logs.count == 0) {
        dump_gap(d, -1, 0, d->point.base);
    }
    from = MAX(MAX(d->expected, d->start), d->point.base);
    if (from < end && d->last_base <= d->point.base) {
        char text[DUMP_TEXT_BYTES];

        (void)snprintf(
            text, sizeof(text),
            "%sthe log ends at %" PRId64 ", below the flushed point %" PRId64,
            d->last_base < d->point.base ? "the segment file is missing: " : "",
            from, d->point.offset);
        dump_loss(d, d->point.base, 0, from, end, text);
    }
    (void)damage_remove(&d->stored, 0, d->start);
    while (d->stored.count > 0) {
        struct log_damage range = d->stored.ranges[0];

        dump_loss(d, range.base, range.position, range.from, range.to,
                  damage_cause_text(range.cause));
    }
}

/* After a power cut, the last records may be only in the write-ahead log. */
static void dump_replay(struct dump *d)
{
    int64_t from = MAX(d->expected, d->point.offset);
    char text[DUMP_TEXT_BYTES];

    if (MAX(from, 0) < d->replay_start) {
        dump_loss(d, MAX(d->last_base, 0), 0, from,
                  MAX(from + 1, MIN(d->replay_start, d->replay_end)),
                  "the folder is older than the write-ahead log");
        from = d->replay_start;
    }
    if (from >= d->replay_end) {
        return;
    }
    (void)snprintf(text, sizeof(text),
                   "the next start of the broker replays offsets %" PRId64
                   " to %" PRId64 " from the write-ahead log; keep log/*.wal",
                   from, d->replay_end - 1);
    dump_tell(d, (struct dump_event){
                     .kind = DUMP_TAIL, .offset = from, .text = text});
}

static void dump_epochs(struct dump *d)
{
    char path[NAMES_PATH_BYTES];
    char *text = NULL;
    size_t count = 0;
    enum err err;

    names_join(path, d->folder, NAMES_EPOCHS);
    err = disk_read_all(d->disk, path, DUMP_FILE_MAX, &text, &count, NULL);
    d->doubts_epochs =
        d->point.epochs_crc != 0 &&
        d->point.epochs_crc != (err ? 0 : crc32c(0, text, count));
    if (!err) {
        err = epochs_decode(&d->epochs, str_sub(text, count));
    }
    if (err && err != ERR_NOT_FOUND) {
        dump_problem(d, NAMES_EPOCHS, 0, -1, "cannot be read: %s",
                     err_text(err));
        d->doubts_epochs = false;
    }
    mem_free(text);
}

/* ---- folders ---- */

static void dump_bases_add(struct dump_bases *bases, int64_t base)
{
    *ARRAY_PUSH(NULL, bases->list, bases->count, bases->capacity) = base;
}

static int dump_compare(const void *a, const void *b)
{
    int64_t left = *(const int64_t *)a;
    int64_t right = *(const int64_t *)b;

    return (left > right) - (left < right);
}

static void dump_name(void *arg, const char *name, bool is_folder)
{
    struct dump *d = arg;
    int64_t base;

    if (is_folder) {
        return;
    }
    if (names_parse(name, NAMES_LOG, &base)) {
        dump_bases_add(&d->logs, base);
        d->last_base = MAX(d->last_base, base);
    } else if (names_parse(name, NAMES_MARK, &base)) {
        d->mark = MAX(d->mark, base);
    } else if (strcmp(name, NAMES_POINT) == 0) {
        d->has_point = true;
    } else if (strcmp(name, NAMES_CLEAN) == 0) {
        d->was_compacted = true;
    } else if (names_parse(name, NAMES_SNAPSHOT, &base)) {
        dump_bases_add(&d->snapshots, base);
    } else if (names_parse(name, NAMES_DEEP, &base)) {
        dump_bases_add(&d->deeps, base);
    } else if (names_parse(name, NAMES_LOG NAMES_SWAP, &d->swap)) {
        d->is_swapping = true;
    }
}

/* A compacted segment is replacing others: until the next start completes that,
 * the files do not fit each other. */
static void dump_swap(struct dump *d)
{
    char name[64];

    (void)snprintf(name, sizeof(name), "%020" PRId64 NAMES_LOG NAMES_SWAP,
                   d->swap);
    dump_tell(d, (struct dump_event){
                     .kind = DUMP_TAIL,
                     .file = name,
                     .offset = d->swap,
                     .text = "a compaction was interrupted: the next start of "
                             "the broker completes it, then look again"});
}

/* Loads the small files. They are read after the point, so they know all that
 * it knows. */
static void dump_begin(struct dump *d)
{
    dump_tell(d, (struct dump_event){.kind = DUMP_PARTITION});
    if (d->logs.count > 0) {
        qsort(d->logs.list, d->logs.count, sizeof(d->logs.list[0]),
              dump_compare);
    }
    d->replay_end = d->options->replay_end == NULL
                        ? -1
                        : d->options->replay_end(d->options->arg, d->folder,
                                                 &d->replay_start);
    dump_epochs(d);
    dump_start(d);
    dump_lists(d);
    if (d->mark >= 0 && recover_list_end(&d->list) <= d->last_base) {
        small_files_raise_point(
            &d->point, &d->list,
            dump_next_base(d, recover_list_end(&d->list) - 1));
    }
}

/* One partition; *found is false if the folder has no segment and no point. */
static enum err dump_partition(struct disk *disk, const char *folder,
                               const struct dump_options *options,
                               struct dump_counts *counts, bool *found,
                               struct why *why)
{
    const char *slash = strrchr(folder, '/');
    struct dump d = {.disk = disk,
                     .options = options,
                     .counts = counts,
                     .folder = folder,
                     .partition = slash == NULL ? folder : slash + 1,
                     .last_base = -1,
                     .mark = -1,
                     .start = -1};
    /* Before the names: a running broker has created the point's segment. */
    enum err point_err = small_files_load_point(disk, folder, &d.point, why);
    enum err err = disk_list(disk, folder, dump_name, &d, why);

    d.records =
        options->records || (options->wants_records != NULL &&
                             options->wants_records(str_of(d.partition)));
    *found = d.logs.count > 0 || d.has_point;
    if (!err && *found) {
        counts->partitions++;
        err = point_err;
        dump_begin(&d);
    }
    if (d.is_swapping) {
        dump_swap(&d);
        d.logs.count = 0;
    }
    for (size_t i = 0; !err && i < d.logs.count; i++) {
        err = dump_segment(&d, i, why);
    }
    if (!err && *found && !d.is_swapping) {
        dump_states(&d);
        dump_end(&d);
        dump_replay(&d);
    }
    index_check_fini(&d.aborts);
    epochs_fini(&d.epochs);
    damage_fini(&d.stored);
    mem_free(d.list.entries);
    mem_free(d.logs.list);
    mem_free(d.snapshots.list);
    mem_free(d.deeps.list);
    return err;
}

/* Folders in a folder, sorted by name. */
struct dump_folders {
    char **list;
    size_t count;
    size_t capacity;
};

static void dump_folder_name(void *arg, const char *name, bool is_folder)
{
    struct dump_folders *folders = arg;

    if (!is_folder) {
        return;
    }
    *ARRAY_PUSH(NULL, folders->list, folders->count, folders->capacity) =
        mem_dupz(name);
}

static int dump_folder_compare(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* All partitions right below path. */
static enum err dump_below(struct disk *disk, const char *path,
                           const struct dump_options *options,
                           struct dump_counts *counts, struct why *why)
{
    struct dump_folders folders = {0};
    enum err err = disk_list(disk, path, dump_folder_name, &folders, why);

    if (folders.count > 0) {
        qsort(folders.list, folders.count, sizeof(folders.list[0]),
              dump_folder_compare);
    }
    for (size_t i = 0; i < folders.count; i++) {
        char folder[NAMES_PATH_BYTES];
        bool found = false;

        if (!err) {
            names_join(folder, path, folders.list[i]);
            err = dump_partition(disk, folder, options, counts, &found, why);
        }
        mem_free(folders.list[i]);
    }
    mem_free(folders.list);
    return err;
}

/* path is a folder of partitions, or a data folder around one. */
static enum err dump_outer(struct disk *disk, const char *path,
                           const struct dump_options *options,
                           struct dump_counts *counts, struct why *why)
{
    char inner[NAMES_PATH_BYTES];
    enum err err;

    names_join(inner, path, "log");
    err = dump_below(disk, disk_exists(disk, inner) ? inner : path, options,
                     counts, why);
    if (!err && counts->partitions == 0) {
        err = why_set(why, ERR_NOT_FOUND, "no partition in \"%s\"", path);
    }
    return err;
}

enum err dump_folder(struct disk *disk, const char *path,
                     const struct dump_options *options,
                     struct dump_counts *counts, struct why *why)
{
    size_t bytes = strlen(path);
    struct why own = {""}; /* what is wrong with a batch is said in it, too */
    bool found = false;
    char *folder;
    enum err err;

    why = why == NULL ? &own : why;
    *counts = (struct dump_counts){0};
    if (bytes > NAMES_FOLDER_BYTES_MAX) {
        return why_set(why, ERR_NOT_FOUND, "path is too long");
    }
    while (bytes > 1 && path[bytes - 1] == '/') {
        bytes--;
    }
    folder = mem_dup(path, bytes);
    err = dump_partition(disk, folder, options, counts, &found, why);
    if (!err && !found) {
        err = dump_outer(disk, folder, options, counts, why);
    }
    mem_free(folder);
    return err;
}

/* reader.c - from segment to segment, and past damage only if it lies below the
 * wanted offsets.
 *
 * An index may belong to another version of its .log, because compaction
 * replaces them one after another. If the file lacks the batch that the index
 * names, it is read from its start. */
#include "storage/offline/reader.h"

#include <inttypes.h>

enum { READER_BATCH_BYTES_MAX = 256 << 20 };

void batch_reader_init(struct batch_reader *reader,
                       struct segment_list *segments, int64_t from, int64_t to,
                       int64_t since)
{
    *reader =
        (struct batch_reader){.segments = segments,
                              .from = from,
                              .to = to,
                              .since = since,
                              .given_end = -1,
                              .payload_bytes_max = READER_BATCH_BYTES_MAX};
}

static void reader_close(struct batch_reader *reader)
{
    if (reader->file != NULL) {
        scan_fini(&reader->scan);
        file_close(reader->file);
        reader->file = NULL;
    }
}

void batch_reader_fini(struct batch_reader *reader)
{
    reader_close(reader);
}

void batch_reader_restart(struct batch_reader *reader, int64_t offset)
{
    reader_close(reader);
    reader->segments->is_current = false;
    reader->from = offset;
}

void batch_reader_give(struct batch_reader *reader, struct file *file,
                       uint64_t bytes, int64_t end)
{
    reader->file = file;
    reader->files++;
    reader->given_end = end;
    reader->low = 0;
    reader->has_gap = false;
    scan_init(&reader->scan, file, 0, bytes);
    reader->scan.headers_only = true;
}

/* ---- where to begin ---- */

/* The last entry whose key, or else whose value, is not above the bound. The
 * value is -1 if there is none, or if the index cannot be read. */
static struct index_entry reader_look_up(const struct segment_list *segments,
                                         int64_t base, enum index_kind kind,
                                         bool by_value, int64_t bound)
{
    struct index_entry entry = {0};
    struct index index;
    bool found;

    index_init(&index, kind, segments->disk, segments->folder, base);
    found = !index_load(&index, NULL) && index_count(&index) > 0;
    if (found && (by_value ? index.last.value : index.last.key) <= bound) {
        entry = index.last; /* saves a request on another broker's disk */
    } else if (found &&
               (by_value
                    ? index_floor_value(&index, bound, &entry, &found, NULL)
                    : index_floor(&index, bound, &entry, &found, NULL))) {
        found = false;
    }
    index_fini(&index);
    return found ? entry : (struct index_entry){-1, -1};
}

struct index_entry batch_reader_find_time(const struct segment_list *segments,
                                          int64_t base, int64_t time_ms)
{
    return reader_look_up(segments, base, INDEX_TIMES, false, time_ms);
}

/* The first offset in the segment whose record may be as young as since. */
static int64_t reader_not_before(const struct segment_list *segments,
                                 int64_t base, int64_t since)
{
    int64_t older =
        since == INT64_MIN
            ? -1
            : batch_reader_find_time(segments, base, since - 1).value;

    return older < 0 ? base : older + 1;
}

enum err batch_reader_before(struct segment_list *segments, int64_t offset,
                             int64_t since, int64_t *start, struct why *why)
{
    struct segment_name name = {0};
    struct index_entry entry;
    int64_t young;
    enum err err = segment_list_find(segments, offset, &name, why);

    if (err) {
        return err;
    }
    young = reader_not_before(segments, name.base, since);
    entry =
        reader_look_up(segments, name.base, INDEX_OFFSETS, false, offset - 1);
    *start = young > offset ? name.base : MAX(young, entry.key + 1);
    return ERR_NONE;
}

/* Moves a new scan to the batch of an entry of the offset index, and returns
 * its first offset. If the file lacks that batch, it returns base. */
static int64_t reader_jump(struct scan *scan, int64_t base,
                           struct index_entry entry)
{
    struct scan_batch batch;

    if (entry.value <= 0 || (uint64_t)entry.value >= scan->end) {
        return base;
    }
    scan->position = (uint64_t)entry.value;
    if (scan_next(scan, &batch, NULL) ||
        batch_last_offset(&batch.header) != entry.key) {
        scan->position = 0;
        return base;
    }
    scan->position = batch.position;
    return batch.header.base_offset;
}

void batch_reader_seek_position(const struct segment_list *segments,
                                int64_t base, uint64_t position,
                                struct scan *scan)
{
    (void)reader_jump(
        scan, base,
        reader_look_up(segments, base, INDEX_OFFSETS, true, (int64_t)position));
}

/* Moves the scan of a new file near the first batch that is wanted. */
static void reader_seek(struct batch_reader *reader, int64_t base)
{
    int64_t from;

    reader->low = base;
    if (reader->scan.end <= reader->small_bytes) {
        return;
    }
    from = reader_not_before(reader->segments, base, reader->since);
    from = MAX(from, reader->from);
    if (from > base) {
        reader->low = reader_jump(
            &reader->scan, base,
            reader_look_up(reader->segments, base, INDEX_OFFSETS, false, from));
    }
}

static enum err reader_report_gap(struct batch_reader *reader, struct why *why)
{
    return why_set(why, ERR_OFFSET_OUT_OF_RANGE,
                   "no file in \"%s\" has offset %" PRId64,
                   reader->segments->folder, reader->from);
}

/* Opens the file that has from, or the next one. */
static enum err reader_open(struct batch_reader *reader, struct why *why)
{
    struct segment_name name = {0};
    uint64_t end = 0;
    enum err err = reader->from < reader->segments->files_from
                       ? reader_report_gap(reader, why)
                       : segment_list_open(reader->segments, reader->from,
                                           &name, &reader->file, why);

    if (!err && reader->segments->reports_gaps && name.base > reader->from) {
        file_close(reader->file);
        reader->file = NULL;
        return reader_report_gap(reader, why);
    }
    if (err == ERR_NOT_FOUND) {
        return why_wrap(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                        "the files are gone; was the topic deleted?");
    }
    if (err) {
        return err;
    }
    reader->files++;
    reader->name = name;
    reader->given_end = -1;
    reader->opened_at = reader->from;
    reader->is_behind_damage = false;
    err = file_size(reader->file, &end, why);
    scan_init(&reader->scan, reader->file, 0, end);
    reader->scan.headers_only = reader->scan.skims = !reader->stops_at_damage;
    if (!err) {
        reader_seek(reader, name.base);
    }
    return err;
}

/* The file that has from ends below it: the records between were deleted or
 * compacted away. Or a compaction was about to replace the file, so that the
 * first time the folder is listed again.
 * Errors: ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_DAMAGED, ERR_DISK. */
static enum err reader_step_over(struct batch_reader *reader, struct why *why)
{
    int64_t next;
    enum err err = segment_list_read(reader->segments, why);

    if (err == ERR_NOT_FOUND) {
        return why_wrap(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                        "the partition was moved or deleted during the query");
    }
    if (err || !reader->has_gap) {
        reader->has_gap = true;
        return err;
    }
    next = segment_list_next(reader->segments, reader->from);
    if (next == INT64_MAX && !reader->stops_at_damage) {
        return why_set(why, ERR_DAMAGED,
                       "\"%s\" ends at offset %" PRId64
                       ", below its high watermark %" PRId64
                       ": see tidemark log check",
                       reader->segments->folder, reader->from, reader->to);
    }
    if (reader->segments->reports_gaps) {
        return reader_report_gap(reader, why);
    }
    reader->has_skipped |= reader->is_behind_damage;
    reader->from = next;
    reader->has_gap = false;
    return ERR_NONE;
}

/* ---- batch by batch ---- */

/* next: the offset to go on from. */
static enum err reader_damaged(const struct batch_reader *reader,
                               int64_t offset, uint64_t position, int64_t next,
                               const char *what, struct why *why)
{
    return why_set(why, ERR_DAMAGED,
                   "the batch at offset %" PRId64 " is damaged: %s (\"%s\" at "
                   "position %" PRIu64 "); to read on behind it, add: and "
                   "offset >= %" PRId64,
                   offset, what, reader->file->path, position, next);
}

enum err batch_reader_damaged(const struct batch_reader *reader,
                              const struct scan_batch *batch, const char *what,
                              struct why *why)
{
    return reader_damaged(reader, batch->header.base_offset, batch->position,
                          batch_last_offset(&batch->header) + 1, what, why);
}

/* Skips damaged bytes if all offsets that they may have held are below
 * `from`. */
static enum err reader_resync(struct batch_reader *reader, const char *what,
                              struct why *why)
{
    uint64_t damage = reader->scan.position;
    uint64_t position;
    struct scan_batch batch;
    int64_t next;
    enum err err = scan_resync(&reader->scan, reader->low + 1, INT64_MAX, NULL);

    if (!err) {
        position = reader->scan.position;
        err = scan_next(&reader->scan, &batch, NULL);
        reader->scan.position = position;
    }
    next = err ? segment_list_next(reader->segments, reader->low)
               : batch.header.base_offset;
    next = MIN(next, reader->to);
    if (next > reader->from) {
        return reader_damaged(reader, reader->low, damage, next, what, why);
    }
    reader->low = next;
    return ERR_NONE;
}

/* Whether a batch behind a hole reaches into the next segment. Its base offset
 * is wrong then, which the CRC does not show. A compaction may have joined the
 * two segments, so the folder is listed again. */
static bool reader_is_too_high(const struct batch_reader *reader,
                               const struct batch_header *header)
{
    struct segment_list *segments = reader->segments;
    int64_t last = batch_last_offset(header);

    return header->base_offset > reader->low && !reader->name.is_swap &&
           !batch_reader_was_given(reader) &&
           last >= segment_list_next(segments, reader->name.base) &&
           segment_list_read(segments, NULL) == ERR_NONE &&
           last >= segment_list_next(segments, reader->name.base);
}

/* The next batch of the open file, wanted or not. Errors: ERR_NOT_FOUND (the
 * end of the file), ERR_DAMAGED, ERR_DISK. */
static enum err reader_step(struct batch_reader *reader, struct scan_batch *out,
                            struct why *why)
{
    struct why what;

    for (;;) {
        enum err err =
            scan_next_in(&reader->scan, reader->low, INT64_MAX, out, &what);

        if (!err && reader_is_too_high(reader, &out->header)) {
            reader->scan.position = out->position;
            err = why_set(&what, ERR_CORRUPT,
                          "its offsets belong to a later segment");
        }
        if (!err) {
            reader->has_skipped |= reader->is_behind_damage &&
                                   out->header.base_offset > reader->from;
            reader->is_behind_damage = false;
            reader->low = batch_last_offset(&out->header) + 1;
        }
        if (err && reader->stops_at_damage) {
            reader->is_behind_damage |= err != ERR_NOT_FOUND;
            if (err == ERR_CORRUPT && !scan_next(&reader->scan, out, NULL)) {
                continue; /* only its offset is wrong */
            }
            return ERR_NOT_FOUND;
        }
        if (err != ERR_CORRUPT && err != ERR_TORN) {
            return err && err != ERR_NOT_FOUND
                       ? why_set(why, err, "%s", what.text)
                       : err;
        }
        err = reader_resync(reader, what.text, why);
        if (err) {
            return err;
        }
    }
}

/* The next batch of the next file that has one. */
static enum err reader_advance(struct batch_reader *reader,
                               struct scan_batch *out, struct why *why)
{
    for (;;) {
        enum err err =
            reader->file == NULL ? reader_open(reader, why) : ERR_NONE;

        err = err ? err : reader_step(reader, out, why);
        if (err != ERR_NOT_FOUND) {
            return err;
        }
        if (batch_reader_was_given(reader)) {
            reader->from = MAX(reader->from, reader->given_end);
            if (reader->from >= reader->to) {
                return ERR_NOT_FOUND; /* its batches can still be taken */
            }
            reader_close(reader);
            continue;
        }
        reader_close(reader);
        if (reader->from == reader->opened_at) {
            err = reader_step_over(reader, why);
            if (err) {
                return err;
            }
        }
        if (reader->from >= reader->to) {
            return ERR_NOT_FOUND;
        }
    }
}

enum err batch_reader_next(struct batch_reader *reader, struct scan_batch *out,
                           struct why *why)
{
    while (reader->from < reader->to) {
        enum err err = reader_advance(reader, out, why);

        if (err) {
            return err;
        }
        if (out->header.base_offset >= reader->to) {
            break;
        }
        if (reader->low > reader->from) {
            reader->from = reader->low;
            reader->has_gap = false;
            if (out->header.max_timestamp >= reader->since) {
                return ERR_NONE;
            }
        }
    }
    return ERR_NOT_FOUND;
}

enum err batch_reader_take(struct batch_reader *reader,
                           const struct scan_batch *batch, struct arena *arena,
                           struct str *payload, struct why *why)
{
    const uint8_t *bytes = NULL;
    struct why what;
    enum err err =
        scan_take(&reader->scan, batch, READER_BATCH_BYTES_MAX, &bytes, &what);

    if (err == ERR_DISK) {
        return why_set(why, err, "%s", what.text);
    }
    if (!err) {
        err = batch_payload(bytes, &batch->header, reader->payload_bytes_max,
                            arena, payload);
        err = err ? why_set(&what, err, "its records do not unpack: %s",
                            err_text(err))
                  : ERR_NONE;
    }
    return err ? batch_reader_damaged(reader, batch, what.text, why) : ERR_NONE;
}

/* records_scan.c - rows out of batches.
 *
 * A batch that says that it has a record at each of its offsets is counted: its
 * records are read when somebody wants more of a row than its offset. Where
 * compaction took records out, or timestamps decide, all are read.
 *
 * Invariants:
 * 1. offset < end while there is a row.
 * 2. read <= offset: records are read in their order, each once. */
#include "tools/sql/records_scan.h"

#include "base/must.h"

void records_scan_init(struct records_scan *scan, struct records_folder *folder,
                       const struct records_range *range)
{
    int64_t to = range->last == INT64_MAX ? INT64_MAX : range->last + 1;

    *scan = (struct records_scan){.range = *range, .folder = folder};
    batch_reader_init(&scan->batches, &folder->segments, range->first, to,
                      range->since);
}

void records_scan_fini(struct records_scan *scan)
{
    batch_reader_fini(&scan->batches);
    arena_reset(&scan->arena);
}

/* Reads the batch's records. */
static enum err scan_load_batch(struct records_scan *scan, struct why *why)
{
    struct str payload = STR_NULL;
    enum err err = batch_reader_take(&scan->batches, &scan->row.batch,
                                     &scan->arena, &payload, why);

    if (!err) {
        record_iter_init(&scan->iter, &scan->row.batch.header, payload);
        scan->is_loaded = true;
    }
    return err;
}

/* The next record of the batch that was loaded. Errors: ERR_NOT_FOUND (it has
 * no more), ERR_DAMAGED. */
static enum err scan_read_next(struct records_scan *scan, struct why *why)
{
    const struct batch_header *header = &scan->row.batch.header;
    int64_t before = scan->read;

    if (record_iter_next(&scan->iter, &scan->record)) {
        scan->read = header->base_offset + scan->record.offset_delta;
        if (scan->read > before && scan->read < scan->end) {
            return ERR_NONE;
        }
    } else if (record_iter_finish(&scan->iter) == ERR_NONE) {
        return ERR_NOT_FOUND;
    }
    return batch_reader_damaged(&scan->batches, &scan->row.batch,
                                RECORDS_MISMATCH, why);
}

/* The next record of the batch that is in the range. Errors: as there. */
static enum err scan_find(struct records_scan *scan, struct why *why)
{
    const struct records_range *range = &scan->range;
    enum err err = scan->is_loaded ? ERR_NONE : scan_load_batch(scan, why);

    while (!err && (err = scan_read_next(scan, why)) == ERR_NONE) {
        int64_t time = record_timestamp(&scan->row.batch.header, &scan->record);

        if (scan->read >= range->first && scan->read <= range->last &&
            time >= range->since && time <= range->until) {
            scan->row.offset = scan->read;
            break;
        }
    }
    return err;
}

/* Whether all records of the batch have one timestamp. */
static bool scan_has_one_time(const struct batch_header *header)
{
    return (header->attributes & BATCH_LOG_APPEND_TIME) != 0 ||
           header->record_count == 1;
}

/* Whether the header says which records are wanted. */
static bool scan_is_counted(const struct records_range *range,
                            const struct batch_header *header)
{
    bool is_timed = range->since > INT64_MIN || range->until < INT64_MAX;

    return header->record_count == header->last_offset_delta + 1 &&
           (!is_timed || (scan_has_one_time(header) &&
                          header->max_timestamp <= range->until));
}

/* Goes to the next batch, before its first record. */
static enum err scan_next_batch(struct records_scan *scan, struct why *why)
{
    const struct batch_header *header = &scan->row.batch.header;
    enum err err = records_folder_next(scan->folder, &scan->batches,
                                       &scan->row.batch, why);

    if (err) {
        return err;
    }
    arena_reset(&scan->arena);
    scan->end = batch_last_offset(header) + 1;
    scan->row.offset = MAX(header->base_offset, scan->range.first) - 1;
    scan->read = -1;
    scan->is_loaded = false;
    scan->is_counted = scan_is_counted(&scan->range, header);
    if (scan->is_counted && scan->range.last < scan->end) {
        scan->end = scan->range.last + 1;
    }
    return ERR_NONE;
}

enum err records_scan_next(struct records_scan *scan, struct why *why)
{
    enum err err = ERR_NONE;

    while (!err) {
        if (scan->is_counted && scan->row.offset + 1 < scan->end) {
            scan->row.offset++;
            return ERR_NONE;
        }
        err = scan->is_counted || scan->end == 0 ? ERR_NOT_FOUND
                                                 : scan_find(scan, why);
        if (err != ERR_NOT_FOUND) {
            return err;
        }
        err = scan_next_batch(scan, why);
    }
    return err;
}

enum err records_scan_read(struct records_scan *scan, const struct record **out,
                           struct why *why)
{
    enum err err = scan->is_loaded ? ERR_NONE : scan_load_batch(scan, why);

    while (!err && scan->read < scan->row.offset) {
        err = scan_read_next(scan, why);
    }
    /* As many records as offsets, all in order: none is left out. */
    must(err || scan->read == scan->row.offset);
    *out = &scan->record;
    return err;
}

/* records_batches.c - from segment to segment, and past what is damaged only
 * where nobody asked for it.
 *
 * An index may be of another version of its .log, for compaction replaces them
 * one after another: where no batch is as the index says, the .log is read from
 * its start. */
#include "sql/records_batches.h"

#include "log/index.h"
#include "wire/marker.h"
#include <inttypes.h>
#include <stdio.h>

enum { BATCHES_BYTES_MAX = 256 << 20 }; /* of one batch, packed or unpacked */

void records_batches_init(struct records_batches *batches,
                          struct records_folder *folder, int64_t from,
                          int64_t to, int64_t since)
{
    *batches = (struct records_batches){
        .folder = folder, .from = from, .to = to, .since = since};
}

static void batches_close(struct records_batches *batches)
{
    if (batches->file != NULL) {
        scan_fini(&batches->scan);
        file_close(batches->file);
        batches->file = NULL;
    }
}

void records_batches_fini(struct records_batches *batches)
{
    batches_close(batches);
}

/* ---- where to begin ---- */

/* The last entry whose key is not above the key; *found false: none, or there
 * is no index that can be read. */
static struct index_entry batches_look_up(const struct records_folder *folder,
                                          enum index_kind kind, int64_t base,
                                          int64_t key, bool *found)
{
    struct index_entry entry = {0};
    struct index index;

    index_init(&index, kind, folder->disk, folder->path, base);
    *found = false;
    if (index_load(&index, NULL) ||
        index_floor(&index, key, &entry, found, NULL)) {
        *found = false;
    }
    index_fini(&index);
    return entry;
}

/* The offset in the segment behind which records may be as young as since. */
static int64_t batches_not_before(const struct records_folder *folder,
                                  int64_t base, int64_t since)
{
    bool found = false;
    struct index_entry entry =
        since == INT64_MIN
            ? (struct index_entry){0}
            : batches_look_up(folder, INDEX_TIMES, base, since - 1, &found);

    /* All batches up to that of the entry are older. */
    return found ? entry.value + 1 : base;
}

enum err records_batches_before(struct records_folder *folder, int64_t offset,
                                int64_t since, int64_t *start, struct why *why)
{
    struct index_entry entry;
    int64_t base = 0;
    int64_t young;
    bool found = false;
    enum err err = records_folder_find(folder, offset, &base, why);

    if (err) {
        return err;
    }
    young = batches_not_before(folder, base, since);
    entry = batches_look_up(folder, INDEX_OFFSETS, base, offset - 1, &found);
    *start = young > offset ? base : found ? MAX(young, entry.key + 1) : young;
    return ERR_NONE;
}

/* Moves the scan of a new file near the first batch that is wanted. */
static void batches_seek(struct records_batches *batches, int64_t base)
{
    struct index_entry entry;
    struct scan_batch batch;
    int64_t from = batches->from;
    bool found = false;

    batches->low = base;
    from = MAX(from, batches_not_before(batches->folder, base, batches->since));
    if (from <= base) {
        return;
    }
    entry = batches_look_up(batches->folder, INDEX_OFFSETS, base, from, &found);
    if (!found || entry.value <= 0 ||
        (uint64_t)entry.value >= batches->scan.end) {
        return;
    }
    batches->scan.position = (uint64_t)entry.value;
    if (scan_next(&batches->scan, &batch, NULL) ||
        batch_last_offset(&batch.header) != entry.key) {
        batches->scan.position = 0;
        return;
    }
    batches->scan.position = batch.position;
    batches->low = batch.header.base_offset;
}

/* Opens the file that has from, or the next one. */
static enum err batches_open(struct records_batches *batches, struct why *why)
{
    struct records_folder *folder = batches->folder;
    uint64_t end = 0;
    int64_t base = 0;
    enum err err =
        records_folder_open(folder, batches->from, &batches->file, &base, why);

    if (err == ERR_NOT_FOUND) {
        return why_wrap(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                        "the files are gone; was the topic deleted?");
    }
    if (err) {
        return err;
    }
    batches->files++;
    batches->opened_at = batches->from;
    err = file_size(batches->file, &end, why);
    scan_init(&batches->scan, batches->file, 0, end);
    batches->scan.headers_only = true;
    batches->scan.skims = true;
    if (!err) {
        batches_seek(batches, base);
    }
    return err;
}

/* The file that has from ends below it: the records between were deleted or
 * compacted away. Or a compaction was about to replace the file, so that the
 * first time the folder is listed again.
 * Errors: ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_DAMAGED, ERR_DISK. */
static enum err batches_step_over(struct records_batches *batches,
                                  struct why *why)
{
    int64_t next;
    enum err err = records_folder_list(batches->folder, why);

    if (err == ERR_NOT_FOUND) {
        return why_wrap(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                        "the partition was moved or deleted during the query");
    }
    if (err || !batches->has_gap) {
        batches->has_gap = true;
        return err;
    }
    next = records_folder_next(batches->folder, batches->from);
    if (next == INT64_MAX) {
        return why_set(why, ERR_DAMAGED,
                       "\"%s\" ends at offset %" PRId64
                       ", below its high watermark %" PRId64
                       ": see tidemark log check",
                       batches->folder->path, batches->from, batches->to);
    }
    batches->from = next;
    batches->has_gap = false;
    return ERR_NONE;
}

/* ---- batch by batch ---- */

/* next: the offset to go on from. */
static enum err batches_damaged(const struct records_batches *batches,
                                int64_t offset, uint64_t position, int64_t next,
                                const char *what, struct why *why)
{
    return why_set(why, ERR_DAMAGED,
                   "the batch at offset %" PRId64 " is damaged: %s (\"%s\" at "
                   "position %" PRIu64 "); to read on behind it, add: and "
                   "offset >= %" PRId64,
                   offset, what, batches->file->path, position, next);
}

enum err records_batches_damaged(const struct records_batches *batches,
                                 const struct scan_batch *batch,
                                 const char *what, struct why *why)
{
    return batches_damaged(batches, batch->header.base_offset, batch->position,
                           batch_last_offset(&batch->header) + 1, what, why);
}

/* Bytes that are no batch: steps over them where all that may have been there
 * lies below from. */
static enum err batches_resync(struct records_batches *batches,
                               const char *what, struct why *why)
{
    uint64_t damage = batches->scan.position;
    uint64_t position;
    struct scan_batch batch;
    int64_t next;
    enum err err =
        scan_resync(&batches->scan, batches->low + 1, INT64_MAX, NULL);

    if (!err) {
        position = batches->scan.position;
        err = scan_next(&batches->scan, &batch, NULL);
        batches->scan.position = position;
    }
    next = err ? records_folder_next(batches->folder, batches->low)
               : batch.header.base_offset;
    next = MIN(next, batches->to);
    if (next > batches->from) {
        return batches_damaged(batches, batches->low, damage, next, what, why);
    }
    batches->low = next;
    return ERR_NONE;
}

/* Whether it has wanted records, aborted or not. */
static bool batches_wants(const struct records_batches *batches,
                          const struct batch_header *batch)
{
    return batch->record_count > 0 &&
           batch_last_offset(batch) >= batches->from &&
           batch->max_timestamp >= batches->since &&
           (batch->attributes & BATCH_CONTROL) == 0;
}

/* The next batch of the open file, wanted or not. Errors: ERR_NOT_FOUND (the
 * end of the file), ERR_DAMAGED, ERR_DISK. */
static enum err batches_step(struct records_batches *batches,
                             struct scan_batch *out, struct why *why)
{
    struct why what;

    for (;;) {
        enum err err =
            scan_next_in(&batches->scan, batches->low, INT64_MAX, out, &what);

        if (!err) {
            batches->low = batch_last_offset(&out->header) + 1;
        }
        if (err != ERR_CORRUPT && err != ERR_TORN) {
            return err && err != ERR_NOT_FOUND
                       ? why_set(why, err, "%s", what.text)
                       : err;
        }
        err = batches_resync(batches, what.text, why);
        if (err) {
            return err;
        }
    }
}

/* The next batch of the next file that has one. */
static enum err batches_advance(struct records_batches *batches,
                                struct scan_batch *out, struct why *why)
{
    for (;;) {
        enum err err =
            batches->file == NULL ? batches_open(batches, why) : ERR_NONE;

        err = err ? err : batches_step(batches, out, why);
        if (err != ERR_NOT_FOUND) {
            return err;
        }
        batches_close(batches);
        if (batches->from == batches->opened_at) {
            err = batches_step_over(batches, why);
            if (err) {
                return err;
            }
        }
        if (batches->from >= batches->to) {
            return ERR_NOT_FOUND;
        }
    }
}

enum err records_batches_next(struct records_batches *batches,
                              struct scan_batch *out, struct why *why)
{
    const struct records_aborted *aborted = &batches->folder->aborted;

    while (batches->from < batches->to) {
        enum err err = batches_advance(batches, out, why);
        int64_t offset;
        bool is_wanted;

        if (err) {
            return err;
        }
        if (out->header.base_offset >= batches->to) {
            break;
        }
        offset = MAX(out->header.base_offset, batches->from);
        is_wanted = batches_wants(batches, &out->header);
        if (is_wanted && batch_is_transactional_data(&out->header)) {
            if (!records_aborted_covers(aborted, offset)) {
                batches_close(batches);
                err = records_folder_load_aborted(batches->folder, offset,
                                                  batches->to, why);
                if (err) {
                    return err;
                }
                batches->from = offset;
                continue;
            }
            is_wanted = !records_aborted_hides(aborted, &out->header);
        }
        if (batches->low > batches->from) {
            batches->from = batches->low;
            batches->has_gap = false;
        }
        if (is_wanted) {
            return ERR_NONE;
        }
    }
    return ERR_NOT_FOUND;
}

enum err records_batches_take(struct records_batches *batches,
                              const struct scan_batch *batch,
                              struct arena *arena, struct str *payload,
                              struct why *why)
{
    const uint8_t *bytes = NULL;
    struct why what;
    enum err err =
        scan_take(&batches->scan, batch, BATCHES_BYTES_MAX, &bytes, &what);

    if (err == ERR_DISK) {
        return why_set(why, err, "%s", what.text);
    }
    if (!err) {
        err = batch_payload(bytes, &batch->header, BATCHES_BYTES_MAX, arena,
                            payload);
        err = err ? why_set(&what, err, "its records do not unpack: %s",
                            err_text(err))
                  : ERR_NONE;
    }
    return err ? records_batches_damaged(batches, batch, what.text, why)
               : ERR_NONE;
}

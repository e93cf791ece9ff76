/* compact_swap.c - writes new segments, and renames them in the order that
 * survives a crash. */
#include "storage/log/compact_swap.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "storage/log/log_txn.h"
#include "storage/files/names.h"
#include "storage/files/scan.h"
#include "storage/log/segment_aborts.h"
#include "storage/files/small_files.h"

static const char *const compact_suffixes[] = {NAMES_LOG,   NAMES_INDEX,
                                               NAMES_TIMES, NAMES_SNAPSHOT,
                                               NAMES_DEEP,  TXN_INDEX_SUFFIX};

enum {
    COMPACT_OUT_BYTES = 256 << 10,
    COMPACT_SYNC_BYTES = 2 << 20, /* keeps syncs short for others on the disk */
};

/* ---- writing a new segment ---- */

/* Writes and indexes the gathered batches. */
static enum err compact_writer_spill(struct compact_writer *writer,
                                     struct segment *fresh, struct why *why)
{
    struct iovec part = {writer->out, writer->bytes};
    struct batch_header h;
    enum err err = ERR_NONE;

    if (writer->bytes == 0) {
        return ERR_NONE;
    }
    if (segment_bytes(fresh) + writer->bytes > INT32_MAX) {
        return why_set(why, ERR_TOO_LARGE, "segment %lld would be too large",
                       (long long)fresh->base);
    }
    err = segment_write(fresh, &part, 1, why);
    for (size_t at = 0; !err && at < writer->bytes; at += (uint32_t)h.bytes) {
        err = batch_header_parse(writer->out + at, writer->bytes - at, &h);
        must(err == ERR_NONE);
        err = segment_note(fresh, &h, writer->index_interval_bytes, why);
    }
    writer->unsynced_bytes += writer->bytes;
    writer->bytes = 0;
    if (!err && writer->unsynced_bytes >= COMPACT_SYNC_BYTES) {
        writer->unsynced_bytes = 0;
        err = segment_sync(fresh, false, why);
    }
    return err;
}

enum err compact_writer_put(struct compact_writer *writer,
                            struct segment *fresh, const void *batch,
                            size_t bytes, struct why *why)
{
    struct aborted_txn aborted;
    struct batch_header h;
    enum err err = batch_header_parse(batch, bytes, &h);

    must(err == ERR_NONE);
    if (writer->bytes + bytes > COMPACT_OUT_BYTES) {
        err = compact_writer_spill(writer, fresh, why);
    }
    if (!err && log_txn_note(&writer->ledger, &h, batch, 0, &aborted) &&
        !writer->skips_aborts) {
        err = segment_note_abort(fresh, &aborted, why);
    }
    txn_ledger_release(&writer->ledger, INT64_MAX);
    if (writer->bytes + bytes > writer->capacity) {
        writer->capacity =
            MAX(writer->bytes + bytes, (size_t)COMPACT_OUT_BYTES);
        writer->out = mem_realloc(writer->out, writer->capacity);
    }
    memcpy(writer->out + writer->bytes, batch, bytes);
    writer->bytes += bytes;
    return err;
}

enum err compact_writer_seal(struct compact_writer *writer,
                             struct segment *fresh, struct why *why)
{
    enum err err = compact_writer_spill(writer, fresh, why);

    err = err ? err : segment_seal(fresh, why);
    return err ? err : segment_sync(fresh, true, why);
}

void compact_writer_fini(struct compact_writer *writer)
{
    txn_ledger_fini(&writer->ledger);
    mem_free(writer->out);
}

/* ---- the swap ---- */

/* Gives the file its name without the tail. One that is not there has got it
 * already. */
static enum err compact_rename(struct disk *disk, const char *folder,
                               int64_t base, const char *from, const char *to,
                               struct why *why)
{
    char old[NAMES_PATH_BYTES];
    char new[NAMES_PATH_BYTES];
    enum err err;

    names_path(old, folder, base, from);
    names_path(new, folder, base, to);
    err = disk_rename(disk, old, new, why);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

static enum err compact_remove(struct disk *disk, const char *folder,
                               int64_t base, const char *suffix,
                               struct why *why)
{
    char path[NAMES_PATH_BYTES];
    enum err err;

    names_path(path, folder, base, suffix);
    err = disk_remove(disk, path, why);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* The files of a segment whose records are in the new one. */
static enum err compact_remove_all(struct disk *disk, const char *folder,
                                   int64_t base, struct why *why)
{
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < ARRAY_COUNT(compact_suffixes); i++) {
        err = compact_remove(disk, folder, base, compact_suffixes[i], why);
    }
    return err;
}

/* The end of step 3, and step 4. */
static enum err compact_swap_finish(struct disk *disk, const char *folder,
                                    int64_t base, struct why *why)
{
    enum err err = compact_rename(disk, folder, base, NAMES_INDEX NAMES_CLEANED,
                                  NAMES_INDEX, why);

    err = err ? err
              : compact_rename(disk, folder, base, NAMES_TIMES NAMES_CLEANED,
                               NAMES_TIMES, why);
    err =
        err ? err
            : compact_rename(disk, folder, base, TXN_INDEX_SUFFIX NAMES_CLEANED,
                             TXN_INDEX_SUFFIX, why);
    /* A .log never has the indexes of another one. */
    err = err ? err : disk_sync_folder(disk, folder, why);
    err = err ? err
              : compact_rename(disk, folder, base, NAMES_LOG NAMES_SWAP,
                               NAMES_LOG, why);
    return err ? err : disk_sync_folder(disk, folder, why);
}

/* Step 2 for one segment. */
static enum err compact_swap_mark(struct disk *disk, const char *folder,
                                  int64_t base, struct why *why)
{
    return compact_rename(disk, folder, base, NAMES_LOG NAMES_CLEANED,
                          NAMES_LOG NAMES_SWAP, why);
}

static enum err compact_swap_decide(const struct compact_swap *swap,
                                    struct why *why)
{
    const struct segment *first = swap->fresh[0];
    enum err err = ERR_NONE;

    for (uint32_t i = 0; !err && i < swap->old_count; i++) {
        err = segment_hold(swap->old[i], why);
    }
    err = err ? err : disk_sync_folder(first->disk, first->folder, why);
    return err ? err
               : compact_swap_mark(first->disk, first->folder, first->base,
                                   why);
}

/* Removes the old files whose names no new file takes. */
static enum err compact_swap_remove(const struct compact_swap *swap,
                                    struct why *why)
{
    uint32_t at = 0;
    enum err err = ERR_NONE;

    for (uint32_t i = 0; !err && i < swap->old_count; i++) {
        const struct segment *old = swap->old[i];

        while (at + 1 < swap->fresh_count &&
               swap->fresh[at]->base < old->base) {
            at++;
        }
        if (swap->fresh[at]->base != old->base) {
            err = compact_remove_all(old->disk, old->folder, old->base, why);
        } else if (segment_aborts_file(old) != NULL &&
                   segment_aborts_summary(swap->fresh[at]).end == 0) {
            err = compact_remove(old->disk, old->folder, old->base,
                                 TXN_INDEX_SUFFIX, why);
        }
    }
    return err;
}

enum err compact_swap(const struct compact_swap *swap, bool *decided,
                      struct why *why)
{
    struct disk *disk = swap->fresh[0]->disk;
    const char *folder = swap->fresh[0]->folder;
    enum err err = ERR_NONE;

    if (!*decided) {
        /* After a kill, the point that allows this may not be on the disk. The
         * one before it would name a position in a replaced segment. */
        err = small_files_sync(disk, folder, NAMES_POINT, why);
        err = err ? err : compact_swap_decide(swap, why);
    }
    *decided = !err;
    err = err ? err : disk_sync_folder(disk, folder, why);
    for (uint32_t i = 1; !err && i < swap->fresh_count; i++) {
        err = compact_swap_mark(disk, folder, swap->fresh[i]->base, why);
    }
    if (!err && swap->fresh_count > 1) {
        err = disk_sync_folder(disk, folder, why);
    }
    err = err ? err : compact_swap_remove(swap, why);
    for (uint32_t i = 0; !err && i < swap->fresh_count; i++) {
        err = compact_swap_finish(disk, folder, swap->fresh[i]->base, why);
    }
    for (uint32_t i = 0; !err && i < swap->fresh_count; i++) {
        segment_settle(swap->fresh[i]);
    }
    return err;
}

void compact_swap_forget(struct disk *disk, const char *folder, int64_t base)
{
    static const char *const names[] = {
        NAMES_LOG NAMES_CLEANED, NAMES_INDEX NAMES_CLEANED,
        NAMES_TIMES NAMES_CLEANED, TXN_INDEX_SUFFIX NAMES_CLEANED};

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        enum err err = compact_remove(disk, folder, base, names[i], NULL);

        (void)err; /* the next start removes the file */
    }
}

/* ---- at a start ---- */

struct compact_recovery {
    struct disk *disk;
    const char *folder;
    int64_t base; /* of the first .log.swap; -1: none was found */
    int64_t end;  /* where its batches end */
    struct why *why;
    enum err err;
};

static void compact_find_swap(void *arg, const char *name, bool is_folder)
{
    struct compact_recovery *r = arg;
    int64_t base;

    if (!is_folder && names_parse(name, NAMES_LOG NAMES_SWAP, &base) &&
        (r->base < 0 || base < r->base)) {
        r->base = base;
    }
}

/* A new segment behind a .log.swap is complete, and part of the same swap. */
static void compact_mark_later(void *arg, const char *name, bool is_folder)
{
    struct compact_recovery *r = arg;
    int64_t base;

    if (!is_folder && !r->err &&
        names_parse(name, NAMES_LOG NAMES_CLEANED, &base) && base > r->base) {
        r->err = compact_swap_mark(r->disk, r->folder, base, r->why);
    }
}

/* A segment that is in the new one. */
static void compact_remove_old(void *arg, const char *name, bool is_folder)
{
    struct compact_recovery *r = arg;
    int64_t base;

    if (!is_folder && !r->err && names_parse(name, NAMES_LOG, &base) &&
        base > r->base && base < r->end) {
        r->err = compact_remove_all(r->disk, r->folder, base, r->why);
    }
}

/* Removes the files of an incomplete segment, and indexes that Kafka has left:
 * they are rebuilt. */
static void compact_remove_rest(void *arg, const char *name, bool is_folder)
{
    struct compact_recovery *r = arg;
    char path[NAMES_PATH_BYTES];

    if (is_folder || r->err ||
        (!names_ends_with(name, NAMES_CLEANED) &&
         !names_ends_with(name, NAMES_SWAP))) {
        return;
    }
    names_join(path, r->folder, name);
    r->err = disk_remove(r->disk, path, r->why);
    r->err = r->err == ERR_NOT_FOUND ? ERR_NONE : r->err;
}

/* The end of the last batch in the .log.swap. */
static enum err compact_swap_end(struct compact_recovery *r)
{
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    struct scan_batch batch;
    struct scan scan;
    uint64_t bytes = 0;
    enum err err;

    r->end = r->base;
    names_path(path, r->folder, r->base, NAMES_LOG NAMES_SWAP);
    err = file_open(r->disk, path, FILE_READ, &file, r->why);
    err = err ? err : file_size(file, &bytes, r->why);
    if (err) {
        file_close(file);
        return err;
    }
    scan_init(&scan, file, 0, bytes);
    scan.headers_only = true;
    while ((err = scan_next(&scan, &batch, r->why)) == ERR_NONE) {
        r->end = batch_last_offset(&batch.header) + 1;
    }
    scan_fini(&scan);
    file_close(file);
    /* Damage is reported when recovery reads the segment. */
    return err == ERR_DISK || err == ERR_LIMIT ? err : ERR_NONE;
}

/* Kafka's indexes wait under names that end in .swap, too. */
static enum err compact_take_indexes(struct compact_recovery *r)
{
    static const char *const names[][3] = {
        {NAMES_INDEX NAMES_CLEANED, NAMES_INDEX NAMES_SWAP, NAMES_INDEX},
        {NAMES_TIMES NAMES_CLEANED, NAMES_TIMES NAMES_SWAP, NAMES_TIMES}};
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < ARRAY_COUNT(names); i++) {
        char path[NAMES_PATH_BYTES];

        names_path(path, r->folder, r->base, names[i][0]);
        if (!disk_exists(r->disk, path)) {
            err = compact_rename(r->disk, r->folder, r->base, names[i][1],
                                 names[i][2], r->why);
        }
    }
    return err;
}

enum err compact_swap_recover(struct disk *disk, const char *folder,
                              struct why *why)
{
    struct compact_recovery r = {.disk = disk, .folder = folder, .why = why};
    enum err err;

    do {
        r.base = -1;
        err = disk_list(disk, folder, compact_find_swap, &r, why);
        if (err || r.base < 0) {
            break;
        }
        trace(TRACE_INFO, "\"%s\": completes the replacement of segment %lld",
              folder, (long long)r.base);
        err = disk_sync_folder(disk, folder, why);
        err = err ? err : disk_list(disk, folder, compact_mark_later, &r, why);
        err = err ? err : r.err;
        err = err ? err : disk_sync_folder(disk, folder, why);
        err = err ? err : compact_swap_end(&r);
        err = err ? err : disk_list(disk, folder, compact_remove_old, &r, why);
        err = err ? err : r.err;
        err = err ? err : compact_take_indexes(&r);
        err = err ? err : compact_swap_finish(disk, folder, r.base, why);
    } while (!err);
    err = err ? err : disk_list(disk, folder, compact_remove_rest, &r, why);
    return err ? err : r.err;
}

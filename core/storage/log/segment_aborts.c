/* segment_aborts.c - an abort_index, its file, and the lock around both. */
#include "storage/log/segment_aborts.h"

#include "io/loop/cached.h"
#include "storage/producer/txn_ledger_core.h"
#include "base/mem.h"
#include "base/must.h"
#include "storage/log/log_txn.h"
#include "wire/marker.h"

struct segment_aborts {
    pthread_mutex_t lock; /* guards all but the file */
    struct abort_index index;
    int64_t doubt_from;
    bool is_damaged;
    struct lazy_file file;
};

static struct segment_aborts *segment_aborts_of(const struct segment *segment)
{
    return atomic_load_explicit(&segment->aborts, memory_order_acquire);
}

/* NULL: the segment has no aborts. */
static struct segment_aborts *segment_aborts_lock(const struct segment *segment)
{
    struct segment_aborts *aborts = segment_aborts_of(segment);

    if (aborts != NULL) {
        must(pthread_mutex_lock(&aborts->lock) == 0);
    }
    return aborts;
}

static void segment_aborts_unlock(struct segment_aborts *aborts)
{
    must(pthread_mutex_unlock(&aborts->lock) == 0);
}

static struct segment_aborts *
segment_aborts_create_and_lock(struct segment *segment)
{
    if (segment_aborts_of(segment) == NULL) {
        struct segment_aborts *fresh = MEM_NEW(struct segment_aborts);
        struct segment_aborts *none = NULL;

        must(pthread_mutex_init(&fresh->lock, NULL) == 0);
        fresh->doubt_from = INT64_MAX;
        lazy_file_init(&fresh->file, segment->disk, segment->folder,
                       segment->base, segment->aborts_suffix);
        if (!atomic_compare_exchange_strong(&segment->aborts, &none, fresh)) {
            lazy_file_fini(&fresh->file);
            (void)pthread_mutex_destroy(&fresh->lock);
            mem_free(fresh);
        }
    }
    return segment_aborts_lock(segment);
}

void segment_aborts_free(struct segment *segment)
{
    struct segment_aborts *aborts = segment_aborts_of(segment);

    if (aborts != NULL) {
        lazy_file_fini(&aborts->file);
        abort_index_fini(&aborts->index);
        (void)pthread_mutex_destroy(&aborts->lock);
        mem_free(aborts);
    }
}

struct lazy_file *segment_aborts_file(const struct segment *segment)
{
    struct segment_aborts *aborts = segment_aborts_of(segment);

    return aborts == NULL ? NULL : &aborts->file;
}

struct segment_aborts_summary
segment_aborts_summary(const struct segment *segment)
{
    struct segment_aborts_summary summary = {.doubt_from = INT64_MAX};
    struct segment_aborts *aborts = segment_aborts_lock(segment);

    if (aborts != NULL) {
        summary = (struct segment_aborts_summary){
            aborts->index.end, aborts->index.crc, aborts->doubt_from,
            aborts->is_damaged};
        segment_aborts_unlock(aborts);
    }
    return summary;
}

/* Under the lock. */
static enum err segment_aborts_store(struct segment_aborts *aborts,
                                     struct why *why)
{
    struct lazy_handle *handle = NULL;
    enum err err = lazy_file_take(&aborts->file, FILE_WRITE, &handle, why);

    err = err ? err : abort_index_write(&aborts->index, handle->file, why);
    lazy_handle_unref(handle);
    return err;
}

/* Under the lock. Ends the file behind the entries that were loaded. */
static enum err segment_aborts_cut(struct segment_aborts *aborts,
                                   struct why *why)
{
    struct lazy_file *file = &aborts->file;
    char path[NAMES_PATH_BYTES];

    if (aborts->index.end > 0) {
        return segment_aborts_store(aborts, why);
    }
    names_path(path, file->folder, file->base, file->suffix);
    return disk_remove(file->disk, path, why);
}

enum err segment_aborts_load(struct segment *segment, int64_t end,
                             struct why *why)
{
    struct segment_aborts *aborts = segment_aborts_create_and_lock(segment);
    struct lazy_handle *handle = NULL;
    bool has_more = false;
    enum err err = lazy_file_take(&aborts->file, FILE_READ, &handle, why);

    abort_index_fini(&aborts->index);
    aborts->doubt_from = INT64_MAX;
    if (!err) {
        err =
            abort_index_load(&aborts->index, handle->file, end, &has_more, why);
    }
    lazy_handle_unref(handle);
    if (!err && has_more) {
        err = segment_aborts_cut(aborts, why);
    }
    lazy_file_reset(&aborts->file);
    segment_aborts_unlock(aborts);
    /* Bytes that a full disk has kept are overwritten, or cut at a start. */
    return err == ERR_NOT_FOUND || err == ERR_FULL ? ERR_NONE : err;
}

void segment_aborts_copy(struct segment *to, struct segment *from)
{
    struct segment_aborts copy = {.doubt_from = INT64_MAX};
    struct segment_aborts *aborts = segment_aborts_lock(from);

    if (aborts != NULL) {
        abort_index_copy(&copy.index, &aborts->index);
        copy.doubt_from = aborts->doubt_from;
        copy.is_damaged = aborts->is_damaged;
        segment_aborts_unlock(aborts);
    } else if (segment_aborts_of(to) == NULL) {
        return;
    }
    aborts = segment_aborts_create_and_lock(to);
    abort_index_fini(&aborts->index);
    aborts->index = copy.index;
    aborts->doubt_from = copy.doubt_from;
    aborts->is_damaged = copy.is_damaged;
    lazy_file_reset(&aborts->file);
    segment_aborts_unlock(aborts);
}

bool log_txn_note(struct txn_ledger *ledger, const struct batch_header *h,
                  const void *batch, uint64_t position,
                  struct aborted_txn *aborted)
{
    struct control_marker marker;

    if (ledger == NULL || h->producer_id < 0) {
        return false;
    }
    if (batch_is_transactional_data(h)) {
        txn_ledger_note_data(ledger, h->producer_id, h->producer_epoch,
                             h->base_offset, position);
    }
    return (h->attributes & BATCH_CONTROL) != 0 &&
           txn_ledger_note_marker(ledger, h->producer_id, batch_last_offset(h),
                                  aborted) &&
           marker_parse(batch, h, &marker) && marker.type == CONTROL_ABORT;
}

enum err segment_note_abort(struct segment *segment,
                            const struct aborted_txn *txn, struct why *why)
{
    struct segment_aborts *aborts = segment_aborts_create_and_lock(segment);
    enum err err = ERR_NONE;

    abort_index_add(&aborts->index, txn);
    if (abort_index_unwritten(&aborts->index) % ABORT_BLOCK_ENTRIES == 0) {
        err = segment_aborts_store(aborts, why);
    }
    segment_aborts_unlock(aborts);
    return err;
}

enum err segment_aborts_write(struct segment *segment, struct why *why)
{
    struct segment_aborts *aborts = segment_aborts_lock(segment);
    enum err err = ERR_NONE;

    if (aborts == NULL) {
        return ERR_NONE;
    }
    if (abort_index_unwritten(&aborts->index) > 0) {
        err = segment_aborts_store(aborts, why);
    }
    segment_aborts_unlock(aborts);
    return err;
}

enum err segment_aborts_sync(struct segment *segment, struct why *why)
{
    struct lazy_handle *handle = NULL;
    enum err err;

    if (segment_aborts_summary(segment).end == 0) {
        return ERR_NONE;
    }
    err = lazy_file_take(segment_aborts_file(segment), FILE_READ, &handle, why);
    err = err ? err : file_sync(handle->file, why);
    lazy_handle_unref(handle);
    return err == ERR_NOT_FOUND ? ERR_NONE : err; /* a start would miss it */
}

void segment_aborts_doubt(struct segment *segment, int64_t offset)
{
    struct segment_aborts *aborts = segment_aborts_create_and_lock(segment);

    aborts->doubt_from = MIN(aborts->doubt_from, offset);
    segment_aborts_unlock(aborts);
}

void segment_aborts_report(struct segment *segment)
{
    struct segment_aborts *aborts = segment_aborts_create_and_lock(segment);

    aborts->is_damaged = true;
    segment_aborts_unlock(aborts);
}

/* Searches a copy of the index, and releases the lock meanwhile, because loops
 * take it too. False: that failed, perhaps because the file was rebuilt. */
static bool segment_aborts_read_unlocked(struct segment_aborts *aborts,
                                         struct abort_search *search)
{
    size_t count = search->found->count;
    struct lazy_handle *handle = NULL;
    struct abort_index copy = {0};
    enum err err;

    if (lazy_file_take(&aborts->file, FILE_READ, &handle, NULL)) {
        return false;
    }
    abort_index_copy(&copy, &aborts->index);
    segment_aborts_unlock(aborts);
    err = abort_index_search(&copy, handle->file, search, NULL);
    abort_index_fini(&copy);
    lazy_handle_unref(handle);
    must(pthread_mutex_lock(&aborts->lock) == 0);
    if (err) {
        search->found->count = count;
    }
    return !err;
}

/* Under the lock. */
static enum err segment_aborts_read(struct segment_aborts *aborts,
                                    struct abort_search *search,
                                    struct why *why)
{
    struct lazy_handle *handle = NULL;
    enum err err = ERR_NONE;

    if (abort_index_needs_file(&aborts->index, search)) {
        err = lazy_file_take(&aborts->file, FILE_READ, &handle, why);
    }
    if (!err) {
        err = abort_index_search(
            &aborts->index, handle == NULL ? NULL : handle->file, search, why);
    }
    lazy_handle_unref(handle);
    if (err && err != ERR_LIMIT && !cached_has_missed()) {
        aborts->is_damaged = true;
    }
    return err == ERR_NOT_FOUND ? ERR_DAMAGED : err;
}

enum err segment_aborts_search(struct segment *segment,
                               struct abort_search *search, struct why *why)
{
    struct segment_aborts *aborts = segment_aborts_lock(segment);
    enum err err;

    if (aborts == NULL) {
        return ERR_NONE;
    }
    if (aborts->doubt_from >= search->to && !cached_is_required() &&
        abort_index_needs_file(&aborts->index, search) &&
        segment_aborts_read_unlocked(aborts, search)) {
        segment_aborts_unlock(aborts);
        return ERR_NONE;
    }
    err = aborts->doubt_from < search->to
              ? why_set(why, ERR_DAMAGED,
                        "damage in segment %lld hides how transactions ended",
                        (long long)segment->base)
              : segment_aborts_read(aborts, search, why);
    segment_aborts_unlock(aborts);
    return err;
}

enum err segment_find_aborted(struct segment *segment, int64_t from, int64_t to,
                              struct aborted_list *out, struct why *why)
{
    struct abort_search search = {.from = from, .to = to, .found = out};

    return segment_aborts_search(segment, &search, why);
}

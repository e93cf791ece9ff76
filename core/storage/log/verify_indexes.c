/* verify_indexes.c - compares the index files with the batches of a slice.
 *
 * Binary searches for the slice's two ends give its entries. The next slice
 * repeats the second search, so the slices cover all entries even if the file
 * is not sorted. On a disk thread. */
#include "storage/log/verify_private.h"

#include "base/mem.h"
#include "storage/files/names.h"
#include "storage/log/segment_aborts.h"

struct verify_index {
    struct verify_job *job;
    struct index *index;
    struct file *file;
    uint32_t count;
    uint32_t each; /* bytes of an entry */
};

bool verify_is_replaced(struct lazy_file *lazy, struct file *named)
{
    struct lazy_handle *handle = lazy_file_peek(lazy);
    bool is_replaced =
        handle != NULL && file_inode(handle->file) != file_inode(named);

    lazy_handle_unref(handle);
    return is_replaced;
}

static int64_t verify_entry_offset(const struct verify_index *v,
                                   struct index_entry entry)
{
    return v->index->kind == INDEX_OFFSETS ? entry.key : entry.value;
}

/* Finds the first entry whose offset is not below offset. */
static enum err verify_search(const struct verify_index *v, int64_t offset,
                              uint32_t *out)
{
    uint32_t high = v->count;

    for (*out = 0; *out < high;) {
        uint32_t middle = *out + (high - *out) / 2;
        uint8_t bytes[16];
        enum err err = file_read_whole(v->file, (uint64_t)middle * v->each,
                                       bytes, v->each, NULL);

        if (err) {
            return err;
        }
        if (verify_entry_offset(v, index_decode(v->index, bytes)) < offset) {
            *out = middle + 1;
        } else {
            high = middle;
        }
    }
    return ERR_NONE;
}

/* *at: the first batch that the entry may belong to; moves behind its batch. */
static bool verify_entry_fits(const struct verify_index *v,
                              struct index_entry entry, size_t *at)
{
    const struct verify_job *job = v->job;
    const struct verify_batch *batch;

    while (*at < job->count &&
           job->batches[*at].last_offset < verify_entry_offset(v, entry)) {
        (*at)++;
    }
    if (*at == job->count) {
        return false;
    }
    batch = &job->batches[(*at)++];
    if (v->index->kind == INDEX_TIMES) {
        return entry.key == batch->max_timestamp &&
               entry.value >= batch->base_offset;
    }
    return entry.key == batch->last_offset &&
           entry.value == (int64_t)batch->position;
}

/* The entry behind the slice's must belong to a later batch of the segment. */
static bool verify_entry_follows(const struct verify_index *v,
                                 struct index_entry entry)
{
    return verify_entry_offset(v, entry) < v->job->end_offset &&
           (v->index->kind == INDEX_TIMES ||
            entry.value >= (int64_t)v->job->position);
}

/* Errors: ERR_CORRUPT, and those of a read. */
static enum err verify_entries(const struct verify_index *v)
{
    struct verify_job *job = v->job;
    uint32_t first = 0;
    uint32_t end = 0;
    size_t count;
    size_t at = 0;
    uint8_t *bytes;
    enum err err = job->count == 0 || job->batches[0].position == 0
                       ? ERR_NONE
                       : verify_search(v, job->batches[0].base_offset, &first);

    if (err || job->count == 0) {
        return err;
    }
    err = verify_search(v, job->batches[job->count - 1].last_offset + 1, &end);
    if (err || end < first || end - first > job->count) {
        return ERR_CORRUPT;
    }
    count = MIN(end + 1, v->count) - first;
    bytes = mem_alloc(count * v->each + 1);
    file_bypass_cache(v->file);
    err = file_read_whole(v->file, (uint64_t)first * v->each, bytes,
                          count * v->each, NULL);
    for (size_t i = 0; !err && i < count; i++) {
        struct index_entry entry = index_decode(v->index, bytes + i * v->each);

        if (first + i < end ? !verify_entry_fits(v, entry, &at)
                            : !verify_entry_follows(v, entry)) {
            err = ERR_CORRUPT;
        }
    }
    mem_free(bytes);
    return err;
}

bool verify_is_unwritten(const struct log *log, const char *path,
                         size_t zeros_min)
{
    static const char zeros[VERIFY_TORN_BYTES];
    char *bytes = NULL;
    size_t count = 0;
    bool is_unwritten;

    if (disk_read_all(log->env->disk, path, INT32_MAX, &bytes, &count, NULL)) {
        return false;
    }
    is_unwritten = count % sizeof(zeros) == 0;
    for (size_t at = 0; at < count; at += sizeof(zeros)) {
        size_t length = MIN(sizeof(zeros), count - at);

        is_unwritten |=
            memmem(bytes + at, length, zeros, MIN(zeros_min, length)) != NULL;
    }
    mem_free(bytes);
    return is_unwritten;
}

/* Sets *reason if the index is wrong. The active segment's may grow meanwhile,
 * and needs no file until it has an entry. */
static enum err verify_index_file(struct verify_index *v, const char *path,
                                  const char **reason)
{
    struct verify_job *job = v->job;
    uint64_t wanted = (uint64_t)v->count * v->each;
    uint64_t bytes = 0;
    enum err err = file_open(job->segment->disk, path, FILE_READ, &v->file,
                             &job->verify->why);

    if (err == ERR_NOT_FOUND) {
        *reason = v->count > 0 || job->is_closed ? "is missing" : NULL;
        return ERR_NONE;
    }
    err = err ? err : file_size(v->file, &bytes, &job->verify->why);
    if (err) {
        return err;
    }
    if (verify_is_replaced(&v->index->file, v->file)) {
        *reason = "was replaced";
    } else if (bytes < wanted || (job->is_closed && bytes > wanted)) {
        *reason = "has a wrong size";
    } else if (verify_entries(v)) {
        *reason = "does not match the batches";
        job->has_unwritten_index =
            verify_is_unwritten(job->log, path, sizeof(int64_t));
    }
    return ERR_NONE;
}

/* A start takes the segment's largest timestamp from the last time entry. */
static bool verify_lacks_times(const struct verify_job *job)
{
    int64_t largest = atomic_load(&job->segment->max_timestamp);

    for (size_t i = 0; i < job->count; i++) {
        if (job->batches[i].max_timestamp > MAX(largest, -1)) {
            return true;
        }
    }
    return false;
}

enum err verify_indexes(struct verify_job *job)
{
    struct index *indexes[] = {&job->segment->offsets, &job->segment->times};
    enum err err = ERR_NONE;

    for (size_t i = 0; i < ARRAY_COUNT(indexes) && !err && !job->fault; i++) {
        enum index_kind kind = indexes[i]->kind;
        struct verify_index v = {.job = job,
                                 .index = indexes[i],
                                 .count = job->entries[kind],
                                 .each = index_entry_bytes(kind)};
        char path[NAMES_PATH_BYTES];
        const char *reason = NULL;

        names_path(path, job->log->folder, job->segment->base,
                   kind == INDEX_OFFSETS ? NAMES_INDEX : NAMES_TIMES);
        err = verify_index_file(&v, path, &reason);
        file_close(v.file);
        if (reason == NULL && kind == INDEX_TIMES && verify_lacks_times(job)) {
            reason = "lacks entries";
        }
        if (reason != NULL) {
            job->fault = VERIFY_INDEX;
            (void)why_set(&job->what, ERR_CORRUPT, "the %s %s",
                          strrchr(path, '.'), reason);
        }
    }
    return err;
}

enum err verify_aborts(struct verify_job *job)
{
    struct segment_aborts_summary known = segment_aborts_summary(job->segment);
    struct abort_index found = {0};
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    bool has_more = false;
    enum err err;

    names_path(path, job->log->folder, job->segment->base, TXN_INDEX_SUFFIX);
    err = file_open(job->segment->disk, path, FILE_READ, &file,
                    &job->verify->why);
    if (err && err != ERR_NOT_FOUND) {
        return err;
    }
    err = err ? ERR_NONE
              : abort_index_load(&found, file, known.end, &has_more, NULL);
    job->has_bad_aborts = err || known.is_damaged || found.end != known.end ||
                          found.crc != known.crc ||
                          (has_more && job->is_closed);
    abort_index_fini(&found);
    file_close(file);
    return ERR_NONE;
}

/* storage_read.c - entries for followers, from memory or from the disk. */
#include "cluster/quorum/storage_private.h"

#include "io/loop/cached.h"

enum { STORAGE_WARM_BYTES = 8 * STORAGE_READ_BYTES, STORAGE_WARM_MS = 1000 };

/* Entries of one range of the log, from first on. */
static enum err storage_read_range(struct storage *storage,
                                   struct storage_want want,
                                   struct arena *arena, struct entry *out,
                                   uint32_t *got, struct why *why)
{
    struct log_range range;
    struct str bytes;
    size_t payload = 0;
    void *into;
    enum err err = log_read(storage->log, (int64_t)want.first,
                            (uint32_t)MIN(want.bytes_max, STORAGE_READ_BYTES),
                            true, &range);

    if (err != ERR_NONE || range.bytes == 0) {
        return why_set(why, err == ERR_NONE ? ERR_NOT_FOUND : err,
                       "could not read entry %llu of the metadata log",
                       (unsigned long long)want.first);
    }
    into = arena_raw(arena, range.bytes);
    err = log_range_read(&range, into, why);
    log_range_unpin(&range);
    bytes = str_sub(into, range.bytes);
    while (err == ERR_NONE && bytes.len > 0) {
        struct entry_run run;
        size_t took = 0;

        err = entry_batch_parse(bytes, arena, &run, &took, why);
        if (err == ERR_TORN && *got > 0) {
            return ERR_NONE;
        }
        for (uint32_t i = 0; err == ERR_NONE && i < run.count; i++) {
            if (run.first + i != want.first + *got) {
                continue;
            }
            payload += run.entries[i].payload.len;
            if (*got == want.count || (*got > 0 && payload > want.bytes_max)) {
                return ERR_NONE;
            }
            out[(*got)++] = run.entries[i];
        }
        bytes = str_sub(bytes.ptr + took, bytes.len - took);
    }
    return err == ERR_NONE && *got == 0 ? ERR_DAMAGED : err;
}

enum err storage_read(struct storage *storage, struct storage_want want,
                      struct arena *arena, struct entry *out, uint32_t *got,
                      struct why *why)
{
    const struct tail *tail = &storage->tail;
    size_t bytes = 0;

    *got = 0;
    if (want.first < tail->first || want.first > tail->last ||
        want.count == 0) {
        return why_set(why, ERR_NOT_FOUND, "entry %llu is not in the log",
                       (unsigned long long)want.first);
    }
    if (want.first < tail->cached) {
        want.count = (uint32_t)MIN(want.count, tail->cached - want.first);
        return storage_read_range(storage, want, arena, out, got, why);
    }
    while (*got < want.count &&
           tail_find(tail, want.first + *got, &out[*got])) {
        bytes += out[*got].payload.len;
        if (*got > 0 && bytes > want.bytes_max) {
            break;
        }
        (*got)++;
    }
    return ERR_NONE;
}

/* The log reads all bytes of the range, to verify them. After an error, the
 * loop's own read of the first entry reports it. */
static void storage_warm(struct log_job *job)
{
    struct storage_warming *warming =
        container_of(job, struct storage_warming, job);
    struct log_range range;

    /* The first size makes the same searches in the index as the loop will. */
    for (uint32_t bytes = STORAGE_READ_BYTES; bytes <= STORAGE_WARM_BYTES;
         bytes *= 8) {
        if (!log_read(job->log, (int64_t)warming->next_first, bytes, true,
                      &range)) {
            log_range_unpin(&range);
        }
    }
}

static void storage_warmed(struct log_job *job)
{
    struct storage *storage = container_of(job, struct storage, warming.job);

    storage->warming = (struct storage_warming){
        .first = storage->warming.next_first,
        .until_ms = env_now_ms(storage->env) + STORAGE_WARM_MS};
}

enum err storage_read_cached(struct storage *storage, struct storage_want want,
                             struct arena *arena, struct entry *out,
                             uint32_t *got, struct why *why)
{
    struct storage_warming *warming = &storage->warming;
    enum err err;

    /* This ensures progress where the kernel reports no byte as cached. */
    if (want.first == warming->first &&
        env_now_ms(storage->env) < warming->until_ms) {
        return storage_read(storage, want, arena, out, got, why);
    }
    cached_begin_unlimited();
    err = storage_read(storage, want, arena, out, got, why);
    if (cached_end()) {
        return err;
    }
    if (warming->job.log == NULL) {
        warming->next_first = want.first;
        warming->job = (struct log_job){
            .log = storage->log, .run = storage_warm, .done = storage_warmed};
        log_job_submit(&warming->job);
    }
    return ERR_BUSY;
}

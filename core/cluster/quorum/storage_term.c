/* storage_term.c - writes the term, the vote and the mark.
 *
 * In an election a disk thread writes them, so a slow disk does not stop the
 * control loop. The queue of storage.c waits meanwhile: no entry reaches the
 * disk before its term, and no cut passes the mark that is being written. */
#include "base/must.h"
#include "cluster/quorum/storage_private.h"

/* The mark is the end of the entries that are on disk, without those that a
 * waiting cut will remove. */
static struct stable_term storage_next_term(const struct storage *storage,
                                            int32_t term, uint64_t vote)
{
    struct stable_term next = storage->kept;

    must(term >= storage->kept.term);
    next.term = term;
    next.vote = vote;
    next.mark_index = storage->durable;
    next.mark_term = storage_term_of(storage, storage->durable);
    next.starts += storage->begun ? 0 : 1;
    return next;
}

enum err storage_keep_term(struct storage *storage, int32_t term, uint64_t vote,
                           struct why *why)
{
    struct stable_term next = storage_next_term(storage, term, vote);
    enum err err;

    must(!storage->term_job.is_running);
    err = stable_keep_term(storage->env->disk, storage->folder, &storage->slots,
                           &next, why);
    if (err == ERR_NONE) {
        storage->kept = next;
        storage->is_new = false;
        storage->begun = true;
    }
    return err;
}

/* On a disk thread. */
static void storage_term_run(struct work *work)
{
    struct storage *storage = container_of(work, struct storage, term_job.work);
    struct storage_term_job *job = &storage->term_job;

    job->err = stable_keep_term(storage->env->disk, storage->folder,
                                &job->slots, &job->term, &job->why);
}

static void storage_term_done(struct work *work)
{
    struct storage *storage = container_of(work, struct storage, term_job.work);
    struct storage_term_job *job = &storage->term_job;
    const struct stable_term *kept = &storage->kept;

    job->is_running = false;
    storage->slots = job->slots;
    env_soon(storage->env, &storage->pump);
    if (job->err != ERR_NONE) {
        storage_fail(storage, &job->why);
    }
    if (storage->broken) {
        return;
    }
    if (job->term.term != kept->term || job->term.vote != kept->vote) {
        storage_store_term(storage, kept->term, kept->vote);
    } else {
        storage->options.term_stored(storage->options.arg);
    }
}

void storage_store_term(struct storage *storage, int32_t term, uint64_t vote)
{
    struct storage_term_job *job = &storage->term_job;

    must(storage->begun && term >= storage->kept.term);
    if (job->is_running) { /* kept.mark_index stays the one that it writes */
        storage->kept.term = term;
        storage->kept.vote = vote;
        return;
    }
    storage->kept = storage_next_term(storage, term, vote);
    *job = (struct storage_term_job){.work = {.run = storage_term_run,
                                              .done = storage_term_done,
                                              .key = (uint64_t)(uintptr_t)job,
                                              .client = WORK_URGENT},
                                     .slots = storage->slots,
                                     .term = storage->kept,
                                     .is_running = true};
    env_work(storage->env, &job->work);
}

bool storage_is_storing_term(const struct storage *storage)
{
    return storage->term_job.is_running;
}

/* replica_records_end.c - where the records for consumers end, for their lag.
 *
 * Markers and aborted records stay hidden for good. So the replica remembers
 * the last run of hidden offsets that a search has found, and the next search
 * skips it: an idle partition is read once, and a search that reached its limit
 * is continued by the next one.
 *
 * A search on a loop also stops at cold bytes, and a reader thread continues
 * it. A thread without a loop must have pinned the log, and waits for them. */
#include "cluster/replica/replica_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/cached.h"
#include "storage/log/log_job.h"
#include "storage/log/log_txn.h"

enum { RECORDS_END_BATCHES_MAX = 4096 }; /* headers that one call reads */

struct hidden_search {
    struct log_job job;
    struct replica *replica; /* lives while its log is pinned */
    int32_t epoch;
    int64_t end;
};

/* A log is cut only between two leader epochs of its replica. */
static struct log_hidden replica_hidden(struct replica *replica, int32_t epoch)
{
    struct log_hidden known = {0};

    must(pthread_mutex_lock(&replica->hidden_lock) == 0);
    if (replica->hidden_epoch == epoch) {
        known = replica->hidden;
    }
    must(pthread_mutex_unlock(&replica->hidden_lock) == 0);
    return known;
}

static int64_t replica_seek_hidden(struct replica *replica, int32_t epoch,
                                   int64_t end)
{
    struct log_hidden hidden = replica_hidden(replica, epoch);

    if (hidden.is_whole && hidden.to == end) {
        return hidden.from;
    }
    /* On a loop, replica_log() lets retention close the files again. */
    hidden = log_find_hidden(loop_current() == NULL ? replica->log
                                                    : replica_log(replica),
                             end, hidden, RECORDS_END_BATCHES_MAX);
    must(pthread_mutex_lock(&replica->hidden_lock) == 0);
    if (!cached_has_missed() &&
        (replica->hidden_epoch != epoch || end >= replica->hidden.to)) {
        replica->hidden = hidden;
        replica->hidden_epoch = epoch;
    }
    must(pthread_mutex_unlock(&replica->hidden_lock) == 0);
    return hidden.from;
}

static void replica_seek_run(struct log_job *job)
{
    const struct hidden_search *search =
        container_of(job, struct hidden_search, job);

    (void)replica_seek_hidden(search->replica, search->epoch, search->end);
    atomic_store(&search->replica->seeks_hidden, false);
}

static void replica_seek_done(struct log_job *job)
{
    mem_free(container_of(job, struct hidden_search, job));
}

int64_t replica_records_end(struct replica *replica, int64_t end)
{
    int32_t epoch = replica_leader_epoch(replica);
    int64_t found;

    if (log_markers_end(replica->log) < end ||
        end <= log_start_offset(replica->log) || !replica_leads(replica)) {
        return end;
    }
    if (loop_current() == NULL) {
        return replica_seek_hidden(replica, epoch, end);
    }
    cached_begin_unlimited();
    found = replica_seek_hidden(replica, epoch, end);
    if (!cached_end() && !atomic_exchange(&replica->seeks_hidden, true)) {
        struct hidden_search *search = MEM_NEW(struct hidden_search);

        *search = (struct hidden_search){.job = {.log = replica->log,
                                                 .run = replica_seek_run,
                                                 .done = replica_seek_done},
                                         .replica = replica,
                                         .epoch = epoch,
                                         .end = end};
        log_job_submit(&search->job);
    }
    return found;
}

/* Under arrivals_lock. */
static struct arrival *replica_find_arrival(struct replica *replica,
                                            int64_t at_ms)
{
    struct arrival *mark = replica->arrivals == NULL
                               ? NULL
                               : arrivals_find(replica->arrivals, at_ms);

    return mark != NULL ? mark : &replica->first_arrival;
}

/* Trimming a mark reads the log, so its result is kept for the next group. */
int64_t replica_records_end_at(struct replica *replica, int64_t at_ms)
{
    int64_t end = atomic_load(&replica->arrived_end); /* before its time */
    struct arrival *mark;
    struct arrival found;

    if (atomic_load(&replica->last_arrival_ms) <= at_ms) {
        return replica_records_end(replica, end);
    }
    must(pthread_mutex_lock(&replica->arrivals_lock) == 0);
    found = *replica_find_arrival(replica, at_ms);
    must(pthread_mutex_unlock(&replica->arrivals_lock) == 0);
    if (found.is_trimmed) {
        return found.end;
    }
    end = replica_records_end(replica, MIN(found.end, end));
    must(pthread_mutex_lock(&replica->arrivals_lock) == 0);
    mark = replica_find_arrival(replica, at_ms);
    if (mark->end == found.end) {
        mark->end = end;
        mark->is_trimmed = end == found.end; /* a search may stop early */
    }
    must(pthread_mutex_unlock(&replica->arrivals_lock) == 0);
    return end;
}

/* replica_records_end.c - where the records for consumers end, for their lag.
 *
 * Markers and aborted records stay hidden for good. So the replica remembers
 * the last run of hidden offsets that a search has found, and the next search
 * skips it: an idle partition is read once, and a search that reached its limit
 * is continued by the next one. */
#include "cluster/replica/replica_private.h"

#include "base/must.h"
#include "storage/log/log_txn.h"

enum { RECORDS_END_BATCHES_MAX = 4096 }; /* headers that one call reads */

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

int64_t replica_records_end(struct replica *replica, int64_t end)
{
    int32_t epoch = replica_leader_epoch(replica);
    struct log_hidden hidden;

    if (log_markers_end(replica->log) < end ||
        end <= log_start_offset(replica->log) || !replica_leads(replica)) {
        return end;
    }
    hidden = replica_hidden(replica, epoch);
    if (hidden.is_whole && hidden.to == end) {
        return hidden.from;
    }
    hidden = log_find_hidden(replica_log(replica), end, hidden,
                             RECORDS_END_BATCHES_MAX);
    must(pthread_mutex_lock(&replica->hidden_lock) == 0);
    if (replica->hidden_epoch != epoch || end >= replica->hidden.to) {
        replica->hidden = hidden;
        replica->hidden_epoch = epoch;
    }
    must(pthread_mutex_unlock(&replica->hidden_lock) == 0);
    return hidden.from;
}

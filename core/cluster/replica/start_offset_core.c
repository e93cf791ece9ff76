/* start_offset_core.c - how the replicas agree on their start offset. See
 * replica_core.h. */
#include "cluster/replica/replica_core.h"

/* A replica that lacks the records already votes for their deletion, unless the
 * store has older ones. */
static int64_t start_offset_core_vote(const struct replica_core *core,
                                      int64_t expired_end, int64_t start)
{
    return core->history_start < 0 ? MAX(expired_end, start) : expired_end;
}

/* The highest offset with two votes. A leader that may commit records alone may
 * also delete them alone, or its disk would fill. */
static int64_t start_offset_core_count_votes(const struct replica_core *core,
                                             const struct replica_ends *log)
{
    int64_t highest =
        start_offset_core_vote(core, log->expired_end, log->start);
    int64_t second =
        core->isr_count == 1 && replica_core_has_enough(core) ? highest : 0;

    for (int32_t i = 0; i < core->followers_count; i++) {
        const struct replica_follower *follower = &core->followers[i];
        int64_t vote = follower->has_session
                           ? start_offset_core_vote(core, follower->expired_end,
                                                    follower->start)
                           : 0;

        second = MAX(second, MIN(vote, highest));
        highest = MAX(highest, vote);
    }
    return MIN(second, core->high_watermark);
}

/* TOPIC_START_PENDING until all in-sync replicas have reported. */
static int64_t start_offset_core_lowest_in_sync(const struct replica_core *core,
                                                const struct replica_ends *log)
{
    int64_t lowest = log->start;

    for (int32_t i = 0; i < core->followers_count; i++) {
        const struct replica_follower *follower = &core->followers[i];

        if (follower->is_in_sync) {
            lowest = MIN(lowest, follower->has_session
                                     ? follower->start
                                     : (int64_t)TOPIC_START_PENDING);
        }
    }
    return lowest;
}

int64_t start_offset_core_lowest(const struct replica_core *core,
                                 const struct replica_ends *log)
{
    int64_t lowest = log->start;

    for (int32_t i = 0; i < core->followers_count; i++) {
        const struct replica_follower *follower = &core->followers[i];

        lowest = MIN(lowest, follower->has_session ? follower->start : 0);
    }
    return lowest;
}

bool start_offset_core_propose(const struct replica_core *core,
                               const struct replica_ends *log, int64_t *offset)
{
    if (core->role != REPLICA_LEADER || !core->start.is_shared ||
        conflict_core_is_stale(core)) {
        return false;
    }
    *offset =
        topic_start_is_agreed(core->start)
            ? MAX(start_offset_core_count_votes(core, log), core->ordered_start)
            : start_offset_core_lowest_in_sync(core, log);
    if (core->history_start >= 0 && core->drops_history) {
        *offset = MAX(*offset, core->start.offset);
    }
    return *offset > start_offset_core_agreed(core);
}

/* A follower without a session may be in conflict with its leader. So it
 * deletes only the records that it has voted for. */
int64_t start_offset_core_wanted(const struct replica_core *core,
                                 const struct replica_ends *log)
{
    int64_t wanted = MAX(core->session.leader_start, log->expired_end);

    if (core->role == REPLICA_LEADER) {
        wanted = MAX(core->ordered_start, core->start.offset);
    }
    if (core->start.is_shared) {
        wanted = MIN(wanted, core->start.offset);
    }
    return MIN(wanted, core->high_watermark);
}

bool start_offset_core_allows_restart(const struct replica_core *core,
                                      const struct replica_ends *log,
                                      int64_t offset)
{
    int64_t vote = MAX(log->expired_end, log->start);

    return !core->start.is_shared ||
           MIN(offset, core->high_watermark) <= MAX(core->start.offset, vote);
}

int64_t start_offset_core_required(const struct replica_core *core,
                                   const struct replica_ends *log)
{
    return topic_start_is_agreed(core->start) ? core->start.offset : log->start;
}

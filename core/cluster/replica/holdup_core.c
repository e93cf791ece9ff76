/* holdup_core.c - see holdup_core.h. */
#include "cluster/replica/holdup_core.h"

struct holdup holdup_judge(const struct holdup_facts *facts, int64_t now_ms)
{
    struct holdup holdup = {0};

    if (facts->uncommitted_ms != 0) {
        holdup.cause = HOLDUP_UNCOMMITTED;
        holdup.behind_ms = MAX(now_ms - facts->uncommitted_ms, 0);
    }
    /* A mirror keeps the order of its source, whatever has delayed it. */
    if (facts->is_copy) {
        holdup.cause = HOLDUP_MIRROR;
        holdup.behind_ms = facts->copied_ms == 0
                               ? INT64_MAX
                               : MAX(now_ms - facts->copied_ms, 0);
    } else if (facts->lacks_replicas) {
        holdup.cause = HOLDUP_REPLICAS;
    } else if (holdup.behind_ms >= HOLDUP_STALL_MS) {
        holdup.cause = HOLDUP_STALL;
    } else if (facts->refused_ms != 0 &&
               now_ms - facts->refused_ms < HOLDUP_RETRY_MS) {
        holdup.cause = facts->refusal;
    } else if (facts->is_at_barrier) {
        holdup.cause = HOLDUP_BARRIER;
        holdup.behind_ms = INT64_MAX;
    }
    return holdup;
}

#define HOLDUP_LATELY ", now or in the last 15 s"

const char *holdup_text(enum holdup_cause cause)
{
    switch (cause) {
    case HOLDUP_UNCOMMITTED:
        return "has records that are not synced or replicated yet";
    case HOLDUP_MIRROR:
        return "is a mirror's copy, and is behind its source or cut off";
    case HOLDUP_BARRIER:
        return "holds its readers at a barrier of keep_order";
    case HOLDUP_TRANSACTION:
        return "has an open transaction";
    case HOLDUP_STORE:
        return "waits for the store of tiered storage";
    case HOLDUP_FAILURE:
        return "waits for a plugin or a view that fails";
    case HOLDUP_NEW_LEADER:
        return "has a new leader, which producers get 15 s to find";
    case HOLDUP_NO_LEADER:
        return "has no leader or cannot be read" HOLDUP_LATELY;
    case HOLDUP_REPLICAS:
        return "has too few in-sync replicas" HOLDUP_LATELY;
    case HOLDUP_STALL:
        return "takes over 5 s to store a batch" HOLDUP_LATELY;
    case HOLDUP_DISK:
        return "refuses records because its disk takes no writes" HOLDUP_LATELY;
    case HOLDUP_LANE:
        return "refuses records that its plugins cannot deliver" HOLDUP_LATELY;
    case HOLDUP_PLUGIN:
        return "refuses records because a plugin is disabled or too "
               "slow" HOLDUP_LATELY;
    case HOLDUP_MEMORY:
        return "refuses new producers for lack of memory" HOLDUP_LATELY;
    case HOLDUP_NONE:
        break;
    }
    return "holds records up"; /* a newer leader may know more causes */
}

const char *holdup_remedy(enum holdup_cause cause)
{
    return cause == HOLDUP_MIRROR        ? "see `tidemark mirror status`"
           : cause == HOLDUP_BARRIER     ? "see `tidemark topic describe`"
           : cause == HOLDUP_TRANSACTION ? "see `tidemark transaction list`"
           : cause == HOLDUP_PLUGIN      ? "see `tidemark plugin list`"
                                         : "see `tidemark cluster status`";
}

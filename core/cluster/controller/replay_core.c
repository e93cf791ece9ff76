/* replay_core.c - see replay_core.h.
 *
 * After a power cut, all brokers may lack the same volume, and each may see the
 * others as eligible. So an eligible replica relies only on the leader, which
 * never relies on anybody. */
#include "cluster/controller/replay_core.h"

enum replay_verdict replay_judge(const struct state *state, int32_t node_id,
                                 const struct gap *gap)
{
    const struct topic *topic = topics_find_id(&state->topics, gap->topic_id);
    const struct topic_partition *p;
    int32_t own;

    if (topic == NULL || gap->partition < 0 ||
        gap->partition >= topic->partitions_count) {
        return REPLAY_OBSOLETE;
    }
    p = &topic->partitions[gap->partition];
    if (!broker_ids_have(p->replicas, p->replicas_count, node_id)) {
        return REPLAY_OBSOLETE;
    }
    own = broker_ids_have(p->isr, p->isr_count, node_id) +
          broker_ids_have(p->elr, p->elr_count, node_id);
    if (gap->kind == GAP_UNUSABLE || p->isr_count + p->elr_count == own) {
        return REPLAY_REFUSE;
    }
    return own == 0 || (p->leader >= 0 && p->leader != node_id) ? REPLAY_FETCH
                                                                : REPLAY_WAIT;
}

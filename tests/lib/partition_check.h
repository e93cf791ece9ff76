/* partition_check.h - what holds for all partitions after every command, for
 * unit tests and the fuzzer. */
#ifndef LIB_PARTITION_CHECK_H
#define LIB_PARTITION_CHECK_H

#include "base/must.h"
#include "metadata/state/state_core.h"
#include "metadata/model/topics_private.h"

#define PARTITION_HAS(p, list, id)                                             \
    broker_ids_have((p)->list, (p)->list##_count, (id))

static inline void partition_check(const struct topic_partition *p,
                                   const struct brokers *brokers,
                                   bool is_journal)
{
    int32_t kept = topic_partition_target_count(p);

    must(topics_replicas_fit(p));
    must((p->leader == -1) == (p->isr_count == 0));
    must(p->min_insync >= 1);
    must(p->min_insync <=
         p->replicas_count - (is_journal ? 0 : p->adding_count));
    must(p->elr_count == 0 || p->isr_count < p->min_insync);
    must(kept > 0 && broker_ids_eq(p->replicas + kept, p->removing_count,
                                   p->removing, p->removing_count));
    for (int32_t i = 0; i < p->isr_count; i++) {
        const struct broker *broker = brokers_find(brokers, p->isr[i]);

        must(broker != NULL && broker->state != BROKER_FENCED);
        must(broker->state == BROKER_LIVE || broker->id == p->leader);
    }
    for (int32_t i = 0; i < p->elr_count; i++) {
        must(PARTITION_HAS(p, replicas, p->elr[i]));
        must(!PARTITION_HAS(p, isr, p->elr[i]));
    }
}

static inline void
partition_check_journal(const struct topic_partition *p,
                        const struct topic_partition *journal)
{
    must(p->leader == journal->leader);
    must(journal->min_insync == p->min_insync ||
         (p->elr_count > 0 && journal->min_insync == journal->isr_count + 1));
    must(p->leader_epoch == journal->leader_epoch);
    must(broker_ids_eq(p->replicas, p->replicas_count, journal->replicas,
                       journal->replicas_count));
    for (int32_t i = 0; i < p->isr_count; i++) {
        must(PARTITION_HAS(journal, isr, p->isr[i]));
    }
}

static inline void partition_check_all(const struct state *state)
{
    struct topic *topic;
    uint64_t digest = 0;

    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        const struct topic *lanes = topics_find_lanes(&state->topics, topic);

        digest += topic_fingerprint(topic);
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            partition_check(&topic->partitions[i], state->brokers,
                            topic->is_lanes);
            if (lanes != NULL) {
                partition_check_journal(&topic->partitions[i],
                                        &lanes->partitions[i]);
            }
        }
    }
    must(digest == state->topics.digest);
}

#endif

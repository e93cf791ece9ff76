/* goal_core.c - see goal_core.h. */
#include "cluster/tier/goal_core.h"

bool goal_is_met(const struct tier_goal *goal,
                 const struct topic_partition *partition)
{
    int64_t start =
        MAX(MAX(goal->expired_end, goal->damage_end), goal->own_start);

    return partition->tier == NULL
               ? goal->upload_end == 0
               : goal->upload_end <= partition->tier->tiered_end &&
                     start <= partition->start.offset;
}

/* While two histories wait for an operator, neither goes to the store, and no
 * replica gives up records for it. */
static bool goal_may_tier(const struct topic *topic, int32_t index)
{
    return topic->settings.is_tiered &&
           topic->partitions[index].conflicting_count == 0;
}

bool goal_uploads(const struct tier_goal *goal, const struct topic *topic,
                  int32_t index)
{
    return goal_may_tier(topic, index) && !topic->settings.pauses_uploads &&
           goal->upload_end > topic->partitions[index].tier->tiered_end;
}

int64_t goal_checked_start(const struct tier_goal *goal,
                           const struct topic *topic, int32_t index)
{
    const struct topic_partition *p = &topic->partitions[index];
    int32_t first = tier_partition_seek(p->tier, p->start.offset);
    int64_t lacking_end = MAX(goal->damage_end, goal->own_start);
    int64_t start = 0;

    for (int32_t i = first;
         goal_may_tier(topic, index) && i < first + GOAL_OBJECTS_MAX; i++) {
        const struct tier_object *object = tier_partition_at(p->tier, i);

        if (object == NULL ||
            (object->end_offset > goal->expired_end &&
             MAX(object->first_offset, p->start.offset) >= lacking_end)) {
            break;
        }
        start = object->end_offset;
    }
    return start;
}

/* Two logs that share an epoch at an offset are equal up to there. */
int64_t goal_find_fork(const struct lead_log *log,
                       const struct tier_partition *tier)
{
    int64_t known_from =
        MAX(MAX(log->start, log->guessed_end), tier->log_start);
    int64_t fork = -1;

    for (int64_t last = MIN(log->end, tier->tiered_end) - 1; last >= known_from;
         last = fork - 1) {
        const struct tier_object *object = tier_partition_find(tier, last);
        int32_t epoch = log->epoch_of(log->arg, last);

        if (epoch < 0 || object->leader_epoch < 0 ||
            epoch == object->leader_epoch) {
            break;
        }
        fork = MAX(object->first_offset, log->start);
    }
    return fork;
}

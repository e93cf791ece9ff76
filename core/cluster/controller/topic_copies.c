/* topic_copies.c - see topic_copies.h. */
#include "cluster/controller/topic_copies.h"

#include "metadata/model/placement_core.h"

enum { COPIES_BYTES_PER_SECOND = 50 << 20 };

/* The place of the replica to drop: the first one that is not in sync, else the
 * last one with the highest placement_cost(). */
static int32_t copies_find_surplus(const struct brokers *brokers,
                                   const struct topic_partition *p,
                                   const int32_t *ids, int32_t count)
{
    int32_t found = count - 1;
    int32_t most = 0;

    for (int32_t i = 0; i < count; i++) {
        const struct broker *broker = brokers_find(brokers, ids[i]);
        int32_t cost;

        if (broker == NULL || !broker_ids_have(p->isr, p->isr_count, ids[i])) {
            return i;
        }
        cost = placement_cost(brokers, ids, count, broker);
        if (cost >= most) {
            most = cost;
            found = i;
        }
    }
    return found;
}

static void copies_keep(const struct brokers *brokers,
                        const struct topic_partition *p, int32_t copies,
                        struct command_reassign_partition *out)
{
    int32_t *ids = out->replicas;
    int32_t count = topic_partition_target_count(p);

    memcpy(ids, p->replicas, (size_t)count * sizeof(*ids));
    while (count > copies) {
        int32_t at = copies_find_surplus(brokers, p, ids, count);

        count--;
        memmove(ids + at, ids + at + 1, (size_t)(count - at) * sizeof(*ids));
    }
    out->replicas_count = count;
}

/* Adds a broker with the lowest placement_cost(). Of those it takes the
 * one that follows the preferred leader, so that the new replicas are as evenly
 * spread as the leaders. False: no broker is left. */
static bool copies_add(const struct brokers *brokers,
                       struct command_reassign_partition *out)
{
    const struct broker *first = brokers_find(brokers, out->replicas[0]);
    int32_t start = first == NULL ? 0 : (int32_t)(first - brokers->items);
    int32_t lowest = INT32_MAX;

    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker =
            &brokers->items[(start + i) % brokers->count];
        int32_t cost =
            placement_cost(brokers, out->replicas, out->replicas_count, broker);

        if (broker->state == BROKER_LIVE && !broker->is_leaving &&
            !broker_ids_have(out->replicas, out->replicas_count, broker->id) &&
            cost < lowest) {
            lowest = cost;
            out->replicas[out->replicas_count] = broker->id;
        }
    }
    out->replicas_count += lowest < INT32_MAX;
    return lowest < INT32_MAX;
}

enum err topic_copies_plan(const struct topic *topic, int32_t copies,
                           const struct brokers *brokers, struct arena *arena,
                           struct command *out, struct why *why)
{
    struct command_reassign c = {
        .partitions = arena_array(arena, (size_t)topic->partitions_count,
                                  sizeof(*c.partitions)),
        .partitions_count = topic->partitions_count,
        .bytes_per_second = COPIES_BYTES_PER_SECOND};

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct command_reassign_partition *p = &c.partitions[i];

        p->topic_id = topic->id;
        p->index = i;
        p->replicas = arena_array(
            arena, (size_t)MAX(copies, topic->partitions[i].replicas_count),
            sizeof(*p->replicas));
        copies_keep(brokers, &topic->partitions[i], copies, p);
        while (p->replicas_count < copies) {
            if (!copies_add(brokers, p)) {
                return why_set(why, ERR_INVALID_REPLICATION_FACTOR,
                               "too few brokers are live for %d replicas: see "
                               "`tidemark cluster status`",
                               copies);
            }
        }
    }
    *out = (struct command){.type = COMMAND_REASSIGN, .reassign = c};
    return ERR_NONE;
}

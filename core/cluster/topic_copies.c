/* topic_copies.c - see topic_copies.h. */
#include "cluster/topic_copies.h"

enum { COPIES_BYTES_PER_SECOND = 50 << 20 };

static void copies_keep(const struct topic_partition *p, int32_t copies,
                        struct command_reassign_partition *out)
{
    int32_t present = topic_partition_target_count(p);
    int32_t surplus = present - copies;

    for (int32_t i = 0; i < present && out->replicas_count < copies; i++) {
        if (surplus > 0 &&
            !broker_ids_have(p->isr, p->isr_count, p->replicas[i])) {
            surplus--;
        } else {
            out->replicas[out->replicas_count++] = p->replicas[i];
        }
    }
}

/* Takes the brokers that follow the preferred leader, so that the new replicas
 * are as evenly spread as the leaders. */
static void copies_add(const struct brokers *brokers, int32_t copies,
                       struct command_reassign_partition *out)
{
    const struct broker *first = brokers_find(brokers, out->replicas[0]);
    int32_t start = first == NULL ? 0 : (int32_t)(first - brokers->items);

    for (int32_t i = 0; i < brokers->count && out->replicas_count < copies;
         i++) {
        const struct broker *broker =
            &brokers->items[(start + i) % brokers->count];

        if (broker->state == BROKER_LIVE && !broker->is_leaving &&
            !broker_ids_have(out->replicas, out->replicas_count, broker->id)) {
            out->replicas[out->replicas_count++] = broker->id;
        }
    }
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
        p->replicas = arena_array(arena, (size_t)copies, sizeof(*p->replicas));
        copies_keep(&topic->partitions[i], copies, p);
        copies_add(brokers, copies, p);
        if (p->replicas_count < copies) {
            return why_set(why, ERR_INVALID_REPLICATION_FACTOR,
                           "too few brokers are live for %d replicas: see "
                           "`tidemark cluster status`",
                           copies);
        }
    }
    *out = (struct command){.type = COMMAND_REASSIGN, .reassign = c};
    return ERR_NONE;
}

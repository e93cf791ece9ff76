/* partitioning_core.c - see partitioning_core.h. */
#include "metadata/model/partitioning_core.h"

#include "metadata/model/mirror_core.h"

struct partitioning partitioning_of(const struct topic *topic)
{
    return (struct partitioning){topic->partitioner, topic->partitions_count,
                                 topic->serializers};
}

bool partitioning_includes(const struct attachment *serializer)
{
    return serializer->mode == ATTACHMENT_LIVE &&
           (serializer->flags & ATTACHMENT_HAS_ON_PRODUCE) != 0;
}

/* The next serializer that is included; NULL: there is none. */
static const struct attachment *partitioning_next(const struct lineup *lineup,
                                                  int32_t *at)
{
    while (*at < lineup_count(lineup)) {
        const struct attachment *serializer = &lineup->items[(*at)++];

        if (partitioning_includes(serializer)) {
            return serializer;
        }
    }
    return NULL;
}

static bool partitioning_has_same_input(const struct lineup *before,
                                        const struct lineup *after)
{
    const struct attachment *a;
    const struct attachment *b;
    int32_t at[2] = {0, 0};

    do {
        a = partitioning_next(before, &at[0]);
        b = partitioning_next(after, &at[1]);
    } while (a != NULL && b != NULL && attachment_is_same(a, b));
    return a == NULL && b == NULL;
}

bool partitioning_needs_barrier(const struct topic *topic,
                                const struct partitioning *after)
{
    struct attachment rule;

    if (after->partitioner == NULL ||
        str_is_null(after->partitioner->keep_order) ||
        !topic_has_partitioner(topic) || !topic_has_lanes(topic) ||
        topic->partitioner->mode != ATTACHMENT_LIVE ||
        mirror_is_read_only(topic->settings.mirror)) {
        return false;
    }
    rule = *after->partitioner;
    rule.keep_order = topic->partitioner->keep_order;
    rule.active_partitions = topic->partitioner->active_partitions;
    return !attachment_is_same(&rule, topic->partitioner) ||
           attachment_active_count(after->partitioner, after->partitions) !=
               topic->active_count ||
           !partitioning_has_same_input(topic->serializers, after->serializers);
}

enum err partitioning_check(const struct topic *topic,
                            const struct partitioning *after, struct why *why)
{
    return partitioning_needs_barrier(topic, after)
               ? why_set(why, ERR_KEEPS_ORDER,
                         "topic \"%.*s\" has keep_order, so only `tidemark "
                         "apply` can change where its records go",
                         STR_ARG(topic->name))
               : ERR_NONE;
}

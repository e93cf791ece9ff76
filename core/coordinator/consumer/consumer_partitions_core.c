/* consumer_partitions_core.c - sorted sets of partitions. */
#include "coordinator/consumer/consumer_private.h"

#include "base/mem.h"

#include <stdlib.h>

int consumer_partitions_compare(const void *a, const void *b)
{
    const struct consumer_partition *x = a;
    const struct consumer_partition *y = b;
    int order = uuid_cmp(x->topic_id, y->topic_id);

    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

int32_t consumer_partitions_find(const struct consumer_partitions *set,
                                 struct uuid topic_id, int32_t index)
{
    struct consumer_partition key = {.topic_id = topic_id, .index = index};
    const struct consumer_partition *found;

    if (set->count == 0) {
        return -1;
    }
    found = bsearch(&key, set->items, (size_t)set->count, sizeof(key),
                    consumer_partitions_compare);
    return found == NULL ? -1 : (int32_t)(found - set->items);
}

void consumer_partitions_set(struct consumer_partitions *set,
                             const struct consumer_partitions *from)
{
    if (set->count != from->count) {
        mem_free(set->items);
        set->items = mem_alloc((size_t)from->count * sizeof(*set->items));
        set->count = from->count;
    }
    for (int32_t i = 0; i < from->count; i++) {
        set->items[i] = from->items[i];
    }
}

/* Moves *at to the next partition that is not being revoked. Returns the end of
 * its topic, which is *at if there is no such partition. */
static int32_t consumer_partitions_seek(const struct consumer_partitions *set,
                                        int32_t *at)
{
    int32_t end;

    while (*at < set->count && set->items[*at].is_revoking) {
        (*at)++;
    }
    end = *at;
    while (end < set->count &&
           uuid_eq(set->items[end].topic_id, set->items[*at].topic_id)) {
        end++;
    }
    return end;
}

bool consumer_partitions_next(const struct consumer_partitions *set,
                              int32_t *at, struct arena *arena,
                              struct consumer_run *out)
{
    int32_t end = consumer_partitions_seek(set, at);

    if (end == *at) {
        return false;
    }
    *out = (struct consumer_run){
        .topic_id = set->items[*at].topic_id,
        .indexes = arena_array(arena, (size_t)(end - *at), sizeof(int32_t))};
    for (; *at < end; (*at)++) {
        if (!set->items[*at].is_revoking) {
            out->indexes[out->count++] = set->items[*at].index;
        }
    }
    return true;
}

int32_t consumer_partitions_count_topics(const struct consumer_partitions *set)
{
    int32_t count = 0;

    for (int32_t at = 0, end; (end = consumer_partitions_seek(set, &at)) > at;
         at = end) {
        count++;
    }
    return count;
}

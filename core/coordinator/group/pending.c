/* pending.c - see pending.h. */
#include "coordinator/group/pending.h"

/* A group's id may be long, so its keyed hash stands in for it. A collision
 * would only make a client ask again. */
struct pending_place {
    uint64_t group_hash;
    struct uuid topic_id;
    int64_t index; /* wide, so that the struct has no padding */
};

void pending_add(struct pending *pending,
                 const struct command_commit_offsets_commit *commit)
{
    struct pending_place place = {.group_hash = map_hash(commit->group_id)};

    for (int32_t i = 0; i < commit->topics_count; i++) {
        place.topic_id = commit->topics[i].topic_id;
        for (int32_t j = 0; j < commit->topics[i].partitions_count; j++) {
            place.index = commit->topics[i].partitions[j].index;
            (void)map_put(&pending->held, str_sub(&place, sizeof(place)),
                          pending);
        }
    }
}

void pending_init(struct pending *pending, const struct state *state)
{
    *pending = (struct pending){.state = state};
}

void pending_fini(struct pending *pending)
{
    map_fini(&pending->held);
}

/* As in Kafka, a later commit leaves an offset pending, and a deletion does
 * not. */
static bool pending_is_stored(const struct state *state, struct str group_id,
                              struct txn_partition partition)
{
    const struct txn_offset *offset =
        transactions_find_offset(&state->transactions, group_id, partition);

    if (offset != NULL &&
        offsets_find(&state->offsets, group_id, partition.topic_id,
                     partition.index) != NULL) {
        return true;
    }
    while (offset != NULL && offset->is_superseded) {
        offset = offset->later;
    }
    return offset != NULL;
}

bool pending_has(const struct pending *pending, struct str group_id,
                 struct txn_partition partition)
{
    struct pending_place place = {map_hash(group_id), partition.topic_id,
                                  partition.index};

    return map_find(&pending->held, str_sub(&place, sizeof(place))) != NULL ||
           pending_is_stored(pending->state, group_id, partition);
}

bool pending_counts_group(const struct state *state, struct str group_id)
{
    return offsets_find_group(&state->offsets, group_id) != NULL ||
           transactions_has_group(&state->transactions, group_id);
}

bool pending_has_room(const struct state *state, size_t more, size_t limit)
{
    const struct transactions *all = &state->transactions;
    size_t count = offsets_group_count(&state->offsets) + more;
    struct str group_id;

    if (count + transactions_count_groups(all) <= limit) {
        return true;
    }
    for (size_t at = 0;
         count <= limit && transactions_next_group(all, &at, &group_id);) {
        count += offsets_find_group(&state->offsets, group_id) == NULL;
    }
    return count <= limit;
}

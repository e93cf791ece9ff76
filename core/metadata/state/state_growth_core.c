/* state_growth_core.c - gives groups their offsets in new partitions. A part of
 * state_core.c. */
#include "metadata/state/state_growth_core.h"

#include "base/array.h"
#include "metadata/model/mirror_core.h"
#include "metadata/state/state_private.h"

#include <stdlib.h>

/* A group's offsets in the grown topic or in one of its views. */
struct growth_reader {
    struct str group_id;
    const struct topic *topic;
    struct offset zero;
};

/* The group's last commit in the topic; NULL: it has none. is_copy: a mirror
 * has made all its commits there. */
static const struct offset *growth_find_last(const struct state *state,
                                             struct str group_id,
                                             const struct topic *topic,
                                             bool *is_copy)
{
    const struct offsets_group *group =
        offsets_find_group(&state->offsets, group_id);
    const struct offset *last = NULL;

    *is_copy = true;
    for (int32_t t = 0; group != NULL && t < group->count; t++) {
        const struct offsets_topic *in = &group->topics[t];

        for (int32_t p = 0; uuid_eq(in->topic_id, topic->id) && p < in->count;
             p++) {
            const struct offset *offset = &in->items[p];

            if (offset->offset < 0) {
                continue;
            }
            *is_copy = *is_copy && state_is_copied(state, topic, offset);
            if (last == NULL ||
                offset->committed_at_ms > last->committed_at_ms) {
                last = offset;
            }
        }
    }
    return last;
}

/* Queues and pipelines begin at the first record without an offset. */
static bool growth_is_consumer(const struct state *state, struct str group_id)
{
    return !groups_is_share(&state->groups, group_id) &&
           str_is_null(pipeline_of_group(group_id));
}

/* False: the group gets no offset. One that never commits would read the new
 * partitions again at each start. One that is not stored chooses its own
 * partitions, and would have lag in the others for ever.
 *
 * The offset takes the times of the group's last commit. So an unused group
 * does not look alive, and its offsets expire together. */
static bool growth_make_zero(const struct state *state,
                             struct growth_reader *reader)
{
    bool is_copy;
    const struct offset *last =
        growth_find_last(state, reader->group_id, reader->topic, &is_copy);

    if (last == NULL || state->schema_version < STATE_SCHEMA_OF_GROWTH ||
        !growth_is_consumer(state, reader->group_id) ||
        (!is_copy && groups_find(&state->groups, reader->group_id) == NULL)) {
        return false;
    }
    reader->zero =
        (struct offset){.leader_epoch = is_copy ? MIRROR_OFFSET_EPOCH : -1,
                        .committed_at_ms = last->committed_at_ms,
                        .expire_at_ms = last->expire_at_ms};
    return true;
}

bool state_growth_may_skip(const struct state *state, struct str group_id,
                           const struct topic *topic)
{
    return growth_is_consumer(state, group_id) &&
           !growth_make_zero(state, &(struct growth_reader){
                                        .group_id = group_id, .topic = topic});
}

static int growth_compare(const void *left, const void *right)
{
    const struct growth_reader *a = left;
    const struct growth_reader *b = right;
    int order = str_cmp(a->group_id, b->group_id);

    return order != 0 ? order : uuid_cmp(a->topic->id, b->topic->id);
}

/* Sorted, because the rows must not depend on the order of a map. */
static size_t growth_list_readers(struct state *state,
                                  const struct topic *grown,
                                  struct growth_reader **out)
{
    const struct offsets_group *group;
    struct growth_reader *readers = NULL;
    size_t count = 0;

    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        for (int32_t i = 0; i < group->count; i++) {
            struct growth_reader reader = {
                .group_id = str_sub(group->group_id, group->group_id_bytes),
                .topic =
                    topics_find_id(&state->topics, group->topics[i].topic_id)};

            if (topics_resolve(&state->topics, reader.topic) == grown &&
                growth_make_zero(state, &reader)) {
                *ARRAY_PUSH_LEAN(&state->arena, readers, count) = reader;
            }
        }
    }
    if (count > 1) {
        qsort(readers, count, sizeof(*readers), growth_compare);
    }
    *out = readers;
    return count;
}

void state_grow_groups(struct state_step *step, const struct topic *grown,
                       const struct command_add_partitions *c)
{
    struct growth_reader *readers;
    size_t count = growth_list_readers(step->state, grown, &readers);
    struct author by;

    AUTHOR_COPY(&by, &c->by);
    for (size_t i = 0; i < count; i++) {
        const struct topic *topic = readers[i].topic;
        struct offset_place place = {readers[i].group_id, topic->id,
                                     topic->name, c->first};
        struct correcting correcting = state_correcting(
            step, &(struct correcting){.kind = CORRECTION_GROWTH,
                                       .source = c->source,
                                       .group_id = place.group_id,
                                       .at_ms = c->at_ms});

        for (; place.partition < grown->partitions_count; place.partition++) {
            state_put_offset(step, &place, &readers[i].zero, STR_LIT(""));
            correcting_note(&correcting, topic, place.partition, -1, 0);
        }
        correcting_end(&correcting, &by);
    }
}

/* batch_core.c - see batch_core.h. */
#include "metadata/state/batch_core.h"

struct batch batch_begin(struct state_step *step, int32_t count)
{
    return (struct batch){.step = step,
                          .outcomes =
                              arena_array(&step->result->arena, (size_t)count,
                                          sizeof(struct state_refusal)),
                          .count = count};
}

bool batch_is_lanes(const struct batch *batch, struct uuid topic_id)
{
    const struct topic *topic =
        topics_find_id(&batch->step->state->topics, topic_id);

    return topic != NULL && topic->is_lanes;
}

struct draft *batch_find(struct batch *batch, struct uuid topic_id,
                         int32_t index)
{
    struct state *state = batch->step->state;
    const struct topic *topic = topics_find_id(&state->topics, topic_id);
    struct draft *draft;

    if (topic == NULL || index < 0 || index >= topic->partitions_count) {
        return NULL;
    }
    topic = topics_find_owner(&state->topics, topic);
    draft = map_find(&batch->drafts, topic->name);
    if (draft == NULL) {
        draft = draft_new(batch->step, topic, &state->arena);
        draft->next = batch->newest;
        batch->newest = draft;
        (void)map_put(&batch->drafts, topic->name, draft);
    }
    return draft;
}

void batch_end(struct batch *batch)
{
    struct state_result *result = batch->step->result;

    map_fini(&batch->drafts);
    for (struct draft *d = batch->newest; d != NULL; d = d->next) {
        draft_commit(d);
    }
    for (int32_t i = 0; i < batch->count; i++) {
        if (batch->outcomes[i].err != ERR_NONE) {
            batch->outcomes[result->refusals_count++] = (struct state_refusal){
                .entry = (uint32_t)i, .err = batch->outcomes[i].err};
        }
    }
    result->refusals = batch->outcomes;
}

/* schema_ids_core.c - see schema_ids_core.h. */
#include "metadata/state/schema_ids_core.h"

#include "metadata/model/mirror_core.h"
#include "metadata/state/state_private.h"

enum { SCHEMA_IDS_RANDOM_END = 5000000 };

int32_t schema_ids_beyond(int32_t id, uint32_t random)
{
    int32_t gap =
        STATE_SCHEMA_ID_GAP + (int32_t)(random % SCHEMA_IDS_RANDOM_END);

    return MIN(id, INT32_MAX - gap) + gap;
}

static bool schema_ids_were_recovered(const struct state *state)
{
    return state->producer_id_next >= STATE_PRODUCER_ID_GAP;
}

/* mirror: null for any. */
static bool schema_ids_were_promoted(const struct state *state,
                                     struct str mirror)
{
    struct topic *topic;

    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        if (topic->settings.mirror == MIRROR_PROMOTED &&
            (str_is_null(mirror) || str_eq(topic_mirror(topic).name, mirror))) {
            return true;
        }
    }
    return false;
}

bool schema_ids_lack_random(const struct state *state)
{
    return schema_ids_were_recovered(state) &&
           registry_revision(state->registry) == 1 &&
           registry_last_id(state->registry) == STATE_SCHEMA_ID_GAP;
}

struct command schema_ids_skip(const struct state *state, uint32_t random)
{
    int32_t from =
        schema_ids_lack_random(state) ? 0 : registry_last_id(state->registry);

    return (struct command){
        .type = COMMAND_CHANGE_REGISTRY,
        .change_registry = {.revision = registry_revision(state->registry),
                            .last_id = schema_ids_beyond(from, random)}};
}

bool schema_ids_promotion_skips(const struct state *state, struct str mirror)
{
    const struct registry_schema last = {.id =
                                             registry_last_id(state->registry)};

    return last.id < STATE_SCHEMA_ID_GAP ||
           registry_find(state->registry, REGISTRY_SCHEMAS, &last) != NULL ||
           !schema_ids_were_promoted(state, mirror);
}

void schema_ids_follow_import(const struct state *state,
                              struct command_change_registry *change,
                              uint32_t random)
{
    int32_t highest = change->last_id;

    for (int32_t i = 0; i < change->schemas_count; i++) {
        highest = MAX(highest, change->schemas[i].id);
    }
    if (highest > (int64_t)registry_last_id(state->registry) + 1 &&
        (schema_ids_were_recovered(state) ||
         schema_ids_were_promoted(state, STR_NULL))) {
        change->last_id = schema_ids_beyond(highest, random);
    }
}

/* features.c - see features.h. */
#include "cluster/controller/features.h"

#include "base/version.h"
#include "cluster/controller/controller_private.h"

static struct features_claim *features_find(const struct controller *controller,
                                            int32_t id)
{
    return map_find(&controller->claims, str_sub(&id, sizeof(id)));
}

void features_hear(struct controller *controller, int32_t id,
                   const struct control_heartbeat *beat)
{
    struct features_claim *claim = features_find(controller, id);

    if (claim == NULL) {
        claim = ARENA_NEW(&controller->claims_arena, struct features_claim);
        map_put(&controller->claims, str_sub(&id, sizeof(id)), claim);
    }
    features_core_hear(claim, beat, env_now_ms(controller->env));
}

void features_vouch(struct controller *controller, int32_t id, int64_t at_ms)
{
    struct features_claim *claim = features_find(controller, id);

    if (claim != NULL) {
        claim->vouched_ms = at_ms;
    }
}

void features_forget(struct controller *controller, int32_t id)
{
    struct features_claim *claim = features_find(controller, id);

    if (claim != NULL) {
        *claim = (struct features_claim){0};
    }
}

struct features_claim features_own_claim(const struct controller *controller)
{
    int32_t limit = controller->options.max_feature_level;

    return (struct features_claim){
        .incarnation = controller->incarnation,
        .supported = STATE_SCHEMA_VERSION,
        .allowed =
            limit > 0 ? MIN(limit, STATE_SCHEMA_VERSION) : STATE_SCHEMA_VERSION,
        .version = TIDEMARK_VERSION,
        .proved_ms = env_now_ms(controller->env)};
}

/* A broker that is stopping may return with any program. A run that is not the
 * registered one may be a second process with the same node.id. */
static struct features_claim
features_claim_of(const struct controller *controller, int32_t id)
{
    const struct broker *broker =
        brokers_find(meta_state(controller->meta)->brokers, id);
    const struct features_claim *claim = features_find(controller, id);
    struct features_claim none = {0};

    if (id == controller->options.node_id) {
        return controller->is_stopping ? none : features_own_claim(controller);
    }
    if (claim == NULL || (broker != NULL && (broker->state == BROKER_STOPPING ||
                                             !uuid_eq(broker->incarnation,
                                                      claim->incarnation)))) {
        return none;
    }
    return *claim;
}

int32_t features_list(const struct controller *controller, struct arena *arena,
                      struct features_member **out)
{
    const struct brokers *brokers = meta_state(controller->meta)->brokers;
    int32_t registered = brokers == NULL ? 0 : brokers->count;
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t members_count = quorum_members(controller->quorum, members);
    struct features_member *all =
        arena_array(arena, (size_t)registered + members_count, sizeof(*all));
    int32_t count = 0;

    for (int32_t i = 0; i < registered; i++) {
        all[count++].id = brokers->items[i].id;
    }
    for (uint32_t i = 0; i < members_count; i++) {
        if (brokers_find(brokers, quorum_node_id(members[i].id)) == NULL) {
            all[count++].id = quorum_node_id(members[i].id);
        }
    }
    for (int32_t i = 0; i < count; i++) {
        all[i].claim = features_claim_of(controller, all[i].id);
    }
    *out = all;
    return count;
}

bool features_may_rise(const struct controller *controller)
{
    int32_t level = meta_state(controller->meta)->schema_version;
    struct features_member *members;
    struct arena arena = {0};
    int32_t count;
    bool may_rise;

    if (level < FEATURES_FIRST_LEVEL) {
        return true;
    }
    if (level >= features_own_claim(controller).allowed) {
        return false;
    }
    /* A single node asks this while its quorum opens. */
    if (!controller->is_clustered) {
        return true;
    }
    count = features_list(controller, &arena, &members);
    may_rise = features_core_may_rise(level, members, count,
                                      env_now_ms(controller->env));
    arena_reset(&arena);
    return may_rise;
}

bool features_will_rise(const struct controller *controller)
{
    int32_t level = meta_state(controller->meta)->schema_version;
    struct features_member *members;
    struct arena arena = {0};
    int32_t count = features_list(controller, &arena, &members);
    bool will_rise = true;

    for (int32_t i = 0; i < count; i++) {
        will_rise = will_rise && members[i].claim.allowed > level;
    }
    arena_reset(&arena);
    return will_rise;
}

/* controller_schema_ids.c - see controller_schema_ids.h. */
#include "cluster/controller/controller_schema_ids.h"

#include "cluster/controller/controller_private.h"
#include "metadata/model/mirror_core.h"
#include "metadata/state/schema_ids_core.h"

static uint32_t skip_draw(const struct controller *controller)
{
    uint32_t random;

    env_random(controller->env, &random, sizeof(random));
    return random;
}

enum err controller_prepare_skip(struct controller_change *change,
                                 const struct state *state, struct why *why)
{
    (void)why;
    change->command = schema_ids_skip(state, skip_draw(change->controller));
    return ERR_NONE;
}

void controller_await_mirror(struct controller *controller, bool awaits)
{
    controller->awaits_mirror = awaits;
}

bool controller_skip_is_due(const struct controller *controller)
{
    const struct state *state = meta_state(controller->meta);

    return state->schema_version >= REGISTRY_LEVEL &&
           (controller->boot.may_lack_schemas || schema_ids_lack_random(state));
}

enum err controller_guard_schema_ids(struct controller_change *change)
{
    const struct controller *controller = change->controller;

    if (change->command.type != COMMAND_CHANGE_REGISTRY ||
        change->prepare == controller_prepare_skip) {
        return ERR_NONE;
    }
    if (controller_skip_is_due(controller)) {
        return why_set(
            &change->why, ERR_BUSY,
            "the cluster is skipping schema ids that may be in use: try again");
    }
    if (controller->awaits_mirror &&
        change->command.change_registry.schemas_count > 0 &&
        !attachment_matches(STR_LIT("User:" MIRROR_ID_PREFIX "*"),
                            change->by.principal)) {
        return why_set(&change->why, ERR_BUSY,
                       "a new mirror is asking its source for the schema ids "
                       "that are in use: try again");
    }
    schema_ids_follow_import(meta_state(controller->meta),
                             &change->command.change_registry,
                             skip_draw(controller));
    return ERR_NONE;
}

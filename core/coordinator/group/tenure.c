/* tenure.c - this node coordinates all groups while it is the controller.
 *
 * A tenure begins when the node has applied all that earlier controllers
 * stored. Members keep their generation and get a fresh session, so nobody
 * rebalances. When it ends, the node forgets all groups. Each command names the
 * tenure's term, so it cannot take effect under a later controller. */
#include "coordinator/group/coordinator_private.h"

static void tenure_begin(struct coordinator *coordinator, int32_t term)
{
    const struct state *state =
        controller_state(coordinator->options.controller);
    const struct stored_group *stored;

    coordinator->term = term;
    expiry_start(&coordinator->expiry);
    for (size_t at = 0; groups_next(&state->groups, &at, &stored);) {
        if (stored->members_count == 0) {
            continue;
        }
        if (stored->type != GROUP_TYPE_CLASSIC) {
            hosted_consumer_load(coordinator, stored);
        } else {
            hosted_perform(coordinator_find(coordinator, stored->group_id),
                           &(struct group_effects){0});
        }
    }
    eviction_run(coordinator);
}

void tenure_abandon_groups(struct coordinator *coordinator, enum err err)
{
    struct str id;
    void *found;
    struct list answers;

    list_init(&answers);
    env_timer_stop(coordinator->env, &coordinator->timer);
    coordinator->timer_due_ms = INT64_MAX;
    expiry_stop(&coordinator->expiry);
    group_refresh_stop(coordinator);
    for (size_t at = 0; map_next(&coordinator->groups, &at, &id, &found);) {
        struct hosted *hosted = found;

        if (hosted->consumer != NULL) {
            hosted_consumer_abandon(hosted, err, &answers);
        } else {
            hosted_abandon(hosted, err, &answers);
        }
    }
    coordinator_send(coordinator, &answers);
}

/* An answer may let the next request in, so the term is cleared first. */
static void tenure_end(struct coordinator *coordinator)
{
    coordinator->term = 0;
    tenure_abandon_groups(coordinator, ERR_NOT_COORDINATOR);
    committed_refuse_open(&coordinator->committed, ERR_NOT_COORDINATOR);
}

void tenure_follow(struct controller_watch *watch)
{
    struct coordinator *coordinator =
        container_of(watch, struct coordinator, watch);
    int32_t term = controller_term(coordinator->options.controller);

    if (term == coordinator->term) {
        return;
    }
    if (coordinator->term != 0) {
        tenure_end(coordinator);
    }
    if (term != 0) {
        tenure_begin(coordinator, term);
    }
}

bool tenure_is_changing(const struct coordinator *coordinator)
{
    const struct controller *controller = coordinator->options.controller;
    bool is_named = controller_state(controller)->coordinators[0].broker_id ==
                    controller_node_id(controller);

    return is_named != (coordinator->term != 0);
}

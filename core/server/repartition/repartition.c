/* repartition.c - follows the metadata and the controller's role. */
#include "server/repartition/repartition_private.h"

#include "base/mem.h"
#include "base/must.h"

/* A new controller finds its work in the state. */
static void repartitions_follow_role(struct controller_watch *watch)
{
    struct repartitions *all = container_of(watch, struct repartitions, watch);
    const struct topics *topics =
        &controller_state(all->options.controller)->topics;
    int32_t term = controller_term(all->options.controller);
    struct topic *topic;

    if (term == all->term) {
        return;
    }
    repartition_lead_nothing(all);
    all->term = term;
    for (size_t at = 0; term != 0 && topics_next(topics, &at, &topic);) {
        repartition_lead(all, topic);
    }
}

static void repartitions_note(struct controller_watch *watch,
                              const struct state_result *result)
{
    struct repartitions *all = container_of(watch, struct repartitions, watch);

    for (uint32_t i = 0; all->term != 0 && i < result->changes_count; i++) {
        if (result->changes[i].after != NULL) {
            repartition_lead(all, result->changes[i].after);
        }
    }
    if (result->changes_count > 0) {
        repartition_wake_steps(all);
    }
}

struct repartitions *
repartitions_open(const struct repartitions_options *options)
{
    struct repartitions *all = MEM_NEW(struct repartitions);

    all->options = *options;
    all->env = loop_env(controller_loop(options->controller));
    all->watch.role = repartitions_follow_role;
    all->watch.applied = repartitions_note;
    list_init(&all->steps);
    controller_watch(options->controller, &all->watch);
    mesh_handle(
        controller_mesh(options->controller), MESH_BARRIER,
        &(struct mesh_handler){.request = repartition_answer, .arg = all});
    repartitions_follow_role(&all->watch);
    return all;
}

void repartitions_stop(struct repartitions *all)
{
    if (all->is_stopped) {
        return;
    }
    all->is_stopped = true;
    all->term = 0;
    controller_unwatch(&all->watch);
    mesh_handle(controller_mesh(all->options.controller), MESH_BARRIER, NULL);
    repartition_lead_nothing(all);
    repartition_wake_steps(all);
}

void repartitions_release(struct repartitions *all)
{
    void (*closed)(void *arg) = all->closed;
    void *arg = all->closed_arg;

    must(all->pending > 0);
    if (--all->pending == 0 && closed != NULL) {
        mem_free(all);
        closed(arg);
    }
}

void repartitions_close(struct repartitions *all, void (*done)(void *arg),
                        void *arg)
{
    must(all->is_stopped && list_is_empty(&all->steps));
    all->closed = done;
    all->closed_arg = arg;
    all->pending++;
    repartitions_release(all);
}

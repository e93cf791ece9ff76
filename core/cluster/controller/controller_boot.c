/* controller_boot.c - the duties of a new controller, and the start of a
 * broker.
 *
 * The controller adds whatever the cluster lacks, one command at a time: the
 * highest feature level that all brokers support, the cluster's id, and itself
 * as the coordinator of all groups.
 *
 * Every broker registers anew in each run. When it has applied its own
 * registration, its state is recent enough to open the logs. Then it is ready.
 *
 * On a single node that has all else, the registration is the first entry of
 * its term (controller_boot_opening()), so a start waits for only one write. */
#include "cluster/controller/controller_private.h"
#include "base/trace.h"
#include "cluster/controller/controller_schema_ids.h"
#include "cluster/controller/features.h"
#include "cluster/controller/spread.h"
#include "metadata/model/defaults_core.h"

/* How long the brokers of a new cluster wait for each other to register. */
enum { GATHER_MS = 5000 };

/* In a cluster, the next tick repeats a step that failed. */
static void controller_boot_done(struct controller_change *change)
{
    struct controller *controller = change->controller;
    struct why why = change->why;
    enum err err = change->err;
    bool was_refused = change->index != 0 && !controller->opened;

    controller_change_end(change);
    change->done = NULL;
    if (err == ERR_NONE) {
        controller_boot_next(controller);
    } else if (!controller->is_clustered || was_refused) {
        why_wrap(&why, err, "cannot start");
        controller->options.failed(controller->options.arg, &why);
    }
}

static struct command
controller_boot_init_cluster(struct controller *controller)
{
    char *text = arena_alloc(&controller->boot.duty.arena, UUID_TEXT_BYTES);

    uuid_text(env_uuid(controller->env), text);
    return (struct command){
        .type = COMMAND_INIT_CLUSTER,
        .init_cluster = {.cluster_id = str_of(text),
                         .at_ms = env_wall_ms(controller->env)}};
}

/* Every slot that this node does not coordinate yet. */
static struct command
controller_boot_coordinators(struct controller *controller)
{
    struct command_set_coordinators_slot *slots = arena_array(
        &controller->boot.duty.arena, COORDINATOR_SLOTS, sizeof(*slots));
    int32_t count = 0;

    for (int32_t i = 0; i < COORDINATOR_SLOTS; i++) {
        const struct state_coordinator *now =
            &meta_state(controller->meta)->coordinators[i];

        if (now->broker_id != controller->options.node_id) {
            slots[count++] = (struct command_set_coordinators_slot){
                .slot = i,
                .broker_id = controller->options.node_id,
                .epoch = now->epoch + 1};
        }
    }
    return (struct command){
        .type = COMMAND_SET_COORDINATORS,
        .set_coordinators = {.slots = slots, .slots_count = count}};
}

static bool controller_lacks_coordinators(const struct controller *controller)
{
    for (int32_t i = 0; i < COORDINATOR_SLOTS; i++) {
        if (meta_state(controller->meta)->coordinators[i].broker_id !=
            controller->options.node_id) {
            return true;
        }
    }
    return false;
}

static bool controller_boot_has_duties(const struct controller *controller)
{
    const struct state *state = meta_state(controller->meta);

    return features_may_rise(controller) || state->cluster_id[0] == '\0' ||
           controller_lacks_coordinators(controller);
}

static void controller_boot_do_duty(struct controller *controller)
{
    struct controller_change *duty = &controller->boot.duty;
    const struct state *state = meta_state(controller->meta);

    if (duty->done != NULL) {
        return;
    }
    *duty = (struct controller_change){.controller = controller,
                                       .term = controller_term(controller),
                                       .done = controller_boot_done};
    if (features_may_rise(controller)) {
        duty->command = (struct command){
            .type = COMMAND_MIGRATE,
            .migrate = {.schema_version = state->schema_version + 1,
                        .at_ms = env_wall_ms(controller->env)}};
    } else if (state->cluster_id[0] == '\0') {
        duty->command = controller_boot_init_cluster(controller);
    } else {
        duty->command = controller_boot_coordinators(controller);
    }
    controller_change(duty);
}

/* "0.0.0.0" or "::", however it is written. */
static bool controller_boot_is_any_host(struct str host)
{
    for (size_t i = 0; i < host.len; i++) {
        if (strchr("0.:", host.ptr[i]) == NULL) {
            return false;
        }
    }
    return true;
}

/* Other brokers pass the host on to their clients, so a listener for all
 * addresses gets the host of this node's entry in cluster.peers. */
static struct str controller_boot_host(const struct controller *controller,
                                       struct str host, struct arena *arena)
{
    char *address = arena_alloc(arena, MESH_ADDRESS_BYTES);
    size_t bytes;

    if (!controller->is_clustered || !controller_boot_is_any_host(host) ||
        !mesh_address(controller->mesh, controller->options.node_id, address)) {
        return host;
    }
    bytes = (size_t)(strrchr(address, ':') - address);
    return address[0] == '[' ? str_sub(address + 1, bytes - 2)
                             : str_sub(address, bytes);
}

static struct command
controller_boot_registration(struct controller *controller, struct arena *arena)
{
    const struct controller_options *options = &controller->options;
    struct command_register_broker_listener *listeners = arena_array(
        arena, (size_t)options->listeners_count, sizeof(*listeners));

    for (int32_t i = 0; i < options->listeners_count; i++) {
        listeners[i] = (struct command_register_broker_listener){
            .name = options->listeners[i].name,
            .host = controller_boot_host(controller, options->listeners[i].host,
                                         arena),
            .port = options->listeners[i].port};
    }
    return (struct command){
        .type = COMMAND_REGISTER_BROKER,
        .register_broker = {
            .broker_id = options->node_id,
            .rack = options->rack,
            .incarnation = controller->incarnation,
            .at_ms = env_wall_ms(controller->env),
            .listeners = listeners,
            .listeners_count = options->listeners_count,
            .disk_id = controller_disk_id(controller),
            .was_clean =
                controller->opened || quorum_was_clean(controller->quorum),
            .min_insync = (int32_t)options->topic_defaults.min_insync_replicas,
            .is_async = options->topic_defaults.flush == TOPIC_FLUSH_ASYNC}};
}

static bool controller_boot_has_replayed(struct controller *controller)
{
    const struct controller_options *options = &controller->options;

    controller->boot.replay_wait = options->finish_replay == NULL
                                       ? NULL
                                       : options->finish_replay(options->arg);
    return controller->boot.replay_wait == NULL;
}

/* Compares the data folder with the cluster's newest state. */
static enum err controller_boot_prepare(struct controller_change *change,
                                        const struct state *state,
                                        struct why *why)
{
    if (!controller_boot_has_replayed(change->controller)) {
        return ERR_BUSY;
    }
    controller_disk_register(change->controller,
                             &change->command.register_broker);
    return controller_missing_list(change, state, why);
}

static void controller_boot_register(struct controller *controller)
{
    struct controller_change *change = &controller->boot.registration;
    const struct state *state = meta_state(controller->meta);

    if (change->done != NULL || controller->is_stopping ||
        state->schema_version < STATE_SCHEMA_OF_REPLICATION ||
        state->cluster_id[0] == '\0' ||
        (controller->is_clustered &&
         !membership_is_voter(controller->membership))) {
        return;
    }
    *change = (struct controller_change){.controller = controller,
                                         .done = controller_boot_done};
    change->command = controller_boot_registration(controller, &change->arena);
    if (controller->is_clustered && !controller->opened) {
        change->prepare = controller_boot_prepare;
    }
    controller_change(change);
}

static void controller_boot_report(struct controller *controller)
{
    struct controller_change *change = &controller->boot.registration;

    if (change->done == NULL && controller_leader_id(controller) >= 0) {
        *change = (struct controller_change){.controller = controller,
                                             .done = controller_boot_done};
        change->command =
            controller_defaults_report(controller, &change->arena);
        controller_change(change);
    }
}

static void controller_boot_skipped(struct controller_change *change)
{
    if (change->err == ERR_NONE) {
        change->controller->boot.may_lack_schemas = false;
        trace(TRACE_INFO,
              "the metadata may lack recent changes, so new schemas skip the "
              "ids up to %d",
              change->command.change_registry.last_id);
    }
    controller_boot_done(change);
}

static void controller_boot_skip(struct controller *controller)
{
    struct controller_change *change = &controller->boot.skip;

    if (change->done == NULL && !controller->closing &&
        controller_leader_id(controller) >= 0) {
        *change = (struct controller_change){.controller = controller,
                                             .prepare = controller_prepare_skip,
                                             .done = controller_boot_skipped};
        controller_change(change);
    }
}

/* Whether this broker registered as a single node, with a host that is useless
 * to the clients of the peers that it has now. */
static bool controller_boot_has_other_host(const struct controller *controller)
{
    const struct broker *broker = brokers_find(
        meta_state(controller->meta)->brokers, controller->options.node_id);
    struct arena arena = {0};
    bool differs = false;

    for (int32_t i = 0; broker != NULL && i < broker->listeners_count; i++) {
        struct str host = broker->listeners[i].host;

        differs |=
            !str_eq(host, controller_boot_host(controller, host, &arena));
    }
    arena_reset(&arena);
    return differs;
}

/* Whether all voters have registered and reported, so that the first topics
 * are spread over all of them and get the majority's defaults, and this broker
 * has heard from the controller. A feature level that is about to rise is
 * awaited too, so a new cluster serves at its own. */
static bool controller_boot_has_gathered(const struct controller *controller)
{
    struct controller_quorum quorum = controller_quorum(controller);
    const struct state *state = meta_state(controller->meta);

    if (controller->is_stopping ||
        env_now_ms(controller->env) - controller->boot.has_logs_ms >=
            GATHER_MS) {
        return true;
    }
    for (int32_t i = 0; i < quorum.members_count; i++) {
        int32_t id = quorum.members[i].node_id;

        if (!quorum.members[i].is_voter) {
            continue;
        }
        if (brokers_find(state->brokers, id) == NULL ||
            (controller->is_clustered &&
             state->schema_version >= STATE_SCHEMA_OF_AGREEMENTS &&
             !defaults_has_report(state->configs, id))) {
            return false;
        }
    }
    return controller->may_lead && !features_will_rise(controller);
}

static void controller_boot_finish(struct controller *controller)
{
    void (*ready)(void *, const struct controller_report *) = controller->ready;

    if (controller_skip_is_due(controller) && !controller->is_stopping) {
        controller_boot_skip(controller);
    } else if (ready != NULL && controller->boot.has_logs &&
               controller_boot_has_gathered(controller)) {
        controller_disk_review(controller);
        controller->ready = NULL;
        ready(controller->options.arg, &controller->report);
    }
}

static void controller_boot_logs_opened(struct controller *controller,
                                        const struct controller_report *report)
{
    controller_missing_forget(controller);
    controller->report = *report;
    controller->boot.may_lack_schemas |= report->strays > 0;
    controller->boot.has_logs = true;
    controller->boot.has_logs_ms = env_now_ms(controller->env);
    controller_boot_finish(controller);
}

void controller_boot_next(struct controller *controller)
{
    if (controller->closing) {
        return;
    }
    if (controller_term(controller) != 0 &&
        controller_boot_has_duties(controller)) {
        controller_boot_do_duty(controller);
    } else if (controller->broker_epoch >= 0 &&
               controller_defaults_are_due(controller)) {
        controller_boot_report(controller);
    } else if (controller->opened) {
        controller_disk_review(controller);
        if (controller_boot_has_other_host(controller)) {
            controller_boot_register(controller);
        }
        controller_boot_finish(controller);
    } else if (controller->broker_epoch < 0) {
        if (controller_leader_id(controller) >= 0) {
            controller_boot_register(controller);
        }
    } else if (!controller->is_stopping &&
               !controller_clocks_are_due(controller) &&
               controller_boot_has_replayed(controller)) {
        controller->opened = true;
        controller_news_listeners(controller);
        spread_listen(controller);
        controller->replicas->start(controller->replicas,
                                    controller_boot_logs_opened);
    }
}

bool controller_is_waiting(const struct controller *controller)
{
    return controller->is_clustered && !controller->opened;
}

struct str controller_boot_opening(struct controller *controller)
{
    struct arena *arena = &controller->boot.opening;
    struct command command;
    struct str bytes;

    if (controller->is_clustered || controller->opened ||
        controller_boot_has_duties(controller)) {
        return STR_NULL;
    }
    command = controller_boot_registration(controller, arena);
    if (command_encode(&command, meta_state(controller->meta)->schema_version,
                       arena, &bytes) != ERR_NONE) {
        return STR_NULL; /* the boot says why */
    }
    return bytes;
}

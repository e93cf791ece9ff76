/* controller_news.c - log lines that tell the operator what happens in the
 * cluster. Every node writes them, so any one log has the whole story. */
#include "cluster/controller/controller_private.h"

#include "base/trace.h"
#include "metadata/model/advertised_core.h"
#include "metadata/model/defaults_core.h"

enum {
    WAITING_FIRST_MS = 2000, /* a usual election is over by then */
    WAITING_AGAIN_MS = 30000,
};

/* How a command has changed the leaders of partitions. */
struct news_leaders {
    int64_t moved;
    int64_t lost;
};

static struct news_leaders
controller_news_count(const struct state_result *result)
{
    struct news_leaders count = {0};

    for (uint32_t i = 0; i < result->changes_count; i++) {
        const struct topic *before = result->changes[i].before;
        const struct topic *after = result->changes[i].after;

        if (before == NULL || after == NULL || after->is_lanes) {
            continue;
        }
        for (int32_t p = 0; p < before->partitions_count; p++) {
            int32_t leader = after->partitions[p].leader;

            if (leader != before->partitions[p].leader) {
                count.moved += leader >= 0;
                count.lost += leader < 0;
            }
        }
    }
    return count;
}

/* NULL: nothing worth a line has happened. was: NULL for a new broker. */
static const char *controller_news_event(const struct broker *was,
                                         const struct broker *is)
{
    static const char *const faults[BROKER_FAULTS] = {
        [BROKER_FAULT_NONE] = "returns to full service",
        [BROKER_FAULT_SLOW] = "steps back, because its disk is slow",
        [BROKER_FAULT_FULL] = "steps back, because its disk is full",
        [BROKER_FAULT_FAILING] = "steps back, because its disk fails reads"};

    if (was == NULL) {
        return "has joined the cluster";
    }
    if (!uuid_eq(was->incarnation, is->incarnation)) {
        return was->disk_id == is->disk_id ? "has started again"
                                           : "has started with another disk";
    }
    if (was->fault != is->fault) {
        return faults[is->fault];
    }
    if (was->state == is->state) {
        return NULL;
    }
    if (is->state == BROKER_FENCED) {
        return was->state == BROKER_STOPPING ? "has stopped" : "is down";
    }
    return is->state == BROKER_STOPPING ? "is stopping" : "is back";
}

static void controller_news_broker(const struct broker *was,
                                   const struct broker *is,
                                   const struct state_result *result)
{
    const char *event = controller_news_event(was, is);
    enum trace_level level = is->fault ? TRACE_WARN : TRACE_INFO;
    struct news_leaders count;

    if (event == NULL) {
        return;
    }
    count = controller_news_count(result);
    if (count.moved == 0) {
        trace(level, "broker %d %s", is->id, event);
    } else {
        trace(level, "broker %d %s: %lld partition%s a new leader", is->id,
              event, (long long)count.moved,
              count.moved == 1 ? " has" : "s have");
    }
    if (count.lost > 0) {
        trace(TRACE_WARN,
              "%lld partition%s no leader, because broker %d had the last "
              "in-sync replica: see `tidemark cluster status`",
              (long long)count.lost, count.lost == 1 ? " has" : "s have",
              is->id);
    }
}

void controller_news_listeners(const struct controller *controller)
{
    const struct brokers *all = controller_state(controller)->brokers;
    struct arena arena = {0};

    for (int32_t i = 0; i < all->count; i++) {
        struct str shared =
            advertised_find_shared(all, &all->items[i], STR_NULL, &arena);
        struct str missing =
            advertised_find_missing(all, &all->items[i], &arena);

        if (!str_is_null(shared)) {
            trace(TRACE_WARN, "%s: " ADVERTISED_SHARED_REMEDY, shared.ptr);
        }
        if (!str_is_null(missing)) {
            trace(TRACE_WARN, "%s: " ADVERTISED_MISSING_REMEDY, missing.ptr);
        }
    }
    arena_reset(&arena);
}

static void controller_news_remember(struct controller_watch *watch)
{
    struct controller *controller =
        container_of(watch, struct controller, news.watch);
    struct brokers *brokers = controller_state(controller)->brokers;

    brokers_unref(controller->news.brokers);
    controller->news.brokers = brokers == NULL ? NULL : brokers_ref(brokers);
    cluster_configs_unref(controller->news.configs);
    controller->news.configs =
        cluster_configs_ref(controller_state(controller)->configs);
}

static void controller_news_defaults(const struct controller *controller,
                                     const struct state_result *result)
{
    struct arena arena = {0};
    struct str name;

    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        struct str before =
            defaults_in_force(controller->news.configs, name, &arena);
        struct str now = defaults_in_force(
            controller_state(controller)->configs, name, &arena);

        if (!str_is_null(before) && !str_is_null(now) && !str_eq(before, now)) {
            trace(TRACE_INFO, "the default %s changes from %.*s to %.*s%s",
                  name.ptr, STR_ARG(before), STR_ARG(now),
                  result->type == COMMAND_ALTER_DEFAULTS
                      ? ""
                      : ", as the brokers' configs say");
        }
    }
    arena_reset(&arena);
}

static void controller_news_applied(struct controller_watch *watch,
                                    const struct state_result *result)
{
    struct controller *controller =
        container_of(watch, struct controller, news.watch);
    const struct brokers *now = controller_state(controller)->brokers;
    bool tells = controller->opened && controller->is_clustered;

    if (result->type == COMMAND_MIGRATE && tells) {
        trace(TRACE_INFO, "the cluster's feature level is now %d",
              controller_state(controller)->schema_version);
    }
    if (result->defaults_changed && controller->broker_epoch >= 0) {
        controller_news_defaults(controller, result);
    }
    if (!result->brokers_changed && !result->defaults_changed) {
        return;
    }
    /* Before its registration, a node replays old events. */
    for (int32_t i = 0; tells && i < now->count; i++) {
        controller_news_broker(
            brokers_find(controller->news.brokers, now->items[i].id),
            &now->items[i], result);
    }
    if (tells && result->type == COMMAND_REGISTER_BROKER) {
        controller_news_listeners(controller);
    }
    controller_news_remember(watch);
}

static void controller_news_role(struct controller_watch *watch)
{
    struct controller *controller =
        container_of(watch, struct controller, news.watch);
    int32_t leader = controller_leader_id(controller);

    if (leader >= 0 && controller->is_clustered) {
        trace(TRACE_INFO, "broker %d%s is the controller, in term %d", leader,
              controller_term(controller) != 0 ? " (this one)" : "",
              quorum_term(controller->quorum));
    }
}

void controller_news_start(struct controller *controller)
{
    controller->news = (struct controller_news){
        .watch = {.role = controller_news_role,
                  .applied = controller_news_applied,
                  .installed = controller_news_remember},
        .waiting_ms = env_now_ms(controller->env) + WAITING_FIRST_MS};
    controller_news_remember(&controller->news.watch);
    controller_watch(controller, &controller->news.watch);
}

/* Why this node does not serve yet. */
static struct str controller_news_reason(const struct controller *controller,
                                         struct arena *arena)
{
    struct controller_quorum quorum = controller_quorum(controller);
    struct str text = STR_LIT("waiting for a majority of the cluster");
    const char *joint = ": no answer from";

    if (quorum.leader_id >= 0 && !membership_is_voter(controller->membership)) {
        return STR_LIT("waiting until the controller gives it a vote");
    }
    if (quorum.leader_id >= 0) {
        return controller->boot.replay_wait != NULL
                   ? str_of(controller->boot.replay_wait)
                   : STR_LIT("catching up with the cluster's metadata");
    }
    if (quorum.members_count == 0) {
        return STR_LIT("waiting for the other brokers of cluster.peers");
    }
    for (int32_t i = 0; i < quorum.members_count; i++) {
        int32_t node = quorum.members[i].node_id;
        char address[MESH_ADDRESS_BYTES];

        if (node != controller->options.node_id &&
            !controller_peers_is_up(controller, node) &&
            mesh_address(controller->mesh, node, address)) {
            text = arena_printf(arena, "%s%s broker %d at %s", text.ptr, joint,
                                node, address);
            joint = ",";
        }
    }
    return text;
}

void controller_news_waiting(struct controller *controller)
{
    const struct controller_options *options = &controller->options;
    int64_t now_ms = env_now_ms(controller->env);
    struct arena arena = {0};

    if (controller->opened || controller->is_stopping ||
        now_ms < controller->news.waiting_ms) {
        return;
    }
    controller->news.waiting_ms = now_ms + WAITING_AGAIN_MS;
    options->waiting(options->arg,
                     controller_news_reason(controller, &arena).ptr);
    arena_reset(&arena);
}

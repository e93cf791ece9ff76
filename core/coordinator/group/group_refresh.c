/* group_refresh.c - the metadata as consumer groups see it, and passes over
 * these groups when topics, rights or assignors have changed.
 *
 * A pass takes as many turns of the loop as it needs. The pause after it grows
 * with its work, and all changes meanwhile share the next pass. So many changes
 * cost no more than a few percent of the loop's time. */
#include "coordinator/group/coordinator_private.h"

#include "security/acl/authorizer_core.h"

enum {
    /* Work is counted in groups, members, and the topics of each member. */
    GROUP_REFRESH_WORK_A_TURN = 10000,
    GROUP_REFRESH_WORK_A_PAUSE_MS = 100,
    GROUP_REFRESH_PAUSE_MS_MIN = 50,
    /* With these limits, a whole group fits into one command. */
    GROUP_REFRESH_GROUP_BYTES = 4 << 20,
    GROUP_REFRESH_GROUP_PARTITIONS = 100000,
    GROUP_REFRESH_GROUP_SUBSCRIPTIONS = 1000000,
};

static const struct state *
group_refresh_state(const struct consumer_context *context)
{
    return controller_state(
        container_of(context, struct coordinator, context)->options.controller);
}

static bool group_refresh_find_topic(const struct consumer_context *context,
                                     struct str name,
                                     struct consumer_topic *out)
{
    const struct topics *topics = &group_refresh_state(context)->topics;
    const struct topic *topic = topics_find(topics, name);

    if (topic == NULL || topic->is_lanes) {
        return false;
    }
    *out = (struct consumer_topic){
        topic->name, topic->id,
        topics_resolve(topics, topic)->partitions_count};
    return true;
}

/* The principal of a converted member is unknown until its next JoinGroup. It
 * gets no new partition before that request. */
static bool group_refresh_may_describe(const struct consumer_context *context,
                                       const struct consumer_client *client,
                                       struct str topic)
{
    const struct auth *auth = group_refresh_state(context)->auth;
    struct access access = {ACL_DESCRIBE, ACL_TOPIC, topic};
    struct principal principal;
    struct arena arena = {0};
    char room[256];
    bool is_allowed;

    if (auth->mode != AUTH_MODE_ENFORCE || client->principal.len == 0) {
        return true;
    }
    arena_lend(&arena, room, sizeof(room));
    is_allowed = principal_decode(client->principal, &arena, &principal) &&
                 authorizer_decide(auth, &principal, &access).is_allowed;
    arena_reset(&arena);
    return is_allowed;
}

static struct consumer_plugin
group_refresh_find_plugin(const struct consumer_context *context,
                          struct str group_id)
{
    const struct attachment *wanted = assigning_find_wanted(
        container_of(context, struct coordinator, context), group_id);

    return wanted == NULL
               ? (struct consumer_plugin){0}
               : (struct consumer_plugin){wanted->plugin, wanted->index};
}

static struct consumer_limits
group_refresh_find_share_limits(const struct consumer_context *context,
                                struct str group_id)
{
    struct controller *controller =
        container_of(context, struct coordinator, context)->options.controller;
    struct queue_settings own =
        image_queue_settings(controller_image(controller), group_id);
    struct consumer_limits limits = context->limits;

    if (own.session_timeout_ms > 0) {
        limits.session_ms = own.session_timeout_ms;
    }
    if (own.heartbeat_interval_ms > 0) {
        limits.interval_ms = own.heartbeat_interval_ms;
    }
    limits.interval_ms = MIN(limits.interval_ms, limits.session_ms / 3);
    return limits;
}

static void group_refresh_end_pass(struct coordinator *coordinator)
{
    struct group_refresh *refresh = &coordinator->refresh;
    int64_t pause_ms = GROUP_REFRESH_PAUSE_MS_MIN +
                       refresh->work / GROUP_REFRESH_WORK_A_PAUSE_MS;

    refresh->next_group = 0;
    refresh->work = 0;
    refresh->pause_until_ms = env_now_ms(coordinator->env) + pause_ms;
    refresh->is_running = refresh->is_due;
    if (refresh->is_due) {
        env_timer_set(coordinator->env, &refresh->timer, pause_ms);
    }
}

static void group_refresh_continue(struct env_timer *timer)
{
    struct coordinator *coordinator =
        container_of(timer, struct coordinator, refresh.timer);
    struct group_refresh *refresh = &coordinator->refresh;
    int64_t enough = refresh->work + GROUP_REFRESH_WORK_A_TURN;

    if (refresh->next_group == 0) {
        refresh->is_due = false;
        matcher_update(&coordinator->matcher);
    }
    for (; refresh->work < enough; refresh->work++) {
        struct hosted *hosted =
            roster_next(&coordinator->roster, &refresh->next_group);
        struct consumer_effects effects = {0};

        if (hosted == NULL) {
            group_refresh_end_pass(coordinator);
            return;
        }
        if (hosted->consumer != NULL) {
            consumer_group_refresh(hosted->consumer, hosted_now_ms(hosted),
                                   &effects);
            refresh->work += hosted->consumer->members_count +
                             hosted->consumer->subscriptions +
                             hosted->consumer->denied_count;
            hosted_consumer_perform(hosted, &effects);
        }
    }
    env_timer_set(coordinator->env, timer, 0);
}

/* Most changes of topics only elect leaders or change the ISR. */
static bool group_refresh_concerns_groups(const struct state_result *result)
{
    for (uint32_t i = 0; i < result->changes_count; i++) {
        const struct topic *before = result->changes[i].before;
        const struct topic *after = result->changes[i].after;

        if (before == NULL || after == NULL ||
            before->partitions_count != after->partitions_count) {
            return true;
        }
    }
    return result->auth_changed || result->type == COMMAND_SET_LINEUP;
}

static void group_refresh_note(struct controller_watch *watch,
                               const struct state_result *result)
{
    struct coordinator *coordinator =
        container_of(watch, struct coordinator, watch);
    struct group_refresh *refresh = &coordinator->refresh;

    eviction_note(coordinator, result);
    if (coordinator->consumer_groups == 0 ||
        !group_refresh_concerns_groups(result)) {
        return;
    }
    refresh->is_due = true;
    if (!refresh->is_running) {
        refresh->is_running = true;
        env_timer_set(coordinator->env, &refresh->timer,
                      refresh->pause_until_ms - env_now_ms(coordinator->env));
    }
}

void group_refresh_init(struct coordinator *coordinator)
{
    const struct coordinator_options *options = &coordinator->options;

    coordinator->context = (struct consumer_context){
        .limits = {.session_ms = (int32_t)options->consumer_session_ms,
                   .interval_ms = (int32_t)options->consumer_heartbeat_ms,
                   .plan_wait_ms = GROUP_PLAN_WAIT_MS,
                   .members = options->group_members,
                   .bytes = GROUP_REFRESH_GROUP_BYTES,
                   .subscriptions = GROUP_REFRESH_GROUP_SUBSCRIPTIONS,
                   .partitions = GROUP_REFRESH_GROUP_PARTITIONS},
        .find_topic = group_refresh_find_topic,
        .may_describe = group_refresh_may_describe,
        .find_plugin = group_refresh_find_plugin,
        .find_share_limits = group_refresh_find_share_limits};
    coordinator->refresh.timer.fire = group_refresh_continue;
    coordinator->watch.applied = group_refresh_note;
}

void group_refresh_stop(struct coordinator *coordinator)
{
    coordinator->refresh.is_due = false;
    group_refresh_end_pass(coordinator);
    env_timer_stop(coordinator->env, &coordinator->refresh.timer);
}

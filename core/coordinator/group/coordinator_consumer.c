/* coordinator_consumer.c - the requests of a consumer group's members, of both
 * protocols, and the join that makes a classic group a consumer group. */
#include "coordinator/group/coordinator_private.h"

#include "base/mem.h"
#include "coordinator/consumer/consumer_classic_core.h"
#include "coordinator/consumer/consumer_describe_core.h"
#include "coordinator/consumer/consumer_heartbeat_core.h"
#include "coordinator/consumer/consumer_store_core.h"
#include "metadata/model/feature_core.h"
#include "metadata/model/pipeline_core.h"
#include "security/acl/principal_core.h"

static struct consumer_call coordinator_call(struct coordinator_ask *ask)
{
    const struct coordinator *coordinator = ask->coordinator;

    return (struct consumer_call){.token = coordinator_token(ask),
                                  .now_ms = env_now_ms(coordinator->env),
                                  .wall_ms = env_wall_ms(coordinator->env),
                                  .is_memory_short = coordinator->bytes >=
                                                     COORDINATOR_BYTES_MAX,
                                  .arena = ask->arena};
}

/* Carries out the effects of a request, and answers unless the group holds the
 * answer. ready: other answers that leave with it. */
static void coordinator_end_call(struct hosted *hosted,
                                 const struct consumer_call *call, enum err err,
                                 struct consumer_effects *effects,
                                 struct list *ready)
{
    struct coordinator *coordinator = hosted->coordinator;
    struct list none;

    list_init(&none);
    ready = ready == NULL ? &none : ready;
    if (!call->is_held) {
        struct coordinator_ask *ask = coordinator_redeem(call->token);

        ask->err = err;
        list_push(ready, &ask->node);
    }
    hosted_consumer_follow(hosted, effects, ready);
    coordinator_send(coordinator, ready);
}

/* --- ConsumerGroupHeartbeat and ShareGroupHeartbeat --- */

/* librdkafka does not show the message of an answer, so the log has it too. */
static void
coordinator_log_refusal(const struct coordinator_consumer_heartbeat *beat)
{
    struct coordinator *coordinator = beat->ask.coordinator;

    trace_gated(&coordinator->refusals, env_now_ms(coordinator->env),
                COORDINATOR_LINES_A_SECOND, "group \"%.*s\" refuses %s: %s",
                STR_ARG(beat->ask.group_id),
                beat->is_share ? "a share consumer"
                               : "a member with group.protocol=consumer",
                beat->why.text);
}

/* Refuses a member that may miss topics. It can still leave or change its
 * expression, and an expired member still learns that it is unknown. */
static enum err
coordinator_check_pattern(const struct coordinator_consumer_heartbeat *beat,
                          const struct consumer_group *group, struct why *why)
{
    const struct consumer_group_heartbeat_request *request = &beat->request;
    struct str expression = request->subscribed_topic_regex;
    const char *problem;

    if (request->member_epoch != CONSUMER_EPOCH_JOIN) {
        const struct consumer_member *member =
            consumer_describe_find(group, request->member_id);

        if (member == NULL || request->member_epoch < 0) {
            return ERR_NONE;
        }
        if (str_is_null(expression)) {
            expression = member->record.profile.expression;
        }
    }
    problem = matcher_problem(&beat->ask.coordinator->matcher, expression);
    return problem == NULL ? ERR_NONE
                           : why_set(why, ERR_INVALID_REGULAR_EXPRESSION,
                                     "the regular expression %s: simplify it, "
                                     "or subscribe by names",
                                     problem);
}

static enum err coordinator_beat(struct coordinator_consumer_heartbeat *beat,
                                 struct consumer_group *group,
                                 struct consumer_call *call,
                                 struct consumer_effects *effects)
{
    struct arena *arena = beat->ask.arena;
    enum err err;

    call->client =
        (struct consumer_client){beat->client_id, beat->client_host,
                                 principal_encode(beat->principal, arena)};
    if (beat->request.member_id.len == 0) {
        call->new_member_id = coordinator_new_member_id(beat->ask.coordinator,
                                                        beat->client_id, arena);
    }
    err = coordinator_check_pattern(beat, group, &call->why);
    err = err ? err
              : consumer_heartbeat(group, call, &beat->request, &beat->response,
                                   effects);
    beat->why = call->why;
    if (err && beat->request.member_epoch == CONSUMER_EPOCH_JOIN &&
        beat->why.text[0] != '\0') {
        coordinator_log_refusal(beat);
    }
    return err;
}

/* Before its first generation a group has chosen no protocol. Later, a member
 * may have joined again without the chosen one. */
static struct consumer_convert
coordinator_describe_classic(const struct group *group,
                             const struct group_member *member)
{
    struct group_protocol protocol = {group->protocol,
                                      group_member_metadata(group, member)};

    if (protocol.metadata.len == 0 && member->protocols_count > 0) {
        protocol = member->protocols[0];
    }
    return (struct consumer_convert){
        .member = {.member_id = member->id,
                   .instance_id = member->instance_id,
                   .protocol_type = group->protocol_type,
                   .protocol = protocol.name,
                   .metadata = protocol.metadata,
                   .session_timeout_ms = member->session_timeout_ms,
                   .rebalance_timeout_ms = member->rebalance_timeout_ms},
        .client = {.id = member->client_id, .host = member->client_host},
        .assignment = member->assignment,
        .joined_at_ms = member->joined_at_ms,
        .is_new = member->is_new};
}

static enum err coordinator_convert(const struct group *from,
                                    struct consumer_group *to, int64_t now_ms,
                                    struct why *why)
{
    struct consumer_convert *members =
        mem_alloc((from->members_count + 1) * sizeof(*members));
    int32_t count = 0;
    enum err err;

    list_each(node, &from->members)
    {
        members[count++] = coordinator_describe_classic(
            from, container_of(node, struct group_member, node));
    }
    err = consumer_classic_convert(to, members, count, now_ms, why);
    mem_free(members);
    return err;
}

static void coordinator_tell_conversion(const struct hosted *classic,
                                        bool is_share)
{
    struct coordinator *coordinator = classic->coordinator;
    const struct state *state =
        controller_state(coordinator->options.controller);
    const struct group *group = classic->group;
    uint32_t held;

    if (is_share && !groups_is_share(&state->groups, group->id) &&
        offsets_find_group(&state->offsets, group->id) != NULL) {
        trace_gated(&coordinator->conversions, hosted_now_ms(classic),
                    COORDINATOR_LINES_A_SECOND,
                    "group \"%.*s\" becomes a share group at its committed "
                    "offsets, and now refuses other consumers",
                    STR_ARG(group->id));
    } else if (group->members_count > 0 &&
               trace_gate_pass(&coordinator->conversions,
                               hosted_now_ms(classic),
                               COORDINATOR_LINES_A_SECOND, &held)) {
        trace(TRACE_INFO,
              "group \"%.*s\" moves to the consumer protocol; classic members: "
              "%u",
              STR_ARG(group->id), group->members_count);
    }
}

/* The join of a group that is classic so far. It may be empty, or new. */
static void coordinator_first_beat(struct coordinator_consumer_heartbeat *beat,
                                   struct hosted *classic)
{
    struct coordinator *coordinator = classic->coordinator;
    struct consumer_group *group = consumer_group_open(
        beat->ask.group_id, classic->group->generation, &coordinator->context);
    struct consumer_call call = coordinator_call(&beat->ask);
    struct consumer_effects effects = {0};
    struct list ready;
    enum err err =
        coordinator_convert(classic->group, group, call.now_ms, &beat->why);

    group->is_share = beat->is_share;
    if (err) {
        coordinator_log_refusal(beat);
    }
    err = err ? err : coordinator_beat(beat, group, &call, &effects);
    if (err) {
        consumer_group_close(group);
        hosted_perform(classic, &(struct group_effects){0});
        coordinator_ask_answer(coordinator_redeem(call.token), err);
        return;
    }
    coordinator_tell_conversion(classic, beat->is_share);
    list_init(&ready);
    /* Every client repeats a parked join after this error. librdkafka, franz-go
     * and aiokafka pass Kafka's REBALANCE_IN_PROGRESS to the application. */
    hosted_abandon(classic, ERR_NOT_COORDINATOR, &ready);
    coordinator_end_call(hosted_open(coordinator, NULL, group), &call, ERR_NONE,
                         &effects, &ready);
}

/* Whether the group is a share group, or may become one now. Offsets that are
 * still on their way would later reset its queues, so it waits for them. */
static enum err coordinator_check_share(const struct coordinator *coordinator,
                                        struct str id, struct why *why)
{
    const struct state *state =
        controller_state(coordinator->options.controller);
    const struct hosted *hosted = map_find(&coordinator->groups, id);

    if (coordinator_type(coordinator, id) == GROUP_TYPE_SHARE) {
        return ERR_NONE;
    }
    if (!removal_is_empty(coordinator, id) ||
        !str_is_null(pipeline_of_group(id))) {
        return why_set(
            why, ERR_GROUP_ID_NOT_FOUND,
            "the group is in use as a consumer group: use another group.id");
    }
    if ((hosted != NULL && hosted->consumer != NULL) ||
        transactions_has_group(&state->transactions, id) ||
        committed_awaits(&coordinator->committed, id)) {
        return why_set(why, ERR_COORDINATOR_LOAD_IN_PROGRESS,
                       "the group becomes a share group when its commits and "
                       "transactions have ended");
    }
    return ERR_NONE;
}

enum err coordinator_prepare_share(struct coordinator *coordinator,
                                   struct str group_id)
{
    struct consumer_effects effects = {0};
    struct consumer_group *group;
    struct hosted *classic;
    enum err err;

    if (coordinator_type(coordinator, group_id) == GROUP_TYPE_SHARE) {
        return removal_is_empty(coordinator, group_id) ? ERR_NONE
                                                       : ERR_NON_EMPTY_GROUP;
    }
    if (removal_knows(coordinator, group_id)) {
        return ERR_GROUP_ID_NOT_FOUND;
    }
    err = coordinator_check_share(coordinator, group_id, NULL);
    classic = err ? NULL : coordinator_make(coordinator, group_id);
    if (classic == NULL) {
        return err ? err : ERR_COORDINATOR_NOT_AVAILABLE;
    }
    hosted_close(classic);
    group = consumer_group_open(group_id, 0, &coordinator->context);
    group->is_share = true;
    consumer_store_create(group, env_now_ms(coordinator->env), &effects);
    hosted_consumer_perform(hosted_open(coordinator, NULL, group), &effects);
    return ERR_NONE;
}

static enum err
coordinator_admit_beat(struct coordinator_consumer_heartbeat *beat)
{
    const struct coordinator *coordinator = beat->ask.coordinator;
    struct str expression = beat->request.subscribed_topic_regex;
    enum err err = coordinator_admit(coordinator, beat->ask.group_id);

    if (err) {
        return err;
    }
    if (beat->is_share) {
        return coordinator_check_share(coordinator, beat->ask.group_id,
                                       &beat->why);
    }
    if (coordinator_type(coordinator, beat->ask.group_id) == GROUP_TYPE_SHARE) {
        return why_set(&beat->why, ERR_GROUP_ID_NOT_FOUND,
                       COORDINATOR_IS_SHARE);
    }
    if (feature_require(
            controller_state(coordinator->options.controller)->schema_version,
            STATE_SCHEMA_OF_FEATURES, &beat->why,
            "group.protocol=consumer needs")) {
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    if (expression.len > 0 && beat->request.member_epoch >= 0 &&
        !matcher_has_room(&coordinator->matcher, expression)) {
        return why_set(&beat->why, ERR_COORDINATOR_NOT_AVAILABLE,
                       "groups already use %d different regular expressions: "
                       "subscribe by names",
                       MATCHER_EXPRESSIONS_MAX);
    }
    return ERR_NONE;
}

/* A running member whose group is gone gets UNKNOWN_MEMBER_ID and joins again.
 * Kafka's GROUP_ID_NOT_FOUND would be fatal for it. */
static void coordinator_beat_run(struct coordinator_ask *ask)
{
    struct coordinator_consumer_heartbeat *beat =
        container_of(ask, struct coordinator_consumer_heartbeat, ask);
    struct coordinator *coordinator = ask->coordinator;
    struct hosted *hosted = map_find(&coordinator->groups, ask->group_id);
    enum err err = coordinator_admit_beat(beat);

    if (err) {
        if (beat->why.text[0] != '\0') {
            coordinator_log_refusal(beat);
        }
        coordinator_ask_answer(ask, err);
    } else if (hosted != NULL && hosted->consumer != NULL) {
        struct consumer_call call = coordinator_call(ask);
        struct consumer_effects effects = {0};

        err = coordinator_beat(beat, hosted->consumer, &call, &effects);
        coordinator_end_call(hosted, &call, err, &effects, NULL);
    } else if (beat->request.member_epoch != CONSUMER_EPOCH_JOIN) {
        coordinator_ask_answer(ask, why_set(&beat->why, ERR_UNKNOWN_MEMBER_ID,
                                            "the member is not in the group"));
    } else if ((hosted = coordinator_make(coordinator, ask->group_id)) ==
               NULL) {
        coordinator_ask_answer(
            ask,
            why_set(&beat->why, ERR_COORDINATOR_NOT_AVAILABLE,
                    "limits.groups (%u) is reached; " COORDINATOR_GROUPS_REMEDY,
                    coordinator->options.groups));
    } else {
        coordinator_first_beat(beat, hosted);
    }
}

void coordinator_consumer_heartbeat(struct coordinator_consumer_heartbeat *beat)
{
    coordinator_ask_start(&beat->ask, coordinator_beat_run);
}

/* --- classic members --- */

void coordinator_mixed_join(struct hosted *hosted,
                            struct coordinator_join *join)
{
    const struct group_join *in = &join->in;
    struct group_protocol first =
        in->protocols_count > 0 ? in->protocols[0] : (struct group_protocol){0};
    struct consumer_classic member = {
        .member_id = in->member_id,
        .instance_id = in->instance_id,
        .protocol_type = in->protocol_type,
        .protocol = first.name,
        .metadata = first.metadata,
        .session_timeout_ms = in->session_timeout_ms,
        .rebalance_timeout_ms = in->rebalance_timeout_ms};
    struct consumer_call call = coordinator_call(&join->ask);
    struct consumer_effects effects = {0};
    struct consumer_caller joined;
    enum err err;

    call.client = (struct consumer_client){
        in->client_id, in->client_host,
        principal_encode(join->principal, join->ask.arena)};
    call.new_member_id = in->new_member_id;
    err = consumer_classic_join(hosted->consumer, &call, &member,
                                in->id_required, &joined, &effects);
    if (err == ERR_INCONSISTENT_GROUP_PROTOCOL) {
        trace_gated(&hosted->coordinator->refusals, call.now_ms, 1,
                    "group \"%.*s\" uses the consumer protocol and refuses a "
                    "classic member: %s",
                    STR_ARG(join->ask.group_id), call.why.text);
    }
    join->member_id = joined.member_id;
    join->generation = joined.generation;
    join->protocol_type = in->protocol_type;
    join->protocol = first.name;
    coordinator_end_call(hosted, &call, err, &effects, NULL);
}

void coordinator_mixed_sync(struct hosted *hosted,
                            struct coordinator_sync *sync)
{
    const struct group_sync *in = &sync->in;
    struct consumer_sync asked = {
        .caller = {in->member_id, in->instance_id, in->generation},
        .protocol_type = in->protocol_type,
        .protocol = in->protocol};
    struct consumer_call call = coordinator_call(&sync->ask);
    enum err err = consumer_classic_sync(hosted->consumer, &call, &asked);

    sync->protocol_type = in->protocol_type;
    sync->protocol = in->protocol;
    sync->assignment = asked.assignment;
    coordinator_end_call(hosted, &call, err, &(struct consumer_effects){0},
                         NULL);
}

void coordinator_mixed_heartbeat(struct hosted *hosted,
                                 struct coordinator_heartbeat *heartbeat)
{
    const struct group_caller *in = &heartbeat->in;
    struct consumer_caller caller = {in->member_id, in->instance_id,
                                     in->generation};
    enum err err = consumer_classic_heartbeat(hosted->consumer, &caller,
                                              hosted_now_ms(hosted));

    hosted_consumer_perform(hosted, &(struct consumer_effects){0});
    coordinator_ask_answer(&heartbeat->ask, err);
}

void coordinator_mixed_leave(struct hosted *hosted,
                             struct coordinator_leave *leave)
{
    struct arena *arena = leave->ask.arena;
    size_t count = (size_t)leave->members_count;
    struct consumer_caller *callers =
        arena_array(arena, count, sizeof(*callers));
    enum err *errs = arena_array(arena, count, sizeof(*errs));
    struct consumer_call call = coordinator_call(&leave->ask);
    struct consumer_effects effects = {0};

    for (size_t i = 0; i < count; i++) {
        callers[i].member_id = leave->members[i].member_id;
        callers[i].instance_id = leave->members[i].instance_id;
    }
    consumer_classic_leave(hosted->consumer, &call, callers,
                           leave->members_count, errs, &effects);
    for (size_t i = 0; i < count; i++) {
        leave->members[i].err = errs[i];
    }
    coordinator_end_call(hosted, &call, ERR_NONE, &effects, NULL);
}

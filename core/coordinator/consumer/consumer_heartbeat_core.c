/* consumer_heartbeat_core.c - checks a heartbeat, finds or creates its member,
 * reconciles that member and answers. */
#include "coordinator/consumer/consumer_heartbeat_core.h"

#include "coordinator/consumer/consumer_private.h"

#include <inttypes.h>

/* One heartbeat on its way through the group. */
struct consumer_beat {
    struct consumer_group *group;
    struct consumer_call *call;
    const struct consumer_group_heartbeat_request *request;
    struct consumer_group_heartbeat_response *response;
    struct str member_id;
    struct consumer_member *member; /* NULL: a new one */
    struct consumer_report report;
    struct consumer_effects *effects;
};

/* Like Kafka, it takes white space for nothing. Null is not blank. */
static bool consumer_heartbeat_is_blank(struct str text)
{
    size_t i = 0;

    while (i < text.len && (uint8_t)text.ptr[i] <= ' ') {
        i++;
    }
    return !str_is_null(text) && i == text.len;
}

static const char *consumer_heartbeat_find_join_fault(
    const struct consumer_group_heartbeat_request *request)
{
    if (request->rebalance_timeout_ms == -1) {
        return "a join must have RebalanceTimeoutMs";
    }
    if (request->topic_partitions_count != 0) {
        return "a join must have an empty list of TopicPartitions";
    }
    if (request->subscribed_topic_names_count < 0 &&
        str_is_null(request->subscribed_topic_regex)) {
        return "a join must have SubscribedTopicNames or SubscribedTopicRegex";
    }
    return NULL;
}

static const char *consumer_heartbeat_find_fault(
    const struct consumer_group_heartbeat_request *request, int16_t version)
{
    int32_t epoch = request->member_epoch;

    if ((version >= 1 || epoch > 0 || epoch == CONSUMER_EPOCH_LEAVE) &&
        consumer_heartbeat_is_blank(request->member_id)) {
        return "MemberId is empty";
    }
    if (consumer_heartbeat_is_blank(request->group_id)) {
        return "GroupId is empty";
    }
    if (consumer_heartbeat_is_blank(request->instance_id)) {
        return "InstanceId is empty";
    }
    if (consumer_heartbeat_is_blank(request->rack_id)) {
        return "RackId is empty";
    }
    if (epoch == CONSUMER_EPOCH_AWAY && str_is_null(request->instance_id)) {
        return "MemberEpoch -2 needs an InstanceId";
    }
    if (epoch < CONSUMER_EPOCH_AWAY) {
        return "MemberEpoch is below -2";
    }
    return epoch == CONSUMER_EPOCH_JOIN
               ? consumer_heartbeat_find_join_fault(request)
               : NULL;
}

enum err
consumer_heartbeat_check(const struct consumer_group_heartbeat_request *request,
                         int16_t version, struct why *why)
{
    const char *fault = consumer_heartbeat_find_fault(request, version);

    if (fault != NULL) {
        return why_set(why, ERR_INVALID_REQUEST, "%s", fault);
    }
    if (request->subscribed_topic_regex.len > CONSUMER_EXPRESSION_BYTES_MAX) {
        return why_set(why, ERR_INVALID_REGULAR_EXPRESSION,
                       "the regular expression is longer than %d bytes",
                       CONSUMER_EXPRESSION_BYTES_MAX);
    }
    return ERR_NONE;
}

static enum err
consumer_heartbeat_check_rights(const struct consumer_beat *beat)
{
    const struct consumer_context *context = beat->group->context;

    for (int32_t i = 0; i < beat->request->subscribed_topic_names_count; i++) {
        struct str name = beat->request->subscribed_topic_names[i];

        if (!context->may_describe(context, &beat->call->client, name)) {
            return why_set(&beat->call->why, ERR_TOPIC_AUTHORIZATION_FAILED,
                           "the member needs the right to describe the topic "
                           "\"%.*s\"",
                           STR_ARG(name));
        }
    }
    return ERR_NONE;
}

/* Only a join is checked. The error is fatal for the client, and detaching a
 * plugin must not stop the members that name it. */
static enum err
consumer_heartbeat_check_assignor(const struct consumer_beat *beat)
{
    const struct consumer_context *context = beat->group->context;
    struct str name = beat->request->server_assignor;

    if (str_is_null(name) || consumer_planning_parse(name) != CONSUMER_PLUGIN ||
        str_eq(name, context->find_plugin(context, beat->group->id).name)) {
        return ERR_NONE;
    }
    return why_set(&beat->call->why, ERR_UNSUPPORTED_ASSIGNOR,
                   "group.remote.assignor must be uniform, range or the plugin "
                   "that config.lua attaches to this group, not \"%.*s\"",
                   STR_ARG(name));
}

/* The same member id may join again at any time: its answer may have been lost.
 * A classic member cannot announce its restart, so it is replaced at once. */
static enum err consumer_heartbeat_find_place(struct consumer_beat *beat)
{
    struct str instance_id = beat->request->instance_id;
    const struct consumer_member *old;
    enum err err = consumer_heartbeat_check_assignor(beat);

    err = err ? err
              : consumer_member_find_place(beat->group, beat->member_id,
                                           instance_id, &beat->member,
                                           &beat->call->why);
    old = beat->member;
    if (err || old == NULL || old->record.is_away || consumer_is_classic(old) ||
        str_eq(old->record.profile.id, beat->member_id)) {
        return err;
    }
    return why_set(&beat->call->why, ERR_UNRELEASED_INSTANCE_ID,
                   "member %.*s still has the instance id \"%.*s\": stop it, "
                   "or wait until its session expires",
                   STR_ARG(old->record.profile.id), STR_ARG(instance_id));
}

static enum err consumer_heartbeat_find_member(struct consumer_beat *beat)
{
    enum err err = consumer_member_find(beat->group, beat->member_id,
                                        beat->request->instance_id,
                                        &beat->member, &beat->call->why);

    if (!err && consumer_is_classic(beat->member)) {
        return why_set(&beat->call->why, ERR_UNKNOWN_MEMBER_ID,
                       "the member uses the classic protocol");
    }
    return err;
}

static void consumer_heartbeat_read_report(struct consumer_beat *beat)
{
    const struct consumer_group_heartbeat_request *request = beat->request;

    if (request->topic_partitions_count < 0) {
        return;
    }
    beat->report = consumer_owner_report(beat->member, beat->call->arena);
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_request_topic_partitions *topic =
            &request->topic_partitions[i];

        consumer_owner_note(beat->member,
                            (struct consumer_run){topic->topic_id,
                                                  topic->partitions,
                                                  topic->partitions_count},
                            &beat->report);
    }
}

/* The previous epoch means that an answer was lost. It is accepted if the
 * member reports only partitions that are assigned to it. */
static enum err consumer_heartbeat_check_epoch(const struct consumer_beat *beat)
{
    const struct consumer_record *record = &beat->member->record;
    int32_t epoch = beat->request->member_epoch;

    if (!record->is_away &&
        (epoch == record->epoch ||
         (epoch == record->previous_epoch && beat->report.has != NULL &&
          !beat->report.has_more))) {
        return ERR_NONE;
    }
    return why_set(&beat->call->why, ERR_FENCED_MEMBER_EPOCH,
                   "the member's epoch is %" PRId32 ", not %" PRId32
                   ": it must give up its partitions and join again",
                   record->is_away ? CONSUMER_EPOCH_AWAY : record->epoch,
                   epoch);
}

/* Null means "as before", except in a join. */
static struct consumer_profile
consumer_heartbeat_read_profile(const struct consumer_beat *beat)
{
    const struct consumer_group_heartbeat_request *request = beat->request;
    struct str expression = request->subscribed_topic_regex;
    struct consumer_profile profile = {.id = beat->member_id,
                                       .instance_id = request->instance_id};

    if (request->member_epoch != CONSUMER_EPOCH_JOIN) {
        profile = beat->member->record.profile;
    }
    profile.client = beat->call->client;
    if (!str_is_null(request->rack_id)) {
        profile.rack = request->rack_id;
    }
    if (!str_is_null(request->server_assignor)) {
        profile.assignor = request->server_assignor;
    }
    if (!str_is_null(expression)) {
        profile.expression = expression.len == 0 ? STR_NULL : expression;
    }
    if (request->rebalance_timeout_ms != -1) {
        profile.rebalance_timeout_ms = request->rebalance_timeout_ms;
    }
    if (request->subscribed_topic_names_count >= 0) {
        consumer_profile_set_names(&profile, request->subscribed_topic_names,
                                   request->subscribed_topic_names_count,
                                   beat->call->arena);
    }
    return profile;
}

/* Clients send all fields after an error. */
static bool consumer_heartbeat_is_full(
    const struct consumer_group_heartbeat_request *request)
{
    return request->rebalance_timeout_ms != -1 &&
           request->topic_partitions_count >= 0 &&
           (request->subscribed_topic_names_count >= 0 ||
            !str_is_null(request->subscribed_topic_regex));
}

static void consumer_heartbeat_note_confirmed(const struct consumer_beat *beat)
{
    const struct consumer_partitions *owned = &beat->member->record.owned;
    bool is_exact = !beat->report.has_more;

    if (beat->report.has == NULL) {
        return;
    }
    for (int32_t i = 0; i < owned->count; i++) {
        is_exact &= beat->report.has[i] || owned->items[i].is_revoking;
    }
    beat->member->is_confirmed = is_exact;
}

static int32_t consumer_heartbeat_interval_ms(const struct consumer_beat *beat)
{
    const struct consumer_group *group = beat->group;
    struct consumer_member *member = beat->member;
    int32_t interval_ms = group->context->limits.interval_ms;
    int64_t now_ms = beat->call->now_ms;

    if (!member->record.is_waiting &&
        member->awaited_epoch <= group->target_epoch) {
        member->waiting_since_ms = -1;
        return interval_ms;
    }
    if (member->waiting_since_ms < 0) {
        member->waiting_since_ms = now_ms;
    }
    return now_ms - member->waiting_since_ms < CONSUMER_EAGER_MS
               ? MIN(interval_ms, CONSUMER_EAGER_INTERVAL_MS)
               : interval_ms;
}

static struct consumer_group_heartbeat_response_assignment *
consumer_heartbeat_list(const struct consumer_partitions *owned,
                        struct arena *arena)
{
    struct consumer_group_heartbeat_response_assignment *list =
        ARENA_NEW(arena, struct consumer_group_heartbeat_response_assignment);
    struct consumer_run run;

    list->topic_partitions =
        arena_array(arena, (size_t)consumer_partitions_count_topics(owned),
                    sizeof(*list->topic_partitions));
    for (int32_t at = 0; consumer_partitions_next(owned, &at, arena, &run);) {
        list->topic_partitions[list->topic_partitions_count++] =
            (struct consumer_group_heartbeat_response_topic_partitions){
                run.topic_id, run.indexes, run.count};
    }
    return list;
}

/* A share member reports no partitions, so its epoch confirms its assignment.
 * It keeps that epoch while other members come and go. */
static void consumer_heartbeat_answer_share(const struct consumer_beat *beat)
{
    struct consumer_group *group = beat->group;
    struct consumer_member *member = beat->member;
    int32_t epoch = beat->request->member_epoch;

    consumer_group_settle(group, beat->call->now_ms, beat->effects);
    if (epoch == CONSUMER_EPOCH_JOIN || epoch == member->record.epoch) {
        (void)consumer_owner_reconcile(group, member, &beat->report,
                                       beat->call->now_ms);
    }
    beat->response->member_epoch = member->record.epoch;
    beat->response->heartbeat_interval_ms =
        consumer_limits_of(group).interval_ms;
    if (epoch != member->record.epoch ||
        consumer_heartbeat_is_full(beat->request)) {
        struct consumer_partitions all =
            consumer_group_list_shared(member, beat->call->arena);

        beat->response->assignment =
            consumer_heartbeat_list(&all, beat->call->arena);
    }
    consumer_changes_hold(group, member->store, beat->call);
}

/* A member in its previous epoch only gets the lost answer again. If it moved
 * on, a second lost answer would fence it.
 *
 * The assignment is repeated until the member reports it, because franz-go
 * retries a heartbeat without sending all fields. */
static void consumer_heartbeat_answer(const struct consumer_beat *beat)
{
    struct consumer_member *member = beat->member;
    int32_t epoch = beat->request->member_epoch;

    if (beat->group->is_share) {
        consumer_heartbeat_answer_share(beat);
        return;
    }
    consumer_heartbeat_note_confirmed(beat);
    if ((epoch == CONSUMER_EPOCH_JOIN || epoch == member->record.epoch) &&
        consumer_owner_reconcile(beat->group, member, &beat->report,
                                 beat->call->now_ms)) {
        member->is_confirmed = false;
    }
    beat->response->member_epoch = member->record.epoch;
    beat->response->heartbeat_interval_ms =
        consumer_heartbeat_interval_ms(beat);
    if (!member->is_confirmed || consumer_heartbeat_is_full(beat->request)) {
        beat->response->assignment =
            consumer_heartbeat_list(&member->record.owned, beat->call->arena);
    }
    consumer_changes_hold(beat->group, member->store, beat->call);
}

static enum err consumer_heartbeat_join(struct consumer_beat *beat)
{
    struct consumer_profile profile = consumer_heartbeat_read_profile(beat);
    enum err err = consumer_heartbeat_find_place(beat);

    err = err ? err
              : consumer_member_admit(beat->group, &beat->member, &profile,
                                      beat->call);
    if (err) {
        return err;
    }
    /* A classic member that it replaces may have had a deadline. */
    heap_remove(&beat->group->timers, &beat->member->rebalance.node);
    consumer_heartbeat_read_report(beat);
    consumer_heartbeat_answer(beat);
    return ERR_NONE;
}

static enum err consumer_heartbeat_stay(struct consumer_beat *beat)
{
    struct consumer_profile profile;
    enum err err = consumer_heartbeat_find_member(beat);

    if (err) {
        return err;
    }
    consumer_heartbeat_read_report(beat);
    profile = consumer_heartbeat_read_profile(beat);
    err = consumer_heartbeat_check_epoch(beat);
    err = err ? err
              : consumer_member_admit(beat->group, &beat->member, &profile,
                                      beat->call);
    if (!err) {
        consumer_heartbeat_answer(beat);
    }
    return err;
}

static enum err consumer_heartbeat_leave(struct consumer_beat *beat)
{
    struct consumer_group *group = beat->group;
    enum err err = consumer_heartbeat_find_member(beat);

    if (err) {
        return err;
    }
    if (beat->request->member_epoch == CONSUMER_EPOCH_AWAY &&
        !str_is_null(beat->member->record.profile.instance_id)) {
        beat->member->record.is_away = true;
        consumer_owner_release(group, beat->member, true);
        consumer_owner_set_stable(group, beat->member, false);
        consumer_changes_add(group, beat->member);
    } else {
        consumer_member_remove(group, beat->member, CONSUMER_REASON_LEFT);
    }
    beat->response->member_epoch = beat->request->member_epoch;
    consumer_changes_hold(group, group->storing.begun + 1, beat->call);
    return ERR_NONE;
}

enum err
consumer_heartbeat(struct consumer_group *group, struct consumer_call *call,
                   const struct consumer_group_heartbeat_request *request,
                   struct consumer_group_heartbeat_response *response,
                   struct consumer_effects *out)
{
    struct consumer_beat beat = {.group = group,
                                 .call = call,
                                 .request = request,
                                 .response = response,
                                 .effects = out,
                                 .member_id = request->member_id};
    enum err err = consumer_heartbeat_check_rights(&beat);

    call->is_held = false;
    *response = (struct consumer_group_heartbeat_response){0};
    if (err) {
        return err;
    }
    if (request->member_epoch < 0) {
        err = consumer_heartbeat_leave(&beat);
    } else if (request->member_epoch > 0) {
        err = consumer_heartbeat_stay(&beat);
    } else {
        if (beat.member_id.len == 0) {
            beat.member_id = call->new_member_id;
        }
        err = consumer_heartbeat_join(&beat);
    }
    if (!err) {
        response->member_id = arena_str(call->arena, beat.member_id);
        consumer_group_settle(group, call->now_ms, out);
    }
    return err;
}

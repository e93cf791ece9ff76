/* consumer_group_heartbeat.c - the requests ConsumerGroupHeartbeat (api key 68)
 * and ShareGroupHeartbeat (76), which has a part of its fields.
 *
 * A member joins, reports its partitions, learns its assignment, or leaves. An
 * answer with a new epoch or assignment leaves when that is stored. The rules
 * are in coordinator/consumer/consumer_heartbeat_core.h.
 *
 * Source: KIP-848, KIP-932, KIP-1082. */
#include "server/api/ask.h"
#include "server/api/authorize.h"
#include "server/api/dispatch.h"
#include "server/api/narrow.h"
#include "server/api/session.h"
#include "base/fingerprint.h"
#include "coordinator/consumer/consumer_heartbeat_core.h"
#include "base/regex.h"
#include "wire/share_group_heartbeat.h"

struct consumer_group_heartbeat {
    struct api_request *r;
    struct coordinator_consumer_heartbeat beat;
};

/* @platformatic/kafka joins again only after FENCED_MEMBER_EPOCH. After
 * UNKNOWN_MEMBER_ID it repeats the heartbeat forever, and reads partitions that
 * it has lost. Other clients never repeat it, so the repetition is fenced. */
static enum err
consumer_group_heartbeat_fence_repeat(const struct consumer_group_heartbeat *h)
{
    const struct consumer_group_heartbeat_request *body = &h->beat.request;
    uint64_t *last = session_unknown_member(h->r);
    uint64_t member = 0;

    if (h->beat.ask.err != ERR_UNKNOWN_MEMBER_ID || body->member_epoch <= 0 ||
        body->topic_partitions_count < 0 || h->beat.is_share) {
        return h->beat.ask.err;
    }
    fingerprint_text(&member, body->group_id);
    fingerprint_text(&member, body->member_id);
    fingerprint_int(&member, body->member_epoch);
    if (*last == member) {
        return ERR_FENCED_MEMBER_EPOCH;
    }
    *last = member;
    return ERR_UNKNOWN_MEMBER_ID;
}

static void consumer_group_heartbeat_answer_share(
    struct api_request *r, const struct consumer_group_heartbeat_response *from)
{
    struct share_group_heartbeat_response_assignment list = {0};
    struct share_group_heartbeat_response response = {
        .error_code = from->error_code,
        .error_message = from->error_message,
        .member_id = from->member_id,
        .member_epoch = from->member_epoch,
        .heartbeat_interval_ms = from->heartbeat_interval_ms};

    if (from->assignment != NULL) {
        response.assignment = &list;
        list.topic_partitions_count = from->assignment->topic_partitions_count;
        list.topic_partitions =
            arena_array(r->arena, (size_t)list.topic_partitions_count,
                        sizeof(*list.topic_partitions));
    }
    for (int32_t i = 0; i < list.topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_response_topic_partitions *t =
            &from->assignment->topic_partitions[i];

        list.topic_partitions[i] =
            (struct share_group_heartbeat_response_topic_partitions){
                t->topic_id, t->partitions, t->partitions_count};
    }
    API_ANSWER(r, share_group_heartbeat, &response, 128);
}

static void consumer_group_heartbeat_done(struct coordinator_ask *ask)
{
    struct consumer_group_heartbeat *h =
        container_of(ask, struct consumer_group_heartbeat, beat.ask);
    struct consumer_group_heartbeat_response *response = &h->beat.response;
    const char *message = h->beat.why.text;

    if (ask->err != ERR_NONE) {
        consumer_group_heartbeat_response_init(response);
        response->error_code =
            err_wire(consumer_group_heartbeat_fence_repeat(h));
        response->error_message =
            message[0] == '\0' ? STR_NULL : str_of(message);
    }
    if (h->beat.is_share) {
        consumer_group_heartbeat_answer_share(h->r, response);
    } else {
        API_ANSWER(h->r, consumer_group_heartbeat, response, 128);
    }
}

/* A static member of franz-go leaves without its instance id. Kafka refuses
 * that, and so also refuses the restarted member until the session expires. */
static enum err consumer_group_heartbeat_check_fields(
    const struct api_request *r, struct consumer_group_heartbeat_request body,
    struct why *why)
{
    if (r->key == API_SHARE_GROUP_HEARTBEAT &&
        body.member_epoch == CONSUMER_EPOCH_JOIN &&
        body.subscribed_topic_names_count <= 0) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "a join must have SubscribedTopicNames");
    }
    if (body.member_epoch == CONSUMER_EPOCH_AWAY &&
        conn_mark(r->request->conn) == API_CLIENT_KEEPS_NO_OFFSET) {
        body.member_epoch = CONSUMER_EPOCH_LEAVE;
    }
    return consumer_heartbeat_check(&body, r->version, why);
}

/* The checks that need no group, in Kafka's order. */
static enum err consumer_group_heartbeat_check(
    struct api_request *r, const struct consumer_group_heartbeat_request *body,
    struct why *why)
{
    struct str denial;
    struct regex *regex;
    enum err err = authorize(r, ACL_GROUP, body->group_id, &denial);

    for (int32_t i = 0; !err && i < body->subscribed_topic_names_count; i++) {
        struct str topic = body->subscribed_topic_names[i];

        err = authorize(r, ACL_TOPIC, topic, &denial);
        err = err ? err : narrow_check_name(r, topic, &denial);
    }
    if (err) {
        return why_set(why, err, "%.*s", STR_ARG(denial));
    }
    err = consumer_group_heartbeat_check_fields(r, *body, why);
    if (!err && body->subscribed_topic_regex.len > 0) {
        err =
            regex_compile(body->subscribed_topic_regex, r->arena, &regex, why);
        if (!err && narrow_check_regex(r, regex, &denial)) {
            return why_set(why, ERR_TOPIC_AUTHORIZATION_FAILED, "%.*s",
                           STR_ARG(denial));
        }
    }
    return err;
}

static void consumer_group_heartbeat_start(
    struct api_request *r, const struct consumer_group_heartbeat_request *body)
{
    struct consumer_group_heartbeat *h =
        ARENA_NEW(r->arena, struct consumer_group_heartbeat);
    struct coordinator_consumer_heartbeat *beat = &h->beat;

    beat->request = *body;
    beat->is_share = r->key == API_SHARE_GROUP_HEARTBEAT;
    /* The member may have sent a newer heartbeat on another connection. The old
     * report could then free a partition that the member has got since. */
    if (beat->request.member_epoch >= 0 && conn_has_hung_up(r->request->conn)) {
        api_close(r);
        return;
    }
    h->r = r;
    beat->ask =
        ask_make(r, beat->request.group_id, consumer_group_heartbeat_done);
    beat->ask.err =
        consumer_group_heartbeat_check(r, &beat->request, &beat->why);
    if (beat->ask.err != ERR_NONE) {
        consumer_group_heartbeat_done(&beat->ask);
        return;
    }
    beat->client_id = r->client_id;
    beat->client_host = ask_client_host(r);
    beat->principal = api_principal(r);
    ask_may_park(r, &beat->ask);
    coordinator_consumer_heartbeat(beat);
}

void handle_consumer_group_heartbeat(struct api_request *r)
{
    struct consumer_group_heartbeat_request body;

    if (API_DECODE(r, consumer_group_heartbeat, &body)) {
        consumer_group_heartbeat_start(r, &body);
    }
}

void handle_share_group_heartbeat(struct api_request *r)
{
    struct share_group_heartbeat_request in;

    if (API_DECODE(r, share_group_heartbeat, &in)) {
        struct consumer_group_heartbeat_request body = {
            .group_id = in.group_id,
            .member_id = in.member_id,
            .member_epoch = in.member_epoch,
            .rack_id = in.rack_id,
            .subscribed_topic_names = in.subscribed_topic_names,
            .subscribed_topic_names_count = in.subscribed_topic_names_count};

        consumer_group_heartbeat_start(r, &body);
    }
}

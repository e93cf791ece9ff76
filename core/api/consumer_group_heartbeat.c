/* consumer_group_heartbeat.c - the ConsumerGroupHeartbeat request (api key 68).
 *
 * A member joins, reports its partitions, learns its assignment, or leaves. An
 * answer with a new epoch or assignment leaves when that is stored. The rules
 * are in consumer/consumer_heartbeat_core.h.
 *
 * Source: KIP-848, KIP-1082. */
#include "api/ask.h"
#include "api/authorize.h"
#include "api/dispatch.h"
#include "api/session.h"
#include "consumer/consumer_heartbeat_core.h"
#include "regex/regex.h"

struct consumer_group_heartbeat {
    struct api_request *r;
    struct coordinator_consumer_heartbeat beat;
};

static void consumer_group_heartbeat_done(struct coordinator_ask *ask)
{
    struct consumer_group_heartbeat *h =
        container_of(ask, struct consumer_group_heartbeat, beat.ask);
    struct consumer_group_heartbeat_response *response = &h->beat.response;
    const char *message = h->beat.why.text;

    if (ask->err != ERR_NONE) {
        consumer_group_heartbeat_response_init(response);
        response->error_code = err_wire(ask->err);
        response->error_message =
            message[0] == '\0' ? STR_NULL : str_of(message);
    }
    consumer_group_heartbeat_response_encode(api_answer_begin(h->r, 128),
                                             h->r->version, response);
    api_answer_end(h->r);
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
        err = authorize(r, ACL_TOPIC, body->subscribed_topic_names[i], &denial);
    }
    if (err) {
        return why_set(why, err, "%.*s", STR_ARG(denial));
    }
    err = consumer_heartbeat_check(body, r->version, why);
    if (!err && body->subscribed_topic_regex.len > 0) {
        err =
            regex_compile(body->subscribed_topic_regex, r->arena, &regex, why);
    }
    return err;
}

void handle_consumer_group_heartbeat(struct api_request *r)
{
    struct consumer_group_heartbeat *h =
        ARENA_NEW(r->arena, struct consumer_group_heartbeat);
    struct coordinator_consumer_heartbeat *beat = &h->beat;

    consumer_group_heartbeat_request_init(&beat->request);
    consumer_group_heartbeat_request_decode(&r->body, r->arena, r->version,
                                            &beat->request);
    if (!api_decoded(r)) {
        return;
    }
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

/* join_group.c - the JoinGroup request (api key 11).
 *
 * The answer may be a rebalance away: it comes when all members have joined, or
 * the time for it is over. The rules are in coord/group_core.h.
 *
 * Source: KIP-62, KIP-345, KIP-394, KIP-559, KIP-814. */
#include "server/api/ask.h"
#include "server/api/dispatch.h"
#include "server/api/narrow.h"
#include "server/api/session.h"
#include "plugin/tm/seating_core.h"
#include "wire/join_group.h"

struct join_group {
    struct api_request *r;
    struct coordinator_join join;
};

/* Reads the topics of a consumer's subscription. Each version of it begins with
 * them. */
struct join_group_topics {
    struct reader in;
    int32_t left;
};

static struct join_group_topics join_group_topics_of(struct str protocol_type,
                                                     struct str subscription)
{
    struct join_group_topics topics = {0};

    if (subscription.len > 0 && str_eq(protocol_type, STR_LIT("consumer"))) {
        reader_init(&topics.in, subscription.ptr, subscription.len);
        (void)reader_i16(&topics.in); /* the version */
        topics.left = reader_i32(&topics.in);
    }
    return topics;
}

static bool join_group_next_topic(struct join_group_topics *topics,
                                  struct str *out)
{
    if (topics->left <= 0 || topics->in.failed) {
        return false;
    }
    topics->left--;
    *out = reader_str(&topics->in, false);
    return !topics->in.failed;
}

/* Errors: as narrow_check_name(), for a topic of the subscription. */
static enum err join_group_check_narrow(const struct api_request *r,
                                        struct str protocol_type,
                                        struct str subscription)
{
    struct join_group_topics topics =
        join_group_topics_of(protocol_type, subscription);
    enum err err = ERR_NONE;
    struct str topic;

    while (!err && join_group_next_topic(&topics, &topic)) {
        err = narrow_check_name(r, topic, NULL);
    }
    return err;
}

/* A leader assigns the partitions that it sees. Such a member leads only if
 * `narrow` names all members, and then it may still lack others' partitions. */
static enum err join_group_check_leader(const struct api_request *r,
                                        const struct coordinator_join *join)
{
    enum err err = join->ask.err;

    for (int32_t i = 0; !err && join->in.is_narrow && i < join->members_count;
         i++) {
        err = join_group_check_narrow(r, join->protocol_type,
                                      join->members[i].metadata);
    }
    return err;
}

static void join_group_done(struct coordinator_ask *ask)
{
    struct coordinator_join *join =
        container_of(ask, struct coordinator_join, ask);
    struct api_request *r = container_of(join, struct join_group, join)->r;
    enum err err = join_group_check_leader(r, join);
    bool ok = err == ERR_NONE;
    struct join_group_response response;

    join_group_response_init(&response);
    response.error_code = err_wire(err);
    response.member_id = join->member_id;
    if (ok) {
        response.generation_id = join->generation;
        response.protocol_type = join->protocol_type;
        response.leader = join->leader_id;
        response.skip_assignment = join->skip_assignment;
        response.members_count = join->members_count;
    }
    /* Null is known from version 7 on. */
    response.protocol_name = ok                ? join->protocol
                             : r->version >= 7 ? STR_NULL
                                               : STR_LIT("");
    response.members = arena_array(r->arena, (size_t)response.members_count,
                                   sizeof(*response.members));
    for (int32_t i = 0; i < response.members_count; i++) {
        response.members[i] = (struct join_group_response_member){
            .member_id = join->members[i].member_id,
            .group_instance_id = join->members[i].instance_id,
            .metadata = join->members[i].metadata};
    }
    API_ANSWER(r, join_group, &response, 256);
}

static struct group_protocol *
join_group_protocols(struct arena *arena, const struct join_group_request *body)
{
    struct group_protocol *protocols = arena_array(
        arena, (size_t)MAX(body->protocols_count, 0), sizeof(*protocols));

    for (int32_t i = 0; i < body->protocols_count; i++) {
        protocols[i] =
            (struct group_protocol){.name = body->protocols[i].name,
                                    .metadata = body->protocols[i].metadata};
    }
    return protocols;
}

/* Whether a consumer subscribes to a topic that it may not describe, or to too
 * many to check. */
static bool
join_group_has_forbidden_topic(const struct api_request *r,
                               const struct join_group_request *body)
{
    int32_t checked = 0;

    if (authorize_auth(r)->mode != AUTH_MODE_ENFORCE) {
        return false;
    }
    for (int32_t i = 0; i < body->protocols_count; i++) {
        struct join_group_topics topics = join_group_topics_of(
            body->protocol_type, body->protocols[i].metadata);
        struct str topic;

        while (join_group_next_topic(&topics, &topic)) {
            if (++checked > SEATING_SUBSCRIPTIONS_MAX ||
                !authorize_permits(r, ACL_DESCRIBE, ACL_TOPIC, topic)) {
                return true;
            }
        }
    }
    return false;
}

void handle_join_group(struct api_request *r)
{
    struct join_group *j = ARENA_NEW(r->arena, struct join_group);
    struct join_group_request body;

    if (!API_DECODE(r, join_group, &body)) {
        return;
    }
    j->r = r;
    j->join.ask = ask_make(r, body.group_id, join_group_done);
    j->join.member_id = STR_LIT("");
    if (!ask_authorize(r, &j->join.ask)) {
        return;
    }
    j->join.in = (struct group_join){
        .member_id = body.member_id,
        .instance_id = body.group_instance_id,
        .client_id = r->client_id,
        .client_host = ask_client_host(r),
        .protocol_type = body.protocol_type,
        .protocols = join_group_protocols(r->arena, &body),
        .protocols_count = MAX(body.protocols_count, 0),
        .session_timeout_ms = body.session_timeout_ms,
        /* Version 0 has one time-out for both. */
        .rebalance_timeout_ms = r->version == 0 ? body.session_timeout_ms
                                                : body.rebalance_timeout_ms,
        .id_required = r->version >= 4,
        .can_skip = r->version >= 9,
        .has_forbidden_topic = join_group_has_forbidden_topic(r, &body),
        .is_narrow = narrow_names_client(r)};
    for (int32_t i = 0; j->join.in.is_narrow && i < body.protocols_count; i++) {
        j->join.ask.err = join_group_check_narrow(r, body.protocol_type,
                                                  body.protocols[i].metadata);
        if (j->join.ask.err != ERR_NONE) {
            join_group_done(&j->join.ask);
            return;
        }
    }
    j->join.principal = api_principal(r);
    ask_may_park(r, &j->join.ask);
    coordinator_join(&j->join);
}

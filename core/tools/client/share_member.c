/* share_member.c - see share_member.h. */
#include "tools/client/share_member.h"

#include "base/array.h"
#include "base/mem.h"
#include "tools/client/client_topic.h"
#include "tools/client/member.h"
#include "wire/share_acknowledge.h"
#include "wire/share_fetch.h"
#include "wire/share_group_heartbeat.h"
#include <stdio.h>
#include <sys/random.h>

enum {
    SHARE_WAIT_MS = 200,
    SHARE_TURN_MS = 2000, /* of a leader that keeps giving records */
    SHARE_PATIENCE_MS = 60000,
    SHARE_BYTES_MAX = 32 << 20,
    SHARE_MODE_RECORD_LIMIT = 1, /* KIP-1206 */
};

/* The session at one leader. */
struct share_leader {
    int32_t node;
    int32_t epoch;
    struct share_fetch_request_fetch_topic topic;
    struct share_leader *next;
};

/* The way through the answer for one partition. */
struct share_walk {
    struct share_member *member;
    struct arena *arena;
    struct share_fetch_response_acquired_records *range; /* without verdicts */
    int32_t ranges_left;
    struct share_acknowledge_request_acknowledge_partition acks;
};

static enum err share_error(const struct share_member *member, int16_t code,
                            struct str detail, struct why *why)
{
    enum err err = client_error(code);

    if (err == ERR_NONE) {
        return err;
    }
    detail = detail.len > 0 ? detail : str_of(err_text(err));
    return why_set(why, err, "group \"%.*s\", topic \"%.*s\": %.*s (%s)%s",
                   STR_ARG(member->group), STR_ARG(member->topic),
                   STR_ARG(detail), err_name(err),
                   err == ERR_GROUP_ID_NOT_FOUND
                       ? "; use --group for it, or name another group"
                   : err == ERR_INVALID_RECORD_STATE
                       ? "; a slow reader needs a longer `lock` of the queue"
                       : client_remedy(err));
}

static enum err share_heartbeat(struct share_member *member,
                                struct arena *arena, struct why *why)
{
    struct share_group_heartbeat_request request = {
        .group_id = member->group,
        .member_id = str_of(member->id),
        .member_epoch = member->epoch,
        .subscribed_topic_names = &member->topic,
        .subscribed_topic_names_count = member->epoch == 0 ? 1 : -1};
    struct share_group_heartbeat_response in = {0};
    struct exchange x = {.arena = arena};
    int32_t node = CLIENT_ANY;
    enum err err =
        client_coordinator(member->client, member->group, &node, why);

    err = err ? err
              : client_exchange(member->client, node, &x,
                                API_SHARE_GROUP_HEARTBEAT, 1, why);
    if (err == ERR_UNSUPPORTED) {
        return why_set(why, err,
                       "this cluster has no share groups; upgrade "
                       "all its brokers, or use --group");
    }
    err =
        err ? err : EXCHANGE_ASK(share_group_heartbeat, &x, &request, &in, why);
    err = err ? err : share_error(member, in.error_code, in.error_message, why);
    if (!err && in.assignment != NULL) {
        const struct share_group_heartbeat_response_topic_partitions *topic =
            in.assignment->topic_partitions;

        member->assigned_count = 0;
        member->knows_leaders = false;
        for (int32_t i = 0; in.assignment->topic_partitions_count > 0 &&
                            i < topic->partitions_count;
             i++) {
            *ARRAY_PUSH_LEAN(NULL, member->assigned, member->assigned_count) =
                topic->partitions[i];
        }
    }
    /* A lost answer may have had an assignment, and a rejoin repeats it. */
    member->epoch = err ? 0 : in.member_epoch;
    if (!err && member->assigned_count > 0) {
        member->heartbeat_due_ms = client_now_ms() + in.heartbeat_interval_ms;
    }
    return err;
}

static void share_add(struct share_member *member, int32_t node, int32_t index)
{
    struct share_leader *at = member->leaders;

    while (at != NULL && at->node != node) {
        at = at->next;
    }
    if (at == NULL) {
        at = ARENA_NEW(&member->arena, struct share_leader);
        at->node = node;
        at->topic.topic_id = member->topic_id;
        at->next = member->leaders;
        member->leaders = at;
    }
    *ARRAY_PUSH_LEAN(&member->arena, at->topic.partitions,
                     at->topic.partitions_count) =
        (struct share_fetch_request_fetch_partition){.partition_index = index};
}

/* Prepares a new session for each leader of an assigned partition. */
static enum err share_find_leaders(struct share_member *member,
                                   struct arena *arena, struct why *why)
{
    struct metadata_response_topic *topic;
    enum err err = client_topic_for(member->client, member->topic, false,
                                    CLIENT_NO_LEADERS, arena, &topic, why);

    arena_reset(&member->arena);
    member->leaders = NULL;
    if (err) {
        return err;
    }
    member->topic_id = topic->topic_id;
    member->knows_leaders = true;
    for (int32_t i = 0; i < member->assigned_count; i++) {
        int32_t index = member->assigned[i];

        if (index >= 0 && index < topic->partitions_count &&
            topic->partitions[index].leader_id >= 0) {
            share_add(member, topic->partitions[index].leader_id, index);
        } else {
            member->knows_leaders = false;
        }
    }
    return ERR_NONE;
}

/* Gives the verdict to the remaining acquired offsets below `end`. */
static void share_decide(struct share_walk *walk, int64_t end,
                         enum share_verdict verdict)
{
    while (walk->ranges_left > 0 && walk->range->first_offset < end) {
        int64_t last = MIN(walk->range->last_offset, end - 1);
        int8_t *type = ARENA_NEW(walk->arena, int8_t);

        *type = (int8_t)verdict;
        *ARRAY_PUSH_LEAN(walk->arena, walk->acks.acknowledgement_batches,
                         walk->acks.acknowledgement_batches_count) =
            (struct share_acknowledge_request_acknowledgement_batch){
                walk->range->first_offset, last, type, 1};
        walk->range->first_offset = last + 1;
        if (last == walk->range->last_offset) {
            walk->range++;
            walk->ranges_left--;
        }
    }
}

/* receiver_cb. A batch may also have records of other members. */
static bool share_take(void *arg, const struct receiver_record *in)
{
    struct share_walk *walk = arg;

    share_decide(walk, in->offset, SHARE_GAP);
    if (walk->ranges_left > 0 && walk->range->first_offset == in->offset &&
        !walk->member->handle(walk->member->arg, in)) {
        walk->ranges_left = 0;
    }
    share_decide(walk, in->offset + 1, walk->member->verdict);
    return walk->ranges_left > 0;
}

static enum err share_acknowledge(struct share_walk *walk, struct why *why)
{
    struct share_member *member = walk->member;
    struct share_acknowledge_request_acknowledge_topic topic = {
        member->topic_id, &walk->acks, 1};
    struct share_acknowledge_request request = {
        member->group, str_of(member->id), member->turn->epoch++,
        .topics = &topic, .topics_count = 1};
    struct share_acknowledge_response in = {0};
    struct exchange x = {.arena = walk->arena};
    enum err err = client_exchange(member->client, member->turn->node, &x,
                                   API_SHARE_ACKNOWLEDGE, 2, why);

    err = err ? err : EXCHANGE_ASK(share_acknowledge, &x, &request, &in, why);
    err = err ? err : share_error(member, in.error_code, in.error_message, why);
    if (!err && in.responses_count > 0 && in.responses->partitions_count > 0) {
        err = share_error(member, in.responses->partitions->error_code,
                          in.responses->partitions->error_message, why);
    }
    if (err) {
        fprintf(stderr,
                "tidemark: an acknowledgement failed, so records may "
                "be delivered again: %s\n",
                why->text);
    }
    return err;
}

static enum err share_partition(struct share_member *member,
                                const struct share_fetch_response_partition *in,
                                struct arena *arena, struct why *why)
{
    struct share_walk walk = {member, arena, in->acquired_records,
                              in->acquired_records_count,
                              .acks.partition_index = in->partition_index};
    struct receiver receiver = {
        .topic = member->topic, .take = share_take, .arg = &walk};
    struct receiver_partition part = {.index = in->partition_index,
                                      .end = RECEIVER_NO_END};
    enum err err = share_error(member, in->error_code, in->error_message, why);

    /* Only the store's errors have a message. Empty answers come between them,
     * so share_retry() may hide them for ever. */
    if (err == ERR_KAFKA_STORAGE_ERROR && in->error_message.len > 0 &&
        !member->told_store) {
        member->told_store = true;
        fprintf(stderr, "tidemark: %s\n", why->text);
    }
    err = err ? err
              : receiver_records(&receiver, &part, &in->records,
                                 &(struct isolation){0}, why);
    share_decide(&walk, part.position, SHARE_GAP);
    return err || walk.acks.acknowledgement_batches_count == 0
               ? err
               : share_acknowledge(&walk, why);
}

/* Asks the leader whose turn it is. */
static enum err share_fetch(struct share_member *member, int32_t max_records,
                            struct arena *arena, struct why *why)
{
    struct share_leader *leader = member->turn;
    struct share_fetch_request request = {.group_id = member->group,
                                          .member_id = str_of(member->id),
                                          .share_session_epoch = leader->epoch,
                                          .max_wait_ms = SHARE_WAIT_MS,
                                          .min_bytes = 1,
                                          .max_bytes = SHARE_BYTES_MAX,
                                          .max_records = max_records,
                                          .batch_size = max_records,
                                          .share_acquire_mode =
                                              SHARE_MODE_RECORD_LIMIT,
                                          .topics = &leader->topic,
                                          .topics_count = leader->epoch == 0};
    struct share_fetch_response in = {0};
    struct exchange x = {.arena = arena};
    int32_t epoch = ++leader->epoch;
    int32_t count = 0;
    enum err err = client_exchange(member->client, leader->node, &x,
                                   API_SHARE_FETCH, 2, why);

    err = err ? err : EXCHANGE_ASK(share_fetch, &x, &request, &in, why);
    err = err ? err : share_error(member, in.error_code, in.error_message, why);
    if (!err) {
        exchange_throttle(&x, in.throttle_time_ms);
        count = in.responses_count > 0 ? in.responses->partitions_count : 0;
    }
    for (int32_t i = 0; i < count; i++) {
        enum err failure =
            share_partition(member, &in.responses->partitions[i], arena, why);

        err = failure ? failure : err;
    }
    /* An unchanged epoch means that there was nothing to acknowledge. */
    if (err || leader->epoch == epoch ||
        client_now_ms() > member->turn_began_ms + SHARE_TURN_MS) {
        member->turn = leader->next;
        member->turn_began_ms = client_now_ms();
    }
    return err;
}

/* Hides an error that a failover or a rejoin mends, for a minute. */
static enum err share_retry(struct share_member *member, enum err err)
{
    bool passes = member_is_passing(err) || err_is_retriable(err) ||
                  err == ERR_UNKNOWN_MEMBER_ID ||
                  err == ERR_FENCED_MEMBER_EPOCH ||
                  err == ERR_INVALID_RECORD_STATE;

    if (!passes || uuid_is_zero(member->topic_id)) {
        member->give_up_ms = 0;
        return err;
    }
    if (member->give_up_ms == 0) {
        member->give_up_ms = client_now_ms() + SHARE_PATIENCE_MS;
    }
    member->knows_leaders = false;
    client_try_another(member->client);
    client_sleep(member->client, SHARE_WAIT_MS);
    return client_now_ms() > member->give_up_ms ? err : ERR_NONE;
}

enum err share_member_poll(struct share_member *member, int32_t max_records,
                           struct why *why)
{
    struct arena arena = {0};
    enum err err = ERR_NONE;

    if (member->id[0] == '\0') {
        struct uuid id;

        must(getrandom(&id, sizeof(id), 0) == (ssize_t)sizeof(id));
        uuid_text(id, member->id);
    }
    if (member->turn == NULL) {
        err = member->knows_leaders ? err
                                    : share_find_leaders(member, &arena, why);
        member->turn = member->leaders;
    }
    if (!err && client_now_ms() >= member->heartbeat_due_ms) {
        err = share_heartbeat(member, &arena, why);
    }
    if (!err && member->turn != NULL) {
        err = share_fetch(member, max_records, &arena, why);
    } else if (!err) {
        client_sleep(member->client, SHARE_WAIT_MS);
    }
    arena_reset(&arena);
    return share_retry(member, err);
}

void share_member_fini(struct share_member *member)
{
    if (member->epoch > 0) {
        member->epoch = -1;
        (void)share_heartbeat(member, &member->arena, NULL);
    }
    arena_reset(&member->arena);
    mem_free(member->assigned);
}

/* add_partitions_to_txn.c - the AddPartitionsToTxn request (api key 24).
 *
 * All partitions are added, or none. Versions from 4 on are for Kafka's own
 * brokers, and are not served.
 *
 * Source: KIP-98, KIP-588. */
#include "wire/add_partitions_to_txn.h"
#include "server/api/ask_txn.h"
#include "server/api/dispatch.h"
#include "server/api/lookup.h"

struct add_partitions {
    struct api_request *r;
    struct add_partitions_to_txn_request body;
    struct txn_ask ask;
    enum err *errs; /* of each partition of the request; NULL: not checked */
};

static void add_partitions_done(struct txn_ask *ask)
{
    struct add_partitions *add = container_of(ask, struct add_partitions, ask);
    struct api_request *r = add->r;
    struct add_partitions_to_txn_response response;
    struct add_partitions_to_txn_response_topic *topics = arena_array(
        r->arena, (size_t)add->body.v3_and_below_topics_count, sizeof(*topics));
    size_t at = 0;

    for (int32_t i = 0; i < add->body.v3_and_below_topics_count; i++) {
        const struct add_partitions_to_txn_request_topic *in =
            &add->body.v3_and_below_topics[i];
        struct add_partitions_to_txn_response_partition *out =
            arena_array(r->arena, (size_t)in->partitions_count, sizeof(*out));

        for (int32_t j = 0; j < in->partitions_count; j++) {
            enum err own = add->errs == NULL ? ERR_NONE : add->errs[at++];

            out[j].partition_index = in->partitions[j];
            out[j].partition_error_code =
                ask_txn_code(r, own != ERR_NONE ? own : ask->request.err, 2);
        }
        topics[i].name = in->name;
        topics[i].results_by_partition = out;
        topics[i].results_by_partition_count = in->partitions_count;
    }
    add_partitions_to_txn_response_init(&response);
    response.results_by_topic_v3_and_below = topics;
    response.results_by_topic_v3_and_below_count =
        add->body.v3_and_below_topics_count;
    API_ANSWER(r, add_partitions_to_txn, &response, 128);
}

/* Gives the ask its partitions, and each partition its own error.
 * Errors: ERR_OPERATION_NOT_ATTEMPTED (a partition has an error). */
static enum err add_partitions_look_up(struct add_partitions *add)
{
    const struct add_partitions_to_txn_request *body = &add->body;
    struct txn_partition *partitions;
    enum err err = ERR_NONE;
    size_t count = 0;
    int32_t at = 0;

    for (int32_t i = 0; i < body->v3_and_below_topics_count; i++) {
        count += (size_t)body->v3_and_below_topics[i].partitions_count;
    }
    partitions = arena_array(add->r->arena, count, sizeof(*partitions));
    add->errs = arena_array(add->r->arena, count, sizeof(*add->errs));
    for (int32_t i = 0; i < body->v3_and_below_topics_count; i++) {
        const struct add_partitions_to_txn_request_topic *in =
            &body->v3_and_below_topics[i];
        struct lookup_topic named = {.name = in->name};
        enum err denied = authorize_topic(add->r, &named, NULL);
        const struct topic *topic =
            denied == ERR_NONE ? lookup_topic(add->r, &named) : NULL;

        for (int32_t j = 0; j < in->partitions_count; j++, at++) {
            int32_t index = in->partitions[j];

            if (topic != NULL && !topic_check_writable(topic, NULL) &&
                index >= 0 && index < topic->partitions_count) {
                partitions[at] = (struct txn_partition){topic->id, index};
                continue;
            }
            add->errs[at] =
                denied != ERR_NONE ? denied : ERR_UNKNOWN_TOPIC_OR_PARTITION;
            if (topic != NULL && topic_check_writable(topic, NULL)) {
                add->errs[at] = ERR_POLICY_VIOLATION;
            }
            err = ERR_OPERATION_NOT_ATTEMPTED;
        }
    }
    add->ask.request.partitions = partitions;
    add->ask.request.partitions_count = at;
    return err;
}

void handle_add_partitions_to_txn(struct api_request *r)
{
    struct add_partitions *add = ARENA_NEW(r->arena, struct add_partitions);
    struct add_partitions_to_txn_request *body = &add->body;
    enum err err;

    if (!API_DECODE(r, add_partitions_to_txn, body)) {
        return;
    }
    add->r = r;
    add->ask =
        ask_txn_make(r, TXN_ADD, body->v3_and_below_transactional_id,
                     (struct txn_producer){body->v3_and_below_producer_id,
                                           body->v3_and_below_producer_epoch},
                     add_partitions_done);
    err = ask_txn_check_id(r, body->v3_and_below_transactional_id);
    if (err == ERR_NONE) {
        err = add_partitions_look_up(add);
    }
    ask_txn_start(&add->ask, err);
}

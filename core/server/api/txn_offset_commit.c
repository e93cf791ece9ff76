/* txn_offset_commit.c - the TxnOffsetCommit request (api key 28).
 *
 * The offsets are pending until the transaction ends. Partitions fail one by
 * one. Version 5 opens a transaction if none is open.
 *
 * Source: KIP-98, KIP-447 (members), KIP-890. */
#include "wire/txn_offset_commit.h"
#include "server/api/ask.h"
#include "server/api/ask_txn.h"
#include "server/api/dispatch.h"
#include "server/api/handover.h"

struct txn_offset_commit {
    struct api_request *r;
    struct committed_commit commit;
    struct txn_ask ask;
};

/* Kafka's group coordinator answers this request, so its errors differ from
 * those of the other requests of a transaction. */
static enum err txn_offset_commit_err(const struct api_request *r, enum err err)
{
    switch (err) {
    case ERR_PRODUCER_FENCED:
        return ERR_INVALID_PRODUCER_EPOCH;
    case ERR_INVALID_TXN_STATE:
        return r->version >= 4 ? ERR_TRANSACTION_ABORTABLE : err;
    case ERR_CONCURRENT_TRANSACTIONS:
        return r->version >= 5 ? err : ERR_COORDINATOR_NOT_AVAILABLE;
    default:
        return err;
    }
}

static void txn_offset_commit_done(struct txn_ask *ask)
{
    struct txn_offset_commit *c =
        container_of(ask, struct txn_offset_commit, ask);
    struct api_request *r = c->r;
    enum err err = txn_offset_commit_err(r, ask->request.err);
    struct txn_offset_commit_response response;

    if (err == ERR_NONE) {
        handover_note_offsets(r, ask->request.producer.id);
    }
    txn_offset_commit_response_init(&response);
    response.topics_count = c->commit.topics_count;
    response.topics = arena_array(r->arena, (size_t)response.topics_count,
                                  sizeof(*response.topics));
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct committed_topic *topic = &c->commit.topics[i];
        struct txn_offset_commit_response_topic *out = &response.topics[i];

        out->name = topic->name;
        out->partitions_count = topic->partitions_count;
        out->partitions = arena_array(r->arena, (size_t)topic->partitions_count,
                                      sizeof(*out->partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            out->partitions[j].partition_index = topic->partitions[j].index;
            out->partitions[j].error_code = ask_commit_code(topic, j, err);
        }
    }
    API_ANSWER(r, txn_offset_commit, &response, 128);
}

static struct committed_topic
txn_offset_commit_topic(struct arena *arena,
                        const struct txn_offset_commit_request_topic *in)
{
    struct committed_partition *partitions =
        arena_array(arena, (size_t)in->partitions_count, sizeof(*partitions));

    for (int32_t i = 0; i < in->partitions_count; i++) {
        partitions[i] = (struct committed_partition){
            .index = in->partitions[i].partition_index,
            .leader_epoch = in->partitions[i].committed_leader_epoch,
            .offset = in->partitions[i].committed_offset,
            .metadata = in->partitions[i].committed_metadata};
    }
    return (struct committed_topic){.name = in->name,
                                    .partitions = partitions,
                                    .partitions_count = in->partitions_count};
}

void handle_txn_offset_commit(struct api_request *r)
{
    struct txn_offset_commit *c = ARENA_NEW(r->arena, struct txn_offset_commit);
    struct committed_commit *commit = &c->commit;
    struct txn_offset_commit_request body;
    enum err err;

    if (!API_DECODE(r, txn_offset_commit, &body)) {
        return;
    }
    c->r = r;
    commit->ask = ask_make(r, body.group_id, NULL);
    commit->in = (struct group_caller){.member_id = body.member_id,
                                       .instance_id = body.group_instance_id,
                                       .generation = body.generation_id};
    commit->version = r->version;
    commit->by = api_author(r);
    commit->topics_count = body.topics_count;
    commit->topics = arena_array(r->arena, (size_t)body.topics_count,
                                 sizeof(*commit->topics));
    for (int32_t i = 0; i < body.topics_count; i++) {
        commit->topics[i] = txn_offset_commit_topic(r->arena, &body.topics[i]);
    }
    c->ask = ask_txn_make(
        r, TXN_OFFSETS, body.transactional_id,
        (struct txn_producer){body.producer_id, body.producer_epoch},
        txn_offset_commit_done);
    c->ask.commit = commit;
    c->ask.request.is_v2 = r->version >= 5;
    /* Clients send it on their connection to the group's coordinator. */
    c->ask.request.connection = 0;
    err = ask_txn_check_id(r, body.transactional_id);
    if (err == ERR_NONE) {
        err = authorize(r, ACL_GROUP, body.group_id, NULL);
    }
    if (err == ERR_NONE) {
        ask_authorize_topics(r, commit->topics, commit->topics_count);
    }
    ask_txn_start(&c->ask, err);
}

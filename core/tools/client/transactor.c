/* transactor.c - see transactor.h. It relies on a fact of Tidemark: one broker
 * coordinates all groups and all transactions. */
#include "tools/client/transactor.h"

#include "base/array.h"
#include "wire/end_txn.h"
#include "wire/init_producer_id.h"
#include "wire/txn_offset_commit.h"

enum {
    TRANSACTOR_VERSION = 5, /* the first of KIP-890, in all three requests */
    TRANSACTOR_ANSWER_MS = 5000,
    TRANSACTOR_RETRY_MS = 50,
    TRANSACTOR_PATIENCE_MS = 60000,
};

struct transactor_call {
    struct transactor *transactor;
    enum api_key key;
    /* Sends the request, and sets error_code. */
    enum err (*ask)(struct transactor_call *call, struct exchange *x,
                    struct why *why);
    const char *action; /* for "could not ..." */
    const struct member_offset *offsets;
    int32_t count;
    bool commits;
    int16_t error_code;
};

static enum err transactor_try(struct transactor_call *call, struct why *why)
{
    struct transactor *transactor = call->transactor;
    struct arena arena = {0};
    struct exchange x = {.arena = &arena};
    enum err err = ERR_NONE;

    if (transactor->coordinator == CLIENT_ANY) {
        err = client_coordinator(transactor->client, transactor->id,
                                 &transactor->coordinator, why);
    }
    if (!err) {
        err = client_exchange(transactor->client, transactor->coordinator, &x,
                              call->key, TRANSACTOR_VERSION, why);
    }
    if (!err) {
        x.timeout_ms = TRANSACTOR_ANSWER_MS;
        call->error_code = 0;
        err = call->ask(call, &x, why);
    }
    if (!err && call->error_code != 0) {
        err = client_error(call->error_code);
        (void)why_set(why, err, "%s (%s)", err_text(err), err_name(err));
    }
    arena_reset(&arena);
    return err;
}

static enum err transactor_run(struct transactor_call *call, struct why *why)
{
    int64_t deadline_ms = client_now_ms() + TRANSACTOR_PATIENCE_MS;
    enum err err;

    while ((err = transactor_try(call, why)) != ERR_NONE) {
        if (!(err_is_retriable(err) || member_is_passing(err)) ||
            client_now_ms() > deadline_ms) {
            return why_wrap(why, err, "could not %s", call->action);
        }
        call->transactor->coordinator = CLIENT_ANY;
        client_sleep(call->transactor->client, TRANSACTOR_RETRY_MS);
    }
    return ERR_NONE;
}

static enum err transactor_ask_init(struct transactor_call *call,
                                    struct exchange *x, struct why *why)
{
    struct init_producer_id_response response;
    struct init_producer_id_request request;
    enum err err;

    init_producer_id_request_init(&request);
    request.transactional_id = call->transactor->id;
    request.transaction_timeout_ms = call->transactor->timeout_ms;
    err = EXCHANGE_ASK(init_producer_id, x, &request, &response, why);
    if (!err) {
        call->error_code = response.error_code;
        call->transactor->producer_id = response.producer_id;
        call->transactor->epoch = response.producer_epoch;
    }
    return err;
}

static void transactor_add_offset(struct txn_offset_commit_request *request,
                                  const struct member_offset *offset,
                                  struct arena *arena)
{
    struct txn_offset_commit_request_topic *topic;
    struct txn_offset_commit_request_partition *partition;

    if (request->topics_count == 0 ||
        !str_eq(request->topics[request->topics_count - 1].name,
                offset->topic)) {
        txn_offset_commit_request_topic_init(
            ARRAY_PUSH_LEAN(arena, request->topics, request->topics_count));
    }
    topic = &request->topics[request->topics_count - 1];
    topic->name = offset->topic;
    partition =
        ARRAY_PUSH_LEAN(arena, topic->partitions, topic->partitions_count);
    txn_offset_commit_request_partition_init(partition);
    partition->partition_index = offset->partition;
    partition->committed_offset = offset->offset;
    partition->committed_leader_epoch = offset->leader_epoch;
    partition->committed_metadata = offset->metadata;
}

/* The request names no member: the epoch fences, and a rebalance does not. */
static enum err transactor_ask_offsets(struct transactor_call *call,
                                       struct exchange *x, struct why *why)
{
    const struct transactor *transactor = call->transactor;
    struct txn_offset_commit_response response;
    struct txn_offset_commit_request request;
    enum err err;

    txn_offset_commit_request_init(&request);
    request.transactional_id = transactor->id;
    request.group_id = transactor->id;
    request.producer_id = transactor->producer_id;
    request.producer_epoch = transactor->epoch;
    for (int32_t i = 0; i < call->count; i++) {
        transactor_add_offset(&request, &call->offsets[i], x->arena);
    }
    err = EXCHANGE_ASK(txn_offset_commit, x, &request, &response, why);
    for (int32_t t = 0; !err && t < response.topics_count; t++) {
        for (int32_t p = 0;
             call->error_code == 0 && p < response.topics[t].partitions_count;
             p++) {
            call->error_code = response.topics[t].partitions[p].error_code;
        }
    }
    return err;
}

static enum err transactor_ask_end(struct transactor_call *call,
                                   struct exchange *x, struct why *why)
{
    struct transactor *transactor = call->transactor;
    struct end_txn_response response;
    struct end_txn_request request;
    enum err err;

    end_txn_request_init(&request);
    request.transactional_id = transactor->id;
    request.producer_id = transactor->producer_id;
    request.producer_epoch = transactor->epoch;
    request.committed = call->commits;
    err = EXCHANGE_ASK(end_txn, x, &request, &response, why);
    if (!err && response.error_code != 0) {
        call->error_code = response.error_code;
    } else if (!err) {
        transactor->producer_id = response.producer_id;
        transactor->epoch = response.producer_epoch;
    }
    return err;
}

enum err transactor_init(struct transactor *transactor, struct why *why)
{
    transactor->coordinator = CLIENT_ANY;
    return transactor_run(
        &(struct transactor_call){.transactor = transactor,
                                  .key = API_INIT_PRODUCER_ID,
                                  .ask = transactor_ask_init,
                                  .action = "get a producer id"},
        why);
}

enum err transactor_commit(struct transactor *transactor,
                           const struct member_offset *offsets, int32_t count,
                           struct why *why)
{
    struct transactor_call call = {.transactor = transactor,
                                   .key = API_TXN_OFFSET_COMMIT,
                                   .ask = transactor_ask_offsets,
                                   .action = "commit the transaction",
                                   .offsets = offsets,
                                   .count = count};
    enum err err = count == 0 ? ERR_NONE : transactor_run(&call, why);

    return err ? err : transactor_end(transactor, true, why);
}

enum err transactor_end(struct transactor *transactor, bool commits,
                        struct why *why)
{
    return transactor_run(
        &(struct transactor_call){.transactor = transactor,
                                  .key = API_END_TXN,
                                  .ask = transactor_ask_end,
                                  .action = commits ? "commit the transaction"
                                                    : "abort the transaction",
                                  .commits = commits},
        why);
}

void transactor_abandon(struct transactor *transactor)
{
    (void)transactor_try(&(struct transactor_call){.transactor = transactor,
                                                   .key = API_END_TXN,
                                                   .ask = transactor_ask_end},
                         &(struct why){""});
}

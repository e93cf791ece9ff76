/* transaction_verbs.c - the verbs transaction.list and transaction.abort. */
#include "server/admin/admin.h"

#include "security/audit/change_audit.h"
#include "coordinator/txn/txn.h"

static const struct state *transaction_state(const struct admin_call *call)
{
    return controller_state(call->options->controller);
}

static struct access transaction_access(enum acl_operation operation,
                                        struct str id)
{
    return (struct access){operation, ACL_TRANSACTIONAL_ID, id};
}

static bool transaction_is_operator(const struct admin_call *call)
{
    return admin_allows(call, access_to_cluster(ACL_ALTER));
}

/* --- transaction.list --- */

/* The answer may take many turns, so it has copies of its ids, or a cursor. */
struct transaction_list {
    struct str *ids;
    size_t count;
    size_t at;
    bool is_all;
    struct transactions_cursor cursor;
    bool is_operator;
};

static void transaction_write_partitions(struct admin_call *call,
                                         struct json *row,
                                         const struct transaction *it)
{
    const struct transaction_list *list = call->own;
    struct json partitions = jsonwrite_array(row, "partitions");

    for (int32_t i = 0; i < it->partitions_count; i++) {
        const struct topic *topic = topics_find_id(
            &transaction_state(call)->topics, it->partitions[i].topic_id);

        if (topic != NULL &&
            (list->is_operator ||
             admin_allows(call, (struct access){ACL_DESCRIBE, ACL_TOPIC,
                                                topic->name}))) {
            JSON_ADD(
                &partitions,
                JSON_OBJECT(NULL, JSON_TEXT("topic", topic->name),
                            JSON_NUMBER("partition", it->partitions[i].index)));
        }
    }
    jsonwrite_end(&partitions);
}

static void transaction_write(struct admin_call *call,
                              const struct transaction *it)
{
    const struct txn_head *head = &it->head;
    int64_t now_ms =
        env_stamp_now(loop_env(controller_loop(call->options->controller)));
    struct json row = JSON_BEGIN(
        call->out, JSON_TEXT("transactional_id", it->id),
        JSON_WORD("state", txn_state_name(head->state)),
        JSON_NUMBER_OR_NULL("producer_id", head->producer.id),
        JSON_NUMBER_OR_NULL("producer_epoch", head->producer.epoch),
        JSON_NUMBER_OR_NULL("serial", head->serial),
        JSON_NUMBER_OR_NULL("started_at", head->started_at_ms),
        JSON_NUMBER_OR_NULL("age_ms",
                            txn_state_is_active(head->state)
                                ? MAX(now_ms - head->started_at_ms, (int64_t)0)
                                : -1),
        JSON_NUMBER_OR_NULL("timeout_ms", head->timeout_ms),
        JSON_NUMBER("pending_offsets", it->offsets_count));

    transaction_write_partitions(call, &row, it);
    admin_end_row(call, &row);
}

static bool transaction_list_row(struct admin_call *call)
{
    struct transaction_list *list = call->own;
    const struct transactions *all = &transaction_state(call)->transactions;
    const struct transaction *it =
        list->is_all ? transactions_step(all, &list->cursor) : NULL;

    if (list->at < list->count) {
        it = transactions_find(all, list->ids[list->at++]);
    } else if (it == NULL) {
        return false;
    }
    if (it != NULL &&
        (list->is_operator ||
         admin_allows(call, transaction_access(ACL_DESCRIBE, it->id)))) {
        transaction_write(call, it);
    }
    return true;
}

static void transaction_list(struct admin_call *call)
{
    const struct transactions *all = &transaction_state(call)->transactions;
    struct transaction_list *list =
        ARENA_NEW(&call->arena, struct transaction_list);
    const struct jsontree *lists_idle = admin_member(call, "all");
    struct str id = admin_text(call, "transactional_id");
    const struct transaction *it = NULL;

    call->own = list;
    list->is_operator = transaction_is_operator(call);
    list->is_all =
        str_is_null(id) && lists_idle != NULL && lists_idle->whole != 0;
    list->ids =
        arena_array(&call->arena, (size_t)all->active_count + 1, sizeof(id));
    if (!str_is_null(id)) {
        if (!list->is_operator &&
            !admin_require(call, transaction_access(ACL_DESCRIBE, id))) {
            return;
        }
        list->ids[list->count++] = id;
    }
    while (str_is_null(id) && !list->is_all &&
           (it = transactions_next_active(all, it)) != NULL) {
        list->ids[list->count++] = arena_str(&call->arena, it->id);
    }
    admin_rows(call, transaction_list_row, admin_done);
}

/* --- transaction.abort --- */

struct transaction_abort {
    struct txn_ask ask;
    struct admin_call *call;
};

static void transaction_audit(struct admin_call *call, struct str id)
{
    struct author by = admin_author(call);

    if (transaction_state(call)->auth->mode > AUTH_MODE_OFF) {
        change_audit_record(controller_audit(call->options->controller), &by,
                            call->verb->name, ACL_WRITE, ACL_TRANSACTIONAL_ID,
                            id, STR_LIT("abort the open transaction"));
    }
}

static void transaction_answer(struct admin_call *call, struct str id,
                               enum err err)
{
    if (!err) {
        transaction_audit(call, id);
        admin_done(call);
    } else if (err == ERR_TRANSACTIONAL_ID_NOT_FOUND ||
               err == ERR_INVALID_TXN_STATE) {
        admin_fail(call, "the transaction is not open, so nothing was "
                         "changed: see `tidemark transaction list --all`");
    } else {
        admin_fail(call,
                   "the abort was not confirmed (%s): see `tidemark "
                   "transaction list` and `tidemark cluster status`",
                   err_name(err));
    }
}

static void transaction_aborted(struct txn_ask *ask)
{
    transaction_answer(container_of(ask, struct transaction_abort, ask)->call,
                       ask->request.id, ask->request.err);
}

static void transaction_abort(struct admin_call *call)
{
    struct transaction_abort *job =
        ARENA_NEW(&call->arena, struct transaction_abort);
    struct why why = {{0}};
    struct members members = admin_members(call, &why);
    struct str id = members_text(&members, "transactional_id");
    int64_t serial = members_number(&members, "serial", 1, INT64_MAX);

    if (members.err) {
        admin_fail(call, "%s", why.text);
        return;
    }
    if (!transaction_is_operator(call) &&
        !admin_require(call, transaction_access(ACL_WRITE, id))) {
        return;
    }
    if (call->options->txn == NULL) {
        transaction_answer(call, id, ERR_COORDINATOR_NOT_AVAILABLE);
    } else {
        job->call = call;
        job->ask = (struct txn_ask){.txn = call->options->txn,
                                    .request = {.kind = TXN_ABORT,
                                                .id = id,
                                                .producer = TXN_NO_PRODUCER,
                                                .serial = serial},
                                    .done = transaction_aborted};
        txn_ask(&job->ask);
    }
}

const struct admin_verb admin_transaction_verbs[] = {
    {"transaction.list",
     "Lists the open and ending transactions; \"all\": also the idle "
     "transactional ids; \"transactional_id\": only that one.",
     transaction_list, ADMIN_CONTROLLER, ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {"transaction.abort",
     "Aborts the open transaction of a \"transactional_id\" if it has this "
     "\"serial\", as its timeout would.",
     transaction_abort, ADMIN_CONTROLLER,
     ADMIN_PER_ITEM | ADMIN_CONSOLE_CHANGES},
    {0},
};

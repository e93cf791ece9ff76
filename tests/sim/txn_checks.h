/* txn_checks.h - what must not happen in txn_world.c. */
#ifndef SIM_TXN_CHECKS_H
#define SIM_TXN_CHECKS_H

#include "storage/producer/aborted_set_core.h"
#include "sim/txn_model.h"

/* ---- readers ---- */

/* Gives whether the entry ends a transaction with an abort. */
static bool ledger_note(struct txn_ledger *ledger, const struct entry *entry,
                        struct aborted_txn *ended)
{
    const struct batch_header *h = &entry->header;

    if (entry->batch != NULL) {
        txn_ledger_note_data(ledger, h->producer_id, h->producer_epoch,
                             h->base_offset, 0);
        return false;
    }
    return txn_ledger_note_marker(ledger, h->producer_id, h->base_offset,
                                  ended) &&
           !entry->is_commit;
}

/* What a committed reader learns of a log. */
struct survey {
    int stable_end;
    struct aborted_list aborted;
};

/* is_compacted false: as if compaction had removed nothing. */
static struct survey survey_log(const struct copy_log *log, bool is_compacted)
{
    struct txn_ledger ledger = {0};
    struct survey survey = {0};
    struct aborted_txn ended;
    uint64_t position;

    for (int i = 0; i < log->end; i++) {
        if (!(is_compacted && log->entries[i].is_gone) &&
            ledger_note(&ledger, &log->entries[i], &ended)) {
            aborted_list_add(&survey.aborted, &ended);
        }
    }
    txn_ledger_release(&ledger, (int64_t)log->high_watermark * RECORDS);
    survey.stable_end =
        (int)MIN(txn_ledger_first_unstable(&ledger, &position) / RECORDS,
                 (int64_t)log->high_watermark);
    txn_ledger_fini(&ledger);
    aborted_set_sort(&survey.aborted);
    return survey;
}

static bool is_shown(const struct survey *survey, const struct entry *entry)
{
    return entry->batch != NULL &&
           aborted_set_find(&survey->aborted, entry->header.producer_id,
                            entry->header.base_offset) == NULL;
}

/* Each key's latest committed record stays, and no outcome changes. */
static void check_compacted(const struct copy *copy, const struct survey *whole)
{
    const struct copy_log *log = &copy->logs[DATA];
    struct survey survey = survey_log(log, true);
    bool is_replaced[KEYS] = {0};
    /* Otherwise a record that has replaced others may not be readable yet. */
    bool has_all = copy->leads && log->high_watermark == log->end;

    if (survey.stable_end < whole->stable_end) {
        wrong("compaction has left a transaction open in %d/%d",
              COPY_ARG(copy));
    }
    for (int i = whole->stable_end - 1; i >= 0; i--) {
        const struct entry *entry = &log->entries[i];
        bool is_committed = is_shown(whole, entry);

        if (entry->kept != 0 && is_shown(&survey, entry) != is_committed) {
            wrong("compaction has changed the outcome of %s",
                  text_of(entry->batch));
        }
        for (int k = RECORDS - 1; has_all && is_committed && k >= 0; k--) {
            bool *is_key_replaced = &is_replaced[(int)entry->batch->keys[k]];

            if (!*is_key_replaced && (entry->records & ~entry->kept) >> k & 1) {
                wrong("compaction has removed the latest record of a key");
            }
            *is_key_replaced |= entry->records >> k & 1;
        }
    }
    aborted_list_fini(&survey.aborted);
}

/* Reads a copy with read_committed, and gives its last stable offset. */
static int check_reader(const struct copy *copy)
{
    const struct copy_log *log = &copy->logs[DATA];
    struct survey survey = survey_log(log, false);

    for (int i = 0; i < survey.stable_end; i++) {
        const struct entry *entry = &log->entries[i];
        bool is_seen = is_shown(&survey, entry);

        if (entry->batch != NULL &&
            is_seen != entry->batch->attempt->is_committed) {
            wrong("a reader of %d/%d %s %s at %d", COPY_ARG(copy),
                  is_seen ? "sees the uncommitted" : "skips the committed",
                  text_of(entry->batch), i);
        }
    }
    check_compacted(copy, &survey);
    aborted_list_fini(&survey.aborted);
    return survey.stable_end;
}

static bool has_home(const struct batch *batch, int record)
{
    return batch->fates[record] == RECORD_ROUTED ||
           (batch->fates[record] == RECORD_LETTER &&
            w.roles[LETTERS].leader >= 0);
}

static void check_batch_is_whole(const struct batch *batch)
{
    for (int k = 0; k < batch->count; k++) {
        if (batch->copies[k] != has_home(batch, k)) {
            wrong("a reader sees record %d of the committed %s %d times", k,
                  text_of(batch), batch->copies[k]);
        }
    }
}

static void count_copies(const struct copy_log *log)
{
    for (int i = 0; i < log->end; i++) {
        for (int k = 0; k < RECORDS; k++) {
            if (log->entries[i].records >> k & 1) {
                log->entries[i].batch->copies[k]++;
            }
        }
    }
}

/* The committed batches of a stream keep their order in each home. */
static void check_order(const struct copy *copy)
{
    const struct copy_log *log = &copy->logs[DATA];
    const struct batch *latest[IDS][STREAMS] = {0};

    for (int i = 0; i < log->end; i++) {
        const struct batch *batch = log->entries[i].batch;
        const struct batch **last;

        if (batch == NULL || !batch->attempt->is_committed) {
            continue;
        }
        last = &latest[batch->attempt->client->id][batch->stream];
        if (*last != NULL && (*last)->attempt == batch->attempt &&
            (*last)->sequence > batch->sequence) {
            wrong("%d/%d has %s behind a later batch", COPY_ARG(copy),
                  text_of(batch));
        }
        *last = batch;
    }
}

/* At the end: no transaction is open, and each committed record shows once. */
static void check_all(void)
{
    for (int i = 0; i < PARTITIONS && w.roles[i].leader >= 0; i++) {
        const struct copy *copy = copy_at(w.roles[i].leader, i);
        int stable_end = check_reader(copy);

        if (stable_end < copy->logs[DATA].end) {
            wrong("a transaction hangs in %d/%d at %d", COPY_ARG(copy),
                  stable_end);
        }
        check_order(copy);
        count_copies(&copy->logs[DATA]);
    }
    for (const struct attempt *it = w.attempts; it != NULL; it = it->earlier) {
        for (int i = 0; it->is_committed && i < STREAMS; i++) {
            for (int k = 0; k < it->counts[i]; k++) {
                check_batch_is_whole(&it->batches[i][k]);
            }
        }
    }
}

/* ---- writers ---- */

/* Whether the batch's producer has an open transaction in the partition. */
static bool has_joined(const struct state *state, const struct batch *batch,
                       int partition)
{
    const struct attempt *attempt = batch->attempt;
    const struct transaction *txn =
        transactions_find(&state->transactions, id_name(attempt->client->id));

    return txn != NULL && txn->head.state == TXN_ONGOING &&
           txn_producer_eq(txn->head.producer, attempt->producer) &&
           transactions_has_partition(txn, partition_of(partition));
}

static void check_writer(const struct copy *copy, const struct batch *batch)
{
    if (!copy->broker->is_applying &&
        !has_joined(&copy->broker->state, batch, copy->partition)) {
        wrong("%d/%d appends %s, whose producer is fenced or has no "
              "transaction there",
              COPY_ARG(copy), text_of(batch));
    }
}

/* This also holds in a transaction that aborts later. */
static void check_acked(const struct batch *batch)
{
    for (int k = 0; k < batch->count; k++) {
        if (has_home(batch, k) && (batch->stored >> k & 1) == 0) {
            wrong("%s is acknowledged, but its record %d is not stored",
                  text_of(batch), k);
        }
    }
}

/* Whether the client's epoch has ended, or its id has expired. */
static bool is_fenced(const struct client *client)
{
    const struct transaction *txn =
        transactions_find(&w.truth.transactions, id_name(client->id));

    return txn == NULL ||
           !txn_producer_eq(txn->head.producer, client->producer);
}

/* Whether a client that is not fenced may get this final error from the current
 * leader. */
static bool is_fair_refusal(const struct batch *batch, enum err err)
{
    const struct client *client = batch->attempt->client;
    const struct stream *stream = &client->streams[batch->stream];

    if (err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER) {
        /* An old client's second batch may overtake its first. */
        return stream->reuses ||
               (client->family == FAMILY_OLD && !stream->is_known);
    }
    if (err == ERR_INVALID_TXN_STATE) {
        /* A replaced controller may have verified the batch. */
        return client->family != FAMILY_NEW &&
               batch->attempt->term != w.controller.epoch;
    }
    return err == ERR_INVALID_RECORD ||
           (err == ERR_POLICY_VIOLATION && w.limits.partitions < PARTITIONS);
}

/* ---- the coordinator ---- */

/* Only a fenced client gets a final error, apart from limits. As in Kafka, an
 * old client cannot go on with a transaction that has not opened. */
static void check_answer(const struct ask *ask)
{
    const struct txn_request *request = &ask->request;

    if (request->err == ERR_NONE ||
        (request->producer.id >= 0 && is_fenced(ask->client)) ||
        (request->err == ERR_POLICY_VIOLATION &&
         w.limits.partitions < PARTITIONS) ||
        (request->err == ERR_INVALID_TXN_STATE && !request->is_v2 &&
         !ask->attempt->is_open)) {
        return;
    }
    wrong("request %d of %.*s fails with %s", request->kind,
          STR_ARG(request->id), err_name(request->err));
}

/* The metadata has accepted a step of this request. */
static void check_step(const struct txn_effect *effect)
{
    const struct ask *ask = (const struct ask *)effect->request;
    struct attempt *attempt = ask == NULL ? NULL : ask->attempt;

    if (ask != NULL && effect->step.kind == TXN_STEP_INIT) {
        w.owners[ask->client->id] = ask->instance;
    }
    if (effect->step.kind == TXN_STEP_OFFSETS) {
        w.is_reset[ask->client->id] = false;
    }
    if (!effect->step.is_commit || attempt->is_committed) {
        return;
    }
    if (w.owners[ask->client->id] != attempt->instance) {
        wrong("a fenced producer commits #%d", attempt->number);
    }
    if (attempt->is_refused) {
        wrong("#%d commits after its client was told otherwise",
              attempt->number);
    }
    attempt->is_committed = true;
    if (attempt->has_offsets && !w.is_reset[ask->client->id]) {
        w.offsets[ask->client->id] = attempt->number;
    }
}

/* Each id commits the offsets of its own partition of the topic I. */
static void check_offsets(void)
{
    for (int i = 0; i < IDS; i++) {
        const struct offset *stored = offsets_find(
            &w.truth.offsets, STR_LIT("g"), script_uuid(STR_LIT("I")), i);
        int64_t offset = stored == NULL ? 0 : stored->offset;

        if (offset != w.offsets[i]) {
            wrong("the group has the offset of #%lld, and not that of #%lld",
                  (long long)offset, (long long)w.offsets[i]);
        }
    }
}

/* The client takes an answer to EndTxn for the outcome. */
static void check_told(struct attempt *attempt, bool is_commit)
{
    if (attempt->is_committed != is_commit) {
        wrong("the client of #%d is told that it has %s", attempt->number,
              is_commit ? "committed" : "aborted");
    }
    attempt->is_refused = !is_commit;
}

/* The coordinator gets some time for the abort, and after each disturbance. */
static void check_timeouts(void)
{
    enum { GRACE_MS = 2 * SKEW_MS + 200 };
    const struct transaction *txn = NULL;

    while ((txn = transactions_next_active(&w.truth.transactions, txn)) !=
           NULL) {
        int64_t due_ms = txn->head.started_at_ms + txn->head.timeout_ms;

        if (txn->head.state == TXN_ONGOING &&
            w.now_ms > MAX(due_ms, w.disturbed_ms) + GRACE_MS) {
            wrong("the transaction of %.*s outlives its time-out",
                  STR_ARG(txn->id));
        }
    }
}

#endif

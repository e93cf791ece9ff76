/* txn_core.c - the events of the coordinator.
 *
 * Each event finds the id's struct txn_live, changes it, and ends in
 * txn_live_run(): follow the stored state, retry the held requests, do what is
 * due, and set the next deadline.
 *
 * Invariants: (1) while the tenure lasts, every active transaction has a live;
 * (2) joins, offsets and `complete` may be followed by more steps at once, and
 * all other steps block the id, so no two clients get the same epoch; (3) a
 * request is held, or in one step, or answered. */
#include "coordinator/txn/txn_core_private.h"

#include "base/mem.h"

enum {
    TXN_RETRY_MS = 100, /* after a step has failed */
    TXN_FULL_MS = 1000, /* after the disk has refused one */
    TXN_PAUSE_MS_MIN = 10,
    TXN_PAUSE_MS_MAX = 250,
    TXN_COMPLAIN_MS = 30000, /* markers are missing for so long */
    TXN_FORGET_BATCH = 1000,
    TXN_ROOM_BATCH = 64, /* ids that are forgotten for one new id */
};

void txn_core_init(struct txn_core *core, const struct txn_limits *limits)
{
    *core = (struct txn_core){.limits = *limits, .forget_ms = INT64_MAX};
    list_init(&core->effects);
}

void txn_core_fini(struct txn_core *core)
{
    map_fini(&core->lives);
    heap_fini(&core->deadlines);
}

static const struct transaction *txn_find_stored(const struct txn_core *core,
                                                 struct str id)
{
    return transactions_find(&core->state->transactions, id);
}

static struct txn_head txn_stored_head(const struct txn_core *core,
                                       struct str id)
{
    const struct transaction *stored = txn_find_stored(core, id);

    return stored == NULL ? txn_head_none() : stored->head;
}

/* The now_ms at which `duration_ms` have passed since a stored time. The clock
 * of an earlier coordinator may have been ahead of ours. */
static int64_t txn_due_ms(const struct txn_core *core, int64_t since_ms,
                          int64_t duration_ms)
{
    int64_t wall_ms = core->clock.wall_ms;

    since_ms = MAX(MIN(since_ms, wall_ms), wall_ms - duration_ms);
    return core->clock.now_ms + since_ms + duration_ms - wall_ms;
}

static struct txn_live *txn_live_get(struct txn_core *core, struct str id)
{
    struct txn_live *live = map_find(&core->lives, id);

    if (live == NULL) {
        live = mem_zalloc(sizeof(*live) + id.len);
        live->id = str_sub(memcpy(live + 1, id.ptr, id.len), id.len);
        live->head = txn_stored_head(core, id);
        list_init(&live->held);
        (void)map_put(&core->lives, id, live);
    }
    return live;
}

static void txn_live_free(struct txn_live *live)
{
    mem_free(live->left);
    mem_free(live);
}

/* Takes the live out of the core, and frees it unless it has steps. */
static void txn_live_drop(struct txn_core *core, struct txn_live *live)
{
    heap_remove(&core->deadlines, &live->deadline);
    (void)map_remove(&core->lives, live->id);
    live->is_dropped = true;
    if (live->steps == 0) {
        txn_live_free(live);
    }
}

/* Stores a step that no request waits for. */
static struct txn_effect *txn_live_store(struct txn_core *core,
                                         struct txn_live *live,
                                         struct txn_step step)
{
    struct txn_effect *effect = txn_effect_new_step(core, live, &step, NULL);

    txn_effect_propose(core, effect);
    return effect;
}

static void txn_live_set_left(struct txn_live *live,
                              const struct txn_partition *left, int32_t count)
{
    size_t bytes = (size_t)count * sizeof(*left);

    live->left = mem_realloc(live->left, MAX(bytes, (size_t)1));
    live->left_count = count;
    if (count > 0) {
        memcpy(live->left, left, bytes);
    }
}

static void txn_live_ask_leaders(struct txn_core *core, struct txn_live *live)
{
    live->markers = TXN_MARKERS_ASKED;
    txn_effect_ended(core, live);
}

/* Starts the timeout of a transaction that has opened, and the calls for one
 * that is decided. */
static void txn_live_follow(struct txn_core *core, struct txn_live *live)
{
    const struct transaction *stored = txn_find_stored(core, live->id);
    struct txn_head head = stored == NULL ? txn_head_none() : stored->head;

    if (head.state == TXN_ONGOING && live->open_serial != head.serial) {
        live->open_serial = head.serial;
        live->timeout_at_ms =
            txn_due_ms(core, head.started_at_ms, head.timeout_ms);
    }
    if (live->steps > 0) {
        return;
    }
    live->head = head;
    live->is_blocked = false;
    if (stored != NULL && txn_state_is_ending(head.state) &&
        live->ending_serial != head.serial) {
        live->ending_serial = head.serial;
        live->next_connection = 0;
        live->pause_ms = TXN_PAUSE_MS_MIN;
        live->complain_ms = core->clock.now_ms + TXN_COMPLAIN_MS;
        txn_live_set_left(live, stored->partitions, stored->partitions_count);
        txn_live_ask_leaders(core, live);
    }
}

static void txn_live_complete(struct txn_core *core, struct txn_live *live)
{
    (void)txn_live_store(
        core, live,
        txn_rules_step(&live->head, TXN_STEP_COMPLETE, TXN_BUMP_NONE));
}

/* Whether a success from an old state does no harm, because gates or later
 * steps check again. A gate cannot tell the transactions of an old client
 * apart, so its AddPartitionsToTxn must prove that the last one has ended. */
static bool txn_success_is_harmless(const struct txn_request *request)
{
    if (request->kind == TXN_ADD) {
        return request->is_v2 || request->partitions_count == 0;
    }
    return request->kind != TXN_END;
}

/* Answers without a step. A replaced controller could do that from an old
 * state. */
static void txn_live_answer(struct txn_core *core, const struct txn_head *head,
                            struct txn_request *request, enum err err)
{
    bool is_harmless = err == ERR_NONE && txn_success_is_harmless(request);

    request->given = head->producer;
    txn_effect_answer(core, request,
                      is_harmless ? TXN_EFFECT_ANSWER : TXN_EFFECT_CONFIRM,
                      err);
}

/* The connection rule. An old client keeps its epoch, so its abandoned EndTxn
 * could end its next transaction. A live client repeats the request, and an
 * abandoned connection does not. */
static bool txn_live_admits(struct txn_live *live,
                            const struct txn_request *request)
{
    uint64_t last = live->connection;

    if (request->kind != TXN_END || request->is_v2 ||
        request->connection == 0) {
        return true;
    }
    live->connection = request->connection;
    return last == request->connection;
}

/* Whether the request aborts a transaction whose add was held in vain.
 * librdkafka does not wait for the add's answer, and INVALID_TXN_STATE would
 * end its producer. The add proves that the abort is not meant for the commit
 * before it. */
static bool txn_live_aborts_unopened(const struct txn_live *live,
                                     const struct txn_request *request)
{
    return request->kind == TXN_END && !request->is_commit && !request->is_v2 &&
           request->connection != 0 &&
           request->connection == live->next_connection;
}

static const struct transaction *txn_oldest_idle(const struct txn_core *core)
{
    return transactions_next_idle(&core->state->transactions, NULL);
}

/* False: the id has a request or a step under way. */
static bool txn_forget_idle(struct txn_core *core,
                            const struct transaction *idle)
{
    if (map_find(&core->lives, idle->id) != NULL) {
        return false;
    }
    (void)txn_live_store(
        core, txn_live_get(core, idle->id),
        txn_rules_step(&idle->head, TXN_STEP_FORGET, TXN_BUMP_NONE));
    return true;
}

/* If the step adds an id to a full table, forgets the ids that have been idle
 * longest. A table far above a lowered limit shrinks by a batch each time. */
static enum err txn_make_room(struct txn_core *core,
                              const struct txn_request *request,
                              const struct txn_effect *effect)
{
    const struct transaction *idle = txn_oldest_idle(core);
    int forgotten = 0;

    if (effect->step.producer_id >= 0) {
        return ERR_NONE;
    }
    /* A running producer whose id was replaced may have had a successor. */
    if (request->producer.id >= 0 &&
        (core->has_made_room || txn_limits_ids_are_full(core))) {
        txn_effect_log(
            core,
            "transactional id \"%.*s\" was forgotten, so its producer "
            "must start again; if that happens often, raise "
            "limits.transactional_ids",
            TXN_ID_ARG(effect->step.id));
        return ERR_PRODUCER_FENCED;
    }
    for (int seen = 0;
         txn_limits_ids_are_full(core) && forgotten < TXN_ROOM_BATCH; seen++) {
        if (idle == NULL || seen == TXN_FORGET_BATCH ||
            txn_limits_is_recent(core, idle)) {
            return txn_limits_delay_new_id(core, effect->step.id);
        }
        forgotten += txn_forget_idle(core, idle);
        idle = transactions_next_idle(&core->state->transactions, idle);
    }
    if (forgotten > 0 && !core->has_made_room) {
        core->has_made_room = true;
        txn_effect_log(core,
                       "limits.transactional_ids (%lld) is reached: each new "
                       "id now replaces the id that has been idle longest",
                       (long long)core->limits.ids);
    }
    return ERR_NONE;
}

/* Proposes the step of a request, or answers the request. False: it must be
 * held. */
static bool txn_live_store_for(struct txn_core *core, struct txn_live *live,
                               const struct txn_step *step,
                               struct txn_request *request)
{
    struct txn_effect *effect = txn_effect_new_step(core, live, step, request);
    enum err err = ERR_CONCURRENT_TRANSACTIONS;

    if (step->kind == TXN_STEP_JOIN && effect->step.partitions_count == 0 &&
        txn_effect_continued(core, effect) != NULL) {
        mem_free(effect);
        txn_live_answer(core, &live->head, request, ERR_NONE);
        return true;
    }
    if (txn_limits_must_wait(core, effect)) {
        live->is_blocked = true;
        mem_free(effect);
        return false;
    }
    if (txn_live_admits(live, request) &&
        (err = txn_limits_check_step(core, effect)) == ERR_NONE &&
        (err = txn_make_room(core, request, effect)) == ERR_NONE) {
        txn_effect_propose(core, effect);
        return true;
    }
    mem_free(effect);
    txn_effect_answer(core, request, TXN_EFFECT_ANSWER, err);
    return true;
}

/* False: the request must be held. */
static bool txn_live_try(struct txn_core *core, struct txn_live *live,
                         struct txn_request *request)
{
    struct txn_verdict verdict;

    if (live->is_blocked) {
        return false;
    }
    verdict = txn_rules_judge(&live->head, request);
    if (verdict.action == TXN_WAIT && live->markers == TXN_MARKERS_STORED &&
        live->retry_ms <= core->clock.now_ms) {
        txn_live_complete(core, live);
        verdict = txn_rules_judge(&live->head, request);
    }
    switch (verdict.action) {
    case TXN_ANSWER:
        if (verdict.err == ERR_INVALID_TXN_STATE &&
            txn_live_aborts_unopened(live, request)) {
            verdict.err = ERR_NONE;
        }
        txn_live_answer(core, &live->head, request, verdict.err);
        return true;
    case TXN_STORE:
        return txn_live_store_for(core, live, &verdict.step, request);
    case TXN_STORE_WAIT:
        if (live->retry_ms <= core->clock.now_ms) {
            (void)txn_live_store(core, live, verdict.step);
        }
        break;
    case TXN_WAIT:
        break;
    }
    return false;
}

static void txn_live_hold(struct txn_live *live, struct txn_request *request)
{
    list_push(&live->held, &request->node);
    live->held_count++;
}

/* Gives the earliest time at which a request that is still held gives up. */
static int64_t txn_live_retry_held(struct txn_core *core, struct txn_live *live)
{
    int64_t due_ms = INT64_MAX;

    list_each_safe(node, &live->held)
    {
        struct txn_request *request =
            container_of(node, struct txn_request, node);

        if (request->held_until_ms <= core->clock.now_ms) {
            txn_effect_answer(core, request, TXN_EFFECT_ANSWER,
                              ERR_CONCURRENT_TRANSACTIONS);
        } else if (!txn_live_try(core, live, request)) {
            due_ms = MIN(due_ms, request->held_until_ms);
            continue;
        }
        list_remove(node);
        live->held_count--;
    }
    return live->retry_ms > core->clock.now_ms && live->held_count > 0
               ? MIN(due_ms, live->retry_ms)
               : due_ms;
}

/* When the id next needs the coordinator without a request. */
static int64_t txn_live_own_ms(const struct txn_live *live)
{
    const struct txn_head *head = &live->head;

    if (live->is_blocked) {
        return INT64_MAX;
    }
    if (head->state == TXN_ONGOING && head->serial == live->open_serial) {
        return MAX(live->timeout_at_ms, live->retry_ms);
    }
    if (txn_state_is_ending(head->state) &&
        live->markers != TXN_MARKERS_ASKED) {
        return MAX(live->markers_ms, live->retry_ms);
    }
    return INT64_MAX;
}

static void txn_live_act(struct txn_core *core, struct txn_live *live)
{
    if (txn_live_own_ms(live) > core->clock.now_ms) {
        return;
    }
    if (live->head.state == TXN_ONGOING) {
        txn_live_store(
            core, live,
            txn_rules_step(&live->head, TXN_STEP_DECIDE, TXN_BUMP_RAISE))
            ->is_timeout = true;
    } else if (live->markers == TXN_MARKERS_STORED) {
        txn_live_complete(core, live);
    } else {
        txn_live_ask_leaders(core, live);
    }
}

static void txn_set_forget(struct txn_core *core,
                           const struct transaction *oldest)
{
    core->forget_ms = oldest == NULL
                          ? INT64_MAX
                          : txn_due_ms(core, oldest->head.updated_at_ms,
                                       core->limits.id_expiry_ms);
}

/* The live may be gone afterwards. */
static void txn_live_run(struct txn_core *core, struct txn_live *live)
{
    int64_t due_ms;

    txn_live_follow(core, live);
    txn_live_act(core, live);
    due_ms = txn_live_retry_held(core, live);
    due_ms = MIN(due_ms, txn_live_own_ms(live));
    if (due_ms != INT64_MAX) {
        heap_put(&core->deadlines, &live->deadline, due_ms);
    } else if (live->steps > 0 || txn_state_is_active(live->head.state)) {
        heap_remove(&core->deadlines, &live->deadline);
    } else {
        txn_live_drop(core, live);
        if (core->forget_ms == INT64_MAX) {
            txn_set_forget(core, txn_oldest_idle(core));
        }
    }
}

void txn_core_begin(struct txn_core *core, const struct state *state,
                    struct txn_clock clock)
{
    const struct transaction *active = NULL;

    core->state = state;
    core->clock = clock;
    while ((active = transactions_next_active(&state->transactions, active)) !=
           NULL) {
        txn_live_run(core, txn_live_get(core, active->id));
    }
    txn_set_forget(core, txn_oldest_idle(core));
}

void txn_core_end(struct txn_core *core, enum err err)
{
    struct str id;
    void *found;

    core->state = NULL;
    core->forget_ms = INT64_MAX;
    for (size_t at = 0; map_next(&core->lives, &at, &id, &found);) {
        struct txn_live *live = found;
        struct list *node;

        while ((node = list_pop(&live->held)) != NULL) {
            txn_effect_answer(core,
                              container_of(node, struct txn_request, node),
                              TXN_EFFECT_ANSWER, err);
        }
        txn_live_drop(core, live);
    }
}

/* The id of a request. A home knows only the producer. */
static struct str txn_request_id(const struct txn_core *core,
                                 const struct txn_request *request)
{
    const struct transaction *stored;

    if (!str_is_null(request->id)) {
        return request->id;
    }
    stored = transactions_find_producer(&core->state->transactions,
                                        request->producer.id);
    return stored == NULL ? STR_LIT("") : stored->id;
}

/* A late Produce is judged at once: after a wait, the next transaction could
 * let it pass. */
static void txn_core_verify(struct txn_core *core, struct txn_request *request)
{
    struct txn_head head = txn_stored_head(core, txn_request_id(core, request));

    txn_live_answer(core, &head, request, txn_rules_judge(&head, request).err);
}

void txn_core_request(struct txn_core *core, struct txn_request *request,
                      struct txn_clock clock)
{
    enum err err = core->state == NULL ? ERR_NOT_COORDINATOR : ERR_NONE;
    struct txn_live *live;

    core->clock = clock;
    if (err == ERR_NONE && request->kind == TXN_INIT) {
        err = txn_limits_check_init(core, request);
    }
    if (err != ERR_NONE) {
        txn_effect_answer(core, request, TXN_EFFECT_ANSWER, err);
        return;
    }
    if (request->kind == TXN_VERIFY) {
        txn_core_verify(core, request);
        return;
    }
    live = txn_live_get(core, txn_request_id(core, request));
    if (txn_limits_check_waiting(core, live) != ERR_NONE) {
        txn_effect_answer(core, request, TXN_EFFECT_ANSWER,
                          ERR_CONCURRENT_TRANSACTIONS);
        return;
    }
    if ((request->kind == TXN_INIT || request->kind == TXN_ADD) &&
        request->connection != 0) {
        live->connection = request->connection;
    }
    if (request->kind == TXN_ADD && request->connection != 0 &&
        txn_stored_head(core, live->id).state == TXN_PREPARE_COMMIT) {
        live->next_connection = request->connection;
    }
    request->held_until_ms = clock.now_ms + TXN_HOLD_MS;
    txn_live_hold(live, request);
    txn_live_run(core, live);
}

static void txn_count_decision(struct txn_core *core,
                               const struct txn_effect *effect)
{
    const struct txn_live *live = effect->live;

    core->counts.commits += effect->step.is_commit;
    core->counts.aborts += !effect->step.is_commit;
    core->counts.timeouts += effect->is_timeout;
    if (effect->is_timeout) {
        txn_effect_log(core,
                       "aborted the transaction of \"%.*s\": it was open for "
                       "longer than its transaction.timeout.ms of %d",
                       TXN_ID_ARG(live->id), (int)live->head.timeout_ms);
    }
}

/* Answers the request of a failed step, or has it judged again. */
static void txn_live_fail(struct txn_core *core, struct txn_live *live,
                          struct txn_request *request, enum err err)
{
    live->is_blocked = true;
    live->retry_ms = core->clock.now_ms + TXN_RETRY_MS;
    if (err == ERR_FULL) {
        core->full_until_ms = core->clock.now_ms + TXN_FULL_MS;
    }
    if (request == NULL) {
        return;
    }
    if (err == ERR_INVALID_TXN_STATE) {
        txn_live_hold(live, request);
    } else {
        txn_effect_answer(core, request, TXN_EFFECT_ANSWER,
                          err == ERR_FULL || err == ERR_BUSY
                              ? ERR_COORDINATOR_NOT_AVAILABLE
                              : ERR_NOT_COORDINATOR);
    }
}

void txn_core_stored(struct txn_core *core, struct txn_effect *step,
                     enum err err, struct txn_clock clock)
{
    struct txn_request *request = step->request;
    struct txn_live *live = step->live;

    core->clock = clock;
    txn_effect_settle(core, step);
    if (live->is_dropped) {
        if (request != NULL) {
            txn_effect_answer(core, request, TXN_EFFECT_ANSWER,
                              ERR_NOT_COORDINATOR);
        }
        if (live->steps == 0) {
            txn_live_free(live);
        }
        mem_free(step);
        return;
    }
    if (err != ERR_NONE) {
        txn_live_fail(core, live, request, err);
    } else if (request != NULL) {
        request->given = txn_stored_head(core, live->id).producer;
        txn_effect_answer(core, request, TXN_EFFECT_ANSWER, ERR_NONE);
    }
    if (err == ERR_NONE && step->step.kind == TXN_STEP_DECIDE) {
        txn_count_decision(core, step);
    }
    mem_free(step);
    txn_live_run(core, live);
}

void txn_core_applied(struct txn_core *core, const struct state_result *result,
                      struct txn_clock clock)
{
    core->clock = clock;
    for (uint32_t i = 0; core->state != NULL && i < result->txn_changes_count;
         i++) {
        txn_live_run(core, txn_live_get(core, result->txn_changes[i].id));
    }
}

static void txn_live_complain(struct txn_core *core, struct txn_live *live)
{
    const struct topic *topic =
        topics_find_id(&core->state->topics, live->left[0].topic_id);

    if (topic != NULL && live->complain_ms <= core->clock.now_ms) {
        live->complain_ms = INT64_MAX;
        txn_effect_log(core,
                       "the transaction of \"%.*s\" cannot end while partition "
                       "%.*s-%d takes no writes, and its producer waits: see "
                       "`tidemark cluster status`",
                       TXN_ID_ARG(live->id), STR_ARG(topic->name),
                       (int)live->left[0].index);
    }
}

void txn_core_ended(struct txn_core *core, int64_t producer_id, int64_t serial,
                    const struct txn_partition *left, int32_t left_count,
                    struct txn_clock clock)
{
    const struct transaction *stored =
        core->state == NULL ? NULL
                            : transactions_find_producer(
                                  &core->state->transactions, producer_id);
    struct txn_live *live =
        stored == NULL ? NULL : map_find(&core->lives, stored->id);

    core->clock = clock;
    if (live == NULL || live->ending_serial != serial ||
        live->markers != TXN_MARKERS_ASKED) {
        return;
    }
    txn_live_set_left(live, left, left_count);
    if (left_count == 0) {
        live->markers = TXN_MARKERS_STORED;
        live->markers_ms = clock.now_ms + TXN_COMPLETE_MS;
    } else {
        live->markers = TXN_MARKERS_PAUSED;
        live->markers_ms = clock.now_ms + live->pause_ms;
        live->pause_ms = MIN(2 * live->pause_ms, (int64_t)TXN_PAUSE_MS_MAX);
        txn_live_complain(core, live);
    }
    txn_live_run(core, live);
}

/* Forgets a batch of expired ids. The next look finds those whose step failed.
 */
static void txn_forget(struct txn_core *core)
{
    const struct transaction *idle = txn_oldest_idle(core);
    int64_t now_ms = core->clock.now_ms;
    int count = 0;

    txn_set_forget(core, idle);
    for (; core->forget_ms <= now_ms && count < TXN_FORGET_BATCH; count++) {
        (void)txn_forget_idle(core, idle);
        idle = transactions_next_idle(&core->state->transactions, idle);
        txn_set_forget(core, idle);
    }
    if (count > 0) {
        core->forget_ms = now_ms + TXN_RETRY_MS;
    }
}

void txn_core_tick(struct txn_core *core, struct txn_clock clock)
{
    struct heap_node *first;

    core->clock = clock;
    while ((first = heap_first(&core->deadlines)) != NULL &&
           first->key <= clock.now_ms) {
        txn_live_run(core, container_of(first, struct txn_live, deadline));
    }
    if (core->forget_ms <= clock.now_ms) {
        txn_forget(core);
    }
}

int64_t txn_core_deadline_ms(const struct txn_core *core)
{
    const struct heap_node *first = heap_first(&core->deadlines);

    return first == NULL ? core->forget_ms : MIN(first->key, core->forget_ms);
}

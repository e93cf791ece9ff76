/* fetch.c - the Fetch request (api key 1).
 *
 * Happy path: find the session, or what stands for one; look at every
 * partition; while they hold less than min_bytes, wait for their high
 * watermarks to move or for max_wait_ms; take ranges of their segment files, no
 * more than max_bytes; answer with these ranges, which leave by sendfile.
 * The exceptions are topics whose plugins change values (fetch_read.c), and
 * views (fetch_view.c).
 *
 * With read_committed, the last stable offset takes the place of the high
 * watermark, and the answer lists aborted transactions (fetch_aborted.c).
 * Other clients would ignore that list. So for a topic with
 * tidemark.committed.only, fetch_view.c removes the aborted batches for them.
 *
 * While a topic with keep_order changes, consumers stop at its barrier.
 *
 * Records below the local start come from the cache of tiered storage. A look
 * starts their load, and the partition is empty until that has ended.
 *
 * An error of a partition is a field of the answer and ends the wait. None
 * begins while memory is over its limit: the answer may be empty. What a
 * session's client knows already is left out of the answer.
 *
 * Every request checks the right on all topics of its session, and again after
 * a wait during which ACLs or roles have changed.
 *
 * Followers never come here: they use the links between brokers. A request that
 * claims a replica id is refused. Consumers with a rack may read from a
 * follower (fetch_nearest.c).
 *
 * Source: protocol guide, "Fetch"; KIP-74 (max_bytes), KIP-227 (sessions),
 *         KIP-320 (leader epochs), KIP-516 (topic ids). */
#include "coordinator/group/coordinator.h"
#include "coordinator/group/growth.h"
#include "server/api/configs.h"
#include "server/api/dispatch.h"
#include "server/api/fetch_private.h"
#include "server/api/narrow.h"
#include "server/api/handover.h"
#include "server/api/hints.h"
#include "server/api/session.h"
#include "server/api/client_quota.h"
#include "storage/log/log_txn.h"
#include "metadata/model/registry_core.h"

enum {
    /* No answer is larger, whatever a client asks for (but for one batch). */
    FETCH_BYTES_MAX = CONFIGS_FETCH_BYTES_MAX,
    /* Nor waits longer: an empty answer before its time is none the worse. */
    FETCH_WAIT_MS_MAX = 300000,
    /* After this time, clients have refreshed their metadata by themselves. */
    FETCH_METADATA_AGE_MS = 300000,
};

static enum flow_verdict fetch_begin(struct flow *flow);
static enum flow_verdict fetch_wait(struct flow *flow);
static enum flow_verdict fetch_collect(struct flow *flow);
static enum flow_verdict fetch_respond(struct flow *flow);
static void fetch_wait_cancel(struct flow *flow);

static const struct flow_step fetch_steps[] = {
    {"begin", fetch_begin, NULL},            /* session, partitions */
    {"wait", fetch_wait, fetch_wait_cancel}, /* until min_bytes or max_wait */
    {"read", fetch_collect, fetch_wait_cancel}, /* ranges of files, pinned */
    {"respond", fetch_respond, NULL},           /* always runs, exactly once */
};

/* The client hung up. Only a wait for the logs can be cancelled. */
static void fetch_gone(struct request *request)
{
    struct api_request *r = request->context;
    struct fetch *f = r->own;

    f->is_gone = true;
    if (f->registered) {
        flow_cancel(&r->flow, ERR_CANCELLED);
    }
}

void handle_fetch(struct api_request *r)
{
    struct fetch *f = ARENA_NEW(r->arena, struct fetch);

    f->r = r;
    if (!API_DECODE(r, fetch, &f->body)) {
        return;
    }
    f->sessions = r->api->sessions[loop_index(conn_loop(r->request->conn))];
    r->own = f;
    r->request->gone = fetch_gone;
    flow_start(&r->flow, fetch_steps, ARRAY_COUNT(fetch_steps));
}

static struct fetch_session_wish
fetch_wish(const struct fetch *f, const struct fetch_request_topic *topic,
           const struct fetch_request_partition *partition)
{
    return (struct fetch_session_wish){
        .topic_id = topic->topic_id,
        .topic = fetch_is_by_id(f) ? STR_NULL : topic->topic,
        .partition = partition->partition,
        .current_leader_epoch = partition->current_leader_epoch,
        .last_fetched_epoch = partition->last_fetched_epoch,
        .max_bytes = partition->partition_max_bytes,
        .fetch_offset = partition->fetch_offset};
}

/* What the request adds to its session, and takes out of it. A session that
 * does not fit any more is lost: the client begins anew, without one.
 * Errors: ERR_FETCH_SESSION_ID_NOT_FOUND. */
static enum err fetch_update_session(struct fetch *f)
{
    for (int32_t i = 0; i < f->body.topics_count; i++) {
        const struct fetch_request_topic *topic = &f->body.topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct fetch_session_wish wish =
                fetch_wish(f, topic, &topic->partitions[j]);

            if (!fetch_session_wish(f->session, &wish)) {
                fetch_session_close(&f->sessions->cache, f->session->id);
                return ERR_FETCH_SESSION_ID_NOT_FOUND;
            }
        }
    }
    for (int32_t i = 0; i < f->body.forgotten_topics_data_count; i++) {
        const struct fetch_request_forgotten_topic *topic =
            &f->body.forgotten_topics_data[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            fetch_session_forget(f->session, topic->topic_id,
                                 fetch_is_by_id(f) ? STR_NULL : topic->topic,
                                 topic->partitions[j]);
        }
    }
    return ERR_NONE;
}

/* Partitions that the request names. */
static uint32_t fetch_count(const struct fetch *f)
{
    uint32_t count = 0;

    for (int32_t i = 0; i < f->body.topics_count; i++) {
        count += (uint32_t)f->body.topics[i].partitions_count;
    }
    return count;
}

/* Finds, makes or closes the session, as id and epoch of the request say. The
 * session of another principal counts as absent. */
static enum err fetch_find_session(struct fetch *f)
{
    struct fetch_session_cache *cache = &f->sessions->cache;
    struct str owner = api_principal(f->r)->name;

    if (fetch_session_is_foreign(cache, f->body.session_id, owner)) {
        f->body.session_id = 0;
    }
    if (f->body.session_epoch != 0 && f->body.session_epoch != -1) {
        f->incremental = true;
        return fetch_session_continue(
            cache, f->body.session_id, f->body.session_epoch, fetch_is_by_id(f),
            env_now_ms(f->sessions->env), &f->session);
    }
    fetch_session_close(cache, f->body.session_id);
    if (f->body.session_epoch == 0 && f->body.topics_count > 0) {
        f->session = fetch_sessions_create(f->sessions, fetch_count(f),
                                           fetch_is_by_id(f));
    }
    if (f->session != NULL) {
        fetch_session_set_owner(f->session, owner);
    }
    return ERR_NONE;
}

static void fetch_add_item(struct fetch *f,
                           struct fetch_session_partition *wish)
{
    struct fetch_item *item = &f->items[f->item_count++];

    item->fetch = f;
    item->wish = wish;
    list_init(&item->waiter.node);
}

/* The items of a request without a session lie in its arena. */
static void fetch_add_items(struct fetch *f)
{
    f->items = arena_array(f->r->arena, fetch_count(f), sizeof(*f->items));
    for (int32_t i = 0; i < f->body.topics_count; i++) {
        const struct fetch_request_topic *topic = &f->body.topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct fetch_session_wish wish =
                fetch_wish(f, topic, &topic->partitions[j]);
            struct fetch_session_partition *partition =
                ARENA_NEW(f->r->arena, struct fetch_session_partition);

            *partition = (struct fetch_session_partition){
                .topic_id = wish.topic_id,
                .topic = wish.topic,
                .partition = wish.partition,
                .current_leader_epoch = wish.current_leader_epoch,
                .last_fetched_epoch = wish.last_fetched_epoch,
                .max_bytes = wish.max_bytes,
                .fetch_offset = wish.fetch_offset};
            fetch_add_item(f, partition);
        }
    }
}

static enum flow_verdict fetch_begin(struct flow *flow)
{
    struct fetch *f = api_own(flow);

    f->deadline_ms = env_now_ms(fetch_env(f)) +
                     MIN(MAX(f->body.max_wait_ms, 0), FETCH_WAIT_MS_MAX);
    f->is_by_worker = lookup_is_by_worker(f->r);
    f->quota = client_quota_find(f->r, QUOTA_CONSUME);
    if (f->quota.rate > 0) { /* a larger answer would never fit */
        f->body.max_bytes =
            (int32_t)MIN(f->body.max_bytes, quota_burst_bytes(f->quota));
    }
    if (f->body.rack_id.len > 0) {
        fetch_nearest_begin(f);
    }
    f->err = fetch_find_session(f);
    if (f->err == ERR_NONE && f->session == NULL) {
        fetch_add_items(f);
        return FLOW_NEXT;
    }
    if (f->err == ERR_NONE) {
        f->err = fetch_update_session(f);
    }
    if (f->err != ERR_NONE) {
        return FLOW_NEXT;
    }
    f->items = arena_array(f->r->arena, f->session->count, sizeof(*f->items));
    list_each(node, &f->session->partitions)
    {
        fetch_add_item(
            f, container_of(node, struct fetch_session_partition, node));
    }
    return FLOW_NEXT;
}

static bool fetch_is_same_topic(const struct fetch_session_partition *a,
                                const struct fetch_session_partition *b)
{
    return uuid_eq(a->topic_id, b->topic_id) && str_eq(a->topic, b->topic);
}

void fetch_authorize(struct fetch *f)
{
    const struct auth *auth = authorize_auth(f->r);
    int64_t version = auth->mode > AUTH_MODE_OFF ? auth->version : 0;

    if (version == f->auth_version) {
        return;
    }
    f->auth_version = version;
    for (uint32_t i = 0; i < f->item_count; i++) {
        struct fetch_item *item = &f->items[i];
        struct lookup_topic named = fetch_topic(item);

        item->denied = i > 0 && fetch_is_same_topic(item[-1].wish, item->wish)
                           ? item[-1].denied
                           : authorize_topic(f->r, &named, NULL);
    }
}

/* Whether the client's log is a prefix of ours (KIP-320, followers and clients
 * that say which epoch they read last). */
static void fetch_check_diverging(struct fetch_item *item)
{
    const struct fetch_session_partition *wish = item->wish;
    int32_t epoch;
    int64_t end;
    bool diverges;

    item->diverging_epoch = -1;
    if (wish->last_fetched_epoch < 0) {
        return;
    }
    log_epoch_end(replica_log(item->replica), wish->last_fetched_epoch, &epoch,
                  &end);
    diverges = epoch < wish->last_fetched_epoch || end < wish->fetch_offset;
    if (epoch == -1 || (diverges && item->preferred >= 0)) {
        item->err = ERR_OFFSET_OUT_OF_RANGE; /* a follower names the leader */
    } else if (diverges) {
        item->diverging_epoch = epoch;
        item->diverging_end = end;
    }
}

/* Whether the client may read here now. The high watermark of a new
 * leader may be lower than one that clients have seen, so they wait until it
 * has caught up. With too few in-sync replicas it cannot: then they read on. */
static enum err fetch_check_leader(struct fetch_item *item,
                                   const struct lookup_partition *found)
{
    const struct fetch_request *body = &item->fetch->body;
    enum err err = lookup_check_epoch(
        found->replica, MAX(item->wish->current_leader_epoch, -1));

    if (body->replica_id >= 0 || body->replica_state.replica_id >= 0 ||
        item->fetch->must_refresh) {
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    item->is_unsettled =
        err == ERR_NONE && item->preferred < 0 &&
        !replica_is_settled(found->replica) &&
        found->partition->isr_count >= found->partition->min_insync;
    return item->is_unsettled ? ERR_NOT_LEADER_OR_FOLLOWER : err;
}

void fetch_note_ends(struct fetch_item *item)
{
    /* In this order, the first is not above the second. */
    item->stable_offset = replica_last_stable_offset(item->replica);
    if (!item->is_paused) { /* a barrier looks like an open transaction */
        item->stable_offset = MIN(item->stable_offset, item->limit);
    }
    item->high_watermark = item->hides_uncommitted
                               ? item->stable_offset
                               : replica_high_watermark(item->replica);
}

static int64_t fetch_next_offset(const struct fetch_item *item)
{
    return item->scan == NULL ? item->wish->fetch_offset
                              : fetch_view_next_offset(item);
}

/* The stored bytes that the item has yet to read, at most limit. A partition
 * counts as empty until its block has come from the store. */
static uint64_t fetch_count_bytes(struct fetch_item *item, struct log *log,
                                  uint64_t limit)
{
    int64_t offset = fetch_next_offset(item);

    if (offset >= item->limit) {
        return 0;
    }
    if (log_reads_store(log, offset)) {
        item->reads_store = true;
        item->awaits_store = log_is_loading(log, offset);
        return item->awaits_store ? 0 : limit;
    }
    limit = MIN(limit, (uint64_t)MAX(item->wish->max_bytes, 1));
    return fetch_is_stable(item) ? log_stable_bytes(log, offset, limit)
                                 : log_readable_bytes(log, offset, limit);
}

uint64_t fetch_look(struct fetch_item *item, uint64_t limit)
{
    struct fetch *f = item->fetch;
    const struct fetch_session_partition *wish = item->wish;
    struct lookup_topic named = fetch_topic(item);
    struct lookup_partition found = {0};
    const struct order_barrier *barrier;
    struct log *log;

    item->high_watermark = -1;
    item->stable_offset = -1;
    item->log_start = -1;
    item->diverging_epoch = -1;
    item->is_unsettled = false;
    item->reads_store = false;
    item->awaits_store = false;
    item->preferred = -1;
    item->err = item->denied != ERR_NONE
                    ? item->denied
                    : lookup_partition(f->r, &named, wish->partition, &found);
    if (f->near != NULL && item->err == ERR_NOT_LEADER_OR_FOLLOWER) {
        fetch_nearest_follow(item, &found);
    }
    if (item->err == ERR_NONE && found.view == NULL) {
        item->err = narrow_check_reader(f->r, found.topic, NULL);
    }
    if (item->err != ERR_NONE) {
        return 0;
    }
    item->replica = found.replica;
    item->is_view = found.view != NULL;
    barrier = lookup_barrier(f->r, found.topic);
    item->limit = barrier_limit(barrier, wish->partition);
    item->is_paused = barrier_pauses(barrier);
    item->hides_uncommitted =
        lookup_is_committed_only(f->r, found.topic) && !fetch_is_committed(f);
    item->topic_id = item->is_view ? found.view->id : found.topic->id;
    item->err = fetch_check_leader(item, &found);
    log = replica_log(found.replica);
    if (item->err == ERR_NONE &&
        wish->fetch_offset < replica_start_offset(found.replica)) {
        item->err = ERR_OFFSET_OUT_OF_RANGE;
    }
    if (item->err == ERR_NONE) {
        fetch_check_diverging(item);
    }
    /* A client that said its epoch was told above where its log diverges. */
    if (item->err == ERR_NONE && item->diverging_epoch == -1 &&
        wish->fetch_offset > log_end_offset(log)) {
        item->err = ERR_OFFSET_OUT_OF_RANGE;
    }
    if (item->err != ERR_NONE) {
        return 0;
    }
    if (f->is_by_worker) {
        item->holdup = replica_holdup(found.replica, found.topic);
    }
    fetch_note_ends(item);
    /* A mirror deletes the records below this offset, so it must not include
     * oldest segments that are missing by accident. */
    item->log_start = lookup_is_by_mirror(f->r)
                          ? log_start_offset(log)
                          : replica_start_offset(found.replica);
    if (item->diverging_epoch != -1) {
        return 0;
    }
    if (f->near != NULL) {
        fetch_nearest_lead(item, found.partition);
    }
    return item->err ? 0 : fetch_count_bytes(item, log, limit);
}

uint32_t fetch_limit(const struct fetch *f, int32_t bytes)
{
    int32_t most = MIN(MAX(f->body.max_bytes, 0), FETCH_BYTES_MAX);

    return (uint32_t)MIN(MAX(bytes, 0), most);
}

/* Whether the answer can be given now: enough bytes, or something to report. */
static bool fetch_is_enough(struct fetch *f)
{
    uint64_t wanted = fetch_limit(f, f->body.min_bytes);
    uint64_t bytes = 0;
    bool news = false;

    for (uint32_t i = 0; i < f->item_count; i++) {
        struct fetch_item *item = &f->items[i];

        bytes += fetch_look(item, MAX(wanted, 1));
        news = news || (item->err != ERR_NONE && !item->is_unsettled) ||
               item->diverging_epoch != -1;
    }
    return news || bytes >= wanted;
}

/* Nobody wakes this request any more. */
static void fetch_unregister(struct fetch *f)
{
    if (!f->registered) {
        return;
    }
    f->registered = false;
    env_timer_stop(fetch_env(f), &f->timer);
    for (uint32_t i = 0; i < f->item_count; i++) {
        replica_wait_cancel(&f->items[i].waiter);
    }
}

static void fetch_wake(struct replica_waiter *waiter)
{
    struct fetch *f = container_of(waiter, struct fetch_item, waiter)->fetch;

    if (f->registered) {
        fetch_unregister(f);
        flow_resume(&f->r->flow, ERR_NONE);
    }
}

static void fetch_time_over(struct env_timer *timer)
{
    struct fetch *f = container_of(timer, struct fetch, timer);

    fetch_unregister(f);
    flow_resume(&f->r->flow, ERR_NONE);
}

static void fetch_wait_cancel(struct flow *flow)
{
    fetch_unregister(api_own(flow));
}

/* False: the partition has news already. */
static bool fetch_watch(struct fetch_item *item)
{
    struct replica_waiter *waiter = &item->waiter;

    waiter->wake = fetch_wake;
    if (item->is_unsettled) {
        return replica_wait_settled(item->replica, waiter);
    }
    if (item->awaits_store) { /* in this order, no arrival is missed */
        return replica_wait(item->replica, waiter, INT64_MAX) &&
               log_is_loading(replica_log(item->replica),
                              fetch_next_offset(item));
    }
    if (!item->is_paused && item->stable_offset >= item->limit) {
        /* The replica also wakes its waiters when the barrier goes. */
        return replica_wait(item->replica, waiter, INT64_MAX);
    }
    return fetch_is_stable(item)
               ? replica_wait_stable(item->replica, waiter,
                                     item->stable_offset + 1)
               : replica_wait(item->replica, waiter, item->high_watermark + 1);
}

/* Asks every partition to wake this request when it has more to read; false
 * when one has more already. */
static bool fetch_register(struct fetch *f, int64_t wait_ms)
{
    f->registered = true;
    f->timer.fire = fetch_time_over;
    env_timer_set(fetch_env(f), &f->timer, wait_ms);
    for (uint32_t i = 0; i < f->item_count; i++) {
        if (!fetch_watch(&f->items[i])) {
            fetch_unregister(f);
            return false;
        }
    }
    return true;
}

/* How long it may wait. While memory is over its limit one request of a loop
 * runs at a time: one that waits would keep all others from theirs. */
static int64_t fetch_left_ms(const struct fetch *f)
{
    return budget_is_over(f->r->arena->budget)
               ? 0
               : f->deadline_ms - env_now_ms(fetch_env(f));
}

/* As in Kafka, a fetch that would exceed its quota gets an answer without
 * partitions. A session goes on, unless this request was to begin it. */
static void fetch_throttle(struct fetch *f)
{
    uint64_t most = fetch_limit(f, f->body.max_bytes);
    uint64_t bytes = 0;

    if (f->quota.rate == 0 || f->must_refresh) {
        return;
    }
    for (uint32_t i = 0; i < f->item_count && bytes < most; i++) {
        bytes += fetch_look(&f->items[i], most - bytes);
    }
    f->throttle_ms =
        client_quota_fetch(f->r, f->quota, (int64_t)MIN(bytes, most));
    if (f->throttle_ms == 0) {
        return;
    }
    f->item_count = 0;
    if (f->session != NULL && !f->incremental) {
        fetch_session_close(&f->sessions->cache, f->session->id);
        fetch_session_release(&f->sessions->cache, f->session);
        f->session = NULL;
    }
}

/* Whether the client must refresh its metadata, because a group lacks new
 * partitions of one of these topics. True once for each round of growth.h, and
 * only on connections that are older than that round. */
static bool fetch_take_refresh(const struct fetch *f)
{
    const struct growth *growth =
        coordinator_growth(f->r->api->options.coordinator);
    int64_t now_ms = env_now_ms(fetch_env(f));
    int64_t *refreshed_ms = session_refreshed_ms(f->r);
    int64_t since_ms =
        MAX(*refreshed_ms, now_ms - MIN(conn_age_ms(f->r->request->conn),
                                        FETCH_METADATA_AGE_MS));

    if (!growth_is_stale(growth, NULL, since_ms)) {
        return false;
    }
    for (uint32_t i = 0; i < f->item_count; i++) {
        const struct fetch_item *item = &f->items[i];
        struct lookup_topic named = fetch_topic(item);
        const struct topic *topic =
            i > 0 && fetch_is_same_topic(item[-1].wish, item->wish)
                ? NULL
                : lookup_resolve(f->r, lookup_topic(f->r, &named));

        if (topic != NULL && growth_is_stale(growth, &topic->id, since_ms)) {
            *refreshed_ms = now_ms;
            return true;
        }
    }
    return false;
}

/* Waits for the logs to grow. False: there is enough, or the time is over. */
static bool fetch_park(struct fetch *f)
{
    fetch_authorize(f);
    f->must_refresh = f->item_count > 0 &&
                      (handover_take_rejoin(f->r) || fetch_take_refresh(f));
    for (;;) {
        int64_t left_ms = fetch_left_ms(f);

        if (f->item_count == 0 || fetch_is_enough(f) || left_ms <= 0) {
            return false;
        }
        if (fetch_register(f, left_ms)) {
            return true;
        }
    }
}

static enum flow_verdict fetch_wait(struct flow *flow)
{
    struct fetch *f = api_own(flow);

    if (f->err != ERR_NONE) {
        return FLOW_NEXT;
    }
    if (fetch_park(f)) {
        return FLOW_AGAIN;
    }
    fetch_throttle(f);
    return FLOW_NEXT;
}

/* Without views, one round over the partitions is all. */
static enum flow_verdict fetch_collect(struct flow *flow)
{
    struct fetch *f = api_own(flow);
    enum fetch_view_step step;

    do {
        f->is_parked = f->is_parked && fetch_park(f);
        if (f->is_parked || fetch_read(f) == FLOW_AGAIN) {
            return FLOW_AGAIN;
        }
        if (f->views == NULL) {
            return FLOW_NEXT;
        }
        step = fetch_view_decide(f);
        f->next_item = 0;
        f->reads_only_scans = step == FETCH_VIEW_SCAN;
        f->is_parked = step == FETCH_VIEW_WAIT;
    } while (step != FETCH_VIEW_ANSWER);
    fetch_view_finish(f);
    return FLOW_NEXT;
}

/* Whether a session's client has to be told of this partition; remembers what
 * it will know. */
static bool fetch_is_news(struct fetch_item *item)
{
    struct fetch_session_partition *wish = item->wish;
    bool news = item->err != ERR_NONE || item->range.bytes > 0 ||
                item->diverging_epoch != -1 ||
                wish->told_high_watermark != item->high_watermark ||
                wish->told_stable_offset != item->stable_offset ||
                wish->told_log_start != item->log_start;

    wish->told_high_watermark = item->high_watermark;
    wish->told_stable_offset = item->stable_offset;
    wish->told_log_start = item->log_start;
    return news;
}

/* Clients that speak version 5 or less do not know KAFKA_STORAGE_ERROR, and
 * would give up. */
static int16_t fetch_wire_err(const struct fetch *f, enum err err)
{
    int16_t code = err_wire(err);

    return f->r->version <= 5 && code == ERR_KAFKA_STORAGE_ERROR
               ? ERR_NOT_LEADER_OR_FOLLOWER
               : code;
}

/* Tells our own clients why a partition has no records, or has failed. */
static void fetch_note_holdup(const struct fetch *f, struct fetch_item *item)
{
    bool is_held = item->err ? err_wire(item->err) == ERR_KAFKA_STORAGE_ERROR
                             : item->awaits_store && item->range.bytes == 0;

    if (item->reads_store && is_held &&
        (f->is_by_worker || lookup_is_by_mirror(f->r) ||
         lookup_is_by_operator(f->r))) {
        item->holdup.cause = HOLDUP_STORE;
        item->holdup.behind_ms = INT64_MAX;
    } else if (item->has_halted && item->range.bytes == 0 && !f->is_by_worker &&
               lookup_is_by_operator(f->r)) {
        item->holdup.cause = HOLDUP_FAILURE;
    }
}

static void fetch_answer_item(const struct fetch *f, struct fetch_item *item,
                              struct fetch_response_partition *out)
{
    fetch_note_holdup(f, item);
    fetch_response_partition_init(out);
    out->partition_index = item->wish->partition;
    out->error_code = fetch_wire_err(f, item->err);
    out->high_watermark = item->high_watermark;
    out->last_stable_offset = item->stable_offset;
    out->log_start_offset = item->log_start;
    out->holdup = (int8_t)item->holdup.cause;
    out->behind_ms = item->holdup.behind_ms;
    out->retried_from = item->holdup.retried_from;
    out->retried_end = item->holdup.retried_end;
    out->is_masked = item->is_masked;
    out->is_rendered = item->rendered != NULL && lookup_is_by_mirror(f->r);
    out->aborted_transactions_count = fetch_is_committed(f) ? 0 : -1;
    if (item->listed_count > 0 && item->range.bytes > 0) {
        out->aborted_transactions = item->listed;
        out->aborted_transactions_count = item->listed_count;
    }
    if (item->diverging_epoch != -1) {
        out->diverging_epoch.epoch = item->diverging_epoch;
        out->diverging_epoch.end_offset = item->diverging_end;
    }
    if (item->preferred >= 0) {
        fetch_nearest_answer(item, out);
    }
    out->records = (struct wire_records){.ptr = (const uint8_t *)""};
    if (item->rendered != NULL) {
        out->records.ptr = (const uint8_t *)item->rendered;
        out->records.bytes = (int32_t)item->range.bytes;
    } else if (item->range.bytes > 0) {
        out->records = (struct wire_records){
            .bytes = (int32_t)item->range.bytes, .splice = &item->range};
    }
}

/* Groups neighbours of one topic, in the order in which they were served. */
static void fetch_answer_items(struct fetch *f, struct fetch_response *response)
{
    struct fetch_response_partition *partitions =
        arena_array(f->r->arena, f->item_count, sizeof(*partitions));
    struct fetch_response_topic *topic = NULL;
    const struct fetch_session_partition *last = NULL;
    uint32_t count = 0;

    if (lookup_is_by_mirror(f->r)) {
        response->schema_revision = registry_revision(
            controller_image(f->r->api->options.controller)->registry);
    }
    response->responses =
        arena_array(f->r->arena, f->item_count, sizeof(*response->responses));
    for (uint32_t i = 0; i < f->item_count; i++) {
        struct fetch_item *item = &f->items[i];

        if (!fetch_is_news(item) && f->incremental) {
            continue;
        }
        if (last == NULL || !fetch_is_same_topic(last, item->wish)) {
            topic = &response->responses[response->responses_count++];
            topic->topic = item->wish->topic;
            topic->topic_id = item->wish->topic_id;
            topic->partitions = &partitions[count];
        }
        last = item->wish;
        fetch_answer_item(f, item, &partitions[count++]);
        topic->partitions_count++;
    }
}

/* Partitions that had their turn go to the end of the session's list. */
static void fetch_release_session(struct fetch *f)
{
    if (f->session == NULL) {
        return;
    }
    for (uint32_t i = 0; i < f->item_count; i++) {
        if (f->items[i].range.bytes > 0 || f->items[i].has_halted) {
            fetch_session_served(f->session, f->items[i].wish);
        }
    }
    fetch_session_release(&f->sessions->cache, f->session);
    f->session = NULL;
}

/* Rendered batches are copied into the answer: it should not have to grow. */
static size_t fetch_guess_bytes(const struct fetch *f,
                                const struct fetch_response *response)
{
    size_t topics = (size_t)response->responses_count;

    return !f->has_waited ? 64 + 64 * topics
                          : 512 * (topics + 1) + 64 * (size_t)f->item_count +
                                arena_used_bytes(&f->rendered);
}

static enum flow_verdict fetch_respond(struct flow *flow)
{
    struct fetch *f = api_own(flow);
    struct fetch_response response;

    if (flow->err != ERR_NONE) {
        fetch_release_session(f);
        arena_reset(&f->rendered);
        api_close(f->r);
        return FLOW_NEXT;
    }
    if (f->quota.rate > 0 && f->read_bytes > 0) {
        client_quota_fetched(f->r, f->quota, f->read_bytes);
    }
    fetch_response_init(&response);
    response.throttle_time_ms = f->throttle_ms;
    response.error_code = err_wire(f->err);
    if (f->err == ERR_NONE) {
        fetch_answer_items(f, &response);
        hints_add_to_fetch(f->r, &response);
        if (f->session != NULL && f->session->count > 0) {
            response.session_id = f->session->id;
        }
    }
    fetch_response_encode(
        api_answer_begin(f->r, fetch_guess_bytes(f, &response)), f->r->version,
        &response);
    fetch_release_session(f);
    arena_reset(&f->rendered);
    api_answer_end(f->r);
    return FLOW_NEXT;
}

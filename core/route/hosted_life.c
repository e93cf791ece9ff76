/* hosted_life.c - how a lane begins and ends.
 *
 * Beginning, with the first batch of a leader epoch:
 * 1. The lane becomes the guest of the replica, which then refuses batches of
 *    clients that do not come through the lane.
 * 2. It waits until its log and its journal are committed. Otherwise it could
 *    act on entries that the next leader does not have.
 *    It also waits until followers have cut both to this leader's. Otherwise a
 *    whole batch could return with the next leader after its retry was split.
 * 3. It learns both and the open gates, and takes the batches that have waited.
 *
 * It ends when the replica closes or its leader epoch does. All clients get an
 * answer; work in flight comes back to a released job, and the last job frees
 * the lane.
 *
 * A write with an unknown outcome makes the lane forget its state and begin
 * again at step 2, as a new leader would. */
#include "route/hosted_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"

enum {
    HOSTED_RETRY_MS_MAX = 100,
    HOSTED_WARN_MS = 10000, /* batches wait so long before the log says why */
};

void hosted_free_maybe(struct hosted *hosted)
{
    if (hosted->state != HOSTED_CLOSED || hosted->is_running ||
        hosted->jobs_count > 0) {
        return;
    }
    lane_effects_fini(&hosted->effects);
    mem_free(hosted->topic);
    mem_free(hosted);
}

/* Answers all clients with err and drops the state. The lane is new again. */
static void hosted_unload(struct hosted *hosted, enum err err)
{
    must(!hosted->is_running && list_is_empty(&hosted->results));
    /* First, as homes_close() also ends the wait of a lingering receipt. */
    if (hosted->journal != NULL) {
        journal_close(hosted->journal);
        hosted->journal = NULL;
    }
    if (hosted->lane != NULL) {
        lane_abandon(hosted->lane, err, &hosted->effects);
        hosted_perform_all(hosted);
        hosted_abandon_probes(hosted);
        homes_close(hosted->homes);
        lane_close(hosted->lane);
        hosted->lane = NULL;
    }
    hosted->state = HOSTED_NEW;
    hosted->log_end = INT64_MAX;
    hosted->entry_next = 0;
    hosted->entry_last = 0;
    hosted_refuse_waiting(hosted, err);
}

void hosted_break(struct hosted *hosted)
{
    hosted->state = HOSTED_BROKEN;
    env_timer_set(hosted->env, &hosted->retry, 0);
}

void hosted_retry_later(struct hosted *hosted, const char *reason)
{
    int64_t delay_ms =
        MIN(1 + hosted->waited_ms / 2, (int64_t)HOSTED_RETRY_MS_MAX);

    if (hosted->is_retrying) {
        return;
    }
    if (hosted->waited_ms < HOSTED_WARN_MS &&
        hosted->waited_ms + delay_ms >= HOSTED_WARN_MS) {
        trace(TRACE_WARN, "%s-%d takes no records yet: %s", hosted->topic,
              (int)hosted->own.partition, reason);
    }
    hosted->waited_ms += delay_ms;
    hosted->is_retrying = true;
    env_timer_set(hosted->env, &hosted->retry, delay_ms);
}

static void hosted_retry(struct env_timer *timer)
{
    struct hosted *hosted = container_of(timer, struct hosted, retry);

    hosted->is_retrying = false;
    if (hosted->state == HOSTED_BROKEN) {
        replica_set_full(hosted->replica, false);
        hosted_unload(hosted, ERR_NOT_LEADER_OR_FOLLOWER);
    }
    hosted_load_maybe(hosted);
    hosted_run(hosted);
}

/* The journal could not be read: clients try again, and so does the lane. */
static void hosted_fail(struct hosted *hosted, const struct why *why)
{
    if (!hosted->told_failure) {
        hosted->told_failure = true;
        trace(TRACE_ERROR,
              "%s-%d takes no records: the journal of its partitioner cannot "
              "be read: %s; tidemark log check tells more",
              hosted->topic, (int)hosted->own.partition, why->text);
    }
    hosted_refuse_waiting(hosted, ERR_KAFKA_STORAGE_ERROR);
}

static int64_t hosted_open_serial(const void *replica, int64_t producer_id)
{
    return gate_open_serial(replica, producer_id);
}

/* Builds the lane's state from the journal's entries and from its own log. */
static enum err hosted_seed(struct hosted *hosted, const struct str *entries,
                            size_t count, struct why *why)
{
    const struct producer_state *producers = replica_producers(hosted->replica);
    const struct producer_entry *producer = NULL;
    struct lane_options options = LANE_OPTIONS;
    struct lane *lane;

    options.partition = hosted->own.partition;
    options.saves_runs =
        route_image(hosted->route)->feature_level >= STATE_SCHEMA_OF_FEATURES;
    lane = lane_open(&options);
    lane_seed_gates(lane,
                    &(struct lane_gates){.open_serial = hosted_open_serial,
                                         .arg = hosted->replica});
    for (size_t i = 0; i < count; i++) {
        enum err err = lane_seed_journal(lane, entries[i], why);

        if (err) {
            lane_close(lane);
            return err;
        }
    }
    while ((producer = producer_state_next(producers, producer)) != NULL) {
        lane_seed_log(lane, producer);
    }
    lane_seeded(lane, env_wall_ms(hosted->env));
    hosted->lane = lane;
    return ERR_NONE;
}

static void hosted_was_read(void *arg, const struct str *entries, size_t count,
                            enum err err, const struct why *why)
{
    struct hosted *hosted = arg;
    struct why reason = *why;

    hosted->state = HOSTED_NEW;
    if (err == ERR_BUSY) {
        hosted_retry_later(hosted, why->text);
        return;
    }
    if (err || hosted_seed(hosted, entries, count, &reason)) {
        hosted_fail(hosted, &reason);
        return;
    }
    hosted->homes =
        homes_open(&(struct homes_options){.route = hosted->route,
                                           .env = hosted->env,
                                           .lane = hosted->own,
                                           .ready = hosted_home_ready,
                                           .arg = hosted});
    hosted->state = HOSTED_OPEN;
    hosted->told_failure = false;
    hosted_run(hosted);
}

/* Whether all that the log held when the lane began is on disk and committed.
 * Parts of other lanes keep arriving, and need not be. */
static bool hosted_sync_log(struct hosted *hosted)
{
    struct log *log = replica_log(hosted->replica);

    hosted->log_end = MIN(hosted->log_end, log_next_offset(log));
    if (log_flushed_end(log) < hosted->log_end) {
        log_flush(log);
        return false;
    }
    return replica_high_watermark(hosted->replica) >= hosted->log_end;
}

/* Whether the followers have cut both log and journal to this leader's. */
static bool hosted_reconcile(struct hosted *hosted)
{
    const struct delivery_target *own = &hosted->own;
    struct replica *journal = replicas_find(route_replicas(hosted->route),
                                            hosted->lanes_id, own->partition);
    bool has_log = replica_reconcile(hosted->replica, own->leader_epoch);
    bool has_journal =
        journal != NULL && replica_reconcile(journal, own->leader_epoch);

    if (!has_log && !replica_has_enough(hosted->replica)) {
        hosted_refuse_waiting(hosted, ERR_NOT_ENOUGH_REPLICAS);
    } else if (journal == NULL) {
        hosted_retry_later(hosted,
                           "the journal of its partitioner is not open; "
                           "tidemark log check tells whether it is damaged");
    } else if (!has_log || !has_journal) {
        hosted_retry_later(hosted, "an in-sync replica has not answered");
    }
    return has_log && has_journal;
}

void hosted_load_maybe(struct hosted *hosted)
{
    struct journal_options options = {.route = hosted->route,
                                      .env = hosted->env,
                                      .at = hosted->own,
                                      .wrote = hosted_journal_wrote,
                                      .was_read = hosted_was_read,
                                      .arg = hosted};

    if (hosted->state != HOSTED_NEW || list_is_empty(&hosted->waiting)) {
        return;
    }
    if (!hosted_reconcile(hosted)) {
        return;
    }
    if (!hosted_sync_log(hosted)) {
        hosted_retry_later(hosted,
                           "its log waits for the disk or for replicas");
        return;
    }
    if (hosted->journal == NULL) {
        options.at.topic_id = hosted->lanes_id;
        hosted->journal = journal_open(&options);
    }
    hosted->state = HOSTED_LOADING;
    journal_read(hosted->journal);
}

static void hosted_closing(struct replica_guest *guest, enum err err)
{
    struct hosted *hosted = container_of(guest, struct hosted, guest);

    hosted_unload(hosted, err);
    env_timer_stop(hosted->env, &hosted->tick);
    env_timer_stop(hosted->env, &hosted->retry);
    hosted->state = HOSTED_CLOSED;
    hosted_free_maybe(hosted);
}

struct hosted *hosted_get(struct route_append *append)
{
    struct replica_guest *guest = replica_guest(append->replica);
    struct hosted *hosted;

    if (guest != NULL) {
        return container_of(guest, struct hosted, guest);
    }
    hosted = MEM_NEW(struct hosted);
    hosted->guest.closing = hosted_closing;
    hosted->guest.gate_closed = hosted_gate_closed;
    hosted->route = append->route;
    hosted->replica = append->replica;
    hosted->env = loop_env(loop_current());
    hosted->own = (struct delivery_target){
        .topic_id = append->topic->id,
        .partition = append->partition,
        .leader = route_node_id(append->route),
        .leader_epoch = replica_leader_epoch(append->replica)};
    hosted->lanes_id = append->topic->lanes_id;
    hosted->incarnation = append->topic->incarnation;
    hosted->topic = str_dup(append->topic->name);
    hosted->log_end = INT64_MAX;
    hosted->tick.fire = hosted_tick;
    hosted->retry.fire = hosted_retry;
    list_init(&hosted->results);
    list_init(&hosted->forget.node);
    list_init(&hosted->jobs);
    list_init(&hosted->probes);
    list_init(&hosted->waiting);
    replica_take_guest(append->replica, &hosted->guest);
    return hosted;
}

/* lane_host_life.c - how a lane begins and ends.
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
#include "plugin/route/lane_host_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"

enum {
    LANE_HOST_RETRY_MS_MAX = 100,
    LANE_HOST_WARN_MS =
        10000, /* batches wait so long before the log says why */
};

void lane_host_free_maybe(struct lane_host *host)
{
    if (host->state != LANE_HOST_CLOSED || host->is_running ||
        host->jobs_count > 0) {
        return;
    }
    lane_effects_fini(&host->effects);
    mem_free(host->topic);
    mem_free(host);
}

/* Answers all clients with err and drops the state. The lane is new again. */
static void lane_host_unload(struct lane_host *host, enum err err)
{
    must(!host->is_running && list_is_empty(&host->results));
    /* First, as homes_close() also ends the wait of a lingering receipt. */
    if (host->journal != NULL) {
        journal_close(host->journal);
        host->journal = NULL;
    }
    if (host->lane != NULL) {
        lane_abandon(host->lane, err, &host->effects);
        lane_host_perform_all(host);
        lane_host_abandon_probes(host);
        homes_close(host->homes);
        lane_close(host->lane);
        host->lane = NULL;
    }
    host->state = LANE_HOST_NEW;
    host->log_end = INT64_MAX;
    host->entry_next = 0;
    host->entry_last = 0;
    lane_host_refuse_waiting(host, err);
}

void lane_host_break(struct lane_host *host)
{
    host->state = LANE_HOST_BROKEN;
    env_timer_set(host->env, &host->retry, 0);
}

void lane_host_retry_later(struct lane_host *host, const char *reason)
{
    int64_t delay_ms =
        MIN(1 + host->waited_ms / 2, (int64_t)LANE_HOST_RETRY_MS_MAX);

    if (host->is_retrying) {
        return;
    }
    if (host->waited_ms < LANE_HOST_WARN_MS &&
        host->waited_ms + delay_ms >= LANE_HOST_WARN_MS) {
        trace(TRACE_WARN, "%s-%d takes no records yet: %s", host->topic,
              (int)host->own.partition, reason);
    }
    host->waited_ms += delay_ms;
    host->is_retrying = true;
    env_timer_set(host->env, &host->retry, delay_ms);
}

static void lane_host_retry(struct env_timer *timer)
{
    struct lane_host *host = container_of(timer, struct lane_host, retry);

    host->is_retrying = false;
    if (host->state == LANE_HOST_BROKEN) {
        replica_set_full(host->replica, false);
        lane_host_unload(host, ERR_NOT_LEADER_OR_FOLLOWER);
    }
    lane_host_load_maybe(host);
    lane_host_run(host);
}

/* The journal could not be read: clients try again, and so does the lane. */
static void lane_host_fail(struct lane_host *host, const struct why *why)
{
    if (!host->told_failure) {
        host->told_failure = true;
        trace(TRACE_ERROR,
              "%s-%d takes no records: the journal of its partitioner cannot "
              "be read: %s; tidemark log check tells more",
              host->topic, (int)host->own.partition, why->text);
    }
    lane_host_refuse_waiting(host, ERR_KAFKA_STORAGE_ERROR);
}

static int64_t lane_host_open_serial(const void *replica, int64_t producer_id)
{
    return gate_open_serial(replica, producer_id);
}

static bool lane_host_takes_writes(const void *arg, struct receipt_home home)
{
    const struct lane_host *host = arg;

    return homes_takes_writes(host->homes, home);
}

/* Builds the lane's state from the journal's entries and from its own log. */
static enum err lane_host_seed(struct lane_host *host,
                               const struct str *entries, size_t count,
                               struct why *why)
{
    const struct producer_state *producers = replica_producers(host->replica);
    const struct producer_entry *producer = NULL;
    struct lane_options options = LANE_OPTIONS;
    struct lane *lane;

    options.partition = host->own.partition;
    options.memory = route_producer_memory(host->route);
    options.homes = (struct lane_homes){lane_host_takes_writes, host};
    options.saves_runs =
        route_image(host->route)->feature_level >= STATE_SCHEMA_OF_FEATURES;
    lane = lane_open(&options);
    lane_seed_gates(lane,
                    &(struct lane_gates){.open_serial = lane_host_open_serial,
                                         .arg = host->replica});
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
    lane_seeded(lane, env_expiry_now(host->env));
    host->lane = lane;
    return ERR_NONE;
}

static void lane_host_was_read(void *arg, const struct str *entries,
                               size_t count, enum err err,
                               const struct why *why)
{
    struct lane_host *host = arg;
    struct why reason = *why;

    host->state = LANE_HOST_NEW;
    if (err == ERR_BUSY) {
        lane_host_retry_later(host, why->text);
        return;
    }
    if (err || lane_host_seed(host, entries, count, &reason)) {
        lane_host_fail(host, &reason);
        return;
    }
    host->homes =
        homes_open(&(struct homes_options){.route = host->route,
                                           .env = host->env,
                                           .lane = host->own,
                                           .ready = lane_host_home_ready,
                                           .arg = host});
    host->state = LANE_HOST_OPEN;
    host->told_failure = false;
    lane_host_run(host);
}

/* Whether all that the log held when the lane began is on disk and committed.
 * Parts of other lanes keep arriving, and need not be. */
static bool lane_host_sync_log(struct lane_host *host)
{
    struct log *log = replica_log(host->replica);

    host->log_end = MIN(host->log_end, log_next_offset(log));
    if (log_flushed_end(log) < host->log_end) {
        log_flush(log);
        return false;
    }
    return replica_high_watermark(host->replica) >= host->log_end;
}

/* Whether the followers have cut both log and journal to this leader's. */
static bool lane_host_reconcile(struct lane_host *host)
{
    const struct delivery_target *own = &host->own;
    struct replica *journal = replicas_find(route_replicas(host->route),
                                            host->lanes_id, own->partition);
    bool has_log = replica_reconcile(host->replica, own->leader_epoch);
    bool has_journal =
        journal != NULL && replica_reconcile(journal, own->leader_epoch);

    if (!has_log && !replica_has_enough(host->replica)) {
        lane_host_refuse_waiting(host, ERR_NOT_ENOUGH_REPLICAS);
    } else if (journal == NULL) {
        lane_host_retry_later(host,
                              "the journal of its partitioner is not open; "
                              "tidemark log check tells whether it is damaged");
    } else if (!has_log || !has_journal) {
        lane_host_retry_later(host, "an in-sync replica has not answered");
    }
    return has_log && has_journal;
}

void lane_host_load(struct lane_host *host)
{
    struct journal_options options = {.route = host->route,
                                      .env = host->env,
                                      .at = host->own,
                                      .wrote = lane_host_journal_wrote,
                                      .was_read = lane_host_was_read,
                                      .arg = host};

    if (host->state != LANE_HOST_NEW || !lane_host_reconcile(host)) {
        return;
    }
    if (!lane_host_sync_log(host)) {
        lane_host_retry_later(host,
                              "its log waits for the disk or for replicas");
        return;
    }
    if (host->journal == NULL) {
        options.at.topic_id = host->lanes_id;
        host->journal = journal_open(&options);
    }
    host->state = LANE_HOST_LOADING;
    journal_read(host->journal);
}

void lane_host_load_maybe(struct lane_host *host)
{
    if (!list_is_empty(&host->waiting)) {
        lane_host_load(host);
    }
}

static void lane_host_closing(struct replica_guest *guest, enum err err)
{
    struct lane_host *host = container_of(guest, struct lane_host, guest);

    lane_host_unload(host, err);
    env_timer_stop(host->env, &host->tick);
    env_timer_stop(host->env, &host->retry);
    host->state = LANE_HOST_CLOSED;
    lane_host_free_maybe(host);
}

struct lane_host *lane_host_get(struct route *route, struct replica *replica,
                                const struct topic *topic, int32_t partition)
{
    struct replica_guest *guest = replica_guest(replica);
    struct lane_host *host;

    if (guest != NULL) {
        return container_of(guest, struct lane_host, guest);
    }
    host = MEM_NEW(struct lane_host);
    host->guest.closing = lane_host_closing;
    host->guest.gate_closed = lane_host_gate_closed;
    host->route = route;
    host->replica = replica;
    host->env = loop_env(loop_current());
    host->own =
        (struct delivery_target){.topic_id = topic->id,
                                 .partition = partition,
                                 .leader = route_node_id(route),
                                 .leader_epoch = replica_leader_epoch(replica)};
    host->lanes_id = topic->lanes_id;
    host->incarnation = topic->incarnation;
    host->topic = str_dup(topic->name);
    host->log_end = INT64_MAX;
    host->tick.fire = lane_host_tick;
    host->retry.fire = lane_host_retry;
    list_init(&host->results);
    list_init(&host->forget.node);
    list_init(&host->jobs);
    list_init(&host->probes);
    list_init(&host->waiting);
    replica_take_guest(replica, &host->guest);
    return host;
}

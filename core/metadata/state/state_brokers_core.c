/* state_brokers_core.c - applies the commands for brokers, and the elections
 * that follow from them. */
#include "metadata/state/state_checkpoints_core.h"
#include "metadata/state/draft_core.h"
#include "metadata/model/defaults_core.h"

#include <stdlib.h>

static void state_broker_rows(const struct broker *broker, struct rows *rows)
{
    rows_add(rows, ROW_BROKER_PUT);
    rows_i64(rows, broker->id);
    rows_text(rows, broker->rack);
    rows_uuid(rows, broker->incarnation);
    rows_i64(rows, broker->epoch);
    rows_i64(rows, broker->registered_at_ms);
    rows_add(rows, ROW_LISTENERS_DELETE);
    rows_i64(rows, broker->id);
    for (int32_t i = 0; i < broker->listeners_count; i++) {
        rows_add(rows, ROW_LISTENER_PUT);
        rows_i64(rows, broker->id);
        rows_i64(rows, i);
        rows_text(rows, broker->listeners[i].name);
        rows_text(rows, broker->listeners[i].host);
        rows_i64(rows, broker->listeners[i].port);
    }
}

static void state_put_broker(struct state_step *step,
                             const struct broker *broker)
{
    struct brokers *before = step->state->brokers;

    state_broker_rows(broker, step->rows);
    if (step->state->schema_version >= STATE_SCHEMA_OF_REPLICATION) {
        rows_add(step->rows, ROW_BROKER_STATE);
        rows_text(step->rows, str_of(broker_state_name(broker->state)));
        rows_i64(step->rows, broker->is_leaving);
        rows_i64(step->rows, broker->disk_id);
        rows_i64(step->rows, broker->min_insync);
        rows_i64(step->rows, broker->is_async);
        rows_i64(step->rows, broker->id);
    }
    if (broker->fault != BROKER_FAULT_NONE) {
        rows_add(step->rows, ROW_BROKER_FAULT);
        rows_text(step->rows, str_of(broker_fault_name(broker->fault)));
        rows_i64(step->rows, broker->id);
    }
    step->state->brokers = brokers_with(before, broker);
    brokers_unref(before);
    step->result->brokers_changed = true;
}

static int state_topic_cmp(const void *a, const void *b)
{
    const struct topic *const *left = a;
    const struct topic *const *right = b;

    return str_cmp((*left)->name, (*right)->name);
}

/* The topics with a replica on the broker, without lanes; sorted, and ended by
 * NULL. broker_id: -1 for any. */
static struct topic **state_topics_on(struct state *state, int32_t broker_id)
{
    struct topic **found =
        arena_array(&state->arena, topics_count(&state->topics) + 1,
                    sizeof(struct topic *));
    struct topic *topic;
    size_t count = 0;
    size_t at = 0;

    while (topics_next(&state->topics, &at, &topic)) {
        if (!topic->is_lanes &&
            (broker_id == -1 || topic_has_replica_on(topic, broker_id))) {
            found[count++] = topic;
        }
    }
    qsort(found, count, sizeof(struct topic *), state_topic_cmp);
    return found;
}

/* How the last run of a broker ended. */
struct state_restart {
    bool lost_disk;
    bool was_clean;
    bool was_async; /* by default */
    int64_t disk_id;
    struct topic_awaited lost; /* for election_lose_disk(), if it has a kind */
    struct map missing; /* by topic id: command_register_broker_missing */
};

static enum election_loss state_loss(const struct state_restart *restart,
                                     const struct topic *topic)
{
    struct topic_settings then = {
        .flush = restart->was_async ? TOPIC_FLUSH_ASYNC : TOPIC_FLUSH_COMMIT};

    if (restart->lost_disk) {
        return ELECTION_LOST_ALL;
    }
    if (restart->was_clean) {
        return ELECTION_LOST_NOTHING;
    }
    topic_override_settings(topic, &then);
    return then.flush == TOPIC_FLUSH_ASYNC ? ELECTION_LOST_TAIL
                                           : ELECTION_LOST_UNFLUSHED;
}

static void state_restart_partitions(struct draft *draft,
                                     const struct topic *topic,
                                     int32_t broker_id,
                                     const struct state_restart *restart)
{
    const struct command_register_broker_missing *missing =
        map_find(&restart->missing, str_sub(&topic->id, sizeof(topic->id)));
    enum election_loss loss = state_loss(restart, topic);
    bool is_in_checkpoints = state_is_in_checkpoints(draft->step->state, topic);
    int32_t next = 0;
    int32_t next_lost = 0;
    int32_t next_copied = 0;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct election e = draft_election(draft, i);
        bool is_missing = missing != NULL && next < missing->indexes_count &&
                          missing->indexes[next] == i;
        bool is_lost = missing != NULL && next_lost < missing->lost_count &&
                       missing->lost[next_lost] == i;
        bool is_copied = missing != NULL &&
                         next_copied < missing->copied_count &&
                         missing->copied[next_copied] == i;

        next_copied += is_copied;
        next += is_missing;
        next_lost += is_lost;
        if (election_return_disk(&e, broker_id, restart->disk_id, !is_lost)) {
            continue;
        }
        if (restart->lost.kind != TOPIC_AWAITS_NOTHING) {
            election_lose_disk(&e, restart->lost);
            continue;
        }
        if (is_copied && !restart->lost_disk) {
            election_lose_disk(
                &e, (struct topic_awaited){.kind = TOPIC_AWAITS_COPIES,
                                           .broker_id = broker_id,
                                           .disk_id = -1});
            continue;
        }
        election_restart(&e, broker_id,
                         is_lost || restart->lost_disk ? ELECTION_LOST_ALL
                         : is_missing                  ? ELECTION_LOST_TAIL
                                                       : loss);
        /* The only copy may have been replaced by an older one. In a new epoch,
         * a pipeline can tell new records from those that it knew. */
        if (is_in_checkpoints && e.partition->replicas_count == 1 &&
            e.partition->replicas[0] == broker_id) {
            election_renew(&e);
        }
    }
}

/* Consumers may read from a follower with a rack. If it is fenced, only a new
 * leader epoch (from level 9 on) brings franz-go back. broker: may be NULL. */
static void state_settle_partitions(struct draft *draft,
                                    const struct topic *topic,
                                    const struct broker *broker)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct election e = draft_election(draft, i);
        const struct topic_partition *p = e.partition;

        if (e.shares_start && broker != NULL && broker->rack.len > 0 &&
            broker->state == BROKER_FENCED && p->leader >= 0 &&
            broker_ids_have(p->replicas, p->replicas_count, broker->id)) {
            election_renew(&e);
        } else {
            election_settle(&e);
        }
    }
}

/* Runs the elections of all topics on the broker. restart: NULL if only its
 * state has changed. */
static void state_reelect(struct state_step *step, int32_t broker_id,
                          const struct state_restart *restart)
{
    const struct broker *broker = brokers_find(step->state->brokers, broker_id);
    struct arena arena = {0};

    for (struct topic **at = state_topics_on(step->state, broker_id);
         *at != NULL; at++) {
        struct draft *draft = draft_new(step, *at, &arena);

        if (restart == NULL) {
            state_settle_partitions(draft, *at, broker);
        } else {
            state_restart_partitions(draft, *at, broker_id, restart);
        }
        draft_commit(draft);
        arena_reset(&arena);
    }
}

void state_settle_all_topics(struct state_step *step)
{
    state_reelect(step, -1, NULL);
}

/* Elections and restarts go by these two defaults of a broker. */
static void state_give_defaults(const struct state *state,
                                struct broker *broker)
{
    struct topic_settings defaults = {
        .min_insync_replicas = broker->min_insync,
        .flush = broker->is_async ? TOPIC_FLUSH_ASYNC : TOPIC_FLUSH_COMMIT};

    defaults_override(state->configs, &defaults);
    broker->min_insync = (int32_t)defaults.min_insync_replicas;
    broker->is_async = defaults.flush == TOPIC_FLUSH_ASYNC;
}

/* A broker may have crashed before the change, so it counts as async until its
 * next start. */
void state_follow_defaults(struct state_step *step, int32_t starting_id)
{
    struct state *state = step->state;
    struct topic_settings defaults = state->topics.own_defaults;

    for (int32_t i = 0; state->brokers != NULL && i < state->brokers->count;
         i++) {
        const struct broker *old = &state->brokers->items[i];
        struct broker broker = *old;

        state_give_defaults(state, &broker);
        broker.is_async |= old->is_async && broker.id != starting_id;
        if (broker.min_insync != old->min_insync ||
            broker.is_async != old->is_async) {
            state_put_broker(step, &broker);
        }
    }
    defaults_override(state->configs, &defaults);
    step->has_new_defaults =
        memcmp(&defaults, &state->topics.defaults, sizeof(defaults)) != 0;
    state->topics.defaults = defaults;
    state_settle_all_topics(step);
}

static struct broker state_read_broker(struct state_step *step,
                                       const struct command_register_broker *c)
{
    struct broker_listener *listeners = arena_array(
        &step->state->arena, (size_t)c->listeners_count, sizeof(*listeners));

    for (int32_t i = 0; i < c->listeners_count; i++) {
        listeners[i].name = c->listeners[i].name;
        listeners[i].host = c->listeners[i].host;
        listeners[i].port = c->listeners[i].port;
    }
    return (struct broker){
        .id = c->broker_id,
        .rack = c->rack,
        .incarnation = c->incarnation,
        .epoch = (int64_t)step->result->index,
        .registered_at_ms = c->at_ms,
        .listeners = listeners,
        .listeners_count = c->listeners_count,
    };
}

static struct state_restart
state_read_restart(const struct broker *old,
                   const struct command_register_broker *c)
{
    struct state_restart restart = {.lost_disk = old == NULL ||
                                                 old->disk_id != c->disk_id,
                                    .was_clean = c->was_clean,
                                    .was_async = old != NULL && old->is_async,
                                    .disk_id = c->disk_id};

    if (old != NULL && c->is_checked && (restart.lost_disk || c->is_old)) {
        restart.lost = (struct topic_awaited){
            .kind = restart.lost_disk ? TOPIC_AWAITS_DISK : TOPIC_AWAITS_COPIES,
            .broker_id = old->id,
            .disk_id = old->disk_id};
    }
    return restart;
}

enum err state_register_broker(struct state_step *step,
                               const struct command_register_broker *c)
{
    const struct broker *old = brokers_find(step->state->brokers, c->broker_id);
    struct broker broker = state_read_broker(step, c);
    struct state_restart restart = state_read_restart(old, c);

    if (c->broker_id < 0) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "a broker's id cannot be %d", (int)c->broker_id);
    }
    if (step->state->schema_version < STATE_SCHEMA_OF_REPLICATION) {
        state_put_broker(step, &broker);
        return ERR_NONE;
    }
    broker.is_leaving = old != NULL && old->is_leaving;
    if (old != NULL) {
        memcpy(broker.throttles, old->throttles, sizeof(broker.throttles));
    }
    broker.disk_id = c->disk_id;
    broker.min_insync = c->min_insync;
    broker.is_async = c->is_async;
    state_give_defaults(step->state, &broker);
    state_put_broker(step, &broker);
    for (int32_t i = 0; i < c->missing_count; i++) {
        map_put(&restart.missing,
                str_sub(&c->missing[i].topic_id, sizeof(struct uuid)),
                &c->missing[i]);
    }
    state_reelect(step, broker.id, &restart);
    map_fini(&restart.missing);
    witness_forget(&step->state->witness, broker.id);
    return ERR_NONE;
}

enum err state_check_broker(struct state_step *step, int32_t id, int64_t epoch)
{
    const struct broker *broker = brokers_find(step->state->brokers, id);

    if (broker == NULL) {
        return why_set(&step->result->why, ERR_BROKER_ID_NOT_REGISTERED,
                       "there is no broker %d", (int)id);
    }
    if (epoch != -1 && epoch != broker->epoch) {
        return why_set(&step->result->why, ERR_STALE_BROKER_EPOCH,
                       "broker %d has restarted in the meantime", (int)id);
    }
    return ERR_NONE;
}

/* Moves the broker to the state `to` if it is in the state `from`. */
static enum err state_shift_broker(struct state_step *step,
                                   struct broker *broker,
                                   enum broker_state from, enum broker_state to)
{
    if (broker->state == from && from != to) {
        broker->state = to;
        state_put_broker(step, broker);
        state_reelect(step, broker->id, NULL);
    }
    return ERR_NONE;
}

static enum err state_set_fault(struct state_step *step, struct broker *broker,
                                enum broker_fault fault)
{
    if (broker->fault != fault) {
        broker->fault = fault;
        state_put_broker(step, broker);
        state_reelect(step, broker->id, NULL);
    }
    return ERR_NONE;
}

static enum err state_check_others_stay(struct state_step *step,
                                        const struct broker *broker)
{
    if (!broker->is_leaving &&
        brokers_count_staying(step->state->brokers) == 1) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "broker %d cannot leave: no other broker would stay",
                       (int)broker->id);
    }
    return ERR_NONE;
}

static enum err state_set_leaving(struct state_step *step,
                                  struct broker *broker, bool is_leaving)
{
    enum err err =
        is_leaving ? state_check_others_stay(step, broker) : ERR_NONE;

    if (err == ERR_NONE && broker->is_leaving != is_leaving) {
        broker->is_leaving = is_leaving;
        state_put_broker(step, broker);
    }
    return err;
}

static enum err state_unregister_broker(struct state_step *step,
                                        const struct broker *broker)
{
    const struct topic *held = state_topics_on(step->state, broker->id)[0];
    struct brokers *before = step->state->brokers;
    enum err err = state_check_others_stay(step, broker);

    if (err != ERR_NONE) {
        return err;
    }
    if (held != NULL) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "broker %d still holds replicas of topic \"%s\": run "
                       "\"tidemark cluster leave %d\" to move them",
                       (int)broker->id, held->name.ptr, (int)broker->id);
    }
    rows_add(step->rows, ROW_LISTENERS_DELETE);
    rows_i64(step->rows, broker->id);
    if (step->state->schema_version >= STATE_SCHEMA_OF_FEATURES) {
        rows_add(step->rows, ROW_THROTTLES_DELETE);
        rows_i64(step->rows, broker->id);
    }
    rows_add(step->rows, ROW_BROKER_DELETE);
    rows_i64(step->rows, broker->id);
    witness_forget(&step->state->witness, broker->id);
    step->state->brokers = brokers_without(before, broker->id);
    brokers_unref(before);
    step->result->brokers_changed = true;
    state_forget_report(step, broker->id);
    return ERR_NONE;
}

enum err state_change_broker(struct state_step *step,
                             const struct command_change_broker *c)
{
    enum err err = state_check_broker(step, c->broker_id, c->epoch);
    struct broker broker;

    if (err != ERR_NONE) {
        return err;
    }
    broker = *brokers_find(step->state->brokers, c->broker_id);
    if (step->state->schema_version >= STATE_SCHEMA_OF_DISK_FAULTS &&
        c->change >= BROKER_CHANGE_FAULT &&
        c->change < BROKER_CHANGE_FAULT + BROKER_FAULTS) {
        return state_set_fault(
            step, &broker,
            (enum broker_fault)(c->change - BROKER_CHANGE_FAULT));
    }
    switch (c->change) {
    case BROKER_CHANGE_FENCE:
        return state_shift_broker(step, &broker, broker.state, BROKER_FENCED);
    case BROKER_CHANGE_UNFENCE:
        return state_shift_broker(step, &broker, BROKER_FENCED, BROKER_LIVE);
    case BROKER_CHANGE_STOP:
        return state_shift_broker(step, &broker, BROKER_LIVE, BROKER_STOPPING);
    case BROKER_CHANGE_LEAVE:
        return state_set_leaving(step, &broker, true);
    case BROKER_CHANGE_STAY:
        return state_set_leaving(step, &broker, false);
    case BROKER_CHANGE_UNREGISTER:
        return state_unregister_broker(step, &broker);
    default:
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "%d is not a change of a broker", (int)c->change);
    }
}

enum err state_set_throttles(struct state_step *step,
                             const struct command_set_throttles *c)
{
    enum err err = state_check_broker(step, c->broker_id, -1);
    struct broker broker;

    if (err != ERR_NONE) {
        return err;
    }
    broker = *brokers_find(step->state->brokers, c->broker_id);
    rows_add(step->rows, ROW_THROTTLES_DELETE);
    rows_i64(step->rows, broker.id);
    for (int32_t i = 0; i < THROTTLE_RATES; i++) {
        if (i < c->rates_count && c->rates[i] >= 0) {
            broker.throttles[i] = c->rates[i];
        }
        if (broker.throttles[i] > 0) {
            rows_add(step->rows, ROW_THROTTLE_PUT);
            rows_i64(step->rows, broker.id);
            rows_text(step->rows,
                      str_of(throttle_config_rate_name((enum throttle_rate)i)));
            rows_i64(step->rows, broker.throttles[i]);
        }
    }
    state_put_broker(step, &broker);
    return ERR_NONE;
}

/* tier_owner.c - reads `owner` every few seconds, and sets the standing.
 *
 * The store id is in the metadata before `owner` is written. So every
 * controller writes the same bytes, and a late write does no harm. Once any
 * broker has read them, a missing `owner` is never written again. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"

#include <stdio.h>

enum {
    OWNER_EVERY_MS = 5000,
    OWNER_SILENT_MS = 10000, /* without an answer, the store is away */
};

struct owner_check {
    struct tier *tier;
    struct env_timer timer;
    struct store_job job;
    struct controller_change change;
    bool is_busy; /* with the job or the change */
    bool is_wanted;
    int64_t pause_ms;
    struct owner own; /* the job's, from here on */
    bool creates;
    enum tier_standing standing;
    struct store_failure failure;
};

static void owner_log(const struct tier *tier, enum tier_standing before)
{
    const char *address = store_address(tier->store);

    if (tier->standing == TIER_OWNED && before != TIER_UNCHECKED) {
        trace(TRACE_INFO, "the store %s is in use again", address);
    } else if (tier->standing > TIER_UNCHECKED &&
               tier->standing != TIER_OWNED) {
        trace(TRACE_WARN,
              "the store %s is %s, so all records stay on the disks: %s; see "
              "`tidemark cluster status`",
              address,
              tier->standing == TIER_READ_ONLY ? "read-only"
              : tier->standing == TIER_FOREIGN ? "not used"
                                               : "away",
              tier->standing_failure.why.text);
    }
}

static void owner_set_standing(struct tier *tier, enum tier_standing standing,
                               const struct store_failure *failure)
{
    enum tier_standing before = tier->standing;

    tier->standing = standing;
    tier->standing_failure = *failure;
    if (standing != before) {
        tier->standing_since_ms = env_wall_ms(tier->env);
        memset(tier->troubles, 0, sizeof(tier->troubles));
        owner_log(tier, before);
        sweep_soon(tier->sweep);
    }
}

static void owner_rest(struct owner_check *check, bool is_well)
{
    struct tier *tier = check->tier;
    int64_t pause_ms = is_well ? OWNER_EVERY_MS
                               : MIN(tier_back_off(tier, &check->pause_ms),
                                     (int64_t)OWNER_EVERY_MS);

    check->is_busy = false;
    check->pause_ms = is_well ? 0 : check->pause_ms;
    env_timer_set(tier->env, &check->timer, check->is_wanted ? 0 : pause_ms);
    tier_tasks_review(tier);
}

static void owner_changed(struct controller_change *change)
{
    struct owner_check *check =
        container_of(change, struct owner_check, change);
    bool is_well = change->err == ERR_NONE;

    controller_change_end(change);
    if (!check->tier->is_stopped) {
        owner_rest(check, is_well);
    }
}

static void owner_send(struct owner_check *check, const struct command *command)
{
    env_timer_stop(check->tier->env, &check->timer);
    check->change = (struct controller_change){
        .controller = check->tier->options.controller,
        .done = owner_changed,
        .command = *command};
    controller_change(&check->change);
}

static void owner_run(struct store_job *job, struct store_client *client)
{
    struct owner_check *check = container_of(job, struct owner_check, job);
    struct tier *tier = check->tier;

    check->standing =
        tier_ask_owner(tier, client, &check->own, &check->failure);
    if (check->standing == TIER_MISSING && check->creates) {
        check->standing =
            tier_count(tier, TIER_PUT,
                       tier_write_owner(client, &check->own, &check->failure),
                       0)
                ? TIER_AWAY
                : tier_ask_owner(tier, client, &check->own, &check->failure);
    }
}

static void owner_done(struct store_job *job)
{
    struct owner_check *check = container_of(job, struct owner_check, job);
    struct tier *tier = check->tier;
    const struct tier_store *store;
    int32_t node_id;

    if (tier->is_stopped) {
        return;
    }
    store = &tier_state(tier)->tier;
    node_id = controller_node_id(tier->options.controller);
    if (!uuid_eq(store->id, check->own.store_id) ||
        (check->standing == TIER_MISSING && !check->creates &&
         (store->readers_count == 0 || check->is_wanted) &&
         tier->standing == TIER_UNCHECKED)) {
        owner_rest(check, false); /* the controller is creating it */
        return;
    }
    owner_set_standing(tier, check->standing, &check->failure);
    if (tier_is_readable(check->standing) &&
        !tier_store_has_reader(store, node_id)) {
        owner_send(check,
                   &(struct command){.type = COMMAND_NOTE_OWNER,
                                     .note_owner = {node_id, store->id}});
    } else {
        owner_rest(check, tier_is_readable(check->standing));
    }
}

static void owner_note_silence(struct tier *tier)
{
    struct store_failure failure = {.code = "NoAnswer"};

    if (tier->standing != TIER_AWAY) {
        (void)why_set(&failure.why, ERR_TIMEOUT, "it has not answered for %d s",
                      OWNER_SILENT_MS / 1000);
        owner_set_standing(tier, TIER_AWAY, &failure);
    }
}

static void owner_fire(struct env_timer *timer)
{
    struct owner_check *check = container_of(timer, struct owner_check, timer);
    struct tier *tier = check->tier;
    const struct state *state = tier->is_stopped ? NULL : tier_state(tier);

    if (state == NULL || state->schema_version < TIER_LEVEL) {
        return;
    }
    if (check->is_busy) {
        owner_note_silence(tier);
        return;
    }
    check->is_busy = true;
    check->is_wanted = false;
    if (uuid_is_zero(state->tier.id)) {
        owner_send(check, &(struct command){.type = COMMAND_SET_STORE,
                                            .set_store.store_id =
                                                env_uuid(tier->env)});
        return;
    }
    check->own = tier_own(tier);
    check->creates = state->tier.readers_count == 0 &&
                     controller_term(tier->options.controller) != 0;
    tier_cache_lock(tier);
    tier->cache.own = check->own;
    tier_cache_unlock(tier);
    env_timer_set(tier->env, timer, OWNER_SILENT_MS);
    store_pool_submit(tier->readers, &check->job);
}

struct owner_check *owner_check_open(struct tier *tier)
{
    struct owner_check *check = MEM_NEW(struct owner_check);

    check->tier = tier;
    check->timer.fire = owner_fire;
    check->job = (struct store_job){
        .run = owner_run, .done = owner_done, .is_urgent = true};
    return check;
}

void owner_check_soon(struct owner_check *check)
{
    check->is_wanted = true;
    if (!check->is_busy) {
        env_timer_set(check->tier->env, &check->timer, 0);
    }
}

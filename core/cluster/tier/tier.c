/* tier.c - opens and stops tiered storage, and keeps its status. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"
#include "io/loop/loop.h"

enum {
    TIER_READERS = 12,
    TIER_WRITERS = 4,
    TIER_TROUBLE_MS = 60000, /* how long the status shows a failure */
    TIER_PAUSE_MS_MIN = 100,
    TIER_PAUSE_MS_MAX = 10000,
};

static void tier_look_again(struct controller_watch *watch)
{
    struct tier *tier = container_of(watch, struct tier, watch);

    owner_check_soon(tier->owner_check);
    sweep_soon(tier->sweep);
}

static void tier_applied(struct controller_watch *watch,
                         const struct state_result *result)
{
    struct tier *tier = container_of(watch, struct tier, watch);

    if (result->type == COMMAND_MIGRATE || result->type == COMMAND_SET_STORE ||
        result->type == COMMAND_NOTE_OWNER) {
        owner_check_soon(tier->owner_check);
    }
    if (result->type == COMMAND_ALTER_TOPIC || result->brokers_changed) {
        tier_tasks_review(tier);
    }
    if (result->changes_count > 0) {
        sweep_soon(tier->sweep);
    }
}

struct tier *tier_open(const struct tier_options *options)
{
    struct tier *tier = MEM_NEW(struct tier);

    tier->options = *options;
    tier->loop = controller_loop(options->controller);
    tier->env = loop_env(tier->loop);
    tier->standing = options->store == NULL ? TIER_UNSET : TIER_UNCHECKED;
    tier->standing_since_ms = env_wall_ms(tier->env);
    tier_cache_init(tier);
    tier_tasks_init(tier);
    if (options->store != NULL) {
        tier->store = store_open(options->store);
        tier->readers =
            store_pool_open(tier->store, tier->loop, "tier-read", TIER_READERS);
        tier->writers = store_pool_open(tier->store, tier->loop, "tier-write",
                                        TIER_WRITERS);
    }
    return tier;
}

void tier_set_replicas(struct tier *tier, const struct tier_replicas *replicas)
{
    tier->replicas = *replicas;
}

void tier_start(struct tier *tier)
{
    if (tier->store == NULL || tier->is_stopped) {
        return;
    }
    tier->is_started = true;
    tier->owner_check = owner_check_open(tier);
    tier->sweep = sweep_open(tier);
    tier->saver = saver_open(tier);
    tier->watch = (struct controller_watch){.role = tier_look_again,
                                            .applied = tier_applied,
                                            .installed = tier_look_again};
    controller_watch(tier->options.controller, &tier->watch);
    tier_look_again(&tier->watch);
}

void tier_stop(struct tier *tier)
{
    if (atomic_exchange(&tier->is_stopped, true) || tier->store == NULL) {
        return;
    }
    if (tier->is_started) {
        controller_unwatch(&tier->watch);
    }
    store_pool_stop(tier->readers);
    store_pool_stop(tier->writers);
    store_cancel(tier->store);
    tier_cache_wake(tier, NULL);
}

void tier_free(struct tier *tier)
{
    if (tier == NULL ||
        (tier->store != NULL && (!store_pool_close(tier->readers) ||
                                 !store_pool_close(tier->writers)))) {
        return;
    }
    tier_tasks_fini(tier);
    tier_cache_fini(tier);
    tier_free_damage(tier);
    sweep_free(tier->sweep);
    claim_free(tier->claim);
    mem_free(tier->saver);
    mem_free(tier->owner_check);
    store_close(tier->store);
    mem_free(tier);
}

struct owner tier_own(const struct tier *tier)
{
    const struct state *state = tier_state(tier);
    struct owner own = {.store_id = state->tier.id};

    memcpy(own.cluster_id, state->cluster_id, sizeof(own.cluster_id));
    return own;
}

enum err tier_count(struct tier *tier, enum tier_operation operation,
                    enum err err, uint64_t bytes)
{
    tier->counts[operation].requests++;
    tier->counts[operation].failures += err != ERR_NONE;
    tier->counts[operation].bytes += err ? 0 : bytes;
    return err;
}

enum tier_standing tier_ask_owner(struct tier *tier,
                                  struct store_client *client,
                                  const struct owner *own,
                                  struct store_failure *failure)
{
    enum tier_standing standing = tier_check_owner(client, own, failure);

    (void)tier_count(tier, TIER_GET,
                     standing == TIER_AWAY ? ERR_DISK : ERR_NONE, 0);
    return standing;
}

static bool tier_has_trouble(const struct tier *tier,
                             enum tier_operation operation)
{
    int64_t at_ms = tier->troubles[operation].at_ms;

    return at_ms != 0 && env_now_ms(tier->env) - at_ms < TIER_TROUBLE_MS;
}

/* While the store is not owned, the check of `owner` speaks for all requests.
 */
void tier_note_result(struct tier *tier, enum tier_operation operation,
                      const struct store_failure *failure)
{
    static const char *const verbs[] = {[TIER_GET] = "read from",
                                        [TIER_PUT] = "upload to",
                                        [TIER_DELETE] = "delete from"};
    struct tier_trouble *trouble = &tier->troubles[operation];

    if (failure == NULL) {
        trouble->at_ms = 0;
        return;
    }
    if (!tier_is_readable(tier->standing)) {
        return;
    }
    if (!tier_has_trouble(tier, operation)) {
        trace_gated(&tier->warnings, env_now_ms(tier->env), 1,
                    "could not %s the store %s, will retry: %s",
                    verbs[operation], store_address(tier->store),
                    failure->why.text);
        owner_check_soon(tier->owner_check);
    }
    *trouble = (struct tier_trouble){*failure, MAX(env_now_ms(tier->env), 1)};
}

int64_t tier_back_off(struct tier *tier, int64_t *pause_ms)
{
    uint16_t random;

    env_random(tier->env, &random, sizeof(random));
    *pause_ms = MIN(MAX(2 * *pause_ms, (int64_t)2 * TIER_PAUSE_MS_MIN),
                    (int64_t)TIER_PAUSE_MS_MAX);
    return *pause_ms / 2 + random % (*pause_ms / 2);
}

struct tier_status tier_status(struct tier *tier)
{
    struct tier_status status = {
        .address = tier->store == NULL ? NULL : store_address(tier->store),
        .standing = tier->standing,
        .since_ms = tier->standing_since_ms};

    for (int i = 0; i < TIER_OPERATIONS; i++) {
        status.counts[i] = (struct tier_counts){tier->counts[i].requests,
                                                tier->counts[i].failures,
                                                tier->counts[i].bytes};
        if (status.failure == NULL &&
            tier_has_trouble(tier, (enum tier_operation)i)) {
            status.failure = &tier->troubles[i].failure;
            status.failed_operation = (enum tier_operation)i;
        }
    }
    if (status.failure == NULL && saver_failure(tier->saver) != NULL) {
        status.failure = saver_failure(tier->saver);
        status.failed_operation = TIER_PUT;
    }
    if (tier->standing > TIER_UNCHECKED && tier->standing != TIER_OWNED) {
        status.failure = &tier->standing_failure;
        status.failed_operation = TIER_GET;
    }
    tier_cache_lock(tier);
    status.cache_bytes =
        tier->cache.blocks.used_bytes + tier->cache.trailers.used_bytes;
    tier_cache_unlock(tier);
    return status;
}

/* tier_sweep.c - the controller deletes the objects that have waited for
 * keep_deleted.
 *
 * The order matters. It chooses the objects first, then reads `owner`, deletes
 * them, and last forgets their rows. So a cluster that was restored from an
 * earlier moment, and has claimed the store in time, keeps all its objects. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"

enum {
    SWEEP_OBJECTS_MAX = 64,
    SWEEP_PAUSE_MS = 1000,
    SWEEP_LOOK_MS = 60000,         /* the clock may be corrected meanwhile */
    SWEEP_UNFINISHED_MS = 3600000, /* their PUT may still arrive */
};

struct sweep {
    struct tier *tier;
    struct env_timer timer;
    struct store_job job;
    struct controller_change change;
    bool is_busy;
    int64_t at_ms; /* of the timer; INT64_MAX: it is off */
    int64_t pause_ms;
    struct owner own; /* the job's, from here on */
    const struct tier_object *objects[SWEEP_OBJECTS_MAX];
    int32_t count;
    int32_t deleted_count;
    struct store_failure failure;
};

static void sweep_in(struct sweep *sweep, int64_t delay_ms)
{
    int64_t at_ms = env_now_ms(sweep->tier->env) + delay_ms;

    if (!sweep->is_busy && at_ms < sweep->at_ms) {
        sweep->at_ms = at_ms;
        env_timer_set(sweep->tier->env, &sweep->timer, delay_ms);
    }
}

static void sweep_release(struct sweep *sweep)
{
    while (sweep->count > 0) {
        sorted_list_item_unref(sweep->objects[--sweep->count]);
    }
    sweep->deleted_count = 0;
}

static void sweep_end(struct sweep *sweep, bool has_succeeded)
{
    bool was_full = sweep->count == SWEEP_OBJECTS_MAX;

    sweep_release(sweep);
    sweep->is_busy = false;
    if (has_succeeded) {
        sweep->pause_ms = 0;
        sweep_in(sweep, was_full ? 0 : SWEEP_PAUSE_MS);
    } else {
        sweep_in(sweep, tier_back_off(sweep->tier, &sweep->pause_ms));
    }
}

static void sweep_forgotten(struct controller_change *change)
{
    struct sweep *sweep = container_of(change, struct sweep, change);
    bool has_succeeded = !change->err && sweep->deleted_count == sweep->count;

    controller_change_end(change);
    if (!sweep->tier->is_stopped) {
        sweep_end(sweep, has_succeeded);
    }
}

static void sweep_forget(struct sweep *sweep)
{
    struct controller_change *change = &sweep->change;
    struct command_forget_objects *command = &change->command.forget_objects;

    *change = (struct controller_change){
        .controller = sweep->tier->options.controller,
        .done = sweep_forgotten,
        .command.type = COMMAND_FORGET_OBJECTS};
    command->at_ms = env_stamp_now(sweep->tier->env);
    command->objects_count = sweep->deleted_count;
    command->objects = arena_array(&change->arena, (size_t)sweep->deleted_count,
                                   sizeof(*command->objects));
    for (int32_t i = 0; i < sweep->deleted_count; i++) {
        const struct tier_object *object = sweep->objects[i];

        command->objects[i] = (struct command_forget_objects_object){
            object->deleting_since_ms, object->index, object->random};
    }
    controller_change(change);
}

static void sweep_run(struct store_job *job, struct store_client *client)
{
    struct sweep *sweep = container_of(job, struct sweep, job);
    struct store_failure failure;
    char name[TIER_NAME_BYTES];

    if (tier_ask_owner(sweep->tier, client, &sweep->own, &sweep->failure) !=
        TIER_OWNED) {
        return;
    }
    for (; sweep->deleted_count < sweep->count; sweep->deleted_count++) {
        (void)tier_object_name(sweep->objects[sweep->deleted_count], name);
        if (tier_count(sweep->tier, TIER_DELETE,
                       store_delete(client, name, &sweep->failure), 0)) {
            break;
        }
    }
    /* In a volume that was unmounted meanwhile, all objects seem deleted. */
    if (sweep->deleted_count > 0 &&
        !tier_is_readable(
            tier_ask_owner(sweep->tier, client, &sweep->own, &failure))) {
        sweep->failure = failure;
        sweep->deleted_count = 0;
    }
}

static void sweep_done(struct store_job *job)
{
    struct sweep *sweep = container_of(job, struct sweep, job);

    if (sweep->tier->is_stopped) {
        return;
    }
    tier_note_result(sweep->tier, TIER_DELETE,
                     sweep->deleted_count < sweep->count ? &sweep->failure
                                                         : NULL);
    if (sweep->deleted_count > 0) {
        sweep_forget(sweep);
    } else {
        sweep_end(sweep, false);
    }
}

/* Takes the due objects. Returns how long the next one has yet to wait. */
static int64_t sweep_choose(struct sweep *sweep,
                            const struct sorted_list *deleting)
{
    int64_t keep_ms = sweep->tier->options.keep_deleted_ms;
    int64_t now_ms = env_expiry_now(sweep->tier->env);

    for (int32_t i = 0; i < deleting->count && sweep->count < SWEEP_OBJECTS_MAX;
         i++) {
        const struct tier_object *object = sorted_list_at(deleting, i);
        int64_t waited_ms = now_ms - MIN(object->deleting_since_ms, now_ms);

        if (waited_ms < keep_ms) {
            return keep_ms - waited_ms;
        }
        if (object->was_stored || waited_ms >= SWEEP_UNFINISHED_MS) {
            sweep->objects[sweep->count++] = sorted_list_item_ref(object);
        }
    }
    return SWEEP_LOOK_MS;
}

static void sweep_fire(struct env_timer *timer)
{
    struct sweep *sweep = container_of(timer, struct sweep, timer);
    struct tier *tier = sweep->tier;
    const struct sorted_list *deleting;
    const struct tier_object *last;
    int64_t wait_ms = SWEEP_LOOK_MS;

    sweep->at_ms = INT64_MAX;
    if (tier->is_stopped || controller_term(tier->options.controller) == 0) {
        return;
    }
    deleting = &tier_state(tier)->tier.deleting;
    last = sorted_list_at(deleting, deleting->count - 1);
    if (last != NULL && tier->standing == TIER_OWNED) {
        wait_ms = MIN(sweep_choose(sweep, deleting), wait_ms);
    }
    if (sweep->count > 0) {
        sweep->is_busy = true;
        sweep->own = tier_own(tier);
        store_pool_submit(tier->writers, &sweep->job);
    } else if (last != NULL && last->deleting_since_ms == TIER_UNDATED) {
        sweep->is_busy = true;
        sweep_forget(sweep);
    } else if (last != NULL) {
        sweep_in(sweep, wait_ms);
    }
}

struct sweep *sweep_open(struct tier *tier)
{
    struct sweep *sweep = MEM_NEW(struct sweep);

    sweep->tier = tier;
    sweep->at_ms = INT64_MAX;
    sweep->timer.fire = sweep_fire;
    sweep->job = (struct store_job){.run = sweep_run, .done = sweep_done};
    return sweep;
}

void sweep_soon(struct sweep *sweep)
{
    if (tier_state(sweep->tier)->tier.deleting.count > 0) {
        sweep_in(sweep, MAX(sweep->pause_ms, (int64_t)SWEEP_PAUSE_MS));
    }
}

void sweep_free(struct sweep *sweep)
{
    if (sweep != NULL) {
        sweep_release(sweep);
        mem_free(sweep);
    }
}

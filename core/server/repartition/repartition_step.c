/* repartition_step.c - a step of an apply that needs a barrier: begins the
 * change, and carries out repartition_follow(). */
#include "server/repartition/repartition_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/units.h"

enum {
    ORDERED_TELL_MS = 250,
    ORDERED_SPARE_MS = 60000, /* beyond all the waits of the controller */
};

struct ordered {
    struct repartition_user *user;
    const struct steps_options *options;
    struct step *step;
    steps_change_cb done;
    void *arg;
    struct list node;
    struct uuid topic_id;
    struct repartition_applier memory;
    struct controller_change begin;
    struct env_timer timer;
    int64_t deadline_ms;
    int64_t told_ms;
    uint64_t told; /* the fingerprint of the barrier then */
    bool is_busy;  /* with a command */
    enum err err;  /* of the step itself, with its text */
    struct str error;
    struct arena arena;
};

static void ordered_end(struct ordered *own, enum err err, struct str error)
{
    list_remove(&own->node);
    env_timer_stop(own->user->all->env, &own->timer);
    /* Undoing the change would move the keys again, without a barrier. */
    own->step->has_changed = false;
    own->done(own->arg, own->step, err, error);
    arena_reset(&own->arena);
    mem_free(own);
}

static void ordered_resume(struct ordered *own)
{
    own->is_busy = false;
    env_timer_set(own->user->all->env, &own->timer, 0);
}

/* A steps_change_cb. After these two errors nothing has changed, and another
 * pause may follow. */
static void ordered_switched(void *arg, struct step *step, enum err err,
                             struct str error)
{
    struct ordered *own = arg;

    (void)step;
    own->memory.has_changed = err == ERR_NONE;
    if (err != ERR_NONE && err != ERR_KEEPS_ORDER &&
        err != ERR_NOT_CONTROLLER) {
        own->memory.has_failed = true;
        own->err = err;
        own->error = arena_str(&own->arena, error);
    }
    ordered_resume(own);
}

static struct str ordered_explain_cancel(const struct order_barrier *barrier,
                                         struct arena *arena)
{
    struct str readers = barrier_groups_text(barrier->awaited, arena);

    if (readers.len == 0) {
        return arena_printf(arena,
                            "nothing was changed, because %.*s: see `tidemark "
                            "cluster status`, and try again",
                            STR_ARG(barrier->problem));
    }
    if (str_eq(barrier->problem, STR_LIT(REPARTITION_STOPPED))) {
        return arena_printf(
            arena,
            "nothing was changed, because of unread records of the stopped %s: "
            "start the reader, or give up its order with --ignore-group",
            readers.ptr);
    }
    return arena_printf(
        arena,
        "nothing was changed, because %s did not catch up within %s%s%.*s: "
        "raise --wait, or give up a reader's order with --ignore-group",
        readers.ptr, units_duration_readable(arena, barrier->wait_ms),
        barrier->problem.len > 0 ? ", and " : "", STR_ARG(barrier->problem));
}

static struct str ordered_explain_expiry(const struct order_barrier *barrier,
                                         struct arena *arena)
{
    const char *time =
        units_duration_readable(arena, 2 * (int64_t)barrier->wait_ms);

    if (str_eq(barrier->problem, STR_LIT(REPARTITION_TURNED_OFF))) {
        return STR_LIT("the change is made, but " REPARTITION_TURNED_OFF
                       ", so readers may get some keys out of order");
    }
    if (barrier->awaited.count == 0) {
        return arena_printf(arena,
                            "the change is made, but readers may get some keys "
                            "out of order: %.*s, so their positions were "
                            "unknown for %s",
                            STR_ARG(barrier->problem), time);
    }
    return arena_printf(arena,
                        "the change is made, but %s did not finish the older "
                        "records within %s, and may get some keys out of order",
                        barrier_groups_text(barrier->awaited, arena).ptr, time);
}

static void ordered_fail(struct ordered *own,
                         const struct order_barrier *barrier)
{
    must(barrier != NULL || own->memory.has_failed);
    if (own->memory.has_failed) {
        ordered_end(own, own->err, own->error);
    } else {
        ordered_end(own, ERR_TIMEOUT,
                    barrier->phase == BARRIER_EXPIRED
                        ? ordered_explain_expiry(barrier, &own->arena)
                        : ordered_explain_cancel(barrier, &own->arena));
    }
}

/* Tells the user, and ends the step if it cannot wait any longer. */
static void ordered_wait(struct ordered *own, const struct topic *topic)
{
    struct repartitions *all = own->user->all;
    int64_t now_ms = env_now_ms(all->env);
    bool goes_on = !all->is_stopped && now_ms < own->deadline_ms;

    must(topic != NULL);
    if (goes_on && (now_ms - own->told_ms >= ORDERED_TELL_MS ||
                    own->told != barrier_fingerprint(topic->barrier))) {
        own->told = barrier_fingerprint(topic->barrier);
        own->told_ms = now_ms;
        goes_on = own->user->progress(own->user, topic);
    }
    if (goes_on) {
        env_timer_set(all->env, &own->timer, ORDERED_TELL_MS);
        return;
    }
    ordered_end(own, ERR_CANCELLED,
                arena_printf(&own->arena,
                             "%s, but %s: `tidemark topic describe %s` shows "
                             "the outcome",
                             own->memory.has_changed ? "the change is made"
                                                     : "the change has begun",
                             all->is_stopped ? "this broker is stopping"
                             : now_ms < own->deadline_ms
                                 ? "the command was interrupted"
                                 : "the controller has not ended it",
                             topic->name.ptr));
}

static void ordered_look(struct env_timer *timer)
{
    struct ordered *own = container_of(timer, struct ordered, timer);
    const struct topic *topic =
        repartitions_find_topic(own->user->all, own->topic_id);
    const struct order_barrier *barrier = topic == NULL ? NULL : topic->barrier;

    switch (repartition_follow(&own->memory, barrier)) {
    case REPARTITION_WAIT:
        ordered_wait(own, topic);
        break;
    case REPARTITION_SWITCH:
        own->is_busy = true;
        steps_change(own->options, own->step, ordered_switched, own);
        break;
    case REPARTITION_SUCCEEDED:
        ordered_end(own, ERR_NONE, STR_NULL);
        break;
    case REPARTITION_FAILED:
        ordered_fail(own, barrier);
        break;
    case REPARTITION_OVERTAKEN:
        ordered_end(
            own, ERR_INVALID_REQUEST,
            arena_printf(&own->arena,
                         "%ssomebody else has changed or deleted the topic "
                         "meanwhile: run `tidemark plan` again",
                         own->memory.has_changed
                             ? "the change was made, but its readers' order is "
                               "unknown, because "
                             : ""));
        break;
    }
}

static void ordered_begun(struct controller_change *change)
{
    struct ordered *own = container_of(change, struct ordered, begin);

    own->memory.change = (int64_t)change->index;
    own->step->switch_of = own->memory.change;
    controller_change_end(change);
    if (change->err == ERR_NONE) {
        ordered_resume(own);
    } else {
        ordered_end(own, change->err, str_of(change->why.text));
    }
}

void repartition_step(const struct steps_options *options, struct step *step,
                      steps_change_cb done, void *arg)
{
    struct repartition_user *user = options->change_in_order_arg;
    struct repartitions *all = user->all;
    const struct topic *topic = topics_find(
        &controller_state(options->controller)->topics, step->topic);
    struct ordered *own = MEM_NEW(struct ordered);

    *own = (struct ordered){
        .user = user,
        .options = options,
        .step = step,
        .done = done,
        .arg = arg,
        .topic_id = topic == NULL ? step->topic_id : topic->id,
        .timer.fire = ordered_look,
        .deadline_ms = env_now_ms(all->env) + 3 * (int64_t)user->wait_ms +
                       ORDERED_SPARE_MS,
        .is_busy = true};
    own->begin = (struct controller_change){
        .controller = options->controller,
        .command = {.type = COMMAND_CHANGE_BARRIER,
                    .change_barrier = {.topic_id = own->topic_id,
                                       .wait_ms = user->wait_ms,
                                       .ignored = (struct str *)(uintptr_t)
                                                      user->ignored.items,
                                       .ignored_count = user->ignored.count,
                                       .at_ms = env_wall_ms(all->env)}},
        .done = ordered_begun};
    list_push(&all->steps, &own->node);
    controller_change(&own->begin);
}

void repartition_wake_steps(struct repartitions *all)
{
    list_each(node, &all->steps)
    {
        struct ordered *own = container_of(node, struct ordered, node);

        if (!own->is_busy) {
            ordered_resume(own);
        }
    }
}

bool repartition_has_step(const struct repartitions *all, struct uuid topic_id)
{
    list_each(node, &all->steps)
    {
        const struct ordered *own = container_of(node, struct ordered, node);

        if (uuid_eq(own->topic_id, topic_id) &&
            repartition_is_applying(&own->memory)) {
            return true;
        }
    }
    return false;
}

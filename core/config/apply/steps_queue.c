/* steps_queue.c - orders the steps, and begins some of them in each turn.
 *
 * Of the steps that attach the same plugin, the first runs alone: it stores the
 * source, which the others find. A view and its source change in the order of
 * the plan, and the later step is left out if the earlier one fails.
 *
 * Invariant: a change may be answered within the call that starts it, so
 * steps_changed() starts nothing. It leaves that to the next steps_turn(). */
#include "config/apply/steps_queue.h"

#include "metadata/model/pipeline_check_core.h"

enum { STEPS_RUNNING_MAX = 256 };

struct steps_item {
    struct steps_queue *queue;
    struct step *step;
    struct list node;                 /* in the list of steps that may begin */
    uint32_t waits;                   /* for so many steps */
    struct steps_item *next;          /* of the same topic */
    struct steps_follower *followers; /* other steps that wait for it */
};

struct steps_follower {
    struct steps_item *item;
    struct steps_follower *next;
};

static void steps_release(struct steps_item *item)
{
    if (--item->waits == 0) {
        list_push(&item->queue->ready, &item->node);
    }
}

/* Without the failed step, the one that waits for it could make a view show
 * fields that were meant to be masked. */
static void steps_guard_view(struct step *step, const struct step *failed,
                             struct arena *arena)
{
    if (step_sets_view(step) && str_eq(step->view_of, failed->topic)) {
        step->err = ERR_INVALID;
        step->error = STR_LIT("left out, because a step of its source failed");
    } else if (step->kind == STEP_LINEUP && !str_is_null(failed->view_of) &&
               str_eq(failed->view_of, step->topic)) {
        step->err = ERR_INVALID;
        step->error = arena_printf(
            arena, "left out, because the step of its view %.*s failed",
            STR_ARG(failed->topic));
    }
}

static void steps_guard_defaults(struct step *step, const struct step *failed)
{
    if (step_sets_defaults(step) || step_sets_defaults(failed)) {
        step->err = ERR_INVALID;
        step->error =
            step_sets_defaults(step)
                ? STR_LIT("left out, because the configs of a topic were not "
                          "changed")
                : STR_LIT("left out, because the defaults were not changed");
    }
}

/* A steps_change_cb. */
static void steps_changed(void *arg, enum err err, struct str error)
{
    struct steps_item *item = arg;
    struct steps_queue *queue = item->queue;

    queue->running--;
    item->step->is_over = true;
    item->step->err = err;
    item->step->error = arena_str(queue->arena, error);
    if (item->next != NULL) {
        item->next->step->is_left_out =
            err != ERR_NONE && item->next->step->err == ERR_NONE;
        steps_release(item->next);
    }
    for (struct steps_follower *at = item->followers; at; at = at->next) {
        if (err != ERR_NONE && at->item->step->err == ERR_NONE) {
            steps_guard_view(at->item->step, item->step, queue->arena);
            steps_guard_defaults(at->item->step, item->step);
        }
        steps_release(at->item);
    }
    env_soon(queue->env, &queue->turn);
}

/* A pipeline must not copy records that a failed step was meant to mask or
 * check. All earlier steps are over. */
static void steps_guard_pipeline(const struct steps_queue *queue,
                                 struct step *step)
{
    const struct topics *topics =
        &controller_state(queue->options.controller)->topics;

    for (const struct step *at = queue->steps; at < step && !step->err; at++) {
        if (at->err != ERR_NONE &&
            pipeline_depends_on(step->pipeline, topics, at->topic)) {
            step->err = ERR_INVALID;
            step->error = arena_printf(
                queue->arena, "left out, because a step of %s %.*s failed",
                step_noun(at), STR_ARG(at->topic));
        }
    }
}

static void steps_begin(struct steps_item *item)
{
    struct step *step = item->step;

    item->queue->running++;
    if (step->pipeline != NULL) {
        steps_guard_pipeline(item->queue, step);
    }
    if (step->is_left_out) {
        steps_changed(
            item, ERR_INVALID,
            STR_LIT("left out, because an earlier step of this topic failed"));
    } else if (step->err != ERR_NONE) {
        steps_changed(item, step->err, step->error);
    } else {
        steps_change(&item->queue->options, step, steps_changed, item);
    }
}

static void steps_turn(struct env_task *task)
{
    struct steps_queue *queue = container_of(task, struct steps_queue, turn);
    bool goes_on = queue->progress == NULL || queue->progress(queue);
    struct list *node;

    if (queue->running == 0 && (!goes_on || list_is_empty(&queue->ready))) {
        queue->done(queue);
        return;
    }
    for (int i = 0; goes_on && i < STEPS_RUNNING_MAX &&
                    queue->running < STEPS_RUNNING_MAX &&
                    (node = list_pop(&queue->ready)) != NULL;
         i++) {
        steps_begin(container_of(node, struct steps_item, node));
    }
}

/* The first step that attaches this plugin; NULL: it is this one, or the step
 * attaches none. */
static struct steps_item *steps_find_first(struct steps_item *item,
                                           struct map *plugins)
{
    const struct step *step = item->step;
    struct str plugin = STR_NULL;
    struct steps_item *first;

    if (step->kind == STEP_ATTACH) {
        plugin = step->to.attach.wanted.plugin;
    } else if (step->kind == STEP_LINEUP && step->to.lineup.count > 0) {
        plugin = step->to.lineup.items[0].plugin;
    }
    if (str_is_null(plugin)) {
        return NULL;
    }
    first = map_find(plugins, plugin);
    if (first == NULL) {
        map_put(plugins, plugin, item);
    }
    return first;
}

/* Makes the item wait for a step of another topic. */
static void steps_follow(struct steps_item *item, struct steps_item *first)
{
    struct steps_follower *follower =
        ARENA_NEW(item->queue->arena, struct steps_follower);

    *follower = (struct steps_follower){item, first->followers};
    first->followers = follower;
    item->waits++;
}

static void steps_order_one(struct steps_item *item, struct map *topics,
                            struct map *plugins)
{
    struct steps_item *before = map_put(topics, item->step->topic, item);
    struct steps_item *first = steps_find_first(item, plugins);

    if (before != NULL) {
        item->step->attached =
            before->step->kind == STEP_ATTACH && !step_is_shadow(before->step)
                ? before->step
                : before->step->attached;
        before->next = item;
        item->waits++;
    }
    if (first != NULL) {
        steps_follow(item, first);
    }
}

/* Creates a declared NAME.dlq before NAME, whose creation would otherwise add
 * it with default configs. */
static void steps_order_dead_letters(struct steps_item *items, size_t count)
{
    struct map by_owner = {0};

    for (size_t i = 0; i < count; i++) {
        struct str owner = topic_name_without_dlq(items[i].step->topic);

        if (items[i].step->kind == STEP_CREATE && !str_is_null(owner)) {
            map_put(&by_owner, owner, &items[i]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct steps_item *dlq = map_find(&by_owner, items[i].step->topic);

        if (items[i].step->kind == STEP_CREATE && dlq != NULL) {
            steps_follow(&items[i], dlq);
        }
    }
    map_fini(&by_owner);
}

/* topics: the last item of each topic. lineups: the item that sets its
 * serializers. Only a later step waits for an earlier one, so they cannot wait
 * in a circle. */
static void steps_order_view(struct steps_item *item, const struct map *topics,
                             const struct map *lineups)
{
    struct steps_queue *queue = item->queue;
    struct step *step = item->step;
    const struct topic *stored = topics_find(
        &controller_state(queue->options.controller)->topics, step->topic);
    struct steps_item *source;

    if (step->kind == STEP_DELETE && stored != NULL && topic_is_view(stored)) {
        step->view_of = arena_str(queue->arena, stored->view_of);
    }
    if (str_is_null(step->view_of)) {
        return;
    }
    source = map_find(lineups, step->view_of);
    if (source != NULL && item < source) {
        steps_follow(source, item);
        return;
    }
    source = map_find(topics, step->view_of);
    if (source == NULL && step_sets_view(step) &&
        !str_is_null(topic_name_without_dlq(step->view_of))) {
        /* Those steps create the dead letters. */
        source = map_find(topics, topic_name_without_dlq(step->view_of));
    }
    if (source == NULL) {
        return;
    }
    if (step->kind == STEP_DELETE && source->step->kind == STEP_DELETE &&
        item < source) {
        steps_follow(source, item);
    } else if (step->kind != STEP_DELETE && source < item) {
        steps_follow(item, source);
    }
}

/* Whether the step makes its topic take one of the changing defaults. */
static bool steps_resets_to(const struct topic_alter_spec *step,
                            const struct topic_alter_spec *defaults)
{
    for (int32_t i = 0; i < step->configs_count; i++) {
        for (int32_t j = 0; j < defaults->configs_count; j++) {
            if (step->configs[i].operation == TOPIC_ALTER_DELETE &&
                str_eq(step->configs[i].name, defaults->configs[j].name)) {
                return true;
            }
        }
    }
    return false;
}

/* No topic may run for a moment with a retention that the plan did not show. So
 * topics get their own values before the defaults change, and lose them after.
 */
static void steps_order_defaults(struct steps_item *items, size_t count,
                                 struct steps_item *defaults)
{
    for (size_t i = 0; i < count; i++) {
        const struct step *step = items[i].step;
        bool is_configs =
            step->kind == STEP_CONFIGS && !step_sets_defaults(step);

        if (step->kind == STEP_CREATE ||
            (is_configs &&
             steps_resets_to(&step->to.alter, &defaults->step->to.alter))) {
            steps_follow(&items[i], defaults);
        } else if (is_configs) {
            steps_follow(defaults, &items[i]);
        }
    }
}

/* The step of a pipeline runs alone: after all earlier steps, and before all
 * later ones. */
static void steps_order_pipelines(struct steps_item *items, size_t count)
{
    size_t last = 0;

    for (size_t i = 1; i < count; i++) {
        if (step_sets_pipeline(items[i].step)) {
            for (; last < i; last++) {
                steps_follow(&items[i], &items[last]);
            }
        } else if (step_sets_pipeline(items[last].step)) {
            steps_follow(&items[i], &items[last]);
        }
    }
}

void steps_queue_start(struct steps_queue *queue)
{
    struct steps_item *items =
        arena_array(queue->arena, queue->count, sizeof(*items));
    struct map topics = {0};
    struct map plugins = {0};
    struct map lineups = {0};
    struct steps_item *defaults = NULL;

    list_init(&queue->ready);
    for (size_t i = 0; i < queue->count; i++) {
        items[i].queue = queue;
        items[i].step = &queue->steps[i];
        items[i].waits = 1; /* this function's own */
        steps_order_one(&items[i], &topics, &plugins);
        if (queue->steps[i].kind == STEP_LINEUP) {
            (void)map_put(&lineups, queue->steps[i].topic, &items[i]);
        } else if (step_sets_defaults(&queue->steps[i])) {
            defaults = &items[i];
        }
    }
    if (defaults != NULL) {
        steps_order_defaults(items, queue->count, defaults);
    }
    steps_order_dead_letters(items, queue->count);
    steps_order_pipelines(items, queue->count);
    for (size_t i = 0; i < queue->count; i++) {
        steps_order_view(&items[i], &topics, &lineups);
    }
    for (size_t i = 0; i < queue->count; i++) {
        steps_release(&items[i]);
    }
    map_fini(&topics);
    map_fini(&plugins);
    map_fini(&lineups);
    queue->env = loop_env(controller_loop(queue->options.controller));
    queue->turn.run = steps_turn;
    env_soon(queue->env, &queue->turn);
}

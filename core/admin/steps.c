/* steps.c - the verb "apply": does the steps of a plan.
 *
 * Each step is a change of the metadata of its own. Many are under way at one
 * time, so that they share the syncs of the quorum's log:
 *
 *   steps_start -> steps_order: which steps wait for which
 *   steps_turn, once a turn while there is something to do:
 *       steps_begin_some, which asks the controller, and steps_tell
 *   steps_changed: a step is over, and those behind it may begin
 *
 * Steps of one topic run in their order; after one that fails, the others of
 * its topic are left out. Of the steps that attach the same plugin the first
 * runs alone: it stores the source, which the others find.
 *
 * Invariant: a change may be answered within the call that starts it, so
 * steps_changed() starts nothing. It leaves that to the next steps_turn(). */
#include "admin/admin.h"
#include "admin/steps_read.h"
#include "base/jsonwrite.h"
#include "plan/steps_change.h"

enum {
    STEPS_RUNNING_MAX = 256,
    STEPS_TELL_MS = 200, /* between two looks at who reads */
    /* Without a row for so long, one without a step says that the broker is
     * alive: a topic can have many partitions. */
    STEPS_ALIVE_MS = 3000,
};

struct steps_item {
    struct steps *steps;
    struct step *step;
    struct list node;             /* of those that may begin */
    uint32_t waits;               /* for so many steps */
    struct steps_item *next;      /* of the same topic */
    struct steps_item *followers; /* that attach the same plugin later */
    struct steps_item *next_follower;
    bool is_left_out; /* the step before it failed */
    bool is_over;
    struct str error; /* null: it succeeded */
};

/* One request. */
struct steps {
    struct admin_call *call;
    struct steps_options options;
    struct env *env;
    struct step *list;
    struct steps_item *items;
    size_t count;
    size_t told; /* rows */
    uint32_t running;
    struct list ready;
    struct env_task turn;
    struct env_timer alive;
    int64_t told_ms;
    bool has_plugin; /* a step attaches one */
};

static void steps_release(struct steps_item *item)
{
    if (--item->waits == 0) {
        list_push(&item->steps->ready, &item->node);
    }
}

/* error: null if the step succeeded. */
static void steps_end(struct steps_item *item, struct str error)
{
    struct steps *steps = item->steps;

    item->is_over = true;
    item->error = arena_str(&steps->call->arena, error);
    if (item->next != NULL) {
        item->next->is_left_out = !str_is_null(error);
        steps_release(item->next);
    }
    for (struct steps_item *follower = item->followers; follower != NULL;
         follower = follower->next_follower) {
        steps_release(follower);
    }
    env_soon(steps->env, &steps->turn);
}

/* steps_change()'s done */
static void steps_changed(void *arg, struct str error)
{
    struct steps_item *item = arg;

    item->steps->running--;
    steps_end(item, error);
}

/* Starts those that may begin, as many as a turn and the quorum should have. */
static void steps_begin_some(struct steps *steps)
{
    struct list *node;

    for (int i = 0;
         i < STEPS_RUNNING_MAX && steps->running < STEPS_RUNNING_MAX &&
         (node = list_pop(&steps->ready)) != NULL;
         i++) {
        struct steps_item *item = container_of(node, struct steps_item, node);

        if (item->is_left_out) {
            steps_end(item, STR_LIT("left out, because an earlier step of this "
                                    "topic failed"));
        } else {
            steps->running++;
            steps_change(&steps->options, item->step, steps_changed, item);
        }
    }
}

/* Writes the rows of the steps that are over, up to the first that is not. */
static void steps_tell(struct steps *steps)
{
    struct admin_call *call = steps->call;
    int64_t now_ms = env_now_ms(steps->env);

    for (; steps->told < steps->count && steps->items[steps->told].is_over;
         steps->told++) {
        fprintf(call->out, "{\"step\":%zu,\"error\":", steps->told);
        jsonwrite_text(call->out, steps->items[steps->told].error);
        fputc('}', call->out);
        (void)admin_end_row(call);
    }
    if (now_ms - steps->told_ms >= STEPS_TELL_MS) {
        steps->told_ms = now_ms;
        (void)admin_send_rows(call);
        env_timer_set(steps->env, &steps->alive, STEPS_ALIVE_MS);
    }
}

static void steps_say_alive(struct env_timer *timer)
{
    struct steps *steps = container_of(timer, struct steps, alive);

    fprintf(steps->call->out, "{\"running\":%u}", steps->running);
    (void)admin_end_row(steps->call);
    (void)admin_send_rows(steps->call);
    env_timer_set(steps->env, timer, STEPS_ALIVE_MS);
}

static void steps_settled(void *arg)
{
    struct steps *steps = arg;

    env_timer_stop(steps->env, &steps->alive);
    admin_done(steps->call);
}

/* All is done. A plugin that was attached places the next record. */
static void steps_finish(struct steps *steps)
{
    const struct admin_options *options = steps->call->options;

    if (steps->has_plugin) {
        options->settle_plugins(options->arg, steps_settled, steps);
    } else {
        steps_settled(steps);
    }
}

/* Where nobody reads the answer, no further step begins. */
static void steps_turn(struct env_task *task)
{
    struct steps *steps = container_of(task, struct steps, turn);
    bool is_gone;

    steps_tell(steps);
    is_gone = steps->call->is_gone;
    if (steps->told == steps->count || (is_gone && steps->running == 0)) {
        steps_finish(steps);
    } else if (!is_gone) {
        steps_begin_some(steps);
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

static void steps_order_one(struct steps_item *item, struct map *topics,
                            struct map *plugins)
{
    struct steps_item *before = map_put(topics, item->step->topic, item);
    struct steps_item *first = steps_find_first(item, plugins);

    if (before != NULL) {
        item->step->attached = before->step->kind == STEP_ATTACH
                                   ? before->step
                                   : before->step->attached;
        before->next = item;
        item->waits++;
    }
    if (first != NULL) {
        item->next_follower = first->followers;
        first->followers = item;
        item->waits++;
    }
}

static void steps_order(struct steps *steps)
{
    struct map topics = {0};
    struct map plugins = {0};

    list_init(&steps->ready);
    for (size_t i = 0; i < steps->count; i++) {
        struct steps_item *item = &steps->items[i];

        item->steps = steps;
        item->step = &steps->list[i];
        item->waits = 1; /* this function's own */
        steps->has_plugin |=
            item->step->kind == STEP_ATTACH || item->step->kind == STEP_LINEUP;
        steps_order_one(item, &topics, &plugins);
        steps_release(item);
    }
    map_fini(&topics);
    map_fini(&plugins);
}

static void steps_start(struct admin_call *call)
{
    struct steps *steps = ARENA_NEW(&call->arena, struct steps);
    struct why why = {{0}};

    if (steps_read(call->request, &call->arena, &steps->list, &steps->count,
                   &why) != ERR_NONE) {
        admin_fail(call, "%s", why.text);
        return;
    }
    steps->call = call;
    steps->options =
        (struct steps_options){.controller = call->options->controller,
                               .plugins = call->options->plugins,
                               .topic_defaults = call->options->topic_defaults};
    steps->env = loop_env(controller_loop(call->options->controller));
    steps->items =
        arena_array(&call->arena, steps->count, sizeof(steps->items[0]));
    steps->turn.run = steps_turn;
    steps->told_ms = env_now_ms(steps->env);
    steps->alive.fire = steps_say_alive;
    env_timer_set(steps->env, &steps->alive, STEPS_ALIVE_MS);
    steps_order(steps);
    env_soon(steps->env, &steps->turn);
}

const struct admin_verb admin_steps_verbs[] = {
    {"apply",
     "Does the steps of a plan: steps, an array. Answers with a row for each: "
     "its error, or null.",
     steps_start, ADMIN_HERE},
    {NULL, NULL, NULL, ADMIN_HERE},
};

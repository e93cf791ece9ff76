/* steps_order_core.c - see steps_order_core.h. */
#include "config/apply/steps_order_core.h"

#include "config/plan/plan_wait_core.h"

struct steps_item {
    struct steps_order *order;
    struct step *step;
    struct list node;                 /* in the list of steps that may begin */
    uint32_t waits;                   /* for so many steps */
    struct steps_item *next;          /* of the same topic */
    struct steps_follower *followers; /* other steps that wait for it */
};

struct steps_follower {
    struct steps_item *item;
    struct steps_follower *next;
    bool needs_only_plugin; /* so it can begin when the source is stored */
};

static void steps_release(struct steps_item *item)
{
    if (--item->waits == 0) {
        list_push(&item->order->ready, &item->node);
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
    } else if (step->partner != NULL) {
        plugin = step->partner->to.attach.wanted.plugin;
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
        ARENA_NEW(item->order->arena, struct steps_follower);

    *follower = (struct steps_follower){.item = item, .next = first->followers};
    first->followers = follower;
    item->waits++;
}

static void steps_order_one(struct steps_item *item, struct map *topics,
                            struct map *plugins)
{
    struct steps_item *before = map_put(topics, item->step->topic, item);
    struct steps_item *first = steps_find_first(item, plugins);

    if (before != NULL) {
        item->step->attached = step_is_partitioner(before->step)
                                   ? before->step
                                   : before->step->attached;
        before->next = item;
        item->waits++;
    }
    if (first != NULL) {
        steps_follow(item, first);
        first->followers->needs_only_plugin = true;
    }
}

/* Lets the step that creates a topic store its partitioner too. */
static void steps_join_partitioner(const struct steps_item *create)
{
    for (const struct steps_item *at = create->next;
         at != NULL && at->step->kind != STEP_DELETE; at = at->next) {
        if (step_is_partitioner(at->step)) {
            create->step->to.create.sets_partitioner = true;
            create->step->to.create.partitioner = at->step->to.attach.wanted;
            at->step->creator = create->step;
            return;
        }
    }
}

/* A partitioner must not run with a number of partitions that the file does not
 * declare beside it. So the two steps become partners. */
static void steps_pair_growth(struct step *steps, size_t count)
{
    struct map first = {0}; /* of the two, by topic */

    for (size_t i = 0; i < count; i++) {
        struct step *step = &steps[i];
        struct step *other;

        if (step->kind != STEP_PARTITIONS && !step_is_partitioner(step)) {
            continue;
        }
        other = map_put(&first, step->topic, step);
        if (other != NULL && other->kind != step->kind &&
            other->partner == NULL) {
            other->partner = step;
            step->partner = other;
        }
    }
    map_fini(&first);
}

/* Creates a declared NAME.dlq before NAME, whose creation would otherwise add
 * it with default configs. For the same reason, it is deleted after NAME. */
static void steps_order_dead_letters(struct steps_item *items, size_t count)
{
    struct map by_owner = {0};

    for (size_t i = 0; i < count; i++) {
        struct str owner = topic_name_without_dlq(items[i].step->topic);

        if ((items[i].step->kind == STEP_CREATE ||
             items[i].step->kind == STEP_DELETE) &&
            !str_is_null(owner)) {
            map_put(&by_owner, owner, &items[i]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct steps_item *dlq = map_find(&by_owner, items[i].step->topic);

        if (dlq == NULL || dlq->step->kind != items[i].step->kind) {
            continue;
        }
        if (dlq->step->kind == STEP_CREATE) {
            steps_follow(&items[i], dlq);
        } else if (&items[i] < dlq) {
            steps_follow(dlq, &items[i]);
        }
    }
    map_fini(&by_owner);
}

/* topics: the last item of each topic. lineups: the item that sets its
 * serializers. Only a later step waits for an earlier one, so they cannot wait
 * in a circle. */
static void steps_order_view(struct steps_item *item, const struct map *topics,
                             const struct map *lineups,
                             const struct topics *all)
{
    struct step *step = item->step;
    const struct topic *stored = topics_find(all, step->topic);
    struct steps_item *source;

    if (step->kind == STEP_DELETE && stored != NULL && topic_is_view(stored)) {
        step->resource = RESOURCE_VIEW;
        step->view_of = arena_str(item->order->arena, stored->view_of);
    }
    if (step->resource != RESOURCE_VIEW) {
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
            step->kind == STEP_CONFIGS && step->resource != RESOURCE_DEFAULTS;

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
        if (items[i].step->resource == RESOURCE_PIPELINE) {
            for (; last < i; last++) {
                steps_follow(&items[i], &items[last]);
            }
        } else if (items[last].step->resource == RESOURCE_PIPELINE) {
            steps_follow(&items[i], &items[last]);
        }
    }
}

void steps_order_init(struct steps_order *order, struct step *steps,
                      size_t count, const struct topics *stored,
                      struct arena *arena)
{
    struct steps_item *items = arena_array(arena, count, sizeof(*items));
    struct map topics = {0};
    struct map plugins = {0};
    struct map lineups = {0};
    struct steps_item *defaults = NULL;

    *order =
        (struct steps_order){.steps = steps, .items = items, .arena = arena};
    list_init(&order->ready);
    steps_pair_growth(steps, count);
    for (size_t i = 0; i < count; i++) {
        items[i].order = order;
        items[i].step = &steps[i];
        items[i].waits = 1; /* this function's own */
        steps_order_one(&items[i], &topics, &plugins);
        if (steps[i].kind == STEP_LINEUP) {
            (void)map_put(&lineups, steps[i].topic, &items[i]);
        } else if (steps[i].resource == RESOURCE_DEFAULTS) {
            defaults = &items[i];
        }
    }
    if (defaults != NULL) {
        steps_order_defaults(items, count, defaults);
    }
    steps_order_dead_letters(items, count);
    steps_order_pipelines(items, count);
    for (size_t i = 0; i < count; i++) {
        steps_order_view(&items[i], &topics, &lineups, stored);
        if (steps[i].kind == STEP_CREATE) {
            steps_join_partitioner(&items[i]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        steps_release(&items[i]);
    }
    map_fini(&topics);
    map_fini(&plugins);
    map_fini(&lineups);
}

/* --- the steps that a failure leaves out --- */

static struct lineage_node steps_node(const struct step *step)
{
    return (struct lineage_node){.resource = step->resource,
                                 .name = step->topic,
                                 .source = step->view_of,
                                 .pipeline = step->pipeline};
}

/* Leaves the step out if it could expose records without the earlier one. */
static void steps_guard_records(const struct steps_order *order,
                                struct step *step, const struct step *earlier,
                                const struct topics *stored)
{
    struct plan_unapplied failed = {.cause = PLAN_STEP_FAILED};
    struct plan_change change = {.node = steps_node(step),
                                 .sets_lineup = step->kind == STEP_LINEUP,
                                 .stored = stored};
    struct why why;

    plan_unapplied_add(&failed, steps_node(earlier));
    if (plan_must_wait(change, &failed, &why)) {
        step->err = ERR_INVALID;
        step->error = arena_str(order->arena, str_of(why.text));
    }
    plan_unapplied_clear(&failed);
}

static void steps_guard_defaults(struct step *step, const struct step *failed)
{
    if (step->resource == RESOURCE_DEFAULTS ||
        failed->resource == RESOURCE_DEFAULTS) {
        step->err = ERR_INVALID;
        step->error =
            step->resource == RESOURCE_DEFAULTS
                ? STR_LIT("left out, because the configs of a topic were not "
                          "changed")
                : STR_LIT("left out, because the defaults were not changed");
    }
}

struct step *steps_order_next(struct steps_order *order,
                              const struct topics *stored)
{
    struct list *node = list_pop(&order->ready);
    struct step *step;

    if (node == NULL) {
        return NULL;
    }
    step = container_of(node, struct steps_item, node)->step;
    if (step->is_joined) { /* its change is made, whatever has failed since */
        step->is_left_out = false;
        return step;
    }
    /* All steps before a pipeline are over, also those that it did not follow
     * directly. */
    for (const struct step *at = order->steps;
         step->resource == RESOURCE_PIPELINE && at < step && !step->err; at++) {
        if (at->err != ERR_NONE) {
            steps_guard_records(order, step, at, stored);
        }
    }
    if (step->is_left_out) {
        step->err = ERR_INVALID;
        step->error =
            STR_LIT("left out, because an earlier step of this topic failed");
    } else if (step->err == ERR_NONE && step->partner != NULL &&
               step->partner->err != ERR_NONE) {
        step->err = ERR_INVALID;
        step->error = STR_LIT("left out, because the partitions and the "
                              "partitioner can only change together");
    }
    return step;
}

void steps_order_share_plugin(struct steps_order *order,
                              const struct step *step)
{
    struct steps_follower **link = &order->items[step - order->steps].followers;

    while (*link != NULL) {
        if ((*link)->needs_only_plugin) {
            steps_release((*link)->item);
            *link = (*link)->next;
        } else {
            link = &(*link)->next;
        }
    }
}

void steps_order_finish(struct steps_order *order, const struct step *step,
                        const struct topics *stored)
{
    const struct steps_item *item = &order->items[step - order->steps];

    if (item->next != NULL) {
        item->next->step->is_left_out =
            step->err != ERR_NONE && item->next->step->err == ERR_NONE;
        steps_release(item->next);
    }
    for (struct steps_follower *at = item->followers; at; at = at->next) {
        struct step *later = at->item->step;

        if (step->err != ERR_NONE && later->err == ERR_NONE) {
            steps_guard_records(order, later, step, stored);
            steps_guard_defaults(later, step);
        }
        steps_release(at->item);
    }
}

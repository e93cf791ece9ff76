/* plan_wait_core.c - a function for each kind of change. Each returns
 * ERR_INVALID if the change must wait. */
#include "config/plan/plan_wait_core.h"

#include "config/plan/policy_views_core.h"

void plan_unapplied_add(struct plan_unapplied *set, struct lineage_node node)
{
    struct str *name = ARENA_NEW(&set->arena, struct str);

    *name = arena_str(&set->arena, node.name);
    if (node.resource == RESOURCE_VIEW) {
        (void)map_put(&set->views, node.name, name);
        (void)map_put(&set->sources, node.source, name);
    } else {
        (void)map_put(&set->others, node.name, name);
    }
}

void plan_unapplied_add_item(struct plan_unapplied *set,
                             const struct plan_item *item)
{
    plan_unapplied_add(set, plan_change_of(item, NULL).node);
    for (size_t i = 0; i < item->protects_count; i++) {
        (void)map_put(&set->exposed, item->protects[i], set);
    }
    for (size_t i = 0; i < item->reading_roles_count; i++) {
        (void)map_put(&set->roles, item->reading_roles[i], set);
    }
}

void plan_unapplied_clear(struct plan_unapplied *set)
{
    map_fini(&set->views);
    map_fini(&set->sources);
    map_fini(&set->others);
    map_fini(&set->exposed);
    map_fini(&set->roles);
    arena_reset(&set->arena);
}

struct plan_change plan_change_of(const struct plan_item *item,
                                  const struct topics *stored)
{
    const struct settings_pipeline *wanted = item->pipeline.wanted;

    return (struct plan_change){
        .node = {.resource = item->resource,
                 .name = item->name,
                 .source = item->view.source,
                 .pipeline = wanted == NULL ? NULL : wanted->pipeline},
        .sets_lineup = plan_item_has_lineup(item),
        .is_early = item->is_early,
        .stored = stored};
}

/* Whether the set has the topic or one of its views. */
static bool wait_has_topic_or_view(const struct plan_unapplied *set,
                                   struct str topic)
{
    return map_find(&set->others, topic) != NULL ||
           map_find(&set->sources, topic) != NULL;
}

/* A mask may be moving from the topic to a view that did not get it. */
static enum err wait_check_topic(const struct plan_change *change,
                                 const struct plan_unapplied *set,
                                 struct why *why)
{
    const struct str *view = map_find(&set->sources, change->node.name);

    if (set->cause == PLAN_STEP_FAILED && change->sets_lineup && view != NULL) {
        return why_set(why, ERR_INVALID,
                       "left out, because the step of its view %s failed",
                       view->ptr);
    }
    if (set->cause == PLAN_REQUEST_FAILED &&
        wait_has_topic_or_view(set, change->node.name)) {
        return why_set(
            why, ERR_INVALID,
            "left out, because an earlier step of this topic failed");
    }
    return ERR_NONE;
}

/* The view could show fields that its source is declared to mask. */
static enum err wait_check_view(const struct plan_change *change,
                                const struct plan_unapplied *set,
                                struct why *why)
{
    struct str source = change->node.source;
    bool may_show_more =
        change->sets_lineup && map_find(&set->others, source) != NULL;

    if (set->cause == PLAN_STEP_FAILED && may_show_more) {
        return why_set(why, ERR_INVALID,
                       "left out, because a step of its source failed");
    }
    if (set->cause == PLAN_REQUEST_FAILED &&
        wait_has_topic_or_view(set, source)) {
        return why_set(why, ERR_INVALID,
                       "left out, because a step of its source or of another "
                       "view of it failed");
    }
    if (set->cause == PLAN_NOT_SELECTED && may_show_more && !change->is_early) {
        return why_set(why, ERR_INVALID,
                       "was not %s, because the serializers of its source "
                       "differ from the file: run `tidemark apply`",
                       topics_find(change->stored, change->node.name) == NULL
                           ? "created"
                           : "changed");
    }
    return ERR_NONE;
}

/* The links of a pipeline to topics that it does not own. If its source is a
 * view, the view's source counts too. */
static struct lineage wait_list_used(struct lineage_node node,
                                     const struct topics *stored,
                                     struct arena *arena)
{
    struct lineage all = lineage_of(node, arena);
    struct lineage used = {
        .links = arena_array(arena, 2 * all.count, sizeof(*used.links))};

    for (size_t i = 0; i < all.count; i++) {
        struct lineage_link link = all.links[i];
        const struct topic *topic = topics_find(stored, link.topic);

        if (lineage_is_input(&link) || link.role == LINEAGE_TARGET) {
            used.links[used.count++] = link;
        }
        if (link.role == LINEAGE_SOURCE && topic != NULL &&
            topic_is_view(topic)) {
            link.topic = topic->view_of;
            used.links[used.count++] = link;
        }
    }
    return used;
}

static bool wait_lists(const struct lineage *list, struct str topic)
{
    for (size_t i = 0; i < list->count; i++) {
        if (str_eq(list->links[i].topic, topic)) {
            return true;
        }
    }
    return false;
}

/* A topic or view of the set that the changed pipeline would use; NULL: there
 * is none. exempt: its topics do not count; may be NULL. */
static const struct str *wait_find_used(const struct plan_change *change,
                                        const struct plan_unapplied *set,
                                        const struct pipeline *exempt)
{
    struct arena arena = {0};
    struct lineage after = wait_list_used(change->node, change->stored, &arena);
    struct lineage before = {0};
    const struct str *found = NULL;

    if (exempt != NULL) {
        before =
            wait_list_used(lineage_pipeline(exempt), change->stored, &arena);
    }
    for (size_t i = 0; i < after.count && found == NULL; i++) {
        struct str name = after.links[i].topic;

        if (!wait_lists(&before, name)) {
            found = map_find(&set->views, name);
            found = found != NULL ? found : map_find(&set->others, name);
        }
    }
    arena_reset(&arena);
    return found;
}

/* The pipeline could copy records that are declared to be masked or checked. */
static enum err wait_check_pipeline(const struct plan_change *change,
                                    const struct plan_unapplied *set,
                                    struct why *why)
{
    const struct pipeline *now;
    const struct str *name;

    if (!change->sets_lineup ||
        map_count(&set->views) + map_count(&set->others) == 0) {
        return ERR_NONE;
    }
    switch (set->cause) {
    case PLAN_STEP_FAILED:
        name = wait_find_used(change, set, NULL);
        return name == NULL
                   ? ERR_NONE
                   : why_set(why, ERR_INVALID,
                             "left out, because a step of %s %s failed",
                             map_find(&set->views, *name) != NULL ? "view"
                                                                  : "topic",
                             name->ptr);
    case PLAN_REQUEST_FAILED:
        return why_set(why, ERR_INVALID,
                       "left out, because an earlier step failed");
    case PLAN_NOT_SELECTED:
        break;
    }
    /* The difference may be a later apply's, and may last. It must not block
     * each edit of a pipeline that already uses the topic. */
    now = pipelines_find(change->stored->pipelines, change->node.name);
    name = wait_find_used(change, set, now);
    return name == NULL
               ? ERR_NONE
               : why_set(why, ERR_INVALID,
                         "was not %s, because \"%s\" differs from the "
                         "file: run `tidemark apply`",
                         now == NULL ? "created" : "changed", name->ptr);
}

/* The topic or view may show more than the new reader is meant to see. */
static enum err wait_check_security(const struct policy_item *item,
                                    const struct plan_unapplied *set,
                                    struct why *why)
{
    if (policy_views_grants_read(item, &set->views)) {
        return why_set(
            why, ERR_INVALID,
            "left out, because the step of a view that it covers failed");
    }
    if (policy_views_grants_read(item, &set->exposed) ||
        (item->action == POLICY_ADD && item->change.kind == AUTH_ADD_ROLE &&
         map_find(&set->roles, item->change.role) != NULL)) {
        return why_set(
            why, ERR_INVALID,
            "left out, because a failed step may leave its records unmasked");
    }
    return ERR_NONE;
}

bool plan_must_wait(struct plan_change change,
                    const struct plan_unapplied *unapplied, struct why *why)
{
    if (change.security != NULL) {
        return wait_check_security(change.security, unapplied, why) != ERR_NONE;
    }
    switch (change.node.resource) {
    case RESOURCE_VIEW:
        return wait_check_view(&change, unapplied, why) != ERR_NONE;
    case RESOURCE_PIPELINE:
        return wait_check_pipeline(&change, unapplied, why) != ERR_NONE;
    case RESOURCE_TOPIC:
    case RESOURCE_GROUPS:
    case RESOURCE_DEFAULTS:
        break;
    }
    return wait_check_topic(&change, unapplied, why) != ERR_NONE;
}

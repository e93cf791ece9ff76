/* plan_recount.c - the records that a saved plan would delete today.
 *
 * Records grow older, and new ones arrive, between the review and the apply. */
#include "config/trial/plan_look_private.h"

#include "config/plan/plan_warnings.h"
#include "metadata/model/defaults_core.h"

/* A plan may delete twice as many records as it has counted, and these. */
enum { RECOUNT_SLACK = 10 };

/* The defaults that count once the saved plan is applied. */
static struct topic_settings recount_defaults(const struct state *state,
                                              const struct plan *saved,
                                              struct arena *arena)
{
    struct cluster_configs *after = cluster_configs_ref(state->configs);
    struct topic_settings defaults = state->topics.own_defaults;
    struct jsontree *step;
    struct why why;

    for (size_t i = 0; i < saved->count; i++) {
        if (saved->items[i].resource == RESOURCE_DEFAULTS &&
            !jsontree_parse(saved->items[i].saved_step, arena, &step, &why)) {
            for (const struct jsontree *at =
                     jsontree_member(step, "set")->first;
                 at != NULL; at = at->next) {
                defaults_put_dynamic(&after, at->name,
                                     jsontree_member(at, "to")->text);
            }
        }
    }
    defaults_override(after, &defaults);
    cluster_configs_unref(after);
    return defaults;
}

/* The configs that a step sets. */
static void recount_take_configs(const struct topic_settings *defaults,
                                 const struct jsontree *set,
                                 struct plan_item *item, struct arena *arena)
{
    size_t count = 0;

    for (const struct jsontree *at = set->first; at != NULL; at = at->next) {
        count++;
    }
    item->configs = arena_array(arena, count, sizeof(*item->configs));
    for (const struct jsontree *at = set->first; at != NULL; at = at->next) {
        const struct topic_config *config = topic_config_find(at->name);
        struct str to = jsontree_member(at, "to")->text;

        if (config != NULL && str_is_null(to)) {
            to = topic_config_text(config, defaults, arena);
        }
        item->configs[item->configs_count++] =
            (struct plan_config){.name = at->name, .to = to};
    }
}

/* The saved item with the parts of its step that decide about records. */
static struct plan_item recount_item(const struct plan_look *look,
                                     const struct topic_settings *defaults,
                                     const struct plan_item *saved,
                                     struct arena *arena)
{
    struct plan_item item = {.kind = PLAN_UNMANAGED,
                             .resource = saved->resource,
                             .name = saved->name};
    struct settings_lineup *lineup;
    struct jsontree *step;
    struct why why;

    if (saved->kind == PLAN_DELETE && saved->resource == RESOURCE_TOPIC) {
        item.kind = PLAN_DELETE;
    }
    if ((saved->kind != PLAN_CONFIGS && saved->kind != PLAN_LINEUP) ||
        jsontree_parse(saved->saved_step, arena, &step, &why) != ERR_NONE) {
        return item;
    }
    item.kind = saved->kind;
    if (item.kind == PLAN_CONFIGS) {
        recount_take_configs(defaults, jsontree_member(step, "set"), &item,
                             arena);
        return item;
    }
    lineup = ARENA_NEW(arena, struct settings_lineup);
    lineup->has_dead_letters =
        jsontree_member(step, "dead_letters")->whole != 0;
    lineup->dead_letter_retention_ms = jsontree_number(step, "retention_ms");
    item.lineup = lineup;
    item.lineup_now = topics_find_lineup(&look->state.topics, item.name);
    return item;
}

/* A topic's loss of which the saved plan did not warn; NULL: none. */
static const struct plan_loss *recount_find_new(const struct plan_loss *then,
                                                const struct plan_loss *now,
                                                struct arena *arena)
{
    const char *names = then == NULL ? NULL : then->part_names.ptr;

    /* Both lists are sorted. */
    for (size_t i = 0; now != NULL && i < now->parts_count; i++) {
        const char *name =
            arena_printf(arena, " %s ", now->parts[i].topic.ptr).ptr;

        names = names == NULL ? NULL : strstr(names, name);
        if (names == NULL) {
            return &now->parts[i];
        }
    }
    return then == NULL ? now : NULL;
}

enum err plan_look_at_saved(struct plan_look *look, const struct plan *saved,
                            struct why *why)
{
    struct arena arena = {0};
    struct plan_item *items = arena_array(&arena, saved->count, sizeof(*items));
    struct topic_settings defaults =
        recount_defaults(&look->state, saved, &arena);
    enum err err = ERR_NONE;

    for (size_t i = 0; i < saved->count; i++) {
        items[i] = recount_item(look, &defaults, &saved->items[i], &arena);
    }
    plan_look_at_usage(look, items, saved->count, &arena);
    for (size_t i = 0; i < saved->count && !err; i++) {
        const struct plan_loss *then = plan_item_deleted(&saved->items[i]);
        const struct plan_loss *now = plan_item_deleted(&items[i]);
        const struct plan_loss *unwarned = recount_find_new(then, now, &arena);

        if (unwarned != NULL) {
            err = why_set(why, ERR_INVALID,
                          "the saved plan is stale: it warned of no deleted "
                          "records in topic \"%.*s\", but would now delete %s; "
                          "run `tidemark plan --out` again",
                          STR_ARG(unwarned->topic),
                          plan_loss_amount(unwarned, &arena));
        } else if (now != NULL && then != NULL &&
                   now->records > 2 * then->records + RECOUNT_SLACK) {
            err = why_set(why, ERR_INVALID,
                          "the saved plan is stale: it would now delete %s of "
                          "topic \"%.*s\", and had counted %lld; run `tidemark "
                          "plan --out` again",
                          plan_loss_amount(now, &arena), STR_ARG(now->topic),
                          (long long)then->records);
        }
    }
    arena_reset(&arena);
    return err;
}

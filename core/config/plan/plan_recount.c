/* plan_recount.c - the records that a saved plan would delete today.
 *
 * Records grow older, and new ones arrive, between the review and the apply. */
#include "config/plan/plan_look_private.h"

#include "config/plan/plan_text.h"

/* The configs that a step sets. */
static void recount_take_configs(const struct plan_look *look,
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
            to = topic_config_text(config, &look->state.topics.defaults, arena);
        }
        item->configs[item->configs_count++] =
            (struct plan_config){.name = at->name, .to = to};
    }
}

/* The saved item with the parts of its step that decide about records. */
static struct plan_item recount_item(const struct plan_look *look,
                                     const struct plan_item *saved,
                                     struct arena *arena)
{
    struct plan_item item = {.kind = PLAN_UNMANAGED, .topic = saved->topic};
    struct settings_lineup *lineup;
    struct jsontree *step;
    struct why why;

    if ((saved->kind != PLAN_CONFIGS && saved->kind != PLAN_LINEUP) ||
        jsontree_parse(saved->saved_step, arena, &step, &why) != ERR_NONE) {
        return item;
    }
    item.kind = saved->kind;
    if (item.kind == PLAN_CONFIGS) {
        recount_take_configs(look, jsontree_member(step, "set"), &item, arena);
        return item;
    }
    lineup = ARENA_NEW(arena, struct settings_lineup);
    lineup->has_dead_letters =
        jsontree_member(step, "dead_letters")->whole != 0;
    lineup->dead_letter_retention_ms = jsontree_number(step, "retention_ms");
    item.lineup = lineup;
    item.lineup_now = topics_find_lineup(&look->state.topics, item.topic);
    return item;
}

enum err plan_look_at_saved(struct plan_look *look, const struct plan *saved,
                            FILE *warnings, struct why *why)
{
    struct arena arena = {0};
    struct plan_item *items = arena_array(&arena, saved->count, sizeof(*items));
    enum err err = ERR_NONE;

    for (size_t i = 0; i < saved->count; i++) {
        items[i] = recount_item(look, &saved->items[i], &arena);
    }
    plan_look_at_usage(look, items, saved->count, &arena);
    for (size_t i = 0; i < saved->count && !err; i++) {
        const struct plan_loss *then = saved->items[i].loss;
        const struct plan_loss *now = items[i].loss;

        if (now != NULL && then == NULL) {
            err = why_set(why, ERR_INVALID,
                          "the saved plan is stale: it warned of no deleted "
                          "records in topic \"%.*s\", but would now delete %s; "
                          "run `tidemark plan --out` again",
                          STR_ARG(now->topic), plan_loss_amount(now, &arena));
        } else if (now != NULL && now->records > then->records) {
            fprintf(warnings,
                    "warning: the saved plan now deletes %s of topic %.*s; it "
                    "had counted %lld\n",
                    plan_loss_amount(now, &arena), STR_ARG(now->topic),
                    (long long)then->records);
        }
    }
    arena_reset(&arena);
    return err;
}

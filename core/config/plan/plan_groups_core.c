/* plan_groups_core.c - compares the declared assignors and queues with the
 * cluster. All groups share one lineup, so they change in one step. */
#include "config/plan/plan_private.h"

#include "metadata/model/stored_queue_core.h"

/* The open records of a group that these settings drop. */
static int64_t plan_count_dropped(const struct state *state,
                                  const struct lineup *lineup,
                                  const struct offsets_group *group)
{
    struct queue_settings settings =
        queue_settings_of(lineup, &state->group_configs, state->schema_version,
                          str_sub(group->group_id, group->group_id_bytes));
    int64_t count = 0;

    for (int32_t t = 0; !settings.has_dead_letters && t < group->count; t++) {
        for (int32_t i = 0; i < group->topics[t].count; i++) {
            count += stored_queue_count_dead(group->topics[t].items[i].queue,
                                             settings.deliveries);
        }
    }
    return count;
}

struct lineup plan_outline_groups(const struct settings_lineup *wanted,
                                  struct arena *arena)
{
    struct attachment *items =
        arena_array(arena, (size_t)wanted->count, sizeof(*items));

    for (int32_t i = 0; i < wanted->count; i++) {
        items[i].stage = wanted->items[i].spec.stage;
        items[i].pattern = wanted->items[i].spec.pattern;
        items[i].queue = wanted->items[i].spec.queue;
        items[i].plugin = wanted->items[i].spec.plugin;
        items[i].options = wanted->items[i].spec.options;
    }
    return (struct lineup){.items = items, .count = wanted->count};
}

static void plan_warn_of_queues(struct plan_work *work, struct plan_item *item,
                                const struct settings_lineup *wanted)
{
    const struct state *state = work->input->state;
    struct lineup after = plan_outline_groups(wanted, work->arena);
    const struct offsets_group *group;
    int64_t count = 0;

    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        int64_t more = plan_count_dropped(state, &after, group) -
                       plan_count_dropped(state, item->lineup_now, group);

        count += MAX(more, 0);
    }
    if (count > 0) {
        item->drops_jobs = true;
        plan_warn(work->arena, item,
                  arena_printf(
                      work->arena,
                      "this drops %lld open record%s that failed too often "
                      "or await a dead letter (see the SQL table "
                      "queue_ranges): remove dead_letter = false to keep them",
                      (long long)count, count == 1 ? "" : "s"));
    }
}

void plan_compare_groups(struct plan_work *work)
{
    const struct settings *settings = work->input->settings;
    const struct settings_lineup *wanted = settings->assignors;
    const struct lineup *now = state_assignors(work->input->state);
    bool has_queues = settings->has_queues || lineup_has_queues(now);
    const char *part = has_queues ? "settings" : "assignors";
    struct plan_item *item;
    struct why why;

    if (wanted == NULL) {
        if (lineup_count(now) > 0) {
            plan_add(work, PLAN_UNMANAGED, RESOURCE_GROUPS, part);
        }
        return;
    }
    if (settings->has_queues && state_allows_queues(work->input->state, &why)) {
        plan_add(work, PLAN_ERROR, RESOURCE_GROUPS, part)->why =
            arena_str(work->arena, str_of(why.text));
        return;
    }
    item = plan_add(work, PLAN_LINEUP, RESOURCE_GROUPS, part);
    item->file = wanted->file;
    item->line = wanted->line;
    if (!plan_compare_lineup(work, item, wanted)) {
        work->count--;
    } else if (has_queues && item->plugins_count > 0) {
        plan_warn_of_queues(work, item, wanted);
    }
}

void plan_list_group_configs(struct plan_work *work)
{
    const struct sorted_list *all = &work->input->state->group_configs;

    for (int32_t i = 0; i < all->count; i++) {
        const struct group_config *config = sorted_list_at(all, i);
        struct plan_item *item =
            plan_add(work, PLAN_UNMANAGED, RESOURCE_GROUPS, "configs");

        item->place = i + 1;
        item->why = arena_printf(
            work->arena,
            "%.*s: %.*s=%.*s (drift: set by a client, wins over the file; "
            "delete it with an admin client or kafka-configs)",
            STR_ARG(config->group_id), STR_ARG(config->name),
            STR_ARG(config->value));
    }
}

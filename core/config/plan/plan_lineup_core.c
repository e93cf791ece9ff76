/* plan_lineup_core.c - compares serializers by their place, and assignors by
 * their pattern. */
#include "config/plan/plan_failures_core.h"
#include "config/plan/plan_private.h"
#include "metadata/model/stored_queue_core.h"

/* The place in now of the item that wanted->items[place] replaces; -1: none. */
static int32_t plan_find_forerunner(const struct lineup *now,
                                    const struct settings_plugin *wanted,
                                    int32_t place)
{
    for (int32_t i = 0; i < lineup_count(now); i++) {
        if (str_is_null(wanted->spec.pattern)
                ? i == place
                : now->items[i].stage == wanted->spec.stage &&
                      str_eq(now->items[i].pattern, wanted->spec.pattern)) {
            return i;
        }
    }
    return -1;
}

/* Lists the plugins that are added, changed or removed; gives how many. */
static size_t plan_pair_plugins(struct plan_work *work,
                                const struct settings_lineup *wanted,
                                const struct lineup *now,
                                struct plan_plugin *out)
{
    bool *stays =
        arena_array(work->arena, (size_t)lineup_count(now), sizeof(bool));
    size_t count = 0;

    for (int32_t i = 0; i < wanted->count; i++) {
        int32_t old = plan_find_forerunner(now, &wanted->items[i], i);

        out[count] = (struct plan_plugin){.wanted = &wanted->items[i]};
        if (old >= 0) {
            stays[old] = true;
            out[count].attached = lineup_at(now, old);
        }
        count += !plan_plugin_is_same(work, &out[count]) || old < 0;
    }
    for (int32_t i = 0; i < lineup_count(now); i++) {
        if (!stays[i]) {
            out[count] = (struct plan_plugin){.attached = &now->items[i]};
            (void)plan_plugin_is_same(work, &out[count++]);
        }
    }
    return count;
}

/* The place in now of the first unpaired plugin with the wanted pattern, or of
 * the first such serializer with the wanted name; -1: none. */
static int32_t plan_find_namesake(const struct lineup *now,
                                  const struct attachment_spec *wanted,
                                  const bool *is_paired)
{
    for (int32_t i = 0; i < lineup_count(now); i++) {
        if (!is_paired[i] && now->items[i].stage == wanted->stage &&
            (str_is_null(wanted->pattern)
                 ? str_eq(now->items[i].plugin, wanted->plugin)
                 : str_eq(now->items[i].pattern, wanted->pattern))) {
            return i;
        }
    }
    return -1;
}

static void plan_list_chain(struct plan_work *work, struct plan_item *item)
{
    const struct lineup *now = item->lineup_now;
    size_t stored = (size_t)lineup_count(now);
    size_t count = (size_t)item->lineup->count;
    struct plan_plugin *chain =
        arena_array(work->arena, count + stored, sizeof(*chain));
    bool *is_paired = arena_array(work->arena, stored, sizeof(bool));

    for (size_t i = 0; i < count; i++) {
        const struct settings_plugin *wanted = &item->lineup->items[i];
        int32_t old = plan_find_namesake(now, &wanted->spec, is_paired);

        chain[i].wanted = wanted;
        if (old >= 0) {
            is_paired[old] = true;
            chain[i].attached = &now->items[old];
        }
    }
    for (size_t i = 0; i < stored; i++) {
        if (!is_paired[i]) {
            chain[count++].attached = &now->items[i];
        }
    }
    for (size_t i = 0; i < count; i++) {
        chain[i].is_same = plan_plugin_is_same(work, &chain[i]);
    }
    item->chain = chain;
    item->chain_count = count;
}

void plan_fill_lineup(struct plan_work *work, struct plan_item *item,
                      const struct settings_lineup *wanted,
                      const struct lineup *now)
{
    struct plan_plugin *plugins = arena_array(
        work->arena, (size_t)wanted->count + (size_t)lineup_count(now),
        sizeof(*plugins));

    item->lineup = wanted;
    item->lineup_now = now;
    item->plugins = plugins;
    item->plugins_count = plan_pair_plugins(work, wanted, now, plugins);
    plan_list_chain(work, item);
}

/* Replaces a retention of dead letters that a broker skips. New dead letters
 * then stay for ever. */
static const struct settings_lineup *
plan_settle_retention(struct plan_work *work,
                      const struct settings_lineup *wanted,
                      const struct lineup *now)
{
    struct settings_lineup *copy;

    if (!wanted->keeps_retention) {
        return wanted;
    }
    copy = ARENA_NEW(work->arena, struct settings_lineup);
    *copy = *wanted;
    copy->dead_letter_retention_ms = now == NULL || !now->has_dead_letters
                                         ? -1
                                         : now->dead_letter_retention_ms;
    return copy;
}

/* The open records of a group that these settings drop. */
static int64_t plan_count_dropped(const struct state *state,
                                  const struct lineup *lineup,
                                  const struct offsets_group *group)
{
    struct queue_settings settings =
        queue_settings_of(lineup, &state->group_configs,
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

static void plan_warn_of_queues(struct plan_work *work, struct plan_item *item,
                                const struct settings_lineup *wanted)
{
    const struct state *state = work->input->state;
    struct attachment *items =
        arena_array(work->arena, (size_t)wanted->count, sizeof(*items));
    struct lineup after = {.items = items, .count = wanted->count};
    const struct offsets_group *group;
    int64_t count = 0;

    for (int32_t i = 0; i < wanted->count; i++) {
        items[i].stage = wanted->items[i].spec.stage;
        items[i].pattern = wanted->items[i].spec.pattern;
        items[i].queue = wanted->items[i].spec.queue;
    }
    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        int64_t more = plan_count_dropped(state, &after, group) -
                       plan_count_dropped(state, item->lineup_now, group);

        count += MAX(more, 0);
    }
    if (count > 0) {
        plan_warn(
            work->arena, item,
            arena_printf(work->arena,
                         "this drops %lld open record%s that failed too often "
                         "or await a dead letter (see the SQL table "
                         "queue_ranges): set dead_letter = true to keep them",
                         (long long)count, count == 1 ? "" : "s"));
    }
}

void plan_compare_lineup(struct plan_work *work,
                         const struct settings_topic *wanted,
                         const struct topic *topic)
{
    static const struct settings_lineup none;
    const struct lineup *now =
        topics_find_lineup(&work->input->state->topics,
                           str_of(wanted == NULL ? "" : wanted->name));
    const struct settings_lineup *lineup = work->input->settings->assignors;
    bool has_queues =
        work->input->settings->has_queues || lineup_has_queues(now);
    const char *part = wanted != NULL ? "serializers"
                       : has_queues   ? "settings"
                                      : "assignors";
    bool is_view = wanted != NULL && wanted->view != NULL;
    struct plan_item *item;
    struct why why;

    if (wanted != NULL) {
        lineup = wanted->absent ? &none : wanted->serializers;
    }
    if (lineup == NULL) {
        if (lineup_count(now) > 0) {
            plan_add(work, PLAN_UNMANAGED, wanted, topic, part);
        }
        return;
    }
    if (wanted == NULL && work->input->settings->has_queues &&
        state_allows_queues(work->input->state, &why)) {
        plan_add(work, PLAN_ERROR, NULL, NULL, part)->why =
            arena_str(work->arena, str_of(why.text));
        return;
    }
    lineup = plan_settle_retention(work, lineup, now);
    item = plan_add(work, is_view ? PLAN_VIEW : PLAN_LINEUP, wanted, topic,
                    is_view ? NULL : part);
    plan_fill_lineup(work, item, lineup, now);
    if (wanted == NULL && has_queues && item->plugins_count > 0) {
        plan_warn_of_queues(work, item, lineup);
    }
    if (now != NULL) {
        item->failure = plan_failures_claim(
            work->input->failures, now->topic,
            lineup_stage(now->topic, now->pipeline), work->arena);
    }
    if (item->plugins_count == 0 && str_is_null(item->failure) &&
        (!is_view || (topic != NULL &&
                      str_eq(topic->view_definition, wanted->definition))) &&
        (now == NULL ||
         (now->has_dead_letters == lineup->has_dead_letters &&
          now->dead_letter_retention_ms == lineup->dead_letter_retention_ms))) {
        work->count--; /* nothing differs */
    }
}

void plan_list_group_configs(struct plan_work *work)
{
    const struct sorted_list *all = &work->input->state->group_configs;

    for (int32_t i = 0; i < all->count; i++) {
        const struct group_config *config = sorted_list_at(all, i);
        struct plan_item *item =
            plan_add(work, PLAN_UNMANAGED, NULL, NULL, "configs");

        item->place = i + 1;
        item->why = arena_printf(
            work->arena,
            "%.*s: %.*s=%.*s (drift: set by a client, wins over the file; "
            "delete it with an admin client or kafka-configs)",
            STR_ARG(config->group_id), STR_ARG(config->name),
            STR_ARG(config->value));
    }
}

/* plan_lineup_core.c - compares serializers by their place, and assignors by
 * their pattern. */
#include "config/plan/plan_failures_core.h"
#include "config/plan/plan_private.h"
#include "metadata/model/letters_core.h"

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

bool plan_compare_lineup(struct plan_work *work, struct plan_item *item,
                         const struct settings_lineup *wanted)
{
    const struct lineup *now =
        topics_find_lineup(&work->input->state->topics, item->name);

    wanted = plan_settle_retention(work, wanted, now);
    plan_fill_lineup(work, item, wanted, now);
    if (now == NULL) {
        return item->plugins_count > 0;
    }
    item->failure = plan_failures_claim(work->input->failures, now->topic,
                                        lineup_stage(now->topic, now->pipeline),
                                        work->arena);
    return item->plugins_count > 0 || !str_is_null(item->failure) ||
           now->has_dead_letters != wanted->has_dead_letters ||
           now->dead_letter_retention_ms != wanted->dead_letter_retention_ms;
}

const struct topic *plan_find_letters(const struct topics *topics,
                                      struct str name,
                                      const struct settings_lineup *wanted,
                                      struct topic_settings *after)
{
    const struct lineup *now = topics_find_lineup(topics, name);
    const struct topic *owner = topics_find(topics, name);
    int64_t kept_ms = owner == NULL ? 0 : letters_kept_ms(&owner->settings);
    int64_t wanted_ms = wanted->dead_letter_retention_ms;
    char room[TOPIC_NAME_BYTES_MAX];
    const struct topic *dlq =
        topics_find(topics, topic_name_of_dead_letters(name, room));

    if (dlq == NULL || !wanted->has_dead_letters ||
        wanted_ms == (now == NULL ? 0 : now->dead_letter_retention_ms)) {
        return NULL;
    }
    *after = dlq->settings;
    after->retention_ms = wanted_ms == 0
                              ? letters_retention_ms(kept_ms, &topics->defaults)
                              : wanted_ms;
    return dlq;
}

/* A broker takes the serializers without a retention that could delete dead
 * letters, and reports that. */
static const struct settings_lineup *
plan_keep_letters(struct plan_work *work, const struct settings_topic *wanted,
                  const struct topic *topic)
{
    const struct topics *topics = &work->input->state->topics;
    const struct lineup *now = topics_find_lineup(topics, str_of(wanted->name));
    struct settings_lineup *copy;
    struct topic_settings after;
    const struct topic *dlq = plan_find_letters(topics, str_of(wanted->name),
                                                wanted->serializers, &after);

    if (dlq == NULL || !topic_settings_keep_less(&dlq->settings, &after)) {
        return wanted->serializers;
    }
    plan_add_topic(work, PLAN_ERROR, wanted, topic, "dead_letter")->why =
        STR_LIT("a shorter retention could delete dead letters, so only "
                "`tidemark apply` sets it");
    copy = ARENA_NEW(work->arena, struct settings_lineup);
    *copy = *wanted->serializers;
    copy->dead_letter_retention_ms = now != NULL && now->has_dead_letters
                                         ? now->dead_letter_retention_ms
                                         : dlq->settings.retention_ms;
    return copy;
}

void plan_compare_serializers(struct plan_work *work,
                              const struct settings_topic *wanted,
                              const struct topic *topic)
{
    static const struct settings_lineup none;
    const struct settings_lineup *lineup =
        wanted->absent ? &none : wanted->serializers;
    const struct topics *topics = &work->input->state->topics;
    struct plan_item *item;

    if (lineup == NULL) {
        if (lineup_count(topics_find_lineup(topics, str_of(wanted->name))) >
            0) {
            plan_add_topic(work, PLAN_UNMANAGED, wanted, topic, "serializers");
        }
        return;
    }
    if (work->input->is_for_broker && !wanted->absent) {
        lineup = plan_keep_letters(work, wanted, topic);
    }
    item = plan_add_topic(work, PLAN_LINEUP, wanted, topic, "serializers");
    item->is_early = topic == NULL;
    if (!plan_compare_lineup(work, item, lineup)) {
        work->count--;
    }
}

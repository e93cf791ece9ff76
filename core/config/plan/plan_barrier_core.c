/* plan_barrier_core.c - finds the items that apply carries out behind a
 * barrier, because their topic has keep_order, and the items that this key
 * forbids.
 *
 * It follows partitioning_needs_barrier(), which needs stored plugins. A plan
 * for a broker or a rollback leaves the refusals to the state. */
#include "config/plan/plan_private.h"

#include "base/array.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/partitioning_core.h"
#include "metadata/state/readers_core.h"

/* The items of one topic; NULL: the plan has none of the kind. */
struct barrier_items {
    struct plan_item *growth;
    struct plan_item *partitioner;
    struct plan_item *serializers;
};

static struct barrier_items plan_find_parts(struct plan_work *work,
                                            size_t first)
{
    struct barrier_items found = {0};

    for (size_t i = first; i < work->count; i++) {
        struct plan_item *item = &work->items[i];

        if (item->kind == PLAN_PARTITIONS) {
            found.growth = item;
        } else if (item->kind == PLAN_PLUGIN) {
            found.partitioner = item;
        } else if (item->kind == PLAN_LINEUP) {
            found.serializers = item;
        }
    }
    return found;
}

/* Whether the partitioner changes in more than the two keys of its topic. */
static bool plan_changes_rule(struct plan_work *work,
                              const struct plan_item *item)
{
    struct plan_plugin pair = item->topic.partitioner;
    struct settings_plugin rule = *pair.wanted;

    rule.spec.keep_order = pair.attached->keep_order;
    rule.spec.active_partitions = pair.attached->active_partitions;
    pair.wanted = &rule;
    return !plan_plugin_is_same(work, &pair);
}

static bool plan_is_included(const struct attachment_spec *serializer)
{
    return partitioning_includes(&(struct attachment){
        .mode = str_eq(serializer->words.mode, STR_LIT("live"))
                    ? ATTACHMENT_LIVE
                    : ATTACHMENT_SHADOW,
        .flags = serializer->flags});
}

/* Whether the serializers change that make the partitioner's input. */
static bool plan_changes_input(struct plan_work *work,
                               const struct plan_item *item)
{
    int32_t stored = lineup_count(item->lineup_now);
    int32_t old = 0;

    for (int32_t next = 0;; next++, old++) {
        struct plan_plugin pair = {0};

        while (next < item->lineup->count &&
               !plan_is_included(&item->lineup->items[next].spec)) {
            next++;
        }
        while (old < stored &&
               !partitioning_includes(&item->lineup_now->items[old])) {
            old++;
        }
        pair.attached = old < stored ? &item->lineup_now->items[old] : NULL;
        pair.wanted =
            next < item->lineup->count ? &item->lineup->items[next] : NULL;
        if (pair.attached == NULL || pair.wanted == NULL) {
            return pair.attached != NULL || pair.wanted != NULL;
        }
        if (!plan_plugin_is_same(work, &pair)) {
            return true;
        }
    }
}

/* A group that reads the topic and its views is listed once. */
static void plan_list_readers(struct plan_work *work, const struct topic *topic,
                              struct plan_topic *out)
{
    struct topic_readers all =
        readers_in_order(work->input->state, topic, work->arena);

    for (int32_t i = 0; i < all.count; i++) {
        struct str id = all.items[i].place.group_id;

        if (i == 0 || !str_eq(id, all.items[i - 1].place.group_id)) {
            *ARRAY_PUSH_LEAN(work->arena, out->readers, out->readers_count) =
                arena_str(work->arena, id);
        }
    }
}

/* item: may be NULL. */
static void plan_add_barrier(struct plan_work *work, const struct topic *topic,
                             const struct topic_settings *after,
                             struct plan_item *item)
{
    if (item == NULL) {
        return;
    }
    if ((after->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0 &&
        !work->input->is_for_broker) {
        item->kind = PLAN_ERROR;
        item->is_early = false;
        item->why = STR_LIT(PARTITIONING_COMPACTED);
        return;
    }
    item->topic.keeps_order = true;
    plan_list_readers(work, topic, &item->topic);
}

/* Until now the clients have placed the records, and no pause can stop that. */
static void plan_check_first(struct plan_work *work, const struct topic *topic,
                             struct plan_item *item)
{
    if (!work->input->is_for_broker &&
        readers_in_order(work->input->state, topic, work->arena).count > 0) {
        item->kind = PLAN_ERROR;
        item->is_early = false;
        item->why = STR_LIT(
            "keep_order cannot keep the order while the topic gets its first "
            "live partitioner: without keep_order and without new partitions, "
            "first apply only the partitioner that moves no key (partitioner "
            "= \"murmur2\" for Java's clients, \"crc32\" for librdkafka), and "
            "then this change");
    }
}

void plan_mark_barriers(struct plan_work *work, const struct topic *topic,
                        const struct topic_settings *after, size_t first)
{
    struct barrier_items items = plan_find_parts(work, first);
    const struct settings_plugin *wanted =
        items.partitioner == NULL ? NULL
                                  : items.partitioner->topic.partitioner.wanted;
    bool changes_count =
        topic->active_count != plan_count_active(topic, wanted,
                                                 items.growth == NULL
                                                     ? topic->partitions_count
                                                     : items.growth->topic.to);

    if (mirror_is_read_only(topic->settings.mirror) ||
        (wanted == NULL ? !topic_keeps_order(topic)
                        : str_is_null(wanted->spec.keep_order))) {
        return;
    }
    if (wanted != NULL && (!topic_has_partitioner(topic) ||
                           topic->partitioner->mode != ATTACHMENT_LIVE)) {
        plan_check_first(work, topic, items.partitioner);
        return;
    }
    if (changes_count) {
        plan_add_barrier(work, topic, after, items.growth);
    }
    if (wanted != NULL &&
        (changes_count || plan_changes_rule(work, items.partitioner))) {
        plan_add_barrier(work, topic, after, items.partitioner);
    }
    if (items.serializers != NULL &&
        plan_changes_input(work, items.serializers)) {
        plan_add_barrier(work, topic, after, items.serializers);
    }
}

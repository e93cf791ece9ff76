/* plan_core.c - compares the declared topics with the cluster.
 *
 *  1. Two walks: over the topics of the settings, and over those of the cluster
 *     that the settings do not mention. Then the same for views and
 *     pipelines.
 *  2. input->look() fills in what the state does not tell.
 *  3. plan_guard() holds back what needs a flag. */
#include "config/plan/plan_core.h"

#include "config/plan/plan_private.h"
#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"

#include <inttypes.h>

enum { PLAN_DAY_MS = 24 * 60 * 60 * 1000 };

/* Counts partitions that would be added; false, with an item that says so:
 * there would be too many. */
static bool plan_take_partitions(struct plan_work *work, int32_t count,
                                 const struct settings_topic *wanted,
                                 const struct topic *topic)
{
    int64_t most = work->input->settings->limits.partitions;
    struct plan_item *item;

    if (work->input->is_for_broker || count == 0 ||
        work->partitions + count <= most) {
        work->partitions += count;
        return true;
    }
    item = plan_add_topic(work, PLAN_ERROR, wanted, topic, "partitions");
    item->why =
        arena_printf(work->arena,
                     "with these the cluster would have %" PRId64 " "
                     "partitions, limits.partitions allows %" PRId64 ": raise "
                     "it and restart the broker",
                     work->partitions + count, most);
    return false;
}

/* False, with an item that says so: there are too few brokers for the copies.
 */
static bool plan_take_copies(struct plan_work *work,
                             const struct settings_topic *wanted,
                             const struct topic *topic)
{
    int32_t brokers = brokers_count_staying(work->input->state->brokers);

    if (wanted->replication_factor <= MAX(brokers, 1)) {
        return true;
    }
    plan_add_topic(work, PLAN_ERROR, wanted, topic, "replication factor")->why =
        arena_printf(
            work->arena,
            "%d replicas need as many brokers, and the cluster has %d: "
            "declare fewer, or let brokers join",
            wanted->replication_factor, brokers);
    return false;
}

static bool plan_has_plugins(const struct settings_topic *wanted)
{
    return (wanted->partitioner != NULL &&
            !str_is_null(wanted->partitioner->spec.plugin)) ||
           (wanted->shadow != NULL &&
            !str_is_null(wanted->shadow->spec.plugin)) ||
           (wanted->serializers != NULL && wanted->serializers->count > 0);
}

/* The partitions of new lanes and dead letters, for a topic with so many. */
static int32_t plan_count_companions(const struct plan_work *work,
                                     const struct settings_topic *wanted,
                                     const struct topic *topic,
                                     int32_t partitions)
{
    const struct topics *topics = &work->input->state->topics;
    int32_t count = 0;

    if (plan_has_plugins(wanted) &&
        (topic == NULL || topics_find_lanes(topics, topic) == NULL)) {
        count += partitions;
    }
    if (settings_has_dead_letters(wanted)) {
        char name[TOPIC_NAME_BYTES_MAX];
        const struct topic *dlq = topics_find(
            topics, topic_name_of_dead_letters(str_of(wanted->name), name));

        count += MAX(partitions - (dlq == NULL ? 0 : dlq->partitions_count), 0);
    }
    return count;
}

/* False, with an item that says why: the topic cannot be created. */
static bool plan_check_create(struct plan_work *work,
                              const struct settings_topic *wanted,
                              int32_t partitions, struct topic_settings *after)
{
    const struct topic *like =
        topics_find_like(&work->input->state->topics, str_of(wanted->name));

    if (like != NULL) {
        plan_add_topic(work, PLAN_ERROR, wanted, NULL, NULL)
            ->why = arena_printf(
            work->arena,
            "collides with the existing topic \"%.*s\": names must differ in "
            "more than \".\" and \"_\"",
            STR_ARG(like->name));
        return false;
    }
    return plan_take_copies(work, wanted, NULL) &&
           plan_compare_configs(work, wanted, NULL, after) &&
           plan_take_partitions(work,
                                partitions + plan_count_companions(work, wanted,
                                                                   NULL,
                                                                   partitions),
                                wanted, NULL);
}

static void plan_create(struct plan_work *work,
                        const struct settings_topic *wanted)
{
    int32_t partitions =
        wanted->partitions >= 0 ? wanted->partitions : work->default_partitions;
    struct topic_settings after = work->defaults;

    if (!work->input->is_for_broker &&
        !plan_check_create(work, wanted, partitions, &after)) {
        return;
    }
    plan_add_topic(work, PLAN_CREATE, wanted, NULL, NULL)->topic.to =
        partitions;
    plan_compare_plugin(work, wanted, NULL, &after);
    plan_compare_serializers(work, wanted, NULL);
}

static void plan_compare_partitions(struct plan_work *work,
                                    const struct settings_topic *wanted,
                                    const struct topic *topic)
{
    int32_t from = topic->partitions_count;
    int32_t more = wanted->partitions - from;
    struct plan_item *item;

    if (wanted->partitions < 0 || more == 0 ||
        mirror_is_read_only(topic->settings.mirror)) {
        return;
    }
    if (more > 0) {
        const struct topics *topics = &work->input->state->topics;
        bool has_lanes = topics_find_lanes(topics, topic) != NULL;

        if (!plan_take_partitions(work, has_lanes ? 2 * more : more, wanted,
                                  topic)) {
            return;
        }
        item =
            plan_add_topic(work, PLAN_PARTITIONS, wanted, topic, "partitions");
    } else {
        item = plan_add_topic(work, PLAN_ERROR, wanted, topic, "partitions");
        item->why = arena_printf(
            work->arena,
            "Kafka cannot remove partitions: declare %d, and use fewer with "
            "active_partitions = %d and a partitioner",
            from, wanted->partitions);
    }
    item->topic.from = from;
    item->topic.to = wanted->partitions;
}

static void plan_compare_copies(struct plan_work *work,
                                const struct settings_topic *wanted,
                                const struct topic *topic)
{
    int32_t to = wanted->replication_factor;
    int32_t from = to;
    struct plan_item *item;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        int32_t count = topic_partition_target_count(&topic->partitions[i]);

        /* A partition that loses replicas counts before one that gains. */
        from = from == to || count > MAX(from, to) ? count : from;
    }
    if (to < 0 || to == from || !plan_take_copies(work, wanted, topic)) {
        return;
    }
    item =
        plan_add_topic(work, PLAN_COPIES, wanted, topic, "replication factor");
    item->topic.from = from;
    item->topic.to = to;
    item->why = to > from ? STR_LIT("new replicas fill in the background")
                          : STR_LIT("the other replicas are deleted");
    if (to < from && !work->input->is_for_broker) {
        plan_warn(work->arena, item,
                  arena_printf(work->arena,
                               "this would delete %d of %d replicas, so %d "
                               "failed disk%s would lose records",
                               from - to, from, to, to == 1 ? "" : "s"));
    }
}

/* Refuses to delete a mirror's copy, to extend it or to divert to it. A broker
 * tries its plugins on other topics, so that a failure keeps records out. */
static enum err plan_check_mirror(const struct plan_work *work,
                                  const struct settings_topic *wanted,
                                  const struct topic *topic, struct why *why)
{
    if (topic != NULL &&
        (wanted->absent || wanted->partitions > topic->partitions_count) &&
        topic_check_mirror(topic, why)) {
        return ERR_POLICY_VIOLATION;
    }
    return plan_has_plugins(wanted)
               ? state_allows_plugins(work->input->state, str_of(wanted->name),
                                      settings_has_dead_letters(wanted) &&
                                          !work->input->is_for_broker,
                                      why)
               : ERR_NONE;
}

/* Explains the items from `first` on, which attach plugins to the topic. */
static void plan_note_copy(struct plan_work *work, const struct topic *topic,
                           size_t first)
{
    for (size_t i = first;
         mirror_is_read_only(topic->settings.mirror) && i < work->count; i++) {
        if (work->items[i].kind != PLAN_ERROR && work->items[i].why.len == 0) {
            work->items[i].why = STR_LIT("only masks on fetch act on a copy; "
                                         "the rest waits for the promotion");
        }
    }
}

/* The stored protection counts, so one apply cannot both lift it and delete. */
static void plan_delete(struct plan_work *work,
                        const struct settings_topic *wanted,
                        const struct topic *topic)
{
    if (topic_is_protected(topic)) {
        plan_add_topic(work, PLAN_ERROR, wanted, topic, NULL)->why = STR_LIT(
            "the topic is protected: first apply protect = false "
            "without state = \"absent\", then delete it with a second apply");
    } else if (settings_find_config(&wanted->configs, STR_LIT(LABEL_PROTECT)) !=
               NULL) {
        plan_add_topic(work, PLAN_ERROR, wanted, topic, NULL)->why =
            STR_LIT("protect = true contradicts state = \"absent\": remove one "
                    "of them");
    } else {
        plan_add_topic(work, PLAN_DELETE, wanted, topic, NULL);
    }
}

static void plan_compare_topic(struct plan_work *work,
                               const struct settings_topic *wanted)
{
    const struct topic *topic =
        topics_find(&work->input->state->topics, str_of(wanted->name));
    struct topic_settings after;
    struct why why;

    if (plan_check_mirror(work, wanted, topic, &why)) {
        plan_add_topic(work, PLAN_ERROR, wanted, topic, NULL)->why =
            arena_str(work->arena, str_of(why.text));
    } else if (topic != NULL && topic_is_view(topic)) {
        if (!wanted->absent) {
            plan_add_topic(work, PLAN_ERROR, wanted, NULL, NULL)->why =
                STR_LIT("a view has this name: rename the topic, or first "
                        "delete the view with state = \"absent\" in views");
        }
    } else if (pipelines_find(work->input->state->topics.pipelines,
                              str_of(wanted->name)) != NULL) {
        if (!wanted->absent) {
            plan_add_topic(work, PLAN_ERROR, wanted, NULL, NULL)->why =
                STR_LIT("a pipeline has this name: rename the topic, or first "
                        "delete the pipeline");
        }
    } else if (topic == NULL && !wanted->absent) {
        plan_create(work, wanted);
    } else if (topic == NULL) {
        plan_compare_serializers(work, wanted, NULL);
        plan_compare_plugin(work, wanted, NULL, &work->defaults);
    } else if (wanted->absent) {
        plan_delete(work, wanted, topic);
    } else {
        int32_t companions = plan_count_companions(
            work, wanted, topic,
            MAX(topic->partitions_count, wanted->partitions));
        size_t own = work->count;

        plan_compare_partitions(work, wanted, topic);
        plan_compare_copies(work, wanted, topic);
        if ((plan_compare_configs(work, wanted, topic, &after) ||
             work->input->is_for_broker) &&
            plan_take_partitions(work, companions, wanted, topic)) {
            size_t first = work->count;

            plan_compare_serializers(work, wanted, topic);
            plan_compare_plugin(work, wanted, topic, &after);
            plan_note_copy(work, topic, first);
            plan_mark_barriers(work, topic, &after, own);
        }
    }
}

/* Whether the broker itself keeps the topic. */
static bool plan_is_internal(const struct topics *topics,
                             const struct map *queued,
                             const struct topic *topic)
{
    struct str name = topic_name_without_dlq(topic->name);
    const struct topic *owner =
        str_is_null(name) ? NULL : topics_find(topics, name);

    return topic->is_lanes || topic_name_is_reserved(topic->name) ||
           mirror_is_read_only(topic->settings.mirror) ||
           pipelines_find_owner(topics->pipelines, topic->name) != NULL ||
           (owner != NULL &&
            (topic_has_dead_letters(owner) || map_find(queued, name) != NULL));
}

/* Whether the settings declare the topic, or leave it to a program. */
static bool plan_is_mentioned(const struct settings *settings, struct str topic)
{
    return settings_find_topic(settings, topic) != NULL ||
           settings_ignores_topic(settings, topic);
}

/* The partitioners of deleted topics that the settings do not mention. */
static void plan_find_kept(struct plan_work *work)
{
    const struct topics *topics = &work->input->state->topics;
    const struct topic *kept;

    for (size_t at = 0; (kept = topics_next_kept(topics, &at)) != NULL;) {
        const struct attachment *both[] = {kept->partitioner, kept->shadow};

        if (plan_is_mentioned(work->input->settings, kept->name)) {
            continue;
        }
        for (size_t i = 0; i < ARRAY_COUNT(both); i++) {
            if (both[i] != NULL) {
                plan_add_topic(work, PLAN_UNMANAGED, NULL, kept,
                               attachment_stage_name(both[i]->stage))
                    ->topic.partitioner.attached = both[i];
            }
        }
    }
}

/* The topics and pipelines that the settings do not mention, and the
 * serializers that such topics have left behind. */
static void plan_find_unmanaged(struct plan_work *work)
{
    const struct settings *settings = work->input->settings;
    const struct topics *topics = &work->input->state->topics;
    struct map queued = state_find_queue_letters(work->input->state);
    const struct lineup *lineup;
    struct topic *topic;
    size_t at = 0;

    while (topics_next(topics, &at, &topic)) {
        if (!plan_is_internal(topics, &queued, topic) &&
            !plan_is_mentioned(settings, topic->name)) {
            plan_add_topic(work, PLAN_UNMANAGED, NULL, topic, NULL);
        }
    }
    map_fini(&queued);
    at = 0;
    while ((lineup = topics_next_lineup(topics, &at)) != NULL) {
        if (lineup->topic.len > 0 &&
            topics_find(topics, lineup->topic) == NULL &&
            settings_find_topic(settings, lineup->topic) == NULL &&
            (lineup_is_pipeline(lineup) ||
             !settings_ignores_topic(settings, lineup->topic)) &&
            settings_find_view(settings, lineup->topic) == NULL &&
            settings_find_pipeline(settings, lineup->topic) == NULL) {
            struct plan_item *item =
                lineup_is_pipeline(lineup)
                    ? plan_add(work, PLAN_UNMANAGED, RESOURCE_PIPELINE, NULL)
                    : plan_add(work, PLAN_UNMANAGED, RESOURCE_TOPIC,
                               "serializers");

            item->name = lineup->topic;
            item->definition_now = lineup->pipeline;
        }
    }
}

/* Brokers remember reads in memory only. Whether a broker of the topic is down,
 * or has restarted within a day. */
static bool plan_has_forgotten(const struct plan_input *input,
                               const struct topic *topic)
{
    int64_t since_ms = MAX(topic->created_at_ms, input->now_ms - PLAN_DAY_MS);

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct topic_partition *p = &topic->partitions[i];

        for (int32_t j = 0; j < p->replicas_count; j++) {
            const struct broker *broker =
                brokers_find(input->state->brokers, p->replicas[j]);

            if (broker != NULL && (broker->registered_at_ms > since_ms ||
                                   broker->state != BROKER_LIVE)) {
                return true;
            }
        }
    }
    return false;
}

static bool plan_loses_data(const struct plan_item *item)
{
    return item->loss != NULL || item->drops_jobs ||
           plan_item_drops_replicas(item);
}

static bool plan_lacks_delete(const struct plan_input *input,
                              const struct plan_item *item)
{
    return plan_loses_data(item) && !input->allow_delete;
}

static bool plan_lacks_reveal(const struct plan_input *input,
                              const struct plan_item *item)
{
    return item->reveals.len > 0 && !input->allow_reveal;
}

/* Records and replicas go, and masked data gets a reader, only if that was
 * asked for. */
static void plan_guard_change(const struct plan_input *input,
                              struct plan_item *item)
{
    if (plan_lacks_delete(input, item)) {
        item->needs = plan_lacks_reveal(input, item)
                          ? "--allow-delete --allow-reveal"
                          : "--allow-delete";
    } else if (plan_lacks_reveal(input, item)) {
        item->needs = "--allow-reveal";
    }
}

/* A topic goes only if that was asked for, and one in use only by force. */
static void plan_guard(const struct plan_input *input, struct plan_item *item)
{
    bool is_read = item->last_read_ms > input->now_ms - PLAN_DAY_MS;

    plan_guard_change(input, item);
    if (item->kind != PLAN_DELETE) {
        return;
    }
    if (!is_read && item->bytes != 0 && item->resource == RESOURCE_TOPIC &&
        plan_has_forgotten(input,
                           topics_find(&input->state->topics, item->name))) {
        is_read = true;
        item->why = STR_LIT("it may have been read before a broker stopped");
    }
    if (!input->allow_delete) {
        item->needs = is_read && !input->force ? "--allow-delete --force"
                                               : "--allow-delete";
    } else if (is_read && !input->force) {
        item->needs = "--force";
    }
}

/* No declaration could match the plugins of a deleted topic, so they do not
 * count. */
static bool plan_is_stray(const struct plan_input *input,
                          const struct plan_item *item)
{
    return input->settings->strict && item->kind == PLAN_UNMANAGED &&
           (!uuid_is_zero(item->topic_id) ||
            item->resource == RESOURCE_PIPELINE ||
            item->resource == RESOURCE_DEFAULTS || item->why.len > 0);
}

/* A topic stays as long as one of its views does. kept: a blocked deletion of a
 * view, by the name of its source. */
static void plan_guard_source(struct map *kept, struct plan_item *item)
{
    const struct plan_item *view = map_find(kept, item->name);

    if (item->kind != PLAN_DELETE) {
        return;
    }
    if (item->resource == RESOURCE_VIEW && item->needs != NULL) {
        (void)map_put(kept, item->view.source, item);
    } else if (view != NULL && item->needs == NULL) {
        item->needs = view->needs;
    }
}

void plan_compare(const struct plan_input *input,
                  const struct topic_settings *defaults, struct plan *plan)
{
    struct plan_work work = {
        .input = input,
        .arena = &plan->arena,
        .defaults = *defaults,
        .default_partitions = input->settings->defaults.partitions,
        .graph = settings_graph(input->settings, &input->state->topics,
                                &plan->arena),
        .partitions = topics_partitions_count(&input->state->topics)};
    struct map kept = {0};

    plan_compare_defaults(&work);
    for (size_t i = 0; i < input->settings->topic_count; i++) {
        plan_compare_topic(&work, &input->settings->topics[i]);
    }
    plan_compare_groups(&work);
    plan_check_routers(&work);
    plan_compare_views(&work);
    plan_compare_pipelines(&work);
    plan_check_masked_reads(&work);
    if (!input->is_for_broker) {
        plan_find_unmanaged(&work);
        plan_find_kept(&work);
        plan_list_group_configs(&work);
    }
    map_fini(&work.digests);
    if (input->look != NULL) {
        input->look(input->arg, work.items, work.count, &plan->arena);
    }
    plan_sort(work.items, work.count);
    for (size_t i = 0; i < work.count; i++) {
        plan_guard(input, &work.items[i]);
        plan_guard_source(&kept, &work.items[i]);
    }
    plan_guard_companions(&work);
    plan_list_protected(&work);
    for (size_t i = 0; i < work.count; i++) {
        if (work.items[i].needs != NULL) {
            plan->blocked++;
            plan->blocked_losses += plan_lacks_delete(input, &work.items[i]);
            plan->blocked_reveals += plan_lacks_reveal(input, &work.items[i]);
            plan->blocked_deletions +=
                input->settings->strict && work.items[i].kind == PLAN_DELETE;
        } else {
            plan->kinds[work.items[i].kind]++;
        }
        plan->strays += plan_is_stray(input, &work.items[i]);
    }
    map_fini(&kept);
    plan->items = work.items;
    plan->count = work.count;
}

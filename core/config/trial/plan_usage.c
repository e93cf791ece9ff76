/* plan_usage.c - the records and the readers that the items would affect.
 *
 * Finds the topics that would go, lose records, move keys or get views, and
 * asks the brokers about their partitions and groups. plan_loss.c, plan_keys.c,
 * plan_matches.c and plan_trial.c then read the records. */
#include "config/trial/plan_look_private.h"

#include "config/plan/exposure_core.h"
#include "config/trial/plan_zeros.h"
#include "config/plan/plan_private.h"
#include "config/plan/policy_loss_core.h"
#include "config/trial/streams_apps_core.h"
#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "metadata/state/readers_core.h"
#include "metadata/state/state_growth_core.h"
#include "base/memtext.h"

struct usage {
    struct plan_look *look;
    struct map topics; /* struct look_topic, by name */
    struct map disks;  /* of other brokers, by id */
    struct config_changes changes;
    size_t trials;             /* items with a view or serializers to try */
    struct look_queue *queues; /* for the lineup of the groups */
    struct arena *plan_arena;
    struct arena arena;
};

static struct look_topic *usage_add(struct usage *usage,
                                    const struct topic *topic)
{
    struct look_topic *used = map_find(&usage->topics, topic->name);

    if (used == NULL) {
        used = ARENA_NEW(&usage->arena, struct look_topic);
        used->topic = topic;
        used->after = topic->settings;
        used->partitions =
            arena_array(&usage->arena, (size_t)topic->partitions_count,
                        sizeof(used->partitions[0]));
        (void)map_put(&usage->topics, topic->name, used);
    }
    return used;
}

static void usage_add_cleanup(struct usage *usage, struct plan_item *item,
                              const struct topic *topic,
                              const struct topic_settings *after)
{
    if (topic_check_protection(topic, after, NULL)) {
        plan_item_refuse(
            item,
            arena_printf(usage->plan_arena,
                         "this could delete records, and topic %s is "
                         "protected: write its present values into the file "
                         "(see `tidemark topic configs %s`); to change them, "
                         "apply protect = false alone first",
                         topic->name.ptr, topic->name.ptr));
    } else if (topic_settings_keep_less(&topic->settings, after)) {
        struct look_topic *used = usage_add(usage, topic);

        used->cleanup = item;
        used->after = *after;
    }
}

/* item: the topic's own change of configs, or else that of the defaults. */
static void usage_add_configs(struct usage *usage, struct plan_item *item,
                              const struct topic *topic)
{
    struct topic_settings after =
        config_changes_apply(&usage->changes, topic->name);

    usage_add_cleanup(usage, item, topic, &after);
}

/* Adds the topics that only the defaults change. */
static void usage_add_defaults(struct usage *usage)
{
    const struct config_changes *changes = &usage->changes;
    struct topic *topic;

    for (size_t at = 0; changes->defaults != NULL &&
                        topics_next(changes->topics, &at, &topic);) {
        if (!topic->is_lanes &&
            map_find(&changes->by_topic, topic->name) == NULL) {
            usage_add_configs(usage, changes->defaults, topic);
        }
    }
}

static void usage_add_expiry(struct usage *usage, struct look_expiry *expiry)
{
    for (size_t i = 0; i < expiry->count; i++) {
        if (expiry->checks[i].stored != NULL) {
            expiry->checks[i].used = usage_add(usage, expiry->checks[i].stored);
        }
    }
}

static void usage_add_dead_letters(struct usage *usage, struct plan_item *item)
{
    struct topic_settings after;
    const struct topic *dlq = plan_find_letters(
        &usage->look->state.topics, item->name, item->lineup, &after);

    if (dlq != NULL) {
        usage_add_cleanup(usage, item, dlq, &after);
    }
}

static bool usage_is_tried(const struct plan_item *item)
{
    const struct settings_plugin *wanted = item->topic.partitioner.wanted;

    if (plan_item_is_partitioner(item)) {
        return wanted != NULL && !str_is_null(wanted->spec.plugin);
    }
    return item->kind == PLAN_VIEW ||
           (item->kind == PLAN_LINEUP && item->lineup->count > 0 &&
            item->plugins_count > 0);
}

static int32_t usage_count_sources(const struct plan_item *item)
{
    return item->kind == PLAN_PIPELINE
               ? item->pipeline.wanted->pipeline->sources_count
               : 0;
}

/* The existing topic that a pipeline begins to read, also through a view. */
static const struct topic *usage_new_source(const struct usage *usage,
                                            const struct plan_item *item,
                                            int32_t place)
{
    struct str source = item->pipeline.wanted->pipeline->sources[place];
    const struct pipeline *now =
        pipelines_find(usage->look->state.topics.pipelines, item->name);

    return now != NULL && pipeline_has_source(now, source)
               ? NULL
               : plan_look_find_stored(usage->look, source);
}

static struct look_inputs usage_add_inputs(struct usage *usage,
                                           const struct plan_item *item)
{
    const struct pipeline *pipeline = item->pipeline.wanted->pipeline;
    struct look_inputs inputs = {0};
    const struct topic *topic;

    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        topic = plan_look_find_stored(usage->look, pipeline->sources[i]);
        inputs.sources[i] = topic == NULL ? NULL : usage_add(usage, topic);
    }
    for (int32_t i = 0; i < pipeline->lookups_count; i++) {
        topic = plan_look_find_stored(usage->look, pipeline->lookups[i]);
        inputs.lookups[i] = topic == NULL ? NULL : usage_add(usage, topic);
    }
    return inputs;
}

/* Counts offsets, so hidden and compacted records count too. A deleted
 * pipeline of the same name may have left offsets. -1: it is unknown. */
static int64_t usage_count_unread(struct usage *usage,
                                  const struct pipeline *pipeline,
                                  int32_t place, const struct look_topic *used)
{
    struct str group = arena_printf(&usage->arena, PIPELINE_ID_PREFIX "%s",
                                    pipeline->name.ptr);
    int64_t backlog = 0;

    for (int32_t i = 0; i < used->topic->partitions_count; i++) {
        const struct look_partition *p = &used->partitions[i];
        const struct offset *done = state_find_offset(
            &usage->look->state, group, pipeline->sources[place], i);

        if (p->disk == NULL) {
            return -1;
        }
        if (done != NULL) {
            backlog += MAX(p->end - MAX(done->offset, p->start), (int64_t)0);
        } else if (!pipeline->starts_at_end) {
            backlog += p->end - p->start;
        }
    }
    return backlog;
}

static void usage_count_backlog(struct usage *usage, struct plan_item *item)
{
    for (int32_t i = 0; i < usage_count_sources(item); i++) {
        const struct topic *source = usage_new_source(usage, item, i);
        int64_t unread;

        if (source == NULL) {
            continue;
        }
        unread = usage_count_unread(usage, item->pipeline.wanted->pipeline, i,
                                    usage_add(usage, source));
        if (unread < 0) {
            item->pipeline.backlog = -1;
            return;
        }
        item->pipeline.backlog = MAX(item->pipeline.backlog, 0) + unread;
    }
}

static int32_t usage_count_queues(const struct plan_item *item)
{
    return item->resource == RESOURCE_GROUPS && item->kind == PLAN_LINEUP
               ? item->lineup->count
               : 0;
}

static void usage_add_queues(struct usage *usage, const struct plan_item *item)
{
    const struct state *state = &usage->look->state;

    usage->queues = plan_routers_list(state, item, &usage->arena);
    for (int32_t i = 0; i < item->lineup->count; i++) {
        const struct look_queue *queue = &usage->queues[i];

        for (size_t j = 0; j < queue->count; j++) {
            const struct topic *topic =
                topics_resolve(&state->topics, queue->items[j].topic);

            queue->items[j].used =
                topic == NULL ? NULL : usage_add(usage, topic);
        }
        usage->trials += MAX(queue->count, (size_t)(queue->router != NULL));
    }
}

static void usage_add_item(struct usage *usage, struct plan_item *item)
{
    const struct topic *topic =
        topics_find(&usage->look->state.topics,
                    item->kind == PLAN_VIEW ? item->view.source : item->name);

    for (int32_t i = 0; i < usage_count_sources(item); i++) {
        const struct topic *source = usage_new_source(usage, item, i);

        if (source != NULL) {
            (void)usage_add(usage, source);
        }
    }
    if (plan_processor_is_tried(usage->look, item)) {
        (void)usage_add_inputs(usage, item);
        usage->trials++;
    }
    if (usage_count_queues(item) > 0) {
        usage_add_queues(usage, item);
    }
    if (topic == NULL) {
        return;
    }
    if (item->kind == PLAN_DELETE) {
        usage_add(usage, topic)->deletion = item;
    } else if (item->kind == PLAN_PARTITIONS) {
        usage_add(usage, topic)->growth = item;
    } else if (item->kind == PLAN_COPIES) {
        usage_add(usage, topic)->copies = item;
    } else if (item->kind == PLAN_PLUGIN) {
        usage_add(usage, topic)->partitioner = item;
    } else if (item->kind == PLAN_CONFIGS) {
        usage_add_configs(usage, item, topic);
    } else if (item->kind == PLAN_LINEUP) {
        usage_add_dead_letters(usage, item);
    }
    if (usage_is_tried(item)) {
        (void)usage_add(usage, topic);
        usage->trials++;
    }
}

static struct disk *usage_find_disk(struct usage *usage, int64_t broker_id)
{
    struct str key = str_sub(&broker_id, sizeof(broker_id));
    struct disk *disk = map_find(&usage->disks, key);

    if (broker_id == usage->look->broker_id && !usage->look->is_remote) {
        return disk_real();
    }
    if (disk == NULL) {
        disk = usage->look->asker->open_disk(usage->look, broker_id,
                                             &usage->arena);
        (void)map_put(&usage->disks, key, disk);
    }
    return disk;
}

/* Whether the asked broker has the same records as the leader. Each replica
 * compacts its log in its own time. */
static bool usage_has_own_copy(const struct usage *usage,
                               const struct topic *topic, int64_t index)
{
    const struct topic_partition *p = &topic->partitions[index];
    bool is_in_sync = false;

    for (int32_t i = 0; i < p->isr_count; i++) {
        is_in_sync |= p->isr[i] == usage->look->broker_id;
    }
    return is_in_sync && p->damaged_count == 0 &&
           (topic->settings.cleanup_policy & TOPIC_CLEANUP_COMPACT) == 0;
}

/* Adds the bytes that a partition would copy, or free if it loses replicas. */
static void usage_count_copies(struct plan_item *item,
                               const struct topic_partition *p, int64_t bytes)
{
    int32_t more = item->topic.to - topic_partition_target_count(p);

    item->bytes = MAX(item->bytes, 0) +
                  bytes * MAX(plan_item_drops_replicas(item) ? -more : more, 0);
}

/* A leader that has skipped stored records begins above the agreed start. */
static int64_t usage_local_start(const struct topic_partition *p,
                                 const struct look_partition *log,
                                 const struct jsontree *row)
{
    int64_t start = MAX(p->start.offset, jsontree_number(row, "local_start"));

    return p->tier == NULL ? log->start : MAX(log->start, MIN(start, log->end));
}

/* A row of live.partitions. */
static void usage_take_partition(void *arg, const struct jsontree *row)
{
    struct usage *usage = arg;
    struct look_topic *used =
        map_find(&usage->topics, jsontree_member(row, "topic")->text);
    struct str role = jsontree_member(row, "role")->text;
    int64_t index = jsontree_number(row, "partition");
    int64_t bytes = jsontree_number(row, "bytes");
    struct plan_item *deletion = used == NULL ? NULL : used->deletion;

    if (used == NULL || index < 0 || index >= used->topic->partitions_count) {
        return;
    }
    if (deletion != NULL) {
        deletion->last_read_ms =
            MAX(deletion->last_read_ms, jsontree_number(row, "last_read_at"));
    }
    if (bytes < 0 || (!str_is_null(role) && !str_eq(role, STR_LIT("leader")))) {
        return;
    }
    if (deletion != NULL) {
        deletion->bytes = MAX(deletion->bytes, 0) + bytes +
                          plan_tier_bytes(&used->topic->partitions[index]);
    }
    if (used->copies != NULL) {
        usage_count_copies(used->copies, &used->topic->partitions[index],
                           bytes);
    }
    used->partitions[index] = (struct look_partition){
        .disk = usage_find_disk(usage, jsontree_number(row, "broker")),
        .start = jsontree_number(row, "log_start"),
        .end = jsontree_number(row, "high_watermark"),
        .stable_end = jsontree_number(row, "last_stable_offset")};
    if (used->partitions[index].stable_end < 0) { /* an older broker */
        used->partitions[index].stable_end = used->partitions[index].end;
    }
    used->partitions[index].local_start = usage_local_start(
        &used->topic->partitions[index], &used->partitions[index], row);
    used->partitions[index].nearest =
        usage_has_own_copy(usage, used->topic, index)
            ? usage_find_disk(usage, usage->look->broker_id)
            : used->partitions[index].disk;
}

static void usage_ask_partitions(struct usage *usage)
{
    struct memtext text;
    struct json request =
        JSON_BEGIN(memtext_open(&text), JSON_WORD("verb", "live.partitions"));
    struct json topics = jsonwrite_array(&request, "topic");
    struct str name;
    size_t at = 0;
    void *used;

    while (map_next(&usage->topics, &at, &name, &used)) {
        JSON_ADD(&topics, JSON_TEXT(NULL, name));
    }
    jsonwrite_end(&topics);
    jsonwrite_end(&request);
    /* Partitions without an answer count as unknown. */
    (void)!usage->look->asker->ask(usage->look, memtext_get(&text),
                                   usage_take_partition, usage, NULL);
    memtext_free(&text);
}

static bool usage_loses_records(const struct look_topic *used)
{
    return used->cleanup != NULL || used->deletion != NULL;
}

static bool usage_concerns_readers(const struct look_topic *used)
{
    return usage_loses_records(used) || used->growth != NULL;
}

/* The groups of a view count for its source. */
static void usage_add_reader(struct usage *usage, const struct topic *topic,
                             struct str group_id)
{
    struct look_topic *used =
        topic == NULL
            ? NULL
            : map_find(&usage->topics,
                       topic_is_view(topic) ? topic->view_of : topic->name);
    struct look_reader *reader;

    if (used == NULL || !usage_concerns_readers(used) ||
        readers_has_left(&usage->look->state, group_id, topic)) {
        return;
    }
    reader = ARENA_NEW(&usage->arena, struct look_reader);
    reader->topic = topic;
    reader->next = map_find(&used->groups, group_id);
    if (reader->next == NULL || reader->next->topic != topic) {
        (void)map_put(&used->groups, group_id, reader);
    }
}

static void usage_note_commits(struct plan_item *deletion,
                               const struct offsets_topic *read)
{
    deletion->groups++;
    for (int32_t i = 0; i < read->count; i++) {
        deletion->last_read_ms =
            MAX(deletion->last_read_ms, read->items[i].committed_at_ms);
    }
}

static void usage_find_committers(struct usage *usage)
{
    const struct state *state = &usage->look->state;
    const struct offsets_group *group;
    size_t at = 0;

    while (offsets_next(&state->offsets, &at, &group)) {
        for (int32_t i = 0; i < group->count; i++) {
            const struct topic *topic =
                topics_find_id(&state->topics, group->topics[i].topic_id);
            struct look_topic *used =
                topic == NULL ? NULL : map_find(&usage->topics, topic->name);

            if (used != NULL && used->deletion != NULL) {
                usage_note_commits(used->deletion, &group->topics[i]);
            }
            usage_add_reader(usage, topic,
                             str_sub(group->group_id, group->group_id_bytes));
        }
    }
}

/* A row of live.members: its group may never have committed. */
static void usage_take_member(void *arg, const struct jsontree *row)
{
    struct usage *usage = arg;

    for (const struct jsontree *at = jsontree_member(row, "assignment")->first;
         at != NULL; at = at->next) {
        usage_add_reader(usage,
                         topics_find(&usage->look->state.topics, at->name),
                         jsontree_member(row, "group_id")->text);
    }
}

/* How the topic's moved keys could keep their order; NULL: it has keep_order.
 */
static const char *usage_advise_order(const struct look_topic *used)
{
    const struct topic *topic = used->topic;
    const struct attachment_spec *wanted =
        used->partitioner == NULL
            ? NULL
            : &used->partitioner->topic.partitioner.wanted->spec;

    if (wanted == NULL ? topic_keeps_order(topic)
                       : !str_is_null(wanted->keep_order)) {
        return NULL;
    }
    if (!topic_has_partitioner(topic) ||
        topic->partitioner->mode != ATTACHMENT_LIVE) {
        return "add no partitions yet: first apply the partitioner that moves "
               "no key (murmur2 for Java's clients, crc32 for librdkafka), "
               "then this change with keep_order = true";
    }
    return wanted == NULL || str_eq(wanted->words.mode, STR_LIT("live"))
               ? "set keep_order = true"
               : "first apply the partitioner murmur2 or crc32 with keep_order "
                 "= true";
}

/* streams: from streams_apps_find(). */
static void usage_count_keys(struct usage *usage, const struct look_topic *used,
                             size_t topics, const struct map *streams,
                             struct arena *arena)
{
    struct plan_topic *found =
        &(used->partitioner != NULL ? used->partitioner : used->growth)->topic;
    struct topic_settings after =
        config_changes_apply(&usage->changes, used->topic->name);

    plan_keys_count(usage->look, used, topics, arena);
    found->is_compacted = (after.cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0;
    found->order_remedy = found->is_compacted ? NULL : usage_advise_order(used);
    for (const struct streams_app *app = map_find(streams, used->topic->name);
         app != NULL && found->spread.stray + found->keys_moved > 0;
         app = app->next) {
        *ARRAY_PUSH_LEAN(arena, found->streams, found->streams_count) =
            arena_str(arena, app->group_id);
    }
    plan_sort_names(found->streams, found->streams_count);
}

/* Lists the groups that get no offsets in the new partitions. */
static void usage_find_skipping(const struct usage *usage,
                                const struct look_topic *used,
                                struct arena *arena)
{
    struct plan_topic *found = &used->growth->topic;
    struct str group_id;
    void *first;

    for (size_t at = 0; map_next(&used->groups, &at, &group_id, &first);) {
        const struct look_reader *reader = first;

        while (reader != NULL &&
               !state_growth_may_skip(&usage->look->state, group_id,
                                      reader->topic)) {
            reader = reader->next;
        }
        if (reader != NULL) {
            *ARRAY_PUSH_LEAN(arena, found->skipping, found->skipping_count) =
                arena_str(arena, group_id);
        }
    }
    plan_sort_names(found->skipping, found->skipping_count);
    found->is_below_level =
        usage->look->state.schema_version < STATE_SCHEMA_OF_GROWTH;
}

static void usage_read_records(struct usage *usage, struct arena *arena)
{
    size_t losing = 0;
    size_t moving = 0;
    struct map streams = {0};
    struct str name;
    size_t at = 0;
    void *value;

    while (map_next(&usage->topics, &at, &name, &value)) {
        const struct look_topic *used = value;

        losing += usage_loses_records(used);
        moving += used->growth != NULL || used->partitioner != NULL;
    }
    if (moving > 0) {
        streams_apps_find(&usage->look->state, &usage->arena, &streams);
    }
    if (losing + moving > 0) {
        /* Without an answer, only the groups with offsets are named. */
        (void)!usage->look->asker->ask(usage->look,
                                       STR_LIT("{\"verb\":\"live.members\"}"),
                                       usage_take_member, usage, NULL);
    }
    for (at = 0; map_next(&usage->topics, &at, &name, &value);) {
        struct look_topic *used = value;

        if (used->deletion != NULL && !topic_is_view(used->topic)) {
            plan_loss_count(usage->look, used, losing, arena);
        }
        /* If its deletion is blocked, the topic still gets new defaults. */
        used->deletion = NULL;
        if (used->cleanup != NULL) {
            plan_loss_count(usage->look, used, losing, arena);
        }
        if (used->growth != NULL || used->partitioner != NULL) {
            usage_count_keys(usage, used, moving, &streams, arena);
        }
        if (used->growth != NULL) {
            usage_find_skipping(usage, used, arena);
        }
        map_fini(&used->groups);
    }
    map_fini(&streams);
}

static void usage_try(struct usage *usage, struct plan_item *items,
                      size_t count, struct arena *arena)
{
    struct principal caller = plan_policy_caller(usage->look, &usage->arena);
    const struct state *state = &usage->look->state;
    struct policy_plan policy =
        plan_policy_compare(usage->look, false, &usage->arena);
    struct policy_loss rights = policy_loss_open(state->auth, &policy);
    struct exposure_side after = {.auth = rights.after};

    for (size_t i = 0; i < count; i++) {
        struct plan_item *item = &items[i];
        bool is_view = item->kind == PLAN_VIEW;
        const struct look_topic *used =
            map_find(&usage->topics, plan_item_stored_topic(item));

        if (plan_processor_is_tried(usage->look, item)) {
            struct look_inputs inputs = usage_add_inputs(usage, item);

            for (int32_t j = 0; j < usage_count_sources(item); j++) {
                plan_tier_warn(inputs.sources[j], item, arena);
            }
            inputs.after = &after;
            plan_processor_try(usage->look, &caller, &inputs, usage->trials,
                               item, arena);
        }
        for (int32_t j = 0; j < usage_count_queues(item); j++) {
            if (usage->queues[j].router != NULL) {
                plan_routers_try(usage->look, &caller, &usage->queues[j],
                                 usage->trials, item, arena);
            }
        }
        if (used != NULL && usage_is_tried(item)) {
            (is_view                          ? plan_matches_count
             : plan_item_is_partitioner(item) ? plan_keys_try
                                              : plan_trial_run)(
                usage->look, &caller, used, usage->trials, item, arena);
        }
    }
    policy_loss_close(&rights);
}

void plan_usage_try(struct plan_look *look, struct plan_item *items,
                    size_t count, struct arena *arena)
{
    struct usage usage = {.look = look, .plan_arena = arena};

    for (size_t i = 0; i < count; i++) {
        usage_add_item(&usage, &items[i]);
    }
    if (map_count(&usage.topics) > 0) {
        usage_ask_partitions(&usage);
        usage_try(&usage, items, count, arena);
    }
    map_fini(&usage.topics);
    map_fini(&usage.disks);
    arena_reset(&usage.arena);
}

void plan_usage_each(struct plan_look *look, const struct map *topics,
                     void (*each)(void *arg, const struct look_topic *used),
                     void *arg)
{
    struct usage usage = {.look = look};
    struct str name;
    void *topic;

    for (size_t at = 0; map_next(topics, &at, &name, &topic);) {
        (void)usage_add(&usage, topic);
    }
    if (map_count(topics) > 0) {
        usage_ask_partitions(&usage);
    }
    for (size_t at = 0; map_next(topics, &at, &name, &topic);) {
        each(arg, usage_add(&usage, topic));
    }
    map_fini(&usage.topics);
    map_fini(&usage.disks);
    arena_reset(&usage.arena);
}

void plan_look_at_usage(struct plan_look *look, struct plan_item *items,
                        size_t count, struct arena *arena)
{
    struct usage usage = {.look = look, .plan_arena = arena};
    struct look_expiry expiry = {
        .look = look, .changes = &usage.changes, .arena = &usage.arena};

    if (look->asker == NULL) {
        return;
    }
    usage.changes = config_changes_of(&look->state.topics, items, count);
    usage_add_defaults(&usage);
    plan_expiry_list(&expiry, items, count);
    usage_add_expiry(&usage, &expiry);
    for (size_t i = 0; i < count; i++) {
        usage_add_item(&usage, &items[i]);
    }
    if (map_count(&usage.topics) > 0) {
        usage_ask_partitions(&usage);
        usage_find_committers(&usage);
        usage_read_records(&usage, arena);
    }
    if (usage.changes.defaults != NULL &&
        usage.changes.defaults->loss != NULL) {
        plan_loss_sum(usage.changes.defaults->loss, arena);
    }
    for (size_t i = 0; i < count; i++) {
        usage_count_backlog(&usage, &items[i]);
    }
    for (size_t i = 0; i < count; i++) {
        struct str topic = plan_item_stored_topic(&items[i]);
        bool reads = usage_is_tried(&items[i]) ||
                     items[i].kind == PLAN_PARTITIONS ||
                     items[i].kind == PLAN_PLUGIN;

        plan_tier_warn(reads ? map_find(&usage.topics, topic) : NULL, &items[i],
                       arena);
        plan_zeros_look(look, &items[i], arena);
        plan_fields_check_wrappers(look, &items[i], arena);
        if (usage_is_tried(&items[i]) &&
            plan_look_count_records(map_find(&usage.topics, topic)) == 0) {
            plan_fields_check(look, &items[i], arena);
        }
    }
    if (usage.trials > 0) {
        usage_try(&usage, items, count, arena);
    }
    plan_expiry_warn(&expiry, arena);
    config_changes_fini(&usage.changes);
    map_fini(&usage.topics);
    map_fini(&usage.disks);
    arena_reset(&usage.arena);
}

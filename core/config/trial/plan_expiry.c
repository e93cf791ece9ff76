/* plan_expiry.c - warns of the work of queues and pipelines that retention
 * would delete before it is done.
 *
 * Retention waits for no reader. A reader is checked when the plan changes it,
 * or shortens the retention of one of its topics. */
#include "config/trial/plan_look_private.h"

#include "base/array.h"
#include "base/units.h"
#include "config/plan/plan_private.h"
#include "metadata/model/queue_settings_core.h"

enum { EXPIRY_READ_BYTES = 1 << 20 }; /* to find a partition's next record */

/* Adds the check if it has an item, and its topic ever deletes records. */
static void expiry_add(struct look_expiry *expiry, struct expiry_check check,
                       enum expiry_kind kind, struct plan_item *changed_reader)
{
    struct retention kept = retention_after(expiry->changes, check.kept_in);

    check.kind = kind;
    check.retention_ms = kept.ms;
    check.item = changed_reader != NULL ? changed_reader : kept.shortened_by;
    if (check.item != NULL && kept.ms != RETENTION_FOR_EVER &&
        !(kind == EXPIRY_OUTPUT && kept.has_append_times)) {
        *ARRAY_PUSH_LEAN(expiry->arena, expiry->checks, expiry->count) = check;
    }
}

static void expiry_list_source(struct look_expiry *expiry,
                               const struct pipeline *pipeline,
                               struct str source, struct plan_item *item)
{
    struct expiry_check check = {
        .group = arena_printf(expiry->arena, PIPELINE_ID_PREFIX "%.*s",
                              STR_ARG(pipeline->name)),
        .reads = source,
        .stored = plan_look_find_stored(expiry->look, source),
        .pipeline = pipeline};
    bool pauses =
        item != NULL && pipeline->is_paused && !plan_item_is_new(item);

    if (check.stored == NULL) {
        return;
    }
    check.kept_in = check.stored->name;
    expiry_add(expiry, check, EXPIRY_BACKLOG, pauses ? item : NULL);
    for (; check.target < pipeline->targets_count; check.target++) {
        check.kept_in = pipeline->targets[check.target];
        expiry_add(expiry, check, EXPIRY_OUTPUT, item);
    }
}

/* item: NULL if the pipeline does not change. */
static void expiry_list_pipeline(struct look_expiry *expiry,
                                 const struct pipeline *pipeline,
                                 struct plan_item *item)
{
    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        expiry_list_source(expiry, pipeline, pipeline->sources[i], item);
    }
}

static void expiry_list_pipelines(struct look_expiry *expiry,
                                  struct plan_item *items, size_t count)
{
    const struct pipelines *stored = expiry->look->state.topics.pipelines;
    struct map changed = {0};

    for (struct plan_item *item = items; item < items + count; item++) {
        if (item->kind == PLAN_PIPELINE) {
            expiry_list_pipeline(expiry, item->pipeline.wanted->pipeline, item);
        }
        if (item->kind == PLAN_PIPELINE || item->kind == PLAN_DELETE) {
            (void)map_put(&changed, item->name, item);
        }
    }
    for (int32_t i = 0; i < pipelines_count(stored); i++) {
        if (map_find(&changed, stored->items[i]->name) == NULL) {
            expiry_list_pipeline(expiry, stored->items[i], NULL);
        }
    }
    map_fini(&changed);
}

/* The item of the groups, if it changes this entry of its lineup. */
static struct plan_item *expiry_find_change(const struct look_expiry *expiry,
                                            int32_t entry)
{
    return expiry->groups != NULL && entry >= 0 &&
                   !expiry->groups->chain[entry].is_same
               ? expiry->groups
               : NULL;
}

/* is_read: becomes true for the group's entry. */
static void expiry_list_queue(struct look_expiry *expiry,
                              const struct offsets_group *group, bool *is_read)
{
    const struct state *state = &expiry->look->state;
    struct expiry_check check = {
        .group = str_sub(group->group_id, group->group_id_bytes)};

    if (!groups_is_share(&state->groups, check.group)) {
        return;
    }
    check.entry =
        lineup_find_group(expiry->lineup, ATTACHMENT_ROUTER, check.group);
    for (int32_t i = 0; i < group->count; i++) {
        const struct topic *topic =
            topics_find_id(&state->topics, group->topics[i].topic_id);

        check.stored = topics_resolve(&state->topics, topic);
        if (topic == NULL || check.stored == NULL) {
            continue;
        }
        check.reads = topic->name;
        check.kept_in = check.stored->name;
        expiry_add(expiry, check, EXPIRY_BACKLOG, NULL);
        if (check.entry >= 0) {
            is_read[check.entry] = true;
            expiry_add(expiry, check, EXPIRY_WAIT,
                       expiry_find_change(expiry, check.entry));
        }
    }
}

static void expiry_list_queues(struct look_expiry *expiry)
{
    int32_t entries = lineup_count(expiry->lineup);
    bool *is_read = arena_array(expiry->arena, (size_t)entries, sizeof(bool));
    const struct offsets_group *group;

    for (size_t at = 0;
         offsets_next(&expiry->look->state.offsets, &at, &group);) {
        expiry_list_queue(expiry, group, is_read);
    }
    for (int32_t i = 0; i < entries; i++) {
        const struct attachment *entry = &expiry->lineup->items[i];

        if (!is_read[i] && entry->stage == ATTACHMENT_ROUTER &&
            expiry_find_change(expiry, i) != NULL) {
            *ARRAY_PUSH_LEAN(expiry->arena, expiry->checks, expiry->count) =
                (struct expiry_check){.kind = EXPIRY_WAIT,
                                      .item = expiry->groups,
                                      .group = entry->pattern,
                                      .entry = i};
        }
    }
}

void plan_expiry_list(struct look_expiry *expiry, struct plan_item *items,
                      size_t count)
{
    if (count == 0) {
        return;
    }
    expiry->lineup = state_assignors(&expiry->look->state);
    for (struct plan_item *item = items; item < items + count; item++) {
        if (item->resource == RESOURCE_GROUPS && item->kind == PLAN_LINEUP) {
            struct lineup *after = ARENA_NEW(expiry->arena, struct lineup);

            *after = plan_outline_groups(item->lineup, expiry->arena);
            expiry->groups = item;
            expiry->lineup = after;
        }
    }
    expiry_list_pipelines(expiry, items, count);
    expiry_list_queues(expiry);
}

/* "the queue jobs". A caller with alter on the cluster sees all names. */
static const char *expiry_name_reader(const struct look_expiry *expiry,
                                      const struct expiry_check *check)
{
    const struct auth *auth = expiry->look->state.auth;
    struct access alter = access_to_cluster(ACL_ALTER);
    struct access describe = {ACL_DESCRIBE, ACL_GROUP, check->group};
    bool is_queue = check->pipeline == NULL;
    struct str name = is_queue ? check->group : check->pipeline->name;

    if (!authorizer_decide(auth, &expiry->caller, &alter).is_allowed &&
        !authorizer_decide(auth, &expiry->caller, &describe).is_allowed) {
        name = STR_LIT("<hidden>");
    }
    return arena_printf(expiry->arena, "the %s %.*s",
                        is_queue ? "queue" : "pipeline", STR_ARG(name))
        .ptr;
}

/* peek's each */
static bool expiry_take_time(void *arg, const struct batch_header *batch,
                             const struct record *record)
{
    int64_t *oldest_ms = arg;
    int64_t ms = record_timestamp(batch, record);

    if (ms >= 0) {
        *oldest_ms = MIN(*oldest_ms, ms);
    }
    return ms < 0;
}

/* The age of the oldest record at the reader's offsets; 0: there is none. */
static int64_t expiry_find_age(const struct plan_look *look,
                               const struct expiry_check *check)
{
    bool starts_at_end =
        check->pipeline == NULL || check->pipeline->starts_at_end;
    int64_t oldest_ms = look->now_ms;

    for (int32_t i = 0; i < check->stored->partitions_count; i++) {
        const struct look_partition *p = &check->used->partitions[i];
        const struct offset *done =
            state_find_offset(&look->state, check->group, check->reads, i);
        struct arena arena = {0};
        struct peek peek = {
            .folder = plan_look_folder(look, check->stored, i, &arena),
            .from = done != NULL    ? MAX(done->offset, p->start)
                    : starts_at_end ? p->end
                                    : p->start,
            .to = p->stable_end,
            .bytes_max = EXPIRY_READ_BYTES,
            .skips_aborted = true,
            .each = expiry_take_time,
            .arg = &oldest_ms};
        const struct tier_object *object =
            peek.from < p->local_start
                ? tier_partition_find(check->stored->partitions[i].tier,
                                      peek.from)
                : NULL;

        if (object != NULL) {
            oldest_ms = MIN(oldest_ms, object->oldest_at_ms >= 0
                                           ? object->oldest_at_ms
                                           : object->newest_at_ms);
        } else if (peek.from < peek.to) { /* unreadable records do not count */
            (void)!peek_records(p->nearest, &peek, NULL);
        }
        arena_reset(&arena);
    }
    return look->now_ms - oldest_ms;
}

static void expiry_check_backlog(const struct look_expiry *expiry,
                                 const struct expiry_check *check,
                                 struct arena *arena)
{
    int64_t age_ms = expiry_find_age(expiry->look, check);
    /* The count of deleted records already names their readers. */
    bool is_counted = check->item->loss != NULL && age_ms > check->retention_ms;

    if (age_ms == 0 || is_counted ||
        !retention_is_near(check->retention_ms, age_ms)) {
        return;
    }
    plan_warn(
        arena, check->item,
        arena_printf(arena,
                     "%s has not finished records of %.*s that are %s old, and "
                     "retention deletes them at an age of %s: let it catch up "
                     "first, or raise retention.ms",
                     expiry_name_reader(expiry, check), STR_ARG(check->kept_in),
                     units_duration_about(arena, age_ms),
                     units_duration_readable(arena, check->retention_ms)));
}

static void expiry_check_output(const struct look_expiry *expiry,
                                const struct expiry_check *check,
                                struct arena *arena)
{
    const struct plan_run *run = check->item->pipeline.run;
    int64_t emitted = run == NULL ? 0 : run->emitted[check->target];
    int64_t age_ms;

    if (emitted > 0 && !run->keeps_times[check->target]) {
        return;
    }
    age_ms = expiry_find_age(expiry->look, check);
    if (age_ms <= check->retention_ms) {
        return;
    }
    plan_warn(
        arena, check->item,
        arena_printf(
            arena,
            "the output of %s %s the timestamps of its source, which are up to "
            "%s old, but %.*s keeps records for %s, so retention would delete "
            "it at once: give that topic a higher retention.ms, or "
            "message.timestamp.type = \"LogAppendTime\"",
            expiry_name_reader(expiry, check),
            emitted > 0 || str_is_null(check->pipeline->processor.plugin)
                ? "keeps"
                : "may keep",
            units_duration_about(arena, age_ms), STR_ARG(check->kept_in),
            units_duration_readable(arena, check->retention_ms)));
}

/* The sum of the back-offs of a job that fails each time. */
static int64_t expiry_sum_backoffs(const struct look_expiry *expiry,
                                   const struct expiry_check *check)
{
    struct queue_settings settings = queue_settings_of(
        expiry->lineup, &expiry->look->state.group_configs, check->group);
    int64_t ms = 0;

    for (int32_t i = 1; settings.backoff_count > 0 && i < settings.deliveries;
         i++) {
        ms += settings.backoff_ms[MIN(i, settings.backoff_count) - 1];
    }
    return ms;
}

static int64_t expiry_find_delay(const struct look_expiry *expiry,
                                 const struct expiry_check *check)
{
    const struct attachment *stored = &expiry->lineup->items[check->entry];
    struct look_sample sample = {.look = expiry->look};
    struct settings_plugin router;

    if (expiry->groups != NULL) {
        router = expiry->groups->lineup->items[check->entry];
    } else if (str_is_null(stored->plugin) ||
               !plan_sample_declare(&sample, stored, expiry->arena, &router)) {
        return 0;
    }
    return str_is_null(router.spec.plugin)
               ? 0
               : plan_routers_find_delay(expiry, check, &router);
}

static void expiry_check_wait(const struct look_expiry *expiry,
                              const struct expiry_check *check,
                              struct arena *arena)
{
    int64_t backoff_ms = expiry_sum_backoffs(expiry, check);
    int64_t delay_ms = expiry_find_delay(expiry, check);
    int64_t wait_ms = MIN(delay_ms, INT64_MAX / 2) + backoff_ms;
    struct retention_range kept = {check->retention_ms, check->retention_ms};
    const char *limit = "no topic keeps records for more than";

    if (wait_ms == 0) {
        return;
    }
    if (check->stored == NULL) {
        kept = retention_of_all(expiry->changes);
    } else {
        limit = arena_printf(arena, "%.*s keeps records for",
                             STR_ARG(check->kept_in))
                    .ptr;
    }
    if (wait_ms >= kept.longest_ms) {
        plan_warn(arena, check->item,
                  arena_printf(
                      arena,
                      "%s %s jobs for up to %s, but %s %s, so retention would "
                      "delete waiting jobs: raise retention.ms, or shorten the "
                      "wait",
                      expiry_name_reader(expiry, check),
                      backoff_ms == 0 ? "delays"
                      : delay_ms == 0 ? "retries"
                                      : "delays and retries",
                      units_duration_readable(arena, wait_ms), limit,
                      units_duration_readable(arena, kept.longest_ms)));
    } else if (wait_ms >= kept.shortest_ms) {
        plan_routers_note(
            check->item,
            arena_printf(
                arena, "the topics of %.*s need a retention.ms above %s",
                STR_ARG(check->group), units_duration_readable(arena, wait_ms)),
            arena);
    }
}

void plan_expiry_warn(struct look_expiry *expiry, struct arena *arena)
{
    if (expiry->count > 0) {
        expiry->caller = plan_policy_caller(expiry->look, expiry->arena);
    }
    for (size_t i = 0; i < expiry->count; i++) {
        const struct expiry_check *check = &expiry->checks[i];

        switch (check->kind) {
        case EXPIRY_WAIT:
            expiry_check_wait(expiry, check, arena);
            break;
        case EXPIRY_BACKLOG:
            expiry_check_backlog(expiry, check, arena);
            break;
        case EXPIRY_OUTPUT:
            expiry_check_output(expiry, check, arena);
            break;
        }
    }
}

/* state_history_core.c - notes who created and deleted topics, and who changed
 * plugins and replication factors. A part of state_core.c. */
#include "metadata/model/attachment_spec_core.h"
#include "metadata/state/state_private.h"
#include "metadata/model/topics_private.h"

/* Longer options would make the history large; it keeps their length. */
enum { HISTORY_OPTIONS_BYTES_MAX = 200 };

static bool history_is_complete(const struct state_step *step)
{
    return step->state->schema_version >= STATE_SCHEMA_OF_FEATURES;
}

/* The cells that created_topics and deleted_topics share. */
static void history_topic_cells(const struct state_step *step,
                                const struct topic *topic, int64_t at_ms,
                                const struct author *by)
{
    rows_i64(step->rows, (int64_t)step->result->index);
    rows_text(step->rows, topic->name);
    rows_uuid(step->rows, topic->id);
    rows_i64(step->rows,
             topics_resolve(&step->state->topics, topic)->partitions_count);
    rows_i64(step->rows, at_ms);
    author_cells(by, step->rows);
}

void state_note_created(struct state_step *step, const struct topic *topic,
                        const struct author *by)
{
    if (!history_is_complete(step) || topic->is_lanes) {
        return;
    }
    rows_add(step->rows, ROW_CREATED_TOPIC_PUT);
    history_topic_cells(step, topic, topic->created_at_ms, by);
    rows_text(step->rows, topic->source);
    rows_add(step->rows, ROW_CREATED_TOPICS_TRIM);
    rows_i64(step->rows, CONFIG_HISTORY_ROWS_MAX);
}

void state_note_deleted(struct state_step *step, const struct topic *topic,
                        const struct command_delete_topic *c)
{
    struct author by;

    AUTHOR_COPY(&by, &c->by);
    rows_add(step->rows, ROW_DELETED_TOPIC_PUT);
    history_topic_cells(step, topic, c->at_ms, &by);
    rows_add(step->rows, ROW_DELETED_TOPICS_TRIM);
    rows_i64(step->rows, STATE_DELETED_TOPICS_MAX);
}

/* "3", or "2..3" if the partitions differ. */
static struct str history_factor_text(const struct topic_partition *partitions,
                                      int32_t count, struct arena *arena)
{
    int32_t least = INT32_MAX;
    int32_t most = 0;

    for (int32_t i = 0; i < count; i++) {
        int32_t replicas = topic_partition_target_count(&partitions[i]);

        least = MIN(least, replicas);
        most = MAX(most, replicas);
    }
    return least == most ? arena_printf(arena, "%d", most)
                         : arena_printf(arena, "%d..%d", least, most);
}

void state_audit_replicas(struct state_step *step, const struct topic *before,
                          const struct topic_partition *after,
                          const struct command_reassign *c)
{
    struct arena *arena = &step->state->arena;
    int32_t count = before->partitions_count;
    struct topics_history h = {
        .index = step->result->index,
        .at_ms = c->at_ms,
        .topic = before->name,
        .name = STR_LIT("replication_factor"),
        .old_value = history_factor_text(before->partitions, count, arena),
        .new_value = history_factor_text(after, count, arena),
        .source = c->source};

    /* A command that was encoded below feature level 8 has no source. */
    if (history_is_complete(step) && c->source.len > 0 &&
        !str_eq(h.old_value, h.new_value)) {
        AUTHOR_COPY(&h.by, &c->by);
        topics_note(&step->state->topics, step->rows, &h);
    }
}

static bool history_is_worth_showing(struct str value)
{
    return !str_is_null(value) && !str_eq(value, STR_LIT("false")) &&
           !str_eq(value, STR_LIT("{}"));
}

/* by-region#3 mode=live on_error=keep {"field":"region"}; null: no plugin. */
static struct str history_plugin_text(const struct attachment *a,
                                      struct arena *arena)
{
    struct attachment_spec spec;
    struct str text;

    if (a == NULL || str_is_null(a->plugin)) {
        return STR_NULL;
    }
    spec = attachment_spec_of(a);
    text = arena_printf(arena, "%.*s#%d", STR_ARG(a->plugin), a->generation);
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        struct str value = attachment_spec_get(&spec, at);

        if (history_is_worth_showing(value)) {
            text = arena_printf(arena, "%s %s=%.*s", text.ptr, at->name,
                                STR_ARG(value));
        }
    }
    if (a->options.len > HISTORY_OPTIONS_BYTES_MAX) {
        return arena_printf(arena, "%s (%zu bytes of options)", text.ptr,
                            a->options.len);
    }
    return history_is_worth_showing(a->options)
               ? arena_printf(arena, "%s %.*s", text.ptr, STR_ARG(a->options))
               : text;
}

/* h: has topic, name, values, time and author. */
static void history_note_plugins(struct state_step *step,
                                 struct topics_history h)
{
    if (!history_is_complete(step) ||
        (str_is_null(h.old_value) && str_is_null(h.new_value))) {
        return;
    }
    h.index = step->result->index;
    h.source = str_is_null(h.by.file) && !str_is_null(h.by.principal)
                   ? STR_LIT("cli")
                   : STR_LIT("config.lua");
    topics_note(&step->state->topics, step->rows, &h);
}

void state_audit_partitioner(struct state_step *step, struct str topic,
                             const struct attachment *before,
                             const struct attachment *after,
                             const struct author *by)
{
    struct arena *arena = &step->state->arena;

    history_note_plugins(
        step, (struct topics_history){
                  .at_ms = after->attached_at_ms,
                  .topic = topic,
                  .name = str_of(attachment_stage_name(after->stage)),
                  .old_value = history_plugin_text(before, arena),
                  .new_value = history_plugin_text(after, arena),
                  .by = *by});
}

static struct str history_serializers_text(const struct lineup *lineup,
                                           struct arena *arena)
{
    struct str text = STR_NULL;

    for (int32_t i = 0; i < lineup_count(lineup); i++) {
        struct str item = history_plugin_text(&lineup->items[i], arena);

        text =
            i == 0 ? item : arena_printf(arena, "%s; %s", text.ptr, item.ptr);
    }
    return text;
}

/* NULL: the lineup has no item with the stage and pattern of a. */
static const struct attachment *history_find_pattern(const struct lineup *in,
                                                     const struct attachment *a)
{
    for (int32_t i = 0; i < lineup_count(in); i++) {
        if (in->items[i].stage == a->stage &&
            str_eq(in->items[i].pattern, a->pattern)) {
            return &in->items[i];
        }
    }
    return NULL;
}

static struct str history_group_text(const struct attachment *a,
                                     struct arena *arena)
{
    struct str plugin = history_plugin_text(a, arena);

    if (a == NULL || a->stage != ATTACHMENT_ROUTER) {
        return plugin;
    }
    return str_is_null(plugin)
               ? a->queue
               : arena_printf(arena, "%.*s %s", STR_ARG(a->queue), plugin.ptr);
}

/* One of before and after may be NULL. */
static void history_note_assignor(struct state_step *step,
                                  struct topics_history h,
                                  const struct attachment *before,
                                  const struct attachment *after)
{
    struct arena *arena = &step->state->arena;
    const struct attachment *a = after != NULL ? after : before;

    h.name = arena_printf(arena, "%s %.*s",
                          a->stage == ATTACHMENT_ROUTER ? "queue" : "assignor",
                          STR_ARG(a->pattern));
    h.old_value = history_group_text(before, arena);
    h.new_value = history_group_text(after, arena);
    history_note_plugins(step, h);
}

void state_audit_lineup(struct state_step *step, const struct lineup *before,
                        const struct lineup *after,
                        const struct command_set_lineup *c)
{
    struct topics_history h = {.at_ms = c->at_ms, .topic = c->topic};

    AUTHOR_COPY(&h.by, &c->by);
    if (c->topic.len > 0) {
        h.name = str_of(c->pipeline.len > 0 ? "processor" : "serializers");
        h.old_value = history_serializers_text(before, &step->state->arena);
        h.new_value = history_serializers_text(after, &step->state->arena);
        history_note_plugins(step, h);
        return;
    }
    for (int32_t i = 0; i < after->count; i++) {
        const struct attachment *item = &after->items[i];
        const struct attachment *old = history_find_pattern(before, item);

        if (old == NULL || !attachment_is_same(old, item)) {
            history_note_assignor(step, h, old, item);
        }
    }
    for (int32_t i = 0; i < lineup_count(before); i++) {
        if (history_find_pattern(after, &before->items[i]) == NULL) {
            history_note_assignor(step, h, &before->items[i], NULL);
        }
    }
}

void state_audit_pipeline(struct state_step *step, const struct lineup *before,
                          const struct lineup *after,
                          const struct command_set_lineup *c)
{
    struct topics_history h = {.at_ms = c->at_ms,
                               .topic = c->topic,
                               .name = STR_LIT("pipeline"),
                               .old_value =
                                   before == NULL ? STR_NULL : before->pipeline,
                               .new_value = after->pipeline};
    struct command_delete_topic deletion = {.at_ms = c->at_ms};

    AUTHOR_COPY(&h.by, &c->by);
    if (!str_eq(h.old_value, h.new_value)) {
        history_note_plugins(step, h);
    }
    if (!lineup_is_pipeline(after)) {
        AUTHOR_COPY(&deletion.by, &c->by);
        state_note_deleted(step, &(struct topic){.name = c->topic}, &deletion);
    }
}

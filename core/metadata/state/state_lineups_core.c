/* state_lineups_core.c - serializers, their codecs, assignors and pipelines. A
 * part of state_core.c. */
#include "metadata/state/draft_core.h"
#include "metadata/model/mirror_core.h"

#include "metadata/model/feature_core.h"
#include "metadata/model/stored_queue_core.h"
#include "metadata/state/state_checkpoints_core.h"

/* codec: NULL for an item. */
static void state_place_row(struct state_step *step, struct str topic,
                            int32_t place, const struct attachment *a,
                            const struct lineup_codec *codec,
                            const struct author *by)
{
    struct rows *rows = step->rows;

    rows_add(rows, ROW_PLACE_PUT);
    state_attachment_cells(topic, a, by, rows);
    rows_i64(rows, place);
    rows_text(rows, a->pattern);
    rows_text(rows, attachment_words_of(a).on_fetch_error);
    rows_i64(rows, a->flags);
    if (codec == NULL) {
        rows_null(rows);
    } else {
        rows_numbers(rows, codec->first_epochs, codec->first_epochs_count);
    }
    if (a->stage == ATTACHMENT_ROUTER) {
        rows_add(rows, ROW_PLACE_QUEUE);
        rows_text(rows, a->queue);
        rows_i64(rows, place);
    }
    if (a->declared_at_ms != 0) {
        rows_add(rows, ROW_PLACE_DECLARED);
        rows_i64(rows, a->declared_at_ms);
        rows_i64(rows, place);
    }
    state_note_legacy_fields(step, topic, place, a);
}

void state_delete_places(struct rows *rows, struct str topic,
                         enum attachment_stage stage)
{
    rows_add(rows, ROW_PLACES_DELETE);
    rows_text(rows, topic);
    rows_text(rows, str_of(attachment_stage_name(stage)));
}

static enum err state_read_item(struct state_step *step,
                                const struct command_set_lineup *c,
                                const struct command_set_lineup_item *in,
                                struct attachment *out)
{
    bool is_assignor = c->topic.len == 0;
    struct attachment_words words = {.mode = in->mode,
                                     .on_error = in->on_error,
                                     .on_fetch_error = in->on_fetch_error};
    enum err err;

    *out = (struct attachment){.stage = lineup_stage(c->topic, c->pipeline),
                               .pattern = in->pattern,
                               .index = step->result->index,
                               .attached_at_ms = c->at_ms};
    if (is_assignor == str_is_null(in->pattern)) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "assignors need a pattern, and serializers have none");
    }
    if (is_assignor && in->queue.len > 0) {
        out->stage = ATTACHMENT_ROUTER;
        out->queue = in->queue;
    }
    if (is_assignor && str_is_null(in->plugin)) {
        return ERR_NONE;
    }
    out->plugin = in->plugin;
    out->generation = in->generation;
    out->options = in->options;
    out->flags = in->flags;
    out->has_legacy_fields = step->state->schema_version < FIELDS_LEVEL;
    err = state_check_source(step, out);
    return err != ERR_NONE
               ? err
               : attachment_read_words(&words, out, &step->result->why);
}

/* A changed entry keeps the time of its declaration. So does an entry for
 * groups that a wider pattern has declared so far. */
static void state_inherit_declaration(const struct state *state,
                                      const struct lineup *before,
                                      struct attachment *item)
{
    if (item->stage == ATTACHMENT_ROUTER) {
        item->declared_at_ms = queue_settings_declared(
                                   before, state->schema_version, item->pattern)
                                   .declared_at_ms;
    }
}

/* An unchanged item keeps its index, so its plugin is not loaded again. */
static enum err state_read_items(struct state_step *step,
                                 const struct command_set_lineup *c,
                                 const struct lineup *before,
                                 struct lineup *out)
{
    int most =
        c->topic.len == 0 ? LINEUP_ASSIGNORS_MAX : LINEUP_SERIALIZERS_MAX;
    struct attachment *items;
    int codecs = 0;

    if (c->items_count > most) {
        return why_set(&step->result->why, ERR_INVALID_CONFIG,
                       "%d plugins are too many; the limit is %d",
                       (int)c->items_count, most);
    }
    items = arena_array(&step->state->arena, (size_t)c->items_count,
                        sizeof(*items));
    out->items = items;
    out->count = c->items_count;
    for (int32_t i = 0; i < c->items_count; i++) {
        enum err err = state_read_item(step, c, &c->items[i], &items[i]);

        if (err != ERR_NONE) {
            return err;
        }
        state_inherit_declaration(step->state, before, &items[i]);
        codecs += (items[i].flags & ATTACHMENT_HAS_CODEC) != 0;
        for (int32_t j = 0; j < lineup_count(before); j++) {
            if (attachment_is_same(&items[i], &before->items[j])) {
                items[i] = before->items[j];
            }
            state_inherit_legacy_fields(step, &items[i], &before->items[j],
                                        c->by.principal);
        }
    }
    return codecs <= 1 ? ERR_NONE
                       : why_set(&step->result->why, ERR_INVALID_CONFIG,
                                 "a topic can have only one codec");
}

/* The codec of new batches, without settings that do not affect its bytes. */
static struct attachment state_codec_of(const struct lineup *lineup)
{
    struct attachment codec = {.stage = ATTACHMENT_CODEC};

    for (int32_t i = 0; i < lineup_count(lineup); i++) {
        const struct attachment *item = &lineup->items[i];

        if ((item->flags & ATTACHMENT_HAS_CODEC) != 0) {
            codec.plugin = item->plugin;
            codec.generation = item->generation;
            codec.options = item->options;
            codec.on_error = ATTACHMENT_MARK;
            codec.flags = ATTACHMENT_HAS_CODEC;
            codec.has_legacy_fields = item->has_legacy_fields;
        }
    }
    return codec;
}

/* Starts a new leader epoch in every partition, and notes them in the codec. */
static void state_renew_epochs(struct state_step *step,
                               const struct topic *topic,
                               struct lineup_codec *codec)
{
    struct arena *arena = &step->state->arena;
    struct draft *draft = draft_new(step, topic, arena);
    int32_t *epochs =
        arena_array(arena, (size_t)topic->partitions_count, sizeof(*epochs));

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct election e = draft_election(draft, i);

        election_renew(&e);
        epochs[i] = e.partition->leader_epoch;
    }
    codec->first_epochs = epochs;
    codec->first_epochs_count = topic->partitions_count;
    draft_commit(draft);
}

/* Appends the codec of next's items to its history. topic: NULL if it does not
 * exist; then no batch needs an earlier codec. */
static void state_add_codec(struct state_step *step, const struct topic *topic,
                            struct lineup *next, int64_t at_ms)
{
    int32_t place = topic == NULL ? 0 : next->codecs_count;
    struct lineup_codec *codecs =
        arena_array(&step->state->arena, (size_t)place + 1, sizeof(*codecs));
    struct lineup_codec *last = &codecs[place];

    for (int32_t i = 0; i < place; i++) {
        codecs[i] = next->codecs[i];
    }
    last->attachment = state_codec_of(next);
    last->attachment.index = step->result->index;
    last->attachment.attached_at_ms = at_ms;
    next->codecs = codecs;
    next->codecs_count = place;
    if (topic == NULL) {
        state_delete_places(step->rows, next->topic, ATTACHMENT_CODEC);
    } else {
        state_renew_epochs(step, topic, last);
    }
    if (place > 0 || !str_is_null(last->attachment.plugin)) {
        next->codecs_count++;
        state_place_row(step, next->topic, place, &last->attachment, last,
                        &(struct author){0});
    }
}

/* Puts next into the state, and drops the sources that nothing needs now. An
 * empty lineup stays only for a pipeline, an existing topic or a new view. */
static void state_store_lineup(struct state_step *step,
                               const struct lineup *next)
{
    struct topics *topics = &step->state->topics;
    bool is_void = next->count == 0 && next->topic.len > 0 &&
                   !lineup_is_pipeline(next) &&
                   step->result->type != COMMAND_SET_VIEW &&
                   topics_find(topics, next->topic) == NULL;
    struct lineup *before = topics_put_lineup(
        topics, next->topic, is_void ? NULL : lineup_new(next));
    const struct attachment *a;

    rows_add(step->rows, is_void ? ROW_LINEUP_DELETE : ROW_LINEUP_PUT);
    rows_text(step->rows, next->topic);
    if (!is_void) {
        rows_i64(step->rows, (int64_t)next->index);
        rows_i64(step->rows, next->has_dead_letters);
        rows_i64(step->rows, next->dead_letter_retention_ms);
    } else {
        state_forget_plugin_history(step, next->topic, NULL);
    }
    if (lineup_is_pipeline(next)) {
        rows_add(step->rows, ROW_LINEUP_PIPELINE);
        rows_text(step->rows, next->pipeline);
        rows_text(step->rows, next->topic);
    }
    for (int32_t i = 0; (a = lineup_at(before, i)) != NULL; i++) {
        state_prune_plugin(step, a->plugin);
    }
    lineup_unref(before);
}

static void state_item_rows(struct state_step *step, const struct lineup *next,
                            const struct command_set_lineup *c)
{
    struct rows *rows = step->rows;
    struct author by;

    AUTHOR_COPY(&by, &c->by);
    state_delete_places(rows, c->topic, lineup_stage(c->topic, c->pipeline));
    if (lineup_has_queues(topics_find_lineup(&step->state->topics, c->topic))) {
        state_delete_places(rows, c->topic, ATTACHMENT_ROUTER);
    }
    for (int32_t i = 0; i < next->count; i++) {
        state_place_row(step, c->topic, i, &next->items[i], NULL, &by);
    }
    state_keep_lineup_changes(step, next, c->at_ms, &by);
}

/* Gives the command's topic the lineup that was just stored. */
static void state_relink_topic(struct state_step *step)
{
    struct state_result *result = step->result;
    struct topics *topics = &step->state->topics;
    struct topic *linked = result->topic_after;

    topic_unref(topics_link(topics, linked));
    result->topic_after = topic_ref(topics_find(topics, linked->name));
    topic_unref(linked);
}

/* Whether a mirror stores its records. topic: may be NULL. */
static bool state_skips_codec(const struct state *state,
                              const struct topic *topic)
{
    return state->schema_version >= STATE_SCHEMA_OF_STANDBYS && topic != NULL &&
           (topic->settings.mirror == MIRROR_COPYING ||
            topic->settings.mirror == MIRROR_STOPPED);
}

static void state_replace_lineup(struct state_step *step,
                                 const struct command_set_lineup *c,
                                 struct lineup *next, bool has_new_codec)
{
    struct state_result *result = step->result;
    struct topics *topics = &step->state->topics;
    struct topic *topic = topics_find(topics, c->topic);

    if (topic != NULL) {
        result->topic_before = topic_ref(topic);
        result->topic_after = topic_ref(topic);
    }
    if (has_new_codec && !state_skips_codec(step->state, topic)) {
        state_add_codec(step, topic, next, c->at_ms);
    }
    state_item_rows(step, next, c);
    state_store_lineup(step, next);
    if (topic != NULL) {
        state_relink_topic(step);
    }
}

static bool state_lineup_is_same(const struct lineup *before,
                                 const struct lineup *next)
{
    bool is_same = lineup_count(before) == next->count;

    for (int32_t i = 0; is_same && i < next->count; i++) {
        is_same = attachment_is_same(&before->items[i], &next->items[i]);
    }
    return is_same;
}

static enum err state_check_lineup_order(struct state_step *step,
                                         const struct lineup *next,
                                         int64_t switch_of)
{
    const struct topic *topic = topics_find(&step->state->topics, next->topic);
    struct partitioning after;

    if (topic == NULL) {
        return ERR_NONE;
    }
    after = partitioning_of(topic);
    after.serializers = next;
    return state_check_order(step, topic, &after, switch_of);
}

static enum err state_put_lineup(struct state_step *step,
                                 const struct command_set_lineup *c,
                                 bool is_of_view)
{
    const struct lineup *before =
        topics_find_lineup(&step->state->topics, c->topic);
    struct lineup next = {.topic = c->topic,
                          .index = step->result->index,
                          .has_dead_letters = c->has_dead_letters,
                          .dead_letter_retention_ms =
                              c->dead_letter_retention_ms,
                          .codecs = before == NULL ? NULL : before->codecs,
                          .codecs_count = lineup_codecs_count(before)};
    struct attachment old = state_codec_of(before);
    struct attachment codec;
    enum err err = state_read_items(step, c, before, &next);

    err = err ? err : state_check_lineup_order(step, &next, c->switch_of);
    if (err != ERR_NONE) {
        return err;
    }
    codec = state_codec_of(&next);
    if (is_of_view && (c->has_dead_letters || !str_is_null(codec.plugin))) {
        return why_set(&step->result->why, ERR_INVALID_CONFIG,
                       "view \"%.*s\" stores nothing, so it cannot have dead "
                       "letters or a plugin with encode(): attach these to its "
                       "source",
                       STR_ARG(c->topic));
    }
    if (!is_of_view && (topic_name_is_lanes(c->topic) ||
                        c->topic.len > TOPIC_LANES_OF_BYTES_MAX)) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "a topic with this name cannot have serializers");
    }
    if (next.codecs_count >= LINEUP_CODECS_MAX && !str_is_null(codec.plugin) &&
        !attachment_is_same(&old, &codec)) {
        return why_set(&step->result->why, ERR_INVALID_CONFIG,
                       "the codec has changed %d times, which is the limit: "
                       "keep it, detach it, or use a new topic",
                       LINEUP_CODECS_MAX);
    }
    if (!is_of_view || !state_lineup_is_same(before, &next)) {
        state_audit_lineup(step, before, &next, c);
    }
    state_replace_lineup(step, c, &next, !attachment_is_same(&old, &codec));
    return ERR_NONE;
}

/* An unchanged pipeline keeps its index, so its worker keeps running. */
static enum err state_put_pipeline(struct state_step *step,
                                   const struct command_set_lineup *c)
{
    const struct lineup *before =
        topics_find_lineup(&step->state->topics, c->topic);
    struct why *why = &step->result->why;
    struct lineup next = {.topic = c->topic,
                          .index = step->result->index,
                          .pipeline = str_eq(c->pipeline, PIPELINE_ABSENT)
                                          ? STR_NULL
                                          : c->pipeline};
    enum err err = c->items_count > 1
                       ? why_set(why, ERR_INVALID_CONFIG,
                                 "a pipeline can have only one processor")
                       : state_read_items(step, c, before, &next);

    err = err ? err
              : state_check_pipeline(step->state, c->topic, c->pipeline,
                                     lineup_at(&next, 0), why);
    if (err != ERR_NONE) {
        return err;
    }
    if (!state_lineup_is_same(before, &next)) {
        state_audit_lineup(step, before, &next, c);
    } else if (before != NULL && str_eq(before->pipeline, next.pipeline)) {
        return ERR_NONE;
    }
    state_audit_pipeline(step, before, &next, c);
    state_drop_kept(step, c->topic);
    state_replace_lineup(step, c, &next, false);
    if (!lineup_is_pipeline(&next)) {
        state_put_checkpoint(step->state, c->topic, STR_NULL, step->rows);
    }
    step->result->pipelines_changed = true;
    return ERR_NONE;
}

enum err state_set_lineup(struct state_step *step,
                          const struct command_set_lineup *c)
{
    const struct topic *topic = topics_find(&step->state->topics, c->topic);

    return c->pipeline.len > 0
               ? state_put_pipeline(step, c)
               : state_put_lineup(step, c,
                                  topic != NULL && topic_is_view(topic));
}

enum err state_set_view_lineup(struct state_step *step,
                               const struct command_set_lineup *c)
{
    return state_put_lineup(step, c, true);
}

void state_detach_view(struct state_step *step, const struct topic *view,
                       const struct command_delete_topic *c)
{
    struct command_set_lineup none = {.topic = view->name, .at_ms = c->at_ms};

    AUTHOR_COPY(&none.by, &c->by);
    state_replace_lineup(step, &none, &(struct lineup){.topic = view->name},
                         false);
}

/* The lineup without the history of its codec. It borrows from `before`. */
static struct lineup state_without_codecs(const struct lineup *before)
{
    return (struct lineup){.topic = before->topic,
                           .index = before->index,
                           .items = before->items,
                           .count = before->count,
                           .has_dead_letters = before->has_dead_letters,
                           .dead_letter_retention_ms =
                               before->dead_letter_retention_ms};
}

void state_forget_codecs(struct state_step *step, const struct topic *topic,
                         int64_t at_ms)
{
    if (topic->serializers != NULL) {
        struct lineup next = state_without_codecs(topic->serializers);

        state_add_codec(step, NULL, &next, at_ms);
        state_store_lineup(step, &next);
    }
}

void state_time_codec(struct state_step *step, int64_t at_ms)
{
    const struct topic *topic = step->result->topic_after;
    const struct lineup *before =
        topics_find_lineup(&step->state->topics, topic->name);
    struct lineup next;

    if (state_skips_codec(step->state, topic)
            ? lineup_codecs_count(before) == 0
            : !state_skips_codec(step->state, step->result->topic_before) ||
                  str_is_null(state_codec_of(before).plugin)) {
        return;
    }
    next = state_without_codecs(before);
    next.index = step->result->index; /* so that brokers load it again */
    if (state_skips_codec(step->state, topic)) {
        state_delete_places(step->rows, next.topic, ATTACHMENT_CODEC);
    } else {
        state_add_codec(step, topic, &next, at_ms);
    }
    state_store_lineup(step, &next);
    state_relink_topic(step);
}

void state_link_lanes(struct state_step *step)
{
    struct topics *topics = &step->state->topics;
    const struct topic *lanes = step->result->topic_after;
    const struct topic *owner = lanes != NULL && lanes->is_lanes
                                    ? topics_find_owner(topics, lanes)
                                    : NULL;

    if (owner != NULL &&
        (owner->serializers != NULL || owner->partitioner != NULL ||
         owner->shadow != NULL)) {
        struct topic *before = topics_link(topics, owner);

        state_note_change(step->result, before,
                          topics_find_id(topics, before->id));
        topic_unref(before);
    }
}

enum err state_allows_queues(const struct state *state, struct why *why)
{
    return feature_require(state->schema_version, STATE_SCHEMA_OF_QUEUES, why,
                           "queues need");
}

struct queue_settings state_queue_settings(const struct state *state,
                                           struct str group_id)
{
    struct queue_settings settings =
        queue_settings_of(state_assignors(state), &state->group_configs,
                          state->schema_version, group_id);

    settings.awaits_apply = state->awaits_apply;
    return settings;
}

/* Unless its entry asks for letters, a queue creates or grows NAME.dlq only for
 * a dead job. So most topics of share groups never get one. */
static bool state_uses_letters(const struct state *state,
                               const struct queue_settings *settings,
                               const struct offsets_topic *read,
                               const struct topic *source)
{
    struct arena arena = {0};
    const struct topic *dlq = topics_find(
        &state->topics, arena_printf(&arena, "%s.dlq", source->name.ptr));
    bool uses =
        settings->asks_for_letters ||
        (dlq != NULL && dlq->partitions_count >= source->partitions_count);

    arena_reset(&arena);
    for (int32_t i = 0; !uses && i < read->count; i++) {
        uses = stored_queue_count_dead(read->items[i].queue,
                                       settings->deliveries) > 0;
    }
    return uses;
}

struct map state_find_queue_letters(const struct state *state)
{
    const struct offsets_group *group;
    struct map names = {0};

    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        struct str id = str_sub(group->group_id, group->group_id_bytes);
        struct queue_settings settings = {0};

        if (groups_is_share(&state->groups, id)) {
            settings = state_queue_settings(state, id);
        }
        for (int32_t i = 0;
             settings.has_dead_letters && str_is_null(settings.letter_topic) &&
             i < group->count;
             i++) {
            struct topic *topic =
                topics_find_id(&state->topics, group->topics[i].topic_id);
            const struct topic *source = topics_resolve(&state->topics, topic);

            if (state_uses_letters(state, &settings, &group->topics[i],
                                   source)) {
                (void)map_put(&names, source->name, topic);
            }
        }
    }
    return names;
}

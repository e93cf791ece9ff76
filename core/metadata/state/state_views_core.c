/* state_views_core.c - applies the changes of views. A part of state_core.c. */
#include "metadata/state/state_private.h"
#include "metadata/model/topics_private.h"

/* before: NULL for a new view. */
static void views_write_definition(struct state_step *step,
                                   const struct topic *before,
                                   const struct command_set_view *c)
{
    struct topics_history h = {
        .index = step->result->index,
        .at_ms = c->at_ms,
        .topic = c->name,
        .name = STR_LIT("view"),
        .old_value = before == NULL ? STR_NULL : before->view_definition,
        .new_value = c->definition,
        .source = c->source};

    if (!str_eq(h.old_value, h.new_value)) {
        rows_add(step->rows, ROW_TOPIC_VIEW);
        rows_text(step->rows, c->from);
        rows_text(step->rows, c->definition);
        rows_text(step->rows, c->name);
        AUTHOR_COPY(&h.by, &c->by);
        topics_note(&step->state->topics, step->rows, &h);
    }
}

static struct topic *views_create(struct state_step *step,
                                  const struct command_set_view *c)
{
    struct topics *topics = &step->state->topics;
    struct topic *view = topic_new(&(struct topic_parts){
        .name = c->name,
        .id = c->topic_id,
        .source = c->source,
        .created_at_ms = c->at_ms,
        .serializers = topics_find_lineup(topics, c->name),
        .defaults = &topics->defaults,
        .view_of = c->from,
        .view_definition = c->definition,
        .has_legacy_fields = step->state->schema_version < FIELDS_LEVEL});
    struct author by;

    AUTHOR_COPY(&by, &c->by);
    state_drop_kept(step, c->name);
    topics_insert(topics, view);
    topics_put_row(topics, view, &by, step->rows);
    state_note_created(step, view, &by);
    return view;
}

/* The new lineup has made result->topic_after, which is replaced again. */
static struct topic *views_redefine(struct state_step *step,
                                    const struct command_set_view *c)
{
    struct topics *topics = &step->state->topics;
    struct topic_parts parts =
        topic_parts_of(step->result->topic_after, &topics->defaults);
    struct topic *after;

    if (parts.has_legacy_fields &&
        step->state->schema_version >= FIELDS_LEVEL &&
        !str_eq(parts.view_definition, c->definition)) {
        parts.has_legacy_fields = false;
        rows_add(step->rows, ROW_TOPIC_NEW_FIELDS);
        rows_text(step->rows, c->name);
    }
    parts.view_definition = c->definition;
    after = topic_new(&parts);
    topic_unref(topics_replace(topics, after));
    topic_unref(step->result->topic_after);
    return after;
}

enum err state_set_view(struct state_step *step,
                        const struct command_set_view *c)
{
    struct topics *topics = &step->state->topics;
    struct state_result *result = step->result;
    bool is_new = topics_find(topics, c->name) == NULL;
    struct command lineup;
    enum err err = topics_check_view(topics, c->name, c->from, &result->why);

    if (err == ERR_NONE && is_new) {
        err = topics_check_id(topics, c->name, c->topic_id, &result->why);
    }
    if (err != ERR_NONE) {
        return err;
    }
    if (c->definition.len == 0 ||
        command_decode(c->serializers, &step->state->arena, &lineup, NULL) !=
            ERR_NONE ||
        lineup.type != COMMAND_SET_LINEUP ||
        lineup.set_lineup.pipeline.len > 0 ||
        !str_eq(lineup.set_lineup.topic, c->name)) {
        return why_set(&result->why, ERR_INVALID_REQUEST,
                       "the command lacks the definition or the serializers of "
                       "view \"%.*s\"",
                       STR_ARG(c->name));
    }
    /* This is the last step that can refuse. */
    err = state_set_view_lineup(step, &lineup.set_lineup);
    if (err == ERR_NONE) {
        result->topic_after =
            topic_ref(is_new ? views_create(step, c) : views_redefine(step, c));
        views_write_definition(step, result->topic_before, c);
    }
    return err;
}

void state_grow_views(struct state_step *step, const struct topic *source)
{
    struct topic **views;
    size_t count = topics_views_of(&step->state->topics, source,
                                   &step->state->arena, &views);

    for (size_t i = 0; i < count; i++) {
        rows_add(step->rows, ROW_TOPIC_GROW);
        rows_i64(step->rows, source->partitions_count);
        rows_text(step->rows, views[i]->name);
        state_note_change(step->result, views[i], views[i]);
    }
}

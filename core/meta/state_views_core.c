/* state_views_core.c - the checks and the changes of views. A part of
 * state_core.c and of topics_core.c. */
#include "meta/state_private.h"
#include "meta/topics_private.h"

#include <stdlib.h>

static int views_compare(const void *a, const void *b)
{
    return str_cmp((*(struct topic *const *)a)->name,
                   (*(struct topic *const *)b)->name);
}

size_t topics_views_of(const struct topics *topics, const struct topic *topic,
                       struct arena *arena, struct topic ***out)
{
    struct topic *view;
    size_t count = 0;

    for (size_t at = 0; topics_next_view(topics, &at, &view);) {
        count += str_eq(view->view_of, topic->name);
    }
    *out = (struct topic **)arena_array(arena, count, sizeof(struct topic *));
    if (count == 0) {
        return 0;
    }
    for (size_t at = 0, i = 0; topics_next_view(topics, &at, &view);) {
        if (str_eq(view->view_of, topic->name)) {
            (*out)[i++] = view;
        }
    }
    qsort((void *)*out, count, sizeof(struct topic *), views_compare);
    return count;
}

/* The broker creates such topics later, and must find their names free. */
static bool views_name_is_internal(struct str name)
{
    return (name.len >= 2 && memcmp(name.ptr, "__", 2) == 0) ||
           !str_is_null(topic_name_without_dlq(name));
}

static enum err views_check_name(const struct topics *topics, struct str name,
                                 struct str from, struct why *why)
{
    const struct topic *now = topics_find(topics, name);

    if (views_name_is_internal(name)) {
        return why_set(why, ERR_INVALID_TOPIC_EXCEPTION,
                       "a view cannot be named \"%.*s\": names that begin with "
                       "\"__\" or end in \".dlq\" are for the broker's topics",
                       STR_ARG(name));
    }
    if (now == NULL) {
        return topics_check_name(topics, name, why);
    }
    if (!topic_is_view(now)) {
        return why_set(why, ERR_TOPIC_ALREADY_EXISTS,
                       "\"%s\" is a topic: choose another name for the view, "
                       "or delete the topic first",
                       now->name.ptr);
    }
    if (!str_eq(now->view_of, from)) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "view \"%s\" reads \"%s\", and its committed offsets do "
                       "not fit another topic: choose another name for the "
                       "view, or delete it first",
                       now->name.ptr, now->view_of.ptr);
    }
    return ERR_NONE;
}

enum err topics_check_view(const struct topics *topics, struct str name,
                           struct str from, struct why *why)
{
    const struct topic *source = topics_find(topics, from);
    enum err err = views_check_name(topics, name, from, why);

    if (err != ERR_NONE) {
        return err;
    }
    if (source == NULL || source->is_lanes) {
        return why_set(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                       "view \"%.*s\" reads \"%.*s\", which does not exist: "
                       "create that topic first",
                       STR_ARG(name), STR_ARG(from));
    }
    if (topic_is_view(source)) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "view \"%.*s\" cannot read the view \"%s\": read its "
                       "source \"%s\" instead",
                       STR_ARG(name), source->name.ptr, source->view_of.ptr);
    }
    return ERR_NONE;
}

enum err topics_check_deletion(const struct topics *topics,
                               const struct topic *topic, struct why *why)
{
    struct arena arena = {0};
    struct topic **views;
    size_t count = topic_is_view(topic)
                       ? 0
                       : topics_views_of(topics, topic, &arena, &views);

    arena_reset(&arena);
    if (count == 0) {
        return ERR_NONE;
    }
    /* The caller may have no right to see the names of the views. */
    return why_set(why, ERR_POLICY_VIOLATION,
                   "it has %zu view%s, which must be deleted first: see "
                   "`tidemark topic describe %s`",
                   count, count == 1 ? "" : "s", topic->name.ptr);
}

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
        .view_definition = c->definition});
    struct author by;

    AUTHOR_COPY(&by, &c->by);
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

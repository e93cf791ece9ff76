/* state_plugin_history_core.c - the rows of plugin_history, and the column
 * plugins.running. The state in memory has neither. A part of state_core.c. */
#include "metadata/state/state_private.h"

/* Of one stage of a topic, or of one pattern of groups. */
enum { STATE_PLUGIN_CHANGES_MAX = 50 };

/* The state that the changes of one command share. */
struct history {
    struct state_step *step;
    struct str topic;
    int64_t at_ms;
    const struct author *by;
};

static bool history_is_kept(const struct state_step *step)
{
    return step->state->schema_version >= STATE_SCHEMA_OF_FEATURES;
}

/* a: may be NULL, here and below. */
static bool history_has_plugin(const struct attachment *a)
{
    return a != NULL && !str_is_null(a->plugin);
}

static void history_cells(struct rows *rows, const struct attachment *a)
{
    enum { CELLS = 9 };
    struct attachment_words words;

    if (!history_has_plugin(a)) {
        for (int i = 0; i < CELLS; i++) {
            rows_null(rows);
        }
        return;
    }
    words = attachment_words_of(a);
    rows_text(rows, a->plugin);
    rows_i64(rows, a->generation);
    rows_text(rows, words.mode);
    rows_text(rows, words.on_error);
    rows_text(rows, words.apply_to);
    rows_text(rows, a->options);
    rows_text(rows, a->keep);
    rows_text(rows, words.on_fetch_error);
    rows_i64(rows, a->flags);
}

static void history_note_narrow(struct rows *rows,
                                const struct attachment *before,
                                const struct attachment *after)
{
    struct str old = before == NULL ? STR_NULL : before->narrow;
    struct str now = after == NULL ? STR_NULL : after->narrow;

    if (!str_is_null(old) || !str_is_null(now)) {
        rows_add(rows, ROW_PLUGIN_CHANGE_NARROW);
        rows_text(rows, now);
        rows_text(rows, old);
    }
}

static void history_update_running(struct rows *rows,
                                   const struct attachment *a)
{
    if (history_has_plugin(a)) {
        rows_add(rows, ROW_PLUGIN_RUNNING);
        rows_text(rows, a->plugin);
    }
}

static void history_place_cells(const struct history *history,
                                const struct attachment *a)
{
    struct rows *rows = history->step->rows;

    rows_text(rows, history->topic);
    rows_text(rows, str_of(attachment_stage_name(a->stage)));
    rows_text(rows, a->pattern);
}

static void history_note(const struct history *history,
                         const struct attachment *before,
                         const struct attachment *after)
{
    const struct attachment *either =
        history_has_plugin(after) ? after : before;
    struct rows *rows = history->step->rows;

    if (!history_has_plugin(either) || !history_is_kept(history->step)) {
        return;
    }
    rows_add(rows, ROW_PLUGIN_CHANGE_PUT);
    rows_i64(rows, (int64_t)history->step->result->index);
    rows_i64(rows, history->at_ms);
    history_place_cells(history, either);
    history_cells(rows, after);
    history_cells(rows, before);
    author_cells(history->by, rows);
    history_note_narrow(rows, before, after);
    rows_add(rows, ROW_PLUGIN_CHANGES_TRIM);
    history_place_cells(history, either);
    rows_i64(rows, STATE_PLUGIN_CHANGES_MAX);
    history_update_running(rows, before);
    history_update_running(rows, after);
}

void state_keep_plugin_change(struct state_step *step, struct str topic,
                              const struct attachment *before,
                              const struct attachment *after,
                              const struct author *by)
{
    struct attachment rest = *after;

    /* These keys belong to the topic, and a rollback leaves them as they are.
     */
    rest.keep_order = before == NULL ? STR_NULL : before->keep_order;
    rest.active_partitions =
        before == NULL ? STR_NULL : before->active_partitions;
    if (before == NULL || attachment_is_same(before, after) ||
        !attachment_is_same(before, &rest)) {
        history_note(&(struct history){step, topic, after->attached_at_ms, by},
                     before, after);
    }
}

/* The rules by which a new item finds the old item that it replaces. */
enum history_rule {
    HISTORY_UNCHANGED,
    HISTORY_SAME_NAME,
    HISTORY_SAME_PLACE,
    HISTORY_RULES
};

static bool history_replaces(enum history_rule rule,
                             const struct attachment *old,
                             const struct attachment *item, bool is_same_place)
{
    if (rule == HISTORY_UNCHANGED) {
        return attachment_is_same(old, item);
    }
    if (!str_is_null(item->pattern)) {
        return old->stage == item->stage && str_eq(old->pattern, item->pattern);
    }
    return rule == HISTORY_SAME_NAME ? str_eq(old->plugin, item->plugin)
                                     : is_same_place;
}

/* Fills replaced for each item of after, and is_replaced for each of before. */
static void history_pair(const struct lineup *before,
                         const struct lineup *after,
                         const struct attachment **replaced, bool *is_replaced)
{
    for (enum history_rule rule = 0; rule < HISTORY_RULES; rule++) {
        for (int32_t i = 0; i < after->count; i++) {
            for (int32_t j = 0; j < lineup_count(before) && replaced[i] == NULL;
                 j++) {
                if (!is_replaced[j] &&
                    history_replaces(rule, &before->items[j], &after->items[i],
                                     i == j)) {
                    replaced[i] = &before->items[j];
                    is_replaced[j] = true;
                }
            }
        }
    }
}

void state_keep_lineup_changes(struct state_step *step,
                               const struct lineup *after, int64_t at_ms,
                               const struct author *by)
{
    const struct history history = {step, after->topic, at_ms, by};
    const struct lineup *before =
        topics_find_lineup(&step->state->topics, after->topic);
    struct arena *arena = &step->state->arena;
    const struct attachment **replaced =
        (const struct attachment **)arena_array(arena, (size_t)after->count,
                                                sizeof(*replaced));
    bool *is_replaced =
        arena_array(arena, (size_t)lineup_count(before), sizeof(bool));

    history_pair(before, after, replaced, is_replaced);
    for (int32_t i = 0; i < lineup_count(before); i++) {
        if (!is_replaced[i]) {
            history_note(&history, &before->items[i], NULL);
        }
    }
    for (int32_t i = 0; i < after->count; i++) {
        struct attachment item = after->items[i];

        /* The other settings of a queue are not a version of its router. */
        item.queue = replaced[i] == NULL ? STR_NULL : replaced[i]->queue;
        if (replaced[i] == NULL || !attachment_is_same(replaced[i], &item)) {
            history_note(&history, replaced[i], &after->items[i]);
        }
    }
}

void state_forget_plugin_history(struct state_step *step, struct str name,
                                 const struct topic *topic)
{
    if (!history_is_kept(step)) {
        return;
    }
    rows_add(step->rows, ROW_PLUGIN_CHANGES_DELETE);
    rows_text(step->rows, name);
    if (topic != NULL) {
        history_update_running(step->rows, topic->partitioner);
        history_update_running(step->rows, topic->shadow);
    }
}

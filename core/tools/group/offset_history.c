/* offset_history.c - see offset_history.h. */
#include "tools/group/offset_history.h"

#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"

#include <inttypes.h>
#include <stdio.h>

enum { PAST_AT, PAST_TOPIC, PAST_PARTITION, PAST_OFFSET, PAST_IS_SAME };

/* For past_warn(), which gets no argument. Rows may be missing after a warning,
 * and a missing row would rewind its partition to the start. */
static struct why past_warning;

static void past_warn(enum sql_warning kind, const char *text)
{
    (void)kind;
    (void)why_set(&past_warning, ERR_INVALID, "%s", text);
}

static void past_begin(void *arg, const struct str *names, size_t count)
{
    (void)arg;
    (void)names;
    (void)count;
}

/* Rows come by topic. A group without rows has one with only the time. */
static bool past_take_row(void *arg, const struct sql_value *values,
                          size_t count)
{
    struct offset_history *history = arg;
    struct past_topic *topic = history->topics;
    int32_t partition = (int32_t)values[PAST_PARTITION].whole;
    int64_t *offset = ARENA_NEW(history->arena, int64_t);

    (void)count;
    history->at_ms = values[PAST_AT].whole;
    if (values[PAST_TOPIC].kind == SQL_NULL) {
        return true;
    }
    if (topic == NULL || !str_eq(topic->name, values[PAST_TOPIC].bytes)) {
        topic = ARENA_NEW(history->arena, struct past_topic);
        topic->name = arena_str(history->arena, values[PAST_TOPIC].bytes);
        topic->fate = values[PAST_IS_SAME].kind == SQL_NULL ? TOPIC_WAS_DELETED
                      : values[PAST_IS_SAME].whole != 0
                          ? TOPIC_IS_SAME
                          : TOPIC_WAS_CREATED_AGAIN;
        topic->next = history->topics;
        history->topics = topic;
    }
    *offset =
        values[PAST_OFFSET].kind == SQL_WHOLE ? values[PAST_OFFSET].whole : -1;
    (void)map_put(&topic->offsets, str_sub(&partition, sizeof(partition)),
                  offset);
    return true;
}

static bool past_take_uncommitted(void *arg, const struct sql_value *values,
                                  size_t count)
{
    struct offset_history *history = arg;

    (void)count;
    (void)map_put(&history->uncommitted, values[0].bytes, history);
    return true;
}

/* The group's name goes in as bytes, so it needs no quoting. */
static const char *past_name_group(struct arena *arena, struct str group)
{
    char *digits = arena_alloc(arena, 2 * group.len + 1);

    for (size_t i = 0; i < group.len; i++) {
        snprintf(digits + 2 * i, 3, "%02x", (uint8_t)group.ptr[i]);
    }
    return arena_printf(arena, "cast(x'%s' as text)", digits).ptr;
}

enum err offset_history_read(struct offset_history *history, char *place,
                             struct str group, int64_t until_ms,
                             struct why *why)
{
    struct sql_source source = sql_ask_source(place);
    struct sql_sink sink = {past_begin, past_take_row, history, past_warn};
    struct sql_sink now_sink = {past_begin, past_take_uncommitted, history,
                                NULL};
    struct sql_mistake mistake = {.at = SIZE_MAX};
    const char *name = past_name_group(history->arena, group);
    struct str then = arena_printf(
        history->arena,
        "with s as materialized (select sample_at(%" PRId64 ") as ms) "
        "select ms, topic, partition, \"offset\", created_at - "
        "topic_created_at = 0 from s left join lag_history h on h.at = ms + 0 "
        "and group_id = %s left join topics on name = topic order by topic "
        "desc",
        until_ms, name);
    struct str now = arena_printf(history->arena,
                                  "select topic || '-' || partition from lag "
                                  "where group_id = %s and \"offset\" is null",
                                  name);
    struct sql *sql = NULL;
    enum err err = sql_open(
        &(struct sql_options){.source = &source,
                              .memory_bytes = sql_bounds_default_memory()},
        &sql, &mistake.why);

    err = err ? err : sql_run(sql, then, &sink, &mistake);
    err = err ? err : sql_run(sql, now, &now_sink, &mistake);
    sql_close(sql);
    *why = err ? mistake.why : past_warning;
    return err || past_warning.text[0] == '\0' ? err : ERR_INVALID;
}

const struct past_topic *
offset_history_find_topic(const struct offset_history *history, struct str name)
{
    const struct past_topic *topic = history->topics;

    while (topic != NULL && !str_eq(topic->name, name)) {
        topic = topic->next;
    }
    return topic;
}

const int64_t *past_topic_find(const struct past_topic *topic,
                               int32_t partition)
{
    return topic == NULL ? NULL
                         : map_find(&topic->offsets,
                                    str_sub(&partition, sizeof(partition)));
}

bool offset_history_is_uncommitted(const struct offset_history *history,
                                   struct str topic, int32_t partition)
{
    return map_find(&history->uncommitted,
                    arena_printf(history->arena, "%.*s-%" PRId32,
                                 STR_ARG(topic), partition)) != NULL;
}

void offset_history_fini(struct offset_history *history)
{
    map_fini(&history->uncommitted);
    for (struct past_topic *at = history->topics; at != NULL; at = at->next) {
        map_fini(&at->offsets);
    }
}

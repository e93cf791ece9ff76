/* lag_chain.c - see lag_chain.h. */
#include "tools/sql/lag_chain.h"

#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/map.h"
#include "tools/sql/viewer.h"

#include <stdlib.h>

/* The marks of one topic. */
struct lag_marks {
    struct lag_group states;         /* first, so that its id finds both */
    const struct lag_change *change; /* whose rows these are */
    struct lag_row *rows;            /* by partition */
    size_t count;
    size_t capacity;
};

/* ---- asking ---- */

struct chain_answer {
    struct writer *bytes;
    bool is_gone;
};

static void chain_take_bytes(void *arg, const struct jsontree *row)
{
    struct chain_answer *answer = arg;

    answer->is_gone |= jsontree_member(row, "is_gone")->whole != 0;
    if (jsontree_number(row, "attached") > 0) {
        writer_raw(answer->bytes, row->text.ptr, row->text.len);
    }
}

enum err lag_chain_ask(const struct lag_chain_query *query, int64_t hash,
                       struct writer *out, struct why *why)
{
    struct chain_answer answer = {out, false};
    struct arena arena = {0};
    enum err err = ERR_NONE;

    if (query->period != 0) {
        err = query->source->ask(
            query->source->arg,
            JSON_PRINT(&arena, JSON_WORD("verb", "lag_history.changes"),
                       JSON_IF(query->broker >= 0,
                               JSON_NUMBER("broker", query->broker)),
                       JSON_NUMBER("period", query->period),
                       JSON_NUMBER("first_at", query->first_ms),
                       JSON_IF(hash >= 0, JSON_NUMBER("group_hash", hash)),
                       JSON_BOOL("compact", true)),
            chain_take_bytes, &answer, why);
    }
    arena_reset(&arena);
    if (err && (query->broker < 0 || err != ERR_INVALID)) {
        return err;
    }
    return err || answer.is_gone ? ERR_NOT_FOUND : ERR_NONE;
}

/* Appends the marks of the topics in which the group has resting rows. */
static enum err chain_ask_marks(const struct lag_chain_query *query,
                                struct writer *bytes, struct why *why)
{
    struct map topics = {0};
    struct lag_change change;
    enum err err = ERR_NONE;
    struct str topic;
    struct reader r;
    void *any;

    reader_init(&r, bytes->start, writer_total(bytes));
    while (lag_change_read(&r, &change)) {
        struct lag_rows rows = lag_rows_of(change.state);

        while (lag_rows_next(&rows)) {
            if (rows.row.is_resting) {
                int64_t hash = lag_state_hash(LAG_MARKS, rows.row.topic);

                (void)map_put(&topics, str_sub(&hash, sizeof(hash)), bytes);
            }
        }
    }
    for (size_t at = 0; !err && map_next(&topics, &at, &topic, &any);) {
        int64_t hash;

        memcpy(&hash, topic.ptr, sizeof(hash));
        err = lag_chain_ask(query, hash, bytes, why);
    }
    map_fini(&topics);
    return err;
}

/* ---- loading ---- */

/* By name, and then in the order in which they came. */
static int chain_compare_changes(const void *a, const void *b)
{
    const struct lag_change *x = a;
    const struct lag_change *y = b;
    int order = x->kind != y->kind ? (int)x->kind - (int)y->kind
                                   : str_cmp(x->group_id, y->group_id);

    return order != 0
               ? order
               : (x->state.ptr > y->state.ptr) - (x->state.ptr < y->state.ptr);
}

static void chain_add(struct lag_loaded *loaded,
                      const struct lag_chain_query *query,
                      struct lag_group group)
{
    const struct sql_viewer *viewer = query->viewer;
    enum lag_kind kind = group.changes->kind;

    if (kind == LAG_MARKS) {
        *ARRAY_PUSH_LEAN(&loaded->arena, loaded->marks, loaded->marks_count) =
            (struct lag_marks){.states = group};
    } else if (kind == query->kind &&
               (kind == LAG_TOTALS || viewer == NULL ||
                viewer->may_describe(viewer->arg, ACL_GROUP, group.id))) {
        *ARRAY_PUSH_LEAN(&loaded->arena, loaded->groups, loaded->count) = group;
    }
}

/* False: the bytes are damaged. */
static bool chain_parse(struct lag_loaded *loaded,
                        const struct lag_chain_query *query, struct str bytes)
{
    struct lag_change *changes = NULL;
    size_t count = 0;
    struct reader r;

    reader_init(&r, bytes.ptr, bytes.len);
    while (reader_left(&r) > 0) {
        if (!lag_change_read(&r,
                             ARRAY_PUSH_LEAN(&loaded->arena, changes, count))) {
            return false;
        }
    }
    if (count > 1) {
        qsort(changes, count, sizeof(*changes), chain_compare_changes);
    }
    for (size_t at = 0, end = 0; at < count; at = end) {
        struct str id = changes[at].group_id;

        while (end < count && changes[at].kind == changes[end].kind &&
               str_eq(id, changes[end].group_id)) {
            end++;
        }
        chain_add(loaded, query,
                  (struct lag_group){id, &changes[at], end - at, 0});
    }
    return true;
}

enum err lag_chain_load(struct lag_loaded *loaded,
                        const struct lag_chain_query *query, struct why *why)
{
    bool has_all = str_is_null(query->only);
    struct writer bytes;
    enum err err;

    arena_reset(&loaded->arena);
    *loaded = (struct lag_loaded){0};
    writer_init(&bytes, &loaded->arena, 4096);
    err = lag_chain_ask(query,
                        has_all ? -1 : lag_state_hash(query->kind, query->only),
                        &bytes, why);
    if (!err && !has_all) {
        err = chain_ask_marks(query, &bytes, why);
    }
    if (!err && !chain_parse(loaded, query, writer_output(&bytes))) {
        err = ERR_NOT_FOUND;
    }
    if (!err) {
        loaded->query = *query;
        loaded->query.only = arena_str(&loaded->arena, query->only);
    }
    return err;
}

bool lag_chain_is_loaded(const struct lag_loaded *loaded,
                         const struct lag_chain_query *query)
{
    const struct lag_chain_query *has = &loaded->query;

    return has->source != NULL && has->broker == query->broker &&
           has->chain == query->chain && has->kind == query->kind;
}

/* ---- states ---- */

static int chain_compare_id(const void *id, const void *group)
{
    return str_cmp(*(const struct str *)id,
                   ((const struct lag_group *)group)->id);
}

struct lag_group *lag_chain_find_group(const struct lag_loaded *loaded,
                                       struct str id)
{
    return loaded->count == 0
               ? NULL
               : bsearch(&id, loaded->groups, loaded->count,
                         sizeof(*loaded->groups), chain_compare_id);
}

const struct lag_change *lag_group_at(struct lag_group *group, int64_t at_ms)
{
    while (group->known < group->count &&
           group->changes[group->known].at_ms <= at_ms) {
        group->known++;
    }
    while (group->known > 0 && group->changes[group->known - 1].at_ms > at_ms) {
        group->known--;
    }
    return group->known == 0 ? NULL : &group->changes[group->known - 1];
}

static int chain_compare_partition(const void *a, const void *b)
{
    int32_t x = ((const struct lag_row *)a)->partition;
    int32_t y = ((const struct lag_row *)b)->partition;

    return (x > y) - (x < y);
}

const int64_t *lag_chain_find_mark(struct lag_loaded *loaded,
                                   const struct lag_row *row, int64_t at_ms)
{
    struct lag_marks *marks =
        loaded->marks_count == 0
            ? NULL
            : bsearch(&row->topic, loaded->marks, loaded->marks_count,
                      sizeof(*marks), chain_compare_id);
    const struct lag_change *change =
        marks == NULL ? NULL : lag_group_at(&marks->states, at_ms);
    const struct lag_row *mark;

    if (change == NULL) {
        return NULL;
    }
    if (change != marks->change) {
        struct lag_rows rows = lag_rows_of(change->state);

        marks->change = change;
        marks->count = 0;
        while (lag_rows_next(&rows)) {
            *ARRAY_PUSH(&loaded->arena, marks->rows, marks->count,
                        marks->capacity) = rows.row;
        }
    }
    mark = marks->count == 0 ? NULL
                             : bsearch(row, marks->rows, marks->count,
                                       sizeof(*row), chain_compare_partition);
    return mark == NULL ? NULL : mark->values;
}

/* lag_draft_core.c - see lag_draft_core.h. */
#include "server/lag_history/lag_draft_core.h"

#include "base/array.h"

#define DRAFT_NULLS                                                            \
    {                                                                          \
        LAG_NULL, LAG_NULL, LAG_NULL, LAG_NULL, LAG_NULL                       \
    }

void lag_draft_fini(struct lag_draft *draft)
{
    map_fini(&draft->by_name);
    arena_reset(&draft->arena);
    *draft = (struct lag_draft){0};
}

/* ---- rows ---- */

void lag_draft_add_topic(struct lag_draft *draft,
                         const struct lag_draft_topic *topic)
{
    struct lag_draft_topic *copy =
        ARENA_NEW(&draft->arena, struct lag_draft_topic);

    *copy = *topic;
    copy->name = arena_str(&draft->arena, topic->name);
    *ARRAY_PUSH_LEAN(&draft->arena, draft->topics, draft->topics_count) = copy;
    (void)map_put(&draft->by_name, copy->name, copy);
}

struct lag_draft_topic *lag_draft_find_topic(const struct lag_draft *draft,
                                             struct str name)
{
    return map_find(&draft->by_name, name);
}

struct lag_draft_row lag_draft_make_row(struct lag_draft *draft,
                                        struct lag_draft_topic *topic,
                                        int32_t index, int64_t offset)
{
    struct lag_draft_partition *p;

    if (topic->partitions == NULL) {
        topic->partitions = arena_array(&draft->arena, (size_t)topic->count,
                                        sizeof(struct lag_draft_partition *));
    }
    p = topic->partitions[index];
    if (p == NULL) {
        p = ARENA_NEW(&draft->arena, struct lag_draft_partition);
        *p = (struct lag_draft_partition){
            .topic = topic,
            .mark = {.topic = topic->name,
                     .topic_created_at = topic->created_at,
                     .partition = index,
                     .values = DRAFT_NULLS},
            .lowest = offset};
        topic->partitions[index] = p;
    }
    p->lowest = MIN(p->lowest, offset);
    return (struct lag_draft_row){p, offset, LAG_NULL, NULL};
}

void lag_draft_add_group(struct lag_draft *draft, struct str id,
                         const struct lag_draft_row *rows, size_t count)
{
    size_t bytes = count * sizeof(*rows);

    if (count > 0) {
        *ARRAY_PUSH_LEAN(&draft->arena, draft->groups, draft->groups_count) =
            (struct lag_draft_group){
                .id = arena_str(&draft->arena, id),
                .rows = memcpy(arena_alloc(&draft->arena, bytes), rows, bytes),
                .count = count};
    }
}

/* ---- the last sample ---- */

static int draft_compare(const struct lag_row *a, const struct lag_row *b)
{
    int order = str_cmp(a->topic, b->topic);

    return order != 0
               ? order
               : (a->partition > b->partition) - (a->partition < b->partition);
}

static void draft_recall_group(struct lag_draft_group *group)
{
    struct lag_rows before = lag_rows_of(group->before);
    const struct lag_row *old = &before.row;
    size_t at = 0;

    while (at < group->count && lag_rows_next(&before)) {
        struct lag_draft_row *row;
        int order = -1;

        group->was_resting |= old->is_resting;
        while (at < group->count &&
               (order = draft_compare(&group->rows[at].partition->mark, old)) <
                   0) {
            at++;
        }
        if (order != 0) {
            continue;
        }
        row = &group->rows[at++];
        if (row->offset != old->values[LAG_OFFSET] ||
            row->partition->mark.topic_created_at != old->topic_created_at) {
            group->has_moved = true;
        } else if (old->values[LAG_UNREAD_AT] > 0) {
            row->unread_at = old->values[LAG_UNREAD_AT];
        }
    }
}

static void draft_recall_marks(const struct lag_draft *draft,
                               struct lag_rows *rows)
{
    const struct lag_draft_topic *topic =
        lag_draft_find_topic(draft, rows->group_id);
    const struct lag_row *old = &rows->row;

    while (topic != NULL && topic->partitions != NULL && lag_rows_next(rows)) {
        struct lag_draft_partition *p =
            old->partition >= 0 && old->partition < topic->count
                ? topic->partitions[old->partition]
                : NULL;

        if (p != NULL && topic->created_at == old->topic_created_at &&
            p->mark.values[LAG_OFFSET] == old->values[LAG_OFFSET]) {
            p->mark.values[LAG_UNREAD_AT] = old->values[LAG_UNREAD_AT];
        }
    }
}

void lag_draft_recall(struct lag_draft *draft, struct str states)
{
    struct map groups = {0};
    struct reader r;

    for (size_t i = 0; i < draft->groups_count; i++) {
        (void)map_put(&groups, draft->groups[i].id, &draft->groups[i]);
    }
    reader_init(&r, states.ptr, states.len);
    while (reader_left(&r) > 0) {
        struct str state = reader_bytes(&r, true);
        struct lag_rows rows = lag_rows_of(r.failed ? STR_LIT("") : state);
        struct lag_draft_group *group =
            rows.kind == LAG_GROUP ? map_find(&groups, rows.group_id) : NULL;

        if (group != NULL && !r.failed) {
            group->before = state;
            draft_recall_group(group);
        } else if (rows.kind == LAG_MARKS) {
            draft_recall_marks(draft, &rows);
        }
    }
    map_fini(&groups);
}

bool lag_draft_needs_time(const struct lag_draft_row *row)
{
    const int64_t *mark = row->partition->mark.values;

    return !row->partition->topic->is_view && mark[LAG_RECORDS] != LAG_NULL &&
           row->offset >= mark[LAG_OFFSET] &&
           row->offset - mark[LAG_OFFSET] < mark[LAG_RECORDS];
}

/* ---- the sample ---- */

static struct lag_row draft_row(const struct lag_draft_row *row, bool may_rest)
{
    const struct lag_row *mark = &row->partition->mark;
    struct lag_row out = {
        .topic = mark->topic,
        .topic_created_at = mark->topic_created_at,
        .partition = mark->partition,
        .is_resting = true,
        .values = {row->offset, LAG_NULL, LAG_NULL, LAG_NULL, row->unread_at}};

    if (!may_rest || row->values != NULL) {
        lag_row_complete(&out, mark->values);
    }
    if (row->values != NULL) {
        bool has_time = row->partition->topic->is_view ||
                        row->values[LAG_UNREAD_AT] != LAG_NULL;

        memcpy(out.values, row->values,
               (has_time ? LAG_VALUES : LAG_UNREAD_AT) * sizeof(int64_t));
    }
    return out;
}

static struct str draft_state(const struct lag_draft_group *group,
                              bool may_rest, struct arena *arena)
{
    struct lag_row before = {0};
    struct writer state;

    writer_init(&state, arena, 256);
    lag_state_begin(&state, group->id);
    for (size_t i = 0; i < group->count; i++) {
        struct lag_row row = draft_row(&group->rows[i], may_rest);

        group->rows[i].partition->has_resting |= row.is_resting;
        lag_row_write(&state, &row, i == 0 ? NULL : &before);
        before = row;
    }
    return writer_output(&state);
}

static struct str draft_compact_state(const struct lag_draft_group *group,
                                      struct arena *arena)
{
    if (group->has_moved) {
        return draft_state(group, false, arena);
    }
    if (!str_is_null(group->before) && !group->was_resting &&
        str_eq(group->before, draft_state(group, false, arena))) {
        return group->before;
    }
    return draft_state(group, true, arena);
}

static void draft_add_to_totals(const struct lag_draft_row *row)
{
    struct lag_draft_topic *topic = row->partition->topic;
    struct lag_row whole = draft_row(row, false);
    int64_t records = whole.values[LAG_RECORDS];
    int64_t unread_at = whole.values[LAG_UNREAD_AT];

    if (topic->records < 0 || records < 0 ||
        __builtin_add_overflow(topic->records, records, &topic->records)) {
        topic->records = LAG_NULL;
    }
    if (unread_at > 0 &&
        (topic->unread_at == 0 || unread_at < topic->unread_at)) {
        topic->unread_at = unread_at;
    }
}

static void draft_write_marks(const struct lag_draft_topic *topic,
                              struct arena *arena, struct writer *out)
{
    const struct lag_row *before = NULL;
    struct writer state;

    writer_init(&state, arena, 256);
    lag_state_begin_kind(&state, LAG_MARKS, topic->name);
    for (int32_t i = 0; topic->partitions != NULL && i < topic->count; i++) {
        const struct lag_draft_partition *p = topic->partitions[i];

        if (p != NULL && p->has_resting) {
            lag_row_write(&state, &p->mark, before);
            before = &p->mark;
        }
    }
    if (before != NULL) {
        writer_bytes(out, true, false, writer_output(&state));
    }
}

static void draft_write_totals(const struct lag_draft *draft,
                               struct arena *arena, struct writer *out)
{
    struct writer state;
    size_t empty_bytes;

    writer_init(&state, arena, 256);
    lag_state_begin_kind(&state, LAG_TOTALS, STR_LIT(""));
    empty_bytes = writer_total(&state);
    for (size_t i = 0; i < draft->topics_count; i++) {
        const struct lag_draft_topic *topic = draft->topics[i];
        struct lag_row row = {.topic = topic->name, .values = DRAFT_NULLS};

        row.values[LAG_RECORDS] = topic->records;
        row.values[LAG_END_OFFSET] = topic->records; /* the shortest form */
        row.values[LAG_UNREAD_AT] = topic->unread_at;
        if (topic->records != 0 || topic->unread_at != 0) {
            lag_row_write(&state, &row, NULL);
        }
    }
    if (writer_total(&state) > empty_bytes) {
        writer_bytes(out, true, false, writer_output(&state));
    }
}

void lag_draft_write(struct lag_draft *draft, bool is_compact,
                     struct writer *out)
{
    struct arena arena = {0};

    for (size_t i = 0; i < draft->groups_count; i++) {
        const struct lag_draft_group *group = &draft->groups[i];

        writer_bytes(out, true, false,
                     is_compact ? draft_compact_state(group, &arena)
                                : draft_state(group, false, &arena));
        for (size_t row = 0; is_compact && row < group->count; row++) {
            draft_add_to_totals(&group->rows[row]);
        }
        arena_reset(&arena);
    }
    for (size_t i = 0; is_compact && i < draft->topics_count; i++) {
        draft_write_marks(draft->topics[i], &arena, out);
        arena_reset(&arena);
    }
    draft_write_totals(draft, &arena, out);
    arena_reset(&arena);
}

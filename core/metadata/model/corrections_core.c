/* corrections_core.c - the last correction of each group, and the rows of all.
 */
#include "metadata/model/corrections_core.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/must.h"

static const char *const correction_kinds[] = {
    [CORRECTION_RESET] = "reset",
    [CORRECTION_UNDO] = "undo",
    [CORRECTION_DELETE] = "delete",
    [CORRECTION_GROWTH] = "growth",
};

const char *correction_kind_name(enum correction_kind kind)
{
    return correction_kinds[kind];
}

bool correction_kind_find(struct str name, enum correction_kind *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(correction_kinds); i++) {
        if (str_eq(name, str_of(correction_kinds[i]))) {
            *out = (enum correction_kind)i;
            return true;
        }
    }
    return false;
}

void corrections_init(struct corrections *corrections)
{
    *corrections = (struct corrections){.next = 1};
    list_init(&corrections->oldest);
}

static void correction_drop(struct corrections *corrections,
                            struct correction *correction)
{
    must(map_remove(&corrections->by_group,
                    str_sub(correction->group_id,
                            correction->group_id_bytes)) == correction);
    list_remove(&correction->node);
    mem_free(correction->offsets);
    mem_free(correction->group_id);
    mem_free(correction);
}

void corrections_fini(struct corrections *corrections)
{
    list_each_safe(node, &corrections->oldest)
    {
        correction_drop(corrections,
                        container_of(node, struct correction, node));
    }
    map_fini(&corrections->by_group);
}

const struct correction *corrections_find(const struct corrections *corrections,
                                          struct str group_id)
{
    return map_find(&corrections->by_group, group_id);
}

/* A new correction takes the place of the group's last one. */
static struct correction *correction_begin(struct corrections *corrections,
                                           struct str group_id,
                                           const struct correction *head)
{
    struct correction *before = map_find(&corrections->by_group, group_id);
    struct correction *correction = MEM_NEW(struct correction);

    if (before != NULL) {
        correction_drop(corrections, before);
    }
    *correction = *head;
    correction->group_id = mem_dup(group_id.ptr, group_id.len);
    correction->group_id_bytes = group_id.len;
    list_push(&corrections->oldest, &correction->node);
    (void)map_put(&corrections->by_group, group_id, correction);
    return correction;
}

static void corrections_add(struct corrections *corrections,
                            const struct correction_row *row)
{
    struct correction *correction =
        map_find(&corrections->by_group, row->group_id);

    corrections->next = row->number + 1;
    if (row->kind == CORRECTION_GROWTH) {
        return;
    }
    if (correction == NULL || correction->number != row->change) {
        correction = correction_begin(
            corrections, row->group_id,
            &(struct correction){
                .kind = row->kind, .at_ms = row->at_ms, .number = row->change});
    }
    *ARRAY_PUSH(NULL, correction->offsets, correction->offsets_count,
                correction->offsets_capacity) = row->offset;
}

/* Drops the corrections whose first row is not among the last ones: an undo
 * restores all offsets, or none. */
static void corrections_trim(struct corrections *corrections)
{
    list_each_safe(node, &corrections->oldest)
    {
        struct correction *correction =
            container_of(node, struct correction, node);

        if (correction->number >= corrections->next - CORRECTIONS_ROWS_MAX) {
            return;
        }
        correction_drop(corrections, correction);
    }
}

/* The cell is NULL where there is no offset. */
static void correcting_offset(struct rows *rows, int64_t offset)
{
    if (offset < 0) {
        rows_null(rows);
    } else {
        rows_i64(rows, offset);
    }
}

static void correcting_row(const struct correcting *c,
                           const struct topic *topic, int32_t partition,
                           int64_t before, int64_t after)
{
    struct rows *rows = c->rows;

    rows_add(rows, ROW_CORRECTION_PUT);
    rows_i64(rows, c->corrections->next);
    rows_i64(rows, c->number);
    rows_i64(rows, (int64_t)c->index);
    rows_i64(rows, c->at_ms);
    rows_text(rows, str_of(correction_kind_name(c->kind)));
    rows_text(rows, c->source);
    rows_text(rows, c->group_id);
    rows_text(rows, topic->name);
    rows_uuid(rows, topic->id);
    rows_i64(rows, partition);
    correcting_offset(rows, before);
    correcting_offset(rows, after);
}

void correcting_note(struct correcting *c, const struct topic *topic,
                     int32_t partition, int64_t before, int64_t after)
{
    if (c->rows == NULL || before == after) {
        return;
    }
    if (c->number == 0) {
        c->number = c->corrections->next;
    }
    correcting_row(c, topic, partition, before, after);
    corrections_add(
        c->corrections,
        &(struct correction_row){.number = c->corrections->next,
                                 .change = c->number,
                                 .kind = c->kind,
                                 .at_ms = c->at_ms,
                                 .group_id = c->group_id,
                                 .offset = {topic->id, partition, before}});
}

/* Says who asked once for all rows, as a client's texts may be long. */
void correcting_end(const struct correcting *c, const struct author *by)
{
    int64_t trimmed;

    if (c->number == 0) {
        return;
    }
    rows_add(c->rows, ROW_CORRECTION_AUTHOR);
    author_cells(by, c->rows);
    rows_i64(c->rows, c->number);
    trimmed = c->corrections->next - 1 - CORRECTIONS_ROWS_MAX;
    if (trimmed > 0) {
        rows_add(c->rows, ROW_CORRECTIONS_TRIM);
        rows_i64(c->rows, trimmed);
    }
    corrections_trim(c->corrections);
}

void corrections_load(struct corrections *corrections,
                      const struct correction_row *row)
{
    corrections_add(corrections, row);
    corrections_trim(corrections);
}

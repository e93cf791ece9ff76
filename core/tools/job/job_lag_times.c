/* job_lag_times.c - finds the times of the first unread records for a sample.
 *
 * An unchanged offset keeps its time. But compaction or an abort can remove its
 * record, so each sample also checks a few known times again. */
#include "tools/job/job_lag_private.h"

#include "base/array.h"
#include "io/loop/clock.h"
#include "tools/sql/records_time.h"

#include <stdlib.h>

enum { TIMES_CHECKS = 16 };

struct times_lookup {
    const struct lag_draft_partition *partition;
    int64_t offset;
    int64_t *time;
    bool is_urgent; /* of a mark, or of a group that is reading */
};

struct times_list {
    struct arena arena;
    struct times_lookup *missing;
    size_t count;
    /* Known times: a run of them, which begins at a random one. */
    struct times_lookup checks[TIMES_CHECKS];
    size_t known;
    size_t first_check; /* SIZE_MAX while the known times are counted */
    size_t known_total;
};

static void times_note(struct times_list *list, struct times_lookup lookup)
{
    size_t place;

    if (*lookup.time == LAG_NULL) {
        if (list->first_check == SIZE_MAX) {
            *ARRAY_PUSH_LEAN(&list->arena, list->missing, list->count) = lookup;
        }
    } else if (list->first_check == SIZE_MAX) {
        list->known_total++;
    } else {
        place = (list->known++ + list->first_check) % list->known_total;
        if (place < TIMES_CHECKS) {
            list->checks[place] = lookup;
        }
    }
}

static void times_walk(struct times_list *list, const struct lag_draft *draft)
{
    for (size_t t = 0; t < draft->topics_count; t++) {
        const struct lag_draft_topic *topic = draft->topics[t];

        for (int32_t i = 0; topic->partitions != NULL && i < topic->count;
             i++) {
            struct lag_draft_partition *p = topic->partitions[i];

            if (p != NULL && !topic->is_view &&
                p->lowest < p->mark.values[LAG_OFFSET]) {
                times_note(list, (struct times_lookup){
                                     p, p->mark.values[LAG_OFFSET],
                                     &p->mark.values[LAG_UNREAD_AT], true});
            }
        }
    }
    for (size_t g = 0; g < draft->groups_count; g++) {
        const struct lag_draft_group *group = &draft->groups[g];

        for (size_t i = 0; i < group->count; i++) {
            struct lag_draft_row *row = &group->rows[i];

            if (lag_draft_needs_time(row)) {
                times_note(list, (struct times_lookup){
                                     row->partition, row->offset,
                                     &row->unread_at, group->has_moved});
            }
        }
    }
}

/* The offsets of one batch follow each other, so it is unpacked once. */
static int times_compare(const void *a, const void *b)
{
    const struct times_lookup *x = a;
    const struct times_lookup *y = b;

    if (x->is_urgent != y->is_urgent) {
        return x->is_urgent ? -1 : 1;
    }
    if (x->partition != y->partition) {
        return (uintptr_t)x->partition < (uintptr_t)y->partition ? -1 : 1;
    }
    return (x->offset > y->offset) - (x->offset < y->offset);
}

/* A damaged batch costs only its own times. */
static void times_look_up(struct sql *sql, const struct times_lookup *lookups,
                          size_t count, int64_t deadline_ms)
{
    for (size_t i = 0; i < count && clock_now_us() / 1000 < deadline_ms; i++) {
        const struct lag_row *mark = &lookups[i].partition->mark;
        struct why why;
        int64_t time;

        if (records_time_find(sql_record_times(sql), mark->topic,
                              mark->partition, lookups[i].offset, &time,
                              &why) == ERR_NONE) {
            *lookups[i].time = time < 0 ? LAG_NULL : MAX(time, (int64_t)1);
        }
    }
}

void job_lag_find_times(struct sql *sql, struct lag_draft *draft,
                        int64_t deadline_ms)
{
    struct times_list list = {.first_check = SIZE_MAX};

    times_walk(&list, draft);
    list.first_check =
        (size_t)clock_now_us() % MAX(list.known_total, (size_t)1);
    times_walk(&list, draft);
    if (list.count > 1) {
        qsort(list.missing, list.count, sizeof(*list.missing), times_compare);
    }
    times_look_up(sql, list.missing, list.count, deadline_ms);
    times_look_up(sql, list.checks, MIN(list.known_total, (size_t)TIMES_CHECKS),
                  deadline_ms);
    arena_reset(&list.arena);
}

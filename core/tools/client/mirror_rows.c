/* mirror_rows.c - see mirror_rows.h. */
#include "tools/client/mirror_rows.h"

#include "base/array.h"

#include <stdlib.h>

void mirror_rows_take(void *arg, const struct jsontree *row)
{
    struct mirror_rows *rows = arg;
    struct mirror_status status = {
        .mirror = jsontree_bytes(row, "mirror", rows->arena),
        .topic = jsontree_bytes(row, "topic", rows->arena),
        .has_copy = jsontree_member(row, "has_copy")->whole != 0,
        .problem = mirror_fault_read(rows->arena, row),
        .warnings = mirror_warnings_read(rows->arena, row),
        .lag = jsontree_number(row, "last_lag"),
        .offsets = jsontree_number(row, "offsets"),
        .seen_at_ms = jsontree_number(row, "seen_at")};

    for (enum mirror_status_state i = 0; i < MIRROR_STATUS_STATES; i++) {
        if (str_eq(jsontree_member(row, "state")->text,
                   str_of(mirror_status_names[i]))) {
            status.state = i;
        }
    }
    *ARRAY_PUSH_LEAN(rows->arena, rows->items, rows->count) = status;
}

/* By name; a topic's status with the newest round comes last. */
static int mirror_rows_compare(const void *left, const void *right)
{
    const struct mirror_status *a = left, *b = right;
    int order = str_cmp(a->mirror, b->mirror);

    order = order ? order : str_cmp(a->topic, b->topic);
    return order ? order
                 : (a->seen_at_ms > b->seen_at_ms) -
                       (a->seen_at_ms < b->seen_at_ms);
}

struct mirror_status *mirror_rows_merge(struct mirror_rows *rows)
{
    struct mirror_status *first = NULL;

    if (rows->count > 0) {
        qsort(rows->items, rows->count, sizeof(*rows->items),
              mirror_rows_compare);
    }
    while (rows->count > 0) {
        struct mirror_status *at = &rows->items[--rows->count];

        if (first == NULL || !str_eq(at->mirror, first->mirror) ||
            (at->topic.len > 0 && !str_eq(at->topic, first->topic))) {
            at->next = first;
            first = at;
        } else if (str_eq(at->topic, first->topic)) {
            mirror_warnings_add(rows->arena, &first->warnings, at->warnings);
            if (mirror_fault_choose(first->problem, at->problem) !=
                    first->problem ||
                (first->problem == NULL && at->state == MIRROR_IS_COPYING)) {
                first->state = at->state;
                first->problem = at->problem;
            }
        }
    }
    /* Only the controller knows the lag. On another broker, a sound copy is
     * waiting without a problem. */
    for (struct mirror_status *at = first; at != NULL; at = at->next) {
        if (at->state == MIRROR_IS_WAITING && at->problem == NULL) {
            at->problem =
                mirror_fault_new(rows->arena, "unreported", NULL,
                                 "the controller has not reported on it",
                                 "if this lasts, check that all brokers have "
                                 "the same setting `mirrors`");
        }
        if (at->problem == NULL) {
            at->problem = mirror_warnings_find_unsafe(at->warnings);
        }
    }
    return first;
}

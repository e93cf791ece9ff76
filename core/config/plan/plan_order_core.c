/* plan_order_core.c - the order of an apply.
 *
 * The broker runs many steps at one time. It keeps this order wherever two
 * steps depend on each other: see apply/steps_order_core.h. */
#include "config/plan/plan_private.h"

#include "base/must.h"

#include <stdlib.h>

static const struct order_row {
    enum plan_kind kind;
    enum resource resource;
    bool is_early;
    bool joins_previous; /* the items of both rows are sorted together */
} order_rows[] = {
    /* This frees the pipeline's topics for the changes below. */
    {PLAN_DELETE, RESOURCE_PIPELINE, .is_early = false},
    /* A new topic has its masks and checks before its first record. */
    {PLAN_LINEUP, RESOURCE_TOPIC, .is_early = true},
    {PLAN_CREATE, RESOURCE_TOPIC, .is_early = false},
    /* Compaction refuses some partitioners, so they change before it begins. */
    {PLAN_PLUGIN, RESOURCE_TOPIC, .is_early = true},
    /* A view changes before its source if that order hides more. */
    {PLAN_VIEW, RESOURCE_VIEW, .is_early = true, .joins_previous = true},
    {PLAN_DELETE, RESOURCE_VIEW, .is_early = true, .joins_previous = true},
    /* A topic gets its own retention before the default becomes shorter. */
    {PLAN_CONFIGS, RESOURCE_TOPIC, .is_early = false},
    {PLAN_CONFIGS, RESOURCE_DEFAULTS, .is_early = false},
    /* The plugins below may name the new partitions. */
    {PLAN_PARTITIONS, RESOURCE_TOPIC, .is_early = false},
    {PLAN_COPIES, RESOURCE_TOPIC, .is_early = false},
    {PLAN_PLUGIN, RESOURCE_TOPIC, .is_early = false},
    {PLAN_LINEUP, RESOURCE_GROUPS, .is_early = false},
    {PLAN_LINEUP, RESOURCE_TOPIC, .is_early = false},
    {PLAN_SHADOW, RESOURCE_TOPIC, .is_early = false},
    /* Views and pipelines read their sources only with the new masks. */
    {PLAN_VIEW, RESOURCE_VIEW, .is_early = false},
    {PLAN_PIPELINE, RESOURCE_PIPELINE, .is_early = false},
    /* A source can be deleted only when no pipeline or view uses it. */
    {PLAN_DELETE, RESOURCE_VIEW, .is_early = false},
    {PLAN_DELETE, RESOURCE_TOPIC, .is_early = false},
};

/* The item's place in the order of an apply. Errors come after all steps, and
 * unmanaged items last. */
static int order_rank(const struct plan_item *item)
{
    int rank = 0;

    for (size_t i = 0; i < ARRAY_COUNT(order_rows); i++) {
        const struct order_row *row = &order_rows[i];

        rank += !row->joins_previous;
        if (row->kind == item->kind && row->resource == item->resource &&
            row->is_early == item->is_early) {
            return rank;
        }
    }
    must(item->kind == PLAN_ERROR || item->kind == PLAN_UNMANAGED);
    return rank + (item->kind == PLAN_ERROR ? 1 : 2);
}

static int order_compare(const void *a, const void *b)
{
    const struct plan_item *left = a;
    const struct plan_item *right = b;
    int order = order_rank(left) - order_rank(right);

    order = order != 0 ? order : left->place - right->place;
    order = order != 0 ? order : str_cmp(left->name, right->name);
    return order != 0 || left->part == NULL || right->part == NULL
               ? order
               : strcmp(left->part, right->part);
}

void plan_sort(struct plan_item *items, size_t count)
{
    if (count > 0) {
        qsort(items, count, sizeof(*items), order_compare);
    }
}

static int plan_order_names(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

void plan_sort_names(struct str *names, size_t count)
{
    if (count > 0) {
        qsort(names, count, sizeof(*names), plan_order_names);
    }
}

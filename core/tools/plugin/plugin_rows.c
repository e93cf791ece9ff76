/* plugin_rows.c - see plugin_rows.h. */
#include "tools/plugin/plugin_rows.h"

#include "base/array.h"
#include "base/must.h"
#include "metadata/model/attachment_core.h"

#include <inttypes.h>
#include <stdlib.h>

void plugin_rows_add(struct plugin_rows *rows, struct str text)
{
    struct plugin_row *row =
        ARRAY_PUSH(rows->arena, rows->items, rows->count, rows->capacity);

    row->text = arena_str(rows->arena, text);
    must(jsontree_parse(row->text, rows->arena, &row->tree, NULL) == ERR_NONE);
}

static struct str row_text(const struct plugin_row *row, const char *name)
{
    return jsontree_member(row->tree, name)->text;
}

/* -1: the plugin is not used. */
static int64_t row_stage(const struct plugin_row *row)
{
    enum attachment_stage stage;

    return attachment_stage_find(row_text(row, "stage"), &stage)
               ? (int64_t)stage
               : -1;
}

static int row_order(int64_t left, int64_t right)
{
    return (left > right) - (left < right);
}

/* A missing number counts as 0: brokers of an older release send no place. */
static int row_order_by(const struct plugin_row *a, const struct plugin_row *b,
                        const char *name)
{
    return row_order(jsontree_member(a->tree, name)->whole,
                     jsontree_member(b->tree, name)->whole);
}

/* 0: the rows are about the same attachment. */
static int row_compare_plugins(const struct plugin_row *a,
                               const struct plugin_row *b)
{
    const int orders[] = {row_order(row_stage(a) < 0, row_stage(b) < 0),
                          str_cmp(row_text(a, "plugin"), row_text(b, "plugin")),
                          str_cmp(row_text(a, "topic"), row_text(b, "topic")),
                          str_cmp(row_text(a, "groups"), row_text(b, "groups")),
                          row_order(row_stage(a), row_stage(b)),
                          row_order_by(a, b, "place"),
                          row_order_by(a, b, "generation")};

    for (size_t i = 0; i < ARRAY_COUNT(orders); i++) {
        if (orders[i] != 0) {
            return orders[i];
        }
    }
    return 0;
}

static int row_compare(const void *a, const void *b)
{
    int order = row_compare_plugins(a, b);

    return order != 0 ? order : row_order_by(a, b, "broker");
}

void plugin_rows_sort(struct plugin_rows *rows)
{
    if (rows->count > 0) {
        qsort(rows->items, rows->count, sizeof(*rows->items), row_compare);
    }
}

/* The higher, the worse. */
static size_t row_rank(const struct plugin_row *row)
{
    static const char *const states[] = {"works", "loading", "failing",
                                         "left alone", "cannot load"};

    for (size_t i = 0; i < ARRAY_COUNT(states); i++) {
        if (str_eq(row_text(row, "state"), str_of(states[i]))) {
            return i;
        }
    }
    return 0;
}

static bool row_is_counter(const struct jsontree *member)
{
    static const char *const others[] = {"broker", "generation", "place",
                                         "until"};
    bool is_counter = member->kind == JSONTREE_WHOLE;

    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        is_counter = is_counter && !str_eq(member->name, str_of(others[i]));
    }
    return is_counter;
}

/* The row in the worst state. Among equals, the most failures win, and then the
 * most counters: an older broker lacks some. */
static const struct plugin_row *row_find_worst(const struct plugin_row *group,
                                               size_t count)
{
    const struct plugin_row *worst = group;

    for (const struct plugin_row *row = group; row < group + count; row++) {
        int order = row_order((int64_t)row_rank(row), (int64_t)row_rank(worst));

        order = order != 0 ? order : row_order_by(row, worst, "failed");
        if (order > 0 || (order == 0 && row->text.len > worst->text.len)) {
            worst = row;
        }
    }
    return worst;
}

static struct plugin_row row_sum_group(const struct plugin_row *group,
                                       size_t count, struct arena *arena)
{
    struct plugin_row sum = *row_find_worst(group, count);
    struct str brokers = STR_LIT("");
    bool are_equal = true;

    for (struct jsontree *at = sum.tree->first; at != NULL; at = at->next) {
        const char *name = arena_str(arena, at->name).ptr;

        for (size_t i = 0; i < count && row_is_counter(at); i++) {
            if (group[i].tree != sum.tree) {
                at->whole += jsontree_member(group[i].tree, name)->whole;
            }
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (row_rank(&group[i]) == row_rank(&sum)) {
            brokers = arena_printf(arena, "%s%s%" PRId64, brokers.ptr,
                                   brokers.len > 0 ? "," : "",
                                   jsontree_number(group[i].tree, "broker"));
        } else {
            are_equal = false;
        }
    }
    sum.brokers = are_equal ? STR_NULL : brokers;
    return sum;
}

void plugin_rows_sum(struct plugin_rows *rows)
{
    size_t sums = 0;
    size_t end;

    for (size_t first = 0; first < rows->count; first = end) {
        end = first + 1;
        while (end < rows->count &&
               row_compare_plugins(&rows->items[first], &rows->items[end]) ==
                   0) {
            end++;
        }
        rows->items[sums++] =
            row_sum_group(&rows->items[first], end - first, rows->arena);
    }
    rows->count = sums;
}

/* plugin_rows.h - sorts the rows of plugin.list or plugin.stats, and adds up
 * those that several brokers have for one attached plugin. */
#ifndef CLI_PLUGIN_PLUGIN_ROWS_H
#define CLI_PLUGIN_PLUGIN_ROWS_H

#include "base/jsontree.h"

struct plugin_row {
    struct jsontree *tree;
    struct str text; /* as its broker sent it */
    /* After plugin_rows_sum(): the brokers that are in the row's state, such as
     * "2,3"; null if all are. */
    struct str brokers;
};

/* Zero, with an arena, is an empty list. */
struct plugin_rows {
    struct arena *arena;
    struct plugin_row *items;
    size_t count;
    size_t capacity;
};

/* text: a row of ask(); copied. */
void plugin_rows_add(struct plugin_rows *rows, struct str text);
/* By plugin, topic, stage, place and broker. Unused plugins come last. */
void plugin_rows_sort(struct plugin_rows *rows);
/* Leaves one of the sorted rows for each attached plugin. It has the sums of
 * the counters, and the worst state. */
void plugin_rows_sum(struct plugin_rows *rows);

#endif

/* diff_core.h - the differences between two texts, as a bounded list. Pure. */
#ifndef DIFF_DIFF_CORE_H
#define DIFF_DIFF_CORE_H

#include "base/arena.h"

/* A value that changes, or a line that is removed or added. The texts are not
 * escaped, and may be borrowed from the compared texts. */
struct diff_change {
    struct str path; /* "schema.properties.id", or the name of a file */
    int32_t line;    /* from 1, in the text that has it; 0: it is a value */
    struct str from; /* null: it is added */
    struct str to;   /* null: it is removed */
};

/* Set the first three fields, and leave the others zero. */
struct diff {
    struct arena *arena;
    size_t count_max;
    bool pairs_by_name; /* diff_json(): items of arrays, if all have a "name" */
    struct diff_change *changes;
    size_t count;
    size_t omitted; /* changes beyond count_max */
    bool is_exact;  /* private: inner strings of JSON are compared as wholes */
};

/* Copies the path. */
void diff_add(struct diff *diff, struct diff_change change);

struct diff_items {
    const struct str *items;
    size_t count;
};

/* Calls each for the items that are removed from `from` or added in `to`, in
 * order. The list is the shortest one unless it has over 1,000 entries. */
void diff_sequences(struct diff_items from, struct diff_items to,
                    void (*each)(void *arg, bool is_added, size_t index),
                    void *arg);

/* Adds the removed and the added lines. Empty lines at the start of a text only
 * shift its line numbers. */
void diff_lines(struct diff *diff, struct str path, struct str from,
                struct str to);

#endif

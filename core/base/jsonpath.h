/* jsonpath.h - the field that a path names, for plugins, views and SQL.
 *
 * A path has names with dots between them: "items.0.sku". A name of digits is
 * also an index of an array. A dot may be part of a name, so "lab.samples.ward"
 * also finds "ward" in the member "lab.samples".
 *
 * The notation of SQL is exact: quotes enclose one name, and after "$" each dot
 * separates two names, as in $."lab.samples".wards[0].
 *
 * Nothing is allocated. Any thread. */
#ifndef BASE_JSONPATH_H
#define BASE_JSONPATH_H

#include "base/jsonscan.h"

/* One name or index of a path. */
struct jsonpath_step {
    struct str name; /* null: the path is malformed here */
    bool is_quoted;
    bool is_bracketed;
};

/* Takes the first step and its dot off a path that has no "$". */
struct jsonpath_step jsonpath_take(struct str *path);
/* Whether the path begins with the root "$". */
bool jsonpath_has_root(struct str path);
/* The same, unless the text has a member of that name, as JSON that was
 * converted from XML does. */
bool jsonpath_has_root_in(struct str json, struct str path);
/* Returns the steps behind the root, if there is one. */
struct str jsonpath_steps(struct str path);

/* Start with zero, and set the first members. */
struct jsonpath_search {
    /* A dot outside quotes always separates two names. jsonpath_find() then
     * finds no name with a dot at all. */
    bool is_exact;
    bool is_sql;     /* only SQLite's quotes and indexes count */
    bool is_checked; /* the text is known to be JSON */

    /* Out. The value's text is null if there is none. */
    struct jsonscan_value value;
    /* The opening bracket of the object or array around it; NULL: there is
     * none, or jsonscan_find() finds the value too. */
    const char *parent;
    bool failed;     /* the text is not JSON, or is only for SQLite */
    bool saw_dot;    /* an exact path would have matched a name with a dot */
    bool saw_repeat; /* an object on the path has its name twice */
    bool saw_misfit; /* it looked for a name in an array, a text or a number */
};

/* Reads the whole text. Of two readings of a path, the longer name wins. Of a
 * repeated name, the first one counts. */
void jsonpath_search(struct jsonpath_search *search, struct str json,
                     struct str path);

/* The same for plugins and views, whose released results must stay: the reading
 * with a name for each dot wins, and it needs only the text up to its value.
 * Returns whether there is a value. */
bool jsonpath_find(struct jsonpath_search *search, struct str json,
                   struct str path);

#endif

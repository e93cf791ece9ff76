/* path_core.h - a set of JSON paths as a tree, and a walk along it.
 *
 * Paths mean the same as in base/jsonpath.h, but one walk follows all of them.
 * Pure; a finished tree may be shared by all threads. */
#ifndef VIEW_PATH_CORE_H
#define VIEW_PATH_CORE_H

#include "base/arena.h"
#include "base/jsonscan.h"
#include "base/why.h"

enum {
    PATH_BYTES_MAX = 256,
    PATH_COUNT_MAX = 256, /* in one tree */
};

/* Zero is the root of an empty tree. */
struct path_node {
    struct str name;
    int64_t index;              /* the name as an array index; -1: it is none */
    struct path_node *children; /* the first; NULL: none */
    struct path_node *next;
    uint32_t place;   /* among its siblings */
    bool has_dot;     /* in its name, which was in quotes */
    bool has_names;   /* a child is not an index */
    bool has_indexes; /* a child is an index */
    const void *end;  /* the caller's, for a path that ends here; NULL: none */
};

/* An object or array that a walk has entered. Start with zero, and hand `json`
 * to jsonscan_enter(). */
struct path_level {
    struct jsonscan_level json;
    struct jsonscan_value name; /* of the current member, as written */
    bool is_dotted; /* that name has a dot, and is not checked for repeats */
    /* A child that the object has twice; NULL: none. */
    const struct path_node *repeated;
    uint64_t seen[PATH_COUNT_MAX / 64]; /* private */
};

/* Errors: ERR_INVALID; why has the remedy. */
MUST_USE enum err path_check(struct str path, struct why *why);
/* Returns the node at which the path ends. path: checked; borrowed for as long
 * as the tree lives. */
struct path_node *path_add(struct path_node *root, struct str path,
                           struct arena *arena);

/* Starts a scan of a record's value, behind a schema registry's prefix and a
 * byte-order mark. The scan has failed if the rest is not UTF-8. */
struct jsonscan path_scan(struct str value);
/* Moves to the next member that is on a path from the node, and checks those
 * that it passes. The caller must read or enter its value. Returns NULL behind
 * the closing bracket, and if the scan fails. A repeated child fails it too,
 * because JSON readers disagree about which value counts. */
const struct path_node *path_next(struct jsonscan *scan,
                                  const struct path_node *node,
                                  struct path_level *level);

#endif

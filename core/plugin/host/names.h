/* names.h - every name in a plugin is local, or given by the host.
 *
 * Lua takes a name that nobody declared for a global that is nil, and says so
 * when the line runs: perhaps after a month. This reads the source once, as
 * Lua's compiler does, and finds all such names before anything runs. */
#ifndef PLUGIN_NAMES_H
#define PLUGIN_NAMES_H

#include "plugin/lua/complaint.h"

/* Where the fields of the table that the file returns are written. */
struct names_field {
    struct str path; /* "options.regions" */
    int line;
    const struct names_field *next;
};

/* Adds a complaint for each name that is not there, for each assignment to a
 * global, and for what plugins cannot have.
 *
 * source: valid Lua (anything is survived). globals: up to NULL.
 * fields: NULL, or out: in the arena of complaints. */
void names_check(struct complaints *complaints, struct str source,
                 const char *file, const char *const *globals,
                 const struct names_field **fields);

enum names_access {
    NAMES_READ,
    NAMES_ASSIGNED,
    NAMES_DISCARDED, /* called as a statement */
    NAMES_TESTED,    /* called, and its result is taken as true or false */
    NAMES_FROM_ZERO, /* indexed with a remainder or a partition's number */
    NAMES_ZERO,      /* indexed with the constant 0 */
};

/* A use of a field of one of the host's values. */
struct names_use {
    /* "tm.hash.md5", also through a local that was set to tm.hash. "record"
     * stands for that parameter of a hook, "all" for both lists of partitions,
     * and "?" for an index in brackets. */
    struct str path;
    enum names_access access;
    int line;
    struct names_use *next;
};

/* Lists the uses in the order of the source, in the arena. Those in the
 * arguments of pcall() are left out: scripts look for features so.
 * is_plugin: the source is not a library, so a returned function is a hook. */
const struct names_use *names_list_uses(struct arena *arena, struct str source,
                                        const char *const *globals,
                                        bool is_plugin);

/* The line of the field, or of the nearest table around it; 0: unknown. */
int names_line(const struct names_field *fields, struct str path);

#endif

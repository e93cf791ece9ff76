/* names.h - every name in a plugin is local, or given by the host.
 *
 * Lua takes a name that nobody declared for a global that is nil, and says so
 * when the line runs: perhaps after a month. This reads the source once, as
 * Lua's compiler does, and finds all such names before anything runs. */
#ifndef PLUGIN_NAMES_H
#define PLUGIN_NAMES_H

#include "script/complaint.h"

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

/* The line of the field, or of the nearest table around it; 0: unknown. */
int names_line(const struct names_field *fields, struct str path);

#endif

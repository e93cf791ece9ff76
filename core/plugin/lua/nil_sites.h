/* nil_sites.h - finds the expressions of a config that put a value into a
 * table, and puts a call around each, so that evaluate_nils.c learns of a nil.
 *
 *   { a = x, f() }         TABLE{ a = FIELD(0, (x)), FIELD(1, f()) }
 *   t.u[k] = x             t.u[k] = ENTRY(2, t.u, k, (x))
 *   t[f()].u = x           LAST(t[f()]).u = ENTRY(3, LAST(), "u", (x))
 *   table.insert(t, x)     table.insert(t, ENTRY(4, t, nil, x))
 *
 * A literal gets no call, nor does an expression that ends with `nil`. Lines
 * keep their numbers. */
#ifndef SCRIPT_NIL_SITES_H
#define SCRIPT_NIL_SITES_H

#include "plugin/lua/value.h"

#include <stdio.h>

#define NIL_CALL_TABLE "tidemark_table"
#define NIL_CALL_FIELD "tidemark_field"
#define NIL_CALL_ENTRY "tidemark_entry"
#define NIL_CALL_LAST  "tidemark_last"

struct nil_site {
    struct value_place place;
    struct str source; /* within the file's source */
    struct str key; /* of its first nil; null: it gave none. Set by the run */
    bool is_in_result; /* a table that lacks its value is part of the result */
};

/* A text that goes into the source. */
struct nil_insertion {
    const char *at;
    const char *text;
    size_t order;
};

/* Set arena; the rest begins as zero. */
struct nil_sites {
    struct arena *arena;
    struct nil_site *items; /* of all files; their numbers are in the calls */
    size_t count;
    struct nil_insertion *insertions; /* of the last file */
    size_t insertions_count;
};

/* Adds the sites of a file and their insertions. source: valid Lua; it
 * and file are kept, not copied. */
void nil_sites_scan(struct nil_sites *sites, struct str source,
                    const char *file);
/* Adds an insertion behind the others at that point. */
void nil_sites_insert(struct nil_sites *sites, const char *at,
                      const char *text);
/* Writes the source with the insertions, and forgets them. */
void nil_sites_rewrite(struct nil_sites *sites, struct str source, FILE *out);

#endif

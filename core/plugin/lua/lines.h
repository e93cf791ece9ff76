/* lines.h - where in a file each value was written, and what was given twice.
 *
 * Lua keeps no lines for the fields of tables. So the tokens of the same source
 * are read once more, and for each value that is written out in a constructor
 * or assigned by name, its path and place are kept: topics.orders.partitions is
 * at config.lua:31. What is made in a loop has an unknown name in its path; it
 * is found as the statement that makes it.
 *
 * Lua also forgets the first of two values of a name in silence. Where that
 * cannot be meant, both places are told. */
#ifndef SCRIPT_LINES_H
#define SCRIPT_LINES_H

#include "base/map.h"
#include "plugin/lua/complaint.h"

enum { LINES_DEPTH_MAX = 32 };

struct evaluate_input;

/* A setting whose whole value is a field, as in `id = stage.id`. */
struct lines_access {
    struct value_place place;
    const char *key;   /* NULL: it is computed, or a position in a list */
    struct str source; /* "stage.id", within the file's source */
    bool gave_nil;     /* both are set by evaluate_fields.c */
    bool gave_value;
    bool is_reported; /* by evaluate_nils.c */
    struct lines_access *next;
};

struct lines {
    struct complaints *complaints;      /* borrowed, with its arena */
    const struct evaluate_input *input; /* borrowed: the names that count */
    struct map places; /* private: joined path to struct lines_value */
    struct lines_access *accesses; /* of all files, the last one first */
};

void lines_init(struct lines *lines, struct complaints *complaints,
                const struct evaluate_input *input);
/* What was found stays in the arena. */
void lines_fini(struct lines *lines);
/* source: valid Lua (anything is survived); it and file are kept, not copied.
 * Later places of a path replace earlier ones. Returns how many accesses it
 * has added. */
size_t lines_scan(struct lines *lines, struct str source, const char *file);
/* The place of the value at path, or of the nearest table around it. */
struct value_place lines_find(const struct lines *lines, const struct str *path,
                              size_t depth);

/* How the value at path is written, "10.000"; null: it is computed. */
struct str lines_source(const struct lines *lines, const struct str *path,
                        size_t depth);

#endif

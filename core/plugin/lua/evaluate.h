/* evaluate.h - a config file, run once into plain data.
 *
 * The file is Lua in a sandbox (sandbox.c), with 1 s of processor time and 32
 * MiB of memory. Beside the sandbox's functions it has
 *
 *   env(name [, default])   an environment variable; unset without a default is
 *                           a complaint
 *   secret("env:NAME")  secret("file:/path")   an opaque value
 *   inline(source)          Lua source as a value
 *   include(pattern)        runs other files, in the order of their names,
 *                           relative to this one; gives the result of a single
 *                           one, or the content of a data file
 *
 * The globals that it assigns are the result, and the entries of a table that
 * it returns. A table that is assigned again is joined with the one before:
 * each of several files may say `topics = {`. Reading a name without a value is
 * an error with a suggestion.
 *
 * The file may be saved in any way that text.h knows. Usual mistakes are named
 * with their remedy (explain.h). */
#ifndef SCRIPT_EVALUATE_H
#define SCRIPT_EVALUATE_H

#include "base/err.h"
#include "io/loop/file.h"
#include "plugin/lua/complaint.h"

enum {
    EVALUATE_MS = 1000,
    EVALUATE_MEMORY_BYTES = 32 << 20,
    EVALUATE_CODE_BYTES_MAX = 8 << 20, /* an export is a single file */
    EVALUATE_FILE_BYTES_MAX = 1 << 20, /* of other included files */
    EVALUATE_FILES_MAX = 1000,
    EVALUATE_VALUES_MAX = 200000,       /* of the result ... */
    EVALUATE_TEXT_BYTES_MAX = 16 << 20, /* ... and their text */
    EVALUATE_DEPTH_MAX = 24,
};

/* Whether working configs may use this setting's name for their own data. */
static inline bool evaluate_is_shared_name(struct str name)
{
    return str_eq(name, STR_LIT("schemas")) ||
           str_eq(name, STR_LIT("mirrors")) ||
           str_eq(name, STR_LIT("alerts")) ||
           str_eq(name, STR_LIT("pipelines"));
}

/* An entry that a table lacks, because an expression gave nil for it. */
struct evaluate_nil {
    /* From the global to the entry, whose name is "" in a list. Only that name
     * if the table itself is not part of the result: a copy of it may be. */
    const struct str *path;
    size_t depth;
    struct value_place place;
    struct str source; /* "team.tenant" */
    bool has_doubt;    /* the expression never gave a value: see `doubts` */
};

/* Borrowed until evaluate_file() returns. */
struct evaluate_input {
    struct disk *disk;
    const char *path; /* of the file; also its name in complaints */
    const char *(*env)(const char *name); /* NULL: none is set */
    const char *const *names; /* globals that have a meaning: for suggestions */
    size_t name_count;
    /* The global whose entries are each given once, in any of the files; NULL:
     * none. */
    const char *joined;
    /* Below this global, the place of an included text is its own file, with
     * line 0. May be NULL. */
    const char *traced;
    /* Whether no later table may replace the table at this path, which has
     * depth names with dots between them; may be NULL. */
    bool (*is_final)(const char *path, size_t depth);
    /* Takes the mistakes that do not stop a run: an entry of `joined` that is
     * replaced, an include of a missing folder, a setting from a field that is
     * nil, a name that a JSON file repeats. NULL: they are ignored. */
    struct complaints *doubts;
    /* Becomes true at an include of a missing folder; may be NULL. */
    bool *is_incomplete;
    /* Whether a key names a setting in any table; may be NULL. */
    bool (*is_key)(struct str key);
    /* The table for settings with dots in their names: for suggestions. */
    const char *dotted;
    /* Returns whether it has reported the entry, which then gets no doubt. May
     * be NULL. */
    bool (*take_nil)(void *arg, const struct evaluate_nil *lost);
    void *arg;
    struct complaints *warnings; /* of a file that cannot be watched for nil */
    /* A loop over an included text only warns: a broker may have run with it.
     */
    bool must_start;
};

/* Runs the file. *root is a map of the globals, in the arena of complaints.
 *
 * ERR_NONE: it ran to its end; there may be complaints nevertheless, about what
 *         is missing in the environment or can be no data.
 * Errors: ERR_INVALID (no such file, wrong Lua, an error of the script, a
 * limit; a complaint says which; *root is empty). */
MUST_USE enum err evaluate_file(const struct evaluate_input *input,
                                struct complaints *complaints,
                                struct value *root);

/* A path with the home folder in place of "~" at its begin, in the arena; other
 * paths as they are. NULL: it begins with "~" and HOME is not set, or it is the
 * home of another user; EVALUATE_NO_HOME says so. */
const char *evaluate_home(struct arena *arena,
                          const char *(*env)(const char *name),
                          const char *path);
#define EVALUATE_NO_HOME                                                       \
    "~ is only known as the beginning of \"~/...\", with HOME set: write "     \
    "the whole path"

#endif

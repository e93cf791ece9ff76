/* file_kind.h - whether `x = include "NAME"` runs a file or reads it as data.
 *
 * Any name can hold Lua, as in `include "stages/prod"`. But much data is valid
 * Lua too: an empty file, `eu = 1`, or lines that begin with "--". */
#ifndef SCRIPT_FILE_KIND_H
#define SCRIPT_FILE_KIND_H

#include "base/str.h"

struct file_kind_input {
    struct str path;
    struct str text;
    bool compiles;               /* as Lua */
    const char *const *settings; /* the globals that have a meaning */
    size_t settings_count;
};

/* A file is Lua if it returns a value or uses a setting. The second rule does
 * not hold for the usual names of data files, such as "*.csv". A file with a
 * syntax error is Lua if it begins like a script, so that the error is shown.
 */
bool file_kind_is_lua(const struct file_kind_input *file);

#endif

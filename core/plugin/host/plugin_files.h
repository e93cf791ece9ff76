/* plugin_files.h - finds the source of a plugin, with what it requires.
 *
 * "by-country" is by-country.lua in one of the folders for plugins, and
 * require "lib.geo" is lib/geo.lua beside it. Which files a plugin needs is
 * read from its text, without running it: only names that are written out
 * count. */
#ifndef PLUGIN_PLUGIN_FILES_H
#define PLUGIN_PLUGIN_FILES_H

#include "plugin/host/plugin.h"
#include "io/loop/file.h"

enum {
    PLUGIN_FILES_MAX = 32,             /* of a plugin */
    PLUGIN_FILE_BYTES_MAX = 256 << 10, /* of each */
};

/* A folder for plugins. */
struct plugin_folder {
    const char *path; /* NULL: its files are in memory */
    /* What its files are called in messages and where they are stored, without
     * the place where it is on this machine: "plugins". */
    const char *name;
    const struct plugin_file *files; /* in memory: "a.lua", "lib/geo.lua" */
    size_t files_count;
};

struct plugin_files {
    struct plugin_file *items; /* the plugin, then what it requires */
    int32_t count;
};

/* Whether a plugin, or a part of the path of a library, can have this name. */
bool plugin_files_is_name(struct str name);
/* "lib.geo" as "lib/geo.lua", in the arena; null: it is not a library's name.
 */
struct str plugin_files_path_of(struct arena *arena, struct str module);

/* Finds a plugin by its name, in the first of the folders that has it. out: in
 * the arena.
 * Errors: ERR_NOT_FOUND (why names the nearest one, and the folders),
 *         ERR_INVALID (a wrong name, or a string that is not UTF-8),
 *         ERR_TOO_LARGE, ERR_LIMIT, ERR_DISK. */
MUST_USE enum err plugin_files_find(struct disk *disk,
                                    const struct plugin_folder *folders,
                                    size_t folder_count, struct str name,
                                    struct arena *arena,
                                    struct plugin_files *out, struct why *why);

/* Finds what a source requires that is in no folder itself. */
MUST_USE enum err
plugin_files_of_text(struct disk *disk, const struct plugin_folder *folder,
                     struct plugin_file text, struct arena *arena,
                     struct plugin_files *out, struct why *why);

/* Whether the source names tm.protobuf, tm.avro or the extensions of
 * tm.msgpack, which brokers below feature level 8 do not have.
 *
 * Only the source can tell. A plugin does not declare these modules in `needs`,
 * and loading it runs no hook, where it may first use them. Comments and
 * strings do not count. A use through another name, as after `local t = tm`, is
 * not found. */
bool plugin_files_names_formats(struct str source);
/* The same for tm.schema, which needs feature level 9. */
bool plugin_files_names_schemas(struct str source);

#endif

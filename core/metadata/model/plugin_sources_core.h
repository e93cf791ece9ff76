/* plugin_sources_core.h - the source text of plugins: a list that never
 * changes.
 *
 * A plugin has generations: each change of its source is the next one. The last
 * PLUGIN_GENERATIONS_KEPT of a name stay, and older ones that are attached to a
 * topic. A change makes another list, which shares the sources. Lists and
 * sources are counted atomically; metadata/model/topic_core.h says why.
 * Pure; any thread. */
#ifndef PLUGINMETA_PLUGIN_SOURCES_CORE_H
#define PLUGINMETA_PLUGIN_SOURCES_CORE_H

#include "base/arena.h"
#include <stdatomic.h>

enum { PLUGIN_GENERATIONS_KEPT = 10 };

struct plugin_source_file {
    struct str name; /* "by-country.lua", "lib/geo.lua" */
    struct str text;
};

/* The text without its leading empty lines. An inline plugin has one for each
 * line above it in the config. */
static inline struct str
plugin_source_code(const struct plugin_source_file *file)
{
    struct str text = file->text;

    while (text.len > 0 && text.ptr[0] == '\n') {
        text = str_sub(text.ptr + 1, text.len - 1);
    }
    return text;
}

/* One generation of a plugin. */
struct plugin_source {
    _Atomic uint32_t refs; /* private */
    int32_t generation;    /* from 1 */
    struct str name;
    struct str kind;    /* "partitioner" */
    struct str version; /* as the plugin says it: "1.0.0"; may be empty */
    struct str sha256;  /* of all files; 64 hexadecimal digits */
    int64_t put_at_ms;
    const struct plugin_source_file *files; /* the plugin, then its libraries */
    int32_t files_count;
    uint64_t fingerprint; /* set by plugin_source_new() */
    struct arena arena;   /* private */
};

/* Copies all but refs and arena. Gives a reference. */
struct plugin_source *plugin_source_new(const struct plugin_source *from);
struct plugin_source *plugin_source_ref(struct plugin_source *source);
/* source: NULL is accepted. */
void plugin_source_unref(struct plugin_source *source);

struct plugin_sources {
    _Atomic uint32_t refs; /* private */
    int32_t count;
    struct plugin_source *items[]; /* by name, then generation */
};

/* A copy of the list with one source more, whose reference it takes, or
 * without one. list: NULL is an empty one. Gives a reference. */
struct plugin_sources *plugin_sources_with(const struct plugin_sources *list,
                                           struct plugin_source *source);
struct plugin_sources *plugin_sources_without(const struct plugin_sources *list,
                                              const struct plugin_source *gone);
struct plugin_sources *plugin_sources_ref(struct plugin_sources *list);
/* list: NULL is accepted. */
void plugin_sources_unref(struct plugin_sources *list);

/* generation: 0 is the newest. Borrowed as long as the list; NULL: there is
 * none. list: may be NULL. */
struct plugin_source *plugin_sources_find(const struct plugin_sources *list,
                                          struct str name, int32_t generation);

/* The newest generation of the plugin that has these files; 0: none. */
int32_t plugin_sources_match(const struct plugin_sources *all, struct str name,
                             const struct plugin_source_file *files,
                             int32_t count);

#endif

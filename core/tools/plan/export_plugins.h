/* export_plugins.h - writes attached plugins, and collects their sources and
 * their large options for the other parts of the file. */
#ifndef EXPORT_EXPORT_PLUGINS_H
#define EXPORT_EXPORT_PLUGINS_H

#include "base/map.h"
#include "metadata/state/state_core.h"

#include <stdio.h>

/* Start with state, arena, sources and options; the rest is zero. */
struct export_plugins {
    const struct state *state;
    struct arena *arena;
    FILE *sources;   /* takes the entries of plugins.sources */
    FILE *options;   /* takes the entries of the local table `options` */
    struct map keys; /* private from here on; of stored generations */
    struct map keys_by_code;
    struct map names;
    struct map large_options;
};

/* Writes the value of `partitioner` or `assignor`, or one serializer.
 * inline_name: the name that inline() gives a plugin at this place. */
void export_plugins_write(struct export_plugins *plugins,
                          const struct attachment *attached,
                          struct str inline_name, int indent, FILE *out);
void export_plugins_fini(struct export_plugins *plugins);

#endif

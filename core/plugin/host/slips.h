/* slips.h - finds usual slips for a plugin's author, such as all[0], or a test
 * that takes JSON null for false.
 *
 * Unlike the findings of review.h, they never make a strict config invalid: a
 * broker must start with the plugins that it runs. */
#ifndef PLUGIN_SLIPS_H
#define PLUGIN_SLIPS_H

#include "plugin/host/plugin.h"

/* Reads the source. errors, warnings: as in review_program(). */
void slips_find(const struct plugin_program *program, struct complaints *errors,
                struct complaints *warnings);
/* Calls a partitioner with made-up keys, to find an index 0 that the source
 * does not show, partitions that count from 1, and a record in the wrong place.
 * Ignores all other failures, and other kinds of plugins.
 * asked: watches the plugin's program. */
void slips_try(struct plugin *plugin, const struct plugin_context *context,
               const struct asked *asked, struct complaints *errors);

#endif

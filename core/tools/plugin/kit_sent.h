/* kit_sent.h - a plugin that the caller of a verb has sent as text.
 *
 * It runs on the broker's machine, so it gets no file and no secret from there.
 * The request has these members:
 *
 *   source   the Lua text
 *   name     of the plugin, for messages; by default "playground"
 *   options  a JSON object, or its text, which can also have fractions
 *   files    [{"name":"lib/geo.lua","text":"..."}], which it may require;
 *            by default the libraries of the shipped plugins */
#ifndef CLI_PLUGIN_KIT_SENT_H
#define CLI_PLUGIN_KIT_SENT_H

#include "base/jsontree.h"
#include "tools/plugin/kit.h"

/* Loads and starts the plugin, and prints a row like that of `plugin check
 * --json`, also if the plugin has errors. The request must outlive the kit.
 * Errors: why has the first of these errors. */
MUST_USE enum err kit_sent_open(struct kit *kit, const struct jsontree *request,
                                int32_t partitions, struct why *why);

#endif

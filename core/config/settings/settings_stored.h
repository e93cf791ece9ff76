/* settings_stored.h - a plugin of the cluster as if a config had declared it,
 * and the secrets that a plugin would store. For the command line. Blocks. */
#ifndef SETTINGS_SETTINGS_STORED_H
#define SETTINGS_SETTINGS_STORED_H

#include "metadata/state/state_core.h"
#include "config/settings/settings.h"

/* The result borrows from the attachment and its source. */
struct settings_plugin
settings_stored_plugin(const struct attachment *attached,
                       const struct plugin_source *source, struct arena *arena);
/* Loads the plugin, and completes it as settings_describe_plugin() does. Its
 * options need not work here: only a broker may be able to read a secret.
 * topic: may be NULL. Errors: those of plugin_program_new(). */
MUST_USE enum err settings_stored_describe(struct settings_plugin *plugin,
                                           const struct topic *topic,
                                           size_t memory_bytes,
                                           struct arena *arena,
                                           struct why *why);

/* The name of a secret option that has a value instead of a reference; null:
 * there is none. */
struct str settings_find_plain_secret(const struct settings_plugin *plugin);

#endif

/* settings_create.h - the settings of a topic that is being created. Any
 * thread. */
#ifndef SETTINGS_SETTINGS_CREATE_H
#define SETTINGS_SETTINGS_CREATE_H

#include "cluster/controller/topic_create.h"
#include "config/settings/settings.h"

/* The values for a topic that does not specify its own. */
struct topic_create_defaults
settings_create_defaults(const struct settings *settings);
/* Gives spec the declared partitions, replication factor and configs. */
void settings_create_fill(const struct settings_topic *wanted,
                          struct arena *arena, struct topic_create_spec *spec);
/* The same for the topic spec->name, if the settings declare it. */
void settings_create_specify(const struct settings *settings,
                             struct arena *arena,
                             struct topic_create_spec *spec);

/* Adds the declared partitioner, if any. It borrows from the settings. */
void settings_create_add_partitioner(const struct settings_topic *wanted,
                                     struct arena *arena,
                                     struct topic_create_spec *spec);

#endif

/* mirror_placement.h - tells a mirror how a topic's partitioner places records,
 * so that it can compare its copy's. Any loop. */
#ifndef API_MIRROR_PLACEMENT_H
#define API_MIRROR_PLACEMENT_H

#include "metadata/model/plugin_sources_core.h"
#include "metadata/model/topic_core.h"

/* The value of the config TOPIC_PLACEMENT. It is empty unless the topic has a
 * live partitioner, and otherwise a JSON object of short hashes: "code",
 * "options", and one for each setting that is set, such as "on_error".
 *
 * The paths of files and the layout of JSON do not count. Programs of different
 * versions compare these hashes, so they must never change. */
struct str mirror_placement_describe(const struct topic *topic,
                                     const struct plugin_sources *sources,
                                     struct arena *arena);

#endif

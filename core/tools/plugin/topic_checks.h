/* topic_checks.h - the checks that a topic makes beside its plugins, for
 * `plugin run`. Each takes a batch of one record, and returns the reason for a
 * rejection, in the arena, or NULL. */
#ifndef CLI_PLUGIN_TOPIC_CHECKS_H
#define CLI_PLUGIN_TOPIC_CHECKS_H

#include "plugin/host/plugin.h"
#include "config/settings/settings.h"

struct topic_checks {
    struct topic_settings settings;
    bool has_dead_letters; /* the config declares or creates TOPIC.dlq */
};

void topic_checks_init(struct topic_checks *checks,
                       const struct settings *settings,
                       const struct settings_topic *topic);

/* Checks max.message.bytes, as a broker does before and after the serializers.
 */
const char *topic_checks_size(const struct topic_checks *checks,
                              const struct plugin_batch *batch,
                              struct arena *arena);
/* Checks the key and the timestamp, as a broker does after the serializers. */
const char *topic_checks_record(const struct topic_checks *checks,
                                const struct plugin_batch *batch,
                                struct arena *arena);

#endif

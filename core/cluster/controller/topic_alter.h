/* topic_alter.h - changes the configs of an existing topic. For AlterConfigs
 * and IncrementalAlterConfigs.
 *
 * Source: KIP-133, KIP-339. */
#ifndef CLUSTER_TOPIC_ALTER_H
#define CLUSTER_TOPIC_ALTER_H

#include "cluster/controller/controller.h"

/* The numbers that IncrementalAlterConfigs uses. */
enum topic_alter_operation {
    TOPIC_ALTER_SET = 0,
    TOPIC_ALTER_DELETE = 1,   /* back to the default; value is ignored */
    TOPIC_ALTER_APPEND = 2,   /* items that a list does not have yet */
    TOPIC_ALTER_SUBTRACT = 3, /* from a list */
};

struct topic_alter_config {
    struct str name;
    struct str value;
    int8_t operation; /* as the client sent it: checked here */
};

/* The request. All borrowed until the change is done. */
struct topic_alter_spec {
    struct str topic;
    const struct topic_alter_config *configs;
    int32_t configs_count;
    bool replaces; /* resets the configs that it does not name */
    /* The plugin of the topic, if it has one, sends records of equal keys to
     * one partition: else it cannot be compacted. */
    bool is_by_key;
    const char *source; /* "client" */
    struct author by;
};

struct topic_alter {
    struct controller_change change; /* first start it, then wait for done */
    const struct topic_alter_spec *spec;
    int64_t at_ms;
};

/* Any loop. Fills in what is private and starts the change; done, controller
 * and check_only of the change are the caller's to set before. Open logs have
 * the new settings when it is done. Errors (in change.err):
 * ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_INVALID_REQUEST (a name twice, an unknown
 *     operation, no value), ERR_INVALID_CONFIG. */
void topic_alter_start(struct topic_alter *alter, struct env *env);

/* Checks one change, and gives the config's new value; null: its default. */
MUST_USE enum err topic_alter_value(const struct topic *topic,
                                    const struct topic_alter_config *in,
                                    const struct topic_config_change *how,
                                    struct str *out, struct why *why);

#endif

/* defaults_core.h - the defaults of the cluster: one for each topic config, and
 * three for the creation of topics.
 *
 * A dynamic value comes first, then that of the majority's files, then the
 * built-in one. A broker's own file counts only until the brokers have *agreed*
 * for the first time, which needs feature level 9.
 *
 * A client can set a dynamic value *by id*, for the only broker. That value
 * hides the cluster's dynamic one. It counts on brokers that join later too, so
 * that all replicas keep the same records. Pure; any thread. */
#ifndef META_DEFAULTS_CORE_H
#define META_DEFAULTS_CORE_H

#include "metadata/model/cluster_configs_core.h"
#include "metadata/model/topic_config_core.h"

enum {
    DEFAULTS_BY_ID_LEVEL = 10, /* the feature level of LAYER_BY_ID */
    DEFAULTS_KEPT_LEVEL = 12,  /* from here on, no start deletes records */
};

/* Not a default: it marks a broker's complete report, and their agreement. */
#define DEFAULTS_COMPLETE "complete"

#define DEFAULT_PARTITIONS  "num.partitions"
#define DEFAULT_REPLICAS    "default.replication.factor"
#define DEFAULT_AUTO_CREATE "auto.create.topics.enable"

/* The name of each default; null behind the last one. Start with *at = 0. */
struct str defaults_next(size_t *at);
/* Whether it is one of the three defaults that are not topic configs. */
bool defaults_is_of_creation(struct str name);
/* The name that Kafka's broker configs have for it, such as log.retention.ms.
 */
struct str defaults_broker_name(struct str name);
/* The reverse; null: this broker config is not a default. */
struct str defaults_find_broker_name(struct str broker_name);
/* name: of a default. */
struct str defaults_built_in(struct str name, struct arena *arena);
/* Checks the value, and replaces it by the spelling that is stored.
 * Errors: ERR_INVALID_CONFIG. */
MUST_USE enum err defaults_normalize(struct str name, struct str *value,
                                     struct arena *arena, struct why *why);

/* Whether this change of a default could delete records of a topic, whatever
 * its other configs are. */
bool defaults_keep_less(struct str name, struct str from, struct str to);

/* These give null if the layer has no value. layer: one without resources. */
struct str defaults_in(const struct cluster_configs *configs,
                       enum config_layer layer, struct str name);
struct str defaults_of_broker(const struct cluster_configs *configs,
                              int32_t broker_id, struct str name);

/* The row of LAYER_BY_ID; its value is null if there is none. */
struct cluster_config defaults_by_id(const struct cluster_configs *configs,
                                     struct str name);
/* The value by id, or else the cluster's dynamic one, or else null. */
struct str defaults_dynamic(const struct cluster_configs *configs,
                            struct str name);
/* The row for a dynamic value. broker: its id; empty for the cluster. */
struct cluster_config defaults_dynamic_row(struct str broker, struct str name,
                                           struct str value);

/* As cluster_configs_put(). Like an apply, it removes a value by id. */
void defaults_put_dynamic(struct cluster_configs **configs, struct str name,
                          struct str value);

bool defaults_has_report(const struct cluster_configs *configs,
                         int32_t broker_id);
bool defaults_are_agreed(const struct cluster_configs *configs);
/* The value that counts; null: the broker's own file decides. */
struct str defaults_in_force(const struct cluster_configs *configs,
                             struct str name, struct arena *arena);
/* Turns a broker's own defaults into those that count. */
void defaults_override(const struct cluster_configs *configs,
                       struct topic_settings *settings);

#endif

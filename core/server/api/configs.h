/* configs.h - configs of topics and settings of the broker, as clients see
 * them.
 *
 * For a topic, the value of a config comes from the topic itself, else from the
 * settings of the broker, else it is the default: DescribeConfigs names the
 * source, and all others below it as synonyms.
 *
 * Source: KIP-133, KIP-226, KIP-569. */
#ifndef API_CONFIGS_H
#define API_CONFIGS_H

#include "server/api/api.h"
#include "wire/describe_configs.h"

/* The types of resources that have configs, and the sources of a value, by the
 * numbers of the protocol. */
enum {
    CONFIGS_OF_TOPIC = 2,
    CONFIGS_OF_BROKER = 4,
    CONFIGS_OF_BROKER_LOGGER = 8,
    CONFIGS_OF_CLIENT_METRICS = 16,
    CONFIGS_OF_GROUP = 32,
    CONFIGS_FROM_TOPIC = 1,
    CONFIGS_FROM_DYNAMIC_BROKER = 2,
    CONFIGS_FROM_DYNAMIC_DEFAULT = 3,
    CONFIGS_FROM_BROKER = 4,
    CONFIGS_FROM_DEFAULT = 5,
    CONFIGS_FROM_GROUP = 8,
};

/* Limits that Kafka has as configs, with these defaults. */
enum {
    CONFIGS_FETCH_BYTES_MAX = 55 << 20, /* fetch.max.bytes */
    CONFIGS_PAGE_PARTITIONS_MAX = 2000, /* max.request.partition.size.limit */
};

/* A setting of this broker. All texts are constant while it runs. A boolean
 * with the value "loopback" is true only for clients on this machine. */
struct api_setting {
    const char *name;      /* Kafka's, else "tidemark." and its path */
    const char *path;      /* in config.lua: "limits.frame"; NULL: fixed */
    const char *value;     /* in Kafka's units; may be NULL */
    const char *with_acls; /* the value unless the mode is "off"; may be NULL */
    const char *initial;   /* its default, the same way */
    const char *given;     /* "config.lua:12 limits.frame"; NULL: not set */
    const char *about;
    enum topic_config_type type;
    struct str default_name; /* in defaults_core.h; null: it is not a default */
    const char *dynamic;     /* set by a client or an apply; may be NULL */
    const char *by_id;       /* set by a broker's id; may be NULL */
    /* Not NULL: the value is this config of groups["*"]. */
    const struct queue_config *of_queues;
};

/* The parts that the client asks for. */
struct configs_ask {
    const struct str *names;
    int32_t names_count; /* 0, or -1: all of them */
    bool only_dynamic;   /* of a broker: only the dynamic defaults */
    bool synonyms;
    bool documentation;
    bool is_local; /* the client is on this machine */
};

/* Checks the request's right on a resource with configs. A type that Kafka does
 * not know passes, and the handler refuses it. text and errors: as authorize().
 */
MUST_USE enum err configs_authorize(struct api_request *r, int8_t type,
                                    struct str name, struct str *text);

/* NULL: the broker has no such setting. */
const struct api_setting *configs_find_setting(const struct api *api,
                                               struct str name);
/* The settings of this broker, in the arena; gives how many. */
int32_t configs_show_broker(const struct api *api,
                            const struct configs_ask *ask, struct arena *arena,
                            struct describe_configs_response_resource **out);

/* The same for Kafka's configs of a group. */
int32_t configs_show_group(const struct api *api, struct str group_id,
                           const struct configs_ask *ask, struct arena *arena,
                           struct describe_configs_response_resource **out);

/* The topic whose configs are shown; all borrowed. */
struct configs_topic {
    const struct topic_settings *settings; /* what they come to */
    const struct topic_override *overrides;
    int32_t overrides_count;
    const struct topic *topic; /* for its plugins; NULL: it has none */
    /* More read-only configs, about views or for mirrors. Null name: none. */
    struct topic_override extras[2];
};

/* The configs of a topic, in the arena; gives how many. A config that
 * this version does not know is marked sensitive and has no value, since it may
 * be a password. */
int32_t configs_show_topic(const struct api *api,
                           const struct configs_topic *topic,
                           const struct configs_ask *ask, struct arena *arena,
                           struct describe_configs_response_resource **out);

#endif

/* settings_kafka.c - Kafka's names for settings of a broker.
 *
 * Most stand beside our own settings (settings_table.c) and in the table of
 * topic configs (meta/); here are the others. A name that means nothing here is
 * refused, with the nearest one that does. */
#include "config/settings/settings_private.h"
#include "metadata/model/topic_config_core.h"

enum { KAFKA_NAMES_MAX = 128 };

/* Other names, and other units, of what has a name already. */
static const struct setting_alias settings_aliases[] = {
    {"broker.id", "node.id", 1},
    {"log.retention.hours", "defaults.config.retention.ms", 3600000},
    {"log.retention.minutes", "defaults.config.retention.ms", 60000},
    {"log.roll.hours", "defaults.config.segment.ms", 3600000},
};

#define LISTENER_IN_FILE "listeners = { { bind = \"127.0.0.1:9092\" } }"
#define LISTENER_IN_SET  "listeners.1.bind=127.0.0.1:9092"
#define OF_ALL_QUEUES(key)                                                     \
    "groups = { [\"*\"] = { queue = { " key " = ... } } } in config.lua"

/* What to write instead. The last two are what people try first. */
static const struct setting_hint settings_hints[] = {
    {"listeners", LISTENER_IN_FILE, LISTENER_IN_SET},
    {"advertised.listeners", "advertise = \"host:port\" in a listener",
     "listeners.1.advertise=HOST:PORT"},
    {"listener.security.protocol.map", LISTENER_IN_FILE, LISTENER_IN_SET},
    {"ssl.keystore.location", "tls = { cert = ..., key = ... } in a listener",
     "listeners.1.tls.cert=FILE"},
    {"ssl.truststore.location", "tls = { client_ca = ... } in a listener",
     "listeners.1.tls.client_ca=FILE"},
    {"ssl.client.auth", "tls = { client_ca = ... } in a listener",
     "listeners.1.tls.client_ca=FILE"},
    {"sasl.enabled.mechanisms", "sasl = { \"SCRAM-SHA-512\" } in a listener",
     "listeners.1.sasl=SCRAM-SHA-512"},
    {"log.dir", "node.data_dir", NULL},
    {"log.dirs", "node.data_dir", NULL},
    {"metadata.log.dir", "node.data_dir", NULL},
    {"group.share.delivery.count.limit", OF_ALL_QUEUES("deliveries"), NULL},
    {"group.share.partition.max.record.locks", OF_ALL_QUEUES("window"), NULL},
    {"group.share.record.lock.duration.ms", OF_ALL_QUEUES("lock"), NULL},
    {"group.share.heartbeat.interval.ms", "coordinator.consumer_heartbeat",
     NULL},
    {"group.share.session.timeout.ms", "coordinator.consumer_session", NULL},
    {"bind", LISTENER_IN_FILE, LISTENER_IN_SET},
    {"port", LISTENER_IN_FILE, LISTENER_IN_SET},
};

const struct setting_alias *settings_alias_find(struct str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(settings_aliases); i++) {
        if (str_eq(name, str_of(settings_aliases[i].kafka))) {
            return &settings_aliases[i];
        }
    }
    return NULL;
}

const char *settings_kafka_hint(struct str name, enum setting_source source)
{
    for (size_t i = 0; i < ARRAY_COUNT(settings_hints); i++) {
        const struct setting_hint *hint = &settings_hints[i];

        if (str_eq(name, str_of(hint->kafka))) {
            return source == SETTING_FROM_SET && hint->set != NULL
                       ? hint->set
                       : hint->instead;
        }
    }
    return NULL;
}

/* Which of the names mean something. */
static size_t settings_kafka_names(const char *names[KAFKA_NAMES_MAX])
{
    size_t count = 0;

    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (settings_scalars[i].kafka != NULL) {
            names[count++] = settings_scalars[i].kafka;
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(settings_aliases); i++) {
        names[count++] = settings_aliases[i].kafka;
    }
    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config *config = topic_config_at(i);

        if (config->broker_name != NULL && !config->fixed &&
            count < KAFKA_NAMES_MAX) {
            names[count++] = config->broker_name;
        }
    }
    return count;
}

const char *settings_kafka_nearest(struct str name)
{
    const char *names[KAFKA_NAMES_MAX];
    size_t count = settings_kafka_names(names);

    return complaint_nearest(name, names, count);
}

/* shown_kafka.c - the settings as Kafka's tools expect them: a part of shown.h.
 *
 * These tools parse each value by Kafka's type, and compute with it. So words
 * such as 0 for "any port" become the values in use, and configs that Tidemark
 * has no setting for are added where they have a true value. */
#include "server/broker/shown.h"

#include "base/must.h"
#include "cluster/controller/liveness_core.h"
#include "metadata/model/placement_core.h"
#include "metadata/model/defaults_core.h"
#include "cluster/replica/replica.h"

#include <inttypes.h>

enum { SHOWN_MINUTE_MS = 60000, SHOWN_HOUR_MS = 60 * SHOWN_MINUTE_MS };

/* A config whose value no setting changes. */
struct shown_fixed {
    const char *name;
    enum topic_config_type type;
    const char *text; /* NULL: the value is the number */
    int64_t number;
    const char *about;
};

static const struct shown_fixed shown_fixed[] = {
    {"authorizer.class.name", TOPIC_CONFIG_STRING, "", 0,
     "The class of Kafka whose rules apply; empty while security.mode is off."},
    {"auto.leader.rebalance.enable", TOPIC_CONFIG_BOOLEAN, "true", 0,
     "Leadership returns to the preferred replica automatically."},
    {"broker.heartbeat.interval.ms", TOPIC_CONFIG_INT, NULL, LIVENESS_TICK_MS,
     "Time between two heartbeats of a broker."},
    {"broker.session.timeout.ms", TOPIC_CONFIG_INT, NULL, LIVENESS_SILENT_MS,
     "The controller fences a broker that is silent for this time."},
    {"controlled.shutdown.enable", TOPIC_CONFIG_BOOLEAN, "true", 0,
     "A broker hands its partitions over before it stops."},
    {"delete.topic.enable", TOPIC_CONFIG_BOOLEAN, "true", 0,
     "Clients can delete topics."},
    {"fetch.max.bytes", TOPIC_CONFIG_INT, NULL, CONFIGS_FETCH_BYTES_MAX,
     "Largest answer to a Fetch, unless its first batch is larger."},
    {"group.coordinator.rebalance.protocols", TOPIC_CONFIG_LIST,
     "classic,consumer", 0,
     "The protocols of consumer groups that the broker supports."},
    {"inter.broker.protocol.version", TOPIC_CONFIG_STRING, "4.3-IV0", 0,
     "The version of Kafka whose requests the broker serves; only for tools."},
    {"log.cleaner.enable", TOPIC_CONFIG_BOOLEAN, "true", 0,
     "The broker compacts topics with cleanup.policy=compact."},
    {"log.cleaner.threads", TOPIC_CONFIG_INT, NULL, 1,
     "The broker compacts one log at a time."},
    {"max.request.partition.size.limit", TOPIC_CONFIG_INT, NULL,
     CONFIGS_PAGE_PARTITIONS_MAX,
     "Most partitions in one answer to DescribeTopicPartitions."},
    {"offsets.retention.minutes", TOPIC_CONFIG_INT, NULL, INT32_MAX,
     "Committed offsets do not expire: they stay as long as their topic."},
    {"process.roles", TOPIC_CONFIG_LIST, "broker,controller", 0,
     "Each broker can become the controller."},
    {"producer.id.expiration.ms", TOPIC_CONFIG_INT, NULL,
     REPLICA_PRODUCER_EXPIRATION_MS,
     "A partition forgets a producer that is silent for this time."},
    {"remote.log.storage.system.enable", TOPIC_CONFIG_BOOLEAN, "false", 0,
     "Whether this broker has a store for tiered storage."},
    {"sasl.enabled.mechanisms", TOPIC_CONFIG_LIST, "", 0,
     "The SASL mechanisms that at least one listener offers."},
    {"ssl.client.auth", TOPIC_CONFIG_STRING, "none", 0,
     "Whether at least one listener requires a client certificate."},
};

/* A time that Kafka also has in a coarser unit. */
static const struct {
    const char *name;
    const char *of;
    int64_t unit_ms;
} shown_times[] = {
    {"log.retention.hours", "log.retention.ms", SHOWN_HOUR_MS},
    {"log.retention.minutes", "log.retention.ms", SHOWN_MINUTE_MS},
    {"log.roll.hours", "log.roll.ms", SHOWN_HOUR_MS},
    {"log.roll.jitter.hours", "log.roll.jitter.ms", SHOWN_HOUR_MS},
};

/* Room for the calls of shown_copy() in shown_add_aliases(). */
enum { SHOWN_ALIASES = 8 };

struct shown_list {
    struct arena *arena;
    struct api_setting *items;
    size_t count;
    size_t capacity;
};

static struct api_setting *shown_find(const struct shown_list *list,
                                      const char *name)
{
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->items[i].name, name) == 0) {
            return &list->items[i];
        }
    }
    must_not_reach();
}

static struct api_setting *shown_append(struct shown_list *list,
                                        struct api_setting setting)
{
    must(list->count < list->capacity);
    list->items[list->count] = setting;
    return &list->items[list->count++];
}

/* Adds a setting a second time, under another name. */
static struct api_setting *shown_copy(struct shown_list *list, const char *of,
                                      const char *name)
{
    struct api_setting *copy = shown_append(list, *shown_find(list, of));

    copy->name = name;
    return copy;
}

static const char *shown_text(const struct shown_list *list, int64_t number)
{
    return arena_printf(list->arena, "%" PRId64, number).ptr;
}

/* Rounds up, so that a short time does not read as 0. -1 stays "for ever". */
static const char *shown_in_unit(const struct shown_list *list,
                                 const char *text, int64_t unit_ms)
{
    int64_t ms;

    must(str_to_i64(str_of(text), &ms));
    return shown_text(
        list, ms < 0 ? -1 : MIN(ms / unit_ms + (ms % unit_ms > 0), INT32_MAX));
}

static void shown_add_times(struct shown_list *list)
{
    for (size_t i = 0; i < ARRAY_COUNT(shown_times); i++) {
        struct api_setting *time =
            shown_copy(list, shown_times[i].of, shown_times[i].name);

        time->value = shown_in_unit(list, time->value, shown_times[i].unit_ms);
        time->initial =
            shown_in_unit(list, time->initial, shown_times[i].unit_ms);
        time->type = TOPIC_CONFIG_INT;
        time->path = NULL;
        time->about =
            arena_printf(list->arena,
                         "The value of %s in this broker's config, rounded up.",
                         shown_times[i].of)
                .ptr;
    }
}

static void shown_add_fixed(struct shown_list *list)
{
    for (size_t i = 0; i < ARRAY_COUNT(shown_fixed); i++) {
        const struct shown_fixed *fixed = &shown_fixed[i];

        shown_append(list, (struct api_setting){
                               .name = fixed->name,
                               .value = fixed->text != NULL
                                            ? fixed->text
                                            : shown_text(list, fixed->number),
                               .about = fixed->about,
                               .type = fixed->type});
    }
}

/* "PLAINTEXT:PLAINTEXT,OFFICE:PLAINTEXT": each name once. */
static const char *shown_protocols(const struct settings *settings,
                                   struct arena *arena)
{
    const char *text = "";

    for (size_t i = 0; i < settings->listener_count; i++) {
        const struct settings_listener *listener = &settings->listeners[i];
        const char *item = arena_printf(arena, ",%s:%s", listener->name,
                                        settings_listener_protocol(listener))
                               .ptr;

        if (strstr(text, item) == NULL) {
            text = arena_printf(arena, "%s%s", text, item).ptr;
        }
    }
    return text[0] == ',' ? text + 1 : text;
}

static void shown_add_aliases(struct shown_list *list,
                              const struct settings *settings,
                              const char *log_folder)
{
    struct api_setting *folder =
        shown_copy(list, "tidemark.node.data_dir", "log.dirs");
    struct api_setting *map =
        shown_copy(list, "listeners", "listener.security.protocol.map");

    folder->value = log_folder;
    folder->initial = NULL;
    folder->about = "The folder that holds the partitions.";
    folder->type = TOPIC_CONFIG_LIST;
    map->value = shown_protocols(settings, list->arena);
    map->initial = "PLAINTEXT:PLAINTEXT";
    map->about = "The security protocol of each listener.";
    map->type = TOPIC_CONFIG_STRING;
    shown_copy(list, "log.dirs", "log.dir");
    shown_copy(list, "log.retention.check.interval.ms",
               "log.cleaner.backoff.ms");
    shown_copy(list, "node.id", "broker.id");
    shown_copy(list, "auto.create.topics.enable", "tidemark.auto_create");
    shown_copy(list, "group.consumer.heartbeat.interval.ms",
               "group.share.heartbeat.interval.ms")
        ->type = TOPIC_CONFIG_INT;
    shown_copy(list, "group.consumer.session.timeout.ms",
               "group.share.session.timeout.ms")
        ->type = TOPIC_CONFIG_INT;
}

/* In Kafka, the numbers of a queue have their defaults in broker configs. */
static void shown_add_queues(struct shown_list *list)
{
    struct queue_settings initial =
        queue_settings_declared(NULL, QUEUE_DEFAULTS_LEVEL, STR_LIT(""));

    for (size_t i = 0; i < QUEUE_CONFIGS; i++) {
        const struct queue_config *config = &queue_configs[i];

        if (config->key != NULL && config->type == TOPIC_CONFIG_INT) {
            shown_append(
                list,
                (struct api_setting){
                    .name =
                        arena_printf(list->arena, "group.%s", config->name).ptr,
                    .value =
                        queue_config_text(config, &initial, list->arena).ptr,
                    .about =
                        arena_printf(list->arena,
                                     "Set groups[\"*\"].queue.%s in "
                                     "config.lua, and run `tidemark apply`.",
                                     config->key)
                            .ptr,
                    .type = config->type,
                    .of_queues = config});
        }
    }
}

/* Gives Kafka's names the types and the meanings that they have in Kafka. */
static void shown_correct(const struct shown_list *list,
                          const struct settings *settings)
{
    struct api_setting *rack = shown_find(list, "broker.rack");
    struct api_setting *insync = shown_find(list, "min.insync.replicas");
    int64_t replicas;

    shown_find(list, "auto.create.topics.enable")->type = TOPIC_CONFIG_BOOLEAN;
    shown_find(list, "group.initial.rebalance.delay.ms")->type =
        TOPIC_CONFIG_INT;
    shown_find(list, "group.min.session.timeout.ms")->type = TOPIC_CONFIG_INT;
    shown_find(list, "group.max.session.timeout.ms")->type = TOPIC_CONFIG_INT;
    shown_find(list, "transaction.max.timeout.ms")->type = TOPIC_CONFIG_INT;
    shown_find(list, "transactional.id.expiration.ms")->type = TOPIC_CONFIG_INT;
    rack->value = settings->node.rack[0] == '\0' ? NULL : rack->value;
    rack->initial = NULL;
    shown_find(list, "remote.log.storage.system.enable")->value =
        settings->tier.is_set ? "true" : "false";
    must(str_to_i64(
        str_of(shown_find(list, "default.replication.factor")->value),
        &replicas));
    if (insync->given == NULL) {
        insync->value =
            shown_text(list, placement_default_min_insync((int16_t)replicas));
    }
}

/* UIs read these to learn whether they can manage ACLs and users. */
static void shown_security(const struct shown_list *list,
                           const struct settings *settings)
{
    struct api_setting *sasl = shown_find(list, "sasl.enabled.mechanisms");
    uint32_t mechanisms = 0;

    shown_find(list, "authorizer.class.name")->with_acls =
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    for (size_t i = 0; i < settings->listener_count; i++) {
        const struct settings_listener *listener = &settings->listeners[i];

        mechanisms |= listener->mechanisms;
        if (listener->tls != NULL && listener->tls->client_ca != NULL) {
            shown_find(list, "ssl.client.auth")->value = "required";
        }
    }
    for (enum mechanism i = 0; i < MECHANISM_COUNT; i++) {
        if ((mechanisms & MECHANISM_BIT(i)) != 0) {
            sasl->value = arena_printf(list->arena, "%s%s%s", sasl->value,
                                       sasl->value[0] == '\0' ? "" : ",",
                                       mechanism_name(i))
                              .ptr;
        }
    }
}

/* Returns the settings with the threads and the listeners that are in use. */
static struct settings shown_in_use(const struct settings *settings,
                                    const struct shown_running *running,
                                    struct arena *arena)
{
    struct settings used = *settings;

    used.limits.loops = running->loops;
    used.listeners =
        arena_array(arena, settings->listener_count, sizeof(*used.listeners));
    used.listener_count = 0;
    for (size_t i = 0; i < settings->listener_count; i++) {
        struct settings_listener listener = settings->listeners[i];

        listener.bind_port = running->ports[i];
        if (listener.advertise_port == 0) {
            listener.advertise_port = listener.bind_port;
        }
        if (listener.bind_port != 0 && !listener.is_http) {
            used.listeners[used.listener_count++] = listener;
        }
    }
    return used;
}

size_t shown_for_clients(const struct settings *settings,
                         const struct settings *initial,
                         const struct shown_running *running,
                         struct arena *arena, struct api_setting **out)
{
    struct settings used = shown_in_use(settings, running, arena);
    struct shown_list list = {.arena = arena};
    struct api_setting *own;

    list.count = shown_settings(&used, initial, arena, &own);
    list.capacity = list.count + ARRAY_COUNT(shown_fixed) +
                    ARRAY_COUNT(shown_times) + SHOWN_ALIASES + QUEUE_CONFIGS;
    list.items = arena_array(arena, list.capacity, sizeof(*list.items));
    memcpy(list.items, own, list.count * sizeof(*own));
    shown_add_fixed(&list);
    shown_add_times(&list);
    shown_add_queues(&list);
    shown_add_aliases(&list, &used, running->log_folder);
    shown_correct(&list, settings);
    shown_security(&list, &used);
    for (size_t i = 0; i < list.count; i++) {
        list.items[i].default_name =
            defaults_find_broker_name(str_of(list.items[i].name));
        if (list.items[i].given == NULL) {
            list.items[i].initial = list.items[i].value;
        }
    }
    shown_sort(list.items, list.count);
    *out = list.items;
    return list.count;
}

/* alter_resources.c - changes configs of topics and groups, defaults, and
 * throttles of brokers, and refuses all else. */
#include "server/api/alter_resources.h"

#include "server/api/alter_throttles.h"
#include "server/api/authorize.h"
#include "server/api/configs.h"
#include "server/api/lookup.h"
#include "plugin/attach/plugin_manager.h"
#include "plugin/route/route.h"
#include "metadata/model/defaults_core.h"
#include "cluster/controller/defaults_alter.h"

enum { RESOURCES_MAX = 10000 }; /* of one request */

/* A change under way. */
struct alter_resources_change {
    struct alter_resources *all;
    struct alter_resource *item;
    struct topic_alter alter;
};

static void alter_resources_refuse(struct alter_resource *item, enum err err,
                                   struct str text)
{
    item->err = err;
    item->text = text;
}

static void alter_resources_changed(struct controller_change *change)
{
    struct alter_resources_change *c =
        container_of(change, struct alter_resources_change, alter.change);
    struct alter_resources *all = c->all;

    if (change->err != ERR_NONE) {
        alter_resources_refuse(
            c->item, api_change_err(change->err),
            arena_str(all->r->arena, str_of(change->why.text)));
    }
    controller_change_end(change);
    if (--all->pending == 0) {
        flow_resume(&all->r->flow, ERR_NONE);
    }
}

/* Tells the client how to change the setting in config.lua. */
static void
alter_resources_refuse_broker(struct api_request *r,
                              struct alter_resource *item,
                              const struct topic_alter_config *config)
{
    const struct api_setting *setting =
        configs_find_setting(r->api, config->name);

    if (throttle_config_rate_find(config->name) != THROTTLE_RATES) {
        alter_resources_refuse(
            item, ERR_INVALID_REQUEST,
            STR_LIT("change throttles and other configs in separate requests"));
        return;
    }
    if (str_eq(config->name, STR_LIT("log.retention.hours")) ||
        str_eq(config->name, STR_LIT("log.retention.minutes"))) {
        alter_resources_refuse(item, ERR_INVALID_REQUEST,
                               STR_LIT("set log.retention.ms instead"));
        return;
    }
    if (setting != NULL && setting->path == NULL) {
        alter_resources_refuse(item, ERR_INVALID_REQUEST,
                               arena_printf(r->arena,
                                            "%s cannot be changed. %s",
                                            setting->name, setting->about));
        return;
    }
    alter_resources_refuse(
        item, ERR_INVALID_REQUEST,
        setting != NULL
            ? arena_printf(r->arena,
                           "%s cannot be changed while the broker runs: set %s "
                           "in config.lua and restart tidemark",
                           setting->name, setting->path)
            : arena_printf(r->arena,
                           "the broker has no setting \"%.*s\"; `tidemark "
                           "config list` shows the settings of config.lua",
                           STR_ARG(config->name)));
}

/* A change for the item, which the caller must start. */
static struct topic_alter *alter_resources_add(struct alter_resources *all,
                                               struct alter_resource *item)
{
    struct alter_resources_change *c =
        ARENA_NEW(all->r->arena, struct alter_resources_change);

    c->all = all;
    c->item = item;
    c->alter.spec = &item->spec;
    c->alter.change.controller = all->r->api->options.controller;
    c->alter.change.check_only = all->validate_only;
    c->alter.change.by = api_author(all->r);
    c->alter.change.done = alter_resources_changed;
    all->pending++;
    return &c->alter;
}

/* Gives the configs the names of defaults_core.h. False: one is not a default.
 */
static bool alter_resources_name_defaults(struct api_request *r,
                                          struct alter_resource *item)
{
    struct topic_alter_spec *spec = &item->spec;
    struct topic_alter_config *configs =
        arena_array(r->arena, (size_t)spec->configs_count, sizeof(*configs));

    for (int32_t i = 0; i < spec->configs_count; i++) {
        configs[i] = spec->configs[i];
        configs[i].name = defaults_find_broker_name(configs[i].name);
        if (str_is_null(configs[i].name)) {
            alter_resources_refuse_broker(r, item, &spec->configs[i]);
            return false;
        }
    }
    spec->configs = configs;
    return true;
}

static void alter_resources_defaults(struct alter_resources *all,
                                     struct alter_resource *item)
{
    struct api_request *r = all->r;

    if (item->spec.configs_count > TOPIC_OVERRIDES_MAX) {
        alter_resources_refuse(item, ERR_INVALID_REQUEST,
                               STR_LIT("the request has too many configs"));
        return;
    }
    if (!alter_resources_name_defaults(r, item)) {
        return;
    }
    item->spec.source = "client";
    item->spec.by = api_author(r);
    defaults_alter_start(alter_resources_add(all, item),
                         loop_env(conn_loop(r->request->conn)));
}

static void alter_resources_broker(struct alter_resources *all,
                                   struct alter_resource *item)
{
    const struct topic_alter_spec *spec = &item->spec;
    bool has_defaults = alter_throttles_find_other(spec) != NULL;

    /* An empty AlterConfigs removes a broker's configs of both kinds. */
    if (has_defaults || spec->configs_count == 0) {
        alter_resources_defaults(all, item);
    }
    if (!has_defaults && (spec->configs_count > 0 || spec->topic.len > 0)) {
        alter_throttles_start(alter_resources_add(all, item));
    }
}

/* Only the request decides about rights: stored configs may change meanwhile.
 */
static void alter_resources_group(struct alter_resources *all,
                                  struct alter_resource *item)
{
    const struct topic_alter_spec *spec = &item->spec;
    struct str target = STR_NULL;
    bool ends_copies = spec->replaces;
    bool copies = false;

    for (int32_t i = 0; i < spec->configs_count; i++) {
        const struct topic_alter_config *config = &spec->configs[i];
        bool sets = config->operation != TOPIC_ALTER_DELETE;

        if (str_eq(config->name, STR_LIT(QUEUE_COPIES_RECORD))) {
            copies |= sets && !str_eq(config->value, STR_LIT("false"));
            ends_copies = !copies;
        } else if (sets && str_eq(config->name, STR_LIT(QUEUE_LETTER_TOPIC))) {
            target = config->value;
        }
    }
    if (spec->topic.len == 0 || spec->topic.len > GROUP_CONFIG_BYTES_MAX ||
        spec->configs_count > TOPIC_OVERRIDES_MAX) {
        alter_resources_refuse(
            item, ERR_INVALID_REQUEST,
            arena_printf(all->r->arena,
                         "expected a group id of 1 to %d bytes, and at most %d "
                         "configs; `groups` in config.lua takes patterns",
                         GROUP_CONFIG_BYTES_MAX, TOPIC_OVERRIDES_MAX));
    } else if (copies || target.len > 0) {
        item->err =
            authorize_letters(all->r, target, !ends_copies, &item->text);
    }
    if (item->err == ERR_NONE) {
        defaults_alter_start_group(alter_resources_add(all, item));
    }
}

/* Whether the topic has a plugin that keeps the records of a key together. */
static bool alter_resources_is_by_key(const struct api_request *r,
                                      struct str name)
{
    const struct topic *topic =
        lookup_topic(r, &(struct lookup_topic){.name = name});

    return topic != NULL && r->api->options.route != NULL &&
           plugin_manager_partitions_by_key(
               route_plugins(r->api->options.route), topic->id);
}

static void alter_resources_one(struct alter_resources *all,
                                struct alter_resource *item)
{
    struct api_request *r = all->r;

    item->err = configs_authorize(r, item->type, item->spec.topic, &item->text);
    if (item->err != ERR_NONE) {
        return;
    }
    if (item->type == CONFIGS_OF_BROKER) {
        alter_resources_broker(all, item);
        return;
    }
    if (item->type == CONFIGS_OF_GROUP) {
        alter_resources_group(all, item);
        return;
    }
    if (item->type != CONFIGS_OF_TOPIC) {
        alter_resources_refuse(
            item, ERR_INVALID_REQUEST,
            arena_printf(r->arena,
                         "resource type %d is not supported: use 2 (topic)",
                         item->type));
        return;
    }
    if (item->spec.topic.len == 0) {
        alter_resources_refuse(item, ERR_INVALID_REQUEST,
                               STR_LIT("the name of the topic is empty; "
                                       "defaults for all topics are set in "
                                       "config.lua: defaults.config"));
        return;
    }
    item->spec.source = api_source(r);
    item->spec.is_by_key = alter_resources_is_by_key(r, item->spec.topic);
    item->spec.by = api_author(r);
    topic_alter_start(alter_resources_add(all, item),
                      loop_env(conn_loop(r->request->conn)));
}

/* Refuses resources that the request names more than once: the changes may
 * contradict each other. */
static void alter_resources_find_doubles(struct alter_resources *all)
{
    struct map seen = {0};

    for (int32_t i = 0; i < all->count; i++) {
        struct alter_resource *item = &all->items[i];
        struct str key =
            lookup_key(all->r->arena, item->spec.topic, item->type);
        struct alter_resource *other = map_put(&seen, key, item);

        if (other != NULL) {
            struct str text =
                STR_LIT("the request names this resource more than once");

            alter_resources_refuse(other, ERR_INVALID_REQUEST, text);
            alter_resources_refuse(item, ERR_INVALID_REQUEST, text);
        }
    }
    map_fini(&seen);
}

enum flow_verdict alter_resources_start(struct alter_resources *all)
{
    alter_resources_find_doubles(all);
    all->pending = 1; /* this step's own */
    for (int32_t i = 0; i < all->count; i++) {
        struct alter_resource *item = &all->items[i];

        if (all->count > RESOURCES_MAX) {
            alter_resources_refuse(item, ERR_POLICY_VIOLATION,
                                   STR_LIT("a request may name 10000 topics"));
        } else if (item->err == ERR_NONE) {
            alter_resources_one(all, item);
        }
    }
    return --all->pending == 0 ? FLOW_NEXT : FLOW_WAIT;
}

/* alter_resources.c - changes configs of topics, refuses other
 * resources. */
#include "api/alter_resources.h"

#include "api/configs.h"
#include "api/lookup.h"
#include "attach/plugin_manager.h"
#include "route/route.h"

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

/* kafka-reassign-partitions --verify deletes these limits from every broker.
 * They are never set here, so that succeeds. */
static bool alter_resources_clears_throttle(const struct topic_alter_config *c)
{
    return c->operation == TOPIC_ALTER_DELETE &&
           (str_eq(c->name, STR_LIT("leader.replication.throttled.rate")) ||
            str_eq(c->name, STR_LIT("follower.replication.throttled.rate")) ||
            str_eq(c->name,
                   STR_LIT("replica.alter.log.dirs.io.max.bytes.per.second")));
}

/* The first config that would change the broker; NULL: there is none. */
static const struct topic_alter_config *
alter_resources_first_change(const struct topic_alter_spec *spec)
{
    for (int32_t i = 0; i < spec->configs_count; i++) {
        if (!alter_resources_clears_throttle(&spec->configs[i])) {
            return &spec->configs[i];
        }
    }
    return NULL;
}

/* Tells the client how to change the setting in config.lua. */
static void alter_resources_refuse_broker(struct api_request *r,
                                          struct alter_resource *item)
{
    const struct topic_alter_config *config =
        alter_resources_first_change(&item->spec);
    const struct api_setting *setting =
        config == NULL ? NULL : configs_find_setting(r->api, config->name);

    if (setting != NULL) {
        alter_resources_refuse(
            item, ERR_INVALID_REQUEST,
            arena_printf(r->arena,
                         "%s cannot be changed while the broker runs: set %s "
                         "in config.lua and restart tidemark",
                         setting->name, setting->path));
    } else if (config != NULL) {
        alter_resources_refuse(
            item, ERR_INVALID_REQUEST,
            arena_printf(r->arena,
                         "the broker has no setting \"%.*s\"; `tidemark "
                         "config list` shows the settings of config.lua",
                         STR_ARG(config->name)));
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
    struct alter_resources_change *c;

    if (item->type == CONFIGS_OF_BROKER) {
        alter_resources_refuse_broker(r, item);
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
    item->spec.source = "client";
    item->spec.is_by_key = alter_resources_is_by_key(r, item->spec.topic);
    item->spec.by = api_author(r);
    c = ARENA_NEW(r->arena, struct alter_resources_change);
    c->all = all;
    c->item = item;
    c->alter.spec = &item->spec;
    c->alter.change.controller = r->api->options.controller;
    c->alter.change.check_only = all->validate_only;
    c->alter.change.done = alter_resources_changed;
    all->pending++;
    topic_alter_start(&c->alter, loop_env(conn_loop(r->request->conn)));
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

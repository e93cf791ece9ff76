/* reload.h - a running broker reads its settings again.
 *
 * What they say about plugins is applied, also where only a plugin's file has
 * changed. New topics are created, and cluster.peers takes effect. Everything
 * else waits for a restart, and is told. A mistake in the settings or in a
 * plugin leaves all as it is.
 *
 * A start is the same, but for the reading. Control loop alone. */
#ifndef BROKER_RELOAD_H
#define BROKER_RELOAD_H

#include "attach/plugin_manager.h"
#include "broker/notify.h"
#include "cluster/controller.h"
#include "settings/settings.h"

struct reload;

struct reload_options {
    const struct settings *settings; /* that the broker was started with ... */
    const struct settings_input *input; /* ... and what they were read from */
    struct controller *controller;
    struct plugin_manager *plugins;
    struct notify *notify; /* hears of each time they are read again */
    struct env *env;
    const bool *is_stopping; /* ends the start's wait for a controller */
    /* At the start: a topic would take records without its serializers. */
    void (*failed)(void *arg, const struct why *why);
    void *arg;
};

/* Does nothing yet. options: copied. */
struct reload *reload_open(const struct reload_options *options);
/* Gives topics the plugins that the settings of the start name. In a cluster
 * that concerns only lineups that were never set, and partitioners of the
 * topics in created, a set of names that this takes over: a broker with an old
 * config.lua must not undo an apply. ready: when all plugins run, perhaps at
 * once. The first call. */
void reload_apply(struct reload *reload, struct map *created,
                  void (*ready)(void *arg), void *arg);
/* Reads the settings again. While that goes on, it will be done once more. */
void reload_start(struct reload *reload);
/* A topic was created. If that was because a client asked for it, the topic
 * gets the plugin that the settings name. */
void reload_topic_created(struct reload *reload, const struct topic *topic);
/* What is under way ends first; no new one begins. done: perhaps at once. */
void reload_close(struct reload *reload, void (*done)(void *arg), void *arg);

#endif

/* reload.h - the occasions on which a broker acts on its own config: its start,
 * SIGHUP, and a declared topic that a client creates.
 *
 * They run one at a time; config/apply/reconcile.h makes the changes. SIGHUP
 * also sets cluster.peers, and logs the settings that need a restart. After a
 * mistake in the settings or in a plugin, it changes nothing. Control loop. */
#ifndef BROKER_RELOAD_H
#define BROKER_RELOAD_H

#include "cluster/controller/topic_create.h"
#include "plugin/attach/plugin_manager.h"
#include "server/broker/notify.h"
#include "cluster/controller/controller.h"
#include "config/settings/settings.h"

struct reload;
struct replicas;

struct reload_options {
    const struct settings *settings; /* that the broker was started with ... */
    const struct settings_input *input; /* ... and what they were read from */
    struct controller *controller;
    struct plugin_manager *plugins;
    struct replicas *replicas;
    struct net *net;
    struct registry_calls *registry;
    struct workers *workers;
    struct notify *notify; /* hears of each time they are read again */
    struct env *env;
    const bool *is_stopping; /* ends the start's wait for a controller */
    /* At the start: a topic cannot be created, or lacks its serializers. */
    void (*failed)(void *arg, const struct why *why);
    void *arg;
};

/* Call reload_apply() next, in the same turn. options: copied. */
struct reload *reload_open(const struct reload_options *options);
/* Applies the settings of the start. ready: later, when all plugins run. */
void reload_apply(struct reload *reload, void (*ready)(void *arg), void *arg);
/* Reads the settings again. While that goes on, it will be done once more. */
void reload_start(struct reload *reload);
/* Reads the config only to note its edits, which a later start or SIGHUP then
 * does not take for newer than an apply. done: perhaps at once. */
void reload_note(struct reload *reload, void (*done)(void *arg), void *arg);
/* The settings of the last reload that succeeded, or those of the start. Valid
 * in this turn. */
const struct settings *reload_applied(const struct reload *reload);
/* Whether a client may auto-create the topic now. False: its declared
 * serializers are not stored, as after an apply has deleted the topic. This
 * call then starts to store them. Also false for the name of a declared view.
 * Adds the declared partitioner to the spec; it is valid in this turn. */
bool reload_prepare_auto_create(struct reload *reload,
                                struct topic_create_spec *spec,
                                struct arena *arena);
/* Returns the call when this broker has attached the declared plugins of a
 * client's new topic and created their lanes, or has failed to; perhaps at
 * once. topic: borrowed until then. */
void reload_await_auto_create(struct reload *reload, struct str topic,
                              struct call *call);
/* A running occasion ends first; no other begins. done: perhaps at once. */
void reload_close(struct reload *reload, void (*done)(void *arg), void *arg);
/* Stores the declared schemas that have waited for the source of a mirror. */
void reload_continue(struct reload *reload);

#endif

/* plugin_manager.h - runs the plugins that the metadata names.
 *
 * After a change of the metadata, the manager loads the new plugins on a plugin
 * thread, and then replaces the topic's set. A plugin that cannot be loaded
 * fails for each record, so its on_error decides.
 *
 * Control loop, unless a function says otherwise. */
#ifndef ATTACH_PLUGIN_MANAGER_H
#define ATTACH_PLUGIN_MANAGER_H

#include "plugin/attach/plugin_set.h"
#include "cluster/controller/controller.h"

struct plugin_manager;

struct plugin_manager_options {
    struct controller *controller;
    struct plugin_errors *errors;
    size_t memory_bytes;          /* as for runner_specify() */
    int32_t time_factor;          /* as in struct plugin_spec */
    void (*published)(void *arg); /* a set was replaced; may be NULL */
    void *arg;
};

/* Loads nothing before the first plugin_manager_settle(), so that a start can
 * attach all its plugins first. From then on it follows the metadata. */
struct plugin_manager *
plugin_manager_open(const struct plugin_manager_options *options);
/* Stops following the metadata; call it before controller_close(). done: later,
 * when all loads have ended. Loops still find the loaded plugins. */
void plugin_manager_stop(struct plugin_manager *manager,
                         void (*done)(void *arg), void *arg);
/* Frees a stopped manager that no loop uses any more. done: later. */
void plugin_manager_close(struct plugin_manager *manager,
                          void (*done)(void *arg), void *arg);

/* Calls done later, when all plugins of the metadata run or have failed to
 * load. */
void plugin_manager_settle(struct plugin_manager *manager,
                           void (*done)(void *arg), void *arg);
/* Makes the next plugin_manager_settle() retry the loads that have failed. */
void plugin_manager_retry(struct plugin_manager *manager);
/* Calls each for every plugin that runs or has failed to load. */
void plugin_manager_each(const struct plugin_manager *manager,
                         void (*each)(void *arg, struct runner *runner),
                         void *arg);
const struct plugin_manager_options *
plugin_manager_options(const struct plugin_manager *manager);

/* Any loop. Gives a reference; NULL: the topic has no loaded plugins. */
struct plugin_set *plugin_manager_find(const struct plugin_manager *manager,
                                       struct uuid topic_id);
/* Any loop. Whether it is a TOPIC.dlq that inherits masks, or may do so once
 * its set is loaded. */
bool plugin_manager_masks_letters(const struct plugin_manager *manager,
                                  const struct topic *topic);
/* Any loop. Whether readers may get other records than the log holds. */
bool plugin_manager_changes_reads(const struct plugin_manager *manager,
                                  const struct topic *topic);
/* Any loop. Gives a reference to the runner of a queue's router. NULL: it is
 * still being loaded. */
struct runner *plugin_manager_find_router(const struct plugin_manager *manager,
                                          const struct attachment *router);
/* Any loop. Whether the topic's partitioner keeps equal keys together. */
bool plugin_manager_partitions_by_key(const struct plugin_manager *manager,
                                      struct uuid topic_id);

/* Only before clients are served. Bars producers from the topic for as long as
 * its serializers were never set. */
void plugin_manager_bar(struct plugin_manager *manager, struct str topic);
/* Undoes every plugin_manager_bar(). */
void plugin_manager_lift_bars(struct plugin_manager *manager);
/* Any loop. Whether this node must refuse records for the topic. */
bool plugin_manager_is_barred(const struct plugin_manager *manager,
                              const struct topic *topic);

#endif

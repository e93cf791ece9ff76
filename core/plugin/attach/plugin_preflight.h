/* plugin_preflight.h - tests whether this node can load a plugin.
 *
 * The plugin gets this node's secrets, environment and limits. It is loaded on
 * a plugin thread and thrown away, so running plugins are not affected. */
#ifndef ATTACH_PLUGIN_PREFLIGHT_H
#define ATTACH_PLUGIN_PREFLIGHT_H

#include "plugin/attach/plugin_manager.h"
#include "metadata/model/attachment_spec_core.h"

/* Caller's memory, in use until done, like all that it points to. */
struct plugin_preflight {
    struct attachment_spec spec; /* its stage, files and options are used */
    struct str topic;            /* empty: the plugin is an assignor */
    int32_t partitions;          /* of the topic */
    void (*done)(struct plugin_preflight *preflight); /* later */
    /* Out: as of plugin_program_new() and feature_require(). */
    enum err err;
    struct why why;

    struct work work; /* private from here on */
    int32_t node_id;
    int32_t level; /* the cluster's feature level */
    size_t memory_bytes;
    int32_t time_factor;
};

/* Control loop. */
void plugin_preflight_start(struct plugin_preflight *preflight,
                            const struct plugin_manager *manager);

#endif

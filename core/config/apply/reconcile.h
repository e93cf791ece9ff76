/* reconcile.h - brings a broker's own config into the metadata.
 *
 * Compares as `tidemark plan` does, selects the items that the occasion allows
 * (reconcile_core.h), and runs them as the steps of `tidemark apply`. Logs each
 * plugin that changes, each error, and the differences that remain.
 * Control loop. */
#ifndef PLAN_RECONCILE_H
#define PLAN_RECONCILE_H

#include "plugin/attach/plugin_manager.h"
#include "config/plan/reconcile_core.h"

struct dataflow;
struct replicas;

struct reconcile_result {
    size_t topics;       /* that were created */
    size_t partitioners; /* that have changed */
    size_t lineups;      /* likewise, without the serializers of new topics */
    size_t views;        /* that were created or have changed */
    size_t pipelines;    /* likewise */
    size_t schemas;      /* versions, levels and modes that were stored */
    size_t alerts;       /* that were created or have changed */
    size_t rights;       /* items of security that have changed */
    /* The next feature level that some declarations wait for; 0: none. */
    int32_t awaited_level;
    bool awaits_source;   /* the declared schemas wait, as the options ask */
    size_t errors;        /* about plugins and schemas */
    bool is_refused;      /* a reload has changed nothing because of them */
    int64_t auth_version; /* private: that of the options, or of a conflict */
};

/* All pointers are borrowed until done. */
struct reconcile_options {
    enum reconcile_occasion occasion;
    bool only_views;    /* and all else that waited for a feature level */
    bool awaits_source; /* a new mirror may copy schemas, which come first */
    const struct settings *settings;
    const struct declared *declared;
    int64_t auth_version; /* of the state, just before `declared` was noted */
    const struct dataflow *flow_before; /* private: the masks before the run */
    const char *data_folder;
    struct controller *controller;
    struct plugin_manager *plugins;
    struct replicas *replicas;
    struct net *net; /* of clients */
    struct registry_calls *registry;
    /* RECONCILE_AUTO_CREATE: the names of the topics; borrowed for the call. */
    const struct map *created;
    const bool *is_stopping; /* ends a start's wait for a controller */
    /* A start cannot create a topic, give a topic its first serializers, or
     * store the security. It continues if this returns. */
    void (*failed)(void *arg, const struct why *why);
    void *failed_arg;
    /* Called later, when the plugins run. */
    void (*done)(void *arg, const struct reconcile_result *result);
    void *arg;
};

/* options: copied. */
void reconcile_start(const struct reconcile_options *options);

#endif

/* pipeline_check_core.h - whether a pipeline fits the topics and the other
 * pipelines. `config check`, `plan` and the command share these rules.
 * Pure; any thread. */
#ifndef METADATA_PIPELINE_CHECK_CORE_H
#define METADATA_PIPELINE_CHECK_CORE_H

#include "metadata/model/topics_core.h"

/* The facts about a topic that the rules need. Zero: nothing is known, which
 * passes all rules. */
struct pipeline_topic {
    bool exists;
    bool is_missing;
    struct str view_of; /* null: it is not a view */
    int32_t partitions;
    bool has_plugins;
    bool has_dead_letters;
    /* By its own configs alone. Defaults can change, and they differ between
     * brokers until these have agreed. */
    int64_t cleanup_policy; /* 0: it has none */
    bool is_durable;
    bool takes_large_batches;
};

/* The stored topics and pipelines, or those after a config is applied. */
struct pipeline_graph {
    const struct topics *topics; /* NULL: the cluster is unknown */
    const struct pipeline *const *pipelines;
    int32_t count;
    /* Adds the config's changes to the stored facts; may be NULL. */
    void (*amend)(const struct pipeline_graph *graph, struct str name,
                  struct pipeline_topic *topic);
    const void *arg;
};

/* The stored graph. It borrows from topics. */
struct pipeline_graph pipeline_graph_of(const struct topics *topics);

struct pipeline_topic pipeline_topic_of(const struct pipeline_graph *graph,
                                        struct str name);
/* Changes one of its own configs. value: null removes it. */
void pipeline_topic_set(struct pipeline_topic *topic, struct str config,
                        struct str value);
/* Whether a changed topic still fits as a lookup or a state, and its dead
 * letters close no cycle. Errors: ERR_POLICY_VIOLATION, ERR_INVALID_CONFIG. */
MUST_USE enum err pipeline_check_topic(const struct pipeline_graph *graph,
                                       struct str name,
                                       const struct pipeline_topic *topic,
                                       struct why *why);

/* The pipeline takes the place of the graph's pipeline with the same name.
 * Errors: ERR_INVALID_CONFIG. */
MUST_USE enum err pipeline_check(const struct pipeline_graph *graph,
                                 const struct pipeline *pipeline,
                                 struct why *why);
/* Whether the topic or view can be deleted. Errors: ERR_POLICY_VIOLATION. */
MUST_USE enum err pipeline_check_deletion(const struct pipeline_graph *graph,
                                          struct str topic, struct why *why);

#endif

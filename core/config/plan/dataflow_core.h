/* dataflow_core.h - the lineage of a whole cluster, with its masks.
 *
 * The graph has the views, the pipelines, the topics that these use, and the
 * topics with plugins. It borrows nothing, so it may outlive the state and move
 * to another thread. Pure. */
#ifndef PLAN_DATAFLOW_CORE_H
#define PLAN_DATAFLOW_CORE_H

#include "config/plan/plan.h"
#include "metadata/model/lineage_core.h"
#include "plugin/host/hiding_core.h"

struct dataflow_edge {
    enum lineage_role role;
    struct dataflow_node *to;
    bool is_open; /* the pipeline lists this output in `open` */
};

struct dataflow_node {
    enum resource resource;
    struct str name;
    bool is_stored;          /* a topic that exists, and that the plan keeps */
    struct hidings masks;    /* of its live serializers */
    bool serializers_divert; /* records to the topic's dead letters */
    bool partitioner_diverts;
    bool has_processor;
    bool nests_sources; /* in its first target, as `join` does */
    bool filters;       /* a view with `where`, or with plugins besides masks */
    struct str select;  /* of a view, as a JSON array; empty: it has none */
    struct dataflow_node *source; /* of a view */
    /* Of TOPIC.dlq: TOPIC, whose masks apply to it too. */
    const struct dataflow_node *letters_of;
    struct dataflow_edge *edges; /* to the nodes that get its records */
    size_t edges_count;
    /* Of a pipeline: its sources in their order, and then its lookups. */
    const struct dataflow_node **inputs;
    size_t inputs_count;
    size_t sources_count;
    const struct dataflow_node **writers; /* the pipelines with this output */
    size_t writers_count;
    const struct pipeline *pipeline; /* private from here on */
    struct lineage lineage;
};

struct dataflow {
    struct dataflow_node **nodes; /* in the same order in each run */
    size_t count;
    struct map by_name; /* private from here on */
    struct arena arena;
};

/* The graph after those of the items that an apply would carry out. */
struct dataflow dataflow_of(const struct state *state,
                            const struct plan_item *items, size_t count);
void dataflow_fini(struct dataflow *flow);

/* NULL: the graph has no such node. */
const struct dataflow_node *dataflow_find(const struct dataflow *flow,
                                          struct str name);

/* Adds to a set of names each topic and view that gets records from the named
 * resource, directly or not, and also that topic or view itself. */
void dataflow_add_downstream(const struct dataflow *flow, struct str name,
                             struct map *names);

#endif

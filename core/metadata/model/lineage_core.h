/* lineage_core.h - where records flow between topics, views and pipelines.
 *
 *   topic --> its dead letters
 *   source --> view
 *   sources, lookups --> pipeline --> targets, its dead letters, its state
 *
 * The search for cycles, the guards of an apply and the warnings about masks
 * follow these links, so a new way to pass records on must be added here.
 * Pure; any thread. */
#ifndef METADATA_LINEAGE_CORE_H
#define METADATA_LINEAGE_CORE_H

#include "metadata/model/pipeline_core.h"
#include "metadata/model/resource.h"

/* A resource as it is stored, or as a step would leave it. */
struct lineage_node {
    enum resource resource;
    bool has_dead_letters; /* of a topic */
    struct str name;
    struct str source;               /* of a view */
    const struct pipeline *pipeline; /* NULL: it is deleted, or not known */
};

enum lineage_role {
    LINEAGE_SOURCE,
    LINEAGE_LOOKUP,
    LINEAGE_TARGET,
    LINEAGE_DEAD_LETTERS,
    LINEAGE_STATE,
};

struct lineage_link {
    enum lineage_role role;
    struct str topic; /* as a pipeline's source, it may be a view */
};

struct lineage {
    struct lineage_link *links;
    size_t count;
};

/* Whether the node reads the link's topic. Otherwise it writes to it. */
static inline bool lineage_is_input(const struct lineage_link *link)
{
    return link->role == LINEAGE_SOURCE || link->role == LINEAGE_LOOKUP;
}

static inline struct lineage_node
lineage_pipeline(const struct pipeline *pipeline)
{
    return (struct lineage_node){.resource = RESOURCE_PIPELINE,
                                 .name = pipeline->name,
                                 .pipeline = pipeline};
}

/* The topics that the node reads and writes, in the order of their roles. The
 * list is in the arena, and borrows names from the node. */
struct lineage lineage_of(struct lineage_node node, struct arena *arena);

#endif

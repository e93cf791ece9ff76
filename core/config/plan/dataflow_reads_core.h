/* dataflow_reads_core.h - the fields that a plugin reads masked, and the masked
 * fields that a pipeline reads unmasked. It needs no records. Pure. */
#ifndef PLAN_DATAFLOW_READS_CORE_H
#define PLAN_DATAFLOW_READS_CORE_H

#include "config/plan/dataflow_core.h"
#include "security/acl/authorizer_core.h"

/* A processor or a partitioner. */
struct dataflow_reads {
    struct str name;                      /* of its pipeline or topic */
    const struct settings_plugin *plugin; /* for the roles of its options */
    struct str options;
    /* Returns the user of a pipeline, with its roles. */
    struct hiding_reader (*reader_of)(void *arg, struct str pipeline,
                                      struct arena *arena);
    void *arg;
};

/* Describes a field that the plugin reads but gets masked, with the remedy;
 * null: there is none. In the arena. */
struct str dataflow_find_masked_read(const struct dataflow *flow,
                                     const struct dataflow_reads *reads,
                                     struct arena *arena);

/* A masked field that a pipeline gets unmasked. */
struct dataflow_secret {
    const struct dataflow_node *pipeline;
    const struct dataflow_node *guard; /* that has the mask */
    const struct hiding *mask;
    /* The source that has the field; -1: a lookup, or another pipeline. */
    int32_t source;
};

struct dataflow_secrets {
    struct dataflow_secret *items;
    size_t count;
};

/* The secrets of a pipeline. All four functions use the arena. */
struct dataflow_secrets
dataflow_list_secrets(const struct dataflow_node *pipeline,
                      const struct auth *auth, struct arena *arena);
/* Those that pipelines may write to a topic or view which has no mask, and is
 * not declared open. */
struct dataflow_secrets
dataflow_list_unmasked(const struct dataflow_node *place,
                       const struct auth *auth, struct arena *arena);
/* Whether the processor makes the secret the key in its first target. */
bool dataflow_makes_key(const struct dataflow_secret *secret,
                        const struct settings_plugin *processor,
                        struct arena *arena);
/* `the masked "card" of orders` */
const char *dataflow_name_secret(const struct dataflow_secret *secret,
                                 struct arena *arena);

/* The user of a pipeline with its stored roles, in the arena. */
struct hiding_reader dataflow_pipeline_reader(const struct auth *auth,
                                              struct str pipeline,
                                              struct arena *arena);

#endif

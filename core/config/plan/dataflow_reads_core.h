/* dataflow_reads_core.h - the fields that a plugin's manifest says it reads,
 * and the masks on their way to it. It needs no records. Pure. */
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

/* Notes the fields that a pipeline's processor makes keys, so that a trace
 * follows them there. It uses the name, the plugin and the options. */
void dataflow_note_keys(struct dataflow *flow,
                        const struct dataflow_reads *reads);

/* The user of a pipeline with its stored roles, in the arena. */
struct hiding_reader dataflow_pipeline_reader(const struct auth *auth,
                                              struct str pipeline,
                                              struct arena *arena);

#endif

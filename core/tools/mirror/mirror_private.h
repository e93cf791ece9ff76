/* mirror_private.h - the parts that the threads of a mirror's worker share.
 *
 * Any thread may call these functions. */
#ifndef MIRROR_MIRROR_PRIVATE_H
#define MIRROR_MIRROR_PRIVATE_H

#include "base/jsontree.h"
#include "base/jsonwrite.h"
#include "base/map.h"
#include "base/trace.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/mirror_facts_core.h"
#include "server/workers/mirror_fault.h"
#include "tools/client/client.h"

/* Begins the reason of each stop that the round checks again. */
#define MIRROR_REPLACED "the source was truncated or replaced"
#define MIRROR_ANEW     "the source has created the topic anew"

/* The setting; it never changes in a worker. */
struct mirror {
    struct str name;
    struct str client_id;
    const char *servers;
    struct credentials credentials;
    const struct jsontree *setting; /* for mirror_chooses() */
    const struct jsontree *topics;  /* two arrays of patterns */
    const struct jsontree *groups;
};

/* A topic of this cluster that the mirror copies or has copied. */
struct mirror_topic {
    struct str name;
    struct uuid id;
    struct mirror_config config;
    int32_t partitions_count;
    const bool *leads; /* whether this broker leads each partition */
    struct command_note_copies_partition *facts; /* of each partition */
    int64_t tombstone_ms; /* delete.retention.ms; -1: it is not compacted */
};

/* The answer of the verb mirror.topics. Zero is valid. */
struct mirror_listing {
    struct arena arena;
    int64_t index;        /* of the metadata; changes whenever the topics do */
    bool is_controller;   /* this broker is */
    int64_t asked_round;  /* rises when `mirror promote` asks for a round */
    int64_t resume_round; /* the last one that `mirror resume` has asked for */
    bool stores_facts; /* the feature level allows facts, queues and schemas */
    struct mirror_topic *topics;
    size_t topics_count;
    struct map by_name;
    struct map awaited; /* a set: see mirror_waits_list() */
};

/* New clients, each for one thread. */
struct client *mirror_open_source(const struct mirror *mirror);
struct client *mirror_open_local(void);

/* Brings the listing up to date; that is cheap if nothing has changed.
 * Errors: those of ask(); the listing then stays as it was. */
MUST_USE enum err mirror_list(struct mirror_listing *listing, struct why *why);
/* The id of the cluster that the copy is from, if that is not `cluster_id`.
 * Otherwise null. */
struct str mirror_other_cluster(const struct mirror_topic *topic,
                                struct str cluster_id);
/* Why such a copy waits, with the remedy. */
enum err mirror_refuse_cluster(const struct mirror *mirror, struct str stored,
                               struct str cluster_id, struct why *why);
/* Stores that the topic with this id is no longer copied; without a reason,
 * that it is copied again. Errors: as ask(). */
MUST_USE enum err mirror_set_stop(struct str topic, struct uuid id,
                                  const char *reason, struct why *why);
/* Stores facts or schemas, and waits until this broker has applied them.
 * Errors: as ask(), and the refusals of the command. */
MUST_USE enum err mirror_store_command(const struct command *command,
                                       struct why *why);

/* Copies the schemas that this cluster lacks, unless it has that revision of
 * the source's registry already. revision: INT64_MAX always asks the source.
 * source: NULL if it cannot be reached; then new ids only skip ahead.
 * Errors: any that a retry may mend. The others become warnings. */
MUST_USE enum err schema_copy_run(const struct mirror *mirror,
                                  struct connection *source,
                                  struct str cluster_id, int64_t revision,
                                  struct why *why);
/* The warnings of its last run, in the arena. */
const struct mirror_fault *schema_copy_warnings(struct arena *arena);

/* Prints a row for the broker; its first member is its kind. */
void mirror_print(struct str row);
/* Adds a line to the broker's log. */
PRINTF_LIKE(2, 3)
void mirror_log(enum trace_level level, const char *format, ...);

void mirror_start_thread(void *(*run)(void *arg), void *arg);
/* A thread that works only on the controller. arg: the mirror. */
void *round_main(void *arg);

#endif

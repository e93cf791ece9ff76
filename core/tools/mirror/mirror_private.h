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
#include "server/workers/mirror_fault.h"
#include "tools/client/client.h"

/* The setting; it never changes in a worker. */
struct mirror {
    struct str name;
    struct str client_id;
    const char *servers;
    struct credentials credentials;
    const struct jsontree *topics; /* three arrays of patterns */
    const struct jsontree *except;
    const struct jsontree *groups;
};

/* A topic of this cluster that the mirror copies or has copied. */
struct mirror_topic {
    struct str name;
    struct uuid id;
    struct mirror_config config;
    int32_t partitions_count;
    const bool *leads; /* whether this broker leads each partition */
};

/* The answer of the verb mirror.topics. Zero is valid. */
struct mirror_listing {
    struct arena arena;
    int64_t index;       /* of the metadata; changes whenever the topics do */
    bool is_controller;  /* this broker is */
    int64_t asked_round; /* rises when `mirror promote` asks for a round */
    struct mirror_topic *topics;
    size_t topics_count;
    struct map by_name;
};

/* New clients, each for one thread. */
struct client *mirror_open_source(const struct mirror *mirror);
struct client *mirror_open_local(void);

/* Whether a pattern of the array is this name, or its start and a "*". */
bool mirror_matches(const struct jsontree *patterns, struct str name);
/* Whether `topics` has this name and `except` has not. */
bool mirror_chooses(const struct mirror *mirror, struct str topic);

/* Brings the listing up to date; that is cheap if nothing has changed.
 * Errors: those of ask(); the listing then stays as it was. */
MUST_USE enum err mirror_list(struct mirror_listing *listing, struct why *why);
/* Stores that the topic with this id is no longer copied. Errors: as ask(). */
MUST_USE enum err mirror_stop(struct str topic, struct uuid id,
                              const char *reason, struct why *why);

/* Prints a row for the broker; its first member is its kind. */
void mirror_print(struct str row);
/* Adds a line to the broker's log. */
PRINTF_LIKE(2, 3)
void mirror_log(enum trace_level level, const char *format, ...);

void mirror_start_thread(void *(*run)(void *arg), void *arg);
/* A thread that works only on the controller. arg: the mirror. */
void *round_main(void *arg);

#endif

/* internal_topics.h - the topics that a topic with plugins needs beside it:
 * __lanes.NAME and NAME.dlq. Both get its partitions, on the same brokers.
 * A pipeline needs NAME.state and NAME.dlq, with one partition each, on the
 * brokers of its source's first partition. Control loop. */
#ifndef ATTACH_INTERNAL_TOPICS_H
#define ATTACH_INTERNAL_TOPICS_H

#include "cluster/controller/controller_task.h"

struct internal_topics {
    const struct topic *topic;       /* of a pipeline: its source */
    const struct pipeline *pipeline; /* NULL: they belong to the topic */
    /* Topics that get tidemark.committed.only=true. */
    const struct str *committed;
    int32_t committed_count;
    bool has_lanes;
    bool has_dead_letters;
    int64_t retention_ms;  /* of the dead letters; 0: not set */
    bool alters_retention; /* also if their topic exists */
    bool outgrew_letters;  /* they were kept long enough until a last change */
    struct uuid new_id;    /* for a topic that is created */
    int64_t at_ms;
    struct author by;
};

/* The internal topics that the topic's current plugins need. */
struct internal_topics internal_topics_of(const struct topic *topic);
/* The same for a pipeline, whose source must exist. */
struct internal_topics
internal_topics_of_pipeline(const struct pipeline *pipeline,
                            const struct state *state);
/* The name and configs with which the broker creates NAME.state or NAME.dlq. */
struct command_create_topic
internal_topics_describe(const struct internal_topics *wanted, bool is_state,
                         struct arena *arena);
/* For prepare() of a change: makes the next command that is needed, or sets
 * check_only. Errors: those of topics_check() and controller_promise(). */
MUST_USE enum err internal_topics_prepare(const struct internal_topics *wanted,
                                          struct controller_change *change,
                                          const struct state *state,
                                          struct why *why);

/* Opens the task that completes internal topics on the controller: after a
 * client has created or grown a topic or deleted its dead letters, and after a
 * crash between two commands. It also keeps NAME.dlq for queues, and raises its
 * retention as letters_core.h says. It never lowers that. */
struct controller_task *internal_topics_open(struct controller *controller);
void internal_topics_close(struct controller_task *task);

#endif

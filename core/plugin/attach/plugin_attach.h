/* plugin_attach.h - makes plugins work for a topic, or for groups.
 *
 * Changes the metadata in this order, each only where it is needed:
 *   1. each plugin's source, unless some generation of it has the same text;
 *   2. the lanes and the dead letters of the topic (internal_topics.h);
 *   3. the partitioner or the lineup, unless it is the same already. A view is
 *      created or changed together with its lineup.
 * A crash between them leaves nothing that works differently, and the next call
 * goes on from there. So a call that changes nothing writes nothing. */
#ifndef ATTACH_PLUGIN_ATTACH_H
#define ATTACH_PLUGIN_ATTACH_H

#include "cluster/controller/controller.h"
#include "cluster/controller/plugin_attach_core.h"
#include "cluster/controller/view_set_core.h"
#include "metadata/model/attachment_spec_core.h"

/* The wanted partitioner of a topic, or its shadow. */
struct plugin_attach_spec {
    struct str topic;
    struct attachment_spec wanted;
};

/* The wanted serializers or assignors; see struct lineup. */
struct plugin_attach_lineup {
    struct str topic;
    const struct attachment_spec *items;
    int32_t count;
    bool has_dead_letters;
    int64_t dead_letter_retention_ms;
    struct author by;
    /* Not NULL: `topic` names a view, which gets this definition. */
    const struct view_wanted *view;
    /* Not null: `topic` names a pipeline, which gets this definition. */
    struct str pipeline;
    /* Its topics that first get tidemark.committed.only=true. */
    const struct str *committed;
    int32_t committed_count;
};

/* Caller's memory, in use until done, like all that it points to. */
struct plugin_attach {
    struct controller *controller;
    const struct plugin_attach_spec *spec; /* a partitioner, or NULL and ... */
    const struct plugin_attach_lineup *lineup;
    /* The topic keeps its plugins, and only gets their internal topics. */
    bool keeps_lineup;
    bool only_prepares; /* of a partitioner: the caller makes the last change */
    int64_t switch_of;  /* as in the command of that last change */
    /* As in struct controller_change, before each of the changes. */
    enum err (*expect)(void *arg, const struct state *state, struct why *why);
    void *expect_arg;
    void (*done)(struct plugin_attach *attach); /* on the asking loop */
    /* Out. */
    enum err err;
    struct why why;
    bool changed; /* the attachment is another one than before */
    bool differs; /* with only_prepares: that last change is needed */

    struct controller_change change; /* private from here on */
    int64_t at_ms;
    bool is_last; /* of its changes */
    int tries;
    int32_t item; /* whose source is stored next */
    struct env *env;
    struct uuid topic_id; /* for a companion, or a new view */
};

/* Any loop. env: of that loop.
 * Errors (in attach->err): ERR_UNKNOWN_TOPIC_OR_PARTITION; ERR_INVALID_CONFIG
 *     (this topic cannot have this plugin; why says what to do instead);
 *     ERR_POLICY_VIOLATION (its lanes are more partitions than limits allow);
 *     those of view_set_check(), state_check_pipeline(), expect() and
 * controller_change(). */
void plugin_attach_start(struct plugin_attach *attach, struct env *env);

#endif

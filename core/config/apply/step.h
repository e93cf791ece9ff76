/* step.h - one change of a plan, and the state that the plan saw. */
#ifndef PLAN_STEP_H
#define PLAN_STEP_H

#include "plugin/attach/plugin_attach.h"
#include "cluster/controller/topic_alter.h"
#include "cluster/controller/topic_grow.h"
#include "metadata/model/resource.h"

enum step_kind {
    STEP_CREATE,
    STEP_CONFIGS,
    STEP_PARTITIONS,
    STEP_COPIES,
    STEP_ATTACH,
    STEP_LINEUP,
    STEP_DELETE,
};

struct step {
    enum step_kind kind;
    /* A STEP_LINEUP sets a whole view, and sets or deletes a whole pipeline.
     * Only steps_order_init() finds out that a deletion is about a view. */
    enum resource resource;
    struct str topic;   /* the name of the resource */
    struct str view_of; /* the source of a view; else null */
    /* Of a pipeline that is created or changed: its topics. Else NULL. */
    const struct pipeline *pipeline;
    struct author by;
    /* A step before this one that gives the topic its plugin; NULL: none does.
     * steps_order_init() sets it. */
    const struct step *attached;
    /* Likewise, the STEP_CREATE that takes over this step's partitioner. */
    const struct step *creator;
    /* Likewise, in a topic's STEP_PARTITIONS and in the STEP_ATTACH of its
     * partitioner: the other one. The earlier step makes both changes. */
    struct step *partner;
    int64_t switch_of; /* the change of a barrier that it has begun; 0: none */
    /* How the cluster was. */
    struct uuid topic_id; /* zero: the topic was not there yet */
    union {
        /* The values of the same configs before; null: was not set. */
        const struct str *configs;
        int32_t partitions;
        int32_t copies; /* of some partition */
        struct {
            struct str name; /* null: the topic had none */
            int32_t generation;
        } plugin;
        uint64_t lineup; /* its index */
    } from;
    /* What is asked for. */
    union {
        struct topic_create_spec create;
        struct topic_alter_spec alter;
        struct topic_grow_spec grow;
        int32_t copies;
        struct plugin_attach_spec attach;
        struct plugin_attach_lineup lineup;
    } to;
    /* For steps_preflight(), where later runs make the rest of a topic. */
    int32_t declared_partitions; /* 0 or less: the default */
    /* The outcome. */
    bool is_over;
    bool is_left_out; /* an earlier step of its topic failed */
    bool is_outdated; /* the topic has changed since the plan */
    bool has_changed; /* the plugins are other ones than before */
    bool is_joined;   /* one command has made its change and its partner's */
    enum err err;
    struct str error; /* null: it succeeded */
};

static inline bool step_sets_view(const struct step *step)
{
    return step->kind == STEP_LINEUP && step->resource == RESOURCE_VIEW;
}

/* Whether the step sets a view or a pipeline. */
static inline bool step_has_definition(const struct step *step)
{
    return step_sets_view(step) || step->resource == RESOURCE_PIPELINE;
}

/* Makes a STEP_LINEUP set a view. Copies the texts. */
static inline void step_add_view(struct step *step, struct str from,
                                 struct str definition, struct arena *arena)
{
    struct view_wanted *view = ARENA_NEW(arena, struct view_wanted);

    *view = (struct view_wanted){.from = arena_str(arena, from),
                                 .definition = arena_str(arena, definition),
                                 .source = "config.lua"};
    step->resource = RESOURCE_VIEW;
    step->view_of = view->from;
    step->to.lineup.view = view;
}

/* Whether the step attaches or detaches a shadow_partitioner. */
static inline bool step_is_shadow(const struct step *step)
{
    return step->kind == STEP_ATTACH &&
           step->to.attach.wanted.stage == ATTACHMENT_SHADOW_PARTITIONER;
}

/* Whether the step attaches or detaches a partitioner. */
static inline bool step_is_partitioner(const struct step *step)
{
    return step->kind == STEP_ATTACH && !step_is_shadow(step);
}

static inline bool step_has_plugins(const struct step *step)
{
    return step->kind == STEP_ATTACH || step->kind == STEP_LINEUP;
}

/* The plugins that the step asks for; gives how many. */
static inline int32_t step_plugins(const struct step *step,
                                   const struct attachment_spec **out)
{
    if (step->kind == STEP_LINEUP) {
        *out = step->to.lineup.items;
        return step->to.lineup.count;
    }
    *out = &step->to.attach.wanted;
    return step->kind == STEP_ATTACH;
}

#endif

/* resource.h - the kinds of things that a plan changes step by step.
 *
 * Subjects and security have plans of their own. Switch over this enum without
 * a default, so that the compiler finds each place that a new kind needs. */
#ifndef METADATA_RESOURCE_H
#define METADATA_RESOURCE_H

#include <stdbool.h>

enum resource {
    RESOURCE_TOPIC,
    RESOURCE_VIEW,
    RESOURCE_PIPELINE,
    RESOURCE_GROUPS,   /* the assignors, queues and configs of all groups */
    RESOURCE_DEFAULTS, /* of the cluster */
};

/* The word for it in messages. */
static inline const char *resource_noun(enum resource resource)
{
    switch (resource) {
    case RESOURCE_TOPIC:
        break;
    case RESOURCE_VIEW:
        return "view";
    case RESOURCE_PIPELINE:
        return "pipeline";
    case RESOURCE_GROUPS:
        return "groups";
    case RESOURCE_DEFAULTS:
        return "defaults";
    }
    return "topic";
}

/* All named resources share one namespace. The others exist only once, and
 * their name is empty. */
static inline bool resource_has_name(enum resource resource)
{
    switch (resource) {
    case RESOURCE_TOPIC:
    case RESOURCE_VIEW:
    case RESOURCE_PIPELINE:
        return true;
    case RESOURCE_GROUPS:
    case RESOURCE_DEFAULTS:
        break;
    }
    return false;
}

#endif

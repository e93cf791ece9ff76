/* round_private.h - one comparison of the source with this cluster. */
#ifndef MIRROR_ROUND_PRIVATE_H
#define MIRROR_ROUND_PRIVATE_H

#include "tools/mirror/mirror_private.h"

/* A chosen topic of the source, a topic of the listing, or a name in `topics`
 * without a "*". Partitions are in the order of their numbers. */
struct round_topic {
    struct str name;
    const struct mirror_topic *copy; /* NULL: the listing lacks it */
    /* NULL: the source lacks or denies it, or has created it anew. */
    const struct metadata_response_topic *source;
    const struct metadata_response_topic *local; /* NULL without a copy */
    struct str problem; /* why it is not copied now, with a remedy; or null */
};

struct round {
    const struct mirror *mirror;
    struct client *source;
    struct client *local;
    struct mirror_listing listing;
    /* Of the current round: */
    struct arena arena;
    bool copies_configs; /* of all topics; new topics always get theirs */
    struct round_topic *topics;
    size_t topics_count;
    struct map by_name;
};

/* Creates and adopts topics, adds partitions and copies configs. Then it
 * updates the listing, and fills topics and by_name.
 * Errors: any that concerns the whole source or this whole cluster. */
MUST_USE enum err round_follow_topics(struct round *round, struct why *why);

#endif

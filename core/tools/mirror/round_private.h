/* round_private.h - one comparison of the source with this cluster. */
#ifndef MIRROR_ROUND_PRIVATE_H
#define MIRROR_ROUND_PRIVATE_H

#include "tools/mirror/mirror_private.h"
#include "wire/list_groups.h"

/* A commit has one group and waits for a sync, so several are sent at once. */
enum { ROUND_COMMITTERS = 32 };

/* Our high watermark, and three offsets of the source. */
enum round_place {
    ROUND_OURS,
    ROUND_END,
    ROUND_STABLE,
    ROUND_FIRST,
    ROUND_PLACES
};

/* A chosen topic of the source, a topic of the listing, or a name in `topics`
 * without a "*". Partitions are in the order of their numbers. */
struct round_topic {
    struct str name;
    const struct mirror_topic *copy; /* NULL: the listing lacks it */
    /* NULL: the source lacks or denies it, or has created it anew. */
    const struct metadata_response_topic *source;
    const struct metadata_response_topic *local; /* NULL without a copy */
    const struct mirror_fault *problem; /* why it is not copied now; or NULL */
    const struct mirror_fault *warnings;
    int64_t *at[ROUND_PLACES]; /* by partition, if it was asked; -1: unknown */
    int64_t lag;               /* -1: unknown */
    bool is_ignored; /* the source's is a view, or a copy of our topic */
};

/* A chosen view of the source. Only the offsets of its groups are copied. */
struct round_view {
    struct str from;
    struct uuid id; /* of our view with this name and `from`; zero: none */
};

struct round {
    const struct mirror *mirror;
    struct client *source;
    struct client *local;
    struct mirror_listing listing;
    struct client *committers[ROUND_COMMITTERS]; /* only to this broker */
    struct map watched; /* by topic id; see round_ends.c */
    int64_t number;     /* counts the rounds */
    struct map failed;  /* topics whose configs each round tries again */
    struct map skipped; /* "TOPIC CONFIG" of the refused values in the log */
    bool lacks_configs; /* the source does not offer DescribeConfigs */
    /* Of the current round: */
    struct arena arena;
    struct metadata_response metadata; /* the source's */
    bool is_check;                     /* `mirror promote` has asked for it */
    struct json groups;                /* the rows of a check */
    const struct mirror_fault *groups_problem; /* may concern any topic */
    bool copies_configs; /* of all topics; new topics always get theirs */
    struct round_topic *topics;
    size_t topics_count;
    struct map by_name;
    struct map views; /* struct round_view, by name */
};

/* Gives the topic a copy of the warning, unless it has one like it. */
#define ROUND_WARN(round, topic, ...)                                          \
    mirror_warnings_add(&(round)->arena, &(topic)->warnings,                   \
                        &(struct mirror_fault){.partition = -1, __VA_ARGS__})

/* Creates and adopts topics, adds partitions and copies configs. Then it
 * updates the listing, and fills topics and by_name.
 * Errors: any that concerns the whole source or this whole cluster. */
MUST_USE enum err round_follow_topics(struct round *round, struct why *why);
/* Makes these changes. A pass that is not the first only ends adoptions. */
MUST_USE enum err round_change_topics(struct round *round, bool is_first,
                                      bool *has_changed, struct why *why);

#define ROUND_TAKEN                                                            \
    "add it to the mirror's `except`, or delete it here if you do not need "   \
    "its records"

/* Fills `at` of each topic that both sides have. */
void round_find_ends(struct round *round);
/* Finds the topic's lag and its final problem, and adds its row. */
void round_report_topic(struct round *round, struct round_topic *topic,
                        struct json *rows);

/* The groups of each broker of the source, in the order of `metadata`. */
struct list_groups_response *round_list_groups(struct round *round);
/* Copies the offsets of one broker's groups. It needs the ends. */
void round_copy_groups(struct round *round, int32_t node,
                       const struct list_groups_response *listed);

#endif

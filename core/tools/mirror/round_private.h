/* round_private.h - one comparison of the source with this cluster. */
#ifndef MIRROR_ROUND_PRIVATE_H
#define MIRROR_ROUND_PRIVATE_H

#include "tools/mirror/mirror_private.h"
#include "wire/describe_configs.h"
#include "wire/list_groups.h"

/* A commit has one group and waits for a sync, so several are sent at once. */
enum { ROUND_COMMITTERS = 32 };

/* Our high watermark, three offsets of the source, and our log start. */
enum round_place {
    ROUND_OURS,
    ROUND_END,
    ROUND_STABLE,
    ROUND_FIRST,
    ROUND_OUR_FIRST, /* only if the source is a Tidemark */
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
    struct map watched;  /* by topic id; see round_ends.c */
    int64_t number;      /* counts the rounds */
    struct map failed;   /* topics whose configs each round tries again */
    struct map skipped;  /* "TOPIC CONFIG" of the refused values in the log */
    struct map compared; /* a set: see round_resume.c */
    int64_t compared_until_ms;
    size_t compared_next; /* in the listing */
    struct map masks;     /* by topic; see round_masks.c */
    bool lacks_configs;   /* the source does not offer DescribeConfigs */
    /* Of the current round: */
    struct arena arena;
    struct metadata_response metadata; /* the source's */
    struct metadata_response here;     /* this cluster's */
    bool is_check;                     /* `mirror promote` has asked for it */
    bool is_resume;                    /* `mirror resume` has */
    bool is_tidemark;                  /* the source is */
    bool has_ranges;          /* it sends the finished ranges of queues */
    struct json groups;       /* the rows of a check */
    struct json lacks;        /* likewise */
    struct json partitioners; /* likewise: the topics with another one here */
    struct json resumed;      /* likewise */
    const struct mirror_fault *warnings; /* for all topics */
    struct command_note_copies news;     /* stored at the end of the round */
    const struct mirror_fault *groups_problem; /* may concern any topic */
    bool copies_configs; /* of all topics; new topics always get theirs */
    struct round_topic *topics;
    size_t topics_count;
    struct map by_name;
    struct map active_here; /* a set: our groups with members, in a check */
    struct map views;       /* struct round_view, by name */
};

/* Adds a copy of the warning, unless the list has one like it. */
static inline void round_warn(struct round *round,
                              const struct mirror_fault **list,
                              struct mirror_fault warning)
{
    warning.partition = -1;
    mirror_warnings_add(&round->arena, list, &warning);
}

/* Sorts the partitions. False: there are none, or their numbers have gaps. */
bool round_sort_partitions(const struct metadata_response_topic *topic);
/* Compares the copies that may resume. It needs `metadata`.
 * Errors: ERR_INCONSISTENT_CLUSTER_ID, and those of mirror_list(). */
MUST_USE enum err round_check_history(struct round *round, struct why *why);
/* Creates and adopts topics, adds partitions and copies configs. Then it
 * updates the listing, and fills topics and by_name.
 * Errors: any that concerns the whole source or this whole cluster. */
MUST_USE enum err round_follow_topics(struct round *round, struct why *why);
/* Makes these changes. Later passes, from 1, only adopt and end adoptions. */
MUST_USE enum err round_change_topics(struct round *round, int pass,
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
/* Fills active_here. */
void round_list_own_groups(struct round *round);
/* Copies the offsets of one broker's groups. It needs the ends. */
void round_copy_groups(struct round *round, int32_t node,
                       const struct list_groups_response *listed);
/* The same for the progress of its share groups. */
void round_copy_queues(struct round *round, int32_t node,
                       const struct list_groups_response *listed);
/* The copy that a group reads under the name of this topic or view, and the id
 * of that name here. NULL: its offsets are not copied now. */
struct round_topic *round_find_read(struct round *round, struct str name,
                                    struct uuid *id);
/* Gives the error to the topic, or with NULL to all topics. */
void round_fail_group(struct round *round, struct round_topic *topic,
                      struct str group, const char *action, enum err err);

/* How a group stands in one topic. */
struct round_standing {
    struct str group;
    struct str read;   /* the topic or a view of it */
    struct str member; /* at the source; null: it has none */
    uint64_t hash;     /* of its offsets there */
    bool is_pending;
    bool is_behind;
    bool is_own;   /* it has committed here */
    bool is_split; /* and yet it is further at the source, or works there */
    /* The records between its offsets here and at the source. */
    int64_t skips;
    int64_t repeats;
    bool may_repeat; /* the source does not tell how many jobs are finished */
};

/* Counts one partition in which the group continues at `ours`, although it has
 * reached `theirs` at the source. */
void round_count_gap(struct round_standing *it, int64_t ours, int64_t theirs);

/* Adds its row to a check, and its warning to the topic. */
void round_note_standing(struct round *round, struct round_topic *topic,
                         const struct round_standing *standing);

/* Adds to a check that readers would lack something. topic: may be null. */
void round_note_lack(struct round *round, struct str topic, struct str text,
                     const char *remedy);
/* Compares the plugins of both sides. */
void round_compare_plugins(struct round *round, const struct round_topic *topic,
                           const struct describe_configs_response_result *there,
                           const struct describe_configs_response_result *here);
/* Compares views, users and ACLs. */
void round_find_lacks(struct round *round);
/* Warns of an empty topic here that the source may hide from the mirror. */
void round_warn_of_hidden_topics(struct round *round);

/* Compares the masks of both sides. */
void round_compare_masks(struct round *round, const struct round_topic *topic,
                         const struct describe_configs_response_result *there,
                         const struct describe_configs_response_result *here);
/* Whether the copy shows fields that the source hides, as of the last time. */
bool round_lacks_mask(const struct round *round,
                      const struct round_topic *topic);
/* Warns of that, or of a copy with masked values. */
void round_warn_of_masks(struct round *round, struct round_topic *topic);

#endif

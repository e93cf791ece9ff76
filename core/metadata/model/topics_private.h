/* topics_private.h - what the files of struct topics share. */
#ifndef META_TOPICS_PRIVATE_H
#define META_TOPICS_PRIVATE_H

#include "metadata/model/topics_core.h"

/* One change of one config, for config_history. */
struct topics_history {
    uint64_t index;
    int64_t at_ms;
    struct str topic;
    struct str name;
    struct str old_value; /* null: was not set */
    struct str new_value; /* null: is not set any more */
    struct str source;
    struct author by;
};

/* topics_incarnations_core.c */
/* 0: no topic of this name was created while NAME.dlq existed. */
int64_t topics_find_incarnation(const struct topics *topics, struct str name);
/* Sets the number in memory only; 0 removes it. */
void topics_put_incarnation(struct topics *topics, struct str name,
                            int64_t number);
/* Before NAME is created: raises its number if NAME.dlq exists. */
void topics_raise_incarnation(struct topics *topics, struct str name,
                              struct rows *rows);
/* Removes the number if neither NAME nor NAME.dlq exists. name: may be null. */
void topics_forget_incarnation(struct topics *topics, struct str name,
                               struct rows *rows);
void topics_free_incarnations(struct topics *topics);

/* topics_kept_core.c */
void topics_free_kept(struct topics *topics);

/* Whether a new topic or view may have this name, or this id. */
enum err topics_check_name(const struct topics *topics, struct str name,
                           struct why *why);
enum err topics_check_id(const struct topics *topics, struct str name,
                         struct uuid id, struct why *why);
/* Adds a topic that has passed both checks. Takes the reference. */
void topics_insert(struct topics *topics, struct topic *topic);
/* Writes the row of a new topic or view. */
void topics_put_row(const struct topics *topics, const struct topic *topic,
                    const struct author *by, struct rows *rows);
void topics_note(struct topics *topics, struct rows *rows,
                 const struct topics_history *h);
/* Adds the cells that a partition has in every schema to the current row. */
void topics_partition_cells(struct str topic, int32_t index,
                            const struct topic_partition *p, struct rows *rows);
/* Writes the rows of the partitions from first on. */
void topics_partition_rows(const struct topic *topic, int32_t first,
                           struct rows *rows);
/* Whether the replicas are consistent: none negative, none twice, the isr a
 * part of them, the leader in the isr. */
bool topics_replicas_fit(const struct topic_partition *partition);
/* Puts the topic in the place of the one with its name and id, and gives the
 * reference to that one. Takes the reference to after. */
struct topic *topics_replace(struct topics *topics, struct topic *after);

/* Each command has its own struct for these fields. */
#define TOPIC_PARTITION_OF(from)                                               \
    ((struct topic_partition){.leader = (from)->leader,                        \
                              .leader_epoch = (from)->leader_epoch,            \
                              .min_insync = 1,                                 \
                              .replicas = (from)->replicas,                    \
                              .replicas_count = (from)->replicas_count,        \
                              .isr = (from)->isr,                              \
                              .isr_count = (from)->isr_count})

#endif

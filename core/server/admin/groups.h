/* groups.h - what the files of group.* verbs share. */
#ifndef ADMIN_GROUPS_H
#define ADMIN_GROUPS_H

#include "coordinator/group/correct.h"
#include "server/admin/admin.h"

/* What group.offsets tells of a partition; -1: none, or not known. */
struct group_listed {
    struct str topic;
    int32_t partition;
    size_t place; /* in the order in which they were found */
    int64_t committed;
    int64_t queue_next; /* the first offset that its queue has not opened */
    int64_t first;
    int64_t end;
    int64_t stable;  /* the last stable offset */
    int64_t barrier; /* where keep_order last switched; 0: it never has */
    int64_t found;   /* the first record at or after the time */
    int64_t before;  /* the last change of the group's offsets */
    struct log *log; /* pinned; NULL: nothing is searched in it */
    enum err err;
};

/* A request that lists offsets. */
struct group_listing {
    struct admin_call *call;
    struct str group_id;
    const struct jsontree *time; /* NULL: not asked for */
    bool undo;
    struct group_listed *items;
    size_t count;
    size_t written;
    size_t lost; /* offsets of topics that are deleted */
    struct controller_barrier barrier;
    struct work work;
    size_t searches_count; /* that wait for the store */
};

/* Finds the partitions that the request asks for, and their numbers as of this
 * turn, sorted by topic and partition. False: the call has failed. */
MUST_USE bool group_listing_fill(struct group_listing *o);
/* The partition's log is not searched any more. */
void group_listed_unpin(struct group_listed *item);

/* group.offsets */
void admin_group_offsets(struct admin_call *call);
/* group.unused and group.delete_unused */
void admin_group_unused(struct admin_call *call);
void admin_group_delete_unused(struct admin_call *call);
/* The offsets of a topic, as a deletion names them; in the arena. */
struct command_correct_groups_topic
group_name_offsets(const struct offsets_topic *offsets, struct arena *arena);
/* Gives a correction its kind and its author, and starts it. */
void group_start_correction(struct admin_call *call, struct correct *correct,
                            enum correction_kind kind,
                            void (*done)(struct coordinator_ask *ask));
/* Whether the caller may see a group's offsets in this topic. */
bool group_may_list(const struct admin_call *call, const struct topic *topic);

#endif

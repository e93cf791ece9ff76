/* group_change.h - other offsets for groups: shown, agreed on, and applied by
 * a broker (server/admin/groups.c), all of them or none.
 *
 * A verb asks for the offsets of its groups, chooses `wanted` for each, and
 * leaves the rest to group_change_run(). */
#ifndef CLI_GROUP_CHANGE_H
#define CLI_GROUP_CHANGE_H

#include "tools/cli/cli.h"

/* Offsets; -1: none, or not known. */
struct group_offset {
    struct str topic;
    int32_t partition;
    int64_t committed;
    int64_t queue_next; /* only of a queue with open records */
    int64_t first;
    int64_t end;
    int64_t stable;  /* where an open transaction begins; -1: none is open */
    int64_t barrier; /* where keep_order last switched; -1: it never has */
    int64_t found;  /* the first record from the time on; -1: none is so late */
    int64_t before; /* the last change of the group's offsets */
    int64_t wanted; /* for the verb to set */
    struct group_offset *next;
};

struct group_changed {
    struct str name;
    bool exists;
    struct str pipeline;    /* that uses it; null: none */
    bool has_state;         /* the pipeline's NAME.state exists */
    struct str refusal;     /* why it cannot change now; null: it can */
    struct str last_change; /* "reset", "undo", "delete"; null: none is known */
    int64_t changed_at_ms;
    int64_t lost; /* offsets that cannot come back, as their topic is deleted */
    /* The age of the last commit of a running consumer that is not a member;
     * -1: there is none. */
    int64_t lone_commit_ms;
    /* By topic and partition. What the verb takes out stays as it is. */
    struct group_offset *offsets;
    struct group_offset *last;
    struct group_changed *next;
};

enum group_change_kind {
    GROUP_CHANGE_RESET,
    GROUP_CHANGE_UNDO,
    GROUP_CHANGE_DELETE,
    GROUP_CHANGE_DELETE_OFFSETS, /* of some topics */
};

/* Set cli, kind and arena; the rest begins as zero. */
struct group_change {
    struct cli *cli; /* that has found its place */
    enum group_change_kind kind;
    struct arena *arena;
    struct group_changed *groups;
    struct group_changed *last;
};

static inline bool group_change_deletes(const struct group_change *change)
{
    return change->kind == GROUP_CHANGE_DELETE ||
           change->kind == GROUP_CHANGE_DELETE_OFFSETS;
}

struct group_question {
    struct str group;
    const struct str *topics; /* all their partitions; none: all committed */
    size_t topics_count;
    int64_t time_ms;   /* -1: nothing is searched */
    bool lists_unread; /* without topics: also its other rows of `lag` */
};

/* Sets the topics to those of --topic. */
void group_question_take_topics(struct group_question *question,
                                const struct args *args);
/* Adds a group with its offsets; for an undo, those of its last change. *out:
 * in the arena.
 * Errors: of ask(). */
MUST_USE enum err group_change_ask(struct group_change *change,
                                   const struct group_question *question,
                                   struct group_changed **out, struct why *why);
/* The nearest offset that the partition has, or its end.
 * Errors: ERR_LEADER_NOT_AVAILABLE (the partition is not open). */
MUST_USE enum err group_offset_choose(struct group_offset *offset,
                                      int64_t wanted, struct why *why);
/* Whether a wanted offset lies before the committed one. */
bool group_change_rewinds(const struct group_changed *group);
/* Shows the change, asks, and sends it. A failure goes to change->cli. */
void group_change_run(struct group_change *change);

#endif

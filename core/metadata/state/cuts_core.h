/* cuts_core.h - a position is valid only in the history that it came from.
 *
 * An election, a recovery or a restore can *cut* a partition: it continues with
 * a log that lacks records, and new records reuse their offsets. Each stored
 * position beyond the cut then goes back to it, also in views of the topic.
 * The offset keeps its old value as `cut_from` until its reader has followed.
 * Pure; belongs to the control loop. */
#ifndef META_CUTS_CORE_H
#define META_CUTS_CORE_H

#include "metadata/state/state_core.h"

struct state_step;

struct cut {
    struct uuid topic_id;
    int32_t partition;
    int64_t end;   /* of the log that continues */
    int64_t start; /* no position goes below it */
    /* All histories agree below it. The other fields count only above it. */
    int64_t fork;
    int32_t first_epoch; /* of the records that continue */
    int32_t last_epoch;
    int64_t lost_end; /* no lost history reaches beyond it */
};

enum cut_reader { CUT_GROUP, CUT_QUEUE, CUT_PIPELINE, CUT_PENDING };

/* A stored position beyond a cut. */
struct cut_position {
    struct offset_place place;
    enum cut_reader reader;
    struct str transaction; /* that has the pending offset */
    int64_t from;
    int64_t to;
    /* It has a leader epoch, with which clients find this cut (KIP-320). */
    bool is_noticed;
};

struct cut_positions {
    struct cut_position *items; /* sorted by group, topic and partition */
    size_t count;
    /* The offsets before a cut whose running members may have read beyond it,
     * and commit no leader epoch by which they would notice. */
    struct offset_place *unsure;
    size_t unsure_count;
};

/* The cut of a partition that has only one history. */
struct cut cuts_at(struct uuid topic_id, int32_t partition, int64_t end);
/* The cut of an election that has an End. before: the partition before it. */
struct cut cuts_of_election(const struct topic_partition *before,
                            const struct command_elect_leaders_partition *p);
/* "group", "queue", "pipeline" or "transaction" */
const char *cuts_reader_name(enum cut_reader reader);

/* Sorts the cuts, and walks all offsets once. All texts lie in the arena. */
struct cut_positions cuts_find(const struct state *state, struct cut *cuts,
                               size_t count, struct arena *arena);
/* Lowers the positions that cuts_find() has just given, and marks the members
 * that must join again. source: for offsets_history. */
void cuts_apply(struct state_step *step, struct cut_positions positions,
                struct str source, int64_t at_ms);

/* Whether a reader commits a position in the lost history. The step's result
 * then names its group. */
bool cuts_ignore(struct state_step *step, const struct offset_place *place,
                 const struct offset *commit);
/* Whether the group's members took their positions before a cut, and may not
 * notice it. They must join again. */
bool cuts_has_old_members(const struct state *state,
                          const struct stored_group *group);

#endif

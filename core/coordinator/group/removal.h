/* removal.h - groups, and offsets of a group, that somebody deletes.
 *
 * A group with members is not deleted, nor an offset of a topic that members
 * read. What was answered is gone from the disk.
 *
 * Source: KIP-229 (groups), KIP-496 (offsets). */
#ifndef COORD_REMOVAL_H
#define COORD_REMOVAL_H

#include "coordinator/group/committed.h"
#include "metadata/model/author_core.h"

struct removal_group {
    struct str group_id;
    enum err err; /* out; a group that comes with an error is skipped */
};

struct removal_groups {
    struct coordinator_ask ask; /* its group_id is not looked at */
    struct author by;
    struct removal_group *groups;
    int32_t groups_count;

    int32_t open; /* private: commands under way, and one while it begins */
};

/* Any loop. With a group go its offsets.
 * Errors, of a group: ERR_NON_EMPTY_GROUP, ERR_GROUP_ID_NOT_FOUND,
 *     ERR_NOT_COORDINATOR, ERR_COORDINATOR_NOT_AVAILABLE. */
void removal_groups(struct removal_groups *removal);

struct removal_offsets {
    struct coordinator_ask ask;
    struct author by;
    struct committed_topic *topics; /* by name; errors come in partitions */
    int32_t topics_count;
    bool is_share; /* deletes whole topics, by id; errors come in `denied` */

    struct controller_change change; /* private */
};

/* Any loop. An offset that was never committed counts as deleted.
 * Errors: ERR_GROUP_ID_NOT_FOUND, ERR_NON_EMPTY_GROUP (its members are not
 *         consumers: what they read is not known), ERR_NOT_COORDINATOR,
 *         ERR_COORDINATOR_NOT_AVAILABLE; of a partition:
 *         ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_GROUP_SUBSCRIBED_TO_TOPIC. */
void removal_offsets(struct removal_offsets *removal);

#endif

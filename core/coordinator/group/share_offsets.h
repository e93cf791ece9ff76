/* share_offsets.h - the start offsets and the lag of share groups. */
#ifndef COORD_SHARE_OFFSETS_H
#define COORD_SHARE_OFFSETS_H

#include "coordinator/group/coordinator.h"
#include "wire/describe_share_group_offsets.h"

struct share_offsets {
    struct coordinator_ask ask; /* its group_id is not looked at */
    /* Comes with the wanted groups and partitions. Those with an error are
     * skipped. A group with topics_count -1 gets all its queues. */
    struct describe_share_group_offsets_response response;
    bool has_finished; /* the caller is a mirror, which gets these ranges */
    bool is_worker;    /* only a mirror's worker sees MIRROR_OFFSET_EPOCH */

    int32_t open; /* private: surveys under way, and one while it begins */
};

/* Any loop. The lag stays unknown if a leader does not answer in time. */
void share_offsets_describe(struct share_offsets *offsets);

#endif

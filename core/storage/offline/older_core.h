/* older_core.h - whether a folder is older than an append of the write-ahead
 * log. An epoch is listed and synced before its appends go there. Pure. */
#ifndef OFFLINE_OLDER_CORE_H
#define OFFLINE_OLDER_CORE_H

#include "storage/files/epochs_core.h"

/* Whether the list agrees with an append of this epoch at this offset. */
bool older_list_has(const struct epochs *list, int64_t offset, int32_t epoch);

/* Leader epochs; -1: there is none. */
struct older_facts {
    int32_t appended;
    int32_t stored; /* of the segment's last good batch up to the append */
    int32_t listed; /* the last one of the list */
    bool has_same_checksum; /* of the list, in the point and in the append */
};

/* For a list that disagrees. False: only the list is damaged or lost. */
bool older_judge(struct older_facts facts);

#endif

/* older_core.c - see older_core.h. */
#include "storage/offline/older_core.h"

bool older_list_has(const struct epochs *list, int64_t offset, int32_t epoch)
{
    int64_t start = epochs_first_start(list);

    /* A raised log start takes entries off the list. */
    return offset < start ? epochs_of(list, start) >= epoch
                          : epochs_of(list, offset) == epoch;
}

bool older_judge(struct older_facts facts)
{
    int32_t known = facts.stored >= 0 ? facts.stored : facts.listed;

    /* Epochs never go back, so a higher one was cut before the append. */
    return facts.stored > facts.appended ||
           (known >= 0 && known < facts.appended && !facts.has_same_checksum);
}

/* replay_core.h - whether a broker may go on without the appends that the
 * write-ahead log has for an unavailable partition folder. Pure. */
#ifndef CONTROLLER_REPLAY_CORE_H
#define CONTROLLER_REPLAY_CORE_H

#include "metadata/state/state_core.h"
#include "storage/offline/gap.h"

/* In rising order of severity. */
enum replay_verdict {
    REPLAY_OBSOLETE, /* the partition was deleted, or has moved away */
    REPLAY_FETCH,    /* another replica has all acknowledged records */
    REPLAY_WAIT,     /* until another replica leads; it may lack them too */
    REPLAY_REFUSE,
};

/* state: must have all commands of the broker's last run. */
enum replay_verdict replay_judge(const struct state *state, int32_t node_id,
                                 const struct gap *gap);

#endif

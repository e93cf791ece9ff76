/* dlq_replay.h - sends the waiting dead letters to their topic again.
 *
 * A dead letter is finished once the topic has acknowledged it, the fix has
 * dropped it, or it is stored again at the end of the queue. Only then does the
 * ledger say so: a killed replay loses nothing and repeats at most one round.
 * Replays that run at the same time share the partitions as a group. */
#ifndef CLI_PLUGIN_DLQ_REPLAY_H
#define CLI_PLUGIN_DLQ_REPLAY_H

#include "cli_plugin/dlq_fix.h"
#include "cli_plugin/dlq_queue.h"

struct dlq_replay {
    struct dlq_queue queue; /* open */
    struct dlq_fix fix;
    int codec; /* enum codec */
    void (*progress)(struct dlq_replay *replay);
    /* Out, also after an error. */
    int64_t counts[DLQ_FATES];
    struct why first_failure;
};

/* Ctrl-C ends it after the current round, with ERR_CANCELLED. */
MUST_USE enum err dlq_replay_run(struct dlq_replay *replay, struct why *why);
/* Counts a finished dead letter. */
void dlq_replay_count(struct dlq_replay *replay, enum dlq_fate fate,
                      struct str reason);

#endif

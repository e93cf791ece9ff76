/* dlq_replay.h - sends the waiting dead letters to their topic again.
 *
 * A dead letter is finished once the topic has acknowledged it, its queue has
 * opened it again, the fix has dropped it, or it is stored again at the end of
 * TOPIC.dlq as it was. Only then does the ledger say so: a killed replay loses
 * nothing and repeats at most one round.
 * Replays that run at the same time share the partitions as a group. */
#ifndef CLI_PLUGIN_DLQ_REPLAY_H
#define CLI_PLUGIN_DLQ_REPLAY_H

#include "tools/dlq/dlq_fix.h"
#include "tools/dlq/dlq_topic.h"

struct dlq_replay {
    struct dlq_topic dlq; /* open */
    struct dlq_fix fix;
    int codec; /* enum codec */
    /* Of letters that could overwrite a later record of a compacted topic:
     * DLQ_HOLD, DLQ_DISCARD or DLQ_SEND. */
    enum dlq_fate superseded;
    /* It sends letters that it may not send as they are stored, and jobs that
     * other readers would get twice. */
    bool is_forced;
    /* Not NULL: a dry run. It gets each letter, and nothing is changed. False
     * ends the run. */
    bool (*preview)(struct dlq_replay *replay, const struct dlq_item *item);
    void (*progress)(struct dlq_replay *replay);
    /* For progress(): the offsets of the topic that are being searched for
     * later records; search_total is 0 at other times. */
    int64_t search_done;
    int64_t search_total;
    /* Out, also after an error. */
    int64_t counts[DLQ_FATES];
    int64_t masked;   /* letters that it has taken in their masked form */
    int64_t exposed;  /* letters whose masked data the topic may show */
    bool needs_force; /* it has stopped at a letter that --force would send */
    struct why first_failure;
    struct why first_hold;
};

/* Ctrl-C ends it after the current round, with ERR_CANCELLED. */
MUST_USE enum err dlq_replay_run(struct dlq_replay *replay, struct why *why);

#endif

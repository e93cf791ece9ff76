/* dlq_fix.h - turns a dead letter into the record to replay. The plugin of
 * --fix runs in this process, in the same sandbox as in the broker. */
#ifndef CLI_PLUGIN_DLQ_FIX_H
#define CLI_PLUGIN_DLQ_FIX_H

#include "base/jsontree.h"
#include "tools/cli/cli.h"
#include "tools/plugin/kit.h"
#include "tools/client/receiver.h"
#include "tools/cli/cli_schemas.h"

/* Zero changes no record. */
struct dlq_fix {
    struct kit kit;
    struct plugin *predictor; /* a second instance, for dlq_fix_predict() */
    struct str topic;
    struct schema_lookup schemas; /* the verb begins and ends it */
};

enum dlq_fate {
    DLQ_SEND,
    DLQ_REOPEN, /* a job goes back to its queue, and nothing is sent */
    DLQ_DROP,   /* by the fix */
    DLQ_FAIL,
    DLQ_HOLD,    /* it could overwrite a later record, so it waits on */
    DLQ_DISCARD, /* the same with --drop-held */
    DLQ_FATES,
};

struct dlq_fixed {
    enum dlq_fate fate;
    struct batch_record record; /* without the broker's notes */
    struct str reason;          /* null for DLQ_SEND and DLQ_REOPEN */
    bool is_overrun;            /* the fix ran out of time or memory */
};

/* A dead letter during a replay. */
struct dlq_item {
    int32_t partition;
    int64_t offset;
    int64_t timestamp; /* the client's */
    struct record letter;
    struct dlq_fixed fixed;
    bool is_refused; /* by the topic */
    bool is_finished;
};

/* "send" */
const char *dlq_fate_name(enum dlq_fate fate);

/* Loads the plugin of --fix, if any, with --option. topic: borrowed.
 * Returns cli_is_ok(). */
MUST_USE bool dlq_fix_open(struct dlq_fix *fix, struct cli *cli,
                           struct str topic, int32_t partitions);
/* The same for the "source" of a request, if it has one: see kit_sent.h. */
MUST_USE bool dlq_fix_open_sent(struct dlq_fix *fix, struct cli *cli,
                                const struct jsontree *request,
                                struct str topic, int32_t partitions);
void dlq_fix_close(struct dlq_fix *fix);
/* The plugin's on_produce() sees the notes too. The result is in the arena. */
struct dlq_fixed dlq_fix_apply(struct dlq_fix *fix,
                               const struct receiver_record *in,
                               struct arena *arena);
/* dlq_fix_apply() that leaves the variables of that instance of the plugin
 * untouched. */
struct dlq_fixed dlq_fix_predict(struct dlq_fix *fix,
                                 const struct receiver_record *in,
                                 struct arena *arena);

#endif

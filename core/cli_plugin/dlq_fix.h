/* dlq_fix.h - turns a dead letter into the record to replay. The plugin of
 * --fix runs in this process, in the same sandbox as in the broker. */
#ifndef CLI_PLUGIN_DLQ_FIX_H
#define CLI_PLUGIN_DLQ_FIX_H

#include "cli_plugin/kit.h"
#include "client/receiver.h"

/* Zero changes no record. Free it with kit_free(&fix->kit). */
struct dlq_fix {
    struct kit kit;
    struct str topic;
};

enum dlq_fate { DLQ_SEND, DLQ_DROP, DLQ_FAIL, DLQ_FATES };

struct dlq_fixed {
    enum dlq_fate fate;
    struct batch_record record; /* without the broker's notes */
    struct str reason;          /* null for DLQ_SEND */
};

/* Loads the plugin of --fix, if any, with --option. Reports problems and gives
 * an exit code. topic: borrowed. */
int dlq_fix_open(struct dlq_fix *fix, const struct args *args, struct str topic,
                 int32_t partitions);
/* The plugin's on_produce() sees the notes too. The result is in the arena. */
struct dlq_fixed dlq_fix_apply(const struct dlq_fix *fix,
                               const struct receiver_record *in,
                               struct arena *arena);

#endif

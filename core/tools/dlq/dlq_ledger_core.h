/* dlq_ledger_core.h - the offsets of one partition of dead letters that replays
 * have finished.
 *
 * It is stored as a committed offset, the first one that still waits. A replay
 * with --since also finishes later ranges. They go into the commit's metadata:
 * "dlq 10 5" means that 10 offsets wait and the next 5 are finished. Pure. */
#ifndef CLI_PLUGIN_DLQ_LEDGER_CORE_H
#define CLI_PLUGIN_DLQ_LEDGER_CORE_H

#include "base/str.h"

enum {
    DLQ_LEDGER_TEXT_BYTES = 4096, /* the default offset.metadata.max.bytes */
    DLQ_LEDGER_RANGES_MAX = DLQ_LEDGER_TEXT_BYTES / 4,
};

struct dlq_range {
    int64_t from;
    int64_t end; /* excluded */
};

/* The ranges are sorted and do not touch. The first one begins at 0 and may be
 * empty; its end is the offset to commit. */
struct dlq_ledger {
    struct dlq_range done[DLQ_LEDGER_RANGES_MAX];
    int32_t count;
};

/* offset: -1 if none is committed. Metadata of other programs is ignored. */
void dlq_ledger_read(struct dlq_ledger *ledger, int64_t offset,
                     struct str metadata);
/* The metadata to commit; null: it does not fit. */
struct str dlq_ledger_write(const struct dlq_ledger *ledger,
                            char into[DLQ_LEDGER_TEXT_BYTES]);
/* Notes a finished range. False: the ledger is full, and unchanged. */
bool dlq_ledger_add(struct dlq_ledger *ledger, struct dlq_range range);
/* Finds the first waiting offsets within a range. False: there are none. */
MUST_USE bool dlq_ledger_find_gap(const struct dlq_ledger *ledger,
                                  struct dlq_range within,
                                  struct dlq_range *out);

#endif

/* mirror_status.h - the last rows that the worker of a mirror has printed.
 * Control loop. */
#ifndef WORKERS_MIRROR_STATUS_H
#define WORKERS_MIRROR_STATUS_H

#include "base/jsontree.h"
#include "base/map.h"

struct mirror_finding {
    struct str problem; /* null: none */
    int64_t lag;        /* the last known one, as the next two; -1: unknown */
    int64_t offsets;
    int64_t seen_at_ms;
};

struct mirror_report {
    const struct jsontree *row; /* NULL: none has come */
    struct map topics;          /* a finding for each topic */
    int64_t at_ms;              /* wall time */
    struct arena arena;
};

/* Zero is valid. */
struct mirror_status {
    int64_t asked_round; /* raised to ask the worker for a check */
    struct mirror_report waiting;
    struct mirror_report round;  /* the last one that succeeded */
    struct mirror_report failed; /* a later round that failed */
    struct mirror_report check;
};

/* line: any row but a log line; copied. name: of the mirror. */
void mirror_status_take(struct mirror_status *status, struct str name,
                        struct str line, int64_t wall_ms);
void mirror_status_fini(struct mirror_status *status);

#endif

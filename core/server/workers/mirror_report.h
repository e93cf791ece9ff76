/* mirror_report.h - the last row "round" or "waiting" of a mirror's worker.
 *
 * Such a row may name 10,000 topics, so another thread parses it. Control
 * loop. */
#ifndef WORKERS_MIRROR_REPORT_H
#define WORKERS_MIRROR_REPORT_H

#include "base/map.h"
#include "cluster/controller/controller_task.h"
#include "server/workers/mirror_fault.h"

struct mirror_finding {
    const struct mirror_fault *problem; /* NULL: none */
    int64_t lag; /* the last known one, as `offsets`; -1: unknown */
    int64_t offsets;
    int64_t seen_at_ms; /* wall time of the lag; 0: that of the row */
    const struct mirror_fault *warnings; /* the last known ones, as the lag */
    bool is_absent; /* the source lacks this topic, which a pipeline awaits */
};

struct mirror_row {
    struct str line;
    const struct mirror_fault *problem; /* of the whole round; NULL: none */
    struct map topics;                  /* a finding for each topic */
    bool has_tried_source; /* its schemas are copied, or new ids skip ahead */
    int64_t wall_ms;
    int64_t fresh_until_ms;
    struct arena arena;
};

/* Zero is valid. */
struct mirror_report {
    struct mirror_row last;
    struct mirror_row next;
    struct work work;
    struct controller_task *task; /* runs after the parsing; NULL: idle */
};

/* line: copied. It is dropped while its predecessor is being parsed. */
void mirror_report_take(struct mirror_report *report, struct str line,
                        struct controller_task *task);
/* For an unknown topic, all numbers are -1. */
struct mirror_finding mirror_report_find(const struct mirror_report *report,
                                         struct str topic);
/* Only while it is idle. */
void mirror_report_fini(struct mirror_report *report);

#endif

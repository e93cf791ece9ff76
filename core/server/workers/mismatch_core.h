/* mismatch_core.h - the ways in which a pipeline can differ from its
 * checkpoint, and the remedy for each. Pure. */
#ifndef WORKERS_MISMATCH_CORE_H
#define WORKERS_MISMATCH_CORE_H

#include "metadata/model/pipeline_core.h"

/* They are bits, because an operator can accept several. */
enum mismatch {
    MISMATCH_NONE = 0,
    MISMATCH_OFFSETS = 1, /* were deleted; this cannot be accepted */
    MISMATCH_STATE = 2,
    MISMATCH_OUTPUT = 4,
    MISMATCH_FORCED = 8,   /* a mirror has copied more or less of the output */
    MISMATCH_REWOUND = 16, /* the state has counted records that come again */
};

/* The cause of its problem, such as "state_differs"; NULL for none. */
const char *mismatch_name(enum mismatch mismatch);
/* mismatch: not MISMATCH_NONE. */
struct str mismatch_remedy(enum mismatch mismatch,
                           const struct pipeline *pipeline,
                           struct arena *arena);

#endif

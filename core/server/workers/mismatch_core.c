/* mismatch_core.c - see mismatch_core.h. */
#include "server/workers/mismatch_core.h"

const char *mismatch_name(enum mismatch mismatch)
{
    static const char *const names[] = {[MISMATCH_OFFSETS] = "offsets_deleted",
                                        [MISMATCH_STATE] = "state_differs",
                                        [MISMATCH_OUTPUT] = "output_lost",
                                        [MISMATCH_FORCED] = "output_differs",
                                        [MISMATCH_REWOUND] = "rewound"};

    return names[mismatch];
}

struct str mismatch_remedy(enum mismatch mismatch,
                           const struct pipeline *pipeline, struct arena *arena)
{
    const char *name = pipeline->name.ptr;
    const char *rewind = pipeline_rewind_commands(pipeline, arena);

    if (mismatch == MISMATCH_FORCED) {
        return arena_printf(
            arena, "to go on like that, run `tidemark cluster accept-loss %s`",
            name);
    }
    if (mismatch == MISMATCH_OFFSETS || mismatch == MISMATCH_REWOUND) {
        return arena_printf(
            arena,
            "apply paused = true for the pipeline. Get the offsets back with "
            "`tidemark group undo " PIPELINE_ID_PREFIX "%s`, or process the "
            "whole source again with %s. Then apply it without `paused`",
            name, rewind);
    }
    return arena_printf(
        arena,
        mismatch == MISMATCH_STATE
            ? "if lost records return, the pipeline continues automatically. "
              "To continue with the state as it is, run `tidemark cluster "
              "accept-loss %s`. To rebuild the state from the records that the "
              "source still has, which repeats their output, apply paused = "
              "true for the pipeline, run %s, and apply it without `paused`"
            : "if the lost records return, the pipeline continues "
              "automatically. To continue without them, run `tidemark cluster "
              "accept-loss %s`. To write all output again, first apply paused "
              "= true for the pipeline, run %s, and apply it without `paused`; "
              "then accept the loss",
        name, rewind);
}

/* mismatch_core.c - see mismatch_core.h. */
#include "server/workers/mismatch_core.h"

const char *mismatch_name(enum mismatch mismatch)
{
    static const char *const names[] = {[MISMATCH_OFFSETS] = "offsets_deleted",
                                        [MISMATCH_STATE] = "state_differs",
                                        [MISMATCH_OUTPUT] = "output_lost",
                                        [MISMATCH_FORCED] = "output_differs"};

    return names[mismatch];
}

/* A state that stayed would count each record a second time. */
static const char *mismatch_rewind(const struct pipeline *pipeline,
                                   struct arena *arena)
{
    const char *name = pipeline->name.ptr;
    struct str forget =
        pipeline_has_state(pipeline)
            ? arena_printf(
                  arena,
                  " and `tidemark topic delete %s" PIPELINE_STATE_SUFFIX "`",
                  name)
            : STR_LIT("");
    struct str resets = STR_LIT("");

    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        resets = arena_printf(arena,
                              "%s%s`tidemark group reset " PIPELINE_ID_PREFIX
                              "%s --topic %s --to first`",
                              resets.ptr, i == 0 ? "" : " and ", name,
                              pipeline->sources[i].ptr);
    }
    return arena_printf(arena, "%s%s", resets.ptr, forget.ptr).ptr;
}

struct str mismatch_remedy(enum mismatch mismatch,
                           const struct pipeline *pipeline, struct arena *arena)
{
    const char *name = pipeline->name.ptr;
    const char *rewind = mismatch_rewind(pipeline, arena);

    if (mismatch == MISMATCH_FORCED) {
        return arena_printf(
            arena, "to go on like that, run `tidemark cluster accept-loss %s`",
            name);
    }
    if (mismatch == MISMATCH_OFFSETS) {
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

/* forward_core.c - see forward_core.h. */
#include "cluster/controller/forward_core.h"

static bool forward_core_is_lost(const struct forward_core *core,
                                 const struct forward_view *view)
{
    return view->applied_term > core->term ||
           (core->index != 0 && view->applied >= core->index);
}

enum forward_step forward_core_next(struct forward_core *core,
                                    const struct forward_view *view,
                                    bool is_late)
{
    bool is_deposed =
        core->only_term != 0 && !(view->leads && view->term == core->only_term);

    if (forward_core_is_lost(core, view)) {
        *core = (struct forward_core){.only_term = core->only_term};
    }
    if (is_late || is_deposed) {
        return core->term == 0 ? FORWARD_FAIL : FORWARD_UNKNOWN;
    }
    /* A controller takes commands once an entry of its term is committed. */
    if (view->term == 0 || view->applied_term != view->term ||
        core->is_asking || core->index != 0) {
        return FORWARD_WAIT;
    }
    core->is_asking = true;
    core->is_repeated = core->term != 0;
    core->term = view->term;
    return core->is_repeated ? FORWARD_REPEAT : FORWARD_SEND;
}

void forward_core_settled(struct forward_core *core, uint64_t index)
{
    core->is_asking = false;
    core->index = index;
}

void forward_core_bounced(struct forward_core *core)
{
    core->is_asking = false;
    if (!core->is_repeated) {
        core->term = 0;
    }
}

void forward_core_unanswered(struct forward_core *core)
{
    core->is_asking = false;
}

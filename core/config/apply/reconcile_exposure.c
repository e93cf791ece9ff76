/* reconcile_exposure.c - keeps the masks and views from before a start or
 * SIGHUP. Its changes of security are judged against these, as in a plan. A
 * mask that the same run has added has not hidden anything yet. */
#include "config/apply/reconcile_private.h"

#include "base/mem.h"
#include "config/plan/dataflow_core.h"

struct exposure_watch {
    struct dataflow before;
    void (*done)(void *arg, const struct reconcile_result *result);
    void *arg;
};

static void watch_end(void *arg, const struct reconcile_result *result)
{
    struct exposure_watch *watch = arg;

    dataflow_fini(&watch->before);
    watch->done(watch->arg, result);
    mem_free(watch);
}

void reconcile_watch_exposure(struct reconcile_options *options)
{
    struct exposure_watch *watch = MEM_NEW(struct exposure_watch);

    *watch = (struct exposure_watch){
        dataflow_of(controller_state(options->controller), NULL, 0),
        options->done, options->arg};
    options->flow_before = &watch->before;
    options->done = watch_end;
    options->arg = watch;
}

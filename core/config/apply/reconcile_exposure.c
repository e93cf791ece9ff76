/* reconcile_exposure.c - logs the new readers of hidden data after a start or
 * SIGHUP. These carry out only a part of the plan, so it compares the cluster
 * before and after them. */
#include "config/apply/reconcile_private.h"

#include "base/escape.h"
#include "base/mem.h"
#include "base/trace.h"
#include "config/plan/dataflow_reads_core.h"
#include "config/plan/exposure_core.h"

struct exposure_watch {
    struct reconcile_options options; /* with the caller's done */
    struct reconcile_result result;
    struct exposure_side before;
    struct exposure_side after;
    struct work work;
};

/* A loop cannot load a stored processor, so the declared one tells its roles.
 */
static void watch_note_keys(const struct exposure_watch *watch,
                            struct dataflow *flow)
{
    const struct settings *settings = watch->options.settings;
    const struct state *state = controller_state(watch->options.controller);

    for (size_t i = 0; i < settings->pipeline_count; i++) {
        const struct settings_lineup *declared =
            settings->pipelines[i].processor;
        const struct pipeline *now = pipelines_find(
            state->topics.pipelines, str_of(settings->pipelines[i].name));

        if (now != NULL && declared != NULL && declared->count > 0 &&
            str_eq(declared->items->spec.plugin, now->processor.plugin)) {
            dataflow_note_keys(flow, &(struct dataflow_reads){
                                         .name = now->name,
                                         .plugin = declared->items,
                                         .options = now->processor.options});
        }
    }
}

static struct exposure_side watch_take_side(const struct exposure_watch *watch)
{
    const struct state *state = controller_state(watch->options.controller);
    struct exposure_side side = {dataflow_of(state, NULL, 0),
                                 auth_ref(state->auth)};

    watch_note_keys(watch, &side.flow);
    return side;
}

/* On a plugin thread, because many ACLs and views take long. */
static void watch_compare(struct work *work)
{
    struct exposure_watch *watch =
        container_of(work, struct exposure_watch, work);
    struct arena arena = {0};
    struct plan_warnings found =
        exposure_compare(&watch->before, &watch->after, &arena);

    for (size_t i = 0; i < found.count; i++) {
        trace(TRACE_WARN, "%s", escape_text(&arena, found.texts[i]).ptr);
    }
    arena_reset(&arena);
}

static void watch_end(struct work *work)
{
    struct exposure_watch *watch =
        container_of(work, struct exposure_watch, work);

    dataflow_fini(&watch->before.flow);
    dataflow_fini(&watch->after.flow);
    auth_unref(watch->before.auth);
    if (watch->after.auth != NULL) {
        auth_unref(watch->after.auth);
    }
    watch->options.done(watch->options.arg, &watch->result);
    mem_free(watch);
}

static void watch_reconciled(void *arg, const struct reconcile_result *result)
{
    struct exposure_watch *watch = arg;
    size_t changes = result->topics + result->partitioners + result->lineups +
                     result->views + result->pipelines + result->rights;

    watch->result = *result;
    if (changes > 0) {
        watch->after = watch_take_side(watch);
    }
    watch->work = (struct work){.run = watch_compare,
                                .done = watch_end,
                                .key = (uint64_t)(uintptr_t)watch};
    if (watch->after.flow.count == 0) {
        watch_end(&watch->work);
    } else {
        env_compute(loop_env(controller_loop(watch->options.controller)),
                    &watch->work);
    }
}

void reconcile_watch_exposure(struct reconcile_options *options)
{
    struct exposure_watch *watch = MEM_NEW(struct exposure_watch);

    watch->options = *options;
    watch->before = watch_take_side(watch);
    options->done = watch_reconciled;
    options->arg = watch;
}

/* reconcile_subjects.c - brings `schemas` of a broker's own config into the
 * registry. It compares on the registry's thread for slow requests, and then
 * sends one step after the other. The first failure ends a round. */
#include "config/apply/reconcile_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "config/plan/subjects_write.h"
#include "io/loop/registry_work.h"
#include "plugin/registry/registry_call.h"

enum {
    /* An election or a client's version may end a round. A full disk ends
     * all of them, so they are few. */
    RUN_ROUNDS_MAX = 2,
    RUN_LINES_MAX = 20, /* of each kind */
};

struct subjects_run {
    struct reconcile *reconcile;
    void (*done)(struct reconcile *reconcile);
    int rounds;
    struct subjects_input input;
    struct work work;
    struct arena arena;
    struct subjects_plan plan;
    size_t place; /* of the present step */
    struct registry_call call;
};

static void run_round(struct subjects_run *run);

static void run_end(struct subjects_run *run)
{
    run->done(run->reconcile);
    arena_reset(&run->arena);
    mem_free(run);
}

static void run_next(struct subjects_run *run)
{
    const struct reconcile_options *options = &run->reconcile->options;

    for (; run->place < run->plan.count && !*options->is_stopping;
         run->place++) {
        const struct subject_item *item = &run->plan.items[run->place];

        if (item->action <= SUBJECT_CHANGE) {
            run->call.request = item->request;
            run->call.by =
                (struct author){.file = disk_full_path(item->file, &run->arena),
                                .line = item->line};
            registry_call_start(options->registry, &run->call);
            return;
        }
    }
    run_end(run);
}

static void run_answered(struct registry_call *call,
                         const struct registry_answer *answer)
{
    struct subjects_run *run = container_of(call, struct subjects_run, call);
    const struct subject_item *item = &run->plan.items[run->place++];
    struct arena *arena = &run->arena;

    if (answer->status == 200) {
        trace(TRACE_INFO, "%s", subjects_line(item, item->text, arena));
        run->reconcile->result.schemas++;
        run_next(run);
    } else if (*run->reconcile->options.is_stopping) {
        run_end(run);
    } else if (run->rounds < RUN_ROUNDS_MAX) {
        run_round(run);
    } else {
        trace(
            TRACE_ERROR,
            "%s; the remaining schemas were left out: run `tidemark apply`",
            subjects_line(item, subjects_refusal(answer->body, arena), arena));
        run_end(run);
    }
}

static void run_log(struct subjects_run *run, enum subject_action action,
                    enum trace_level level)
{
    size_t count = 0;

    for (size_t i = 0; i < run->plan.count; i++) {
        const struct subject_item *item = &run->plan.items[i];

        if (item->action == action && count++ < RUN_LINES_MAX) {
            trace(level, "%s (not applied)",
                  subjects_line(item, item->text, &run->arena));
        }
    }
    if (count > 0) {
        trace(TRACE_WARN,
              "the stored schemas differ from %s in %zu item%s: see `tidemark "
              "plan`; if the cluster is right, update the file",
              reconcile_log_path(run->input.settings), count,
              count == 1 ? "" : "s");
    }
}

static void run_compare(struct work *work)
{
    struct subjects_run *run = container_of(work, struct subjects_run, work);

    run->plan = subjects_compare(&run->input, &run->arena);
}

static void run_compared(struct work *work)
{
    struct subjects_run *run = container_of(work, struct subjects_run, work);
    struct reconcile *reconcile = run->reconcile;

    registry_unref(run->input.registry);
    run_log(run, SUBJECT_ERROR, TRACE_ERROR);
    run_log(run, SUBJECT_BLOCKED, TRACE_WARN);
    if (reconcile->options.occasion == RECONCILE_RELOAD &&
        run->plan.new_errors > 0 && reconcile->result.schemas == 0) {
        reconcile->result.errors += run->plan.new_errors;
        reconcile->result.is_refused = true;
        run_end(run);
    } else {
        run_next(run);
    }
}

static void run_round(struct subjects_run *run)
{
    const struct reconcile_options *options = &run->reconcile->options;
    const struct state *state = controller_state(options->controller);

    run->rounds++;
    run->place = 0;
    run->input = (struct subjects_input){
        .settings = options->settings,
        .registry = registry_ref(state->registry),
        .level = (int)state->schema_version,
        .declared = options->declared,
        .keeps_settings = options->occasion == RECONCILE_CLUSTER_START};
    run->work = (struct work){
        .run = run_compare, .done = run_compared, .key = REGISTRY_WORK_SLOW};
    registry_work_submit(controller_loop(options->controller), &run->work);
}

void reconcile_subjects(struct reconcile *reconcile,
                        void (*done)(struct reconcile *reconcile))
{
    struct subjects_run *run;

    if (!reconcile->has_subjects || reconcile->result.is_refused) {
        done(reconcile);
        return;
    }
    reconcile->has_subjects = false;
    run = MEM_NEW(struct subjects_run);
    run->reconcile = reconcile;
    run->done = done;
    run->call.done = run_answered;
    run_round(run);
}

/* worker_wait.c - tells the broker what the clock waits for. */
#include "tools/pipeline/worker_private.h"

#include <inttypes.h>

enum {
    WAIT_LOOK_MS = 500,
    WAIT_OVERDUE_MS = 2000, /* a timer may be so late without a cause */
    WAIT_LONG_MS = 30000,   /* then even an ordinary wait is a problem */
};

static void wait_explain_partition(const struct worker *worker, int32_t place,
                                   enum holdup_cause cause,
                                   struct worker_wait *wait)
{
    const struct merger_input *input = &worker->merger.inputs[place];

    wait->cause = cause;
    (void)why_set(&wait->text, ERR_NONE, WORKER_WAIT_TEXT,
                  STR_ARG(worker->source_names[input->source]),
                  input->fetched->index, holdup_text(wait->cause));
}

static void wait_explain_writer(const struct writers_blame *blame,
                                struct worker_wait *wait)
{
    wait->cause = blame->cause;
    wait->is_by_design = blame->has_timers;
    (void)why_set(&wait->text, ERR_NONE,
                  "its results wait for those of the pipeline \"%.*s\"",
                  STR_ARG(blame->pipeline));
    if (blame->cause != HOLDUP_NONE) {
        struct why start = wait->text;

        (void)why_set(&wait->text, ERR_NONE,
                      "%s, whose source \"%.*s-%" PRId32 "\" %s", start.text,
                      STR_ARG(blame->source), blame->partition,
                      holdup_text(blame->cause));
    }
}

/* A refusal counts at once, and any other cause once a timer is overdue. */
static struct worker_wait wait_find(const struct worker *worker, int64_t due_ms)
{
    const struct merger *merger = &worker->merger;
    bool is_overdue = due_ms < merger->wall_ms - WAIT_OVERDUE_MS;
    int32_t place = clock_find_holdup(merger->clocks, merger->count, due_ms);
    bool is_refused =
        place >= 0 && holdup_is_refusal(merger->clocks[place].cause);
    struct worker_wait wait = {0};
    struct writers_blame blame;

    if (!is_refused && is_overdue &&
        worker_writers_blame(worker, due_ms, &blame)) {
        wait_explain_writer(&blame, &wait);
    } else if (is_refused || (is_overdue && place >= 0)) {
        wait_explain_partition(worker, place, merger->clocks[place].cause,
                               &wait);
    }
    return wait;
}

/* Unlike the other causes, the store holds up pipelines without timers too. */
static bool wait_find_store(const struct worker *worker,
                            struct worker_wait *wait)
{
    for (int32_t i = 0; i < worker->merger.count; i++) {
        if (worker->merger.inputs[i].fetched->lacks_store) {
            wait_explain_partition(worker, i, HOLDUP_STORE, wait);
            return true;
        }
    }
    return false;
}

void worker_wait_report(struct worker *worker)
{
    struct worker_report *report = &worker->report;
    int64_t due_ms = worker_next_due_ms(worker);
    int64_t now_ms = client_now_ms();
    struct worker_wait wait = {0};
    bool lacks_store;
    bool is_long;

    if (now_ms < report->next_wait_ms) {
        return;
    }
    report->next_wait_ms = now_ms + WAIT_LOOK_MS;
    lacks_store = wait_find_store(worker, &wait);
    if (!lacks_store && worker->merger.writers.are_awaited) {
        wait = wait_find(worker, due_ms);
    }
    if (wait.text.text[0] == '\0' || report->wait.text.text[0] == '\0') {
        report->waits_since_ms = now_ms;
    }
    is_long = now_ms - report->waits_since_ms >= WAIT_LONG_MS &&
              due_ms <= worker->merger.wall_ms - WAIT_LONG_MS;
    wait.is_problem =
        lacks_store ||
        (holdup_is_refusal(wait.cause) && wait.cause != HOLDUP_NEW_LEADER) ||
        (is_long && !wait.is_by_design);
    if (strcmp(wait.text.text, report->wait.text.text) != 0 ||
        wait.is_problem != report->wait.is_problem) {
        report->wait = wait;
        worker_report_wait(&wait);
    }
}

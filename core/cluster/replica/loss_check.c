/* loss_check.c - see loss_check.h. */
#include "cluster/replica/loss_check.h"

#include "base/array.h"
#include "metadata/model/losses_core.h"
#include "metadata/state/readers_core.h"
#include "storage/log/log_txn.h"
#include "cluster/controller/intake.h"

enum {
    CHECKS_AT_ONCE = 1000,
    CHECK_WAIT_MS = 5000,
    CHECK_BATCHES_MAX = 1000000, /* any further ones count as records */
};

static void loss_check_schedule(struct loss_checker *checker)
{
    if (!list_is_empty(&checker->waiting)) {
        env_soon(loop_env(controller_loop(checker->controller)),
                 &checker->task);
    }
}

static void loss_check_answer(struct loss_check *check, bool may_delete)
{
    list_remove(&check->node);
    check->may_delete = may_delete;
    call_return(&check->call);
}

static void loss_check_warn(struct loss_checker *checker,
                            struct topic_readers all,
                            const struct command_note_losses_partition *p)
{
    const struct state *state = controller_state(checker->controller);
    struct topic_readers readers = readers_of(all, p->topic_id);

    for (int32_t i = 0; p->cause == LOSS_RETENTION && i < readers.count; i++) {
        const struct topic_reader *r = &readers.items[i];

        if (readers_position(state, r, p->index, p->start) < p->records_end) {
            trace_gated(
                &checker->warnings, env_now_ms(loop_env(loop_current())), 2,
                "retention is deleting records of \"%s-%d\" that %s "
                "has not finished; see `tidemark doctor`",
                r->source->name.ptr, p->index,
                readers_name(&checker->change.arena, r->place.group_id));
        }
    }
}

/* A full disk fails the command, and must not stop the deletion that frees it.
 * The state then notes the loss when the reader skips the offsets. */
static void loss_check_noted(struct controller_change *change)
{
    struct loss_checker *checker =
        container_of(change, struct loss_checker, change);
    struct topic_readers all =
        readers_list(controller_state(checker->controller), &change->arena);
    uint32_t refused = 0;

    for (uint32_t i = 0; !list_is_empty(&checker->running); i++) {
        struct loss_check *check =
            container_of(checker->running.next, struct loss_check, node);
        bool is_refused = refused < change->refusals_count &&
                          change->refusals[refused].entry == i;
        bool must_wait = is_refused || change->err == ERR_STOPPING ||
                         (change->err && check->is_shared);

        refused += is_refused;
        if (!must_wait) {
            loss_check_warn(checker, all, &check->deletion);
        }
        loss_check_answer(check, !must_wait);
    }
    controller_change_end(change);
    env_timer_stop(loop_env(loop_current()), &checker->deadline);
    checker->is_proposing = false;
    checker->is_overdue = false;
    loss_check_schedule(checker);
}

/* On a single node, a command waits for space without a time limit. */
static void loss_check_give_up(struct env_timer *timer)
{
    struct loss_checker *checker =
        container_of(timer, struct loss_checker, deadline);

    checker->is_overdue = true;
    list_move(&checker->running, &checker->waiting);
    loss_check_schedule(checker);
}

static void loss_check_propose(struct loss_checker *checker)
{
    struct controller_change *change = &checker->change;
    struct command_note_losses *command = &change->command.note_losses;

    *change = (struct controller_change){.controller = checker->controller,
                                         .done = loss_check_noted,
                                         .command.type = COMMAND_NOTE_LOSSES};
    *command = (struct command_note_losses){
        .at_ms = env_wall_ms(loop_env(loop_current()))};
    list_each(node, &checker->running)
    {
        *ARRAY_PUSH_LEAN(&change->arena, command->partitions,
                         command->partitions_count) =
            container_of(node, struct loss_check, node)->deletion;
    }
    checker->is_proposing = true;
    if (!controller_is_clustered(checker->controller)) {
        env_timer_set(loop_env(loop_current()), &checker->deadline,
                      CHECK_WAIT_MS);
    }
    controller_change(change);
}

/* On a reader thread. */
static void loss_check_search(struct log_job *job)
{
    struct loss_check *check = container_of(job, struct loss_check, job);
    struct command_note_losses_partition *p = &check->deletion;

    log_expiry_find_old(job->log, &check->old);
    p->records_end = log_find_hidden(job->log, p->end, (struct log_hidden){0},
                                     CHECK_BATCHES_MAX)
                         .from;
    p->old_first = MAX(check->old.first, p->start);
    p->old_end = MIN(check->old.end, p->records_end);
}

/* Ends the deletion before the work of awaited readers. Markers and aborted
 * records, from records_end on, are not work. */
static void loss_check_hold(struct loss_check *check)
{
    struct command_note_losses_partition *p = &check->deletion;
    int64_t end = MAX(check->awaited, check->forced_end);

    if (end < p->records_end) {
        check->held_end = p->records_end;
        p->records_end = p->end = end;
        p->old_end = p->old_first < end ? MIN(p->old_end, end) : 0;
    }
}

static void loss_check_searched(struct log_job *job)
{
    struct loss_check *check = container_of(job, struct loss_check, job);
    struct loss_checker *checker = check->checker;

    loss_check_hold(check);
    if (check->lowest >= check->deletion.end && check->deletion.old_end == 0) {
        loss_check_answer(check, true);
    }
    if (--checker->searches > 0) {
        return;
    }
    if (list_is_empty(&checker->running)) {
        loss_check_schedule(checker);
    } else {
        loss_check_propose(checker);
    }
}

/* Returns whether the log must be searched. */
static bool loss_check_plan(struct loss_check *check, const struct state *state,
                            struct topic_readers all)
{
    const struct command_note_losses_partition *p = &check->deletion;
    const struct topic *topic = topics_find_id(&state->topics, p->topic_id);
    const struct pipelines *pipelines = state->topics.pipelines;
    struct topic_readers readers = readers_of(all, p->topic_id);

    check->lowest = check->awaited = INT64_MAX;
    if (topic == NULL || state->schema_version < STATE_SCHEMA_OF_LOSSES) {
        return false;
    }
    for (int32_t i = 0; i < readers.count; i++) {
        const struct topic_reader *reader = &readers.items[i];
        int64_t position = readers_position(state, reader, p->index, p->start);

        check->lowest = MIN(check->lowest, position);
        if (position < p->end &&
            readers_is_awaited(state, reader->place.group_id)) {
            check->awaited = MIN(check->awaited, position);
        }
    }
    for (int32_t i = 0; i < pipelines_count(pipelines); i++) {
        if (p->cause == LOSS_RETENTION && topic->settings.retention_ms > 0 &&
            pipeline_writes(pipelines->items[i], topic->name)) {
            check->old = (struct log_old_search){
                .until = p->end,
                .retention_ms = topic->settings.retention_ms,
                .wall_ms = env_wall_ms(loop_env(loop_current()))};
        }
    }
    return check->lowest < p->end || check->old.until > 0;
}

/* Checks without a reader behind do not wait for a running command. */
static void loss_check_sort(struct env_task *task)
{
    struct loss_checker *checker =
        container_of(task, struct loss_checker, task);
    const struct state *state = controller_state(checker->controller);
    bool is_busy = checker->is_proposing || checker->searches > 0;
    struct arena arena = {0};
    struct topic_readers all = readers_list(state, &arena);

    list_each_safe(node, &checker->waiting)
    {
        struct loss_check *check = container_of(node, struct loss_check, node);

        if (!loss_check_plan(check, state, all)) {
            loss_check_answer(check, true);
        } else if (checker->is_overdue) {
            check->deletion.records_end = check->deletion.end;
            loss_check_hold(check);
            loss_check_answer(check, true);
        } else if (!is_busy && checker->searches < CHECKS_AT_ONCE) {
            list_remove(node);
            list_push(&checker->running, node);
            checker->searches++;
            check->job = (struct log_job){.log = check->log,
                                          .run = loss_check_search,
                                          .done = loss_check_searched};
            log_job_submit(&check->job);
        }
    }
    arena_reset(&arena);
}

static void loss_check_arrive(struct call *call)
{
    struct loss_check *check = container_of(call, struct loss_check, call);

    intake_give_reserve(check->checker->controller);
    list_init(&check->node);
    list_push(&check->checker->waiting, &check->node);
    loss_check_schedule(check->checker);
}

static void loss_check_returned(struct call *call)
{
    struct loss_check *check = container_of(call, struct loss_check, call);
    struct log *log = check->log;

    check->done(check); /* may free the check */
    log_unpin(log);
}

void loss_check_start(struct loss_check *check)
{
    log_pin(check->log);
    check->call.run = loss_check_arrive;
    check->call.done = loss_check_returned;
    call_start(&check->call, controller_loop(check->checker->controller));
}

void loss_check_init(struct loss_checker *checker,
                     struct controller *controller)
{
    *checker = (struct loss_checker){.controller = controller,
                                     .deadline.fire = loss_check_give_up,
                                     .task.run = loss_check_sort};
    list_init(&checker->waiting);
    list_init(&checker->running);
}

/* registry_call.c - job_advance() chooses the next step of a call. Each step
 * ends with job_resume(), job_retry() or job_fail(). */
#include "plugin/registry/registry_call.h"

#include "base/mem.h"
#include "base/trace.h"
#include "io/loop/registry_work.h"
#include "plugin/lua/watchdog.h"
#include "plugin/registry/registry_settle.h"

#define CALL_BUSY "the registry is busy with large schemas: try again"

enum {
    CALL_HOLD_MS = 10000,
    CALL_RETRY_MS = 50,
    CALL_QUEUE_MS = 20000, /* for a thread; HTTP gives up after 30 s */
    /* A request beyond either limit runs on the thread for slow requests. */
    CALL_QUICK_MS = 30,
    CALL_QUICK_BYTES = 64 << 10,
    /* The memory of all answers that wait for the cluster. An answer of up to
     * CALL_QUICK_BYTES may wait even beyond this limit. */
    CALL_HELD_BYTES_MAX = 64 << 20,
    CALL_UNAVAILABLE = 50301,
};

struct registry_calls {
    struct controller *controller;
    struct env *env;
    struct registry_script *scripts[2]; /* for quick and for slow requests */
    /* The jobs that have a change. Only the first proposes: its change raises
     * the revision, so the changes of the others would be refused. */
    struct list writers;
    struct list settling;
    struct registry_settle settle;
    int32_t jobs_count;
    size_t held_bytes; /* by all jobs */
    atomic_bool is_stopping;
    void (*stopped)(void *arg);
    void *stopped_arg;
};

struct job {
    struct registry_calls *calls;
    struct registry_call *call;
    int64_t begun_ms;
    int64_t queued_ns;
    const struct registry *registry; /* a reference while the script runs */
    struct arena arena;
    struct registry_answer answer; /* status 0: the script must run */
    int64_t revision;              /* for which the answer holds */
    size_t held_bytes;             /* by the answer */
    bool is_slow;
    bool has_caught_up;
    struct list node; /* in writers or settling, or alone */
    struct env_task task;
    struct env_timer pause;
    struct work work;
    struct controller_barrier barrier;
    struct controller_change change;
};

static struct job *job_of(struct list *node)
{
    return container_of(node, struct job, node);
}

static void job_resume(struct job *job)
{
    env_soon(job->calls->env, &job->task);
}

static bool job_is_writer(const struct job *job)
{
    return job->calls->writers.next == &job->node;
}

static bool job_is_outdated(const struct job *job)
{
    return job->revision !=
           registry_revision(
               controller_state(job->calls->controller)->registry);
}

/* Lets the next job propose, if it was this job's turn. */
static void job_end_turn(struct job *job)
{
    struct list *writers = &job->calls->writers;

    if (job_is_writer(job)) {
        list_remove(&job->node);
        if (!list_is_empty(writers)) {
            job_resume(job_of(writers->next));
        }
    }
}

static void job_drop_answer(struct job *job)
{
    job->calls->held_bytes -= job->held_bytes;
    job->held_bytes = 0;
    job->answer = (struct registry_answer){0};
    arena_reset(&job->arena);
}

static void job_finish(struct job *job)
{
    struct registry_calls *calls = job->calls;

    job_end_turn(job);
    job->call->done(job->call, &job->answer);
    job_drop_answer(job);
    mem_free(job);
    if (--calls->jobs_count == 0 && calls->stopped != NULL) {
        void (*stopped)(void *arg) = calls->stopped;

        calls->stopped = NULL;
        stopped(calls->stopped_arg);
    }
}

static void job_set_error(struct job *job, int code, const char *message)
{
    job->answer = registry_script_error(&job->arena, code, message);
    job->answer.is_final = true;
}

static void job_fail(struct job *job, int code, const char *message)
{
    job_set_error(job, code, message);
    job_resume(job);
}

static void job_paused(struct env_timer *timer)
{
    job_resume(container_of(timer, struct job, pause));
}

/* Resumes the job after a pause. Once the job is CALL_HOLD_MS old, it fails
 * with `reason` instead. */
static void job_retry(struct job *job, int64_t pause_ms, const char *reason)
{
    if (env_now_ms(job->calls->env) - job->begun_ms >= CALL_HOLD_MS) {
        job_fail(job, CALL_UNAVAILABLE, reason);
    } else {
        job->pause.fire = job_paused;
        env_timer_set(job->calls->env, &job->pause, pause_ms);
    }
}

/* --- the script --- */

/* On a thread of the registry. */
static void job_work(struct work *work)
{
    struct job *job = container_of(work, struct job, work);
    struct registry_script *script = job->calls->scripts[job->is_slow];
    const struct registry_request *request = &job->call->request;

    if (job->calls->is_stopping) {
        return;
    }
    if ((watchdog_now_ns() - job->queued_ns) / 1000000 > CALL_QUEUE_MS) {
        job_set_error(job, CALL_UNAVAILABLE, CALL_BUSY);
    } else if (job->is_slow) {
        job->answer =
            registry_script_run(script, job->registry, request, &job->arena);
    } else if (!registry_script_try(script, job->registry, request,
                                    CALL_QUICK_MS, &job->arena, &job->answer)) {
        job->is_slow = true;
        job->answer.status = 0;
    }
}

static void job_worked(struct work *work)
{
    struct job *job = container_of(work, struct job, work);

    registry_unref(job->registry);
    job->held_bytes = job->answer.is_final ? 0 : job->answer.body.len;
    job->calls->held_bytes += job->held_bytes;
    if (job->held_bytes > CALL_QUICK_BYTES &&
        job->calls->held_bytes > CALL_HELD_BYTES_MAX) {
        job_set_error(job, CALL_UNAVAILABLE, CALL_BUSY);
    }
    job_resume(job);
}

static void job_run_script(struct job *job)
{
    struct controller *controller = job->calls->controller;

    job_drop_answer(job);
    job->registry = registry_ref(controller_state(controller)->registry);
    job->revision = registry_revision(job->registry);
    job->queued_ns = watchdog_now_ns();
    job->work = (struct work){.run = job_work,
                              .done = job_worked,
                              .key = job->is_slow ? REGISTRY_WORK_SLOW
                                                  : REGISTRY_WORK_QUICK};
    registry_work_submit(controller_loop(controller), &job->work);
}

/* --- the cluster --- */

static void job_caught_up(struct controller_barrier *barrier)
{
    struct job *job = container_of(barrier, struct job, barrier);

    if (barrier->err != ERR_NONE) {
        job_retry(job, CALL_RETRY_MS,
                  "this broker cannot reach a majority of the cluster: check "
                  "the other brokers and try again");
        return;
    }
    job->has_caught_up = true;
    /* The script saw an older registry, so it must run again. */
    if (job_is_outdated(job)) {
        job->answer.status = 0;
    }
    job_resume(job);
}

static void job_catch_up(struct job *job)
{
    job->barrier = (struct controller_barrier){
        .controller = job->calls->controller, .done = job_caught_up};
    controller_catch_up(&job->barrier);
}

/* Retries all waiting writers when the controller is lost. Otherwise each would
 * notice the loss only at its turn, and their waits would add up. */
static void calls_restart_writers(struct registry_calls *calls,
                                  const char *reason)
{
    while (!list_is_empty(&calls->writers)) {
        struct job *job = job_of(list_pop(&calls->writers));

        job->has_caught_up = false;
        job_retry(job, CALL_RETRY_MS, reason);
    }
}

/* The answer to a deletion has no room for a warning. */
static void job_log_removed(const struct command_change_registry *change)
{
    int32_t count = 0;
    int32_t id = 0;

    for (int32_t i = 0; i < change->schemas_count; i++) {
        if (str_is_null(change->schemas[i].text)) {
            id = change->schemas[i].id;
            count++;
        }
    }
    if (count > 0) {
        trace(TRACE_WARN,
              "a client has permanently deleted %d schema%s id %d, so records "
              "that use %s cannot be decoded; registering the same schema "
              "again restores its id",
              count, count == 1 ? "," : "s, such as", id,
              count == 1 ? "it" : "them");
    }
}

static void job_proposed(struct controller_change *change)
{
    struct job *job = container_of(change, struct job, change);
    enum err err = change->err;

    controller_change_end(change);
    if (err == ERR_NONE) {
        if (job->answer.right == REGISTRY_DELETE) {
            job_log_removed(job->answer.change);
        }
        job->answer.change = NULL;
        /* The change is stored, so job_advance() must not deny it if the right
         * has been revoked meanwhile. */
        job->answer.right = REGISTRY_READ;
        job->revision++;
        job_resume(job);
    } else if (err == ERR_BUSY) {
        job_retry(job, job_is_outdated(job) ? 0 : CALL_RETRY_MS,
                  change->why.text);
    } else if (err == ERR_UNKNOWN_OUTCOME &&
               job->answer.right == REGISTRY_DELETE) {
        /* A second run could delete another "latest" version. */
        job_fail(job, CALL_UNAVAILABLE, change->why.text);
    } else if (err == ERR_NOT_CONTROLLER || err == ERR_UNKNOWN_OUTCOME ||
               err == ERR_STOPPING) {
        calls_restart_writers(job->calls, change->why.text);
    } else {
        job_fail(job, err == ERR_TOO_LARGE ? 42209 : 50001, change->why.text);
    }
}

static void job_propose(struct job *job)
{
    if (!job_is_writer(job)) {
        list_push(&job->calls->writers, &job->node);
    }
    if (!job_is_writer(job)) {
        return; /* job_end_turn() resumes it */
    }
    if (job_is_outdated(job)) {
        job_run_script(job);
        return;
    }
    job->change = (struct controller_change){
        .controller = job->calls->controller,
        .command = {.type = COMMAND_CHANGE_REGISTRY,
                    .change_registry = *job->answer.change},
        .by = job->call->by,
        .done = job_proposed};
    controller_change(&job->change);
}

static void calls_settled(struct registry_settle *settle)
{
    struct registry_calls *calls =
        container_of(settle, struct registry_calls, settle);
    struct why why;

    why_set(&why, ERR_BUSY,
            "broker %d has not confirmed the newest schemas: see `tidemark "
            "cluster status`, and try again",
            settle->silent);
    while (!list_is_empty(&calls->settling)) {
        struct job *job = job_of(list_pop(&calls->settling));

        if (settle->silent < 0) {
            job_resume(job);
        } else {
            job_retry(job, CALL_RETRY_MS, why.text);
        }
    }
}

/* Holds a successful answer until all unfenced brokers have its revision.
 * Otherwise a leader could reject the first record with a new schema id. */
static void job_settle(struct job *job)
{
    job_end_turn(job);
    if (job->answer.status != 200 ||
        job->revision <= job->calls->settle.revision) {
        job_finish(job);
        return;
    }
    list_push(&job->calls->settling, &job->node);
    registry_settle_start(&job->calls->settle);
}

/* --- the order of the steps --- */

static bool job_is_allowed(struct job *job, struct why *why)
{
    const struct registry_answer *answer = &job->answer;
    struct registry_call *call = job->call;

    return answer->right == REGISTRY_READ || call->allows == NULL ||
           (call->allows(call, answer->right, answer->subject, why) &&
            (!answer->overrides_mode ||
             call->allows(call, REGISTRY_ALTER, answer->subject, why)));
}

static void job_advance(struct env_task *task)
{
    struct job *job = container_of(task, struct job, task);
    struct why why;

    if (job->answer.is_final) {
        job_finish(job);
    } else if (job->calls->is_stopping) {
        job_fail(job, CALL_UNAVAILABLE, "this broker is stopping: try again");
    } else if (job->answer.status == 0) {
        job_run_script(job);
    } else if (!job->has_caught_up) {
        job_catch_up(job);
    } else if (!job_is_allowed(job, &why)) {
        job_fail(job, 40301, why.text);
    } else if (job->answer.change != NULL) {
        job_propose(job);
    } else {
        job_settle(job);
    }
}

void registry_call_start(struct registry_calls *calls,
                         struct registry_call *call)
{
    struct job *job = MEM_NEW(struct job);

    job->calls = calls;
    job->call = call;
    job->begun_ms = env_now_ms(calls->env);
    job->is_slow = call->request.body.len > CALL_QUICK_BYTES;
    job->task.run = job_advance;
    list_init(&job->node);
    calls->jobs_count++;
    job_resume(job);
}

struct registry_calls *registry_calls_open(struct controller *controller)
{
    struct registry_calls *calls = MEM_NEW(struct registry_calls);

    calls->controller = controller;
    calls->env = loop_env(controller_loop(controller));
    calls->scripts[0] = registry_script_open();
    calls->scripts[1] = registry_script_open();
    calls->settle.controller = controller;
    calls->settle.done = calls_settled;
    list_init(&calls->writers);
    list_init(&calls->settling);
    return calls;
}

void registry_calls_stop(struct registry_calls *calls, void (*done)(void *arg),
                         void *arg)
{
    calls->is_stopping = true;
    if (calls->jobs_count == 0) {
        done(arg);
    } else {
        calls->stopped = done;
        calls->stopped_arg = arg;
    }
}

void registry_calls_free(struct registry_calls *calls)
{
    if (calls != NULL) {
        registry_script_close(calls->scripts[0]);
        registry_script_close(calls->scripts[1]);
        mem_free(calls);
    }
}

/* jobs.c - waits for a free place, starts the child, and passes its rows on.
 *
 * A timer runs only while a job exists. It enforces the time limits, and writes
 * a row, because only a write shows that the caller has left.
 *
 * At a low priority, a job gets a tenth of the processor time of each busy
 * thread, and can reach its time limit with little work done. So a short job is
 * favoured at first: it keeps the broker's priority for JOB_FAVOURED_CPU_MS.
 * Users without alter on the cluster share one such place, so their jobs cannot
 * starve the broker. */
#include "server/admin/jobs.h"

#include "server/admin/admin_private.h"
#include "server/admin/job_input.h"
#include "security/audit/audit.h"
#include "base/units.h"
#include "io/loop/child.h"

#include <signal.h>

enum {
    JOBS_QUEUED_MAX = 32,
    JOB_TICK_MS = 250,
    JOB_QUEUE_MS = 5000,
    JOB_READER_MS = 60000,      /* all waits for the caller together */
    JOB_READER_YIELD_MS = 3000, /* the same, if another job needs the place */
    JOB_TERMINATE_MS = 5000,    /* for a long job to end after SIGTERM */
    JOB_FAVOURED_CPU_MS = 3000, /* covers a whole run of the playground */
};

/* Users without alter on the cluster leave places for plans and for
 * administrators, and each of them leaves some for the other users. */
struct job_places {
    int all;
    int plain;
    int of_plain_user;
};

static const struct job_places job_short_places = {4, 3, 2};
static const struct job_places job_long_places = {16, 12, 4};

enum job_phase { JOB_QUEUED, JOB_RUNS, JOB_AWAITS_READER, JOB_PHASES };

/* In the arena of the call. */
struct job {
    struct admin_call *call;
    const struct job_kind *kind;
    struct str input;
    struct env *env;
    struct list node; /* in jobs_queue or jobs_running */
    struct child *child;
    struct env_timer tick;
    enum job_phase phase;
    int64_t phase_begun_ms;
    int64_t spent_ms[JOB_PHASES];
    int64_t timeout_ms;
    int64_t kill_at_ms;  /* after SIGTERM; 0: none was sent */
    const char *failure; /* why the broker ended it; NULL: it has not */
    bool is_plain;       /* its caller may not alter the cluster */
    bool is_favoured;    /* it has not been given its low priority yet */
    bool is_within_row;  /* the last output did not end with a newline */
};

static void job_run(struct job *job);

static void job_enter(struct job *job, enum job_phase phase)
{
    int64_t now_ms = env_now_ms(job->env);

    job->spent_ms[job->phase] += now_ms - job->phase_begun_ms;
    job->phase = phase;
    job->phase_begun_ms = now_ms;
}

static void job_set_tick(struct job *job)
{
    int64_t left_ms = job->timeout_ms - job->spent_ms[JOB_RUNS];

    env_timer_set(job->env, &job->tick,
                  job->phase == JOB_RUNS && job->kill_at_ms == 0
                      ? MIN(left_ms, (int64_t)JOB_TICK_MS)
                      : JOB_TICK_MS);
}

/* gone: a running job that does not count; may be NULL. */
static bool job_may_run(const struct job *job, const struct job *gone)
{
    const struct list *running = &job->call->admin->jobs_running;
    const struct job_places *places =
        job->kind->is_long ? &job_long_places : &job_short_places;
    int all = 0;
    int plain = 0;
    int own = 0;

    for (const struct list *at = running->next; at != running; at = at->next) {
        const struct job *other = container_of(at, struct job, node);

        if ((gone != NULL && other == gone) ||
            other->kind->is_long != job->kind->is_long) {
            continue;
        }
        all++;
        plain += other->is_plain;
        own += str_eq(other->call->principal->name, job->call->principal->name);
    }
    return all < places->all &&
           (!job->is_plain ||
            (plain < places->plain && own < places->of_plain_user));
}

/* Whether a queued job could run in place of this one. */
static bool job_is_in_the_way(const struct job *job)
{
    const struct list *queue = &job->call->admin->jobs_queue;

    for (const struct list *at = queue->next; at != queue; at = at->next) {
        const struct job *queued = container_of(at, struct job, node);

        if (queued->kind->is_long == job->kind->is_long &&
            job_may_run(queued, job)) {
            return true;
        }
    }
    return false;
}

static bool job_may_be_favoured(const struct job *job)
{
    const struct list *running = &job->call->admin->jobs_running;

    for (const struct list *at = running->next; at != running; at = at->next) {
        const struct job *other = container_of(at, struct job, node);

        if (job->is_plain && other->is_plain && other->is_favoured) {
            return false;
        }
    }
    return !job->kind->is_long;
}

/* Starts the queued jobs that may run, the oldest first. */
static void jobs_run_queued(struct admin *admin)
{
    struct list *at = admin->jobs_queue.next;

    while (at != &admin->jobs_queue) {
        struct job *job = container_of(at, struct job, node);

        at = at->next;
        if (job_may_run(job, NULL)) {
            list_remove(&job->node);
            admin->jobs_queued--;
            job_run(job);
        }
    }
}

/* Frees the job's place, or takes it from the queue. It may be repeated. */
static void job_leave(struct job *job)
{
    struct admin *admin = job->call->admin;

    env_timer_stop(job->env, &job->tick);
    if (list_is_empty(&job->node)) {
        return;
    }
    list_remove(&job->node);
    if (job->phase == JOB_QUEUED) {
        admin->jobs_queued--;
    } else {
        jobs_run_queued(admin);
    }
}

static const char *job_timeout_text(const struct job *job)
{
    struct arena *arena = &job->call->arena;
    const char *verb = job->call->verb->name;

    if (job->kind->members != NULL) {
        return arena_printf(arena,
                            "%s took longer than %s: ask for less, or use the "
                            "command line",
                            verb, units_duration_text(arena, job->timeout_ms))
            .ptr;
    }
    return arena_printf(arena, "the %s took longer than %s%s",
                        strcmp(verb, "sql") == 0 ? "query" : verb,
                        units_duration_text(arena, job->timeout_ms),
                        job->timeout_ms < JOB_TIMEOUT_MS
                            ? "; --timeout allows more"
                            : ", the limit for other machines: ask for less, "
                              "or run it on the machine of a broker")
        .ptr;
}

static struct access job_access(const struct job *job)
{
    return (struct access){job->kind->on_topic, ACL_TOPIC,
                           admin_text(job->call, "topic")};
}

static bool job_has_right(const struct job *job)
{
    return job->kind->on_topic == ACL_OPERATION_UNKNOWN ||
           admin_allows(job->call, job_access(job));
}

static void job_ended(void *arg, const char *failure)
{
    struct job *job = arg;
    struct admin_call *call = job->call;

    job_leave(job);
    if (str_eq(str_of(failure),
               arena_printf(&call->arena, "exit code %d", JOB_EXIT_ANSWERED))) {
        fputc('\n', call->out);
        admin_end(call);
        return;
    }
    if (job->is_within_row) {
        fprintf(call->out, "%c\n", ASK_CANCEL);
    }
    if (job->failure != NULL) {
        if (job_has_right(job) || admin_require(call, job_access(job))) {
            admin_fail(call, "%s", job->failure);
        }
    } else if (str_eq(str_of(failure),
                      arena_printf(&call->arena, "signal %d", SIGXCPU))) {
        admin_fail(call, "%s", job_timeout_text(job));
    } else if (failure != NULL) {
        admin_fail(call,
                   "the broker's process for this command failed (%s). It has "
                   "%d MiB of memory: ask for less, or run the command on the "
                   "machine of a broker",
                   failure, JOB_MEMORY_BYTES >> 20);
    } else {
        admin_done(call);
    }
}

static void job_stop(struct job *job, const char *failure)
{
    job->failure = failure;
    if (job->child == NULL) {
        job_ended(job, NULL);
    } else if (job->kind->is_long && job->kill_at_ms == 0 &&
               job->call->admin->done == NULL) {
        job->kill_at_ms = env_now_ms(job->env) + JOB_TERMINATE_MS;
        child_terminate(job->child);
        job_set_tick(job);
    } else {
        child_kill(job->child);
        job_leave(job);
    }
}

static const char *job_busy_text(const struct job *job)
{
    return job->kind->is_long
               ? "the broker is busy with other tails and replays: close "
                 "some, or ask another broker"
               : "the broker is busy with other queries and plans: try again, "
                 "or ask another broker";
}

/* After SIGTERM: kills the job when its time is over, or the broker stops. */
static void job_await_end(struct job *job)
{
    if (env_now_ms(job->env) < job->kill_at_ms &&
        job->call->admin->done == NULL) {
        job_set_tick(job);
    } else {
        job_stop(job, job->failure);
    }
}

static void job_tick(struct env_timer *timer)
{
    struct job *job = container_of(timer, struct job, tick);
    struct admin_call *call = job->call;

    job_enter(job, job->phase);
    if (job->is_favoured && child_cpu_ms(job->child) >= JOB_FAVOURED_CPU_MS) {
        job->is_favoured = false;
        child_lower_priority(job->child);
    }
    if (job->phase != JOB_AWAITS_READER && !job->is_within_row) {
        JSON_ROW(call->out, JSON_BOOL("running", true));
        (void)admin_send_rows(call);
    }
    if (job->kill_at_ms != 0) {
        job_await_end(job);
    } else if (call->is_gone || call->admin->done != NULL) {
        job_stop(job, "the broker is stopping");
    } else if (!job_has_right(job)) {
        job_stop(job, "the right on the topic was revoked");
    } else if (job->phase == JOB_QUEUED &&
               job->spent_ms[JOB_QUEUED] >= JOB_QUEUE_MS) {
        job_stop(job, job_busy_text(job));
    } else if (job->spent_ms[JOB_RUNS] >= job->timeout_ms) {
        job_stop(job, job_timeout_text(job));
    } else if (job->spent_ms[JOB_AWAITS_READER] >= JOB_READER_MS) {
        job_stop(job, "the query waited too long for the reader of its "
                      "output; write the output to a file");
    } else if (job->phase == JOB_AWAITS_READER &&
               job->spent_ms[JOB_AWAITS_READER] >= JOB_READER_YIELD_MS &&
               job_is_in_the_way(job)) {
        job_stop(job, "the query waited for the reader of its output, and "
                      "another command needed its place; write the output to "
                      "a file");
    } else {
        job_set_tick(job);
    }
}

static void job_read_on(struct admin_call *call)
{
    struct job *job = call->own;

    job_enter(job, JOB_RUNS);
    if (job->kind->is_long) {
        job->spent_ms[JOB_AWAITS_READER] = 0;
    }
    if (call->is_gone && job->failure == NULL) {
        job_stop(job, "the caller has left");
    }
    child_read(job->child);
}

static void job_output(void *arg, struct str bytes)
{
    struct job *job = arg;

    fwrite(bytes.ptr, 1, bytes.len, job->call->out);
    job->is_within_row = bytes.ptr[bytes.len - 1] != '\n';
    job_enter(job, JOB_AWAITS_READER);
    admin_continue(job->call, job_read_on);
}

static void job_connected(void *arg, int socket)
{
    const struct job *job = arg;

    admin_adopt(job->call->admin, socket, job->call->principal, job->call->peer,
                job->kind->filters_rows);
}

static void job_started(void *arg)
{
    struct job *job = arg;

    job->is_favoured = job->kind->gives_way && job_may_be_favoured(job);
    if (job->kind->gives_way && !job->is_favoured) {
        child_lower_priority(job->child);
    }
    job_enter(job, JOB_RUNS);
    child_read(job->child);
}

static void job_run(struct job *job)
{
    static const char *const argv[] = {"tidemark", JOB_ARGUMENT, NULL};
    struct admin_call *call = job->call;

    list_push(&call->admin->jobs_running, &job->node);
    job_enter(job, JOB_RUNS);
    job_set_tick(job);
    job->child = child_start(&(struct child_options){
        .loop = controller_loop(call->options->controller),
        .argv = argv,
        .input = job->input,
        .started = job_started,
        .connected = job_connected,
        .output = job_output,
        .ended = job_ended,
        .arg = job});
}

/* The audit log gets the query with its parameters, or else the name of the
 * topic or group. */
static void job_audit(struct admin_call *call)
{
    struct str subject = jsontree_bytes(call->request, "query", &call->arena);
    struct str params = admin_text(call, "params");

    if (subject.len > 0 && params.len > 0) {
        subject = arena_printf(&call->arena, "%.*s\n-- params: %.*s",
                               STR_ARG(subject), STR_ARG(params));
    }
    subject = str_is_null(subject) ? admin_text(call, "topic") : subject;
    subject = str_is_null(subject) ? admin_text(call, "group") : subject;
    audit_record(controller_audit(call->options->controller),
                 &(struct audit_event){.kind = AUDIT_QUERY,
                                       .principal = call->principal->name,
                                       .address = call->peer,
                                       .request = str_of(call->verb->name),
                                       .reason = subject});
}

/* False: the call has failed. */
static bool job_check(struct job *job)
{
    struct admin_call *call = job->call;
    struct why why = {""};

    if (job->kind->on_topic != ACL_OPERATION_UNKNOWN &&
        !admin_require_topic(call, job->kind->on_topic)) {
        return false;
    }
    if (job_input_write(call, job->kind, &job->input, &why) != ERR_NONE) {
        admin_fail(call, "%s", why.text);
        return false;
    }
    return true;
}

void job_start(struct admin_call *call, const struct job_kind *kind)
{
    struct job *job = ARENA_NEW(&call->arena, struct job);
    struct admin *admin = call->admin;
    int64_t asked_ms = jsontree_number(call->request, "timeout_ms");
    int64_t most_ms = kind->is_long ? INT64_MAX : JOB_TIMEOUT_MS;

    call->own = job;
    job->call = call;
    job->kind = kind;
    if (!job_check(job)) {
        return;
    }
    job->env = loop_env(controller_loop(call->options->controller));
    job->tick.fire = job_tick;
    job->phase_begun_ms = env_now_ms(job->env);
    job->timeout_ms = asked_ms > 0 ? MIN(asked_ms, most_ms) : most_ms;
    job->is_plain = !admin_allows(call, access_to_cluster(ACL_ALTER));
    list_init(&job->node);
    if (call->origin != ADMIN_FROM_REFRESH) {
        job_audit(call);
    }
    if (job_may_run(job, NULL)) {
        job_run(job);
    } else if (admin->jobs_queued < JOBS_QUEUED_MAX) {
        list_push(&admin->jobs_queue, &job->node);
        admin->jobs_queued++;
        job_set_tick(job);
    } else {
        admin_fail(call, "%s", job_busy_text(job));
    }
}

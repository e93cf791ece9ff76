/* lane_host.c - a lane at work: what lane_core.h says is done here.
 *
 * Whatever happens (a batch comes, a plugin has decided, something is on disk)
 * is a result in a queue. lane_host_run() reports one after the other to the
 * lane, and carries out the effects of each before the next.
 *
 * Batches wait outside until the lane is open, has room, and has its plugin.
 * While it is full, replica_is_full() stops reading from its clients. */
#include "plugin/route/lane_host_private.h"

#include "plugin/attach/plugin_manager.h"
#include "base/mem.h"
#include "base/must.h"
#include "plugin/route/drain.h"

enum {
    LANE_HOST_TICK_MS = 1000,
    LANE_HOST_WARY_MS = 1000, /* see lane_request.follows_refusal */
    /* A dead producer never repeats its batch, and a living one has by then. */
    LANE_HOST_RETRY_WINDOW_MS = 300000,
};

void lane_host_report(struct lane_host *host, struct job_result *result,
                      void (*report)(struct lane_host *host,
                                     struct job_result *result))
{
    result->report = report;
    list_push(&host->results, &result->node);
    lane_host_run(host);
}

/* Wakes up in a second, if there are requests. */
static void lane_host_tick_maybe(struct lane_host *host)
{
    if (!host->is_ticking &&
        (!list_is_empty(&host->jobs) || !list_is_empty(&host->waiting))) {
        host->is_ticking = true;
        env_timer_set(host->env, &host->tick, LANE_HOST_TICK_MS);
    }
}

static void lane_host_arrived(struct lane_host *host, struct job_result *result)
{
    struct job *job = container_of(result, struct job, result);
    int64_t wall_ms = env_wall_ms(host->env);

    list_push(&host->jobs, &job->node);
    lane_host_tick_maybe(host);
    job->request.stamp_ms = env_stamp_time(host->env, wall_ms);
    lane_arrive(host->lane, &job->request, env_expiry_time(host->env, wall_ms),
                &host->effects);
}

static void lane_host_refuse(struct route_append *asker, enum err err)
{
    list_remove(&asker->node);
    asker->err = err;
    call_return(&asker->call);
}

void lane_host_note_refusal(struct lane_host *host)
{
    host->wary_until_ms = env_now_ms(host->env) + LANE_HOST_WARY_MS;
}

void lane_host_refuse_waiting(struct lane_host *host, enum err err)
{
    struct list waiting;

    lane_host_note_refusal(host);
    list_init(&waiting);
    list_move(&host->waiting, &waiting);
    while (!list_is_empty(&waiting)) {
        replica_note_refusal(host->replica, HOLDUP_LANE);
        lane_host_refuse(container_of(waiting.next, struct route_append, node),
                         err);
    }
}

/* The job for a batch, or NULL if it has to wait. The topic is read after the
 * plugins, so it is not the older one. A new codec comes with a new leader
 * epoch, so the plugins must be those of the lane's own epoch. */
static struct job *lane_host_new_job(struct lane_host *host,
                                     struct route_append *asker)
{
    const struct delivery_target *own = &host->own;
    struct plugin_set *plugins =
        plugin_manager_find(route_plugins(host->route), own->topic_id);
    const struct image *image = route_image(host->route);
    const struct topic *topic = image_find_topic_id(image, own->topic_id);
    const struct topic *dead_letters =
        homes_find_dead_letters(image, topic, own->partition);

    if (topic == NULL ||
        topic->partitions[own->partition].leader_epoch != own->leader_epoch) {
        lane_host_retry_later(host, "its leader is changing");
    } else if (barrier_pauses(topic->barrier)) {
        lane_host_retry_later(host, "its partitioning is changing");
    } else if (!plugin_set_fits(plugins, topic)) {
        lane_host_retry_later(host, "its plugins are being loaded");
    } else if (dead_letters == NULL && topic_has_dead_letters(topic)) {
        lane_host_retry_later(host, "its dead-letter topic is being created");
    } else if (!drain_enter(route_drain_state(host->route))) {
        lane_host_retry_later(host, "a broker is stopping");
    } else {
        return job_new(host, asker, topic, dead_letters, plugins);
    }
    plugin_set_unref(plugins);
    return NULL;
}

/* Lets the first waiting batch in. Returns false if no batch can go on. */
static bool lane_host_admit(struct lane_host *host)
{
    struct route_append *asker;
    struct job *job;

    if (host->state != LANE_HOST_OPEN || lane_is_full(host->lane) ||
        list_is_empty(&host->waiting)) {
        return false;
    }
    if (drain_is_stopping(route_drain_state(host->route))) {
        lane_host_refuse_waiting(host, ERR_NOT_LEADER_OR_FOLLOWER);
        return false;
    }
    asker = container_of(host->waiting.next, struct route_append, node);
    job = lane_host_new_job(host, asker);
    if (job == NULL) {
        return false;
    }
    list_remove(&asker->node);
    host->waited_ms = 0;
    host->jobs_count++;
    job->now_ms = env_now_ms(host->env);
    job->request.follows_refusal = asker->arrived_ms <= host->wary_until_ms;
    job->result.report = lane_host_arrived;
    list_push(&host->results, &job->result.node);
    return true;
}

/* The next result for the lane, or NULL. Waiting batches come last. */
static struct job_result *lane_host_next(struct lane_host *host)
{
    while (list_is_empty(&host->results)) {
        if (!lane_host_admit(host)) {
            return NULL;
        }
    }
    return container_of(list_pop(&host->results), struct job_result, node);
}

void lane_host_run(struct lane_host *host)
{
    struct job_result *result;

    if (host->is_running) {
        return;
    }
    host->is_running = true;
    while ((result = lane_host_next(host)) != NULL) {
        result->report(host, result);
        lane_host_perform_all(host);
    }
    host->is_running = false;
    if (host->state == LANE_HOST_OPEN) {
        replica_set_full(host->replica, lane_is_full(host->lane));
    }
    lane_host_free_maybe(host);
}

/* --- gates --- */

struct lane_host_ending {
    struct job_result result;
    int64_t client_id;
    int64_t serial;
    int16_t epoch;
};

static void lane_host_ended(struct lane_host *host, struct job_result *result)
{
    struct lane_host_ending *ending =
        container_of(result, struct lane_host_ending, result);

    lane_gate_closed(host->lane, ending->client_id, ending->serial,
                     ending->epoch, &host->effects);
    mem_free(ending);
}

/* Waiting batches of the transaction are refused, so the lane never sees a
 * serial after its end. A lane that opens later asks for the open gates. */
void lane_host_gate_closed(struct replica_guest *guest, int64_t client_id,
                           int64_t serial, int16_t epoch)
{
    struct lane_host *host = container_of(guest, struct lane_host, guest);
    struct lane_host_ending *ending;

    list_each_safe(node, &host->waiting)
    {
        struct route_append *asker =
            container_of(node, struct route_append, node);
        const struct gate_admission *admission = &asker->admission;

        if (admission->serial == serial &&
            admission->producer_id == client_id) {
            lane_host_refuse(asker, lane_gate_error(admission->epoch, epoch));
        }
    }
    if (host->lane != NULL) {
        ending = MEM_NEW(struct lane_host_ending);
        *ending = (struct lane_host_ending){
            .client_id = client_id, .serial = serial, .epoch = epoch};
        lane_host_report(host, &ending->result, lane_host_ended);
    }
}

/* --- time --- */

static void lane_host_left(struct lane_host *host, struct job_result *result)
{
    struct job *job = container_of(result, struct job, leave);

    lane_leave(host->lane, &job->request, &host->effects);
}

/* Whether the client can be answered although its batch goes on. */
static bool lane_host_may_leave(const struct job *job)
{
    return !job->is_busy || (job->write.replica != NULL &&
                             replica_append_is_written(&job->write));
}

static void lane_host_note_stall(struct lane_host *host,
                                 const struct route_append *asker,
                                 int64_t now_ms)
{
    if (now_ms - asker->arrived_ms >= HOLDUP_STALL_MS) {
        replica_note_refusal(host->replica, HOLDUP_STALL);
    }
}

static void lane_host_give_up_late(struct lane_host *host, int64_t now_ms)
{
    list_each_safe(node, &host->waiting)
    {
        struct route_append *asker =
            container_of(node, struct route_append, node);

        lane_host_note_stall(host, asker, now_ms);
        if (asker->deadline_ms <= now_ms) {
            host->wary_until_ms = now_ms + LANE_HOST_WARY_MS;
            lane_host_refuse(asker, ERR_REQUEST_TIMED_OUT);
        }
    }
    list_each(node, &host->jobs)
    {
        struct job *job = container_of(node, struct job, node);

        if (job->asker == NULL || job->is_answered) {
            continue;
        }
        lane_host_note_stall(host, job->asker, now_ms);
        if (job->asker->deadline_ms > now_ms) {
            continue;
        }
        job->is_late = true;
        if (lane_host_may_leave(job)) {
            if (job->is_whole && job->write.replica == NULL) {
                job_keep_batch(job); /* it waits for its turn */
            }
            job->leave.report = lane_host_left;
            list_push(&host->results, &job->leave.node);
            lane_host_answer(job, ERR_REQUEST_TIMED_OUT, false, -1);
            lane_host_unbusy(job);
        }
    }
}

static void lane_host_forget(struct lane_host *host, struct job_result *result)
{
    (void)result;
    lane_tick(host->lane, env_expiry_now(host->env), &host->effects);
}

/* Now and then the lane forgets clients that were silent for long. */
static void lane_host_forget_maybe(struct lane_host *host, int64_t now_ms)
{
    if (host->state == LANE_HOST_OPEN && host->forget_at_ms <= now_ms) {
        host->forget_at_ms = now_ms + PRODUCER_SHED_MS;
        host->forget.report = lane_host_forget;
        list_push(&host->results, &host->forget.node);
    }
}

void lane_host_tick(struct env_timer *timer)
{
    struct lane_host *host = container_of(timer, struct lane_host, tick);
    int64_t now_ms = env_now_ms(host->env);

    host->is_ticking = false;
    lane_host_forget_maybe(host, now_ms);
    lane_host_give_up_late(host, now_ms);
    lane_host_tick_maybe(host);
    /* An idle lane must free its memory too: other topics may need it. */
    if (!host->is_ticking && host->lane != NULL && lane_is_large(host->lane)) {
        env_timer_set(host->env, timer, PRODUCER_SHED_MS);
    }
    lane_host_run(host);
}

/* --- before a change of the partitioning --- */

static void lane_host_probe_all(struct lane_host *host,
                                struct job_result *result)
{
    (void)result;
    host->lacks_parts = lane_probe_all(
        host->lane, env_expiry_now(host->env) - LANE_HOST_RETRY_WINDOW_MS,
        &host->effects);
}

enum route_quiet lane_host_inspect(struct lane_host *host)
{
    must(!host->is_running); /* so the result is reported at once */
    lane_host_load(host);
    if (host->state != LANE_HOST_OPEN) {
        return ROUTE_OPENING;
    }
    lane_host_report(host, &host->inspection, lane_host_probe_all);
    return host->lacks_parts      ? ROUTE_HALF_STORED
           : host->jobs_count > 0 ? ROUTE_BUSY
                                  : ROUTE_IDLE;
}

/* --- arriving --- */

void lane_host_take(struct lane_host *host, struct route_append *asker)
{
    must(host->state != LANE_HOST_CLOSED); /* its replica is open */
    asker->arrived_ms = env_now_ms(host->env);
    if (replica_is_wary(host->replica)) {
        host->wary_until_ms = MAX(host->wary_until_ms, asker->arrived_ms);
    }
    asker->deadline_ms =
        asker->arrived_ms + MAX(asker->timeout_ms, LANE_HOST_TICK_MS);
    list_push(&host->waiting, &asker->node);
    lane_host_tick_maybe(host);
    lane_host_load_maybe(host);
    lane_host_run(host);
}

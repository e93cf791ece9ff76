/* hosted.c - a lane at work: what lane_core.h says is done here.
 *
 * Whatever happens (a batch comes, a plugin has decided, something is on disk)
 * is a result in a queue. hosted_run() reports one after the other to the lane,
 * and carries out the effects of each before the next.
 *
 * Batches wait outside until the lane is open, has room, and has its plugin.
 * While it is full, replica_is_full() stops reading from its clients. */
#include "route/hosted_private.h"

#include "attach/plugin_manager.h"
#include "base/mem.h"
#include "base/must.h"

enum {
    HOSTED_TICK_MS = 1000,
    HOSTED_FORGET_MS = 60000, /* between two looks at silent clients */
    HOSTED_WARY_MS = 1000,    /* see lane_request.follows_refusal */
};

void hosted_report(struct hosted *hosted, struct job_result *result,
                   void (*report)(struct hosted *hosted,
                                  struct job_result *result))
{
    result->report = report;
    list_push(&hosted->results, &result->node);
    hosted_run(hosted);
}

/* Wakes up in a second, if there are requests. */
static void hosted_tick_maybe(struct hosted *hosted)
{
    if (!hosted->is_ticking &&
        (!list_is_empty(&hosted->jobs) || !list_is_empty(&hosted->waiting))) {
        hosted->is_ticking = true;
        env_timer_set(hosted->env, &hosted->tick, HOSTED_TICK_MS);
    }
}

static void hosted_arrived(struct hosted *hosted, struct job_result *result)
{
    struct job *job = container_of(result, struct job, result);

    list_push(&hosted->jobs, &job->node);
    hosted_tick_maybe(hosted);
    lane_arrive(hosted->lane, &job->request, env_wall_ms(hosted->env),
                &hosted->effects);
}

static void hosted_refuse(struct route_append *asker, enum err err)
{
    list_remove(&asker->node);
    asker->err = err;
    call_return(&asker->call);
}

void hosted_note_refusal(struct hosted *hosted)
{
    hosted->wary_until_ms = env_now_ms(hosted->env) + HOSTED_WARY_MS;
}

void hosted_refuse_waiting(struct hosted *hosted, enum err err)
{
    struct list waiting;

    hosted_note_refusal(hosted);
    list_init(&waiting);
    list_move(&hosted->waiting, &waiting);
    while (!list_is_empty(&waiting)) {
        hosted_refuse(container_of(waiting.next, struct route_append, node),
                      err);
    }
}

/* The job for a batch, or NULL if it has to wait. The topic is read after the
 * plugins, so it is not the older one. A new codec comes with a new leader
 * epoch, so the plugins must be those of the lane's own epoch. */
static struct job *hosted_new_job(struct hosted *hosted,
                                  struct route_append *asker)
{
    const struct delivery_target *own = &hosted->own;
    struct plugin_set *plugins =
        plugin_manager_find(route_plugins(hosted->route), own->topic_id);
    const struct image *image = route_image(hosted->route);
    const struct topic *topic = image_find_topic_id(image, own->topic_id);
    const struct topic *dead_letters =
        homes_find_dead_letters(image, topic, own->partition);

    if (topic == NULL ||
        topic->partitions[own->partition].leader_epoch != own->leader_epoch) {
        hosted_retry_later(hosted, "its leader is changing");
    } else if (!plugin_set_fits(plugins, topic)) {
        hosted_retry_later(hosted, "its plugins are being loaded");
    } else if (dead_letters == NULL && topic_has_dead_letters(topic)) {
        hosted_retry_later(hosted, "its dead-letter topic is being created");
    } else {
        return job_new(hosted, asker, topic, dead_letters, plugins);
    }
    plugin_set_unref(plugins);
    return NULL;
}

/* Lets the first waiting batch in. Returns false if no batch can go on. */
static bool hosted_admit(struct hosted *hosted)
{
    struct route_append *asker;
    struct job *job;

    if (hosted->state != HOSTED_OPEN || lane_is_full(hosted->lane) ||
        list_is_empty(&hosted->waiting)) {
        return false;
    }
    asker = container_of(hosted->waiting.next, struct route_append, node);
    job = hosted_new_job(hosted, asker);
    if (job == NULL) {
        return false;
    }
    list_remove(&asker->node);
    hosted->waited_ms = 0;
    hosted->jobs_count++;
    job->now_ms = env_now_ms(hosted->env);
    job->request.follows_refusal = asker->arrived_ms <= hosted->wary_until_ms;
    job->result.report = hosted_arrived;
    list_push(&hosted->results, &job->result.node);
    return true;
}

/* The next result for the lane, or NULL. Waiting batches come last. */
static struct job_result *hosted_next(struct hosted *hosted)
{
    while (list_is_empty(&hosted->results)) {
        if (!hosted_admit(hosted)) {
            return NULL;
        }
    }
    return container_of(list_pop(&hosted->results), struct job_result, node);
}

void hosted_run(struct hosted *hosted)
{
    struct job_result *result;

    if (hosted->is_running) {
        return;
    }
    hosted->is_running = true;
    while ((result = hosted_next(hosted)) != NULL) {
        result->report(hosted, result);
        hosted_perform_all(hosted);
    }
    hosted->is_running = false;
    if (hosted->state == HOSTED_OPEN) {
        replica_set_full(hosted->replica, lane_is_full(hosted->lane));
    }
    hosted_free_maybe(hosted);
}

/* --- gates --- */

struct hosted_ending {
    struct job_result result;
    int64_t client_id;
    int64_t serial;
    int16_t epoch;
};

static void hosted_ended(struct hosted *hosted, struct job_result *result)
{
    struct hosted_ending *ending =
        container_of(result, struct hosted_ending, result);

    lane_gate_closed(hosted->lane, ending->client_id, ending->serial,
                     ending->epoch, &hosted->effects);
    mem_free(ending);
}

/* Waiting batches of the transaction are refused, so the lane never sees a
 * serial after its end. A lane that opens later asks for the open gates. */
void hosted_gate_closed(struct replica_guest *guest, int64_t client_id,
                        int64_t serial, int16_t epoch)
{
    struct hosted *hosted = container_of(guest, struct hosted, guest);
    struct hosted_ending *ending;

    list_each_safe(node, &hosted->waiting)
    {
        struct route_append *asker =
            container_of(node, struct route_append, node);
        const struct gate_admission *admission = &asker->admission;

        if (admission->serial == serial &&
            admission->producer_id == client_id) {
            hosted_refuse(asker, lane_gate_error(admission->epoch, epoch));
        }
    }
    if (hosted->lane != NULL) {
        ending = MEM_NEW(struct hosted_ending);
        *ending = (struct hosted_ending){
            .client_id = client_id, .serial = serial, .epoch = epoch};
        hosted_report(hosted, &ending->result, hosted_ended);
    }
}

/* --- time --- */

static void hosted_left(struct hosted *hosted, struct job_result *result)
{
    struct job *job = container_of(result, struct job, leave);

    lane_leave(hosted->lane, &job->request, &hosted->effects);
}

/* Whether the client can be answered although its batch goes on. */
static bool hosted_may_leave(const struct job *job)
{
    return !job->is_busy || (job->write.replica != NULL &&
                             replica_append_is_written(&job->write));
}

static void hosted_give_up_late(struct hosted *hosted, int64_t now_ms)
{
    list_each_safe(node, &hosted->waiting)
    {
        struct route_append *asker =
            container_of(node, struct route_append, node);

        if (asker->deadline_ms <= now_ms) {
            hosted->wary_until_ms = now_ms + HOSTED_WARY_MS;
            hosted_refuse(asker, ERR_REQUEST_TIMED_OUT);
        }
    }
    list_each(node, &hosted->jobs)
    {
        struct job *job = container_of(node, struct job, node);

        if (job->asker != NULL && !job->is_answered &&
            job->asker->deadline_ms <= now_ms && hosted_may_leave(job)) {
            if (job->is_whole && job->write.replica == NULL) {
                job_keep_batch(job); /* it waits for its turn */
            }
            job->leave.report = hosted_left;
            list_push(&hosted->results, &job->leave.node);
            hosted_answer(job, ERR_REQUEST_TIMED_OUT, false, -1);
            hosted_unbusy(job);
        }
    }
}

static void hosted_forget(struct hosted *hosted, struct job_result *result)
{
    (void)result;
    lane_tick(hosted->lane, env_wall_ms(hosted->env), &hosted->effects);
}

/* Now and then the lane forgets clients that were silent for long. */
static void hosted_forget_maybe(struct hosted *hosted, int64_t now_ms)
{
    if (hosted->state == HOSTED_OPEN && hosted->forget_at_ms <= now_ms) {
        hosted->forget_at_ms = now_ms + HOSTED_FORGET_MS;
        hosted->forget.report = hosted_forget;
        list_push(&hosted->results, &hosted->forget.node);
    }
}

void hosted_tick(struct env_timer *timer)
{
    struct hosted *hosted = container_of(timer, struct hosted, tick);
    int64_t now_ms = env_now_ms(hosted->env);

    hosted->is_ticking = false;
    hosted_forget_maybe(hosted, now_ms);
    hosted_give_up_late(hosted, now_ms);
    hosted_tick_maybe(hosted);
    hosted_run(hosted);
}

/* --- arriving --- */

void hosted_take(struct hosted *hosted, struct route_append *asker)
{
    must(hosted->state != HOSTED_CLOSED); /* its replica is open */
    asker->arrived_ms = env_now_ms(hosted->env);
    if (replica_is_wary(hosted->replica)) {
        hosted->wary_until_ms = MAX(hosted->wary_until_ms, asker->arrived_ms);
    }
    asker->deadline_ms =
        asker->arrived_ms + MAX(asker->timeout_ms, HOSTED_TICK_MS);
    list_push(&hosted->waiting, &asker->node);
    hosted_tick_maybe(hosted);
    hosted_load_maybe(hosted);
    hosted_run(hosted);
}

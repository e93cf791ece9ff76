/* lane_host_effects.c - what a lane asks for is done here, and what comes of it
 * is reported.
 *
 * Answers, batches at their plugin, whole batches, parts, the journal: each
 * effect begins something, whose end is a result for the lane. A batch that the
 * lane has released comes home to nobody, and is freed. */
#include "plugin/route/lane_host_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "io/loop/work_turn.h"
#include "plugin/route/drain.h"
#include "plugin/route/sift.h"

/* Frees the job if the lane has forgotten it and nothing needs it. */
static void lane_host_job_free_maybe(struct job *job)
{
    struct lane_host *host = job->host;

    if (!job->is_released || job->in_flight > 0 || job->asker != NULL) {
        return;
    }
    job_free(job);
    host->jobs_count--;
    lane_host_free_maybe(host);
}

/* The job's call or work has come home. False: the lane does not want to know
 * any more. */
static bool lane_host_back(struct job *job)
{
    job->in_flight--;
    if (!job->is_released) {
        return true;
    }
    lane_host_job_free_maybe(job);
    return false;
}

/* --- answers --- */

static void lane_host_answer_now(struct job *job)
{
    struct route_append *asker = job->asker;

    job->asker = NULL;
    /* After an error the replica may be gone. */
    asker->log_start_offset =
        asker->err || asker->moved
            ? -1
            : log_start_offset(replica_log(asker->replica));
    call_return(&asker->call);
}

void lane_host_unbusy(struct job *job)
{
    job->is_busy = false;
    if (job->is_answered && job->asker != NULL) {
        lane_host_answer_now(job);
    }
}

/* Tells the client and the operator why the lane has refused the batch. */
static void lane_host_explain_obstacle(const struct job *job, enum err err)
{
    struct lane_host *host = job->host;
    struct why *why = &job->asker->refusal.why;
    struct receipt_home home = job->request.home;

    if (job->request.obstacle == LANE_OBSTACLE_HOME) {
        (void)why_set(why, err,
                      "records of this producer belong in partition %d of "
                      "%s%s, which takes no writes now",
                      (int)home.partition, host->topic,
                      uuid_is_zero(home.topic) ? "" : ".dlq");
        return;
    }
    (void)why_set(why, err,
                  "new producers of %s wait, because limits.producer_memory of "
                  "broker %d is used up; `tidemark doctor` has the remedies",
                  host->topic, (int)host->own.leader);
    replica_note_producer_wait(host->replica);
    if (route_may_warn(host->route, env_now_ms(host->env))) {
        trace(TRACE_WARN, "%s", why->text);
    }
}

void lane_host_answer(struct job *job, enum err err, bool moved, int64_t offset)
{
    struct route_append *asker = job->asker;

    if (asker == NULL || job->is_answered) {
        return;
    }
    job->is_answered = true;
    asker->err = err;
    asker->moved = moved;
    asker->is_duplicate = job->request.is_duplicate;
    asker->is_identical = job->request.is_identical;
    asker->base_offset = moved ? -1 : offset;
    if (err && job->request.obstacle != LANE_OBSTACLE_NONE) {
        lane_host_explain_obstacle(job, err);
    } else if (err && !job->is_busy && err == job->decision.err) {
        refusal_copy(&job->refusal, asker->rules.keep, &asker->refusal);
    } else if (!err && !job->is_busy) {
        asker->refusal.report =
            arena_str(asker->rules.keep, sift_get_report(job, moved));
    }
    if (!job->is_busy) {
        lane_host_answer_now(job);
    }
}

/* --- the plugin --- */

static void lane_host_decided(struct lane_host *host, struct job_result *result)
{
    struct job *job = container_of(result, struct job, result);

    job->decision.now_ms = env_stamp_now(host->env);
    job->is_whole = job->decision.verdict == LANE_STAYS;
    host->splits_widely = job->parts_count >= LINGER_PARTS_MANY;
    lane_host_unbusy(job);
    lane_decided(host->lane, &job->request, &job->decision, &host->effects);
}

static void lane_host_worked(struct work *work)
{
    struct job *job = container_of(work, struct job, work);

    delivery_expect_receipts(job->host->route, -1);
    lane_host_unbusy(job);
    if (lane_host_back(job)) {
        lane_host_report(job->host, &job->result, lane_host_decided);
    }
}

static void lane_host_decide_run(struct work *work)
{
    struct job *job = container_of(work, struct job, work);

    if (!sift_decide(job)) {
        work_ask_for_turn();
    }
}

static void lane_host_cut_run(struct work *work)
{
    struct job *job = container_of(work, struct job, work);

    if (!sift_repeat(job)) {
        work_ask_for_turn();
    }
}

/* Topics take turns at the plugin threads, and so do the queues of a topic's
 * lanes. A lane is larger than LANE_QUEUES bytes, so the keys are distinct. */
static void lane_host_compute(struct job *job, void (*run)(struct work *work))
{
    job->is_busy = true;
    job->in_flight++;
    job->work = (struct work){.run = run,
                              .done = lane_host_worked,
                              .key = (uint64_t)(uintptr_t)job->host +
                                     lane_queue_of(&job->request),
                              .client = (uint64_t)(uintptr_t)job->plugins};
    delivery_expect_receipts(job->host->route, 1);
    env_compute(job->host->env, &job->work);
}

static void lane_host_ask(struct job *job)
{
    struct lane_host *host = job->host;

    if (!sift_is_needed(job)) {
        job->decision.verdict = LANE_STAYS;
        lane_host_report(host, &job->result, lane_host_decided);
    } else {
        lane_host_compute(job, lane_host_decide_run);
    }
}

static void lane_host_cut(struct job *job, const struct lane_effect *effect)
{
    if (job->asker == NULL) { /* nobody has the bytes any more */
        job->decision.verdict = LANE_REJECTED;
        job->decision.err = ERR_REQUEST_TIMED_OUT;
        lane_host_report(job->host, &job->result, lane_host_decided);
        return;
    }
    job_take_receipt(job, effect);
    lane_host_compute(job, lane_host_cut_run);
}

/* --- a whole batch --- */

static void lane_host_wrote(struct lane_host *host, struct job_result *result)
{
    struct job *job = container_of(result, struct job, result);
    const struct lane_wrote wrote = {
        .err = job->write.err,
        .is_stored = job->write.err == ERR_NONE,
        .offset = job->write.base_offset,
        .append_time_ms = job->append_time_ms,
    };

    if (delivery_is_uncertain(wrote.err)) {
        lane_host_break(host);
        return;
    }
    lane_wrote(host->lane, &job->request, &wrote, &host->effects);
}

/* The client's next batch may follow it, into the same sync. */
static void lane_host_wrote_first(struct lane_host *host,
                                  struct job_result *result)
{
    struct job *job = container_of(result, struct job, written);
    const struct lane_wrote wrote = {
        .offset = job->write.base_offset,
        .append_time_ms = job->append_time_ms,
    };

    lane_wrote(host->lane, &job->request, &wrote, &host->effects);
}

static void lane_host_write_waits(struct replica_append *append)
{
    struct job *job = container_of(append, struct job, write);

    if (!job->is_released) {
        lane_host_report(job->host, &job->written, lane_host_wrote_first);
    }
}

static void lane_host_written(struct replica_append *append)
{
    struct job *job = container_of(append, struct job, write);

    lane_host_unbusy(job);
    if (lane_host_back(job)) {
        lane_host_report(job->host, &job->result, lane_host_wrote);
    }
}

static void lane_host_write(struct job *job)
{
    job->is_busy = true;
    job->in_flight++;
    job->write = (struct replica_append){
        .replica = job->host->replica,
        .batch = job->batch,
        .bytes = job->batch_bytes,
        .acks = -1,
        .timeout_ms = INT32_MAX, /* lane_host_tick() keeps the client's */
        .through_guest = true,
        .is_in_order = true,
        .serial = job->request.serial,
        .on_disk = true,
        .written = lane_host_write_waits,
        .done = lane_host_written,
    };
    homes_release_own(job->host->homes);
    replica_append(&job->write);
}

/* --- parts --- */

/* A home whose pause is over. */
struct lane_host_home {
    struct job_result result;
    struct receipt_home home;
};

static void lane_host_home_resumed(struct lane_host *host,
                                   struct job_result *result)
{
    struct lane_host_home *ready =
        container_of(result, struct lane_host_home, result);

    lane_home_ready(host->lane, ready->home, &host->effects);
    mem_free(ready);
}

void lane_host_home_ready(void *arg, struct receipt_home home)
{
    struct lane_host_home *ready = MEM_NEW(struct lane_host_home);

    ready->home = home;
    lane_host_report(arg, &ready->result, lane_host_home_resumed);
}

/* The text of the refusal, in case the lane fails the batch for this part. */
static void lane_host_explain_loss(const struct job_send *send)
{
    struct job *job = send->job;
    const struct receipt_part *part = &job->parts[send - job->sends];

    job->decision.err = why_set(
        &job->refusal.why, ERR_POLICY_VIOLATION,
        "partition %d of %s%s cannot take records of this transaction (%s): "
        "abort the transaction",
        (int)part->home.partition, job->host->topic,
        uuid_is_zero(part->home.topic) ? "" : ".dlq",
        send->part.err == ERR_POLICY_VIOLATION
            ? "limits.transaction_partitions is reached"
            : "it was replaced, or has lost earlier records");
}

static void lane_host_part_came(struct lane_host *host,
                                struct job_result *result)
{
    struct job_send *send = container_of(result, struct job_send, result);
    struct job *job = send->job;

    if (job->request.serial != 0 && (send->part.result == LANE_PART_LOST ||
                                     send->part.result == LANE_PART_REFUSED)) {
        lane_host_explain_loss(send);
    }
    lane_sent(host->lane, &job->request, (int32_t)(send - job->sends),
              send->part.result, &host->effects);
}

static void lane_host_part_done(struct homes_part *part)
{
    struct job_send *send = container_of(part, struct job_send, part);

    if (lane_host_back(send->job)) {
        lane_host_report(send->job->host, &send->result, lane_host_part_came);
    }
}

/* A whole batch of the client may follow the part. */
static void lane_host_part_wrote(struct lane_host *host,
                                 struct job_result *result)
{
    struct job_send *send = container_of(result, struct job_send, written);

    lane_sent(host->lane, &send->job->request,
              (int32_t)(send - send->job->sends), LANE_PART_WRITTEN,
              &host->effects);
}

static void lane_host_part_waits(struct homes_part *part)
{
    struct job_send *send = container_of(part, struct job_send, part);

    if (!send->job->is_released) {
        lane_host_report(send->job->host, &send->written, lane_host_part_wrote);
    }
}

/* The producer id of the client's parts at this home. */
static int64_t lane_host_part_id(const struct lane_host *host,
                                 struct receipt_home home, int64_t id)
{
    return id >= 0 && !uuid_is_zero(home.topic)
               ? letter_producer_id(host->own.topic_id, host->incarnation, id)
               : id;
}

static void lane_host_send(struct job *job, const struct lane_effect *effect)
{
    struct lane_host *host = job->host;
    const struct receipt_part *part = &effect->parts[effect->index];
    struct job_send *send = &job->sends[effect->index];
    int64_t id = lane_host_part_id(host, part->home, effect->producer_id);

    must(!str_is_null(send->batch));
    cut_number(
        (uint8_t *)(uintptr_t)send->batch.ptr,
        &(struct cut_producer){.id = id,
                               .epoch = part->epoch,
                               .sequence = part->sequence,
                               .is_transactional = job->request.serial != 0});
    job->in_flight++;
    send->part.serial = job->request.serial;
    send->part.is_one_of_many = effect->parts_count >= LINGER_PARTS_MANY;
    send->part.written = lane_host_part_waits;
    send->part.done = lane_host_part_done;
    homes_send(host->homes, part->home, send->batch, &send->part);
}

/* --- probes --- */

struct lane_host_probe {
    struct job_result result;
    struct homes_part part;
    struct lane_host *host; /* NULL: the lane has ended */
    struct list node;
    struct receipt_home home;
    int64_t producer_id;
};

static void lane_host_probed(struct lane_host *host, struct job_result *result)
{
    struct lane_host_probe *probe =
        container_of(result, struct lane_host_probe, result);

    lane_probed(host->lane, probe->producer_id, probe->home, &probe->part.probe,
                &host->effects);
    mem_free(probe);
}

static void lane_host_probe_done(struct homes_part *part)
{
    struct lane_host_probe *probe =
        container_of(part, struct lane_host_probe, part);

    if (probe->host == NULL) {
        mem_free(probe);
        return;
    }
    list_remove(&probe->node);
    lane_host_report(probe->host, &probe->result, lane_host_probed);
}

static void lane_host_probe(struct lane_host *host,
                            const struct lane_effect *effect)
{
    struct lane_host_probe *probe = MEM_NEW(struct lane_host_probe);

    probe->host = host;
    probe->home = effect->home;
    probe->producer_id = effect->producer_id;
    probe->part.done = lane_host_probe_done;
    list_push(&host->probes, &probe->node);
    homes_probe(host->homes, probe->home,
                lane_host_part_id(host, probe->home, probe->producer_id),
                &probe->part);
}

void lane_host_abandon_probes(struct lane_host *host)
{
    struct list *node;

    while ((node = list_pop(&host->probes)) != NULL) {
        container_of(node, struct lane_host_probe, node)->host = NULL;
    }
}

/* --- the journal --- */

/* What the lane is to hear of entries that were written together. */
struct lane_host_entries {
    struct job_result result;
    uint32_t count;
    enum err err;
    int64_t offset; /* of the first */
};

/* One entry at a time: the effects of each come before the next. */
static void lane_host_journaled(struct lane_host *host,
                                struct job_result *result)
{
    struct lane_host_entries *entries =
        container_of(result, struct lane_host_entries, result);
    uint64_t write = host->entry_next++;

    if (entries->err) {
        host->entry_next = host->entry_last + 1;
        host->journal_failed = false;
        entries->count = 0;
    } else if (--entries->count > 0) {
        list_push_first(&host->results, &result->node);
    }
    lane_journaled(host->lane, write, entries->err, entries->offset++,
                   &host->effects);
    if (entries->count == 0) {
        mem_free(entries);
    }
}

void lane_host_journal_wrote(void *arg, uint32_t count, enum err err,
                             int64_t offset)
{
    struct lane_host *host = arg;
    struct lane_host_entries *entries;

    if (delivery_is_uncertain(err)) {
        lane_host_break(host);
        return;
    }
    entries = MEM_NEW(struct lane_host_entries);
    entries->count = count;
    entries->err = err;
    entries->offset = offset;
    host->journal_failed = err != ERR_NONE;
    lane_host_report(host, &entries->result, lane_host_journaled);
}

/* Entries that the lane asks for after a failure, before it has heard of it,
 * have failed too. A broken lane writes none: they could follow a gap. */
static void lane_host_journal(struct lane_host *host,
                              const struct lane_effect *effect)
{
    if (host->entry_next == host->entry_last + 1) {
        host->entry_next = effect->write;
    }
    host->entry_last = effect->write;
    if (!host->journal_failed && host->state == LANE_HOST_OPEN) {
        journal_write(host->journal, effect->value, host->splits_widely);
    }
}

/* --- effects --- */

/* The lane has forgotten the batch; what it was still to hear is dropped. */
static void lane_host_release(struct job *job)
{
    job->is_released = true;
    drain_leave(route_drain_state(job->host->route));
    list_remove(&job->node);
    list_remove(&job->result.node);
    list_remove(&job->leave.node);
    list_remove(&job->written.node);
    /* While a plugin thread has the job, nothing was sent. */
    for (int32_t i = 0;
         !job->is_busy && job->sends != NULL && i < job->parts_count; i++) {
        list_remove(&job->sends[i].result.node);
        list_remove(&job->sends[i].written.node);
    }
    lane_host_job_free_maybe(job);
}

/* An effect that is about a batch. */
static void lane_host_perform_job(struct job *job,
                                  const struct lane_effect *effect)
{
    switch (effect->kind) {
    case LANE_ASK:
        lane_host_ask(job);
        break;
    case LANE_CUT:
        lane_host_cut(job, effect);
        break;
    case LANE_WRITE:
        lane_host_write(job);
        break;
    case LANE_SEND:
        lane_host_send(job, effect);
        break;
    case LANE_ANSWER:
        lane_host_answer(job, effect->err, effect->moved, effect->offset);
        break;
    case LANE_RELEASE:
        lane_host_release(job);
        break;
    case LANE_JOURNAL:
    case LANE_PROBE:
    case LANE_TRIM:
        must_not_reach();
    }
}

static void lane_host_perform(struct lane_host *host,
                              const struct lane_effect *effect)
{
    if (effect->kind == LANE_JOURNAL) {
        lane_host_journal(host, effect);
    } else if (effect->kind == LANE_PROBE) {
        lane_host_probe(host, effect);
    } else if (effect->kind == LANE_TRIM) {
        journal_trim(host->journal, effect->offset);
    } else {
        must(effect->request != NULL);
        lane_host_perform_job(
            container_of(effect->request, struct job, request), effect);
    }
}

void lane_host_perform_all(struct lane_host *host)
{
    for (uint32_t i = 0; i < host->effects.count; i++) {
        lane_host_perform(host, &host->effects.list[i]);
    }
    lane_effects_clear(&host->effects);
}

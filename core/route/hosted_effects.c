/* hosted_effects.c - what a lane asks for is done here, and what comes of it is
 * reported.
 *
 * Answers, batches at their plugin, whole batches, parts, the journal: each
 * effect begins something, whose end is a result for the lane. A batch that the
 * lane has released comes home to nobody, and is freed. */
#include "route/hosted_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "route/sift.h"

/* Frees the job if the lane has forgotten it and nothing needs it. */
static void hosted_job_free_maybe(struct job *job)
{
    struct hosted *hosted = job->hosted;

    if (!job->is_released || job->in_flight > 0 || job->asker != NULL) {
        return;
    }
    job_free(job);
    hosted->jobs_count--;
    hosted_free_maybe(hosted);
}

/* The job's call or work has come home. False: the lane does not want to know
 * any more. */
static bool hosted_back(struct job *job)
{
    job->in_flight--;
    if (!job->is_released) {
        return true;
    }
    hosted_job_free_maybe(job);
    return false;
}

/* --- answers --- */

static void hosted_answer_now(struct job *job)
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

void hosted_unbusy(struct job *job)
{
    job->is_busy = false;
    if (job->is_answered && job->asker != NULL) {
        hosted_answer_now(job);
    }
}

void hosted_answer(struct job *job, enum err err, bool moved, int64_t offset)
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
    if (err && !job->is_busy && err == job->decision.err) {
        refusal_copy(&job->refusal, asker->rules.keep, &asker->refusal);
    }
    if (!job->is_busy) {
        hosted_answer_now(job);
    }
}

/* --- the plugin --- */

static void hosted_decided(struct hosted *hosted, struct job_result *result)
{
    struct job *job = container_of(result, struct job, result);

    job->decision.now_ms = env_wall_ms(hosted->env);
    job->is_whole = job->decision.verdict == LANE_STAYS;
    hosted->splits_widely = job->parts_count >= LINGER_PARTS_MANY;
    hosted_unbusy(job);
    lane_decided(hosted->lane, &job->request, &job->decision, &hosted->effects);
}

static void hosted_worked(struct work *work)
{
    struct job *job = container_of(work, struct job, work);

    delivery_expect_receipts(job->hosted->route, -1);
    hosted_unbusy(job);
    if (hosted_back(job)) {
        hosted_report(job->hosted, &job->result, hosted_decided);
    }
}

static void hosted_decide_run(struct work *work)
{
    struct job *job = container_of(work, struct job, work);

    if (!job->is_released) {
        sift_decide(job);
    }
}

static void hosted_cut_run(struct work *work)
{
    struct job *job = container_of(work, struct job, work);

    if (!job->is_released) {
        sift_repeat(job);
    }
}

static void hosted_compute(struct job *job, void (*run)(struct work *work))
{
    job->is_busy = true;
    job->in_flight++;
    job->work = (struct work){.run = run,
                              .done = hosted_worked,
                              .key = (uint64_t)(uintptr_t)job->hosted};
    delivery_expect_receipts(job->hosted->route, 1);
    env_compute(job->hosted->env, &job->work);
}

static void hosted_ask(struct job *job)
{
    struct hosted *hosted = job->hosted;

    if (!sift_is_needed(job)) {
        job->decision.verdict = LANE_STAYS;
        hosted_report(hosted, &job->result, hosted_decided);
    } else {
        hosted_compute(job, hosted_decide_run);
    }
}

static void hosted_cut(struct job *job, const struct lane_effect *effect)
{
    if (job->asker == NULL) { /* nobody has the bytes any more */
        job->decision.verdict = LANE_REJECTED;
        job->decision.err = ERR_REQUEST_TIMED_OUT;
        hosted_report(job->hosted, &job->result, hosted_decided);
        return;
    }
    job_take_receipt(job, effect);
    hosted_compute(job, hosted_cut_run);
}

/* --- a whole batch --- */

static void hosted_wrote(struct hosted *hosted, struct job_result *result)
{
    struct job *job = container_of(result, struct job, result);
    const struct lane_wrote wrote = {
        .err = job->write.err,
        .is_stored = job->write.err == ERR_NONE,
        .offset = job->write.base_offset,
        .append_time_ms = job->append_time_ms,
    };

    if (delivery_is_uncertain(wrote.err)) {
        hosted_break(hosted);
        return;
    }
    lane_wrote(hosted->lane, &job->request, &wrote, &hosted->effects);
}

/* The client's next batch may follow it, into the same sync. */
static void hosted_wrote_first(struct hosted *hosted, struct job_result *result)
{
    struct job *job = container_of(result, struct job, written);
    const struct lane_wrote wrote = {
        .offset = job->write.base_offset,
        .append_time_ms = job->append_time_ms,
    };

    lane_wrote(hosted->lane, &job->request, &wrote, &hosted->effects);
}

static void hosted_write_waits(struct replica_append *append)
{
    struct job *job = container_of(append, struct job, write);

    if (!job->is_released) {
        hosted_report(job->hosted, &job->written, hosted_wrote_first);
    }
}

static void hosted_written(struct replica_append *append)
{
    struct job *job = container_of(append, struct job, write);

    hosted_unbusy(job);
    if (hosted_back(job)) {
        hosted_report(job->hosted, &job->result, hosted_wrote);
    }
}

static void hosted_write(struct job *job)
{
    job->is_busy = true;
    job->in_flight++;
    job->write = (struct replica_append){
        .replica = job->hosted->replica,
        .batch = job->batch,
        .bytes = job->batch_bytes,
        .acks = -1,
        .timeout_ms = INT32_MAX, /* hosted_tick() keeps the client's */
        .through_guest = true,
        .is_in_order = true,
        .serial = job->request.serial,
        .on_disk = true,
        .written = hosted_write_waits,
        .done = hosted_written,
    };
    homes_release_own(job->hosted->homes);
    replica_append(&job->write);
}

/* --- parts --- */

/* A home whose pause is over. */
struct hosted_home {
    struct job_result result;
    struct receipt_home home;
};

static void hosted_home_resumed(struct hosted *hosted,
                                struct job_result *result)
{
    struct hosted_home *ready =
        container_of(result, struct hosted_home, result);

    lane_home_ready(hosted->lane, ready->home, &hosted->effects);
    mem_free(ready);
}

void hosted_home_ready(void *arg, struct receipt_home home)
{
    struct hosted_home *ready = MEM_NEW(struct hosted_home);

    ready->home = home;
    hosted_report(arg, &ready->result, hosted_home_resumed);
}

/* The text of the refusal, in case the lane fails the batch for this part. */
static void hosted_explain_loss(const struct job_send *send)
{
    struct job *job = send->job;
    const struct receipt_part *part = &job->parts[send - job->sends];

    job->decision.err = why_set(
        &job->refusal.why, ERR_POLICY_VIOLATION,
        "partition %d of %s%s cannot take records of this transaction (%s): "
        "abort the transaction",
        (int)part->home.partition, job->hosted->topic,
        uuid_is_zero(part->home.topic) ? "" : ".dlq",
        send->part.err == ERR_POLICY_VIOLATION
            ? "limits.transaction_partitions is reached"
            : "it was replaced, or has lost earlier records");
}

static void hosted_part_came(struct hosted *hosted, struct job_result *result)
{
    struct job_send *send = container_of(result, struct job_send, result);
    struct job *job = send->job;

    if (job->request.serial != 0 && (send->part.result == LANE_PART_LOST ||
                                     send->part.result == LANE_PART_REFUSED)) {
        hosted_explain_loss(send);
    }
    lane_sent(hosted->lane, &job->request, (int32_t)(send - job->sends),
              send->part.result, &hosted->effects);
}

static void hosted_part_done(struct homes_part *part)
{
    struct job_send *send = container_of(part, struct job_send, part);

    if (hosted_back(send->job)) {
        hosted_report(send->job->hosted, &send->result, hosted_part_came);
    }
}

/* A whole batch of the client may follow the part. */
static void hosted_part_wrote(struct hosted *hosted, struct job_result *result)
{
    struct job_send *send = container_of(result, struct job_send, written);

    lane_sent(hosted->lane, &send->job->request,
              (int32_t)(send - send->job->sends), LANE_PART_WRITTEN,
              &hosted->effects);
}

static void hosted_part_waits(struct homes_part *part)
{
    struct job_send *send = container_of(part, struct job_send, part);

    if (!send->job->is_released) {
        hosted_report(send->job->hosted, &send->written, hosted_part_wrote);
    }
}

/* The producer id of the client's parts at this home. */
static int64_t hosted_part_id(const struct hosted *hosted,
                              struct receipt_home home, int64_t id)
{
    return id >= 0 && !uuid_is_zero(home.topic)
               ? letter_producer_id(hosted->own.topic_id, hosted->incarnation,
                                    id)
               : id;
}

static void hosted_send(struct job *job, const struct lane_effect *effect)
{
    struct hosted *hosted = job->hosted;
    const struct receipt_part *part = &effect->parts[effect->index];
    struct job_send *send = &job->sends[effect->index];
    int64_t id = hosted_part_id(hosted, part->home, effect->producer_id);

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
    send->part.written = hosted_part_waits;
    send->part.done = hosted_part_done;
    homes_send(hosted->homes, part->home, send->batch, &send->part);
}

/* --- probes --- */

struct hosted_probe {
    struct job_result result;
    struct homes_part part;
    struct hosted *hosted; /* NULL: the lane has ended */
    struct list node;
    struct receipt_home home;
    int64_t producer_id;
};

static void hosted_probed(struct hosted *hosted, struct job_result *result)
{
    struct hosted_probe *probe =
        container_of(result, struct hosted_probe, result);

    lane_probed(hosted->lane, probe->producer_id, probe->home,
                &probe->part.probe, &hosted->effects);
    mem_free(probe);
}

static void hosted_probe_done(struct homes_part *part)
{
    struct hosted_probe *probe = container_of(part, struct hosted_probe, part);

    if (probe->hosted == NULL) {
        mem_free(probe);
        return;
    }
    list_remove(&probe->node);
    hosted_report(probe->hosted, &probe->result, hosted_probed);
}

static void hosted_probe(struct hosted *hosted,
                         const struct lane_effect *effect)
{
    struct hosted_probe *probe = MEM_NEW(struct hosted_probe);

    probe->hosted = hosted;
    probe->home = effect->home;
    probe->producer_id = effect->producer_id;
    probe->part.done = hosted_probe_done;
    list_push(&hosted->probes, &probe->node);
    homes_probe(hosted->homes, probe->home,
                hosted_part_id(hosted, probe->home, probe->producer_id),
                &probe->part);
}

void hosted_abandon_probes(struct hosted *hosted)
{
    struct list *node;

    while ((node = list_pop(&hosted->probes)) != NULL) {
        container_of(node, struct hosted_probe, node)->hosted = NULL;
    }
}

/* --- the journal --- */

/* What the lane is to hear of entries that were written together. */
struct hosted_entries {
    struct job_result result;
    uint32_t count;
    enum err err;
    int64_t offset; /* of the first */
};

/* One entry at a time: the effects of each come before the next. */
static void hosted_journaled(struct hosted *hosted, struct job_result *result)
{
    struct hosted_entries *entries =
        container_of(result, struct hosted_entries, result);
    uint64_t write = hosted->entry_next++;

    if (entries->err) {
        hosted->entry_next = hosted->entry_last + 1;
        hosted->journal_failed = false;
        entries->count = 0;
    } else if (--entries->count > 0) {
        list_push_first(&hosted->results, &result->node);
    }
    lane_journaled(hosted->lane, write, entries->err, entries->offset++,
                   &hosted->effects);
    if (entries->count == 0) {
        mem_free(entries);
    }
}

void hosted_journal_wrote(void *arg, uint32_t count, enum err err,
                          int64_t offset)
{
    struct hosted *hosted = arg;
    struct hosted_entries *entries;

    if (delivery_is_uncertain(err)) {
        hosted_break(hosted);
        return;
    }
    entries = MEM_NEW(struct hosted_entries);
    entries->count = count;
    entries->err = err;
    entries->offset = offset;
    hosted->journal_failed = err != ERR_NONE;
    hosted_report(hosted, &entries->result, hosted_journaled);
}

/* Entries that the lane asks for after a failure, before it has heard of it,
 * have failed too. A broken lane writes none: they could follow a gap. */
static void hosted_journal(struct hosted *hosted,
                           const struct lane_effect *effect)
{
    if (hosted->entry_next == hosted->entry_last + 1) {
        hosted->entry_next = effect->write;
    }
    hosted->entry_last = effect->write;
    if (!hosted->journal_failed && hosted->state == HOSTED_OPEN) {
        journal_write(hosted->journal, effect->value, hosted->splits_widely);
    }
}

/* --- effects --- */

/* The lane has forgotten the batch; what it was still to hear is dropped. */
static void hosted_release(struct job *job)
{
    job->is_released = true;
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
    hosted_job_free_maybe(job);
}

/* An effect that is about a batch. */
static void hosted_perform_job(struct job *job,
                               const struct lane_effect *effect)
{
    switch (effect->kind) {
    case LANE_ASK:
        hosted_ask(job);
        break;
    case LANE_CUT:
        hosted_cut(job, effect);
        break;
    case LANE_WRITE:
        hosted_write(job);
        break;
    case LANE_SEND:
        hosted_send(job, effect);
        break;
    case LANE_ANSWER:
        hosted_answer(job, effect->err, effect->moved, effect->offset);
        break;
    case LANE_RELEASE:
        hosted_release(job);
        break;
    case LANE_JOURNAL:
    case LANE_PROBE:
    case LANE_TRIM:
        unreachable();
    }
}

static void hosted_perform(struct hosted *hosted,
                           const struct lane_effect *effect)
{
    if (effect->kind == LANE_JOURNAL) {
        hosted_journal(hosted, effect);
    } else if (effect->kind == LANE_PROBE) {
        hosted_probe(hosted, effect);
    } else if (effect->kind == LANE_TRIM) {
        journal_trim(hosted->journal, effect->offset);
    } else {
        must(effect->request != NULL);
        hosted_perform_job(container_of(effect->request, struct job, request),
                           effect);
    }
}

void hosted_perform_all(struct hosted *hosted)
{
    for (uint32_t i = 0; i < hosted->effects.count; i++) {
        hosted_perform(hosted, &hosted->effects.list[i]);
    }
    lane_effects_clear(&hosted->effects);
}

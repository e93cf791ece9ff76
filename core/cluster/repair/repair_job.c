/* repair_job.c - the log says which offsets it wants, the source sends them a
 * piece at a time, and the log puts them in place at the end. */
#include "cluster/repair/repair_job.h"

#include "base/mem.h"
#include "cluster/repair/repair_serve.h"
#include "wire/repair.h"

enum { JOB_TIMEOUT_MS = 30000 }; /* for one piece */

static void job_end(struct repair_job *job, enum err err)
{
    if (err) {
        job->err = err;
        job->is_of_source = false;
    }
    job->is_running = false;
    mesh_call_end(&job->ask);
    log_repair_abandon(&job->log);
    call_return(&job->call);
}

static void job_finish(struct repair_job *job)
{
    enum err err = log_repair_finish(&job->log);

    job->is_finishing = true;
    if (err) {
        job_end(job, err);
    }
}

/* Errors: ERR_MALFORMED. */
static enum err job_decode(struct repair_job *job, struct log_piece *out)
{
    struct repair_reply reply;
    struct reader reader;

    reader_init(&reader, job->ask.reply.ptr, job->ask.reply.len);
    repair_reply_decode(&reader, &job->ask.arena, REPAIR_VERSION, &reply);
    if (reader_finish(&reader) != ERR_NONE || reply.kind < LOG_PIECE_BATCHES ||
        reply.kind > LOG_PIECE_ABOVE_END || reply.to <= job->log.want_from) {
        return ERR_MALFORMED;
    }
    *out = (struct log_piece){.kind = (enum log_piece_kind)reply.kind,
                              .from = job->log.want_from,
                              .to = reply.to,
                              .compacted_end = reply.compacted_end,
                              .purged_end = reply.purged_end,
                              .batches = reply.batches};
    return ERR_NONE;
}

static void job_answered(struct mesh_call *ask)
{
    struct repair_job *job = container_of(ask, struct repair_job, ask);
    struct log_piece piece;
    enum err err = ask->err ? ask->err : job_decode(job, &piece);

    if (err) { /* the pieces so far are kept */
        mesh_call_end(ask);
        job->err = err;
        job->is_of_source = true;
        job_finish(job);
        return;
    }
    err = log_repair_feed(&job->log, &piece);
    mesh_call_end(ask);
    if (err) {
        job_end(job, err);
    }
}

static void job_ask(struct repair_job *job)
{
    struct repair_request request = {
        .topic = job->topic_id,
        .partition = job->partition,
        .from = job->log.want_from,
        .to = job->log.want_to,
        .guessed_end = log_guessed_end(job->log.log),
        .end_offset = log_end_offset(job->log.log)};
    size_t bytes;
    char *epochs = epochs_encode(log_epochs(job->log.log), &bytes);

    job->ask = (struct mesh_call){.to = job->step.source,
                                  .purpose = MESH_REPAIR,
                                  .kind = REPAIR_READ,
                                  .timeout_ms = JOB_TIMEOUT_MS,
                                  .done = job_answered};
    request.epochs = arena_str(&job->ask.arena, str_sub(epochs, bytes));
    mem_free(epochs);
    repair_request_encode(mesh_call_begin(&job->ask), REPAIR_VERSION, &request);
    mesh_call(job->mesh, &job->ask);
}

static void job_go_on(struct log_repair *log, enum err err)
{
    struct repair_job *job = container_of(log, struct repair_job, log);

    if (err) {
        job_end(job, err);
    } else if (job->is_finishing) {
        job->repaired_offsets = log->repaired_offsets;
        job->repaired_bytes = log->repaired_bytes;
        job->hidden = log->hidden;
        job_end(job, ERR_NONE);
    } else if (log->want_from < log->want_to) {
        job_ask(job);
    } else {
        job_finish(job);
    }
}

/* On the replica's loop. */
static void job_run(struct call *call)
{
    struct repair_job *job = container_of(call, struct repair_job, call);
    enum err err;

    job->is_running = true;
    job->log =
        (struct log_repair){.log = replica_log(job->replica),
                            .from = job->step.from,
                            .to = job->step.to,
                            .is_last_resort = job->step.is_last_resort,
                            .accepts_loss = job->step.kind == REPAIR_SKIP,
                            .done = job_go_on};
    err = log_repair_begin(&job->log);
    if (err) {
        job_end(job, err);
    }
}

static void job_count_down(struct repair_job *job)
{
    if (--job->pending_count == 0) {
        job->done(job);
    }
}

static void job_returned(struct call *call)
{
    job_count_down(container_of(call, struct repair_job, call));
}

static void job_trimmed(struct replica_trim *trim)
{
    struct repair_job *job = container_of(trim, struct repair_job, trim);

    job->err = trim->err;
    job_count_down(job);
}

void repair_job_start(struct repair_job *job)
{
    job->loop = replica_loop(job->replica);
    job->pending_count = 1;
    if (job->step.kind == REPAIR_TRIM) {
        job->trim = (struct replica_trim){.replica = job->replica,
                                          .offset = job->step.to,
                                          .done = job_trimmed};
        if (replica_needs_repair(job->replica)) {
            replica_trim(&job->trim);
        } else { /* the other replicas begin there already */
            replica_trim_copy(&job->trim);
        }
        return;
    }
    job->call.run = job_run;
    job->call.done = job_returned;
    call_start(&job->call, job->loop);
}

/* On the replica's loop. */
static void job_stop(struct call *call)
{
    struct repair_job *job = container_of(call, struct repair_job, cancel);

    if (job->is_running) {
        job_end(job, ERR_CANCELLED);
    }
    call_return(call);
}

static void job_stopped(struct call *call)
{
    job_count_down(container_of(call, struct repair_job, cancel));
}

void repair_job_cancel(struct repair_job *job)
{
    job->pending_count++;
    job->cancel.run = job_stop;
    job->cancel.done = job_stopped;
    call_start(&job->cancel, job->loop);
}

/* follower_core.c - a follower's side of a session (replica_core.h). */
#include "replica/replica_core.h"

static struct copy_request_report
follower_core_describe(struct replica_core *core,
                       const struct replica_ends *log,
                       enum replica_report_kind kind)
{
    core->session.reported_start = log->start;
    core->session.reported_durable = log->durable;
    core->session.reported_repair = log->awaits_repair;
    return (struct copy_request_report){
        .kind = (int8_t)kind,
        .leader_epoch = core->leader_epoch,
        .broker_epoch = core->session.broker_epoch,
        .session = core->session.number,
        .start_offset = log->start,
        .durable_end = log->durable,
        .end_offset = log->end,
        .awaits_repair = log->awaits_repair,
        .lacks_producers = log->lacks_producers,
        .last_epoch =
            log->end > log->start ? epochs_of(log->epochs, log->end - 1) : -1};
}

struct copy_request_report follower_core_begin(struct replica_core *core,
                                               const struct replica_ends *log,
                                               int64_t broker_epoch,
                                               int64_t number)
{
    core->session = (struct replica_session){.number = number,
                                             .broker_epoch = broker_epoch,
                                             .next_offset = log->end};
    return follower_core_describe(core, log, REPORT_BEGIN);
}

void follower_core_end_session(struct replica_core *core)
{
    core->session = (struct replica_session){0};
}

bool follower_core_report(struct replica_core *core,
                          const struct replica_ends *log,
                          struct copy_request_report *out)
{
    const struct replica_session *session = &core->session;

    if (session->number == 0 ||
        (session->reported_start == log->start &&
         session->reported_durable == log->durable &&
         session->reported_repair == log->awaits_repair)) {
        return false;
    }
    *out = follower_core_describe(core, log, REPORT_PROGRESS);
    return true;
}

/* The logs agree at most up to where the epoch ends in either of them. */
static struct replica_step
follower_core_diverge(const struct copy_reply_update *update,
                      const struct replica_ends *log)
{
    struct replica_step step = {STEP_TRUNCATE, update->offset};
    int32_t own_epoch;
    int64_t own_end;

    epochs_end(log->epochs, update->epoch, log->end, &own_epoch, &own_end);
    if (own_epoch >= 0) {
        step.offset = MIN(step.offset, own_end);
    }
    /* Records below the start were committed, so only an unclean election
     * makes them wrong; the leader's log ends below the start then. */
    step.offset = MAX(step.offset, log->start);
    return step;
}

struct replica_step follower_core_take(struct replica_core *core,
                                       const struct copy_reply_update *update,
                                       const struct replica_ends *log)
{
    struct replica_session *session = &core->session;
    bool is_meant = (update->session == session->number &&
                     update->broker_epoch == session->broker_epoch) ||
                    (update->session == 0 && update->kind == UPDATE_RETRY);

    if (session->number == 0 || !is_meant) {
        return (struct replica_step){.kind = STEP_IGNORE};
    }
    if (update->kind == UPDATE_RECORDS &&
        update->offset == session->next_offset) {
        session->next_offset = update->next_offset;
        session->leader_start =
            MAX(session->leader_start, update->start_offset);
        session->leader_watermark =
            MAX(session->leader_watermark, update->high_watermark);
        return (struct replica_step){.kind = STEP_APPEND};
    }
    follower_core_end_session(core);
    if (update->kind == UPDATE_DIVERGED && update->offset >= 0) {
        return follower_core_diverge(update, log);
    }
    if (update->kind == UPDATE_RESTART && update->offset >= 0) {
        return (struct replica_step){STEP_RESTART, update->offset};
    }
    if (update->kind == UPDATE_PRODUCERS && log->lacks_producers &&
        update->offset == log->end) {
        return (struct replica_step){STEP_IMPORT, update->offset};
    }
    return (struct replica_step){.kind = STEP_RETRY};
}

int64_t follower_core_wanted_start(const struct replica_core *core)
{
    return MIN(core->session.leader_start, core->high_watermark);
}

/* follower_core.c - a follower's side of a session (replica_core.h). */
#include "cluster/replica/replica_core.h"

/* -1: the log has no record below end. */
static int32_t follower_core_epoch_before(const struct replica_ends *log,
                                          int64_t end)
{
    return end > log->start ? epochs_of(log->epochs, end - 1) : -1;
}

static struct copy_request_report
follower_core_describe(struct replica_core *core,
                       const struct replica_ends *log,
                       enum replica_report_kind kind)
{
    int64_t end = core->has_doubt ? MIN(core->doubt_from, log->end) : log->end;

    core->session.reported_start = log->start;
    core->session.reported_expired = log->expired_end;
    core->session.reported_durable = log->durable;
    core->session.reported_repair = log->awaits_repair;
    return (struct copy_request_report){
        .kind = (int8_t)kind,
        .leader_epoch = core->leader_epoch,
        .broker_epoch = core->session.broker_epoch,
        .session = core->session.number,
        .start_offset = log->start,
        .expired_end = log->expired_end,
        .durable_end = MIN(log->durable, end),
        .end_offset = end,
        .awaits_repair = log->awaits_repair,
        .asks_for_room = log->asks_for_room,
        .lacks_producers = log->lacks_producers,
        .last_epoch = follower_core_epoch_before(log, end)};
}

/* Whether an operator has accepted the loss of what this log ends with. */
static bool follower_core_is_overruled(const struct replica_core *core,
                                       const struct replica_ends *log)
{
    return core->forced_epoch > 0 &&
           follower_core_epoch_before(log, log->end) < core->forced_epoch;
}

static void follower_core_defend(struct replica_core *core,
                                 const struct replica_ends *log,
                                 struct copy_request_report *report)
{
    int64_t end = MIN(core->high_watermark, report->end_offset);
    int32_t before;

    end = MIN(end, log->end - log->lost_tail);
    if (!core->defends || end <= log->start ||
        follower_core_is_overruled(core, log)) {
        return;
    }
    core->session.defended_end = end;
    report->is_synced = !core->is_async;
    report->committed_end = end;
    report->committed_epoch = follower_core_epoch_before(log, end);
    epochs_end(log->epochs, report->committed_epoch - 1, log->end, &before,
               &report->committed_epoch_start);
    report->committed_epoch_start =
        MAX(report->committed_epoch_start, log->start);
}

/* Lets the leader see whether its own log is a prefix of this one. */
static void follower_core_offer(const struct replica_core *core,
                                const struct replica_ends *log,
                                struct copy_request_report *report)
{
    int32_t before;

    if (!core->defends || report->last_epoch < 0 || core->has_doubt ||
        follower_core_is_overruled(core, log)) {
        return;
    }
    report->can_lead = true;
    epochs_end(log->epochs, report->last_epoch - 1, log->end, &before,
               &report->last_epoch_start);
    report->prior_epoch =
        follower_core_epoch_before(log, report->last_epoch_start);
}

struct copy_request_report follower_core_begin(struct replica_core *core,
                                               const struct replica_ends *log,
                                               int64_t broker_epoch,
                                               int64_t number)
{
    struct copy_request_report report;

    core->session = (struct replica_session){.number = number,
                                             .broker_epoch = broker_epoch,
                                             .next_offset = log->end};
    report = follower_core_describe(core, log, REPORT_BEGIN);
    report.saw_all_in_sync = core->saw_all_in_sync;
    follower_core_defend(core, log, &report);
    follower_core_offer(core, log, &report);
    return report;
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
        (!log->asks_for_room && session->reported_start == log->start &&
         session->reported_expired == log->expired_end &&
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
    struct replica_step step = {.kind = STEP_TRUNCATE,
                                .offset = update->offset};
    int32_t own_epoch;
    int64_t own_end;

    epochs_end(log->epochs, update->epoch, log->end, &own_epoch, &own_end);
    if (own_epoch >= 0) {
        step.offset = MIN(step.offset, own_end);
    }
    /* Records below the start were committed, so only an unclean election
     * makes them wrong; the leader's log ends below the start then. */
    step.offset = MAX(step.offset, log->start);
    step.is_uncommitted = !update->is_unproven;
    return step;
}

/* Refuses a cut of defended records, and has other durable records saved. A
 * restart above them only deletes what the leader has deleted, unless they were
 * in conflict. */
static struct replica_step follower_core_guard(const struct replica_core *core,
                                               struct replica_step step,
                                               const struct replica_ends *log,
                                               int64_t defended_end)
{
    int64_t from = step.offset;

    if (step.offset < defended_end) {
        return (struct replica_step){.kind = STEP_RETRY};
    }
    if (step.kind == STEP_RESTART && step.offset < core->high_watermark) {
        from = log->start;
    } else if (step.kind == STEP_RESTART && core->conflict_from >= 0 &&
               follower_core_is_overruled(core, log)) {
        from = MAX(core->conflict_from, log->start);
    }
    step.keeps = core->defends &&
                 from < MAX(log->durable, core->high_watermark) &&
                 from < log->end - log->lost_tail;
    step.is_uncommitted = step.is_uncommitted && !core->is_unproven &&
                          from >= core->high_watermark;
    step.keep_from = from;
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
    int64_t defended_end = update->accepts_loss ? 0 : session->defended_end;

    if (session->number == 0 || !is_meant) {
        return (struct replica_step){.kind = STEP_IGNORE};
    }
    if (core->has_doubt) {
        follower_core_end_session(core);
        return (struct replica_step){.kind = STEP_TRUNCATE,
                                     .offset = core->doubt_from,
                                     .keeps = core->doubt_from < log->durable,
                                     .keep_from = core->doubt_from};
    }
    if (core->defends && (core->is_compacted || core->start.is_shared) &&
        update->purged_end > MAX(log->end, log->purged)) {
        follower_core_end_session(core);
        return (struct replica_step){.kind = STEP_OUTDATED,
                                     .offset = update->purged_end};
    }
    if (update->kind == UPDATE_RECORDS &&
        update->offset == session->next_offset) {
        session->is_accepted = true;
        session->next_offset = update->next_offset;
        session->leader_start =
            MAX(session->leader_start, update->start_offset);
        session->leader_watermark =
            MAX(session->leader_watermark, update->high_watermark);
        core->is_unproven = core->is_unproven && !core->is_in_sync;
        return (struct replica_step){.kind = STEP_APPEND};
    }
    follower_core_end_session(core);
    if (update->kind == UPDATE_DIVERGED && update->offset >= 0) {
        return follower_core_guard(core, follower_core_diverge(update, log),
                                   log, defended_end);
    }
    if (update->kind == UPDATE_RESTART && update->offset >= 0 &&
        start_offset_core_allows_restart(core, log, update->offset)) {
        return follower_core_guard(
            core,
            (struct replica_step){.kind = STEP_RESTART,
                                  .offset = update->offset,
                                  .is_uncommitted = !update->is_unproven},
            log, defended_end);
    }
    if (update->kind == UPDATE_PRODUCERS && log->lacks_producers &&
        update->offset == log->end) {
        return (struct replica_step){.kind = STEP_IMPORT,
                                     .offset = update->offset};
    }
    return (struct replica_step){.kind = STEP_RETRY};
}

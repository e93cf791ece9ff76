/* conflict_core.c - a leader that lacks committed records (replica_core.h).
 *
 * No election makes such a leader. It takes files that were replaced by older
 * ones, a machine that was rolled back, or a power cut with flush = "async". */
#include "cluster/replica/replica_core.h"

/* The controller may decline, and one replica may have the longer log while
 * another has the longer journal. An unconfirmed leader has no limit: it would
 * cut records that may be committed. Each turn copies one of the two logs. */
enum { CONFLICT_HANDOVERS_MAX = 2 };

/* Only this leader commits in its epoch, so it has forgotten doing so. */
static bool conflict_core_is_amnesic(const struct replica_core *core,
                                     const struct copy_request_report *report)
{
    return report->committed_epoch == core->leader_epoch &&
           report->committed_end > MAX(core->high_watermark, core->epoch_start);
}

/* Up to where the leader can have the follower's committed records. */
static int64_t
conflict_core_shared_end(const struct copy_request_report *report,
                         const struct replica_ends *log)
{
    int32_t epoch;
    int64_t end;

    epochs_end(log->epochs, report->committed_epoch, log->end, &epoch, &end);
    if (epoch < 0) { /* an empty log, or batches without epochs */
        return log->end;
    }
    return epoch == report->committed_epoch
               ? end
               : MIN(end, report->committed_epoch_start);
}

bool conflict_core_skips_epoch(const struct copy_request_report *report,
                               const struct replica_ends *log, int64_t *to)
{
    int32_t epoch;

    epochs_end(log->epochs, report->committed_epoch, log->end, &epoch, to);
    return epoch >= 0 && epoch != report->committed_epoch &&
           report->committed_end > log->start && *to >= report->committed_end;
}

static bool conflict_core_has_successor(const struct replica_core *core)
{
    for (int32_t i = 0; i < core->followers_count; i++) {
        if (core->followers[i].is_in_sync || core->followers[i].is_in_elr) {
            return true;
        }
    }
    return false;
}

/* Whether the leader can give way without a loss. If it has deleted everything
 * below `shared`, it cannot see what it committed there; but it has committed
 * nothing without a follower that may lead, and a store keeps its records under
 * any leader. The follower itself succeeds only a leader without a journal:
 * each of the two might lack one of the two logs. */
static bool conflict_core_may_yield(const struct replica_core *core,
                                    const struct replica_follower *follower,
                                    const struct replica_ends *log,
                                    int64_t shared)
{
    return MIN(core->high_watermark, log->end - log->lost_tail) <= shared &&
           (shared > log->start || shared == 0 || core->history_start >= 0 ||
            follower->is_in_sync || follower->is_in_elr) &&
           (!core->has_journal || conflict_core_has_successor(core));
}

bool conflict_core_lacks_epoch(const struct copy_request_report *report,
                               const struct replica_ends *log)
{
    int32_t epoch;
    int64_t end;

    epochs_end(log->epochs, report->last_epoch, log->end, &epoch, &end);
    return report->last_epoch >= 0 && report->end_offset > log->start &&
           (epochs_of(log->epochs, report->end_offset - 1) < 0 ||
            (end > 0 && end <= log->guessed_end));
}

/* Whether the follower's last epoch begins in the leader's lost tail, where the
 * leader knows nothing of it. */
static bool conflict_core_lost_epoch(const struct copy_request_report *report,
                                     const struct replica_ends *log)
{
    return report->last_epoch_start >= log->end - log->lost_tail &&
           report->last_epoch_start < log->end &&
           report->last_epoch > epochs_of(log->epochs, log->end - 1);
}

/* Whether a damaged leader cannot compare its log with that of a whole,
 * eligible follower. Each would wait for the other, so the leader gives way. */
static bool conflict_core_cannot_compare(
    const struct replica_core *core, const struct replica_follower *follower,
    const struct copy_request_report *report, const struct replica_ends *log)
{
    if (!(follower->is_in_sync || follower->is_in_elr) || !report->can_lead ||
        report->awaits_repair) {
        return false;
    }
    return conflict_core_lost_epoch(report, log) ||
           (log->awaits_repair && report->durable_end >= core->high_watermark &&
            conflict_core_lacks_epoch(report, log));
}

static struct replica_conflict conflict_core_find(
    const struct replica_core *core, const struct replica_follower *follower,
    const struct copy_request_report *report, const struct replica_ends *log)
{
    int64_t shared = conflict_core_shared_end(report, log);
    struct replica_conflict conflict = {
        .kind = CONFLICT_STALE, .from = shared, .to = report->committed_end};

    if (conflict_core_is_amnesic(core, report)) {
        conflict.from = MAX(core->high_watermark, core->epoch_start);
    } else if (conflict_core_cannot_compare(core, follower, report, log)) {
        conflict.from = report->last_epoch_start;
        conflict.to = report->end_offset;
    } else if (report->committed_end <= MAX(shared, log->start)) {
        conflict = (struct replica_conflict){0};
    } else if (!conflict_core_may_yield(core, follower, log, shared)) {
        conflict.kind = CONFLICT_FORK;
    }
    return conflict;
}

/* Whether the follower has synced the leader's whole log, and more. Stored
 * records need no comparison: the store overrules a leader with other ones. */
static bool conflict_core_is_shorter(const struct replica_core *core,
                                     const struct copy_request_report *report,
                                     const struct replica_ends *log)
{
    int32_t epoch =
        log->end > log->start ? epochs_of(log->epochs, log->end - 1) : -1;
    bool is_stored = core->history_start >= 0;

    if (report->durable_end <= log->end || report->start_offset > log->end ||
        (report->start_offset < log->start && !is_stored)) {
        return false;
    }
    return log->end == 0 || (is_stored && log->end == log->start) ||
           (epoch >= 0 && (report->last_epoch == epoch ||
                           (report->prior_epoch == epoch &&
                            report->last_epoch_start >= log->end)));
}

/* Whether a follower outside the ELR has all committed records. After a crash
 * of all brokers, the first ones to restart leave ISR and ELR although they
 * lack nothing. Leader and follower must both have seen a full ISR, because
 * either may have missed its last change. */
static bool conflict_core_can_confirm(const struct replica_core *core,
                                      const struct copy_request_report *report,
                                      const struct replica_ends *log)
{
    return core->saw_all_in_sync && report->saw_all_in_sync &&
           report->durable_end >= core->high_watermark &&
           (report->end_offset > 0 || log->end == 0);
}

/* Whether the follower should lead instead. An eligible one needs no proof that
 * it has the leader's whole log. */
static bool conflict_core_prefers(const struct replica_core *core,
                                  const struct replica_follower *follower,
                                  const struct copy_request_report *report,
                                  const struct replica_ends *log)
{
    if (core->is_unconfirmed && follower->is_in_elr) {
        return report->durable_end > log->end &&
               (log->end == log->start ||
                report->last_epoch >= epochs_of(log->epochs, log->end - 1));
    }
    return !report->awaits_repair &&
           (!core->has_journal || follower->is_in_sync ||
            follower->is_in_elr) &&
           (!core->is_unconfirmed ||
            conflict_core_can_confirm(core, report, log)) &&
           conflict_core_is_shorter(core, report, log);
}

/* Whether an unconfirmed leader must leave this follower as it is. */
static bool conflict_core_must_wait(const struct replica_core *core,
                                    const struct replica_follower *follower,
                                    const struct copy_request_report *report,
                                    const struct replica_ends *log)
{
    return core->is_unconfirmed && !follower->is_in_elr &&
           (!conflict_core_can_confirm(core, report, log) ||
            report->end_offset > log->end);
}

static void conflict_core_hand_over_maybe(
    struct replica_core *core, struct replica_follower *follower,
    const struct copy_request_report *report, const struct replica_ends *log)
{
    if ((core->is_unconfirmed ||
         (core->is_unproven && core->handovers < CONFLICT_HANDOVERS_MAX)) &&
        report->can_lead && !follower->is_conflicting &&
        !conflict_core_is_stale(core) &&
        conflict_core_prefers(core, follower, report, log)) {
        core->handovers++;
        follower->handover =
            (struct replica_conflict){.kind = CONFLICT_SHORTER,
                                      .from = log->end,
                                      .to = report->durable_end};
        follower->handover_epoch = report->broker_epoch;
    }
}

bool conflict_core_is_stale(const struct replica_core *core)
{
    for (int32_t i = 0; i < core->followers_count; i++) {
        if (core->followers[i].conflict.kind == CONFLICT_STALE ||
            core->followers[i].handover.kind != CONFLICT_NONE) {
            return true;
        }
    }
    return false;
}

enum conflict_verdict conflict_core_judge(
    struct replica_core *core, struct replica_follower *follower,
    const struct copy_request_report *report, const struct replica_ends *log)
{
    struct replica_conflict *conflict = &follower->conflict;

    *conflict = log->has_gap ? (struct replica_conflict){0}
                             : conflict_core_find(core, follower, report, log);
    if (conflict_core_is_amnesic(core, report)) {
        core->has_doubt = true;
        core->doubt_from = conflict->from;
    }
    if (conflict->kind == CONFLICT_NONE) {
        conflict_core_hand_over_maybe(core, follower, report, log);
    }
    if (conflict_core_is_stale(core) ||
        conflict_core_must_wait(core, follower, report, log)) {
        return CONFLICT_REFUSE;
    }
    if (log->has_gap ? !follower->is_conflicting
                     : conflict->kind == CONFLICT_FORK && core->is_async &&
                           !report->is_synced) {
        *conflict = (struct replica_conflict){0};
        return CONFLICT_OVERRULE;
    }
    /* A known conflict lasts, also after the leader has deleted its side. */
    return conflict->kind == CONFLICT_FORK ||
                   (follower->is_conflicting && report->committed_end > 0 &&
                    report->committed_end <= log->start)
               ? CONFLICT_REFUSE
               : CONFLICT_ACCEPT;
}

const struct replica_follower *
conflict_core_to_report(const struct replica_core *core)
{
    const struct replica_follower *found = NULL;

    for (int32_t i = 0; i < core->followers_count; i++) {
        const struct replica_follower *follower = &core->followers[i];

        if (follower->conflict.kind == CONFLICT_STALE ||
            follower->handover.kind != CONFLICT_NONE) {
            return follower;
        }
        if (follower->conflict.kind == CONFLICT_FORK &&
            !follower->is_conflicting) {
            found = follower;
        }
    }
    return found;
}

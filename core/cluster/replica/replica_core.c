/* replica_core.c - roles, the high watermark, and a leader's sessions. */
#include "cluster/replica/replica_core.h"

#include "base/mem.h"

void replica_core_init(struct replica_core *core, int32_t node,
                       int64_t high_watermark)
{
    *core = (struct replica_core){.node = node,
                                  .leader = -1,
                                  .leader_epoch = -1,
                                  .partition_epoch = -1,
                                  .conflict_from = -1,
                                  .history_start = -1,
                                  .high_watermark = high_watermark,
                                  .fault_ms = -1};
}

void replica_core_fini(struct replica_core *core)
{
    mem_free(core->followers);
    core->followers = NULL;
    core->followers_count = 0;
}

struct replica_follower *replica_core_follower(const struct replica_core *core,
                                               int32_t node)
{
    for (int32_t i = 0; i < core->followers_count; i++) {
        if (core->role == REPLICA_LEADER && core->followers[i].node == node) {
            return &core->followers[i];
        }
    }
    return NULL;
}

/* What the leader knows of a follower under a new state of the partition. */
static struct replica_follower
replica_core_carry_over(const struct replica_core *core, int32_t node,
                        const struct topic_partition *partition)
{
    const struct replica_follower *known = replica_core_follower(core, node);
    bool is_in_sync =
        broker_ids_have(partition->isr, partition->isr_count, node);
    struct replica_follower follower = {
        .node = node,
        .broker_epoch = -1,
        .durable = is_in_sync ? core->high_watermark : -1};

    if (known != NULL) {
        follower = *known;
    }
    if (partition->partition_epoch != core->partition_epoch) {
        follower.is_proposed = false;
        follower.handover = (struct replica_conflict){0};
    }
    if (is_in_sync) {
        follower.stalled_reviews = 0;
    }
    follower.is_in_sync = is_in_sync;
    follower.is_in_elr =
        broker_ids_have(partition->elr, partition->elr_count, node);
    follower.is_conflicting = broker_ids_have(
        partition->conflicting, partition->conflicting_count, node);
    return follower;
}

static void replica_core_list_followers(struct replica_core *core,
                                        const struct topic_partition *partition)
{
    struct replica_follower *all = NULL;
    int32_t count = 0;

    if (partition->replicas_count > 1) {
        all = mem_alloc((size_t)partition->replicas_count * sizeof(*all));
        for (int32_t i = 0; i < partition->replicas_count; i++) {
            int32_t node = partition->replicas[i];

            if (node != core->node) {
                all[count++] = replica_core_carry_over(core, node, partition);
            }
        }
    }
    mem_free(core->followers);
    core->followers = all;
    core->followers_count = count;
}

static enum replica_role
replica_core_role_in(const struct replica_core *core,
                     const struct topic_partition *partition)
{
    if (partition == NULL || partition->leader < 0 ||
        !broker_ids_have(partition->replicas, partition->replicas_count,
                         core->node)) {
        return REPLICA_IDLE;
    }
    return partition->leader == core->node ? REPLICA_LEADER : REPLICA_FOLLOWER;
}

/* The followers stay listed: the same epoch may go on, with its proposals. */
static void replica_core_change_role(struct replica_core *core,
                                     enum replica_role role, int64_t log_end)
{
    core->role = role;
    core->has_doubt = core->has_doubt && role != REPLICA_LEADER;
    core->epoch_start = log_end;
    core->ordered_start = role == REPLICA_LEADER ? core->ordered_start : 0;
    core->goal = (struct replica_goal){0};
    core->fault_ms = -1;
    core->is_faulty = false;
    core->is_reconciled = false;
    core->must_reconcile = false;
    core->session = (struct replica_session){0};
    for (int32_t i = 0; i < core->followers_count; i++) {
        core->followers[i].has_session = false;
        core->followers[i].goal.waited_ms = 0;
        core->followers[i].unmatched_ms = 0;
    }
}

/* A replica in the ISR or ELR has matched a leader since that election. */
static void replica_core_note_losses(struct replica_core *core,
                                     const struct topic_partition *p)
{
    bool is_in_elr = broker_ids_have(p->elr, p->elr_count, core->node);

    core->is_in_sync = broker_ids_have(p->isr, p->isr_count, core->node);
    core->forced_epoch = core->is_in_sync || is_in_elr ? 0 : p->forced_epoch;
    core->conflict_from = p->conflict_to > 0 ? p->conflict_from : -1;
    /* A crash takes a replica out of the ISR, so it shares an ISR again only
     * after a comparison of logs. The only eligible replica has none to compare
     * with. One that is not eligible must match a leader first. */
    if (core->is_in_sync ? p->isr_count > 1 || p->elr_count == 0 : !is_in_elr) {
        core->is_unconfirmed = false;
    }
    if (core->is_in_sync && !core->is_unconfirmed) {
        core->saw_all_in_sync = false;
    }
}

bool replica_core_assign(struct replica_core *core,
                         const struct topic_partition *partition,
                         int64_t log_end)
{
    enum replica_role role = replica_core_role_in(core, partition);
    bool is_new = role != core->role;

    if (partition != NULL) {
        if (partition->leader_epoch < core->leader_epoch ||
            partition->partition_epoch < core->partition_epoch) {
            return false;
        }
        if (partition->leader_epoch != core->leader_epoch) {
            replica_core_fini(core);
            is_new = true;
        }
    }
    if (is_new) {
        replica_core_change_role(core, role, log_end);
    }
    if (partition == NULL) {
        return is_new;
    }
    if (role == REPLICA_LEADER) {
        replica_core_list_followers(core, partition);
    }
    if (partition->partition_epoch != core->partition_epoch) {
        core->pause_ms = 0;
    }
    core->leader = partition->leader;
    core->leader_epoch = partition->leader_epoch;
    core->partition_epoch = partition->partition_epoch;
    core->start = partition->start;
    core->isr_count = partition->isr_count;
    core->min_insync = partition->min_insync;
    replica_core_note_losses(core, partition);
    return is_new;
}

/* A goal that is reached gives way to the next one. */
static void replica_core_pursue(struct replica_goal *goal, int64_t reached,
                                int64_t next)
{
    if (MAX(reached, (int64_t)0) >= goal->offset) {
        *goal = (struct replica_goal){.offset = reached < next ? next : 0};
    }
}

static void replica_core_judge_pace(const struct replica_core *core,
                                    struct replica_follower *follower,
                                    const struct replica_ends *log)
{
    const struct replica_goal *goal = &follower->goal;
    bool is_slow = goal->waited_ms > core->lag_ms / 2;

    if (follower->durable >= log->durable) {
        follower->keeps_up = true;
    } else if (is_slow ||
               (goal->offset > 0 && follower->durable >= goal->offset)) {
        follower->keeps_up = !is_slow;
    }
    replica_core_pursue(&follower->goal, follower->durable, log->durable);
}

bool replica_core_waits_for(const struct replica_follower *follower)
{
    return follower->is_in_sync || follower->is_proposed ||
           (follower->has_session && follower->is_eligible &&
            !follower->is_spared && follower->keeps_up);
}

static int64_t replica_core_safe_end(struct replica_core *core,
                                     const struct replica_ends *log)
{
    int64_t safe = log->durable;

    replica_core_pursue(&core->goal, log->durable, log->end);
    for (int32_t i = 0; i < core->followers_count; i++) {
        struct replica_follower *follower = &core->followers[i];

        replica_core_judge_pace(core, follower, log);
        if (replica_core_waits_for(follower)) {
            safe = MIN(safe, follower->durable);
        }
    }
    return replica_core_has_enough(core) && !conflict_core_is_stale(core) ? safe
                                                                          : 0;
}

/* While the ISR is too small, replicas outside it may be elected too. Later
 * members of the ISR join through a session. */
static bool replica_core_all_have_matched(const struct replica_core *core)
{
    for (int32_t i = 0; i < core->followers_count; i++) {
        if (core->followers[i].is_in_sync && !core->followers[i].has_matched) {
            return false;
        }
    }
    return core->role == REPLICA_LEADER && replica_core_has_enough(core);
}

void replica_core_advance(struct replica_core *core,
                          const struct replica_ends *log)
{
    int64_t safe = core->role == REPLICA_LEADER
                       ? replica_core_safe_end(core, log)
                       : MIN(core->session.leader_watermark, log->durable);

    safe = MAX(safe, core->high_watermark);
    safe = MAX(safe, log->start);
    if (core->role == REPLICA_LEADER) {
        safe = MAX(safe, MIN(core->start.offset, log->durable));
    }
    core->high_watermark = MIN(safe, log->end);
    core->has_doubt = core->has_doubt && (core->role == REPLICA_LEADER ||
                                          log->end > core->doubt_from);
    core->is_reconciled =
        core->is_reconciled || replica_core_all_have_matched(core);
}

bool replica_core_is_settled(const struct replica_core *core)
{
    return core->role == REPLICA_LEADER &&
           core->high_watermark >= core->epoch_start;
}

/* Whether the leader has deleted all records of the follower's last epoch. It
 * cannot tell then which of the follower's records are right. */
static bool replica_core_predates(const struct copy_request_report *report,
                                  const struct replica_ends *log)
{
    return report->last_epoch >= 0 &&
           report->last_epoch < epochs_of(log->epochs, log->start);
}

/* The epoch by which the two logs are compared. A batch's epoch lies outside
 * its CRC, so recovery may have read too high a one in the follower's last
 * batch. In a compacted log a higher one can be right: it is doubted only if
 * the leader never had it, or if the next batches did not fit. */
static int32_t
replica_core_credible_epoch(const struct copy_request_report *report,
                            const struct replica_ends *log)
{
    bool is_doubted =
        report->got_damage || report->last_epoch > epochs_last(log->epochs);
    int32_t own = epochs_of(log->epochs, report->end_offset - 1);

    return is_doubted && own >= 0 ? MIN(own, report->last_epoch)
                                  : report->last_epoch;
}

/* Whether the follower's log is a prefix of the leader's. If it is not, the
 * refusal says how to shorten it. A follower that may be elected has all
 * committed records, so it is only cut: a restart would lose its producers. */
static bool replica_core_matches(const struct replica_follower *follower,
                                 const struct copy_request_report *report,
                                 const struct replica_ends *log,
                                 struct copy_reply_update *refusal)
{
    bool may_lead =
        follower->is_in_sync || follower->is_in_elr || follower->is_proposed;

    if (report->end_offset < log->start || report->start_offset > log->end ||
        (!may_lead && replica_core_predates(report, log))) {
        refusal->kind = UPDATE_RESTART;
        refusal->offset = log->start;
        return false;
    }
    refusal->kind = UPDATE_DIVERGED;
    epochs_end(log->epochs, replica_core_credible_epoch(report, log), log->end,
               &refusal->epoch, &refusal->offset);
    if (refusal->epoch < 0) { /* an empty log, or batches without epochs */
        refusal->epoch = report->last_epoch;
        refusal->offset = log->end;
    }
    /* The follower's epoch may be one that only damaged batches had here. */
    if (log->awaits_repair && (refusal->epoch < report->last_epoch ||
                               conflict_core_lacks_epoch(report, log))) {
        refusal->kind = UPDATE_RETRY;
        return false;
    }
    return refusal->epoch == report->last_epoch &&
           refusal->offset >= report->end_offset;
}

static bool replica_core_is_newer(const struct replica_follower *follower,
                                  const struct copy_request_report *report)
{
    return report->broker_epoch != follower->broker_epoch
               ? report->broker_epoch > follower->broker_epoch
               : report->session > follower->session;
}

struct copy_reply_update
replica_core_retry(const struct copy_request_report *report)
{
    return (struct copy_reply_update){.topic = report->topic,
                                      .partition = report->partition,
                                      .kind = UPDATE_RETRY,
                                      .broker_epoch = report->broker_epoch,
                                      .session = report->session};
}

bool replica_core_accept(struct replica_core *core, int32_t from,
                         const struct copy_request_report *report,
                         const struct replica_ends *log,
                         struct copy_reply_update *refusal)
{
    struct replica_follower *follower = replica_core_follower(core, from);
    enum conflict_verdict verdict;

    *refusal = replica_core_retry(report);
    if (follower == NULL || report->leader_epoch != core->leader_epoch ||
        !replica_core_is_newer(follower, report)) {
        return false;
    }
    follower->broker_epoch = report->broker_epoch;
    follower->session = report->session;
    follower->keeps_up = false;
    verdict = conflict_core_judge(core, follower, report, log);
    refusal->accepts_loss = verdict == CONFLICT_OVERRULE;
    refusal->is_unproven = core->is_unproven && report->can_lead;
    follower->has_session =
        verdict != CONFLICT_REFUSE &&
        replica_core_matches(follower, report, log, refusal);
    if (follower->has_session && report->lacks_producers) {
        follower->has_session = false;
        refusal->kind = UPDATE_PRODUCERS;
        refusal->offset = report->end_offset;
    }
    if (follower->has_session) {
        core->is_unconfirmed = false;
        follower->has_matched = true;
        follower->unmatched_ms = 0;
        follower->awaits_repair = report->awaits_repair;
        follower->start = report->start_offset;
        follower->expired_end = report->expired_end;
        follower->durable = MIN(report->durable_end, report->end_offset);
        follower->sent_end = report->end_offset;
        follower->sent_start = -1;
        follower->sent_watermark = -1;
    }
    return follower->has_session;
}

bool replica_core_hear(struct replica_core *core, int32_t from,
                       const struct copy_request_report *report)
{
    struct replica_follower *follower = replica_core_follower(core, from);
    bool has_risen;

    if (follower == NULL || !follower->has_session ||
        report->broker_epoch != follower->broker_epoch ||
        report->session != follower->session) {
        return false;
    }
    if (report->kind != REPORT_PROGRESS ||
        report->durable_end > follower->sent_end) {
        follower->has_session = false;
        return false;
    }
    follower->has_readers = report->has_readers;
    has_risen = report->durable_end > follower->durable;
    follower->awaits_repair = report->awaits_repair;
    follower->expired_end = report->expired_end;
    /* An empty log's start falls if its first batch begins below it. */
    follower->start = has_risen ? report->start_offset
                                : MAX(follower->start, report->start_offset);
    follower->durable = MAX(follower->durable, report->durable_end);
    return has_risen;
}

bool replica_core_owes(const struct replica_core *core,
                       const struct replica_follower *follower,
                       const struct replica_ends *log, bool with_watermark)
{
    return follower->sent_end < log->end || follower->sent_start < log->start ||
           ((with_watermark || follower->has_readers) &&
            follower->sent_watermark < core->high_watermark);
}

struct copy_reply_update replica_core_send(const struct replica_core *core,
                                           struct replica_follower *follower,
                                           const struct replica_ends *log,
                                           int64_t next_offset)
{
    struct copy_reply_update update = {.kind = UPDATE_RECORDS,
                                       .broker_epoch = follower->broker_epoch,
                                       .session = follower->session,
                                       .offset = follower->sent_end,
                                       .next_offset = next_offset,
                                       .epoch = epochs_last(log->epochs),
                                       .start_offset = log->start,
                                       .high_watermark = core->high_watermark};

    /* "purged" has no checksum. A value above the watermark may be damage. */
    update.purged_end = log->purged <= core->high_watermark ? log->purged : 0;
    follower->sent_end = next_offset;
    follower->sent_start = log->start;
    follower->sent_watermark = core->high_watermark;
    return update;
}

bool replica_core_all_start_at(const struct replica_core *core, int64_t offset)
{
    for (int32_t i = 0; i < core->followers_count; i++) {
        const struct replica_follower *follower = &core->followers[i];

        if ((follower->is_in_sync || follower->is_proposed) &&
            follower->start < offset) {
            return false;
        }
    }
    return true;
}

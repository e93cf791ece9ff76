/* isr_core.c - which replicas a leader wants in its ISR (replica_core.h). */
#include "cluster/replica/replica_core.h"

enum {
    ISR_PAUSE_MS = 500,    /* before a proposal is made again */
    ISR_STALL_REVIEWS = 2, /* without progress, before a session is renewed */
    /* In multiples of lag_ms: */
    ISR_OWN_LAGS = 2,    /* the leader's own sync may take so long */
    ISR_FAULT_LAGS = 4,  /* a fault is remembered */
    ISR_NEEDED_LAGS = 6, /* a follower may lag if acks=all fails without it */
    ISR_OVERLOAD_LAGS = 25, /* a follower may lag while is_overloaded */
};

/* What the next ISR depends on, beside each follower's own state. */
struct isr_plan {
    int32_t spare; /* so many slow followers may go */
    bool resigns;
};

static bool isr_core_age(struct replica_goal *goal, int64_t elapsed_ms)
{
    if (goal->offset > 0) {
        goal->waited_ms += elapsed_ms;
    }
    return goal->offset > 0;
}

/* Clients write to a few partitions at a time. If each partition waited the lag
 * for a silent follower, these waits would add up. */
static bool isr_core_age_follower(const struct replica_core *core,
                                  struct replica_follower *follower,
                                  int64_t elapsed_ms)
{
    if (follower->is_silent && follower->goal.offset > 0) {
        follower->goal.waited_ms = MAX(follower->goal.waited_ms, core->lag_ms);
    }
    return isr_core_age(&follower->goal, elapsed_ms);
}

/* Gives whether the leader waits for the follower's first session. */
static bool isr_core_age_unmatched(const struct replica_core *core,
                                   struct replica_follower *follower,
                                   int64_t elapsed_ms)
{
    bool waits =
        core->must_reconcile && follower->is_in_sync && !follower->has_matched;

    if (waits) {
        follower->unmatched_ms += elapsed_ms;
    }
    return waits;
}

bool isr_core_tick(struct replica_core *core, int64_t elapsed_ms)
{
    bool is_busy;

    if (core->role != REPLICA_LEADER) {
        return false;
    }
    core->pause_ms = MAX(core->pause_ms - elapsed_ms, (int64_t)0);
    if (core->fault_ms > ISR_FAULT_LAGS * core->lag_ms) {
        core->fault_ms = -1;
        core->is_faulty = false;
    } else if (core->fault_ms >= 0) {
        core->fault_ms += elapsed_ms;
    }
    is_busy = isr_core_age(&core->goal, core->has_backlog ? 0 : elapsed_ms);
    for (int32_t i = 0; i < core->followers_count; i++) {
        struct replica_follower *follower = &core->followers[i];
        int64_t counted_ms = follower->is_overloaded
                                 ? elapsed_ms / ISR_OVERLOAD_LAGS
                                 : elapsed_ms;
        bool is_behind = isr_core_age_follower(core, follower, counted_ms);
        bool is_awaited = isr_core_age_unmatched(core, follower, counted_ms);

        is_busy = is_busy || is_awaited || follower->is_proposed ||
                  (follower->is_in_sync ? is_behind : follower->has_session);
    }
    return is_busy || core->pause_ms > 0 || core->fault_ms >= 0;
}

void isr_core_check_brokers(struct replica_core *core,
                            const struct brokers *brokers)
{
    for (int32_t i = 0; i < core->followers_count; i++) {
        struct replica_follower *follower = &core->followers[i];
        const struct broker *broker = brokers_find(brokers, follower->node);

        follower->is_eligible = broker != NULL &&
                                broker->state == BROKER_LIVE &&
                                broker->epoch == follower->broker_epoch;
        if (broker != NULL && broker->epoch > follower->broker_epoch) {
            follower->has_session = false;
        }
        /* The controller refuses the report of an earlier registration, which
         * would displace all other changes. The follower will report again. */
        if (follower->conflict.kind == CONFLICT_FORK &&
            (broker == NULL || broker->epoch > follower->broker_epoch)) {
            follower->conflict = (struct replica_conflict){0};
        }
    }
}

void isr_core_fault(struct replica_core *core)
{
    core->is_faulty = core->fault_ms >= core->lag_ms;
    core->fault_ms = MAX(core->fault_ms, (int64_t)0);
}

/* A leader with a bad disk resigns if enough followers do better. */
static struct isr_plan isr_core_plan(const struct replica_core *core,
                                     const struct replica_ends *log)
{
    bool is_stalled = core->goal.waited_ms > ISR_OWN_LAGS * core->lag_ms;
    int64_t needed = is_stalled ? core->goal.offset : log->durable;
    struct isr_plan plan = {.spare = core->isr_count - core->min_insync};
    int32_t better = 0;

    if (!is_stalled && !core->is_faulty && !core->is_damaged) {
        return plan;
    }
    for (int32_t i = 0; i < core->followers_count; i++) {
        const struct replica_follower *follower = &core->followers[i];

        better += follower->is_in_sync && follower->has_session &&
                  follower->durable >= needed;
    }
    plan.resigns = better >= MAX(core->min_insync, 1);
    plan.spare -= plan.resigns;
    return plan;
}

/* Whether the follower belongs in the next ISR. Ask once for each. */
static bool isr_core_includes(const struct replica_core *core,
                              const struct replica_follower *follower,
                              const struct replica_ends *log,
                              struct isr_plan *plan)
{
    int64_t lags = plan->spare > 0 ? 1 : ISR_NEEDED_LAGS;

    if (!follower->is_in_sync) {
        return follower->has_session && follower->is_eligible &&
               !follower->is_spared &&
               (!follower->awaits_repair || log->awaits_repair ||
                !replica_core_has_enough(core)) &&
               follower->keeps_up &&
               follower->start >= start_offset_core_required(core, log) &&
               follower->durable >= core->high_watermark &&
               follower->durable >= core->epoch_start;
    }
    if (MAX(follower->goal.waited_ms, follower->unmatched_ms) <=
        lags * core->lag_ms) {
        return true;
    }
    plan->spare--;
    return false;
}

bool isr_core_wants_change(const struct replica_core *core,
                           const struct replica_ends *log)
{
    struct isr_plan plan;

    if (core->role != REPLICA_LEADER || core->pause_ms > 0) {
        return false;
    }
    if (conflict_core_to_report(core) != NULL) {
        return true;
    }
    plan = isr_core_plan(core, log);
    for (int32_t i = 0; i < core->followers_count; i++) {
        const struct replica_follower *follower = &core->followers[i];

        /* Even an unchanged ISR is proposed, to void an earlier proposal. */
        if (follower->is_proposed ||
            follower->is_in_sync !=
                isr_core_includes(core, follower, log, &plan)) {
            return true;
        }
    }
    return plan.resigns;
}

static void isr_core_add(struct command_alter_isr_partition *request,
                         int32_t node, int64_t broker_epoch)
{
    request->isr[request->isr_count].broker_id = node;
    request->isr[request->isr_count++].broker_epoch = broker_epoch;
}

static void isr_core_add_conflict(struct command_alter_isr_partition *request,
                                  const struct replica_follower *follower)
{
    bool hands_over = follower->handover.kind != CONFLICT_NONE;
    const struct replica_conflict *conflict =
        hands_over ? &follower->handover : &follower->conflict;

    request->conflict = (int8_t)conflict->kind;
    request->follower_id = follower->node;
    request->follower_epoch =
        hands_over ? follower->handover_epoch : follower->broker_epoch;
    request->from = conflict->from;
    request->to = conflict->to;
}

bool isr_core_propose(struct replica_core *core, const struct replica_ends *log,
                      struct arena *arena,
                      struct command_alter_isr_partition *out)
{
    const struct replica_follower *opponent = conflict_core_to_report(core);
    struct isr_plan plan = isr_core_plan(core, log);

    if (!isr_core_wants_change(core, log)) {
        return false;
    }
    *out = (struct command_alter_isr_partition){
        .leader_epoch = core->leader_epoch,
        .partition_epoch = core->partition_epoch,
        .isr = arena_array(arena, (size_t)core->followers_count + 1,
                           sizeof(*out->isr))};
    core->pause_ms = ISR_PAUSE_MS;
    if (opponent != NULL) {
        isr_core_add_conflict(out, opponent);
        return true;
    }
    if (!plan.resigns) {
        isr_core_add(out, core->node, -1);
    }
    for (int32_t i = 0; i < core->followers_count; i++) {
        struct replica_follower *follower = &core->followers[i];

        if (isr_core_includes(core, follower, log, &plan)) {
            follower->is_proposed = !follower->is_in_sync;
            isr_core_add(out, follower->node,
                         follower->is_in_sync ? -1 : follower->broker_epoch);
        }
    }
    return true;
}

/* Why a follower has not joined since the last review. */
static enum isr_stall isr_core_stall(const struct replica_follower *follower,
                                     const struct replica_ends *log)
{
    bool is_held_back = /* by the traffic limit of a move */
        follower->durable == follower->sent_end && follower->durable < log->end;

    if (follower->is_proposed) {
        return STALL_NOT_ADMITTED;
    }
    if (follower->durable != follower->reviewed_durable) {
        return STALL_NONE;
    }
    if (!follower->has_session) {
        return STALL_NO_SESSION;
    }
    if (!follower->is_eligible) {
        return STALL_OTHER_EPOCH;
    }
    return is_held_back || follower->awaits_repair || follower->is_overloaded
               ? STALL_NONE
               : STALL_NO_PROGRESS;
}

enum isr_stall isr_core_review(struct replica_follower *follower,
                               const struct replica_ends *log, bool is_live)
{
    enum isr_stall stall =
        follower->is_in_sync || follower->is_spared || !is_live
            ? STALL_NONE
            : isr_core_stall(follower, log);

    follower->reviewed_durable = follower->durable;
    follower->stalled_reviews =
        stall == STALL_NONE ? 0 : follower->stalled_reviews + 1;
    if (follower->stalled_reviews % ISR_STALL_REVIEWS != 0) {
        return STALL_NONE;
    }
    if (stall != STALL_NONE) {
        follower->has_session = false;
    }
    return stall;
}

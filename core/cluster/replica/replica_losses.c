/* replica_losses.c - a leader deletes records only after a loss_check, which
 * may hold them for a queue or a pipeline. */
#include "cluster/replica/replica_private.h"

#include "base/mem.h"
#include "cluster/replica/loss_check.h"
#include "metadata/model/losses_core.h"
#include "storage/log/log_space.h"

enum { LOSSES_RETRY_MS = 1000 };
enum { LOSSES_HELD_MS = 5000 }; /* between the checks of held records */

static int64_t replica_losses_checked_end(const struct replica *replica)
{
    int64_t start = log_start_offset(replica->log);

    start = MAX(start, atomic_load(&replica->skipped_end));
    return replica->checker == NULL || replica->core.role == REPLICA_FOLLOWER
               ? INT64_MAX
               : MAX(replica->checked_end, start);
}

struct loss_check *replica_losses_prepare(struct replica *replica, int64_t end)
{
    struct loss_check *check;

    if (end <= replica_losses_checked_end(replica)) {
        return NULL;
    }
    check = MEM_NEW(struct loss_check);
    check->checker = replica->checker;
    check->log = replica_log(replica);
    check->is_shared = replica->core.start.is_shared;
    check->forced_end = end;
    check->deletion = (struct command_note_losses_partition){
        .topic_id = replica->topic_id,
        .index = replica->partition,
        .leader_epoch = replica->core.leader_epoch,
        .start = replica_losses_checked_end(replica),
        .end = end,
        .cause = LOSS_RETENTION};
    return check;
}

bool replica_losses_finish(struct replica *replica,
                           const struct loss_check *check)
{
    if (!check->may_delete || !atomic_load(&replica->open) ||
        check->deletion.leader_epoch != replica->core.leader_epoch) {
        return false;
    }
    replica->checked_end = MAX(replica->checked_end, check->deletion.end);
    return true;
}

static void replica_losses_checked(struct loss_check *check)
{
    struct replica *replica = check->arg;
    bool is_done = replica_losses_finish(replica, check);
    bool has_moved = is_done && check->deletion.end > check->deletion.start;
    int64_t pause_ms = has_moved ? 0 : LOSSES_RETRY_MS;

    if (is_done) {
        atomic_store(&replica->held_end, check->held_end);
    }
    if (is_done && check->held_end > 0) {
        pause_ms =
            MIN(MAX(replica->retention_check_ms, (int64_t)LOSSES_RETRY_MS),
                (int64_t)LOSSES_HELD_MS);
    }
    mem_free(check);
    replica->check_at_ms = env_now_ms(replica->env) + pause_ms;
    if (has_moved && replica->core.start.is_shared) {
        replica_advance(replica); /* proposes the start */
    }
    if ((pause_ms > 0 || !replica->core.start.is_shared) &&
        atomic_load(&replica->open)) {
        replica_continue_retention(replica, pause_ms);
    }
}

/* Only retention.ms waits for readers: neither retention.bytes does, nor a
 * trim, nor the end of tiering. */
static int64_t replica_losses_forced_end(const struct replica *replica)
{
    const struct replica_core *core = &replica->core;
    int64_t end = MAX(log_expiry_excess_end(replica->log), core->ordered_start);

    return core->drops_history ? MAX(end, core->start.offset) : end;
}

int64_t replica_losses_allow(struct replica *replica, int64_t end)
{
    struct loss_check *check = env_now_ms(replica->env) < replica->check_at_ms
                                   ? NULL
                                   : replica_losses_prepare(replica, end);

    if (check != NULL) {
        replica->check_at_ms = INT64_MAX;
        check->forced_end = replica_losses_forced_end(replica);
        check->done = replica_losses_checked;
        check->arg = replica;
        loss_check_start(check);
    }
    return replica_losses_checked_end(replica);
}

void replica_losses_review_hold(struct replica *replica)
{
    struct log *log = replica->log;

    if (MAX(log_expiry_wanted(log), log_expired_end(log)) <=
        replica_losses_checked_end(replica)) {
        atomic_store(&replica->held_end, 0);
    }
}

int64_t replica_held_end(const struct replica *replica)
{
    return atomic_load(&replica->held_end);
}

/* A tiered log makes room by itself. */
bool replica_losses_refuse_append(struct replica *replica)
{
    bool refuses =
        replica_held_end(replica) > 0 && log_tiered_end(replica->log) < 0 &&
        (env_now_ms(replica->env) < replica->follower_short_until_ms ||
         (replica->env->was_short && log_space_is_short(replica->log, false)));

    if (refuses != replica_holds_producers(replica)) {
        atomic_store(&replica->holds_producers, refuses);
    }
    return refuses;
}

bool replica_holds_producers(const struct replica *replica)
{
    return atomic_load_explicit(&replica->holds_producers,
                                memory_order_relaxed);
}

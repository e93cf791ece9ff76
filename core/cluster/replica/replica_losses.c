/* replica_losses.c - a leader deletes records only after a loss_check. */
#include "cluster/replica/replica_private.h"

#include "base/mem.h"
#include "cluster/replica/loss_check.h"
#include "metadata/model/losses_core.h"

enum { LOSSES_RETRY_MS = 1000 };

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
    int64_t pause_ms =
        replica_losses_finish(replica, check) ? 0 : LOSSES_RETRY_MS;

    mem_free(check);
    replica->check_at_ms = env_now_ms(replica->env) + pause_ms;
    if (pause_ms == 0 && replica->core.start.is_shared) {
        replica_advance(replica); /* proposes the start */
    } else if (atomic_load(&replica->open)) {
        replica_continue_retention(replica, pause_ms);
    }
}

int64_t replica_losses_allow(struct replica *replica, int64_t end)
{
    struct loss_check *check = env_now_ms(replica->env) < replica->check_at_ms
                                   ? NULL
                                   : replica_losses_prepare(replica, end);

    if (check != NULL) {
        replica->check_at_ms = INT64_MAX;
        check->done = replica_losses_checked;
        check->arg = replica;
        loss_check_start(check);
    }
    return replica_losses_checked_end(replica);
}

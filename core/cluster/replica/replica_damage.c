/* replica_damage.c - questions about the damage in a replica's log.
 * cluster/repair/ fetches the records. */
#include "cluster/replica/replica_private.h"

#include "base/mem.h"

enum { VERIFY_BYTES = 5 << 20 }; /* more than any reader takes at one time */

struct replica_check {
    struct mail mail;
    struct replica *replica;
    struct log_piece_read read;
};

/* The end of the damage at the log's start, if it has this cause; or 0. */
static int64_t replica_front_end(const struct replica *replica,
                                 enum log_damage_cause cause)
{
    int64_t start = log_local_start(replica->log);
    struct log_damage damage;

    return log_damage_in(replica->log, start, start + 1, &damage) &&
                   damage.cause == cause
               ? damage.to
               : 0;
}

int64_t replica_shared_start(const struct replica *replica)
{
    return MAX(log_local_start(replica->log),
               replica_front_end(replica, LOG_DAMAGE_SKIPPED));
}

/* Somebody has freed space by hand, and no other replica could help. With older
 * records in the store, that is damage like any other. */
void replica_note_skipped(struct replica *replica)
{
    int64_t end = replica_front_end(replica, LOG_DAMAGE_SKIPPED);

    if (replica->core.history_start >= 0) {
        atomic_store(&replica->skipped_end, 0);
        return;
    }
    if (end == 0 && replica->is_only_copy) {
        end = replica_front_end(replica, LOG_DAMAGE_OLDEST);
    }
    /* A leader's log may not be trimmed yet. */
    if (replica->core.role == REPLICA_LEADER) {
        end = MAX(end, replica->core.start.offset);
    }
    atomic_store(&replica->skipped_end, end);
}

void replica_skip_oldest(struct replica *replica)
{
    const struct replica_core *core = &replica->core;

    for (int32_t i = 0; i < core->followers_count; i++) {
        if (!core->followers[i].has_matched ||
            core->followers[i].sent_end > log_local_start(replica->log)) {
            return;
        }
    }
    if (replica->is_only_copy && core->history_start < 0 &&
        replica_front_end(replica, LOG_DAMAGE_OLDEST) > 0) {
        log_damage_skip_oldest(replica->log);
    }
}

bool replica_needs_repair(const struct replica *replica)
{
    return log_damage_in(replica->log, replica_shared_start(replica), INT64_MAX,
                         NULL);
}

bool replica_is_damaged(const struct replica *replica)
{
    return log_is_damaged(replica->log);
}

void replica_damage(const struct replica *replica, struct damage_list *out)
{
    log_damage_list(replica->log, out);
}

int64_t replica_start_offset(const struct replica *replica)
{
    int64_t skipped_end =
        atomic_load_explicit(&replica->skipped_end, memory_order_relaxed);

    return MAX(log_start_offset(replica->log), skipped_end);
}

int64_t replica_local_start(const struct replica *replica)
{
    return MAX(log_local_start(replica->log), replica_start_offset(replica));
}

static void replica_verified(struct log_piece_read *read)
{
    mem_free(read->bytes);
    mem_free(container_of(read, struct replica_check, read));
}

static void replica_deliver_check(struct mail *mail)
{
    struct replica_check *check =
        container_of(mail, struct replica_check, mail);

    if (!atomic_load(&check->replica->open)) {
        mem_free(check);
        return;
    }
    check->read.log = replica_log(check->replica);
    log_read_piece(&check->read);
}

void replica_verify(struct replica *replica, int64_t offset)
{
    struct replica_check *check;

    if (offset < 0 || offset >= log_end_offset(replica->log) ||
        log_damage_in(replica->log, offset, offset + 1, NULL)) {
        return;
    }
    check = MEM_NEW(struct replica_check);
    check->mail.deliver = replica_deliver_check;
    check->replica = replica;
    check->read = (struct log_piece_read){.from = offset,
                                          .to = log_end_offset(replica->log),
                                          .max_bytes = VERIFY_BYTES,
                                          .done = replica_verified};
    mail_send(replica->loop, &check->mail);
}

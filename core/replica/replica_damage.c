/* replica_damage.c - questions about the damage in a replica's log.
 * repair/ fetches the records. */
#include "replica/replica_private.h"

#include "base/mem.h"

enum { VERIFY_BYTES = 5 << 20 }; /* more than any reader takes at one time */

struct replica_check {
    struct mail mail;
    struct replica *replica;
    struct log_piece_read read;
};

/* Somebody has freed space by hand, and no other replica could help. */
static int64_t replica_skipped_end(const struct replica *replica)
{
    int64_t start = log_start_offset(replica->log);
    struct log_damage damage;

    return replica->is_only_copy &&
                   log_damage_in(replica->log, start, start + 1, &damage) &&
                   damage.cause == LOG_DAMAGE_OLDEST
               ? damage.to
               : 0;
}

void replica_note_skipped(struct replica *replica)
{
    atomic_store(&replica->skipped_end, replica_skipped_end(replica));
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

/* replica_sequence.c - how far the committed batches of a producer go. */
#include "cluster/replica/replica_private.h"

enum err replica_last_sequence(struct replica *replica, int64_t producer_id,
                               struct replica_sequence *out)
{
    const struct producer_entry *entry =
        producer_state_find(&replica->producers, producer_id);
    const struct producer_batch *last;

    *out = (struct replica_sequence){
        .epoch = -1,
        .since_ms = producer_state_complete_since_ms(
            &replica->producers, env_expiry_now(replica->env))};
    if (!replica_leads(replica)) {
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    if (entry == NULL || entry->count == 0 ||
        replica_doubts_parts(replica, producer_id, entry->epoch)) {
        return ERR_NONE;
    }
    last = &entry->batches[entry->count - 1];
    if (last->last_offset >= log_flushed_end(replica->log)) {
        log_flush(replica->log); /* with flush = "async" nobody else does */
        return ERR_OFFSET_NOT_AVAILABLE;
    }
    if (last->last_offset >= replica_high_watermark(replica)) {
        return ERR_OFFSET_NOT_AVAILABLE;
    }
    out->epoch = entry->epoch;
    out->last_sequence = last->last_sequence;
    return ERR_NONE;
}

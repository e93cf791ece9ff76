/* spread_core.c - follows a sample of a topic's producers, and their lanes. */
#include "plugin/attach/spread_core.h"

#include "base/checksum.h"
#include "base/murmur2.h"

enum { SPREAD_IDLE_MS = 2000 }; /* then a sender may lose its place */

void spread_add_key(struct spread_batch *batch, struct str key,
                    int32_t partitions)
{
    uint32_t hashes[SPREAD_HASHES];

    if (key.len == 0) {
        return;
    }
    hashes[0] = murmur2(key) & INT32_MAX;
    hashes[1] = checksum_crc32(key);
    for (size_t i = 0; i < SPREAD_HASHES; i++) {
        /* The other hash chooses the bit, because this one has a fixed rest. */
        batch->keys[i].bits |= UINT64_C(1) << hashes[1 - i] % 64;
        batch->keys[i].has_other |=
            hashes[i] % (uint32_t)partitions != (uint32_t)batch->lane;
    }
}

/* The sender's place in the sample; NULL: busy senders have all places. */
static struct spread_sender *spread_find(struct spread *spread,
                                         const struct spread_batch *batch)
{
    struct spread_sender *oldest = &spread->senders[0];

    for (size_t i = 0; i < SPREAD_SENDERS; i++) {
        if (spread->senders[i].id == batch->sender) {
            return &spread->senders[i];
        }
        if (spread->senders[i].last_ms < oldest->last_ms) {
            oldest = &spread->senders[i];
        }
    }
    if (oldest->id != 0 && batch->now_ms - oldest->last_ms < SPREAD_IDLE_MS) {
        return NULL;
    }
    *oldest = (struct spread_sender){
        .id = batch->sender, .lane = batch->lane, .home = batch->home};
    return oldest;
}

/* Returns whether the sender evidently chooses its lanes by a hash. */
static bool spread_note_keys(struct spread_sender *sender,
                             const struct spread_batch *batch)
{
    bool is_hashed = false;

    for (size_t i = 0; i < SPREAD_HASHES; i++) {
        int count = 0;

        sender->keys[i] = batch->keys[i].has_other
                              ? 0
                              : sender->keys[i] | batch->keys[i].bits;
        for (uint64_t bits = sender->keys[i]; bits != 0; bits &= bits - 1) {
            count++;
        }
        is_hashed |= count >= SPREAD_KEYS_MIN;
    }
    return is_hashed;
}

void spread_note(struct spread *spread, const struct spread_batch *batch)
{
    struct spread_sender *sender = spread_find(spread, batch);
    bool uses_lanes;
    bool is_by_key;

    spread->has_read_record |= batch->has_read_record;
    if (sender == NULL) {
        return;
    }
    uses_lanes = spread_note_keys(sender, batch) || sender->lane != batch->lane;
    sender->steady_left =
        uses_lanes ? SPREAD_STEADY_BATCHES : MAX(sender->steady_left - 1, 0);
    sender->lane = batch->lane;
    sender->last_ms = batch->now_ms;
    sender->fills_batches |= batch->records > 1;
    sender->has_several_homes |=
        batch->has_several_homes || sender->home != batch->home;
    spread->is_spread = sender->steady_left > 0;
    /* Without the record, only the key can give one sender several homes. */
    is_by_key = batch->is_by_key ||
                (!spread->has_read_record && sender->has_several_homes);
    if (uses_lanes && sender->fills_batches && !is_by_key) {
        spread->disorder_ms = batch->now_ms;
        str_copy(batch->client_id, spread->client_id,
                 sizeof(spread->client_id));
        str_copy(batch->software, spread->software, sizeof(spread->software));
    }
}

bool spread_has_disorder(const struct spread *spread, int64_t now_ms)
{
    return spread->disorder_ms != 0 &&
           now_ms - spread->disorder_ms < SPLITS_FORGET_MS;
}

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

/* Returns the hash by which the sender evidently chooses its lanes. */
static enum splits_hash spread_note_keys(struct spread_sender *sender,
                                         const struct spread_batch *batch)
{
    static const enum splits_hash hashes[] = {SPLITS_MURMUR2, SPLITS_CRC32};
    enum splits_hash found = SPLITS_NO_HASH;

    for (size_t i = 0; i < SPREAD_HASHES; i++) {
        int count = 0;

        sender->keys[i] = batch->keys[i].has_other
                              ? 0
                              : sender->keys[i] | batch->keys[i].bits;
        for (uint64_t bits = sender->keys[i]; bits != 0; bits &= bits - 1) {
            count++;
        }
        found = count >= SPREAD_KEYS_MIN ? hashes[i] : found;
    }
    return found;
}

static void spread_name(struct spread_client *client,
                        const struct spread_batch *batch, enum splits_hash hash)
{
    client->last_ms = batch->now_ms;
    client->hash = hash;
    str_copy(batch->client_id, client->id, sizeof(client->id));
    str_copy(batch->software, client->software, sizeof(client->software));
}

void spread_note(struct spread *spread, const struct spread_batch *batch)
{
    struct spread_sender *sender = spread_find(spread, batch);
    enum splits_hash hash;
    bool uses_lanes;

    if (sender == NULL) {
        return;
    }
    hash = spread_note_keys(sender, batch);
    uses_lanes = hash != SPLITS_NO_HASH || sender->lane != batch->lane;
    sender->steady_left =
        uses_lanes ? SPREAD_STEADY_BATCHES : MAX(sender->steady_left - 1, 0);
    sender->producer_id = batch->producer_id;
    sender->client = batch->client_id.len == 0 ? 0 : murmur2(batch->client_id);
    sender->lane = batch->lane;
    sender->last_ms = batch->now_ms;
    sender->fills_batches |= batch->records > 1;
    sender->has_read_record |= batch->has_read_record;
    sender->has_several_homes |=
        batch->has_several_homes || sender->home != batch->home;
    /* Without the record, only the key can give one sender several homes. */
    sender->needs_one_lane =
        sender->fills_batches && !batch->is_by_key &&
        (sender->has_read_record || !sender->has_several_homes);
    spread->is_spread = sender->steady_left > 0;
    if (sender->needs_one_lane && uses_lanes) {
        spread_name(&spread->disordered, batch, hash);
    } else if (sender->needs_one_lane && batch->producer_id >= 0) {
        spread_name(&spread->suspect, batch, hash);
        spread->suspect_client = sender->client;
    }
}

bool spread_is_recent(const struct spread_client *client, int64_t now_ms)
{
    return client->last_ms != 0 && now_ms - client->last_ms < SPLITS_FORGET_MS;
}

struct str spread_list_suspects(const struct spread *spread, int64_t now_ms,
                                struct arena *arena)
{
    struct str list = STR_LIT("");

    for (size_t i = 0; i < SPREAD_SENDERS; i++) {
        const struct spread_sender *at = &spread->senders[i];

        if (at->needs_one_lane && at->producer_id >= 0 &&
            at->client == spread->suspect_client &&
            now_ms - at->last_ms < SPLITS_FORGET_MS) {
            list = arena_printf(arena, "%s%s[%lld,%d]", list.ptr,
                                list.len > 0 ? "," : "",
                                (long long)at->producer_id, (int)at->lane);
        }
    }
    return arena_printf(arena, "[%s]", list.ptr);
}

/* backup_core.c - see backup_core.h. */
#include "tools/backup/backup_core.h"

#include "base/bytes.h"
#include "wire/batch.h"

/* A topic that is being switched off keeps only its local records. */
int64_t backup_stored_end(const struct topic *topic, int32_t index)
{
    const struct topic_partition *p = &topic->partitions[index];

    if (p->tier == NULL) {
        return 0;
    }
    return topic->settings.is_tiered ? p->tier->tiered_end : p->start.offset;
}

enum backup_verdict backup_judge(const struct manifest_partition *p,
                                 const struct backup_leader *leader)
{
    int64_t shared_end = p->count > 0 && p->last_epoch >= 0
                             ? MIN(leader->epoch_end, leader->written)
                             : leader->written;

    if (p->end <= leader->start) {
        return BACKUP_APPEND;
    }
    if (shared_end < p->end) {
        return BACKUP_CUT;
    }
    return p->count > 0 && leader->compacted > MAX(p->compacted, p->start)
               ? BACKUP_COMPACTED
               : BACKUP_APPEND;
}

bool backup_join_piece(struct manifest_partition *p, int64_t from,
                       int64_t compacted, int64_t purged)
{
    bool fits = p->count == 0 || purged <= MAX(from, p->compacted);

    /* A restored log must not take a less compacted copy's part for clean. */
    if (compacted >= 0) {
        p->compacted = MIN(p->compacted, MAX(from, compacted));
    }
    return fits;
}

enum err backup_walk(struct backup_walk *walk, struct str batches, int64_t high,
                     struct why *why)
{
    for (walk->bytes = 0; walk->bytes < batches.len;) {
        struct batch_header batch;
        enum err err = batch_parse(batches.ptr + walk->bytes,
                                   batches.len - walk->bytes, &batch);

        if (err == ERR_TORN) {
            return why_set(why, err, "the batch is cut short");
        }
        if (err) {
            return why_set(why, ERR_CORRUPT, "the batch has a bad checksum");
        }
        if (batch.base_offset < walk->end ||
            batch.base_offset >= high - batch.last_offset_delta) {
            return why_set(why, ERR_CORRUPT, "the batch has a wrong offset");
        }
        if (batch.leader_epoch < walk->last_epoch && batch.leader_epoch != -1) {
            return why_set(why, ERR_CORRUPT,
                           "the batch has a wrong leader epoch");
        }
        walk->end = batch_last_offset(&batch) + 1;
        walk->last_epoch = MAX(walk->last_epoch, batch.leader_epoch);
        walk->last_crc = batch.crc;
        walk->bytes += (size_t)batch.bytes;
    }
    return ERR_NONE;
}

bool backup_needs_segment(const struct manifest_partition *p, int64_t end)
{
    const struct manifest_segment *last =
        p->count == 0 ? NULL : &p->segments[p->count - 1];

    return last == NULL || last->bytes >= BACKUP_SEGMENT_BYTES ||
           last->base < p->start || end - last->base > INT32_MAX;
}

void backup_clear_producer(uint8_t *batch)
{
    int16_t attributes = bytes_get_i16(batch + BATCH_ATTRIBUTES_AT);

    if (bytes_get_i64(batch + BATCH_PRODUCER_ID_AT) >= 0 &&
        (attributes & (BATCH_TRANSACTIONAL | BATCH_CONTROL)) == 0) {
        bytes_put_i64(batch + BATCH_PRODUCER_ID_AT, -1);
        bytes_put_i16(batch + BATCH_PRODUCER_EPOCH_AT, -1);
        bytes_put_i32(batch + BATCH_BASE_SEQUENCE_AT, -1);
        batch_seal(batch);
    }
}

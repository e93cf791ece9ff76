/* disk_record_core.c - see disk_record_core.h.
 *
 *    0  4 "TDR1"       8  8 member     24  8 epoch
 *    4  4 CRC-32C     16  8 disk id    32    16 bytes for each run
 *
 * The CRC covers all from 8 on. Numbers are big-endian. */
#include "cluster/controller/disk_record_core.h"

#include "base/bytes.h"
#include "base/crc32c.h"

enum { RECORD_HEAD_BYTES = 32 };

static const char RECORD_MAGIC[4] = {'T', 'D', 'R', '1'};

struct str disk_record_encode(const struct disk_record *record,
                              struct arena *arena)
{
    size_t runs_bytes = (size_t)record->runs_count * sizeof(struct uuid);
    size_t bytes = RECORD_HEAD_BYTES + runs_bytes;
    uint8_t *at = arena_alloc(arena, bytes);

    memcpy(at, RECORD_MAGIC, sizeof(RECORD_MAGIC));
    bytes_put_u64(at + 8, record->member);
    bytes_put_u64(at + 16, (uint64_t)record->disk_id);
    bytes_put_u64(at + 24, (uint64_t)record->epoch);
    memcpy(at + RECORD_HEAD_BYTES, record->runs, runs_bytes);
    bytes_put_u32(at + 4, crc32c(0, at + 8, bytes - 8));
    return str_sub(at, bytes);
}

bool disk_record_decode(struct str bytes, struct disk_record *out)
{
    const uint8_t *at = (const uint8_t *)bytes.ptr;

    if (bytes.len < RECORD_HEAD_BYTES ||
        bytes.len > RECORD_HEAD_BYTES + sizeof(out->runs) ||
        memcmp(at, RECORD_MAGIC, sizeof(RECORD_MAGIC)) != 0 ||
        bytes_get_u32(at + 4) != crc32c(0, at + 8, bytes.len - 8)) {
        return false;
    }
    *out = (struct disk_record){
        .member = bytes_get_u64(at + 8),
        .disk_id = (int64_t)bytes_get_u64(at + 16),
        .epoch = (int64_t)bytes_get_u64(at + 24),
        .runs_count =
            (int32_t)((bytes.len - RECORD_HEAD_BYTES) / sizeof(struct uuid))};
    memcpy(out->runs, at + RECORD_HEAD_BYTES, bytes.len - RECORD_HEAD_BYTES);
    return true;
}

bool disk_record_has_run(const struct disk_record *record, struct uuid run)
{
    for (int32_t i = 0; i < record->runs_count; i++) {
        if (uuid_eq(record->runs[i], run)) {
            return true;
        }
    }
    return false;
}

bool disk_misses_run(const struct disk_facts *facts, int64_t epoch,
                     struct uuid run)
{
    const struct disk_record *record = &facts->record;

    if (!facts->has_record) { /* a run has its registration in its own log */
        return epoch > (int64_t)facts->last_index;
    }
    return record->member == facts->member && epoch > record->epoch &&
           !disk_record_has_run(record, run);
}

struct disk_verdict disk_judge(const struct disk_facts *facts,
                               const struct broker *registered, int64_t new_id)
{
    struct disk_verdict verdict = {.disk_id = new_id};

    /* Its own metadata is the cluster's, also after `cluster recover`. */
    if (registered != NULL && facts->is_only_voter) {
        return (struct disk_verdict){.disk_id = registered->disk_id};
    }
    if (facts->has_record) {
        verdict.disk_id = facts->record.disk_id;
    } else if (facts->has_partitions && facts->known_disk_id >= 0) {
        verdict.disk_id = facts->known_disk_id;
    } else if (facts->has_partitions && registered != NULL) {
        verdict.disk_id = registered->disk_id;
    }
    if (registered != NULL && registered->disk_id == verdict.disk_id) {
        verdict.is_old =
            facts->has_record
                ? !disk_record_has_run(&facts->record, registered->incarnation)
                : registered->epoch > (int64_t)facts->last_index;
    }
    return verdict;
}

static void disk_record_add(struct disk_record *record, struct uuid run)
{
    if (!disk_record_has_run(record, run)) {
        record->runs[record->runs_count++] = run;
    }
}

struct disk_record disk_record_next(const struct disk_facts *facts,
                                    const struct broker *registered,
                                    struct disk_verdict verdict,
                                    struct uuid run)
{
    const struct disk_record *last = &facts->record;
    struct disk_record next = {.member = facts->member,
                               .disk_id = verdict.disk_id,
                               .epoch = registered ? registered->epoch : 0};

    if (registered != NULL && registered->disk_id == verdict.disk_id &&
        !verdict.is_old) {
        disk_record_add(&next, registered->incarnation);
    }
    /* The registration of a run that crashed may still be on its way. */
    for (int32_t i = MAX(0, last->runs_count - (DISK_RECORD_RUNS - 2));
         facts->has_record && i < last->runs_count; i++) {
        disk_record_add(&next, last->runs[i]);
    }
    disk_record_add(&next, run);
    return next;
}

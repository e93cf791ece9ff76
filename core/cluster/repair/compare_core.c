/* compare_core.c - see compare_core.h. */
#include "cluster/repair/compare_core.h"

#include "base/crc32c.h"
#include "base/must.h"
#include "base/fingerprint.h"
#include "wire/marker.h"

enum { COMPARE_PAYLOAD_BYTES_MAX = 256 << 20 };

static int64_t compare_finish(uint64_t hash)
{
    return (int64_t)(hash & INT64_MAX);
}

int64_t compare_add(int64_t a, int64_t b)
{
    return compare_finish((uint64_t)a + (uint64_t)b);
}

static void compare_mix(uint64_t *hash, struct str bytes)
{
    fingerprint_int(hash, bytes.ptr == NULL ? -1 : (int64_t)bytes.len);
    fingerprint_int(hash, bytes.len == 0 ? 0 : crc32c(0, bytes.ptr, bytes.len));
}

/* A batch that cannot be unpacked counts as one without records. */
static void compare_describe_records(const struct batch_header *header,
                                     const uint8_t *batch,
                                     struct compare_batch *out)
{
    struct arena arena = {0};
    struct str payload = STR_NULL;
    struct record_iter iter;
    struct record record;
    uint64_t offsets = 0;
    uint64_t records = 0;

    if (header->record_count > 0 &&
        batch_payload(batch, header, COMPARE_PAYLOAD_BYTES_MAX, &arena,
                      &payload) == ERR_NONE) {
        record_iter_init(&iter, header, payload);
        while (record_iter_next(&iter, &record)) {
            fingerprint_int(&offsets, record.offset_delta);
            fingerprint_int(&records, record_timestamp(header, &record));
            compare_mix(&records, record.key);
            compare_mix(&records, record.value);
            compare_mix(&records, record.headers);
        }
    }
    arena_reset(&arena);
    out->offsets = compare_finish(offsets);
    out->records = compare_finish(records);
}

struct compare_batch compare_describe(const struct batch_header *header,
                                      const uint8_t *batch)
{
    struct compare_batch out = {.from = header->base_offset,
                                .to = batch_last_offset(header) + 1,
                                .is_empty = batch_stands_for_loss(header)};
    uint64_t hash = 0;

    fingerprint_int(&hash, out.from);
    fingerprint_int(&hash, out.to);
    fingerprint_int(&hash, header->leader_epoch);
    fingerprint_int(&hash, header->producer_id);
    fingerprint_int(&hash, header->producer_epoch);
    fingerprint_int(&hash, header->base_sequence);
    out.identity = compare_finish(hash);
    fingerprint_int(&hash, header->bytes);
    fingerprint_int(&hash, header->crc);
    out.hash = compare_finish(hash);
    if (batch != NULL) {
        compare_describe_records(header, batch, &out);
    }
    return out;
}

static bool compare_agrees(const struct compare_batch *a,
                           const struct compare_batch *b, bool is_compacted)
{
    if (a == NULL || b == NULL) {
        return a == b;
    }
    return a->hash == b->hash ||
           (is_compacted && a->identity == b->identity &&
            (a->offsets != b->offsets || a->records == b->records));
}

/* The voters whose batch is the same as this one. With compaction, a copy that
 * has other offsets left does not contradict it, but does not confirm it. */
static int32_t compare_count_votes(const struct compare_view *views,
                                   int32_t count, uint64_t voters,
                                   const struct compare_batch *batch,
                                   bool is_compacted)
{
    int32_t votes = 0;

    for (int32_t i = 0; batch != NULL && i < count; i++) {
        votes += (voters >> i & 1) != 0 && !views[i].is_repaired &&
                 compare_agrees(views[i].batch, batch, is_compacted) &&
                 views[i].batch->offsets == batch->offsets;
    }
    return votes;
}

static struct compare_verdict compare_vote(const struct compare_view *views,
                                           int32_t count, bool is_compacted)
{
    struct compare_verdict verdict = {COMPARE_EQUAL, 0};
    uint64_t voters = 0;
    int32_t removed = 0;

    for (int32_t i = 0; i < count; i++) {
        if (views[i].is_known && is_compacted && views[i].batch == NULL) {
            removed++;
        } else if (views[i].is_known) {
            voters |= UINT64_C(1) << i;
        }
    }
    for (int32_t i = 0; i < count; i++) {
        uint64_t others = 0;

        for (int32_t k = 0; (voters >> i & 1) != 0 && k < count; k++) {
            if ((voters >> k & 1) != 0 &&
                !compare_agrees(views[i].batch, views[k].batch, is_compacted)) {
                others |= UINT64_C(1) << k;
            }
        }
        if (others == 0) {
            continue;
        }
        if (2 * compare_count_votes(views, count, voters, views[i].batch,
                                    is_compacted) >
            count) {
            return (struct compare_verdict){COMPARE_OUTVOTED, others};
        }
        verdict = (struct compare_verdict){COMPARE_CONFLICT, voters};
    }
    if (verdict.kind == COMPARE_EQUAL && 2 * removed > count) {
        verdict.kind = COMPARE_COMPACTED;
    }
    return verdict;
}

/* An accepted loss may turn a later COMMIT into an ABORT. A copy that has not
 * taken that gap yet still has the COMMIT, which must not come back. */
static bool compare_restores(const struct compare_view *view)
{
    const struct compare_batch *batch = view->batch;

    return batch != NULL && !batch->is_empty &&
           !(view->follows_damage && batch->to - batch->from == 1);
}

struct compare_verdict compare_judge(const struct compare_view *views,
                                     int32_t count, bool is_compacted)
{
    struct compare_view others[COMPARE_COPIES_MAX];
    struct compare_verdict verdict;
    bool has_records = false;
    uint64_t empty = 0;

    must(count <= COMPARE_COPIES_MAX);
    for (int32_t i = 0; i < count; i++) {
        const struct compare_batch *batch = views[i].batch;

        others[i] = views[i];
        if (batch != NULL && batch->is_empty) {
            others[i] = (struct compare_view){.is_known = is_compacted};
            empty |= UINT64_C(1) << i;
        }
        has_records |= compare_restores(&views[i]);
    }
    verdict = compare_vote(others, count, is_compacted);
    if (!is_compacted && has_records && empty != 0 &&
        verdict.kind != COMPARE_CONFLICT) {
        return (struct compare_verdict){COMPARE_OUTVOTED,
                                        verdict.copies | empty};
    }
    return verdict;
}

/* compact_batch_core.c - one batch at a time, as bytes. */
#include "storage/log/compact_batch_core.h"

#include "base/must.h"
#include "wire/checkpoint_record.h"

enum { COMPACT_PAYLOAD_MAX = 256 << 20, COMPACT_NO_TIME = -1 };

static bool compact_is_control(const struct batch_header *h)
{
    return (h->attributes & BATCH_CONTROL) != 0;
}

/* The records as bytes. Each takes some: a count that cannot be is refused. */
static enum err compact_unpack(const uint8_t *batch,
                               const struct batch_header *h,
                               struct arena *arena, struct str *payload)
{
    enum err err = batch_payload(batch, h, COMPACT_PAYLOAD_MAX, arena, payload);

    return !err && (size_t)h->record_count > payload->len ? ERR_CORRUPT : err;
}

enum err compact_note(struct compact_rules *rules, const uint8_t *batch,
                      const struct batch_header *h, struct arena *arena,
                      bool *full)
{
    struct str payload = STR_NULL;
    struct record_iter iter;
    struct record record;
    enum err err;

    *full = false;
    if (h->record_count == 0 || rules->is_aborted || compact_is_control(h)) {
        rules->mapped_end = batch_last_offset(h) + 1;
        return ERR_NONE;
    }
    err = compact_unpack(batch, h, arena, &payload);
    if (err) {
        return err;
    }
    record_iter_init(&iter, h, payload);
    while (record_iter_next(&iter, &record)) {
        int64_t offset = h->base_offset + record.offset_delta;

        if (offset < rules->mapped_from || record.key.ptr == NULL) {
            continue;
        }
        if (!compact_map_put(&rules->map, record.key, offset)) {
            rules->mapped_end = offset;
            *full = true;
            return ERR_NONE;
        }
    }
    rules->mapped_end = batch_last_offset(h) + 1;
    return record_iter_finish(&iter);
}

bool compact_is_past_horizon(const struct compact_rules *rules,
                             const struct batch_header *h)
{
    return !rules->keeps_expired &&
           (h->attributes & BATCH_DELETE_HORIZON) != 0 &&
           rules->wall_ms >= h->base_timestamp;
}

static bool compact_expires(const struct record *record)
{
    return record->value.ptr == NULL &&
           str_is_null(checkpoint_record_text(record));
}

static bool compact_keeps(const struct compact_rules *rules,
                          const struct batch_header *h,
                          const struct record *record)
{
    int64_t offset = h->base_offset + record->offset_delta;

    if (rules->is_aborted) {
        return false;
    }
    if (offset >= rules->mapped_end) {
        return true;
    }
    if (compact_is_control(h)) {
        return !compact_is_past_horizon(rules, h);
    }
    if (record->key.ptr == NULL ||
        compact_map_find(&rules->map, record->key) > offset) {
        return false;
    }
    return !compact_expires(record) || !compact_is_past_horizon(rules, h);
}

/* The decisions about a batch, before it is rebuilt. */
struct compact_plan {
    uint8_t *keeps; /* one bit a record */
    int32_t kept;
    bool gets_horizon;
};

static enum err compact_decide(const struct compact_rules *rules,
                               const struct batch_header *h, struct str payload,
                               struct arena *arena, struct compact_plan *plan)
{
    struct record_iter iter;
    struct record record;
    bool has_tombstone = false;

    plan->keeps = arena_alloc(arena, (size_t)h->record_count / 8 + 1);
    plan->kept = 0;
    record_iter_init(&iter, h, payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if (compact_keeps(rules, h, &record)) {
            plan->keeps[i / 8] |= (uint8_t)(1 << i % 8);
            plan->kept++;
            has_tombstone = has_tombstone || compact_expires(&record);
        }
    }
    if (plan->kept == 0 && batch_last_offset(h) == rules->last_offset) {
        int32_t last = h->record_count - 1;

        plan->keeps[last / 8] |= (uint8_t)(1 << last % 8);
        plan->kept = 1;
    }
    /* Older records of its keys go in this run, and not before. */
    plan->gets_horizon = (has_tombstone || compact_is_control(h)) &&
                         (h->attributes & BATCH_DELETE_HORIZON) == 0 &&
                         batch_last_offset(h) < rules->mapped_end;
    return record_iter_finish(&iter);
}

/* Copies two fields from the old header that the builder computes otherwise:
 * the number of offsets, and the append time of all records. */
static void compact_restore(uint8_t *batch, const struct batch_header *h)
{
    bytes_put_i32(batch + BATCH_LAST_OFFSET_DELTA_AT, h->last_offset_delta);
    if ((h->attributes & BATCH_LOG_APPEND_TIME) != 0) {
        bytes_put_i64(batch + BATCH_MAX_TIMESTAMP_AT, h->max_timestamp);
    }
    batch_seal(batch);
}

static enum err compact_rebuild(const struct compact_rules *rules,
                                const struct batch_header *h,
                                struct str payload,
                                const struct compact_plan *plan,
                                struct arena *arena, struct str *out)
{
    struct batch_options options = {.base_offset = h->base_offset,
                                    .leader_epoch = h->leader_epoch,
                                    .attributes = h->attributes,
                                    .producer_id = h->producer_id,
                                    .producer_epoch = h->producer_epoch,
                                    .base_sequence = h->base_sequence,
                                    .level = COMPRESS_LEVEL_DEFAULT};
    struct batch_builder builder;
    struct record_iter iter;
    struct record record;
    enum err err;

    if (plan->gets_horizon) {
        options.attributes |= BATCH_DELETE_HORIZON;
    }
    batch_builder_init(&builder, arena, &options, payload.len + 64);
    if (plan->gets_horizon) {
        int64_t from_ms = MAX(rules->wall_ms, rules->stamp_ms);

        batch_builder_set_base(&builder,
                               rules->delete_retention_ms > INT64_MAX - from_ms
                                   ? INT64_MAX
                                   : from_ms + rules->delete_retention_ms);
    } else if ((h->attributes & BATCH_DELETE_HORIZON) != 0) {
        batch_builder_set_base(&builder, h->base_timestamp);
    }
    record_iter_init(&iter, h, payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if ((plan->keeps[i / 8] >> i % 8 & 1) != 0) {
            batch_builder_add_at(
                &builder, record.offset_delta,
                &(struct batch_record){
                    .timestamp = (int64_t)((uint64_t)h->base_timestamp +
                                           (uint64_t)record.timestamp_delta),
                    .key = record.key,
                    .value = record.value,
                    .headers_count = record.headers_count,
                    .headers_encoded = record.headers});
        }
    }
    err = batch_builder_finish(&builder, out);
    if (!err) {
        compact_restore((uint8_t *)(uintptr_t)out->ptr, h);
    }
    return err;
}

enum err compact_batch(const struct compact_rules *rules, const uint8_t *batch,
                       const struct batch_header *h, struct arena *arena,
                       enum compact_fate *fate, struct str *out)
{
    struct str payload = STR_NULL;
    struct control_marker marker;
    struct compact_plan plan;
    enum err err;

    *out = STR_NULL;
    *fate = h->record_count == 0 ? COMPACT_NONE : COMPACT_AS_IS;
    if (h->record_count == 0 ||
        (compact_is_control(h) &&
         (rules->ends_batches || !marker_parse(batch, h, &marker)))) {
        return ERR_NONE;
    }
    err = compact_unpack(batch, h, arena, &payload);
    err = err ? err : compact_decide(rules, h, payload, arena, &plan);
    if (err) {
        return err;
    }
    if (plan.kept == 0) {
        *fate = COMPACT_NONE;
        return ERR_NONE;
    }
    if (plan.kept == h->record_count && !plan.gets_horizon) {
        return ERR_NONE;
    }
    *fate = COMPACT_LESS;
    return compact_rebuild(rules, h, payload, &plan, arena, out);
}

void compact_header(const struct batch_header *h, uint8_t *out)
{
    memset(out, 0, BATCH_HEADER_BYTES);
    bytes_put_i64(out, h->base_offset);
    bytes_put_i32(out + 8, BATCH_HEADER_BYTES - BATCH_PREFIX_BYTES);
    bytes_put_i32(out + BATCH_LEADER_EPOCH_AT, h->leader_epoch);
    out[BATCH_MAGIC_AT] = BATCH_MAGIC;
    bytes_put_i16(out + BATCH_ATTRIBUTES_AT,
                  (int16_t)(h->attributes &
                            (BATCH_LOG_APPEND_TIME | BATCH_TRANSACTIONAL)));
    bytes_put_i32(out + BATCH_LAST_OFFSET_DELTA_AT, h->last_offset_delta);
    /* Without a time it does not count in searches by time. */
    bytes_put_i64(out + BATCH_BASE_TIMESTAMP_AT, COMPACT_NO_TIME);
    bytes_put_i64(out + BATCH_MAX_TIMESTAMP_AT, COMPACT_NO_TIME);
    bytes_put_i64(out + BATCH_PRODUCER_ID_AT, h->producer_id);
    bytes_put_i16(out + BATCH_PRODUCER_EPOCH_AT, h->producer_epoch);
    bytes_put_i32(out + BATCH_BASE_SEQUENCE_AT, h->base_sequence);
    batch_seal(out);
}

/* moves.c - describes a batch with moved records to its runner. */
#include "plugin/route/moves.h"

#include "base/checksum.h"
#include "base/murmur2.h"

/* The first records of a batch tell how the plugin and the client hash. */
enum { MOVES_SAMPLE_RECORDS = 32 };

/* The hash of clients that agrees with the plugin about the first keys. */
static enum splits_hash moves_find_hash(const struct partitioner_ask *ask)
{
    struct record_iter iter;
    struct record record;
    bool has_key = false;
    bool is_murmur2 = true;
    bool is_crc32 = true;

    record_iter_init(&iter, ask->header, ask->payload);
    for (int32_t i = 0;
         i < MOVES_SAMPLE_RECORDS && record_iter_next(&iter, &record); i++) {
        int32_t home = ask->homes[i];

        if (home >= 0 && record.key.len > 0) {
            has_key = true;
            is_murmur2 = is_murmur2 &&
                         murmur2_partition(record.key, ask->partitions) == home;
            is_crc32 = is_crc32 &&
                       checksum_crc32(record.key) % (uint32_t)ask->partitions ==
                           (uint32_t)home;
        } else if (home >= 0 && home != ask->lane) {
            return SPLITS_NO_HASH;
        }
    }
    if (!has_key || is_murmur2 == is_crc32) {
        return SPLITS_NO_HASH;
    }
    return is_murmur2 ? SPLITS_MURMUR2 : SPLITS_CRC32;
}

static struct splits_batch moves_count_parts(const struct partitioner_ask *ask)
{
    bool *is_home =
        arena_array(ask->arena, (size_t)ask->partitions, sizeof(bool));
    struct splits_batch split = {.client_id = ask->context->client_id,
                                 .software = ask->software,
                                 .is_narrow = ask->batch.choice != NULL,
                                 .now_ms = ask->now_ms};

    for (int32_t i = 0; i < ask->header->record_count; i++) {
        if (ask->homes[i] >= 0) {
            split.records++;
            split.parts += !is_home[ask->homes[i]];
            is_home[ask->homes[i]] = true;
        }
    }
    return split;
}

static struct spread_batch moves_describe(const struct runner *runner,
                                          const struct partitioner_ask *ask,
                                          int32_t parts)
{
    const struct plugin_program *program = runner_program(runner);
    struct spread_batch batch = {
        .sender = ask->sender,
        .producer_id = ask->header->producer_id,
        .lane = ask->lane,
        .records = ask->header->record_count,
        .home = ask->homes[0],
        .has_several_homes = parts > 1,
        .is_by_key =
            program == NULL ||
            plugin_program_manifest(program)->steadiness == PLUGIN_BY_KEY,
        .has_read_record = ask->batch.has_read_record,
        .client_id = ask->context->client_id,
        .software = ask->software,
        .now_ms = ask->now_ms};
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, ask->header, ask->payload);
    for (int32_t i = 0;
         i < MOVES_SAMPLE_RECORDS && record_iter_next(&iter, &record); i++) {
        spread_add_key(&batch, record.key, ask->lanes);
    }
    return batch;
}

void moves_note(struct runner *runner, const struct partitioner_ask *ask)
{
    struct splits_batch split = moves_count_parts(ask);
    bool is_bad = splits_is_bad(split.records, split.parts);
    struct spread_batch batch;

    if (split.parts > 1) {
        runner_add(runner, RUNNER_SPLIT_BATCHES, 1);
        runner_add(runner, RUNNER_SPLIT_RECORDS, split.records);
        runner_add(runner, RUNNER_PARTS, split.parts);
    }
    if (runner_attachment(runner)->mode != ATTACHMENT_LIVE) {
        return;
    }
    /* Clients hash over all partitions, so no setting of theirs would help. */
    if (is_bad && ask->partitions == ask->lanes) {
        split.hash = moves_find_hash(ask);
    }
    if (!split.is_narrow) {
        batch = moves_describe(runner, ask, split.parts);
    }
    runner_note_moves(runner, split.is_narrow ? NULL : &batch,
                      is_bad ? &split : NULL);
}

/* partitioner.c - the plugin that decides where the records of a topic go.
 *
 * Unless the attachment exempts the client or the plugin is disabled, the
 * script gives each record a home or a verdict. Undecided records stay, and
 * on_error applies to failures. */
#include "plugin/route/partitioner.h"

#include "base/checksum.h"
#include "base/murmur2.h"
#include "base/trace.h"

/* The first records of a batch tell whether the plugin hashes as clients do. */
enum { PARTITIONER_SAMPLE_RECORDS = 16 };

/* Where a record goes that the script failed at. */
static int32_t partitioner_fallback(const struct attachment *partitioner,
                                    const struct partitioner_ask *ask,
                                    struct str key)
{
    if (partitioner->on_error == ATTACHMENT_DEAD_LETTER) {
        return PLUGIN_DEAD_LETTER;
    }
    if (partitioner->on_error == ATTACHMENT_REJECT) {
        return PLUGIN_REJECTED; /* only a shadow gets here */
    }
    return partitioner->on_error == ATTACHMENT_MURMUR2 && !str_is_null(key)
               ? murmur2_partition(key, ask->partitions)
               : PLUGIN_KEEP;
}

/* Whether apply_to names the record with this key. */
static bool partitioner_is_for(const struct attachment *partitioner,
                               struct str key)
{
    return partitioner->apply_to == ATTACHMENT_ALL ||
           (partitioner->apply_to == ATTACHMENT_KEYED) == !str_is_null(key);
}

/* Fails all records that the script would have been asked about. */
static void partitioner_fail(const struct attachment *partitioner,
                             struct plugin_batch *batch, const char *reason)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, batch->header, batch->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if (partitioner_is_for(partitioner, record.key)) {
            plugin_batch_note(batch, i, PLUGIN_FAILED, str_of(reason));
        } else {
            batch->homes[i] = PLUGIN_KEEP;
        }
    }
}

/* Gives records that failed the home that on_error names. After a timeout,
 * records are among them that the plugin is not for: they stay. */
static void partitioner_settle_failures(const struct attachment *partitioner,
                                        struct partitioner_ask *ask)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, ask->header, ask->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if (ask->homes[i] == PLUGIN_FAILED) {
            ask->homes[i] =
                partitioner_is_for(partitioner, record.key)
                    ? partitioner_fallback(partitioner, ask, record.key)
                    : PLUGIN_KEEP;
        }
    }
}

/* Applies on_error to tm.reject(), as for serializers, and counts verdicts. */
static void partitioner_settle_verdicts(struct runner *runner,
                                        struct partitioner_ask *ask,
                                        struct plugin_batch *batch)
{
    bool diverts =
        runner_attachment(runner)->on_error == ATTACHMENT_DEAD_LETTER;
    int32_t diverted = 0;

    for (int32_t i = 0; i < ask->header->record_count; i++) {
        if (diverts && ask->homes[i] == PLUGIN_REJECTED) {
            ask->homes[i] = PLUGIN_DEAD_LETTER;
            batch->rejections--;
        }
        diverted += ask->homes[i] == PLUGIN_DEAD_LETTER;
    }
    runner_add(runner, RUNNER_DEAD_LETTERS, diverted);
    runner_add(runner, RUNNER_REJECTED, batch->rejections);
}

/* The hash of clients that agrees with the plugin about the first keys. */
static enum splits_hash partitioner_find_hash(const struct partitioner_ask *ask)
{
    struct record_iter iter;
    struct record record;
    bool has_key = false;
    bool is_murmur2 = true;
    bool is_crc32 = true;

    record_iter_init(&iter, ask->header, ask->payload);
    for (int32_t i = 0;
         i < PARTITIONER_SAMPLE_RECORDS && record_iter_next(&iter, &record);
         i++) {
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

/* Counts the batch if its records have several homes. */
static void partitioner_count_parts(struct runner *runner,
                                    const struct partitioner_ask *ask)
{
    bool *is_home =
        arena_array(ask->arena, (size_t)ask->partitions, sizeof(bool));
    struct splits_batch batch = {.client_id = ask->context->client_id,
                                 .software = ask->software,
                                 .sender = ask->sender,
                                 .lane = ask->lane,
                                 .now_ms = ask->now_ms};

    for (int32_t i = 0; i < ask->header->record_count; i++) {
        if (ask->homes[i] >= 0) {
            batch.records++;
            batch.parts += !is_home[ask->homes[i]];
            is_home[ask->homes[i]] = true;
        }
    }
    if (batch.parts < 2) {
        return;
    }
    runner_add(runner, RUNNER_SPLIT_BATCHES, 1);
    runner_add(runner, RUNNER_SPLIT_RECORDS, batch.records);
    runner_add(runner, RUNNER_PARTS, batch.parts);
    if (runner_attachment(runner)->mode == ATTACHMENT_LIVE &&
        splits_is_bad(batch.records, batch.parts)) {
        batch.hash = partitioner_find_hash(ask);
        runner_note_split(runner, &batch);
    }
}

/* Gives every record without a verdict a partition, and counts the moves. */
static enum partitioner_verdict partitioner_settle(struct runner *runner,
                                                   struct partitioner_ask *ask,
                                                   struct plugin_batch *batch)
{
    int32_t moved = 0;
    bool all_stay = true;
    bool uses_lane = batch->has_read_lane;

    if (batch->failures > 0) {
        partitioner_settle_failures(runner_attachment(runner), ask);
    }
    if (batch->reasons != NULL) {
        partitioner_settle_verdicts(runner, ask, batch);
    }
    if (batch->rejections > 0 &&
        runner_attachment(runner)->mode == ATTACHMENT_LIVE) {
        return PARTITIONER_REJECTS;
    }
    for (int32_t i = 0; i < ask->header->record_count; i++) {
        if (ask->homes[i] == PLUGIN_KEEP) {
            ask->homes[i] = ask->lane;
            uses_lane = true;
        } else if (ask->homes[i] != ask->lane) {
            all_stay = false;
            moved += ask->homes[i] >= 0;
        }
    }
    if (uses_lane) {
        runner_note_client_choice(runner);
    }
    runner_add(runner, RUNNER_MOVED, moved);
    if (moved > 0) {
        partitioner_count_parts(runner, ask);
    }
    return all_stay || runner_attachment(runner)->mode != ATTACHMENT_LIVE
               ? PARTITIONER_STAYS
               : PARTITIONER_MOVES;
}

/* The failed records by reason; NULL if there are none. */
static struct message_group *
partitioner_group_failures(const struct plugin_batch *batch)
{
    struct message_group *groups = NULL;
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, batch->header, batch->payload);
    for (int32_t i = 0; batch->failures > 0 && record_iter_next(&iter, &record);
         i++) {
        if (batch->homes[i] == PLUGIN_FAILED) {
            message_count(&groups, batch->store.arena,
                          (struct message_group){.reason = batch->reasons[i],
                                                 .record = i,
                                                 .key = record.key,
                                                 .offset = -1});
        }
    }
    return groups;
}

/* Runs the script, or fails for it if it is disabled or cannot be opened.
 * Returns whether the script gave its own answer for every record. */
static bool partitioner_run(struct runner *runner, struct partitioner_ask *ask,
                            struct plugin_batch *batch)
{
    struct runner_call call = {.now_ms = ask->now_ms,
                               .thread = ask->thread,
                               .partition = ask->lane,
                               .context = ask->context,
                               .records = ask->header->record_count,
                               .message = batch->why.text};
    struct why absence;
    struct plugin *state = runner_enter(runner, &call, &absence);

    if (state != NULL) {
        plugin_partition(state, batch);
    } else {
        partitioner_fail(runner_attachment(runner), batch, absence.text);
    }
    call.failures = batch->failures;
    call.reasons = partitioner_group_failures(batch);
    call.timed_out = batch->overruns.count > 0;
    call.ran_away = batch->overruns.runaways > 0;
    runner_leave(runner, &call);
    runner_add(runner, RUNNER_ZERO_INDEX, batch->zero_indexes);
    return state != NULL && !call.timed_out;
}

/* Whether failures refuse the batch. An error of the script repeats for its
 * key, so the fallback always gives that key the same partition. Other failures
 * pass, and would leave the key in two partitions, where compaction cannot
 * remove its old value. */
static bool partitioner_refuses(const struct attachment *partitioner,
                                struct partitioner_ask *ask, bool has_answered)
{
    if (partitioner->mode != ATTACHMENT_LIVE ||
        partitioner->on_error == ATTACHMENT_DEAD_LETTER) {
        return false;
    }
    if (partitioner->on_error == ATTACHMENT_REJECT) {
        return true;
    }
    if (!ask->is_compacted || has_answered) {
        return false;
    }
    (void)why_wrap(&ask->reason, ERR_INVALID,
                   "a compacted topic cannot store the key elsewhere");
    return true;
}

/* Counts keyed records that Java's clients would have sent elsewhere. */
static int32_t partitioner_look(const struct partitioner_ask *ask)
{
    struct record_iter iter;
    struct record record;
    int32_t elsewhere = 0;

    record_iter_init(&iter, ask->header, ask->payload);
    while (record_iter_next(&iter, &record)) {
        elsewhere +=
            !str_is_null(record.key) &&
            murmur2_partition(record.key, ask->partitions) != ask->lane;
    }
    return elsewhere;
}

static enum partitioner_verdict
partitioner_guard(struct runner *runner, const struct partitioner_ask *ask)
{
    int32_t elsewhere = partitioner_look(ask);

    runner_add(runner, RUNNER_MOVED, elsewhere);
    if (elsewhere > 0 && runner_may_log(runner, ask->now_ms)) {
        trace(TRACE_WARN,
              "%s: client \"%.*s\" sent %d of %d records to partition %d that "
              "Java's clients send elsewhere: set its partitioner to murmur2",
              runner_subject(runner).ptr, STR_ARG(ask->context->client_id),
              (int)elsewhere, (int)ask->header->record_count, (int)ask->lane);
    }
    return PARTITIONER_STAYS;
}

enum partitioner_verdict partitioner_decide(struct runner *runner,
                                            struct partitioner_ask *ask)
{
    const struct attachment *partitioner = runner_attachment(runner);
    struct plugin_batch batch = {
        .header = ask->header,
        .payload = ask->payload,
        .plain_values = ask->plain_values,
        .context = ask->context,
        .lane = ask->lane,
        .partitions = ask->partitions,
        .available = ask->available,
        .skips_keyed = partitioner->apply_to == ATTACHMENT_UNKEYED,
        .skips_unkeyed = partitioner->apply_to == ATTACHMENT_KEYED,
        .store.arena = ask->arena,
        .homes = ask->homes};
    bool has_answered;

    runner_add(runner, RUNNER_BATCHES, 1);
    runner_add(runner, RUNNER_RECORDS, ask->header->record_count);
    if (runner_keeps(runner, ask->context->client_id)) {
        return PARTITIONER_STAYS;
    }
    if (partitioner->mode == ATTACHMENT_GUARD) {
        return partitioner_guard(runner, ask);
    }
    has_answered = partitioner_run(runner, ask, &batch);
    ask->reasons = batch.reasons;
    ask->failed_record = batch.failed_record;
    ask->reason = batch.why;
    if (batch.failures > 0 &&
        partitioner_refuses(partitioner, ask, has_answered)) {
        return PARTITIONER_FAILS;
    }
    return partitioner_settle(runner, ask, &batch);
}

/* partitioner.c - the plugin that decides where the records of a topic go.
 *
 * Unless the attachment exempts the client, the script gives each record a home
 * or a verdict. Undecided records stay, and on_error applies to the records at
 * which the script has failed. A record cannot stay in an inactive partition:
 * it goes to its lane modulo the number of active ones. */
#include "plugin/route/partitioner.h"

#include "base/murmur2.h"
#include "base/trace.h"
#include "plugin/route/moves.h"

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

/* Gives records that failed the home that on_error names. */
static void partitioner_settle_failures(struct runner *runner,
                                        struct partitioner_ask *ask)
{
    const struct attachment *partitioner = runner_attachment(runner);
    struct record_iter iter;
    struct record record;
    int32_t kept = 0;

    record_iter_init(&iter, ask->header, ask->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if (ask->homes[i] == PLUGIN_FAILED) {
            ask->homes[i] = partitioner_fallback(partitioner, ask, record.key);
            kept += ask->homes[i] == PLUGIN_KEEP;
        }
    }
    if (kept > 0 && ask->batch.rejections == 0) {
        runner_note_mishap(runner, RUNNER_MISPLACED, kept, ask->now_ms);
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

/* Gives undecided records the partition that their client would have chosen
 * among all, so that they do not pile up in the few that `narrow` lists. */
static void partitioner_choose_for_client(struct partitioner_ask *ask)
{
    int32_t count = ask->header->record_count;
    struct record_iter iter;
    struct record record;

    while (count > 0 && ask->homes[count - 1] != PLUGIN_KEEP) {
        count--;
    }
    record_iter_init(&iter, ask->header, ask->payload);
    for (int32_t i = 0; i < count && record_iter_next(&iter, &record); i++) {
        if (ask->homes[i] == PLUGIN_KEEP) {
            ask->homes[i] =
                narrow_choose(&ask->choice, record.key) % ask->partitions;
        }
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
        partitioner_settle_failures(runner, ask);
    }
    if (batch->reasons != NULL) {
        partitioner_settle_verdicts(runner, ask, batch);
    }
    if (batch->rejections > 0 &&
        runner_attachment(runner)->mode == ATTACHMENT_LIVE) {
        return PARTITIONER_REJECTS;
    }
    if (batch->choice != NULL) {
        partitioner_choose_for_client(ask);
    }
    for (int32_t i = 0; i < ask->header->record_count; i++) {
        if (ask->homes[i] == PLUGIN_KEEP) {
            ask->homes[i] = ask->lane % ask->partitions;
            uses_lane = true;
        }
        if (ask->homes[i] != ask->lane) {
            all_stay = false;
            moved += ask->homes[i] >= 0;
        }
    }
    if (uses_lane) {
        runner_note_client_choice(runner);
    }
    runner_add(runner, RUNNER_MOVED, moved);
    if (moved > 0) {
        moves_note(runner, ask);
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

/* Whether failures refuse the batch. An error of the script repeats for its
 * key, so the fallback always gives that key the same partition. Other failures
 * pass, and would leave the key in two partitions, where compaction cannot
 * remove its old value, and where its records have no order. */
static bool partitioner_refuses(const struct attachment *partitioner,
                                const struct partitioner_ask *ask,
                                bool is_absent)
{
    if (ask->batch.failures == 0 || partitioner->mode != ATTACHMENT_LIVE ||
        partitioner->on_error == ATTACHMENT_DEAD_LETTER) {
        return false;
    }
    return partitioner->on_error == ATTACHMENT_REJECT ||
           ((ask->is_compacted || ask->keeps_order) &&
            (is_absent || ask->batch.overruns.count > 0));
}

/* Ends the call, and reports the batch's failures. */
static void partitioner_leave(struct runner *runner, struct runner_call *call,
                              const struct plugin_batch *batch)
{
    call->failures = batch->failures;
    call->reasons = partitioner_group_failures(batch);
    call->timed_out = batch->overruns.count > 0;
    call->ran_away = batch->overruns.runaways > 0 &&
                     runner_attachment(runner)->mode != ATTACHMENT_LIVE;
    runner_leave(runner, call);
    runner_add(runner, RUNNER_ZERO_INDEX, batch->zero_indexes);
}

/* The verdict on a batch after its last turn. is_absent: the script could not
 * be asked, and the remaining records have failed for that reason. */
static enum partitioner_verdict partitioner_judge(struct runner *runner,
                                                  struct partitioner_ask *ask,
                                                  bool is_absent)
{
    const struct attachment *partitioner = runner_attachment(runner);
    struct plugin_batch *batch = &ask->batch;

    ask->reasons = batch->reasons;
    ask->failed_record = batch->failed_record;
    ask->reason = batch->why;
    if (!partitioner_refuses(partitioner, ask, is_absent)) {
        return partitioner_settle(runner, ask, batch);
    }
    if (partitioner->on_error != ATTACHMENT_REJECT) {
        (void)why_wrap(
            &ask->reason, ERR_INVALID, "a %s cannot store the key elsewhere",
            ask->is_compacted ? "compacted topic" : "topic with keep_order");
    }
    return PARTITIONER_FAILS;
}

/* Clients retry without showing the reason, so the log has it. */
static enum partitioner_verdict partitioner_delay(struct runner *runner,
                                                  struct partitioner_ask *ask,
                                                  const char *reason)
{
    (void)why_set(&ask->reason, ERR_LIMIT, "%s", reason);
    if (runner_attachment(runner)->mode == ATTACHMENT_LIVE &&
        runner_may_log(runner, ask->now_ms)) {
        trace(TRACE_WARN,
              "%s: client \"%.*s\" must repeat a batch that the partitioner %s "
              "cannot place now: %s",
              runner_subject(runner).ptr, STR_ARG(ask->context->client_id),
              runner_attachment(runner)->plugin.ptr, reason);
    }
    return PARTITIONER_WAITS;
}

/* Runs the script for one turn. A batch that is refused anyway, or that nobody
 * waits for, gets no further turn. */
static enum partitioner_verdict partitioner_run(struct runner *runner,
                                                struct partitioner_ask *ask)
{
    const struct attachment *partitioner = runner_attachment(runner);
    struct plugin_batch *batch = &ask->batch;
    struct runner_call call = {.now_ms = ask->now_ms,
                               .thread = ask->thread,
                               .partition = ask->lane,
                               .context = ask->context,
                               .records = ask->header->record_count,
                               .message = batch->why.text};
    struct why absence;
    struct plugin *state = runner_enter(runner, &call, &absence);
    enum plugin_turn turn = state == NULL
                                ? PLUGIN_TURN_STUCK
                                : plugin_partition_turn(state, batch, &absence);
    bool is_absent = turn == PLUGIN_TURN_STUCK;

    /* No record is at fault, so the client may retry. */
    if (is_absent && partitioner->mode == ATTACHMENT_LIVE &&
        (partitioner->on_error == ATTACHMENT_KEEP ||
         partitioner->on_error == ATTACHMENT_REJECT) &&
        plugin_partition_has_rest(batch)) {
        partitioner_leave(runner, &call, batch);
        return partitioner_delay(runner, ask, absence.text);
    }
    if (is_absent) {
        plugin_partition_fail_rest(batch, str_of(absence.text));
    }
    if (turn != PLUGIN_TURN_MORE ||
        partitioner_refuses(partitioner, ask, false)) {
        partitioner_leave(runner, &call, batch);
        return partitioner_judge(runner, ask, is_absent);
    }
    if (ask->is_late) {
        partitioner_leave(runner, &call, batch);
        runner_note_mishap(runner, RUNNER_LATE, call.records, ask->now_ms);
        return partitioner_delay(runner, ask,
                                 "it was too slow for the request's timeout");
    }
    call.is_partial = true;
    runner_leave(runner, &call);
    return PARTITIONER_GOES_ON;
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

/* An available partition for the records without a key. The batch's checksum
 * chooses it, so that a retry goes to the same one. */
static int32_t partitioner_pick(const struct partitioner_ask *ask)
{
    int32_t index = (int32_t)(ask->header->crc % (uint32_t)ask->partitions);

    while (ask->available != NULL && !ask->available[index]) {
        index = (index + 1) % ask->partitions;
    }
    return index;
}

static void partitioner_begin(const struct attachment *partitioner,
                              struct partitioner_ask *ask)
{
    const struct narrow_client client = {
        ask->context->client_id, ask->context->principal, ask->software};

    ask->batch = (struct plugin_batch){
        .header = ask->header,
        .payload = ask->payload,
        .plain_values = ask->plain_values,
        .context = ask->context,
        .lane = ask->lane,
        .partitions = ask->partitions,
        .has_inactive = ask->partitions < ask->lanes,
        .available = ask->available,
        .skips_keyed = partitioner->apply_to == ATTACHMENT_UNKEYED,
        .skips_unkeyed = partitioner->apply_to == ATTACHMENT_KEYED,
        .store.arena = ask->arena,
        .homes = ask->homes};
    if (ask->choice.partitions == 0 &&
        ask->lane < narrow_listed(partitioner->narrow, &client)) {
        ask->choice = (struct narrow_choice){
            .partitions = ask->lanes,
            .unkeyed = partitioner_pick(ask),
            .is_crc32 =
                narrow_is_crc32(partitioner->narrow, ask->is_librdkafka)};
    }
    ask->batch.choice = ask->choice.partitions > 0 ? &ask->choice : NULL;
}

enum partitioner_verdict partitioner_decide(struct runner *runner,
                                            struct partitioner_ask *ask)
{
    const struct attachment *partitioner = runner_attachment(runner);
    int32_t count = ask->header->record_count;
    enum partitioner_verdict verdict;

    if (runner_skips(runner, ask->now_ms, count)) {
        return PARTITIONER_SKIPS;
    }
    if (ask->batch.header == NULL) {
        partitioner_begin(partitioner, ask);
    }
    if (runner_keeps(runner, ask->context->client_id)) {
        for (int32_t i = 0; i < count; i++) {
            ask->homes[i] = PLUGIN_KEEP;
        }
        verdict = partitioner_settle(runner, ask, &ask->batch);
    } else if (partitioner->mode == ATTACHMENT_GUARD) {
        verdict = partitioner_guard(runner, ask);
    } else {
        verdict = partitioner_run(runner, ask);
    }
    if (verdict != PARTITIONER_GOES_ON) {
        runner_add(runner, RUNNER_BATCHES, 1);
        runner_add(runner, RUNNER_RECORDS, count);
    }
    return verdict;
}

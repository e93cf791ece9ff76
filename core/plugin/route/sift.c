/* sift.c - the work of a plugin thread on one produced batch.
 *
 * A new batch: serializers, the topic's checks, the partitioner, cutting.
 * A retry: its receipt has the homes and the causes of dead letters. Only hooks
 * whose output is missing run again, and only for records that may be missing.
 */
#include "plugin/route/sift.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "plugin/letter/letter_masks.h"
#include "wire/own_clients.h"

enum { SIFT_HOOKS = ATTACHMENT_RUNS_ON_PRODUCE | ATTACHMENT_HAS_CODEC };

static bool sift_has_serializers(const struct job *job)
{
    const struct lineup *lineup = job->topic->serializers;

    return lineup != NULL && (lineup->flags & SIFT_HOOKS) != 0;
}

bool sift_has_partitioners(const struct job *job)
{
    return topic_has_partitioner(job->topic) || topic_has_shadow(job->topic);
}

bool sift_is_needed(const struct job *job)
{
    return sift_has_serializers(job) || sift_has_partitioners(job) ||
           job->asker->needs_check || job->asker->is_dry;
}

bool sift_is_given_up(const struct job *job)
{
    return job->is_late && job->request.producer_id < 0;
}

static struct sift *sift_open(struct job *job)
{
    struct sift *sift = mem_alloc(sizeof(*sift));

    *sift = (struct sift){
        .job = job,
        .asker = job->asker,
        .arena = {.budget = job->arena.budget},
        .records = job->asker->source,
        .plan = {.count = job->request.count,
                 .partitions = job->topic->partitions_count,
                 .dead_letters = {.partition = job->asker->partition}}};
    /* One bad record must not bring in a codec that consumers lack. */
    sift->records.avoids_lz4 = sift_has_serializers(job);
    return sift;
}

static void sift_close(struct job *job)
{
    if (job->sift != NULL) {
        sift_end_serializers(job->sift);
        arena_reset(&job->sift->shadow.arena);
        arena_reset(&job->sift->arena);
        mem_free(job->sift);
        job->sift = NULL;
    }
}

void sift_divert(struct sift *sift, int32_t index, const struct runner *runner,
                 enum plugin_hook hook, struct str reason)
{
    const struct plugin_program *program = runner_program(runner);
    struct str version =
        program == NULL ? STR_NULL : plugin_program_manifest(program)->version;

    if (sift->memo.causes == NULL) {
        sift->memo.causes = arena_array(&sift->arena, (size_t)sift->plan.count,
                                        sizeof(struct letter_cause));
    }
    sift->plan.homes[index] = CUT_DEAD_LETTER;
    sift->memo.causes[index] = (struct letter_cause){
        .stage = str_of(plugin_hook_name(hook)),
        .plugin = runner_attachment(runner)->plugin,
        .version = version.len > 0 ? version : STR_LIT(""),
        .reason = reason};
}

/* Checks the keys and timestamps of the records that the topic will store. */
static enum err sift_check(struct sift *sift)
{
    const struct validate_rules *rules = &sift->asker->rules;
    const struct batch_header *header = &sift->records.payload_header;
    struct job *job = sift->job;
    struct record_iter iter;
    struct record record;
    enum err err = ERR_NONE;

    if (sift->records.batch != NULL && !sift->asker->needs_check) {
        return ERR_NONE;
    }
    record_iter_init(&iter, header, sift->records.payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        int32_t index = cut_index(&sift->records, i);

        if (sift->plan.homes[index] < 0) {
            continue;
        }
        if (rules->needs_keys && str_is_null(record.key)) {
            err = err ? err : ERR_INVALID_RECORD;
            refusal_blame(&job->refusal, &job->arena, index,
                          "the topic is compacted, but after its serializers "
                          "the record has no key");
        } else if (!validate_takes_timestamp(
                       rules, record_timestamp(header, &record))) {
            err = err ? err : ERR_INVALID_TIMESTAMP;
            refusal_blame(&job->refusal, &job->arena, index,
                          "after the topic's serializers the timestamp is out "
                          "of range (message.timestamp.*.max.ms)");
        }
    }
    return err;
}

static bool sift_all_stay(const struct sift *sift)
{
    for (int32_t i = 0; i < sift->plan.count; i++) {
        if (sift->plan.homes[i] != sift->asker->partition) {
            return false;
        }
    }
    return true;
}

/* --- the partitioner --- */

/* Marks the active partitions that have a leader and enough in-sync replicas.
 * NULL if all have, and also if none has: scripts never get an empty list. */
static const bool *sift_find_available(struct sift *sift)
{
    const struct topic *topic = sift->job->topic;
    bool *available;
    int32_t count = 0;

    if (topic->writable_count == 0 ||
        topic->writable_count == topic->partitions_count) {
        return NULL;
    }
    available =
        arena_array(&sift->arena, (size_t)topic->active_count, sizeof(bool));
    for (int32_t i = 0; i < topic->active_count; i++) {
        available[i] = topic_partition_is_writable(&topic->partitions[i]);
        count += available[i];
    }
    return count == 0 || count == topic->active_count ? NULL : available;
}

/* Errors: for the client, if the partitioner rejected records. */
static enum err sift_take_homes(struct sift *sift,
                                const struct partitioner_ask *ask)
{
    struct runner *runner = sift->job->plugins->partitioner;
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < ask->header->record_count; i++) {
        int32_t index = cut_index(&sift->records, i);

        if (ask->homes[i] >= 0) {
            sift->plan.homes[index] = ask->homes[i];
        } else if (ask->homes[i] == PLUGIN_DEAD_LETTER) {
            sift_divert(sift, index, runner, PLUGIN_PARTITION, ask->reasons[i]);
        } else if (ask->homes[i] == PLUGIN_REJECTED) {
            err =
                sift_reject(sift, index, runner,
                            &(struct chain_verdict){.hook = PLUGIN_PARTITION,
                                                    .reason = ask->reasons[i]});
        }
    }
    return err;
}

/* Removes dropped records and dead letters, and their plain values. */
static void sift_select(struct sift *sift)
{
    const struct cut_source *records = &sift->records;
    struct str *values = sift->plain_values;

    cut_select(&sift->records, sift->plan.homes, &sift->arena);
    for (int32_t i = 0;
         values != NULL && i < records->payload_header.record_count; i++) {
        values[i] = values[cut_index(records, i)];
    }
}

/* The partitioner sees only the records that serializers have left. */
static void sift_prepare_partitioners(struct sift *sift)
{
    struct job *job = sift->job;

    if (!sift_all_stay(sift)) {
        sift_select(sift);
    }
    if (sift->records.payload_header.record_count == 0) {
        return;
    }
    sift->verdict = topic_has_partitioner(job->topic) ? PARTITIONER_GOES_ON
                                                      : PARTITIONER_STAYS;
    sift->ask = (struct partitioner_ask){
        .header = &sift->records.payload_header,
        .payload = sift->records.payload,
        .plain_values = sift->plain_values,
        .context = &sift->asker->context,
        .software = sift->asker->software,
        .is_librdkafka = sift->asker->is_librdkafka,
        .sender = sift->asker->sender,
        .lane = sift->asker->partition,
        .lanes = sift->plan.partitions,
        .partitions = job->topic->active_count,
        .available = sift_find_available(sift),
        .now_ms = job->now_ms,
        .is_compacted = sift->asker->rules.needs_keys,
        .keeps_order = topic_keeps_order(job->topic),
        .arena = &sift->arena,
        .homes = arena_array(&sift->arena, (size_t)sift->plan.count,
                             sizeof(int32_t)),
    };
}

/* One turn of the partitioner, and then of its shadow. Returns false if one of
 * them needs another. */
static bool sift_take_turn(struct sift *sift)
{
    struct job *job = sift->job;

    sift->ask.thread = env_compute_thread();
    sift->ask.is_late = sift_is_given_up(job);
    if (sift->verdict == PARTITIONER_GOES_ON) {
        sift->verdict =
            partitioner_decide(job->plugins->partitioner, &sift->ask);
    }
    if (sift->verdict == PARTITIONER_GOES_ON) {
        return false;
    }
    return sift->verdict == PARTITIONER_WAITS ||
           !topic_has_shadow(job->topic) ||
           shadow_compare(&sift->shadow, job->plugins->shadow, &sift->ask,
                          sift->verdict);
}

/* Errors: for the client. Every client retries NOT_LEADER_OR_FOLLOWER. */
static enum err sift_take_verdict(struct sift *sift)
{
    const struct partitioner_ask *ask = &sift->ask;
    struct job *job = sift->job;

    if (sift->verdict == PARTITIONER_FAILS) {
        return why_set(&job->refusal.why, ERR_POLICY_VIOLATION,
                       "partitioner %s failed for record %d: %s",
                       job->topic->partitioner->plugin.ptr,
                       (int)cut_index(&sift->records, ask->failed_record),
                       ask->reason.text);
    }
    if (sift->verdict == PARTITIONER_WAITS &&
        job->topic->partitioner->mode == ATTACHMENT_LIVE) {
        return why_set(&job->refusal.why, ERR_NOT_LEADER_OR_FOLLOWER,
                       "partitioner %s cannot place the records now, so none "
                       "was stored: %s",
                       job->topic->partitioner->plugin.ptr, ask->reason.text);
    }
    return sift->verdict == PARTITIONER_MOVES ||
                   sift->verdict == PARTITIONER_REJECTS
               ? sift_take_homes(sift, ask)
               : ERR_NONE;
}

/* --- cutting --- */

static enum err sift_refuse_size(struct sift *sift)
{
    return why_set(
        &sift->job->refusal.why, ERR_MESSAGE_TOO_LARGE,
        "after the topic's plugins the batch has more than %d bytes: "
        "send smaller batches, or raise max.message.bytes",
        (int)sift->records.batch_bytes_max);
}

/* letter_batch.mask */
static void sift_mask_letter(void *arg, struct record *letter,
                             struct arena *arena)
{
    letter_masks_apply(arg, letter, arena);
}

/* `redact` on produce keeps its fields off the disk here too. */
static enum err sift_build_letters(struct sift *sift,
                                   struct letter_batch letters, struct str *out)
{
    struct letter_masks masks = {.context = sift->asker->context,
                                 .header = &letters.sent->payload_header,
                                 .partition = letters.partition,
                                 .thread = env_compute_thread(),
                                 .now_ms = sift->job->now_ms,
                                 .is_for_storing = true,
                                 .keeps_unreadable = true};
    enum err err;

    letter_masks_enter(&masks, sift->job->plugins);
    letters.mask = sift_mask_letter;
    letters.mask_arg = &masks;
    err = letter_build(&letters, &sift->arena, out);
    letter_masks_leave(&masks);
    return err;
}

/* Dead letters may exceed max.message.bytes: their headers must not cost the
 * good records of their batch. But no log takes more than a segment at once. */
static enum err sift_cut_letters(struct sift *sift, struct str *out)
{
    const struct route_append *asker = sift->asker;
    struct job *job = sift->job;
    const struct topic *home =
        job->dead_letters != NULL ? job->dead_letters : job->topic;
    const struct lineup *lineup = job->topic->serializers;
    const struct letter_batch letters = {
        .sent = &asker->source,
        .rules = &asker->rules,
        .homes = sift->plan.homes,
        .causes = sift->memo.causes,
        .moment = job->moment,
        .is_retry = sift->is_retry,
        .keys_may_change = lineup != NULL &&
                           (lineup->flags & ATTACHMENT_ALLOWS_KEY_CHANGE) != 0,
        .topic = job->topic->name,
        .topic_id = job->topic->id,
        .partition = asker->partition,
        .client_id = asker->context.client_id,
        .principal = asker->context.principal,
        .plain_bytes_max = (size_t)home->settings.max_message_bytes,
        .bytes_max = (size_t)home->settings.segment_bytes};

    if (sift_build_letters(sift, letters, out)) {
        return why_set(&job->refusal.why, ERR_MESSAGE_TOO_LARGE,
                       "the dead letters of this batch exceed %d MiB or the "
                       "segment.bytes of %s.dlq: send smaller batches",
                       LETTER_BYTES_MAX >> 20, job->topic->name.ptr);
    }
    *out = arena_str(&job->arena, *out);
    return ERR_NONE;
}

static enum err sift_cut(struct sift *sift)
{
    struct job *job = sift->job;
    struct str *batches =
        arena_array(&sift->arena, (size_t)job->parts_count, sizeof(*batches));
    enum err err = ERR_NONE;

    if (cut_parts(&sift->records, job->parts, job->parts_count, &job->arena,
                  batches)) {
        return sift_refuse_size(sift);
    }
    for (int32_t i = 0; i < job->parts_count && !err; i++) {
        if (!uuid_is_zero(job->parts[i].home.topic) &&
            job->parts[i].runs_count > 0) {
            err = sift_cut_letters(sift, &batches[i]);
        }
    }
    if (!err) {
        job_take_batches(job, batches);
    }
    return err;
}

/* A changed batch keeps its producer and gets a true offset. */
static enum err sift_keep_whole(struct sift *sift)
{
    struct job *job = sift->job;
    struct receipt_run run = {.count = sift->plan.count};
    struct receipt_part all = {
        .count = run.count, .runs = &run, .runs_count = 1};
    struct str batch;

    job->decision.verdict = LANE_STAYS;
    if (sift->records.batch != NULL) {
        return ERR_NONE;
    }
    if (cut_parts(&sift->records, &all, 1, &job->arena, &batch)) {
        return sift_refuse_size(sift);
    }
    job->batch = (uint8_t *)(uintptr_t)batch.ptr;
    job->batch_bytes = (uint32_t)batch.len;
    cut_number(job->batch, &(struct cut_producer){
                               .id = job->request.producer_id,
                               .epoch = job->request.producer_epoch,
                               .sequence = job->request.base_sequence,
                               .is_transactional = job->request.serial != 0});
    return ERR_NONE;
}

static enum err sift_refuse_letters(struct sift *sift)
{
    const char *topic = sift->job->topic->name.ptr;
    int32_t first = 0;

    while (sift->plan.homes[first] != CUT_DEAD_LETTER) {
        first++;
    }
    return why_set(&sift->job->refusal.why, ERR_POLICY_VIOLATION,
                   "%s.dlq is missing or has too few partitions (%s in "
                   "config.lua), but record %d is a dead letter: %s",
                   topic,
                   lineup_count(sift->job->topic->serializers) > 0
                       ? "add dead_letter = {} to the topic"
                       : "give the partitioner on_error = \"dead_letter\"",
                   (int)first, sift->memo.causes[first].reason.ptr);
}

static enum err sift_split(struct sift *sift)
{
    struct job *job = sift->job;
    bool has_letters = sift->memo.causes != NULL;

    if (has_letters && job->dead_letters == NULL) {
        return sift_refuse_letters(sift);
    }
    if (has_letters) {
        sift->plan.dead_letters.topic = job->dead_letters->id;
    }
    if (job->request.producer_id >= 0 &&
        (has_letters || sift_has_serializers(job))) {
        sift->memo.checksum = memo_checksum(&sift->asker->source);
        job->decision.memo = memo_encode(&sift->memo, &sift->plan, &job->arena);
    }
    job->parts_count = cut_group(&sift->plan, &job->arena, &job->parts);
    return sift_cut(sift);
}

static bool sift_wants_report(const struct job *job)
{
    return str_eq(job->asker->software, STR_LIT("tidemark-cli"));
}

/* Kafka's protocol cannot say that an accepted batch has lost records. So our
 * own client gets this JSON as the "error message" of its success. */
static void sift_report(const struct sift *sift)
{
    int32_t letters = 0;
    int32_t dropped = 0;
    int32_t first = 0;

    if (!sift_wants_report(sift->job)) {
        return;
    }
    for (int32_t i = 0; i < sift->plan.count; i++) {
        dropped += sift->plan.homes[i] == CUT_DROPPED;
        if (sift->plan.homes[i] == CUT_DEAD_LETTER && letters++ == 0) {
            first = i;
        }
    }
    if (letters + dropped > 0 || sift->memo.is_changed) {
        sift->job->refusal.report = JSON_PRINT(
            &sift->job->arena, JSON_NUMBER("dead_letters", letters),
            JSON_NUMBER("dropped", dropped),
            JSON_BOOL("changed", sift->memo.is_changed),
            JSON_IF(letters > 0, JSON_NUMBER("index", first),
                    JSON_TEXT("reason", sift->memo.causes[first].reason)));
    }
}

struct str sift_get_report(const struct job *job, bool is_split)
{
    /* The counts were lost with the first answer. */
    if (is_split && job->request.is_duplicate && sift_wants_report(job) &&
        (job->dead_letters != NULL || sift_has_serializers(job))) {
        return STR_LIT("{\"repeated\":true}");
    }
    return job->refusal.report;
}

static void sift_start_in_lane(struct sift *sift)
{
    sift->plan.homes =
        arena_array(&sift->arena, (size_t)sift->plan.count, sizeof(int32_t));
    for (int32_t i = 0; i < sift->plan.count; i++) {
        sift->plan.homes[i] = sift->asker->partition;
    }
}

/* One turn of the serializers. After their last turn, checks the records. */
static enum err sift_serialize(struct sift *sift, int32_t flags)
{
    enum err err = sift_run_serializers(sift, flags);

    return err || sift->chain != NULL ? err : sift_check(sift);
}

bool sift_is_replay(const struct sift *sift)
{
    return attachment_matches(STR_LIT(OWN_CLIENT_REPLAY "*"),
                              sift->asker->context.client_id);
}

/* A new letter would keep the changes of the replay's fix. So the replay gets a
 * rejection instead, and puts its letter back as it was first sent. */
static enum err sift_return_letters(struct sift *sift)
{
    struct job *job = sift->job;
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < sift->plan.count; i++) {
        if (sift->plan.homes[i] == CUT_DEAD_LETTER) {
            refusal_blame(&job->refusal, &job->arena, i,
                          sift->memo.causes[i].reason.ptr);
            err = ERR_INVALID_RECORD;
        } else if (sift->asker->is_dry) {
            sift->plan.homes[i] = CUT_DROPPED;
        }
    }
    return err;
}

/* The steps after the plugins. */
static void sift_finish(struct sift *sift, enum err err)
{
    struct job *job = sift->job;

    if (!err && sift->ask.header != NULL) {
        err = sift_take_verdict(sift);
    }
    if (!err && sift_is_replay(sift)) {
        err = sift_return_letters(sift);
    }
    if (!err) {
        err = sift_all_stay(sift) ? sift_keep_whole(sift) : sift_split(sift);
    }
    if (err) {
        job->decision.verdict = LANE_REJECTED;
        job->decision.err = err;
    } else {
        sift_report(sift);
    }
}

/* Returns false if a plugin needs another turn. */
static bool sift_advance(struct sift *sift)
{
    enum err err = ERR_NONE;

    if (sift->ask.header == NULL) {
        err = sift_serialize(sift, SIFT_HOOKS);
        if (sift->chain != NULL) {
            return false;
        }
        if (!err && sift_has_partitioners(sift->job)) {
            sift_prepare_partitioners(sift);
        }
    }
    if (sift->ask.header != NULL && !sift_take_turn(sift)) {
        return false;
    }
    sift_finish(sift, err);
    return true;
}

bool sift_decide(struct job *job)
{
    if (!job->is_released) {
        if (job->sift == NULL) {
            job->sift = sift_open(job);
            sift_start_in_lane(job->sift);
        }
        if (!sift_advance(job->sift)) {
            return false;
        }
    }
    sift_close(job);
    return true;
}

/* --- a retry --- */

/* Reads the memo. False: the batch is not the one that the receipt is about. */
static bool sift_recall(struct sift *sift)
{
    struct str memo = sift->job->decision.memo;

    return memo.len == 0 ||
           (!memo_decode(memo, &sift->plan, &sift->arena, &sift->memo) &&
            sift->memo.checksum == memo_checksum(&sift->asker->source));
}

/* Takes the plan from the receipt. False: the job has failed. */
static bool sift_start_from_receipt(struct sift *sift)
{
    struct job *job = sift->job;

    sift->is_retry = true;
    sift->plan.homes = cut_ungroup(job->parts, job->parts_count,
                                   sift->plan.count, &sift->arena);
    if (!sift_recall(sift)) {
        job->decision.verdict = LANE_FAILED;
        job->decision.err =
            why_set(&job->refusal.why, ERR_OUT_OF_ORDER_SEQUENCE_NUMBER,
                    "this sequence number was already used for other records");
        return false;
    }
    cut_select(&sift->records, sift->plan.homes, &sift->arena);
    return true;
}

/* Always encodes with today's codec: parts are stored under today's epoch.
 * Returns false if a serializer needs another turn. */
static bool sift_change_again(struct sift *sift)
{
    int32_t flags = sift->memo.is_changed ? SIFT_HOOKS : ATTACHMENT_HAS_CODEC;
    struct job *job = sift->job;
    enum err err = sift->records.payload_header.record_count == 0
                       ? ERR_NONE
                       : sift_serialize(sift, flags);

    if (sift->chain != NULL) {
        return false;
    }
    if (err || sift_cut(sift)) {
        /* Timeouts may pass; if they do not, the breaker ends the retries. With
         * record errors or MESSAGE_TOO_LARGE, clients would send the other
         * records again as new ones. */
        job->decision.verdict = sift->timed_out ? LANE_REJECTED : LANE_FAILED;
        job->refusal.errors_count = 0;
        job->decision.err = why_wrap(&job->refusal.why, ERR_POLICY_VIOLATION,
                                     "this retry cannot be completed, and some "
                                     "of its records may be stored");
    }
    return true;
}

bool sift_repeat(struct job *job)
{
    bool goes_on = !job->is_released;

    if (goes_on && job->sift == NULL) {
        job->sift = sift_open(job);
        goes_on = sift_start_from_receipt(job->sift);
    }
    if (goes_on && !sift_change_again(job->sift)) {
        return false;
    }
    sift_close(job);
    return true;
}

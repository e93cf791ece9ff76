/* plan_keys.c - how many keys a change would move to another partition or
 * spread over several, and each partition's share under a new partitioner.
 *
 * There, their records lose the order with the older ones. The latest records
 * are placed twice: as today, and as the plan wants it. Where a plugin decides,
 * it runs here. Where clients decide, they are taken to hash as Java's do. */
#include "config/trial/plan_look_private.h"

#include "base/murmur2.h"
#include "base/must.h"
#include "config/trial/key_spread_core.h"
#include "config/plan/plan_private.h"

/* The topic before or after the change. */
struct keys_side {
    struct look_plugin partitioner;
    int32_t lanes;      /* all partitions */
    int32_t partitions; /* the active ones */
};

struct keys_job {
    struct look_sample sample;
    struct plan_item *item; /* that gets the result */
    struct keys_side before;
    struct keys_side after;
    struct plan_shares *shares; /* NULL: the job counts moved keys */
    /* Of the new partitioner: */
    struct key_spread spread;
    int32_t clients_move; /* moved records that it leaves to their clients */
    int32_t rejected;     /* records */
    bool reads_index_0;
};

/* wanted: the declared partitioner; NULL: the stored one. */
static struct keys_side keys_side_of(const struct topic *topic,
                                     const struct settings_plugin *wanted,
                                     int32_t lanes)
{
    return (struct keys_side){
        .lanes = lanes, .partitions = plan_count_active(topic, wanted, lanes)};
}

/* Where a record stays if its client hashes as Java's do. */
static int32_t keys_hash(const struct keys_side *side, struct str key)
{
    return murmur2_partition(key, side->lanes) % side->partitions;
}

/* False: the records cannot be placed as the plan wants it. */
static bool keys_open_sides(struct keys_job *job)
{
    const struct topic *topic = job->sample.used->topic;
    const struct settings_plugin *wanted;
    bool is_live = topic_has_partitioner(topic) &&
                   topic->partitioner->mode == ATTACHMENT_LIVE;

    if (is_live) {
        /* If it fails, the partitions of the records stand for its answers. */
        (void)plan_sample_open_stored(&job->sample, topic->partitioner,
                                      job->before.partitions,
                                      &job->before.partitioner);
    }
    if (job->sample.used->partitioner == NULL) {
        return !is_live || plan_sample_open_stored(
                               &job->sample, topic->partitioner,
                               job->after.partitions, &job->after.partitioner);
    }
    wanted = job->item->topic.wanted->partitioner;
    return str_is_null(wanted->spec.plugin) ||
           !str_eq(wanted->spec.words.mode, STR_LIT("live")) ||
           plan_sample_open(&job->sample, wanted, job->after.partitions,
                            &job->after.partitioner);
}

/* Partitioners read values as they were before the codec. False: the codec
 * cannot be loaded. */
static bool keys_decode(struct keys_job *job, struct plugin_batch *batch,
                        struct arena *arena)
{
    struct chain_member codec;
    struct chain_input input =
        plan_sample_input(&job->sample, batch->header, batch->payload);
    struct chain_result plain;
    struct record_iter iter;
    struct record record;
    struct str *values;

    input.members = &codec;
    if (!plan_sample_add_codec(&job->sample, batch->header, &input)) {
        return false;
    }
    if (input.members_count == 0) {
        return true;
    }
    if (chain_fetch(&input, arena, &plain, &job->sample.why)) {
        return false;
    }
    values = arena_array(arena, (size_t)batch->header->record_count,
                         sizeof(*values));
    record_iter_init(&iter, &plain.header, plain.payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        values[i] = record.value;
    }
    batch->plain_values = values;
    return true;
}

/* The plugin's answer for each record; NULL: the clients decide. */
static const int32_t *keys_ask(struct keys_job *job,
                               const struct keys_side *side,
                               struct plugin_batch batch, struct arena *arena)
{
    struct str apply_to = side->partitioner.words.apply_to;

    if (side->partitioner.state == NULL) {
        return NULL;
    }
    batch.partitions = side->partitions;
    batch.has_inactive = side->partitions < side->lanes;
    batch.skips_keyed = str_eq(apply_to, STR_LIT("unkeyed"));
    batch.skips_unkeyed = str_eq(apply_to, STR_LIT("keyed"));
    batch.store.arena = arena;
    batch.homes = arena_array(arena, (size_t)batch.header->record_count,
                              sizeof(*batch.homes));
    plugin_partition(side->partitioner.state, &batch);
    job->sample.is_over |= batch.overruns.count > 0;
    if (side == &job->after) {
        job->reads_index_0 |= batch.zero_indexes > 0;
        plan_errors_note(&job->after.partitioner, str_of(batch.why.text));
    }
    return batch.homes;
}

/* The record's partition; PLUGIN_KEEP if its client decides; or lower if the
 * topic would not store it. */
static int32_t keys_settle(const struct keys_side *side, int32_t answer,
                           struct str key)
{
    struct str on_error = side->partitioner.words.on_error;

    if (answer != PLUGIN_FAILED) {
        return answer;
    }
    if (str_eq(on_error, STR_LIT("murmur2"))) {
        return str_is_null(key) ? PLUGIN_KEEP
                                : murmur2_partition(key, side->partitions);
    }
    return str_eq(on_error, STR_LIT("keep")) ? PLUGIN_KEEP : PLUGIN_FAILED;
}

static void keys_add_share(struct plan_shares *shares, int32_t answer)
{
    shares->records++;
    shares->failed += answer == PLUGIN_FAILED;
    if (answer >= 0) {
        shares->placed++;
        shares->counts[answer]++;
    }
}

static void keys_compare(struct keys_job *job, struct str key, int32_t before,
                         int32_t after)
{
    struct plan_item *item = job->item;
    bool fails = after == PLUGIN_FAILED && before != PLUGIN_FAILED;
    int32_t from = keys_settle(&job->before, before, key);
    int32_t to = keys_settle(&job->after, after, key);

    if (job->shares != NULL) {
        keys_add_share(job->shares, after);
        job->rejected += after == PLUGIN_REJECTED;
        return;
    }
    /* A record without a key has an order only if plugins give it a place. */
    if (str_is_null(key) && (from < 0 || (to < 0 && !fails))) {
        return;
    }
    item->topic.keys++;
    item->topic.keys_failed += fails;
    item->topic.has_unkeyed |= str_is_null(key);
    if (str_is_null(key) ? to < 0 : MIN(from, to) < PLUGIN_KEEP) {
        return;
    }
    if (from == PLUGIN_KEEP) {
        from = to == PLUGIN_KEEP
                   ? keys_hash(&job->before, key)
                   : job->sample.partition % job->before.partitions;
    }
    if (to == PLUGIN_KEEP) {
        to = keys_hash(&job->after, key);
        job->clients_move +=
            from != to && job->before.lanes != job->after.lanes;
    }
    item->topic.keys_moved += from != to;
}

/* A record that stays is where its client has sent it. The sample tells that
 * place, unless a plugin has moved the record or the topic grows. */
static void keys_spread(struct keys_job *job, const struct record *record,
                        int32_t before, int32_t after)
{
    int32_t to = keys_settle(&job->after, after, record->key);
    struct key_spread_record placed = {.key = record->key,
                                       .partition = to,
                                       .is_placed = to >= 0,
                                       .is_tombstone =
                                           str_is_null(record->value)};

    if (job->shares != NULL || job->after.partitioner.state == NULL ||
        str_is_null(record->key) || to < PLUGIN_KEEP) {
        return;
    }
    if (to == PLUGIN_KEEP) {
        placed.partition =
            keys_settle(&job->before, before, record->key) == PLUGIN_KEEP &&
                    job->before.lanes == job->after.lanes &&
                    job->before.partitions == job->before.lanes
                ? job->sample.partition % job->after.partitions
                : keys_hash(&job->after, record->key);
    }
    key_spread_add(&job->spread, &placed, job->after.lanes);
}

/* peek's each_batch */
static bool keys_take_batch(void *arg, const struct batch_header *header,
                            struct str payload)
{
    struct keys_job *job = arg;
    struct plugin_batch batch = {.header = header,
                                 .payload = payload,
                                 .context = &job->sample.context,
                                 .lane = job->sample.partition};
    bool has_plugins = job->before.partitioner.state != NULL ||
                       job->after.partitioner.state != NULL;
    struct arena arena = {0};
    const int32_t *before;
    const int32_t *after;
    struct record_iter iter;
    struct record record;

    if (has_plugins && !keys_decode(job, &batch, &arena)) {
        job->sample.is_over = true;
        arena_reset(&arena);
        return false;
    }
    before = keys_ask(job, &job->before, batch, &arena);
    after = keys_ask(job, &job->after, batch, &arena);
    record_iter_init(&iter, header, payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if (peek_wants(&job->sample.peek, header, &record)) {
            int32_t from = before == NULL ? PLUGIN_KEEP : before[i];
            int32_t to = after == NULL ? PLUGIN_KEEP : after[i];

            keys_compare(job, record.key, from, to);
            keys_spread(job, &record, from, to);
        }
    }
    arena_reset(&arena);
    return plan_sample_goes_on(&job->sample);
}

static void keys_warn_of_index_0(const struct keys_job *job,
                                 struct arena *arena)
{
    if (job->reads_index_0) {
        plan_warn(arena, job->item,
                  STR_LIT("the partitioner reads index 0 of a list, which is "
                          "nil: add 1"));
    }
}

void plan_keys_count(const struct plan_look *look,
                     const struct look_topic *used, size_t topics,
                     struct arena *arena)
{
    int32_t count = used->topic->partitions_count;
    struct keys_job job = {
        .sample = plan_sample_begin(look, used),
        .item = used->partitioner != NULL ? used->partitioner : used->growth,
        .before = keys_side_of(used->topic, NULL, count),
        .after = keys_side_of(used->topic,
                              used->partitioner != NULL
                                  ? used->partitioner->topic.partitioner.wanted
                                  : NULL,
                              used->growth != NULL ? used->growth->topic.to
                                                   : count)};

    must(job.item != NULL);
    if (job.sample.records > 0 && keys_open_sides(&job)) {
        plan_sample_read(&job.sample, topics, keys_take_batch, &job);
    }
    job.item->topic.spread = key_spread_finish(&job.spread);
    if (job.item->topic.keys == 0 && job.sample.why.text[0] != '\0') {
        job.item->why = arena_printf(
            arena, "keys may move, but no sample could be placed: %s",
            job.sample.why.text);
    }
    if (job.before.partitioner.state != NULL &&
        job.after.partitioner.state == NULL && job.item->topic.keys > 0 &&
        job.item->topic.keys_moved == 0 && job.item->why.len == 0) {
        job.item->why =
            STR_LIT("keys move if a client does not hash them as Java's do; "
                    "librdkafka needs partitioner=murmur2_random for that");
    }
    if (job.item->topic.keeps_order && job.clients_move > 0) {
        plan_warn(
            arena, job.item,
            arena_printf(
                arena,
                "%d of the last %d records could lose their order, because the "
                "partitioner leaves them to their clients, which learn of new "
                "partitions later: let it place every record with a key",
                job.clients_move, job.item->topic.keys));
    }
    if (used->partitioner != NULL && job.after.partitioner.state != NULL) {
        keys_warn_of_index_0(&job, arena);
    }
    plan_sample_close(&job.before.partitioner);
    plan_sample_close(&job.after.partitioner);
    plan_sample_end(&job.sample);
}

struct plan_spread plan_keys_spread(const struct plan_look *look,
                                    const struct look_topic *used,
                                    size_t topics)
{
    int32_t count = used->topic->partitions_count;
    struct plan_item unused = {0};
    struct keys_job job = {.sample = plan_sample_begin(look, used),
                           .item = &unused,
                           .before = keys_side_of(used->topic, NULL, count),
                           .after = keys_side_of(used->topic, NULL, count)};

    if (job.sample.records > 0 &&
        plan_sample_open_stored(&job.sample, used->topic->partitioner,
                                job.after.partitions, &job.after.partitioner)) {
        plan_sample_read(&job.sample, topics, keys_take_batch, &job);
    }
    plan_sample_close(&job.after.partitioner);
    plan_sample_end(&job.sample);
    return key_spread_finish(&job.spread);
}

static void keys_report_trial(const struct keys_job *job, bool may_quote,
                              struct arena *arena)
{
    const struct look_plugin *plugin = &job->after.partitioner;
    struct plan_item *item = job->item;

    /* plan_keys_count() reports these for a live partitioner. */
    if (item->kind == PLAN_SHADOW ||
        !str_eq(plugin->words.mode, STR_LIT("live"))) {
        keys_warn_of_index_0(job, arena);
    }
    if (job->shares->failed > 0 && item->topic.keys_failed == 0) {
        plan_warn(
            arena, item,
            arena_printf(
                arena,
                "the partitioner would fail for %d of the last %d records",
                job->shares->failed, job->shares->records));
    }
    if (job->rejected > 0) {
        plan_warn(arena, item,
                  arena_printf(
                      arena,
                      "the partitioner would reject %d of the last %d records",
                      job->rejected, job->shares->records));
    }
    if (job->shares->failed > 0) {
        plan_errors_warn(plugin, may_quote, item, arena);
    }
    plan_paths_warn_of_plugin(plugin, job->shares->records, item, arena);
}

void plan_keys_try(const struct plan_look *look, const struct principal *caller,
                   const struct look_topic *used, size_t items,
                   struct plan_item *item, struct arena *arena)
{
    int32_t lanes = used->growth != NULL ? used->growth->topic.to
                                         : used->topic->partitions_count;
    int32_t count = plan_item_partitions(item, used->topic, lanes);
    struct keys_job job = {.sample = plan_sample_begin(look, used),
                           .item = item,
                           .after = {.lanes = lanes, .partitions = count},
                           .shares = &item->topic.shares};

    if (job.sample.records > 0 &&
        plan_look_may_read(look, caller, item->name) &&
        plan_sample_open(&job.sample, item->topic.partitioner.wanted, count,
                         &job.after.partitioner)) {
        job.shares->partitions = count;
        job.shares->counts = arena_array(arena, (size_t)count, sizeof(int32_t));
        plan_sample_read(&job.sample, items, keys_take_batch, &job);
        keys_report_trial(
            &job, plan_errors_may_quote(look, caller, used->topic), arena);
    }
    plan_sample_close(&job.after.partitioner);
    plan_sample_end(&job.sample);
}

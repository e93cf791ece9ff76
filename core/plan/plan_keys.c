/* plan_keys.c - how many keys a change would move to another partition.
 *
 * There, their records lose the order with the older ones. The latest records
 * are placed twice: as today, and as the plan wants it. Where a plugin decides,
 * it runs here. Where clients decide, they are taken to hash as Java's do. */
#include "plan/plan_look_private.h"

#include "base/murmur2.h"
#include "base/must.h"
#include "base/trace.h"
#include "inspect/peek.h"
#include "plugin/chain.h"

#include <time.h>

enum {
    KEYS_RECORDS = 10000,   /* that are read of a topic ... */
    KEYS_RECORDS_MIN = 100, /* ... but fewer of many topics */
    KEYS_RECORDS_IN_ALL = 200000,
    KEYS_BYTES_IN_ALL = 128 << 20,
    KEYS_CPU_MS_IN_ALL = 10000,
    KEYS_CPU_MS_OF_JOB = 2000, /* the broker kills a job after 10 s */
    KEYS_CPU_MS_MIN = 100,
    KEYS_DECODED_BYTES_MAX = 64 << 20,
};

struct keys_plugin {
    struct plugin_program *program;
    struct plugin *state; /* NULL: there is none, or it cannot be loaded */
    struct attachment_words words;
};

/* The topic before or after the change. */
struct keys_side {
    struct keys_plugin partitioner;
    int32_t partitions;
};

struct keys_job {
    const struct plan_look *look;
    const struct look_topic *used;
    struct plan_item *item; /* that gets the result */
    struct keys_side before;
    struct keys_side after;
    struct keys_plugin codec;
    int32_t codec_place; /* in the topic's codecs; -1: none is loaded */
    struct plugin_context context;
    int32_t partition;
    struct peek peek;
    int64_t end_ms; /* of the thread's CPU time */
    bool is_over;
    struct why why; /* of the first plugin that could not be loaded */
};

static int64_t keys_cpu_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void keys_close(struct keys_plugin *plugin)
{
    plugin_close(plugin->state);
    plugin_program_unref(plugin->program);
    *plugin = (struct keys_plugin){0};
}

static bool keys_open(struct keys_job *job, const struct settings_plugin *from,
                      int32_t partitions, struct keys_plugin *out)
{
    struct plugin_spec spec = settings_plugin_spec(
        job->look->settings, job->item->wanted, from, partitions);

    out->words = from->spec.words;
    return plugin_program_new(&spec, &out->program, &job->why) == ERR_NONE &&
           plugin_open(out->program, &out->state, &job->why) == ERR_NONE;
}

static bool keys_open_stored(struct keys_job *job,
                             const struct attachment *stored,
                             int32_t partitions, struct keys_plugin *out)
{
    const struct plugin_source *source = plugin_sources_find(
        job->look->state.plugins, stored->plugin, stored->generation);
    struct plugin_file files[PLUGIN_FILES_MAX];
    struct settings_plugin plugin = {.spec = attachment_spec_of(stored),
                                     .files = files};

    if (source == NULL || source->files_count > PLUGIN_FILES_MAX) {
        (void)why_set(&job->why, ERR_NOT_FOUND, "the source of %s is missing",
                      stored->plugin.ptr);
        return false;
    }
    for (int32_t i = 0; i < source->files_count; i++) {
        files[i] =
            (struct plugin_file){source->files[i].name, source->files[i].text};
    }
    plugin.spec.files_count = source->files_count;
    return keys_open(job, &plugin, partitions, out);
}

/* False: the records cannot be placed as the plan wants it. */
static bool keys_open_sides(struct keys_job *job)
{
    const struct topic *topic = job->used->topic;
    const struct settings_plugin *wanted = job->item->wanted->partitioner;
    bool is_live = topic_has_partitioner(topic) &&
                   topic->partitioner->mode == ATTACHMENT_LIVE;

    if (is_live) {
        /* If it fails, the partitions of the records stand for its answers. */
        (void)keys_open_stored(job, topic->partitioner, job->before.partitions,
                               &job->before.partitioner);
    }
    if (job->used->partitioner == NULL) {
        return !is_live ||
               keys_open_stored(job, topic->partitioner, job->after.partitions,
                                &job->after.partitioner);
    }
    return str_is_null(wanted->spec.plugin) ||
           !str_eq(wanted->spec.words.mode, STR_LIT("live")) ||
           keys_open(job, wanted, job->after.partitions,
                     &job->after.partitioner);
}

/* Partitioners read values as they were before the codec. False: the codec
 * cannot be loaded. */
static bool keys_decode(struct keys_job *job, struct plugin_batch *batch,
                        struct arena *arena)
{
    const struct lineup *lineup = job->used->topic->serializers;
    int32_t place =
        lineup_find_codec(lineup, job->partition, batch->header->leader_epoch);
    struct chain_member member = {.hooks = PLUGIN_BIT(PLUGIN_DECODE)};
    const struct chain_input input = {.members = &member,
                                      .members_count = 1,
                                      .header = batch->header,
                                      .payload = batch->payload,
                                      .context = &job->context,
                                      .partition = job->partition,
                                      .record_bytes_max =
                                          KEYS_DECODED_BYTES_MAX,
                                      .bytes_max = KEYS_DECODED_BYTES_MAX};
    struct chain_result plain;
    struct record_iter iter;
    struct record record;
    struct str *values;

    if (place < 0) {
        return true;
    }
    if (place != job->codec_place) {
        keys_close(&job->codec);
        job->codec_place = place;
        (void)keys_open_stored(job, &lineup->codecs[place].attachment,
                               job->before.partitions, &job->codec);
    }
    member.plugin = job->codec.state;
    if (member.plugin == NULL ||
        chain_fetch(&input, arena, &plain, &job->why)) {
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
    batch.skips_keyed = str_eq(apply_to, STR_LIT("unkeyed"));
    batch.skips_unkeyed = str_eq(apply_to, STR_LIT("keyed"));
    batch.store.arena = arena;
    batch.homes = arena_array(arena, (size_t)batch.header->record_count,
                              sizeof(*batch.homes));
    plugin_partition(side->partitioner.state, &batch);
    job->is_over |= batch.overruns.count > 0;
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

static void keys_compare(struct keys_job *job, struct str key, int32_t before,
                         int32_t after)
{
    struct plan_item *item = job->item;
    bool fails = after == PLUGIN_FAILED && before != PLUGIN_FAILED;
    int32_t from = keys_settle(&job->before, before, key);
    int32_t to = keys_settle(&job->after, after, key);

    /* A record without a key has an order only if plugins give it a place. */
    if (str_is_null(key) && (from < 0 || (to < 0 && !fails))) {
        return;
    }
    item->keys++;
    item->keys_failed += fails;
    item->has_unkeyed |= str_is_null(key);
    if (str_is_null(key) ? to < 0 : MIN(from, to) < PLUGIN_KEEP) {
        return;
    }
    if (from == PLUGIN_KEEP) {
        from = to == PLUGIN_KEEP
                   ? murmur2_partition(key, job->before.partitions)
                   : job->partition;
    }
    if (to == PLUGIN_KEEP) {
        to = murmur2_partition(key, job->after.partitions);
    }
    item->keys_moved += from != to;
}

/* peek's each_batch */
static bool keys_take_batch(void *arg, const struct batch_header *header,
                            struct str payload)
{
    struct keys_job *job = arg;
    struct plugin_batch batch = {.header = header,
                                 .payload = payload,
                                 .context = &job->context,
                                 .lane = job->partition};
    bool has_plugins = job->before.partitioner.state != NULL ||
                       job->after.partitioner.state != NULL;
    struct arena arena = {0};
    const int32_t *before;
    const int32_t *after;
    struct record_iter iter;
    struct record record;

    if (has_plugins && !keys_decode(job, &batch, &arena)) {
        job->is_over = true;
        arena_reset(&arena);
        return false;
    }
    before = keys_ask(job, &job->before, batch, &arena);
    after = keys_ask(job, &job->after, batch, &arena);
    record_iter_init(&iter, header, payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if (peek_wants(&job->peek, header, &record)) {
            keys_compare(job, record.key,
                         before == NULL ? PLUGIN_KEEP : before[i],
                         after == NULL ? PLUGIN_KEEP : after[i]);
        }
    }
    arena_reset(&arena);
    job->is_over |= keys_cpu_ms() > job->end_ms;
    return !job->is_over;
}

/* Reads the latest records: of each partition so large a part as of the whole
 * topic, so that busy partitions count more. */
static void keys_read(struct keys_job *job, int64_t all, int64_t records,
                      uint64_t bytes)
{
    const struct topic *topic = job->used->topic;

    for (int32_t i = 0; i < topic->partitions_count && !job->is_over; i++) {
        const struct look_partition *p = &job->used->partitions[i];
        double part = (double)(p->end - p->start) / (double)all;
        int64_t wanted = all <= records
                             ? p->end - p->start
                             : (int64_t)(part * (double)records + 0.999);
        struct arena arena = {0};

        job->partition = i;
        job->peek = (struct peek){
            .folder = plan_look_folder(job->look, topic, i, &arena),
            .from = MAX(p->stable_end - wanted, p->start),
            .to = p->stable_end,
            .skips_aborted = true,
            .bytes_max = (uint64_t)(part * (double)bytes),
            .each_batch = keys_take_batch,
            .arg = job};
        if (job->peek.from < job->peek.to) {
            /* Records that cannot be read do not count. */
            (void)!peek_records(p->nearest, &job->peek, NULL);
        }
        arena_reset(&arena);
    }
}

void plan_keys_count(const struct plan_look *look,
                     const struct look_topic *used, size_t topics,
                     struct arena *arena)
{
    int32_t count = used->topic->partitions_count;
    int64_t records = KEYS_RECORDS_IN_ALL / (int64_t)topics;
    struct keys_job job = {
        .look = look,
        .used = used,
        .item = used->partitioner != NULL ? used->partitioner : used->growth,
        .before.partitions = count,
        .after.partitions = used->growth != NULL ? used->growth->to : count,
        .codec_place = -1,
        .context = {.topic = used->topic->name,
                    .client_id = STR_LIT("tidemark"),
                    .principal = STR_LIT("User:ANONYMOUS"),
                    .host = STR_LIT("127.0.0.1"),
                    .listener = STR_LIT("PLAINTEXT"),
                    .is_idempotent = true}};
    int64_t cpu_ms =
        look->settings->is_received
            ? KEYS_CPU_MS_OF_JOB / (int64_t)topics
            : MAX(KEYS_CPU_MS_IN_ALL / (int64_t)topics, KEYS_CPU_MS_MIN);
    int64_t all = 0;

    must(job.item != NULL);
    for (int32_t i = 0; i < count; i++) {
        all += used->partitions[i].end - used->partitions[i].start;
    }
    /* The log lines of the plugins would flood the plan. */
    trace_level_set(TRACE_ERROR);
    if (all > 0 && keys_open_sides(&job)) {
        job.end_ms = keys_cpu_ms() + cpu_ms;
        keys_read(&job, all, MIN(MAX(records, KEYS_RECORDS_MIN), KEYS_RECORDS),
                  KEYS_BYTES_IN_ALL / topics);
    }
    trace_level_set(TRACE_INFO);
    if (job.item->keys == 0 && job.why.text[0] != '\0') {
        job.item->why = arena_printf(
            arena, "keys may move, but no sample could be placed: %s",
            job.why.text);
    }
    if (job.before.partitioner.state != NULL &&
        job.after.partitioner.state == NULL && job.item->keys > 0 &&
        job.item->keys_moved == 0 && job.item->why.len == 0) {
        job.item->why =
            STR_LIT("keys move if a client does not hash them as Java's do; "
                    "librdkafka needs partitioner=murmur2_random for that");
    }
    keys_close(&job.before.partitioner);
    keys_close(&job.after.partitioner);
    keys_close(&job.codec);
}

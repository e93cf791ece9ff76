/* plan_sample.c - reads the latest records of a topic, and runs plugins on
 * them, within limits of records, bytes and time. */
#include "config/trial/plan_look_private.h"

#include "base/trace.h"
#include "config/settings/settings_stored.h"
#include "plugin/render/topic_decoder.h"
#include "plugin/view/topic_view_core.h"

#include <time.h>

enum {
    SAMPLE_RECORDS = 10000,   /* that are read of a topic ... */
    SAMPLE_RECORDS_MIN = 100, /* ... but fewer of many topics */
    SAMPLE_RECORDS_IN_ALL = 200000,
    SAMPLE_BYTES_IN_ALL = 128 << 20,
    SAMPLE_DECODED_BYTES_MAX = 64 << 20, /* of one batch */
    SAMPLE_CPU_MS_IN_ALL = 10000,
    SAMPLE_CPU_MS_OF_JOB = 2000, /* the broker kills a job after 10 s */
    SAMPLE_CPU_MS_MIN = 100,
};

static int64_t sample_cpu_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

const struct topic *plan_look_find_stored(const struct plan_look *look,
                                          struct str name)
{
    const struct topics *topics = &look->state.topics;
    const struct settings_view *view = settings_find_view(look->settings, name);
    const struct topic *topic = topics_find(topics, name);

    return topic == NULL && view != NULL ? topics_find(topics, view->view->from)
                                         : topics_resolve(topics, topic);
}

struct decoder plan_look_decoder(const struct plan_look *look, struct str name)
{
    const struct topic *topic = plan_look_find_stored(look, name);

    return topic_decoder_of(
        (struct topic_catalog){.topics = &look->state.topics},
        topic == NULL ? name : topic->name, look->registry);
}

struct look_sample plan_sample_begin(const struct plan_look *look,
                                     const struct look_topic *used)
{
    struct look_sample sample = {
        .look = look,
        .used = used,
        .records = plan_look_count_records(used),
        .codec_place = -1,
        .context = {.topic = used->topic->name,
                    .client_id = STR_LIT("tidemark"),
                    .principal = STR_LIT(PRINCIPAL_ANONYMOUS),
                    .host = STR_LIT("127.0.0.1"),
                    .listener = STR_LIT("PLAINTEXT"),
                    .is_idempotent = true,
                    .decoder = plan_look_decoder(look, used->topic->name)}};

    /* The log lines of the plugins would flood the plan. */
    trace_level_set(TRACE_ERROR);
    return sample;
}

void plan_sample_end(struct look_sample *sample)
{
    plan_sample_close(&sample->codec);
    trace_level_set(TRACE_INFO);
}

void plan_sample_close(struct look_plugin *plugin)
{
    plugin_close(plugin->state);
    plugin_program_unref(plugin->program);
    asked_fini(&plugin->asked);
    *plugin = (struct look_plugin){0};
}

bool plan_sample_open(struct look_sample *sample,
                      const struct settings_plugin *plugin, int32_t partitions,
                      struct look_plugin *out)
{
    struct plugin_spec spec = settings_plugin_spec(
        sample->look->settings, sample->context.topic, plugin, partitions);
    uintptr_t address = (uintptr_t)plugin;

    spec.pipeline = sample->pipeline;
    spec.has_legacy_fields |=
        sample->look->state.schema_version < FIELDS_LEVEL ||
        map_find(&sample->look->legacy, str_sub(&address, sizeof(address))) !=
            NULL;
    out->look = sample->look;
    out->declared = plugin;
    out->words = plugin->spec.words;
    out->options = arena_str(&out->asked.arena, plugin->spec.options);
    out->has_secrets =
        plugin->secrets_count > 0 || settings_traits(plugin).hides;
    if (plugin_program_new(&spec, &out->program, &sample->why)) {
        return false;
    }
    plugin_program_watch(out->program, &out->asked);
    return plugin_open(out->program, &out->state, &sample->why) == ERR_NONE;
}

bool plan_sample_declare(struct look_sample *sample,
                         const struct attachment *stored, struct arena *arena,
                         struct settings_plugin *out)
{
    const struct plugin_source *source = plugin_sources_find(
        sample->look->state.plugins, stored->plugin, stored->generation);

    if (source == NULL || source->files_count > PLUGIN_FILES_MAX) {
        (void)why_set(&sample->why, ERR_NOT_FOUND,
                      "the source of %s is missing", stored->plugin.ptr);
        return false;
    }
    *out = settings_stored_plugin(stored, source, arena);
    return true;
}

bool plan_sample_open_stored(struct look_sample *sample,
                             const struct attachment *stored,
                             int32_t partitions, struct look_plugin *out)
{
    struct settings_plugin plugin;
    struct arena arena = {0};
    bool is_open = plan_sample_declare(sample, stored, &arena, &plugin) &&
                   plan_sample_open(sample, &plugin, partitions, out);

    arena_reset(&arena);
    return is_open;
}

bool plan_sample_cut(const struct look_sample *sample,
                     struct batch_header *header, struct str payload,
                     struct arena *arena, struct str *out)
{
    struct batch_builder builder;
    struct record_iter iter;
    struct record record;
    int32_t count = 0;

    chain_begin_batch(header, payload.len, arena, &builder);
    record_iter_init(&iter, header, payload);
    while (record_iter_next(&iter, &record)) {
        if (peek_wants(&sample->peek, header, &record)) {
            chain_add_record(&builder, header, &record, record.offset_delta);
            count++;
        }
    }
    return count > 0 && batch_builder_finish(&builder, out) == ERR_NONE &&
           batch_header_parse(out->ptr, out->len, header) == ERR_NONE;
}

struct chain_input plan_sample_input(const struct look_sample *sample,
                                     const struct batch_header *header,
                                     struct str payload)
{
    return (struct chain_input){.header = header,
                                .payload = payload,
                                .context = &sample->context,
                                .partition = sample->partition,
                                .record_bytes_max = SAMPLE_DECODED_BYTES_MAX,
                                .bytes_max = SAMPLE_DECODED_BYTES_MAX};
}

bool plan_sample_add_codec(struct look_sample *sample,
                           const struct batch_header *batch,
                           struct chain_input *input)
{
    const struct topic *topic = sample->used->topic;
    int32_t place = lineup_find_codec(topic->serializers, sample->partition,
                                      batch->leader_epoch);

    if (place < 0) {
        return true;
    }
    if (place != sample->codec_place) {
        plan_sample_close(&sample->codec);
        sample->codec_place = place;
        sample->is_over |= !plan_sample_open_stored(
            sample, &topic->serializers->codecs[place].attachment,
            topic->partitions_count, &sample->codec);
    }
    input->members[input->members_count++] = (struct chain_member){
        .plugin = sample->codec.state, .hooks = PLUGIN_BIT(PLUGIN_DECODE)};
    return !sample->is_over;
}

bool plan_sample_goes_on(struct look_sample *sample)
{
    sample->is_over |= sample_cpu_ms() > sample->end_ms;
    return !sample->is_over;
}

/* Reads of each partition so large a part as of the whole topic, so that busy
 * partitions count more. */
void plan_sample_read(struct look_sample *sample, size_t samples,
                      bool (*each_batch)(void *arg,
                                         const struct batch_header *batch,
                                         struct str payload),
                      void *arg)
{
    const struct topic *topic = sample->used->topic;
    int64_t shares = (int64_t)samples;
    int64_t records =
        MIN(MAX(SAMPLE_RECORDS_IN_ALL / shares, SAMPLE_RECORDS_MIN),
            SAMPLE_RECORDS);
    int64_t bytes = SAMPLE_BYTES_IN_ALL / shares;

    sample->end_ms = sample_cpu_ms() + (sample->look->settings->is_received
                                            ? SAMPLE_CPU_MS_OF_JOB / shares
                                            : MAX(SAMPLE_CPU_MS_IN_ALL / shares,
                                                  SAMPLE_CPU_MS_MIN));
    for (int32_t i = 0; i < topic->partitions_count && !sample->is_over; i++) {
        const struct look_partition *p = &sample->used->partitions[i];
        double part =
            (double)(p->end - p->local_start) / (double)sample->records;
        int64_t wanted = sample->records <= records
                             ? p->end - p->local_start
                             : (int64_t)(part * (double)records + 0.999);
        struct arena arena = {0};

        sample->partition = i;
        sample->peek = (struct peek){
            .folder = plan_look_folder(sample->look, topic, i, &arena),
            .from = MAX(p->stable_end - wanted, p->local_start),
            .to = p->stable_end,
            .skips_aborted = true,
            .bytes_max = (uint64_t)(part * (double)bytes),
            .each_batch = each_batch,
            .arg = arg};
        sample->lacks_older |= sample->peek.from > p->start;
        sample->has_gaps |= p->disk == NULL;
        if (sample->peek.from < sample->peek.to) {
            /* Records that cannot be read do not count. */
            sample->has_gaps |=
                peek_records(p->nearest, &sample->peek, NULL) != ERR_NONE ||
                sample->peek.is_cut || sample->peek.has_skipped;
        }
        arena_reset(&arena);
    }
}

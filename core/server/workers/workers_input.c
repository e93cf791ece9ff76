/* workers_input.c - tells a worker its pipeline, as one JSON object.
 * tools/pipeline/worker_start.c reads it. */
#include "server/workers/workers_private.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "plugin/host/reason_core.h"
#include "plugin/lua/secret_reference.h"

/* A child inherits no variables, so it gets those that its secrets name. */
static void workers_input_variables(struct json *processor, struct str options,
                                    struct arena *arena)
{
    struct json list = jsonwrite_array(processor, "variables");
    const char *where;

    while (secret_next_reference(&options, arena, &where) != NULL) {
        if (where != NULL && strncmp(where, "env:", strlen("env:")) == 0) {
            const char *name = where + strlen("env:");

            JSON_ADD(&list,
                     JSON_OBJECT(NULL, JSON_BYTES("name", str_of(name)),
                                 JSON_BYTES("value", str_of(getenv(name)))));
        }
    }
    jsonwrite_end(&list);
}

static void workers_input_processor(struct workers_entry *entry,
                                    const struct image *image,
                                    struct json *input)
{
    const struct workers_options *options = &entry->workers->options;
    const struct attachment *attached = &entry->processor;
    const struct plugin_source *source =
        image_find_plugin(image, attached->plugin, attached->generation);
    struct json processor = jsonwrite_object(input, "processor");
    struct json files;

    JSON_ADD(&processor, JSON_TEXT("plugin", attached->plugin),
             JSON_NUMBER("generation", attached->generation),
             JSON_BYTES("options", attached->options),
             JSON_NUMBER("on_error", (int)attached->on_error),
             JSON_BOOL("legacy_fields", attached->has_legacy_fields),
             JSON_NUMBER("node_id", controller_node_id(options->controller)),
             JSON_NUMBER("memory_bytes", options->plugin_memory_bytes),
             JSON_NUMBER("time_factor", options->plugin_time_factor));
    workers_input_variables(&processor, attached->options,
                            &entry->process.arena);
    files = jsonwrite_array(&processor, "files");
    for (int32_t i = 0; i < source->files_count; i++) {
        JSON_ADD(&files,
                 JSON_OBJECT(NULL, JSON_BYTES("name", source->files[i].name),
                             JSON_BYTES("text", source->files[i].text)));
    }
    jsonwrite_end(&files);
    jsonwrite_end(&processor);
}

int32_t workers_batch_bytes_max(const struct topic *topic)
{
    return (int32_t)MIN(topic->settings.max_message_bytes,
                        topic->settings.segment_bytes);
}

int64_t workers_retention_ms(const struct topic *topic)
{
    const struct topic_settings *settings = &topic->settings;

    return (settings->cleanup_policy & TOPIC_CLEANUP_DELETE) == 0 ||
                   settings->timestamp_type == TOPIC_LOG_APPEND_TIME
               ? -1
               : settings->retention_ms;
}

static void workers_input_targets(const struct pipeline *pipeline,
                                  const struct image *image, struct json *input)
{
    struct json list = jsonwrite_array(input, "targets");

    for (int32_t i = 0; i < pipeline->targets_count; i++) {
        const struct topic *topic =
            image_find_topic(image, pipeline->targets[i]);

        JSON_ADD(&list,
                 JSON_OBJECT(
                     NULL, JSON_TEXT("name", topic->name),
                     JSON_NUMBER("batch_bytes", workers_batch_bytes_max(topic)),
                     JSON_NUMBER("retention_ms", workers_retention_ms(topic))));
    }
    jsonwrite_end(&list);
}

static bool workers_feeds(const struct image *image,
                          const struct pipeline *writer,
                          const struct pipeline *reader)
{
    for (int32_t i = 0; i < reader->sources_count; i++) {
        const struct topic *source =
            image_resolve(image, image_find_topic(image, reader->sources[i]));

        if (source != NULL && pipeline_writes(writer, source->name)) {
            return true;
        }
    }
    return false;
}

int32_t workers_list_earlier(const struct image *image,
                             const struct pipeline *pipeline,
                             const struct pipeline **out)
{
    const struct pipelines *all = image->pipelines;
    bool is_listed[PIPELINES_MAX] = {false};
    int32_t count = 0;

    for (int32_t at = -1; pipeline_asks_late(pipeline) && at < count; at++) {
        for (int32_t i = 0; i < MIN(all->count, PIPELINES_MAX); i++) {
            if (!is_listed[i] && workers_feeds(image, all->items[i],
                                               at < 0 ? pipeline : out[at])) {
                is_listed[i] = true;
                out[count++] = all->items[i];
            }
        }
    }
    return count;
}

/* Gives each earlier pipeline a higher stage than all that it feeds. Returns
 * the highest. */
static int32_t workers_find_stages(const struct image *image,
                                   const struct pipeline **earlier,
                                   int32_t count, int32_t *stages)
{
    int32_t stage = 0;
    bool has_risen = true;

    for (; has_risen && stage < count; stage += has_risen) {
        has_risen = false;
        for (int32_t reader = 0; reader < count; reader++) {
            for (int32_t i = 0; stages[reader] == stage && i < count; i++) {
                if (workers_feeds(image, earlier[i], earlier[reader])) {
                    stages[i] = stage + 1;
                    has_risen = true;
                }
            }
        }
    }
    return stage;
}

/* The ids of the topics whose records the pipeline reads. */
static void workers_add_read_ids(const struct image *image,
                                 const struct pipeline *pipeline,
                                 struct json *list)
{
    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        const struct topic *source =
            image_resolve(image, image_find_topic(image, pipeline->sources[i]));

        if (source != NULL) {
            JSON_ADD(list, JSON_UUID(NULL, source->id));
        }
    }
}

/* The writers for which the worker's clock waits, in the order of the data. A
 * pipeline's first source comes last, because it has the checkpoint. */
static void workers_input_writers(const struct workers *workers,
                                  const struct pipeline *pipeline,
                                  const struct image *image, struct json *input)
{
    int64_t age_ms = env_now_ms(workers->task.env) - workers->started_ms;
    const struct pipeline *earlier[PIPELINES_MAX];
    int32_t stages[PIPELINES_MAX] = {0};
    int32_t count = workers_list_earlier(image, pipeline, earlier);
    struct json list = jsonwrite_array(input, "earlier");

    for (int32_t stage = workers_find_stages(image, earlier, count, stages);
         stage >= 0; stage--) {
        for (int32_t i = 0; i < count; i++) {
            for (int32_t j = earlier[i]->sources_count;
                 stages[i] == stage && j-- > 0;) {
                JSON_ADD(&list, JSON_OBJECT(
                                    NULL, JSON_TEXT("name", earlier[i]->name),
                                    JSON_TEXT("source", earlier[i]->sources[j]),
                                    JSON_NUMBER("stage", stage)));
            }
        }
    }
    jsonwrite_end(&list);
    list = jsonwrite_array(input, "read_ids");
    workers_add_read_ids(image, pipeline, &list);
    for (int32_t i = 0; i < count; i++) {
        workers_add_read_ids(image, earlier[i], &list);
    }
    jsonwrite_end(&list);
    JSON_ADD(input, JSON_BOOL("asks_late", pipeline_asks_late(pipeline)),
             JSON_NUMBER("reconnect_ms",
                         image->feature_level < STATE_SCHEMA_OF_HOLDUPS
                             ? MAX(HOLDUP_RETRY_MS - age_ms, 0)
                             : 0));
}

struct str workers_input(struct workers_entry *entry,
                         const struct pipeline *pipeline,
                         const struct image *image)
{
    const struct workers_options *options = &entry->workers->options;
    struct memtext text;
    struct json input = JSON_BEGIN(
        memtext_open(&text), JSON_TEXT("name", pipeline->name),
        JSON_TEXTS("sources", pipeline->sources, pipeline->sources_count),
        JSON_TEXTS("lookups", pipeline->lookups, pipeline->lookups_count),
        JSON_BOOL("starts_at_end", pipeline->starts_at_end),
        JSON_BOOL("may_have_older_leaders",
                  image->feature_level < STATE_SCHEMA_OF_MANIFESTS),
        JSON_BOOL("may_get_old_nulls", image->feature_level < REASON_LEVEL),
        JSON_BOOL("has_state", pipeline_has_state(pipeline)),
        JSON_NUMBER("memory_bytes", pipeline->memory_bytes),
        JSON_NUMBER("session_ms", options->session_ms),
        JSON_NUMBER("transaction_ms", options->transaction_ms),
        JSON_NUMBER("accepted", entry->accepted),
        JSON_NUMBER("failed_source", entry->failed_at.source),
        JSON_NUMBER("failed_partition", entry->failed_at.partition),
        JSON_NUMBER("failed_offset", entry->failed_at.offset));
    struct str copy;

    workers_input_targets(pipeline, image, &input);
    workers_input_writers(entry->workers, pipeline, image, &input);
    if (!str_is_null(pipeline->processor.plugin)) {
        workers_input_processor(entry, image, &input);
    }
    jsonwrite_end(&input);
    copy = arena_str(&entry->process.arena, memtext_get(&text));
    memtext_free(&text);
    return copy;
}

/* export_lua.c - writes a cluster as a config file.
 *
 * The file has a comment, large options, `topics`, `views`, `pipelines`,
 * `schemas`, `groups`, `security`, and the sources of plugins. The topics
 * decide what the other parts hold, so each part is first written to memory. */
#include "tools/plan/export.h"

#include "base/escape.h"
#include "base/memtext.h"
#include "base/units.h"
#include "tools/plan/export_plugins.h"
#include "tools/plan/literal.h"
#include "metadata/model/defaults_core.h"

enum { FILE_PARTITIONS_LIMIT = 10000 }; /* limits.partitions_per_topic */

struct file_writer {
    struct export_plugins plugins;
    struct arena arena;
    FILE *out;
};

/* Writes the part between two texts, unless it is empty, and frees it. */
static void file_write_part(struct memtext *part, const char *before,
                            const char *after, FILE *out)
{
    if (memtext_get(part).len > 0) {
        fputs(before, out);
        fwrite(part->text, 1, part->bytes, out);
        fputs(after, out);
    }
    memtext_free(part);
}

/* Safe inside a comment: it has no line end. */
static const char *file_comment(struct file_writer *w, struct str text)
{
    return escape_text(&w->arena, text).ptr;
}

/* 604800000 as "7d", 1048576 as "1MiB"; other numbers stay numbers. */
static void file_write_value(struct file_writer *w, struct str name,
                             struct str value)
{
    int64_t number;
    int64_t unused;

    if (str_eq(value, STR_LIT("true")) || str_eq(value, STR_LIT("false"))) {
        fprintf(w->out, "%.*s", STR_ARG(value));
    } else if (!str_to_i64(value, &number)) {
        literal_text(w->out, value);
    } else if (number > 0 && number % 1000 == 0 &&
               units_named(name, STR_LIT("1s"), &unused)) {
        fprintf(w->out, "\"%s\"", units_duration_text(&w->arena, number));
    } else if (number > 0 && (number % 1024 == 0 || number % 1000 == 0) &&
               units_named(name, STR_LIT("1B"), &unused)) {
        fprintf(w->out, "\"%s\"", units_size_text(&w->arena, number));
    } else {
        fprintf(w->out, "%lld", (long long)number);
    }
}

/* margin: begins each line. */
static void file_write_configs(struct file_writer *w,
                               const struct export_configs *configs,
                               const char *margin)
{
    for (size_t i = 0; i < configs->count; i++) {
        const struct export_config *config = &configs->items[i];

        fputs(margin, w->out);
        if (str_is_null(config->why)) {
            literal_key(w->out, config->name);
            file_write_value(w, config->name, config->value);
            fputs(",\n", w->out);
        } else {
            fprintf(w->out, "-- [\"%s\"] = \"%s\", -- left out: %s\n",
                    file_comment(w, config->name),
                    file_comment(w, config->value),
                    file_comment(w, config->why));
        }
    }
}

static void file_write_defaults(struct file_writer *w,
                                const struct export_configs *defaults)
{
    struct export_configs configs = {
        .items =
            arena_array(&w->arena, defaults->count, sizeof(*configs.items))};
    struct str auto_create = STR_NULL;

    fputs("\ndefaults = {\n", w->out);
    for (size_t i = 0; i < defaults->count; i++) {
        const struct export_config *config = &defaults->items[i];

        if (topic_config_find(config->name) != NULL) {
            configs.items[configs.count++] = *config;
        } else if (str_eq(config->name, STR_LIT(DEFAULT_AUTO_CREATE))) {
            auto_create = config->value;
        } else {
            fprintf(w->out, "  %s = %s,\n",
                    str_eq(config->name, STR_LIT(DEFAULT_PARTITIONS))
                        ? "partitions"
                        : "replication_factor",
                    config->value.ptr);
        }
    }
    if (configs.count > 0) {
        fputs("  config = {\n", w->out);
        file_write_configs(w, &configs, "    ");
        fputs("  },\n", w->out);
    }
    fputs("}\n", w->out);
    if (!str_is_null(auto_create)) {
        fprintf(w->out, "auto_create = %s\n",
                str_eq(auto_create, STR_LIT("loopback")) ? "\"loopback\""
                                                         : auto_create.ptr);
    }
}

static void file_write_serializers(struct file_writer *w,
                                   const struct export_topic *topic)
{
    const struct lineup *lineup = topic->serializers;
    int64_t retention_ms = lineup->dead_letter_retention_ms;

    fputs("    serializers = {\n", w->out);
    for (int32_t i = 0; i < lineup->count; i++) {
        fputs("      ", w->out);
        export_plugins_write(&w->plugins, &lineup->items[i],
                             arena_printf(&w->arena, "inline:%.*s:%d",
                                          STR_ARG(topic->name), (int)i + 1),
                             6, w->out);
        fputs(",\n", w->out);
    }
    fputs("    },\n", w->out);
    if (retention_ms > 0) {
        fprintf(w->out, "    dead_letter = { retention = \"%s\" },\n",
                units_duration_text(&w->arena, retention_ms));
    } else if (retention_ms < 0) {
        fputs("    dead_letter = { retention = -1 },\n", w->out);
    } else if (lineup->has_dead_letters) {
        fputs("    dead_letter = {},\n", w->out);
    }
}

/* attached: the partitioner, the shadow or the processor; may be NULL. */
static void file_write_partitioner(struct file_writer *w,
                                   const struct export_topic *topic,
                                   const struct attachment *attached)
{
    if (attached == NULL) {
        return;
    }
    fprintf(w->out, "    %s = ", attachment_stage_name(attached->stage));
    export_plugins_write(
        &w->plugins, attached,
        arena_printf(&w->arena, "inline:%.*s%s", STR_ARG(topic->name),
                     attached == topic->shadow ? ":shadow" : ""),
        4, w->out);
    fputs(",\n", w->out);
    if (!str_is_null(attached->keep_order)) {
        fputs("    keep_order = true,\n", w->out);
    }
    if (!str_is_null(attached->active_partitions)) {
        fprintf(w->out, "    active_partitions = %.*s,\n",
                STR_ARG(attached->active_partitions));
    }
}

/* A factor that nobody chose would change the replicas of another cluster. */
static void file_write_size(struct file_writer *w,
                            const struct export_topic *topic,
                            const char *before, const char *after)
{
    fprintf(w->out, "%spartitions = %d", before, (int)topic->partitions);
    if (!topic->follows_cluster) {
        fprintf(w->out, ", replication_factor = %d", (int)topic->replicas);
    }
    fputs(after, w->out);
}

/* text: null writes nothing. */
static void file_write_label(struct file_writer *w, const char *key,
                             struct str text)
{
    if (!str_is_null(text)) {
        fprintf(w->out, "    %s = ", key);
        literal_text(w->out, text);
        fputs(",\n", w->out);
    }
}

static void file_write_topic(struct file_writer *w,
                             const struct export_topic *topic)
{
    fputs("  ", w->out);
    literal_key(w->out, topic->name);
    if (topic->replicas > 0 && topic->configs.count == 0 &&
        topic->partitioner == NULL && topic->shadow == NULL &&
        topic->serializers == NULL && topic->unread.len == 0 &&
        topic->owner.len == 0 && topic->description.len == 0 &&
        !topic->is_protected) {
        file_write_size(w, topic, "{ ", " },\n");
        return;
    }
    fputs("{\n", w->out);
    if (topic->replicas > 0) {
        file_write_size(w, topic, "    ", ",\n");
    } else if (topic->partitions > 0) {
        fprintf(w->out,
                "    partitions = %d, -- with different numbers of replicas\n",
                (int)topic->partitions);
    }
    file_write_label(w, "owner", topic->owner);
    file_write_label(w, "description", topic->description);
    if (topic->is_protected) {
        fputs("    protect = true,\n", w->out);
    }
    if (topic->configs.count > 0) {
        fputs("    config = {\n", w->out);
        file_write_configs(w, &topic->configs, "      ");
        fputs("    },\n", w->out);
    }
    file_write_partitioner(w, topic, topic->partitioner);
    file_write_partitioner(w, topic, topic->shadow);
    if (topic->serializers != NULL) {
        file_write_serializers(w, topic);
    }
    if (topic->unread.len > 0) {
        fprintf(w->out,
                "    -- left out: the plugins %s; export on the machine of a "
                "broker\n",
                file_comment(w, topic->unread));
    }
    fputs("  },\n", w->out);
}

/* Also writes a pipeline. The stored definition has the keys of the config. */
static void file_write_view(struct file_writer *w,
                            const struct export_topic *view)
{
    struct jsonscan members = literal_members(view->view);
    struct jsonscan_value key;
    struct jsonscan_value value;

    fputs("  ", w->out);
    literal_key(w->out, view->name);
    fputs("{\n", w->out);
    while (jsonscan_next(&members, &key, &value)) {
        bool is_default = value.kind == JSONSCAN_FALSE ||
                          (str_eq(key.text, STR_LIT("on_error")) &&
                           str_eq(value.text, STR_LIT("skip")));

        if (!is_default) {
            fputs("    ", w->out);
            literal_key(w->out, key.text);
            if (str_eq(key.text, STR_LIT("memory"))) {
                file_write_value(w, STR_LIT("memory.bytes"), value.text);
            } else {
                literal_json(w->out, &value, 4, &w->arena);
            }
            fputs(",\n", w->out);
        }
    }
    if (lineup_is_pipeline(view->serializers)) {
        file_write_partitioner(w, view, lineup_at(view->serializers, 0));
    } else if (view->serializers != NULL) {
        file_write_serializers(w, view);
    }
    fputs("  },\n", w->out);
}

static void file_write_views(struct file_writer *w, const struct export *export,
                             bool are_pipelines)
{
    const char *head = are_pipelines ? "\npipelines = {\n" : "\nviews = {\n";
    size_t count = 0;

    for (size_t i = 0; i < export->count; i++) {
        if (!str_is_null(export->topics[i].view) &&
            lineup_is_pipeline(export->topics[i].serializers) ==
                are_pipelines) {
            fputs(count++ == 0 ? head : "", w->out);
            file_write_view(w, &export->topics[i]);
        }
    }
    fputs(count > 0 ? "}\n" : "", w->out);
}

static void file_write_queue(struct file_writer *w,
                             const struct attachment *item)
{
    struct jsonscan members = literal_members(item->queue);
    struct jsonscan_value key;
    struct jsonscan_value value;

    fputs("queue = {\n    ", w->out);
    while (jsonscan_next(&members, &key, &value)) {
        literal_key(w->out, key.text);
        literal_json(w->out, &value, 4, &w->arena);
        fputs(",\n    ", w->out);
    }
    fputs("router = ", w->out);
    export_plugins_write(
        &w->plugins, item,
        arena_printf(&w->arena, "inline:queues/%.*s", STR_ARG(item->pattern)),
        4, w->out);
    fputs(",\n  }", w->out);
}

/* The queue of a pattern follows its assignor. */
static void file_write_groups(struct file_writer *w,
                              const struct lineup *lineup)
{
    if (lineup_count(lineup) == 0) {
        return;
    }
    fputs("\ngroups = {\n", w->out);
    for (int32_t i = 0; i < lineup->count; i++) {
        const struct attachment *item = &lineup->items[i];

        if (i == 0 || !str_eq(item[-1].pattern, item->pattern)) {
            fputs("  ", w->out);
            literal_key(w->out, item->pattern);
            fputs("{ ", w->out);
        }
        if (item->stage == ATTACHMENT_ROUTER) {
            file_write_queue(w, item);
        } else {
            fputs("assignor = ", w->out);
            export_plugins_write(&w->plugins, item,
                                 arena_printf(&w->arena, "inline:groups/%.*s",
                                              STR_ARG(item->pattern)),
                                 2, w->out);
        }
        fputs(i + 1 < lineup->count && str_eq(item[1].pattern, item->pattern)
                  ? ", "
                  : " },\n",
              w->out);
    }
    fputs("}\n", w->out);
}

static void file_write_unmanaged(struct file_writer *w,
                                 const struct settings *file)
{
    if (file == NULL || file->unmanaged_count == 0) {
        return;
    }
    for (size_t i = 0; i < file->unmanaged_count; i++) {
        fputs(i == 0 ? "\nunmanaged = { " : ", ", w->out);
        literal_text(w->out, file->unmanaged[i]);
    }
    fputs(" }\n", w->out);
}

static void file_write_head(struct file_writer *w, const struct export *export)
{
    const char *id = file_comment(w, export->cluster_id);
    int32_t partitions = 0;

    fprintf(w->out, "-- %s topics of the cluster %s, from `tidemark export`.\n",
            export->patterns_count > 0 ? "Selected" : "The", id);
    if (export->state != NULL) {
        fprintf(w->out,
                "-- To tie this file to that cluster, uncomment the next "
                "line.\n-- cluster = { id = \"%s\" }\n",
                id);
    }
    if (export->defaults.count > 0 && export->state != NULL) {
        file_write_defaults(w, &export->defaults);
    } else if (export->defaults.count > 0) {
        fputs("\n-- Its brokers give all topics these defaults. To keep them, "
              "uncomment these lines.\n"
              "-- defaults = { config = {\n",
              w->out);
        file_write_configs(w, &export->defaults, "--   ");
        fputs("-- } }\n", w->out);
    }
    if (export->plugin_memory_bytes > 0 && export->state != NULL &&
        export->state->plugins != NULL) {
        fprintf(w->out,
                "\n-- The plugins may need the broker's limit to load.\n"
                "limits = { plugin_memory = \"%s\" }\n",
                units_size_text(&w->arena, export->plugin_memory_bytes));
    }
    for (size_t i = 0; i < export->count; i++) {
        partitions = MAX(partitions, export->topics[i].partitions);
    }
    if (partitions > FILE_PARTITIONS_LIMIT) {
        fprintf(w->out, "\nlimits = { partitions_per_topic = %d }\n",
                (int)partitions);
    }
}

void export_write_lua(const struct export *export, FILE *out)
{
    struct file_writer w = {.out = out};
    struct memtext options;
    struct memtext topics;
    struct memtext sources;

    file_write_head(&w, export);
    file_write_unmanaged(&w, export->file);
    (void)memtext_open(&options);
    (void)memtext_open(&topics);
    (void)memtext_open(&sources);
    w.out = topics.out;
    w.plugins = (struct export_plugins){.state = export->state,
                                        .arena = &w.arena,
                                        .sources = sources.out,
                                        .options = options.out};
    fputs("topics = {\n", w.out);
    for (size_t i = 0; i < export->count; i++) {
        if (str_is_null(export->topics[i].view)) {
            file_write_topic(&w, &export->topics[i]);
        }
    }
    fputs("}\n", w.out);
    file_write_views(&w, export, false);
    file_write_views(&w, export, true);
    export_write_subjects(export, false, w.out);
    file_write_groups(&w, export_assignors(export));
    export_write_alerts(export, false, w.out);
    export_write_security_lua(export, w.out);
    file_write_part(&options,
                    "\n-- Large options of plugins.\nlocal options = {\n",
                    "}\n", out);
    file_write_part(&topics, "\n", "", out);
    file_write_part(
        &sources,
        "\n-- To move a plugin to plugins/NAME.lua, save its source "
        "there and remove it here.\nplugins = { sources = {\n",
        "} }\n", out);
    export_plugins_fini(&w.plugins);
    arena_reset(&w.arena);
}

/* settings_stored.c - see settings_stored.h. */
#include "config/settings/settings_stored.h"

#include "plugin/attach/runner.h"
#include "base/jsonscan.h"

struct settings_plugin
settings_stored_plugin(const struct attachment *attached,
                       const struct plugin_source *source, struct arena *arena)
{
    struct plugin_file *files =
        arena_array(arena, (size_t)source->files_count, sizeof(*files));
    struct settings_plugin plugin = {.spec = attachment_spec_of(attached),
                                     .files = files};

    for (int32_t i = 0; i < source->files_count; i++) {
        files[i] =
            (struct plugin_file){source->files[i].name, source->files[i].text};
    }
    plugin.spec.files = source->files;
    plugin.spec.files_count = source->files_count;
    plugin.spec.version = source->version;
    return plugin;
}

enum err settings_stored_describe(struct settings_plugin *plugin,
                                  const struct topic *topic,
                                  size_t memory_bytes, struct arena *arena,
                                  struct why *why)
{
    struct plugin_spec spec = {.files = plugin->files,
                               .files_count = plugin->spec.files_count,
                               .options = plugin->spec.options,
                               .topic = topic == NULL ? STR_NULL : topic->name,
                               .partitions =
                                   topic == NULL ? 0 : topic->partitions_count};
    struct plugin_program *program = NULL;
    enum err err;

    if (topic != NULL && attachment_is_partitioner(plugin->spec.stage)) {
        spec.partitions = topic->active_count;
    }
    runner_specify(plugin->spec.stage, memory_bytes, &spec);
    err = plugin_program_new(&spec, &program, why);
    if (err) {
        spec.options = STR_NULL;
        spec.is_check = true;
        if (plugin_program_new(&spec, &program, NULL) != ERR_NONE) {
            return err;
        }
    }
    settings_describe_plugin(plugin, plugin_program_manifest(program), arena);
    plugin_program_unref(program);
    return ERR_NONE;
}

/* Whether the value has a text that is not the reference to a secret. */
static bool stored_has_text(const struct jsonscan_value *value)
{
    bool is_object = value->kind == JSONSCAN_OBJECT;
    struct jsonscan scan = {.at = value->text.ptr,
                            .end = value->text.ptr + value->text.len};
    struct jsonscan_value key;
    struct jsonscan_value member;

    if (!is_object && value->kind != JSONSCAN_ARRAY) {
        return value->kind == JSONSCAN_TEXT;
    }
    while (jsonscan_next(&scan, is_object ? &key : NULL, &member)) {
        if (!(is_object && str_eq(key.text, STR_LIT("$secret"))) &&
            stored_has_text(&member)) {
            return true;
        }
    }
    return false;
}

struct str settings_find_plain_secret(const struct settings_plugin *plugin)
{
    for (int32_t i = 0; i < plugin->secrets_count; i++) {
        struct jsonscan_value value;
        bool failed = false;

        if (jsonscan_find(plugin->spec.options, plugin->secrets[i], &value,
                          &failed) &&
            stored_has_text(&value)) {
            return plugin->secrets[i];
        }
    }
    return STR_NULL;
}

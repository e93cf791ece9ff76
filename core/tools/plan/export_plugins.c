/* export_plugins.c - a plugin as a config names it.
 *
 * A shipped plugin is only named, if this program has the same code. A short
 * inline plugin stays inline. Any other source becomes an entry of
 * plugins.sources, so that the file works in any folder. */
#include "tools/plan/export_plugins.h"

#include "base/must.h"
#include "cluster/controller/plugin_attach_core.h"
#include "tools/plan/literal.h"
#include "metadata/model/attachment_spec_core.h"
#include "plugin/host/plugin_shipped.h"

enum { PLUGINS_LARGE_OPTION_BYTES = 1000 }; /* is written once, at the top */

static bool plugins_is_shipped(const struct plugin_source *source)
{
    struct arena arena = {0};
    struct plugin_folder folder = plugin_shipped_folder(&arena);
    struct plugin_files files;
    struct why why;
    bool is_same = plugin_files_find(disk_real(), &folder, 1, source->name,
                                     &arena, &files, &why) == ERR_NONE &&
                   files.count == source->files_count;

    for (int32_t i = 0; is_same && i < files.count; i++) {
        is_same = str_eq(files.items[i].text, source->files[i].text);
    }
    arena_reset(&arena);
    return is_same;
}

/* Which library the plugin means with "/any/folder/lib/a/b.lua": "lib.a.b".
 * Libraries are in the folder of the plugin, or of the config if it is inline,
 * and any of these may be called lib too. So the sources decide. */
static struct str plugins_library_name(const struct plugin_source *source,
                                       struct str path, struct arena *arena)
{
    struct str found = STR_LIT("lib");

    for (size_t at = path.len; at-- > 0;) {
        size_t bytes = path.len - at - MIN(path.len - at, strlen(".lua"));
        char *name;

        if (bytes < strlen("lib/") || memcmp(path.ptr + at, "lib/", 4) != 0 ||
            (at > 0 && path.ptr[at - 1] != '/')) {
            continue;
        }
        name = memcpy(arena_raw(arena, bytes), path.ptr + at, bytes);
        for (size_t i = 0; i < bytes; i++) {
            name[i] = name[i] == '/' ? (char)'.' : name[i];
        }
        for (int32_t i = 0; i < source->files_count; i++) {
            struct str text = source->files[i].text;

            if (memmem(text.ptr, text.len, name, bytes) != NULL) {
                found = str_sub(name, bytes);
            }
        }
    }
    return found;
}

static void plugins_write_source(struct export_plugins *plugins, struct str key,
                                 const struct plugin_source *source)
{
    FILE *out = plugins->sources;
    bool is_inline = strncmp(key.ptr, "inline:", strlen("inline:")) == 0;

    fputs("  ", out);
    literal_key(out, key);
    fputs(source->files_count > 1 ? "{ " : "", out);
    literal_text(out, is_inline ? plugin_source_code(&source->files[0])
                                : source->files[0].text);
    for (int32_t i = 1; i < source->files_count; i++) {
        fputs(",\n    ", out);
        literal_key(out, plugins_library_name(source, source->files[i].name,
                                              plugins->arena));
        literal_text(out, source->files[i].text);
    }
    fputs(source->files_count > 1 ? " },\n" : ",\n", out);
}

/* Chooses the key of code that was not written yet. A shipped plugin may come
 * later and need the plain name, so other code of its name never takes that. */
static struct str plugins_add_source(struct export_plugins *plugins,
                                     const struct plugin_source *source)
{
    struct plugin_folder folder = plugin_shipped_folder(plugins->arena);
    struct str key = source->name;
    struct plugin_files files;
    struct why why;

    if (plugins_is_shipped(source)) {
        return key;
    }
    if (map_put(&plugins->names, key, plugins) != NULL ||
        plugin_files_find(disk_real(), &folder, 1, key, plugins->arena, &files,
                          &why) != ERR_NOT_FOUND) {
        key = arena_printf(plugins->arena, "%.*s@%d", STR_ARG(key),
                           (int)source->generation);
    }
    plugins_write_source(plugins, key, source);
    return key;
}

/* The text by which the config names the source. */
static const char *plugins_find_key(struct export_plugins *plugins,
                                    const struct plugin_source *source)
{
    uintptr_t address = (uintptr_t)source;
    struct str id = str_sub(&address, sizeof(address));
    char digest[PLUGIN_ATTACH_DIGEST_BYTES];
    char *key = map_find(&plugins->keys, id);
    struct str code;

    if (key != NULL) {
        return key;
    }
    plugin_attach_digest(source->files, source->files_count, digest);
    code = arena_printf(plugins->arena, "%s%s", digest, source->name.ptr);
    key = map_find(&plugins->keys_by_code, code);
    if (key == NULL) {
        key = (char *)(uintptr_t)plugins_add_source(plugins, source).ptr;
        (void)map_put(&plugins->keys_by_code, code, key);
    }
    (void)map_put(&plugins->keys, id, key);
    return key;
}

static void plugins_write_name(struct export_plugins *plugins,
                               const struct attachment *attached,
                               struct str inline_name, FILE *out)
{
    const struct plugin_source *source = plugin_sources_find(
        plugins->state->plugins, attached->plugin, attached->generation);

    must(source != NULL); /* the state keeps each source that is attached */
    if (source->files_count == 1 && str_eq(source->name, inline_name)) {
        fputs("inline ", out);
        literal_text(out, plugin_source_code(&source->files[0]));
    } else {
        literal_text(out, str_of(plugins_find_key(plugins, source)));
    }
}

static void plugins_write_value(struct export_plugins *plugins, struct str name,
                                const struct jsonscan_value *value, int indent,
                                FILE *out)
{
    struct str id;
    char *key;

    if (value->text.len < PLUGINS_LARGE_OPTION_BYTES) {
        literal_json(out, value, indent, plugins->arena);
        return;
    }
    id = arena_printf(plugins->arena, "%d%.*s", (int)value->kind,
                      STR_ARG(value->text));
    key = map_find(&plugins->large_options, id);
    if (key == NULL) {
        key = (char *)(uintptr_t)arena_printf(
                  plugins->arena, "%.*s %zu",
                  (int)strspn(name.ptr, "abcdefghijklmnopqrstuvwxyz_"),
                  name.ptr, map_count(&plugins->large_options) + 1)
                  .ptr;
        (void)map_put(&plugins->large_options, id, key);
        fprintf(plugins->options, "  [\"%s\"] = ", key);
        literal_json(plugins->options, value, 2, plugins->arena);
        fputs(",\n", plugins->options);
    }
    fprintf(out, "options[\"%s\"]", key);
}

/* The value of a setting, unless the config means the same without it. */
static struct str plugins_find_setting(const struct attachment_spec *spec,
                                       const struct attachment_setting *setting)
{
    const char *const defaults[] = {
        spec->stage == ATTACHMENT_SHADOW_PARTITIONER ? "shadow" : "live",
        "reject",
        spec->stage == ATTACHMENT_ROUTER ? "dead_letter" : "fallback",
        "stop",
        "all",
        "null",
        "false",
        "{}"};
    struct str value = attachment_spec_get(spec, setting);

    for (size_t i = 0; i < ARRAY_COUNT(defaults); i++) {
        if (str_eq(value, str_of(defaults[i]))) {
            return STR_NULL;
        }
    }
    return value;
}

static bool plugins_has_settings(const struct attachment_spec *spec)
{
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        if (!str_is_null(plugins_find_setting(spec, at))) {
            return true;
        }
    }
    return false;
}

static void plugins_write_settings(struct export_plugins *plugins,
                                   const struct attachment_spec *spec,
                                   int indent, FILE *out)
{
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        struct jsonscan_value value = {.kind = JSONSCAN_TEXT,
                                       .text = plugins_find_setting(spec, at)};

        if (str_is_null(value.text)) {
            continue;
        }
        if (at->flag != 0) {
            value.kind = JSONSCAN_TRUE;
        } else if (value.text.ptr[0] == '{') {
            value.kind = JSONSCAN_OBJECT;
        }
        fprintf(out, ", %s = ", at->name);
        literal_json(out, &value, indent, plugins->arena);
    }
}

void export_plugins_write(struct export_plugins *plugins,
                          const struct attachment *attached,
                          struct str inline_name, int indent, FILE *out)
{
    struct attachment_spec spec = attachment_spec_of(attached);
    struct jsonscan options = literal_members(spec.options);
    struct jsonscan_value key;
    struct jsonscan_value value;

    spec.keep_order = spec.active_partitions = STR_NULL; /* keys of the topic */
    if (str_is_null(spec.plugin)) {
        fputs("false", out);
        return;
    }
    if (str_eq(spec.options, STR_LIT("{}")) && !plugins_has_settings(&spec)) {
        plugins_write_name(plugins, attached, inline_name, out);
        return;
    }
    fputs("{ ", out);
    plugins_write_name(plugins, attached, inline_name, out);
    while (jsonscan_next(&options, &key, &value)) {
        struct str name = literal_unescape(&key, plugins->arena);

        fputs(", ", out);
        literal_key(out, name);
        plugins_write_value(plugins, name, &value, indent, out);
    }
    plugins_write_settings(plugins, &spec, indent, out);
    fputs(" }", out);
}

void export_plugins_fini(struct export_plugins *plugins)
{
    map_fini(&plugins->keys);
    map_fini(&plugins->keys_by_code);
    map_fini(&plugins->names);
    map_fini(&plugins->large_options);
}

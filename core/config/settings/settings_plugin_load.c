/* settings_plugin_load.c - finds the files of a plugin and loads it, so that
 * `config check` reports the errors that a broker would meet. */
#include "config/settings/settings_private.h"

#include "metadata/model/pipeline_core.h"
#include "plugin/host/traits_core.h"
#include "plugin/attach/runner.h"
#include "plugin/host/option_types.h"
#include "plugin/host/review.h"
#include "config/settings/settings_sent.h"
#include "config/settings/settings_stored.h"

/* A plugin whose files were read. */
struct settings_source {
    struct str key; /* as the config names it */
    const struct settings_plugin *plugin;
    struct settings_source *next;
};

static struct complaints *load_complaints(const struct plugin_taken *p)
{
    return p->work->input->skips_broken_plugins ? &p->work->of_plugins
                                                : &p->work->complaints;
}

/* Its name in settings_sent.h. */
static struct str load_key(const struct plugin_taken *p)
{
    return p->plugin->kind == VALUE_INLINE ? str_of(p->given->path)
                                           : p->plugin->text;
}

/* A source that stands in the config. It gets as many empty lines before it as
 * the config has, so that messages name the config's lines. */
static enum err load_read_inline(struct plugin_taken *p,
                                 struct plugin_files *files, struct why *why)
{
    struct settings *out = p->work->out;
    const struct value_place *place = &p->plugin->place;
    size_t lines = (size_t)MAX(place->line - 1, 0);
    char *text = arena_raw(&out->arena, lines + p->plugin->text.len);
    struct plugin_file file = {
        .name = arena_str(&out->arena, str_of(place->file)),
        .text = str_sub(text, lines + p->plugin->text.len)};

    memset(text, '\n', lines);
    memcpy(text + lines, p->plugin->text.ptr, p->plugin->text.len);
    if (out->plugins.count == 0) {
        return why_set(why, ERR_INVALID, "there is no folder for plugins");
    }
    return plugin_files_of_text(disk_real(), &out->plugins.items[0], file,
                                &out->arena, files, why);
}

static void load_keep_files(struct plugin_taken *p,
                            const struct plugin_files *files)
{
    struct plugin_source_file *sources = arena_array(
        &p->work->out->arena, (size_t)files->count, sizeof(*sources));

    for (int32_t i = 0; i < files->count; i++) {
        sources[i].name = files->items[i].name;
        sources[i].text = files->items[i].text;
    }
    p->out->files = files->items;
    p->out->spec.files = sources;
    p->out->spec.files_count = files->count;
}

/* Whether the last folder, that of the shipped plugins, has the same texts. In
 * a clone of the repository, the config's own folder has them too. */
static bool load_is_shipped(const struct plugin_taken *p,
                            const struct plugin_files *files)
{
    const struct settings_folders *folders = &p->work->out->plugins;
    struct plugin_files shipped;
    struct why why;
    bool is_same =
        folders->count > 0 && p->plugin->kind == VALUE_TEXT &&
        plugin_files_find(disk_real(), &folders->items[folders->count - 1], 1,
                          p->plugin->text, p->work->complaints.arena, &shipped,
                          &why) == ERR_NONE &&
        shipped.count == files->count;

    for (int32_t i = 0; is_same && i < files->count; i++) {
        is_same = str_eq(shipped.items[i].text, files->items[i].text);
    }
    return is_same;
}

static enum err load_find_files(struct plugin_taken *p,
                                struct plugin_files *files, struct why *why)
{
    const struct settings_received *received = p->work->input->received;
    struct settings *out = p->work->out;
    struct str key = load_key(p);
    const struct value *entry;

    if (received != NULL) {
        return settings_received_plugin(received, key, files, why);
    }
    if (p->plugin->kind == VALUE_INLINE) {
        return load_read_inline(p, files, why);
    }
    entry = settings_find_source(p->work, key);
    return entry != NULL ? settings_read_source(p->work, key, entry, files, why)
                         : plugin_files_find(disk_real(), out->plugins.items,
                                             out->plugins.count, key,
                                             &out->arena, files, why);
}

/* The source, which topics with the same plugin share. */
static enum err load_read(struct plugin_taken *p, struct why *why)
{
    struct settings *out = p->work->out;
    struct plugin_files files = {NULL, 0};
    enum err err;

    if (p->plugin->kind == VALUE_INLINE) {
        p->out->spec.plugin =
            arena_printf(&out->arena, "inline:%s", p->inline_name);
    } else {
        struct str key = p->plugin->text;
        const struct value *entry = settings_find_source(p->work, key);

        p->out->spec.plugin = arena_str(
            &out->arena, entry == NULL ? key : settings_source_name(key));
        for (const struct settings_source *at = p->work->sources; at != NULL;
             at = at->next) {
            const struct settings_plugin *other = at->plugin;

            if (str_eq(at->key, key)) {
                p->out->is_shipped = other->is_shipped;
                p->out->files = other->files;
                p->out->spec.files = other->spec.files;
                p->out->spec.files_count = other->spec.files_count;
                return ERR_NONE;
            }
        }
    }
    err = load_find_files(p, &files, why);
    if (!err) {
        load_keep_files(p, &files);
        p->out->is_shipped = load_is_shipped(p, &files);
    }
    if (!err && p->work->input->sender != NULL) {
        settings_send_plugin(p->work->input->sender, load_key(p), &files);
    }
    if (!err && p->plugin->kind != VALUE_INLINE) {
        struct settings_source *source =
            ARENA_NEW(p->work->complaints.arena, struct settings_source);

        *source =
            (struct settings_source){p->plugin->text, p->out, p->work->sources};
        p->work->sources = source;
    }
    return err;
}

struct settings_owner settings_topic_owner(const struct settings_topic *topic)
{
    return (struct settings_owner){RESOURCE_TOPIC, str_of(topic->name),
                                   topic->partitions, NULL};
}

struct settings_owner settings_view_owner(const struct settings_view *view)
{
    return (struct settings_owner){RESOURCE_VIEW, str_of(view->name),
                                   view->source_partitions, NULL};
}

struct settings_owner
settings_pipeline_owner(const struct settings_pipeline *pipeline)
{
    return (struct settings_owner){
        RESOURCE_PIPELINE, pipeline->pipeline->sources[0],
        pipeline->source_partitions, pipeline->pipeline};
}

/* The partitions that the settings give the owner's topic. */
static int32_t load_partitions(const struct settings *settings,
                               const struct settings_owner *owner)
{
    return owner->partitions >= 0 ? owner->partitions
                                  : settings->defaults.partitions;
}

struct plugin_topics settings_topics_of(const struct pipeline *pipeline)
{
    return pipeline == NULL
               ? (struct plugin_topics){0}
               : (struct plugin_topics){pipeline->sources, pipeline->targets,
                                        pipeline->sources_count,
                                        pipeline->targets_count};
}

struct plugin_spec settings_plugin_spec(const struct settings *settings,
                                        struct str topic,
                                        const struct settings_plugin *plugin,
                                        int32_t partitions)
{
    struct plugin_spec spec = {
        .files = plugin->files,
        .files_count = plugin->spec.files_count,
        .options = plugin->spec.options,
        .topic = topic,
        .partitions = partitions,
        .node_id = settings->node.id,
        .generation = 1,
        .has_legacy_fields = plugin->spec.has_legacy_fields,
        .time_factor = settings->limits.plugin_time_factor};

    runner_specify(plugin->spec.stage, settings->limits.plugin_memory_bytes,
                   &spec);
    return spec;
}

enum err settings_try_plugins(const struct settings *settings,
                              const struct settings_owner *owner,
                              const struct settings_plugin *plugins,
                              int32_t count, int32_t partitions,
                              struct why *why)
{
    enum err err = ERR_NONE;

    if (partitions == load_partitions(settings, owner)) {
        return ERR_NONE; /* they were loaded when the settings were read */
    }
    for (int32_t i = 0; i < count && err == ERR_NONE; i++) {
        struct plugin_spec spec = settings_plugin_spec(settings, owner->topic,
                                                       &plugins[i], partitions);
        struct plugin_program *program = NULL;

        if (!str_is_null(plugins[i].spec.plugin)) {
            err = plugin_program_new(&spec, &program, why);
            plugin_program_unref(program);
        }
    }
    return err;
}

/* Where the option at path, "regions.eu[2]", was written; or the nearest table
 * around it. */
static struct value_place load_place(const struct value *value,
                                     const char *path)
{
    while (value_is_table(value) && path[0] != '\0') {
        const struct value *next = NULL;
        size_t bytes = 0;

        path += strspn(path, ".[]\"");
        for (size_t i = 0; i < value->table.count; i++) {
            struct str key = value->table.keys[i];

            if (key.len > bytes && strncmp(path, key.ptr, key.len) == 0 &&
                strchr(".[]\"", path[key.len]) != NULL) {
                next = &value->table.items[i];
                bytes = key.len;
            }
        }
        if (next == NULL) {
            break;
        }
        value = next;
        path += bytes;
    }
    return value->place;
}

/* The remedy for a refused option that the topic's own keys explain. */
static const char *load_advise(const struct plugin_taken *p,
                               const struct complaint *complaint)
{
    if (strstr(complaint->text, "has no option \"keep_order\"") != NULL ||
        strstr(complaint->text, "has no option \"active_partitions\"") !=
            NULL) {
        return "; this is a key of the topic: write it beside partitioner";
    }
    if (strstr(complaint->text, OPTION_NO_PARTITION) == NULL) {
        return "";
    }
    if (p->topic != NULL && p->owner.partitions != p->topic->partitions) {
        return "; that number is active_partitions";
    }
    return p->owner.partitions < 0
               ? "; that number is defaults.partitions: declare the topic's "
                 "partitions, also if it exists already"
               : "";
}

/* What a plugin says of its options gets their place in the config; what is
 * wrong in its source that of the plugin. */
static void load_complain(struct plugin_taken *p,
                          const struct complaint *complaint)
{
    struct arena *arena = p->work->complaints.arena;
    const char *path = complaint->path == NULL ? "" : complaint->path;
    struct value_place at = complaint->place;

    if (at.file == NULL && path[0] != '\0') {
        at = load_place(&p->options, path);
        path = arena_printf(arena, "%s.%s", p->given->path, path).ptr;
        if (complaint->missing) {
            complaint_add_missing(load_complaints(p), at, path, "%s",
                                  complaint->text);
        } else {
            complaint_add(load_complaints(p), at, path, "%s%s", complaint->text,
                          load_advise(p, complaint));
        }
    } else {
        complaint_add(
            load_complaints(p), p->given->value->place, p->given->path,
            "%s%s%s%s%s%s", at.file == NULL ? "" : at.file,
            at.line > 0 ? arena_printf(arena, ":%d", at.line).ptr : "",
            at.file == NULL ? "" : ": ", path, path[0] == '\0' ? "" : ": ",
            complaint->text);
    }
}

/* Remembers which options the plugin calls a secret, or a table of secrets. */
static void load_keep_secrets(struct settings_plugin *plugin,
                              struct arena *arena,
                              const struct plugin_manifest *manifest)
{
    struct str *secrets =
        arena_array(arena, manifest->options_count, sizeof(*secrets));

    for (size_t i = 0; i < manifest->options_count; i++) {
        const struct plugin_option *option = &manifest->options[i];

        if (memmem(option->type.ptr, option->type.len, "secret", 6) != NULL) {
            secrets[plugin->secrets_count++] = arena_str(arena, option->name);
        }
    }
    plugin->secrets = secrets;
}

/* Remembers which options are tables, and so decode a JSON text. */
static void load_keep_tables(struct settings_plugin *plugin,
                             struct arena *arena,
                             const struct plugin_manifest *manifest)
{
    struct str *tables =
        arena_array(arena, manifest->options_count, sizeof(*tables));

    for (size_t i = 0; i < manifest->options_count; i++) {
        struct str type = manifest->options[i].type;

        if (str_eq(type, STR_LIT("json")) || str_eq(type, STR_LIT("table")) ||
            memchr(type.ptr, '<', type.len) != NULL ||
            memchr(type.ptr, '[', type.len) != NULL) {
            tables[plugin->tables_count++] =
                arena_str(arena, manifest->options[i].name);
        }
    }
    plugin->tables = tables;
}

static void load_keep_roles(struct settings_plugin *plugin, struct arena *arena,
                            const struct plugin_manifest *manifest)
{
    struct plugin_option *kept =
        arena_array(arena, manifest->options_count, sizeof(*kept));

    for (size_t i = 0; i < manifest->options_count; i++) {
        const struct plugin_option *option = &manifest->options[i];

        if (option->roles != 0) {
            kept[plugin->with_roles_count++] = (struct plugin_option){
                .name = arena_str(arena, option->name),
                .type = arena_str(arena, option->type),
                .initial = arena_str(arena, option->initial),
                .roles = option->roles};
        }
    }
    plugin->with_roles = kept;
}

static int32_t load_flags(const struct plugin_manifest *manifest)
{
    static const int32_t of_hook[PLUGIN_HOOKS] = {
        [PLUGIN_ON_PRODUCE] = ATTACHMENT_HAS_ON_PRODUCE,
        [PLUGIN_ON_FETCH] = ATTACHMENT_HAS_ON_FETCH,
        [PLUGIN_ENCODE] = ATTACHMENT_HAS_CODEC};
    int32_t flags = (manifest->needs_state ? ATTACHMENT_HAS_STATE : 0) |
                    (manifest->nests_sources ? ATTACHMENT_NESTS_SOURCES : 0);

    for (unsigned i = 0; i < PLUGIN_HOOKS; i++) {
        flags |= (manifest->hooks & PLUGIN_BIT(i)) != 0 ? of_hook[i] : 0;
    }
    /* With on = "fetch", redact only refuses what it could not mask later. */
    if (flags == (ATTACHMENT_HAS_ON_PRODUCE | ATTACHMENT_HAS_ON_FETCH) &&
        traits_of_name(manifest->name).hides) {
        return ATTACHMENT_CHECKS_ON_PRODUCE | ATTACHMENT_HAS_ON_FETCH;
    }
    return flags;
}

void settings_describe_plugin(struct settings_plugin *plugin,
                              const struct plugin_manifest *manifest,
                              struct arena *arena)
{
    plugin->spec.version = arena_str(arena, manifest->version);
    plugin->spec.is_by_key = manifest->steadiness == PLUGIN_BY_KEY;
    plugin->spec.level = manifest->level;
    plugin->spec.level_reason = manifest->level_reason;
    plugin->spec.flags |= load_flags(manifest);
    if (manifest->needs_state &&
        traits_asks_late(plugin->spec.files, plugin->spec.files_count)) {
        plugin->spec.flags |= ATTACHMENT_ASKS_LATE;
    }
    load_keep_secrets(plugin, arena, manifest);
    load_keep_tables(plugin, arena, manifest);
    load_keep_roles(plugin, arena, manifest);
}

/* On a topic, each tm.drop() would be a failure, and cost readers the value. */
static void load_check_place(struct plugin_taken *p,
                             const struct plugin_manifest *manifest)
{
    if (manifest->is_for_views && p->owner.resource == RESOURCE_TOPIC) {
        settings_refuse_plugin(p,
                               "this plugin hides records, which only a view "
                               "can do: attach it to a view of the topic");
    }
}

static void load_check_durations(const struct plugin_taken *p,
                                 const struct plugin_manifest *manifest)
{
    for (size_t i = 0; i < p->options.table.count; i++) {
        struct setting_given given = *p->given;

        given.value = &p->options.table.items[i];
        for (size_t j = 0; j < manifest->options_count; j++) {
            if (str_eq(manifest->options[j].name, p->options.table.keys[i]) &&
                str_eq(manifest->options[j].type, STR_LIT("duration"))) {
                (void)settings_check_months(p->work, &given, false);
            }
        }
    }
}

static void load_check_secrets(struct plugin_taken *p)
{
    struct str name = settings_find_plain_secret(p->out);

    if (!str_is_null(name)) {
        complaint_add(
            &p->work->warnings, p->plugin->place, p->given->path,
            "the option %.*s is a secret, and meta.db and its backups would "
            "hold its value: write secret \"env:NAME\" or secret \"file:PATH\"",
            STR_ARG(name));
    }
}

/* The brokers check a processor without the topics of its pipeline. */
static void load_check_without_topics(struct plugin_taken *p,
                                      struct plugin_spec spec)
{
    struct plugin_program *program = NULL;
    struct why why;

    if (spec.pipeline.targets_count == 0) {
        return;
    }
    spec.pipeline = (struct plugin_topics){0};
    spec.complaints = NULL;
    if (plugin_program_new(&spec, &program, &why) != ERR_NONE) {
        p->is_wrong = true;
        complaint_add(&p->work->complaints, p->plugin->place, p->given->path,
                      "%s; the brokers also check a processor without its "
                      "pipeline, so write `if env.targets then ... end`",
                      why.text);
    }
    plugin_program_unref(program);
}

/* Loads it with the partitions that the topic will have. is_new: no other topic
 * has had this source, so its lines are reviewed. */
static void load_try(struct plugin_taken *p, bool is_new)
{
    struct settings *out = p->work->out;
    struct plugin_spec spec = settings_plugin_spec(
        out, p->owner.topic, p->out, load_partitions(out, &p->owner));
    struct complaints complaints = {.arena = p->work->complaints.arena};
    struct plugin_program *program = NULL;
    const struct complaint *in_order[COMPLAINTS_MAX];
    size_t count = 0;

    spec.complaints = &complaints;
    spec.pipeline = settings_topics_of(p->owner.pipeline);
    if (plugin_program_new(&spec, &program, NULL) == ERR_NONE) {
        settings_describe_plugin(p->out, plugin_program_manifest(program),
                                 &out->arena);
        load_check_place(p, plugin_program_manifest(program));
        load_check_durations(p, plugin_program_manifest(program));
        load_check_secrets(p);
        load_check_without_topics(p, spec);
        /* Only the broker can load a plugin with its real secrets. It also
         * loads those whose roles or level a description cannot tell. */
        if (!p->is_wrong && p->work->input->sender != NULL &&
            p->out->with_roles_count == 0 && p->out->spec.level == 0 &&
            settings_allow_secrets(NULL, p->out->spec.options, NULL) ==
                ERR_NONE) {
            settings_send_description(p->work->input->sender, p->given->path,
                                      p->out);
        }
        if (is_new) {
            review_program(program, &p->work->doubts, &p->work->doubts);
        }
        plugin_program_unref(program);
        return;
    }
    p->is_wrong = true;
    for (const struct complaint *c = complaints.items; c != NULL; c = c->next) {
        in_order[count++] = c; /* the newest is the first */
    }
    while (count > 0) {
        load_complain(p, in_order[--count]);
    }
}

/* `plugin new` writes to ./plugins, wherever the config is. */
static const char *load_advise_copy(const struct plugin_taken *p)
{
    const struct settings_folders *folders = &p->work->out->plugins;
    struct arena *arena = p->work->complaints.arena;
    const char *file =
        arena_printf(arena, "%s.lua", p->out->spec.plugin.ptr).ptr;
    const char *here = arena_printf(arena, "./plugins/%s", file).ptr;
    const char *there;

    if (folders->count == 0 || !disk_exists(disk_real(), here)) {
        return "";
    }
    there = arena_printf(arena, "%s/%s", folders->items[0].path, file).ptr;
    return disk_exists(disk_real(), there)
               ? ""
               : arena_printf(arena, "; copy %s to %s", here, there).ptr;
}

void settings_load_plugin(struct plugin_taken *p)
{
    const struct settings_received *received = p->work->input->received;
    const struct settings_source *known = p->work->sources;
    struct why why = {""};
    enum err err = load_read(p, &why);

    if (!err && attachment_is_partitioner(p->out->spec.stage)) {
        settings_take_narrow(p);
    }
    settings_take_options(p);
    if (err) {
        complaint_add(load_complaints(p), p->given->value->place,
                      p->given->path, "%s%s", why.text,
                      err == ERR_NOT_FOUND ? load_advise_copy(p) : "");
        p->is_wrong = true;
    } else if (!p->is_wrong && !p->work->input->skips_plugin_checks &&
               (received == NULL || !settings_received_description(
                                        received, p->given->path, p->out))) {
        load_try(p,
                 p->plugin->kind == VALUE_INLINE || p->work->sources != known);
    }
}

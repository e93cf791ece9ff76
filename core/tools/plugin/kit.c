/* kit.c - a plugin's file, loaded for the verbs that try it. */
#include "plugin/attach/runner.h"
#include "base/mem.h"
#include "config/settings/machine.h"
#include "tools/cli/print.h"
#include "tools/plugin/kit.h"
#include "plugin/host/message.h"
#include "plugin/host/plugin_shipped.h"
#include "io/loop/installed.h"
#include "security/acl/principal_core.h"
#include <stdio.h>

enum { KIT_PARTITIONS = 12 }; /* of the topic, where nobody says */

/* The end of a file's name, where it has it. */
static struct str kit_without_end(struct str name, struct str end)
{
    if (name.len > end.len &&
        memcmp(name.ptr + name.len - end.len, end.ptr, end.len) == 0) {
        name.len -= end.len;
    }
    return name;
}

struct str kit_plugin_of(struct arena *arena, const char *operand)
{
    struct str whole = str_of(operand);
    struct str begin = kit_without_end(whole, STR_LIT("_test.lua"));

    return begin.len == whole.len
               ? whole
               : arena_printf(arena, "%.*s.lua", STR_ARG(begin));
}

/* The folder of a plugin that is given by its name alone. */
static struct str kit_folder_of(struct kit *kit)
{
    const struct installed *installed = installed_find();
    struct str own = STR_LIT("plugins");
    struct str file =
        arena_printf(&kit->arena, "%s/%.*s.lua", own.ptr, STR_ARG(kit->name));

    if (installed == NULL || disk_exists(disk_real(), file.ptr)) {
        return own;
    }
    file = arena_printf(&kit->arena, "%s/%.*s.lua", installed->plugins,
                        STR_ARG(kit->name));
    return disk_exists(disk_real(), file.ptr) ? str_of(installed->plugins)
                                              : own;
}

enum err kit_find(struct kit *kit, const char *operand, struct why *why)
{
    const char *slash = strrchr(operand, '/');
    struct str file = str_of(slash == NULL ? operand : slash + 1);
    struct plugin_folder folders[] = {{0}, plugin_shipped_folder(&kit->arena)};
    bool is_name = slash == NULL && strchr(operand, '.') == NULL;

    kit->name = kit_without_end(file, STR_LIT(".lua"));
    if (slash != NULL) {
        kit->folder = str_sub(operand, (size_t)(slash - operand));
    } else if (kit->name.len < file.len && disk_exists(disk_real(), operand)) {
        kit->folder = STR_LIT(".");
    } else {
        kit->folder = kit_folder_of(kit);
    }
    kit->folder = arena_str(&kit->arena, kit->folder);
    kit->name = arena_str(&kit->arena, kit->name);
    folders[0].name = kit->folder.ptr;
    folders[0].path = kit->folder.len == 0 ? "/" : kit->folder.ptr;
    return plugin_files_find(disk_real(), folders, is_name ? 2 : 1, kit->name,
                             &kit->arena, &kit->files, why);
}

enum err kit_read_config(const struct args *args, struct settings **out,
                         char **report)
{
    struct settings_input input = {
        .config_path = args_has(args, "config") ? args_value(args, "config")
                                                : settings_default_path(),
        .machine_bytes = machine_memory_bytes(""),
        .skips_broken_plugins = true,
        .skips_plugin_checks = true};

    return settings_load(&input, out, report);
}

int32_t kit_read_time_factor(const struct args *args)
{
    struct settings *settings;
    char *report;
    int32_t factor = 1;

    if (!kit_read_config(args, &settings, &report)) {
        factor = settings->limits.plugin_time_factor;
        settings_free(settings);
    }
    mem_free(report);
    return factor;
}

enum err kit_load(struct kit *kit, struct str options, int32_t partitions,
                  struct why *why)
{
    struct plugin_spec spec = {.files = kit->files.items,
                               .files_count = kit->files.count,
                               .options = options,
                               .topic = kit->topic,
                               .partitions = partitions,
                               .generation = 1,
                               .time_factor = kit->time_factor,
                               .kind = PLUGIN_ANY_KIND,
                               .is_check = str_is_null(options),
                               .splits_lists = !kit->is_sent,
                               .logs_load_once = true,
                               .logs_all = kit->logs_all,
                               .complaints = &kit->complaints};

    if (kit->declared != NULL) {
        enum attachment_stage stage = kit->declared->spec.stage;

        runner_specify(stage, kit->settings->limits.plugin_memory_bytes, &spec);
        spec.node_id = kit->settings->node.id;
        spec.splits_lists = options.ptr != kit->declared->spec.options.ptr;
    }
    if (str_is_null(spec.topic) && spec.kind != PLUGIN_ASSIGNOR) {
        spec.topic = STR_LIT("test");
    }
    kit->complaints.arena = &kit->arena;
    return plugin_program_new(&spec, &kit->program, why);
}

void kit_hand_over(const struct kit *kit, struct decide *decide)
{
    const struct plugin_manifest *manifest =
        plugin_program_manifest(kit->program);
    const struct decide_plugin plugin = {kit->plugin, &kit->attachment,
                                         manifest->hooks};

    if (manifest->kind_id == PLUGIN_SERIALIZER) {
        decide->serializers[decide->serializers_count++] = plugin;
    } else if (manifest->kind_id == PLUGIN_PROCESSOR) {
        decide->processor = kit->program;
    } else if (manifest->kind_id == PLUGIN_ROUTER) {
        decide->router = kit->plugin;
    } else {
        decide->partitioner = plugin;
    }
}

struct plugin_context kit_context(struct str topic)
{
    return (struct plugin_context){.topic = str_is_null(topic) ? STR_LIT("test")
                                                               : topic,
                                   .client_id = STR_LIT("tidemark"),
                                   .principal = STR_LIT(PRINCIPAL_ANONYMOUS),
                                   .host = STR_LIT("127.0.0.1"),
                                   .listener = STR_LIT("PLAINTEXT"),
                                   .is_idempotent = true};
}

struct str kit_report(struct kit *kit, const struct why *why)
{
    struct str out = STR_LIT("");
    const char *given =
        kit->declared != NULL
            ? arena_printf(&kit->arena, "%s: option ", kit->name.ptr).ptr
        : kit->is_sent ? "option "
                       : "--option ";
    char *report;

    if (kit->complaints.count == 0 && kit->program != NULL &&
        str_is_null(message_split(str_of(why->text)).file)) {
        return arena_printf(&kit->arena, "%s: %s\n",
                            kit->files.items[0].name.ptr, why->text);
    }
    if (kit->complaints.count == 0) {
        return arena_printf(&kit->arena, "%s\n", why->text);
    }
    report = complaint_report(&kit->complaints);
    for (const char *at = report; *at != '\0';) {
        struct str line = str_sub(at, strcspn(at, "\n"));
        bool has_place = !str_is_null(message_split(line).file);

        /* A complaint without a place is about an option. */
        out = arena_printf(&kit->arena, "%s%s%.*s\n", out.ptr,
                           has_place ? "" : given, STR_ARG(line));
        at += line.len + (at[line.len] == '\n');
    }
    mem_free(report);
    return out;
}

void kit_write_faults(struct json *row, const char *name, struct str report)
{
    const char *at = report.ptr;
    const char *end = at + report.len;
    struct json list = jsonwrite_array(row, name);

    while (at < end) {
        const char *stop = memchr(at, '\n', (size_t)(end - at));
        struct message message;

        stop = stop == NULL ? end : stop;
        message = message_split(str_sub(at, (size_t)(stop - at)));
        JSON_ADD(&list, JSON_OBJECT(NULL, JSON_TEXT("file", message.file),
                                    JSON_NUMBER("line", message.line),
                                    JSON_TEXT("message", message.text)));
        at = stop + 1;
    }
    jsonwrite_end(&list);
}

void kit_warn(const struct complaints *complaints)
{
    struct complaints warnings = *complaints;
    char *report;

    warnings.are_warnings = true;
    report = complaint_report(&warnings);
    fputs(report, stderr);
    mem_free(report);
}

void kit_free(struct kit *kit)
{
    plugin_close(kit->plugin);
    plugin_program_unref(kit->program);
    arena_reset(&kit->arena);
}

bool kit_partitions(const struct args *args, int32_t declared, int32_t *out)
{
    int64_t partitions;

    if (!args_number(args, "partitions", 1, DECIDE_PARTITIONS_MAX,
                     declared > 0 ? declared : KIT_PARTITIONS, &partitions)) {
        return false;
    }
    *out = (int32_t)partitions;
    return true;
}

/* plugin_verb.c - plugin check: the mistakes in the files of plugins. */
#include "base/mem.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/plugin/kit.h"
#include "tools/plugin/option_json.h"
#include "tools/plugin/plugin_verb.h"
#include "plugin/host/review.h"
#include "plugin/host/slips.h"
#include "plugin/tm/asked.h"
#include <stdio.h>

/* Prints a plugin that is good. */
static void plugin_verb_manifest(const struct plugin_manifest *manifest,
                                 const char *file)
{
    printf("%s: good: %.*s %.*s", file, STR_ARG(manifest->kind),
           STR_ARG(manifest->name));
    if (manifest->version.len > 0) {
        printf(" %.*s", STR_ARG(manifest->version));
    }
    if (manifest->options_count > 0) {
        printf(", %zu option%s", manifest->options_count,
               manifest->options_count == 1 ? "" : "s");
    }
    fputc('\n', stdout);
}

/* manifest: NULL if the plugin has mistakes. */
static void plugin_verb_print_json(const char *file,
                                   const struct plugin_manifest *manifest,
                                   struct str report,
                                   const struct complaints *warnings)
{
    struct json row = JSON_BEGIN(
        stdout, JSON_WORD("file", file), JSON_BOOL("good", manifest != NULL),
        JSON_IF(manifest != NULL, JSON_TEXT("kind", manifest->kind),
                JSON_TEXT("name", manifest->name),
                JSON_TEXT("version", manifest->version)));
    char *warned = complaint_report(warnings);

    kit_write_faults(&row, "errors", report);
    kit_write_faults(&row, "warnings", str_of(warned));
    jsonwrite_end_row(&row);
    mem_free(warned);
}

/* Looks for the mistakes that a loaded plugin can still have. Errors:
 * ERR_INVALID, with the kit's complaints. */
static enum err plugin_verb_review(struct kit *kit, struct complaints *warnings)
{
    const struct value_place place = {kit->files.items[0].name.ptr, 0};
    const struct plugin_context context = kit_context(kit->topic);
    struct asked asked = {0};
    struct why why;

    plugin_program_watch(kit->program, &asked);
    review_program(kit->program, &kit->complaints, warnings);
    slips_find(kit->program, &kit->complaints, warnings);
    /* Only now are the kind and so its limit known. */
    if (plugin_open(kit->program, &kit->plugin, &why) == ERR_LIMIT) {
        complaint_add(warnings, place, NULL,
                      "a broker with the default limits refuses it: %s",
                      why.text);
    }
    if (kit->plugin != NULL && kit->complaints.count == 0) {
        slips_try(kit->plugin, &context, &asked, &kit->complaints);
    }
    plugin_close(kit->plugin);
    kit->plugin = NULL;
    plugin_program_watch(kit->program, NULL);
    arena_reset(&asked.arena);
    return kit->complaints.count > 0 ? ERR_INVALID : ERR_NONE;
}

/* Checks one file; gives how many mistakes it has. */
static size_t plugin_verb_check_one(const struct args *args,
                                    const char *operand, struct str options)
{
    struct kit kit = {.program = NULL};
    struct complaints warnings = {.arena = &kit.arena};
    const struct plugin_manifest *manifest;
    struct why why = {{0}};
    struct str report = STR_LIT("");
    size_t errors = 0;

    if (kit_find(&kit, operand, &why) || kit_load(&kit, options, 0, &why) ||
        plugin_verb_review(&kit, &warnings)) {
        report = kit_report(&kit, &why);
    }
    for (size_t i = 0; i < report.len; i++) {
        errors += report.ptr[i] == '\n';
    }
    manifest = errors == 0 ? plugin_program_manifest(kit.program) : NULL;
    if (args_has(args, "json")) {
        plugin_verb_print_json(operand, manifest, report, &warnings);
    } else {
        if (manifest != NULL) {
            plugin_verb_manifest(manifest, operand);
        } else {
            print_text(stderr, report);
        }
        fflush(stdout);
        kit_warn(&warnings);
    }
    kit_free(&kit);
    return errors;
}

int plugin_verb_check(const struct args *args)
{
    size_t count;
    const char *const *given = args_values(args, "option", &count);
    struct str options = STR_NULL;
    struct why why = {{0}};
    size_t errors = 0;
    size_t plugins = 0;

    if (count > 0 && option_json(given, count, args->arena, &options, &why)) {
        return args_misused(args->command, "--option: %s", why.text);
    }
    (void)option_json_check_repeats(given, count, false);
    for (size_t i = 0; i < args->operand_count; i++) {
        const char *file = args->operands[i];

        if (kit_plugin_of(args->arena, file).ptr == file) { /* not tests */
            errors += plugin_verb_check_one(args, file, options);
            plugins++;
        }
    }
    if (plugins == 0) {
        fprintf(stderr, "%s: these are tests: see `tidemark plugin test`\n",
                args->operands[0]);
    }
    if (errors > 0 && !args_has(args, "json")) {
        fprintf(stderr, "%zu error%s\n", errors, errors == 1 ? "" : "s");
    }
    return errors == 0 ? ARGS_DONE : ARGS_FAILED;
}

/* plugin_history_verb.c - plugin history, and plugin show. */
#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "base/streams.h"
#include "metadata/model/feature_core.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/plugin/option_json.h"
#include "tools/plugin/plugin_verb.h"
#include "tools/plugin/stored_plugin.h"
#include "cluster/controller/plugin_attach_core.h"

#include <inttypes.h>

enum {
    HISTORY_DIGEST_SHOWN = 8,  /* characters */
    HISTORY_OPTION_SHOWN = 60, /* a longer value is "..." in the table */
    HISTORY_USES_SHOWN = 5,
};

static struct str history_time(struct arena *arena, int64_t at_ms)
{
    char text[PRINT_TIME_BYTES];

    return arena_str(arena, str_of(print_time(at_ms, text)));
}

/* Codecs do not count: they only decode the records of earlier generations. */
static bool history_runs(const struct stored_plugin *stored, int32_t generation)
{
    for (size_t i = 0; i < stored->uses_count; i++) {
        const struct attachment *a = stored->uses[i].attachment;

        if (a->generation == generation && a->stage != ATTACHMENT_CODEC) {
            return true;
        }
    }
    return false;
}

/* --- generations --- */

/* "orders, clicks (shadow), and 3 more" */
static struct str history_uses_text(struct stored_plugin *stored,
                                    int32_t generation, bool of_codecs)
{
    struct str text = STR_LIT("");
    struct str last = STR_NULL;
    size_t count = 0;

    for (size_t i = 0; i < stored->uses_count; i++) {
        const struct stored_use *use = &stored->uses[i];
        const struct attachment *a = use->attachment;

        if (a->generation != generation ||
            (a->stage == ATTACHMENT_CODEC) != of_codecs ||
            (of_codecs && str_eq(use->topic, last))) {
            continue;
        }
        last = use->topic;
        if (++count <= HISTORY_USES_SHOWN) {
            text = arena_printf(
                &stored->arena, "%s%s%s%s", text.ptr, count > 1 ? ", " : "",
                stored_plugin_subject(stored, use->topic, a).ptr,
                a->mode == ATTACHMENT_SHADOW ? " (shadow)" : "");
        }
    }
    if (count > HISTORY_USES_SHOWN) {
        return arena_printf(&stored->arena, "%s and %zu more", text.ptr,
                            count - HISTORY_USES_SHOWN);
    }
    return count == 0 ? STR_LIT("-") : text;
}

/* As in a plan. The stored hash differs if an older release stored it. */
static struct str history_digest(const struct plugin_source *source,
                                 char into[PLUGIN_ATTACH_DIGEST_BYTES])
{
    plugin_attach_digest(source->files, source->files_count, into);
    return str_of(into);
}

static struct json history_begin_source_json(const struct stored_plugin *stored,
                                             const struct plugin_source *source)
{
    char digest[PLUGIN_ATTACH_DIGEST_BYTES];

    return JSON_BEGIN(
        stdout, JSON_WORD("kind", "generation"),
        JSON_TEXT("plugin", source->name),
        JSON_NUMBER("generation", source->generation),
        JSON_TEXT("version", source->version),
        JSON_TEXT("sha256", history_digest(source, digest)),
        JSON_NUMBER("put_at", source->put_at_ms),
        JSON_BOOL("running", history_runs(stored, source->generation)));
}

static void history_print_source_json(const struct stored_plugin *stored,
                                      const struct plugin_source *source)
{
    struct json row = history_begin_source_json(stored, source);
    struct json uses = jsonwrite_array(&row, "uses");

    for (size_t i = 0; i < stored->uses_count; i++) {
        const struct stored_use *use = &stored->uses[i];

        if (use->attachment->generation == source->generation) {
            JSON_ADD(&uses, JSON_OBJECT(
                                NULL,
                                JSON_WORD("stage", attachment_stage_name(
                                                       use->attachment->stage)),
                                JSON_TEXT_OR_NULL("topic", use->topic),
                                JSON_TEXT("groups", use->attachment->pattern)));
        }
    }
    jsonwrite_end(&uses);
    jsonwrite_end_row(&row);
}

static void history_print_generations(struct stored_plugin *stored,
                                      bool is_json)
{
    const struct plugin_sources *all = stored->look.state.plugins;
    struct arena *arena = &stored->arena;
    struct print_table table = {.arena = arena,
                                .titles = {"generation", "version", "sha256",
                                           "stored", "runs for",
                                           "decodes records of"},
                                .columns = 5};

    for (size_t i = 0; i < stored->uses_count; i++) {
        if (stored->uses[i].attachment->stage == ATTACHMENT_CODEC) {
            table.columns = 6;
        }
    }
    for (int32_t i = 0; i < all->count; i++) {
        const struct plugin_source *source = all->items[i];
        char digest[PLUGIN_ATTACH_DIGEST_BYTES];

        if (!str_eq(source->name, stored->name)) {
            continue;
        }
        if (is_json) {
            history_print_source_json(stored, source);
            continue;
        }
        print_table_add(
            &table,
            (struct str[]){
                print_number(arena, source->generation),
                source->version.len > 0 ? source->version : STR_LIT("-"),
                arena_str(arena, str_sub(history_digest(source, digest).ptr,
                                         HISTORY_DIGEST_SHOWN)),
                history_time(arena, source->put_at_ms),
                history_uses_text(stored, source->generation, false),
                history_uses_text(stored, source->generation, true)});
    }
    if (!is_json) {
        print_table_out(&table, stdout);
    }
}

/* --- changes --- */

/* The options as a JSON object without secrets, and without values of more than
 * bytes_max. Null: the plugin is gone, or cannot tell which are secret. */
static struct str history_options(struct stored_plugin *stored,
                                  const struct db_plugin_change *change,
                                  size_t bytes_max)
{
    struct str options = change->after.options;
    struct jsonscan scan = {.at = options.ptr,
                            .end = options.ptr + options.len};
    struct settings_plugin plugin;
    struct jsonscan_value key;
    struct jsonscan_value value;
    struct memtext text;
    struct json object;

    if (stored_plugin_declare(stored, &change->after, &plugin, NULL) !=
            ERR_NONE ||
        stored_plugin_describe(stored, change->topic, &plugin, NULL) !=
            ERR_NONE) {
        return STR_NULL;
    }
    object = JSON_BEGIN(memtext_open(&text), JSON_NONE);
    while (jsonscan_next(&scan, &key, &value)) {
        /* A replacement is not a JSONSCAN_TEXT, so it includes its quotes. */
        if (settings_option_is_secret(&plugin, key.text)) {
            value = (struct jsonscan_value){.text = STR_LIT("\"***\"")};
        } else if (value.text.len > bytes_max) {
            value = (struct jsonscan_value){
                .text =
                    str_of(value.kind == JSONSCAN_TEXT ? "\"...\"" : "...")};
        }
        JSON_ADD(&object, option_json_member(&stored->arena, key, value));
    }
    jsonwrite_end(&object);
    options = arena_str(&stored->arena, memtext_get(&text));
    memtext_free(&text);
    return options;
}

/* The options, and the broker's settings that the change has altered. */
static struct str history_options_cell(struct stored_plugin *stored,
                                       const struct db_plugin_change *change)
{
    struct attachment_spec before = attachment_spec_of(&change->before);
    struct attachment_spec after = attachment_spec_of(&change->after);
    struct str text;

    if (str_is_null(after.plugin)) {
        return STR_LIT("-");
    }
    text = history_options(stored, change, HISTORY_OPTION_SHOWN);
    text = str_is_null(text) ? STR_LIT("(not shown)") : text;
    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL && !str_is_null(before.plugin); at++) {
        struct str value = attachment_spec_show(&after, at);

        if (!str_eq(value, attachment_spec_show(&before, at))) {
            text = arena_printf(
                &stored->arena, "%.*s %s=%.*s", STR_ARG(text), at->name,
                STR_ARG(str_is_null(value) ? STR_LIT("none") : value));
        }
    }
    return text;
}

/* "by-country#3" */
static struct str history_side_cell(struct arena *arena,
                                    const struct attachment *a)
{
    return str_is_null(a->plugin) ? STR_LIT("none")
                                  : arena_printf(arena, "%s#%" PRId32,
                                                 a->plugin.ptr, a->generation);
}

/* "User:ann on b1, /etc/config.lua:12". Only a rollback has no file. */
static struct str history_author_cell(struct arena *arena,
                                      const struct author *by)
{
    struct str source = str_is_null(by->file) ? STR_LIT("rollback") : by->file;

    if (by->line > 0) {
        source = arena_printf(arena, "%s:%" PRId32, source.ptr, by->line);
    }
    if (str_is_null(by->principal)) {
        return str_is_null(by->file) ? STR_LIT("-") : source;
    }
    return arena_printf(arena, "%s%s%.*s, %s", by->principal.ptr,
                        by->address.len > 0 ? " on " : "", STR_ARG(by->address),
                        source.ptr);
}

static void history_print_change_json(struct stored_plugin *stored,
                                      const struct db_plugin_change *change)
{
    const struct attachment *a = &change->after;
    const struct attachment *old = &change->before;
    struct attachment_words words = attachment_words_of(a);
    struct str options = str_is_null(a->plugin)
                             ? STR_NULL
                             : history_options(stored, change, SIZE_MAX);

    JSON_ROW(stdout, JSON_WORD("kind", "change"),
             JSON_NUMBER("change", change->number),
             JSON_NUMBER("at", a->attached_at_ms),
             JSON_TEXT_OR_NULL("topic", change->topic),
             JSON_TEXT("groups", a->pattern),
             JSON_WORD("stage", attachment_stage_name(a->stage)),
             JSON_TEXT("plugin", a->plugin),
             JSON_NULL_IF(str_is_null(a->plugin),
                          JSON_NUMBER("generation", a->generation)),
             JSON_TEXT("old_plugin", old->plugin),
             JSON_NULL_IF(str_is_null(old->plugin),
                          JSON_NUMBER("old_generation", old->generation)),
             JSON_RAW("options", options), JSON_TEXT("mode", words.mode),
             JSON_TEXT("on_error", words.on_error),
             JSON_TEXT("by_principal", change->by.principal),
             JSON_TEXT("by_address", change->by.address),
             JSON_TEXT("by_file", change->by.file),
             JSON_NUMBER("by_line", change->by.line));
}

static void history_print_changes(const struct args *args,
                                  struct stored_plugin *stored)
{
    struct arena *arena = &stored->arena;
    struct print_table table = {.arena = arena,
                                .titles = {"change", "time", "topic", "stage",
                                           "from", "to", "options", "by"},
                                .columns = 8};

    for (const struct db_plugin_change *at = stored->changes; at != NULL;
         at = at->older) {
        if (!stored_plugin_is_selected(args, at->topic, &at->after)) {
            continue;
        }
        if (args_has(args, "json")) {
            history_print_change_json(stored, at);
            continue;
        }
        print_table_add(
            &table,
            (struct str[]){arena_printf(arena, "%" PRId64, at->number),
                           history_time(arena, at->after.attached_at_ms),
                           stored_plugin_subject(stored, at->topic, &at->after),
                           str_of(attachment_stage_name(at->after.stage)),
                           history_side_cell(arena, &at->before),
                           history_side_cell(arena, &at->after),
                           history_options_cell(stored, at),
                           history_author_cell(arena, &at->by)});
    }
    if (table.first != NULL) {
        putchar('\n');
        print_table_out(&table, stdout);
    } else if (!args_has(args, "json")) {
        printf("\nno change is recorded%s\n",
               stored->look.state.schema_version < STATE_SCHEMA_OF_FEATURES
                   ? ": that needs feature level 8; " FEATURE_REMEDY
                   : "");
    }
}

int plugin_verb_history(const struct args *args)
{
    struct cli cli = {.args = args};
    struct stored_plugin stored;

    if (stored_plugin_open(&cli, false, &stored)) {
        history_print_generations(&stored, args_has(args, "json"));
        history_print_changes(args, &stored);
        stored_plugin_close(&stored);
    }
    return cli_end(&cli);
}

/* --- plugin show --- */

/* 0: none runs, which stands for the newest. */
static int32_t show_newest_running(const struct stored_plugin *stored)
{
    int32_t newest = 0;

    for (size_t i = 0; i < stored->uses_count; i++) {
        if (stored->uses[i].attachment->stage != ATTACHMENT_CODEC) {
            newest = MAX(newest, stored->uses[i].attachment->generation);
        }
    }
    return newest;
}

static void show_print_json(const struct stored_plugin *stored,
                            const struct plugin_source *source)
{
    struct json row = history_begin_source_json(stored, source);
    struct json files = jsonwrite_array(&row, "files");

    for (int32_t i = 0; i < source->files_count; i++) {
        JSON_ADD(&files,
                 JSON_OBJECT(NULL, JSON_TEXT("name", source->files[i].name),
                             JSON_BYTES("text", source->files[i].text)));
    }
    jsonwrite_end(&files);
    jsonwrite_end_row(&row);
}

/* Only the source goes to stdout, so that it can be saved as the plugin. */
static enum err show_print_file(struct stored_plugin *stored,
                                const struct plugin_source *source,
                                const char *name, struct why *why)
{
    struct str others = STR_LIT("");

    streams_allow_exact();
    for (int32_t i = 1; i < source->files_count; i++) {
        if (str_eq(source->files[i].name, str_of(name))) {
            print_text(stdout, source->files[i].text);
            return ERR_NONE;
        }
        others =
            arena_printf(&stored->arena, "%s%s%.*s", others.ptr,
                         i > 1 ? ", " : "", STR_ARG(source->files[i].name));
    }
    if (name != NULL && !str_eq(source->files[0].name, str_of(name))) {
        return why_set(
            why, ERR_NOT_FOUND,
            "generation %" PRId32 " has no file \"%s\"; it requires %s",
            source->generation, name, others.len > 0 ? others.ptr : "none");
    }
    print_text(stdout, source->files[0].text);
    if (others.len > 0) {
        fflush(stdout);
        print_text(
            stderr,
            arena_printf(&stored->arena,
                         "--file NAME prints the files that it requires: %s\n",
                         others.ptr));
    }
    return ERR_NONE;
}

int plugin_verb_show(const struct args *args)
{
    const struct plugin_source *source;
    struct stored_plugin stored;
    struct cli cli = {.args = args};
    int64_t generation = cli_number(&cli, "generation", 1, INT32_MAX, 0);
    enum err err;

    if (!stored_plugin_open(&cli, false, &stored)) {
        return cli_end(&cli);
    }
    err = stored_plugin_find_source(
        &stored, stored.name,
        generation > 0 ? generation : show_newest_running(&stored), &source,
        &cli.why);
    if (!err && args_has(args, "json")) {
        show_print_json(&stored, source);
    } else if (!err) {
        err = show_print_file(&stored, source, args_value(args, "file"),
                              &cli.why);
    }
    stored_plugin_close(&stored);
    cli_check(&cli, err);
    return cli_end(&cli);
}

/* plugin_history_verb.c - plugin history, and plugin show. */
#include "base/jsonscan.h"
#include "base/streams.h"
#include "cli/cli_private.h"
#include "cli/print.h"
#include "cli_plugin/plugin_verb.h"
#include "cli_plugin/stored_plugin.h"
#include "cluster/plugin_attach_core.h"
#include "wire/writer.h"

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

static void history_json_text(const char *name, struct str text)
{
    printf(",\"%s\":", name);
    print_json_text(stdout, text);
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

static void history_begin_source_json(const struct stored_plugin *stored,
                                      const struct plugin_source *source)
{
    char digest[PLUGIN_ATTACH_DIGEST_BYTES];

    printf("{\"kind\":\"generation\"");
    history_json_text("plugin", source->name);
    printf(",\"generation\":%" PRId32, source->generation);
    history_json_text("version", source->version);
    history_json_text("sha256", history_digest(source, digest));
    printf(",\"put_at\":%" PRId64 ",\"running\":%s", source->put_at_ms,
           history_runs(stored, source->generation) ? "true" : "false");
}

static void history_print_source_json(const struct stored_plugin *stored,
                                      const struct plugin_source *source)
{
    const char *comma = "";

    history_begin_source_json(stored, source);
    printf(",\"uses\":[");
    for (size_t i = 0; i < stored->uses_count; i++) {
        const struct stored_use *use = &stored->uses[i];

        if (use->attachment->generation == source->generation) {
            printf("%s{\"stage\":\"%s\"", comma,
                   attachment_stage_name(use->attachment->stage));
            history_json_text("topic",
                              use->topic.len > 0 ? use->topic : STR_NULL);
            history_json_text("groups", use->attachment->pattern);
            putchar('}');
            comma = ",";
        }
    }
    puts("]}");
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
                str_sub(history_digest(source, digest).ptr,
                        HISTORY_DIGEST_SHOWN),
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
    struct writer w;

    if (stored_plugin_declare(stored, &change->after, &plugin, NULL) !=
            ERR_NONE ||
        stored_plugin_describe(stored, change->topic, &plugin, NULL) !=
            ERR_NONE) {
        return STR_NULL;
    }
    writer_init(&w, &stored->arena, options.len + 2);
    writer_raw(&w, "{", 1);
    for (const char *comma = ""; jsonscan_next(&scan, &key, &value);
         comma = ",") {
        const char *quote = value.kind == JSONSCAN_TEXT ? "\"" : "";
        struct str member;

        if (settings_option_is_secret(&plugin, key.text)) {
            value.text = STR_LIT("***");
            quote = "\"";
        } else if (value.text.len > bytes_max) {
            value.text = STR_LIT("...");
        }
        member =
            arena_printf(&stored->arena, "%s\"%.*s\":%s%.*s%s", comma,
                         STR_ARG(key.text), quote, STR_ARG(value.text), quote);
        writer_raw(&w, member.ptr, member.len);
    }
    writer_raw(&w, "}", 1);
    return writer_output(&w);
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
        struct str value = attachment_spec_get(&after, at);

        if (!str_eq(value, attachment_spec_get(&before, at))) {
            text = arena_printf(&stored->arena, "%.*s %s=%.*s", STR_ARG(text),
                                at->name, STR_ARG(value));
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

static void history_print_side_json(const char *prefix,
                                    const struct attachment *a)
{
    printf(",\"%splugin\":", prefix);
    print_json_text(stdout, a->plugin);
    if (str_is_null(a->plugin)) {
        printf(",\"%sgeneration\":null", prefix);
    } else {
        printf(",\"%sgeneration\":%" PRId32, prefix, a->generation);
    }
}

static void history_print_change_json(struct stored_plugin *stored,
                                      const struct db_plugin_change *change)
{
    const struct attachment *a = &change->after;
    struct attachment_words words = attachment_words_of(a);
    struct str options = str_is_null(a->plugin)
                             ? STR_NULL
                             : history_options(stored, change, SIZE_MAX);

    printf("{\"kind\":\"change\",\"change\":%" PRId64 ",\"at\":%" PRId64,
           change->number, a->attached_at_ms);
    history_json_text("topic",
                      change->topic.len > 0 ? change->topic : STR_NULL);
    history_json_text("groups", a->pattern);
    history_json_text("stage", str_of(attachment_stage_name(a->stage)));
    history_print_side_json("", a);
    history_print_side_json("old_", &change->before);
    options = str_is_null(options) ? STR_LIT("null") : options;
    printf(",\"options\":%.*s", STR_ARG(options));
    history_json_text("mode", words.mode);
    history_json_text("on_error", words.on_error);
    history_json_text("by_principal", change->by.principal);
    history_json_text("by_address", change->by.address);
    history_json_text("by_file", change->by.file);
    printf(",\"by_line\":%" PRId32 "}\n", change->by.line);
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
                   ? ": that needs feature level 8"
                   : "");
    }
}

int plugin_verb_history(const struct args *args)
{
    struct stored_plugin stored;

    if (!stored_plugin_open(args, false, &stored)) {
        return ARGS_FAILED;
    }
    history_print_generations(&stored, args_has(args, "json"));
    history_print_changes(args, &stored);
    stored_plugin_close(&stored);
    return ARGS_DONE;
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
    history_begin_source_json(stored, source);
    printf(",\"files\":[");
    for (int32_t i = 0; i < source->files_count; i++) {
        printf("%s{\"name\":", i == 0 ? "" : ",");
        print_json_text(stdout, source->files[i].name);
        putchar(',');
        print_json_bytes(stdout, "text", source->files[i].text);
        putchar('}');
    }
    puts("]}");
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
    struct why why = {""};
    int64_t generation;
    enum err err;

    if (!args_number(args, "generation", 1, INT32_MAX, 0, &generation)) {
        return ARGS_MISUSED;
    }
    if (!stored_plugin_open(args, false, &stored)) {
        return ARGS_FAILED;
    }
    err = stored_plugin_find_source(
        &stored, stored.name,
        generation > 0 ? generation : show_newest_running(&stored), &source,
        &why);
    if (!err && args_has(args, "json")) {
        show_print_json(&stored, source);
    } else if (!err) {
        err = show_print_file(&stored, source, args_value(args, "file"), &why);
    }
    stored_plugin_close(&stored);
    return err ? cli_failed(&why) : ARGS_DONE;
}

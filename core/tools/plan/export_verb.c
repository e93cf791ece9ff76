/* export_verb.c - export: prints the cluster as a config file.
 *
 * A broker on this machine is read through its files, which have the plugins.
 * With a profile, a job of the broker does that. Any other server is asked with
 * Kafka's protocol. */
#include "tools/plan/export_verb.h"

#include "config/settings/machine.h"
#include "tools/client/ask.h"
#include "base/escape.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/folder.h"
#include "tools/cli/job_ask.h"
#include "metadata/db/db.h"

static void export_verb_warn_of_secrets(const struct export *export,
                                        struct arena *arena)
{
    enum { WARNINGS_MAX = 20 };
    int count = 0;

    for (const struct export_secret *at = export->secrets; at; at = at->next) {
        if (count++ >= WARNINGS_MAX) {
            continue;
        }
        fprintf(stderr, "warning: %s%.*s: %s ",
                at->topic.len == 0 ? "groups" : "topic ", STR_ARG(at->topic),
                escape_text(arena, at->plugin).ptr);
        if (str_is_null(at->option)) {
            fputs("does not load here, so check its options for secrets before "
                  "you share the output\n",
                  stderr);
        } else {
            fprintf(stderr,
                    "has the secret %s as plain text: replace it with secret "
                    "\"env:NAME\" or secret \"file:PATH\" before you share the "
                    "output\n",
                    escape_text(arena, at->option).ptr);
        }
    }
    if (count > WARNINGS_MAX) {
        fprintf(stderr, "warning: check %d more plugins for secrets\n",
                count - WARNINGS_MAX);
    }
}

/* Says on stderr what the output lacks, because it often goes into a file. */
static void export_verb_warn(const struct export *export)
{
    const char *remedy =
        "run export on the machine of a broker, as root or the broker's user, "
        "or with a profile that may alter the cluster";
    size_t configs = 0;
    size_t topics = 0;

    for (size_t i = 0; i < export->count; i++) {
        const struct export_topic *topic = &export->topics[i];

        topics += topic->unread.len > 0;
        for (size_t j = 0; j < topic->configs.count; j++) {
            configs += !str_is_null(topic->configs.items[j].why);
        }
    }
    if (configs > 0) {
        fprintf(stderr,
                "warning: %zu config%s cannot be set in Tidemark: search the "
                "Lua output for \"left out\"\n",
                configs, configs == 1 ? "" : "s");
    }
    if (topics > 0) {
        fprintf(stderr,
                "warning: the plugins of %zu topic%s are left out: %s\n",
                topics, topics == 1 ? "" : "s", remedy);
    }
    if (export->unread_views > 0) {
        fprintf(stderr, "warning: %zu view%s left out: %s\n",
                export->unread_views,
                export->unread_views == 1 ? " is" : "s are", remedy);
    }
    if (export->reserved_count > 0) {
        fprintf(stderr,
                "warning: %zu topic%s left out, such as %.*s: Tidemark "
                "reserves names that begin with __lanes., so declare another "
                "name\n",
                export->reserved_count,
                export->reserved_count == 1 ? " is" : "s are",
                STR_ARG(export->reserved));
    }
    if (export_count_left_out(export) > 0) {
        fputs("warning: some ACLs or quotas are missing: search the Lua output "
              "for \"left out\"\n",
              stderr);
    }
    if (export->defaults.count > 0 && export->state == NULL) {
        fputs("warning: the brokers give all topics other defaults than "
              "Tidemark's: see the top of the Lua output\n",
              stderr);
    }
}

static void export_verb_print(struct cli *cli, struct export *export,
                              bool is_json)
{
    const char *unmatched = export_find_unmatched(export);

    if (unmatched != NULL) {
        cli_fail(cli,
                 "no topic matches \"%s\": see `tidemark topic list`; "
                 "internal topics and unchanged dead-letter topics are "
                 "not exported",
                 unmatched);
        return;
    }
    if (is_json) {
        export_write_json(export, stdout);
    } else {
        export_write_lua(export, stdout);
    }
    fflush(stdout);
    export_verb_warn(export);
    export_verb_warn_of_secrets(export, &export->arena);
}

/* A row of live.settings. */
static void export_verb_take_setting(void *arg, const struct jsontree *row,
                                     struct str text)
{
    struct export *export = arg;

    (void)text;
    if (str_eq(jsontree_member(row, "name")->text,
               STR_LIT("limits.plugin_memory")) &&
        !str_eq(jsontree_member(row, "source")->text, STR_LIT("default"))) {
        (void)!str_to_i64(jsontree_member(row, "value")->text,
                          &export->plugin_memory_bytes);
    }
}

void export_verb_local(struct cli *cli, const char *folder,
                       struct export *export, bool is_json)
{
    const char *path = arena_printf(&export->arena, "%s/meta.db", folder).ptr;
    struct state state;

    if (cli_check(cli, ask_sync(folder, &cli->why)) &&
        cli_check(cli, ask(folder, STR_LIT("{\"verb\":\"live.settings\"}"),
                           export_verb_take_setting, export, &cli->why)) &&
        cli_check(cli, db_read_state(path, &state, &cli->why))) {
        export_read_state(export, &state);
        export_find_secrets(export);
        export_verb_print(cli, export, is_json);
        state_fini(&state);
    }
    arena_reset(&export->arena);
}

static void export_verb_server(struct cli *cli)
{
    struct export export = {.patterns = cli->args->operands,
                            .patterns_count = cli->args->operand_count};

    if (cli_open_client(cli) &&
        cli_check(cli, export_read_server(&export, cli->client, &cli->why))) {
        export_verb_print(cli, &export, args_has(cli->args, "json"));
    }
    arena_reset(&export.arena);
}

static void export_verb_write_request(const struct args *args, FILE *out)
{
    struct json request = JSON_BEGIN(out, JSON_WORD("verb", "export"),
                                     JSON_BOOL("json", args_has(args, "json")));
    struct json patterns = jsonwrite_array(&request, "patterns");

    for (size_t i = 0; i < args->operand_count; i++) {
        JSON_ADD(&patterns, JSON_WORD(NULL, args->operands[i]));
    }
    jsonwrite_end(&patterns);
    jsonwrite_end(&request);
}

/* Without the right or without the verb, Kafka's protocol gives the topics. */
static void export_verb_remote(struct cli *cli, const struct profile *profile)
{
    struct job_answer answer;
    struct memtext request;
    enum err err;

    cli->place = folder_of_profile(profile);
    export_verb_write_request(cli->args, memtext_open(&request));
    err = job_ask(cli->place, memtext_get(&request), &answer, &cli->why);
    /* Apache Kafka closes the connection at every verb. */
    if (err == ERR_DENIED || err == ERR_UNSUPPORTED ||
        (err == ERR_CLOSED && ask(cli->place, STR_LIT("{\"verb\":\"help\"}"),
                                  NULL, NULL, NULL) == ERR_CLOSED)) {
        export_verb_server(cli);
    } else if (cli_check(cli, err)) {
        job_answer_print(&answer, false);
        cli_take_code(cli, answer.code);
    }
    job_answer_fini(&answer);
    memtext_free(&request);
}

/* The config that names the broker, for its `unmanaged`. NULL: the arguments
 * name the broker or the topics, or the config has errors. */
static struct settings *export_verb_read_file(const struct args *args)
{
    struct settings_input input = {.config_path = args_value(args, "config"),
                                   .machine_bytes = machine_memory_bytes(""),
                                   .skips_broken_plugins = true,
                                   .skips_plugin_checks = true};
    struct settings *settings = NULL;
    char *report = NULL;

    if (input.config_path == NULL && !args_has(args, "data") &&
        !args_has(args, "server")) {
        input.config_path = settings_default_path();
    }
    if (input.config_path != NULL && args->operand_count == 0) {
        (void)!settings_load(&input, &settings, &report);
    }
    mem_free(report);
    return settings;
}

static void export_verb_here(struct cli *cli)
{
    const struct args *args = cli->args;
    struct export export = {.patterns = args->operands,
                            .patterns_count = args->operand_count};
    bool has_server = args_has(args, "server") && !args_has(args, "data");

    if (has_server) {
        cli->place = folder_of_server(args_value(args, "server"), &cli->why);
    } else if (args_has(args, "server")) {
        fputs("warning: --server is ignored, because --data names the broker "
              "to export\n",
              stderr);
    }
    if (has_server && cli->place == NULL) {
        export_verb_server(cli);
    } else if (cli_find_place(cli)) {
        struct settings *file = export_verb_read_file(args);

        export.file = file;
        export_verb_local(cli, cli->place, &export, args_has(args, "json"));
        settings_free(file);
    }
}

int export_verb(const struct args *args)
{
    struct cli cli = {.args = args};
    const struct profile *profile;

    if (!cli_take_code(&cli, profile_choose_unless_config(args, &profile))) {
        return cli_end(&cli);
    }
    if (profile == NULL) {
        export_verb_here(&cli);
    } else if (credentials_use_sasl(&profile->credentials) ||
               profile->credentials.cert_file != NULL) {
        export_verb_remote(&cli, profile);
    } else {
        export_verb_server(&cli);
    }
    return cli_end(&cli);
}

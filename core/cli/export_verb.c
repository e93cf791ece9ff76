/* export_verb.c - export: prints the cluster as a config file.
 *
 * A broker on this machine is read through its files, which have the plugins.
 * With a profile, a job of the broker does that. Any other server is asked with
 * Kafka's protocol. */
#include "cli/export_verb.h"

#include "admin/ask.h"
#include "base/escape.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "cli/cli_private.h"
#include "cli/folder.h"
#include "cli/job_ask.h"
#include "meta/db.h"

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
    if (export->defaults.count > 0) {
        fputs("warning: the brokers give all topics other defaults than "
              "Tidemark's: see the top of the Lua output\n",
              stderr);
    }
}

/* Returns the exit code. */
static int export_verb_print(struct export *export, bool is_json)
{
    const char *unmatched = export_find_unmatched(export);
    struct why why;

    if (unmatched != NULL) {
        (void)why_set(&why, ERR_NOT_FOUND,
                      "no topic matches \"%s\": see `tidemark topic list`; "
                      "internal topics and unchanged dead-letter topics are "
                      "not exported",
                      unmatched);
        return cli_failed(&why);
    }
    if (is_json) {
        export_write_json(export, stdout);
    } else {
        export_write_lua(export, stdout);
    }
    fflush(stdout);
    export_verb_warn(export);
    export_verb_warn_of_secrets(export, &export->arena);
    return ARGS_DONE;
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

int export_verb_local(const char *folder, struct export *export, bool is_json)
{
    const char *path = arena_printf(&export->arena, "%s/meta.db", folder).ptr;
    struct why why = {""};
    struct state state;
    int code;

    if (ask_sync(folder, &why) ||
        ask(folder, STR_LIT("{\"verb\":\"live.settings\"}"),
            export_verb_take_setting, export, &why) ||
        db_read_state(path, &state, &why)) {
        arena_reset(&export->arena);
        return cli_failed(&why);
    }
    export_read_state(export, &state);
    export_find_secrets(export);
    code = export_verb_print(export, is_json);
    arena_reset(&export->arena);
    state_fini(&state);
    return code;
}

static int export_verb_server(const struct args *args)
{
    struct export export = {.patterns = args->operands,
                            .patterns_count = args->operand_count};
    struct why why = {""};
    struct client *client;
    int code = ARGS_DONE;

    if (!cli_connect(args, &client, &code)) {
        return code;
    }
    if (export_read_server(&export, client, &why) == ERR_NONE) {
        code = export_verb_print(&export, args_has(args, "json"));
    } else {
        code = cli_failed(&why);
    }
    client_close(client);
    arena_reset(&export.arena);
    return code;
}

static void export_verb_write_request(const struct args *args, FILE *request)
{
    fprintf(request, "{\"verb\":\"export\",\"json\":%s,\"patterns\":[",
            args_has(args, "json") ? "true" : "false");
    for (size_t i = 0; i < args->operand_count; i++) {
        fputs(i == 0 ? "" : ",", request);
        jsonwrite_text(request, str_of(args->operands[i]));
    }
    fputs("]}", request);
}

/* Without the right or without the verb, Kafka's protocol gives the topics. */
static int export_verb_remote(const struct args *args,
                              const struct profile *profile)
{
    char *place = folder_of_profile(profile);
    struct job_answer answer;
    struct memtext request;
    struct why why = {""};
    enum err err;

    export_verb_write_request(args, memtext_open(&request));
    err = job_ask(place, memtext_get(&request), &answer, &why);
    /* Apache Kafka closes the connection at every verb. */
    if (err == ERR_DENIED || err == ERR_UNSUPPORTED ||
        (err == ERR_CLOSED && ask(place, STR_LIT("{\"verb\":\"help\"}"), NULL,
                                  NULL, NULL) == ERR_CLOSED)) {
        answer.code = export_verb_server(args);
    } else if (err) {
        answer.code = cli_failed(&why);
    } else {
        job_answer_print(&answer, false);
    }
    job_answer_fini(&answer);
    memtext_free(&request);
    mem_free(place);
    return answer.code;
}

static int export_verb_here(const struct args *args)
{
    struct export export = {.patterns = args->operands,
                            .patterns_count = args->operand_count};
    bool has_server = args_has(args, "server") && !args_has(args, "data");
    struct why why = {""};
    char *folder = has_server
                       ? folder_of_server(args_value(args, "server"), &why)
                       : folder_find(args);
    int code;

    if (!has_server && args_has(args, "server")) {
        fputs("warning: --server is ignored, because --data names the broker "
              "to export\n",
              stderr);
    }
    if (folder == NULL) {
        return has_server ? export_verb_server(args) : ARGS_FAILED;
    }
    code = export_verb_local(folder, &export, args_has(args, "json"));
    mem_free(folder);
    return code;
}

int export_verb(const struct args *args)
{
    const struct profile *profile;
    int code = profile_choose_unless_config(args, &profile);

    if (code != ARGS_DONE) {
        return code;
    }
    if (profile == NULL) {
        return export_verb_here(args);
    }
    return credentials_use_sasl(&profile->credentials) ||
                   profile->credentials.cert_file != NULL
               ? export_verb_remote(args, profile)
               : export_verb_server(args);
}

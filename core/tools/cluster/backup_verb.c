/* backup_verb.c - `tidemark backup` and `restore`: options and output.
 * core/tools/backup does the work. */
#include "tools/client/ask.h"
#include "tools/backup/backup.h"
#include "tools/backup/restore.h"
#include "tools/backup/store.h"
#include "base/jsonwrite.h"
#include "base/streams.h"
#include "base/units.h"
#include "config/settings/settings.h"
#include "io/loop/cluster_time.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/client/place.h"
#include "tools/cluster/ops_commands.h"
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    BACKUP_TIMEOUT_MS = 30000,
    BACKUP_BAR_MS = 200,   /* between two updates on a terminal */
    BACKUP_LINE_MS = 5000, /* between lines of progress elsewhere */
    BACKUP_NOTES_MAX = 50, /* of each kind, unless the output is JSON */
};

struct backup_output {
    bool is_json;
    bool is_bar;
    bool is_bar_shown;
    int64_t shown_ms;
    int64_t notes[2]; /* by is_problem */
};

static void output_clear_bar(struct backup_output *out)
{
    if (out->is_bar_shown) {
        streams_clear_line();
        out->is_bar_shown = false;
    }
}

static void output_progress(void *arg, const char *phase, int64_t done,
                            int64_t total)
{
    struct backup_output *out = arg;
    struct arena arena = {0};
    int64_t most = MAX(total, (int64_t)1);

    if (client_now_ms() - out->shown_ms <
        (out->is_bar ? BACKUP_BAR_MS : BACKUP_LINE_MS)) {
        return;
    }
    out->shown_ms = client_now_ms();
    if (out->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "progress"),
                 JSON_WORD("phase", phase), JSON_NUMBER("bytes", done),
                 JSON_NUMBER("total_bytes", total));
        fflush(stdout);
        return;
    }
    output_clear_bar(out);
    fprintf(stderr, "[%s] %3d %%  %s %s of %s%s",
            print_bar(&arena, done, most, 20).ptr, (int)(100 * done / most),
            phase, units_size_about(&arena, done),
            units_size_about(&arena, total), out->is_bar ? "" : "\n");
    out->is_bar_shown = out->is_bar;
    arena_reset(&arena);
}

static void output_note(void *arg, bool is_problem, const char *subject,
                        const char *text)
{
    struct backup_output *out = arg;
    const char *kind = is_problem ? "problem" : "note";

    if (out->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", kind), JSON_WORD("subject", subject),
                 JSON_WORD("text", text));
        return;
    }
    output_clear_bar(out);
    if (++out->notes[is_problem] <= BACKUP_NOTES_MAX) {
        fprintf(stderr, "%s: %s: ", kind, subject);
        print_text(stderr, str_of(text));
        fputc('\n', stderr);
    } else if (out->notes[is_problem] == BACKUP_NOTES_MAX + 1) {
        fprintf(stderr, "there are more %ss; --json lists all\n", kind);
    }
}

static struct report output_open(const struct args *args,
                                 struct backup_output *out)
{
    *out = (struct backup_output){.is_json = args_has(args, "json"),
                                  .shown_ms = client_now_ms()};
    out->is_bar = !out->is_json && isatty(STDERR_FILENO);
    cli_catch_signals();
    return (struct report){output_progress, output_note, out};
}

/* "Restored 3 partitions, 1.2 MiB, as of 2026-11-25T10:00:00.123Z." */
static void output_summary(const struct args *args, const char *verb,
                           const struct report_summary *summary)
{
    char time[PRINT_TIME_BYTES];

    if (args_has(args, "json")) {
        JSON_ROW(stdout, JSON_WORD("kind", "summary"),
                 JSON_NULL_IF(summary->began_ms == 0,
                              JSON_NUMBER("began_at", summary->began_ms)),
                 JSON_NUMBER("partitions", summary->partitions),
                 JSON_NUMBER("incomplete", summary->incomplete),
                 JSON_NUMBER("lacking", summary->lacking),
                 JSON_NUMBER("bytes", summary->bytes),
                 JSON_NUMBER("copied_bytes", summary->copied_bytes));
        return;
    }
    printf("%s %s partition%s, %s%s%s.\n", verb,
           print_number(args->arena, summary->partitions).ptr,
           summary->partitions == 1 ? "" : "s",
           units_size_about(args->arena, summary->bytes),
           summary->began_ms == 0 ? " in the store" : ", as of ",
           summary->began_ms == 0 ? "" : print_time(summary->began_ms, time));
    if (summary->newest_ms > 0) {
        printf("The newest record is from %s.\n",
               print_time(summary->newest_ms, time));
    }
}

static void backup_read_limits(struct cli *cli, struct backup_options *options)
{
    const char *rate = args_value(cli->args, "rate");
    const char *timeout = args_value(cli->args, "timeout");

    if (rate != NULL &&
        (!units_size(str_of(rate), &options->rate) || options->rate < 0)) {
        cli_misuse(cli, "--rate: \"%s\" is not a size, such as 50MiB", rate);
    }
    if (timeout != NULL &&
        !units_duration(str_of(timeout), &options->timeout_ms)) {
        cli_misuse(cli, "--timeout: \"%s\" is not a duration, such as 10m",
                   timeout);
    }
}

/* Finds a missing right before anything is written. The broker checks the right
 * before it refuses this incomplete request. */
static bool backup_check_right(struct cli *cli)
{
    return !ask_is_remote(cli->place) ||
           ask(cli->place, STR_LIT("{\"verb\":\"backup.read\"}"), NULL, NULL,
               &cli->why) != ERR_DENIED ||
           cli_check(cli, ERR_DENIED);
}

/* A volume that is not mounted looks like a folder without a backup. */
static void backup_tell_volume(const char *folder)
{
    char path[PATH_MAX];
    struct stat own;
    struct stat above;
    char *slash;

    if (realpath(folder, path) == NULL || stat(path, &own) != 0) {
        return;
    }
    while ((slash = strrchr(path, '/')) != NULL) {
        *slash = '\0';
        if (stat(slash == path ? "/" : path, &above) != 0 ||
            above.st_dev != own.st_dev) {
            *slash = '/';
            break;
        }
    }
    printf("This is a new backup, on the volume \"%s\". If you meant another "
           "volume, delete the backup, mount that volume and run this again.\n",
           path[0] == '\0' ? "/" : path);
}

int backup_verb(const struct args *args)
{
    struct backup_options options = {.folder = args->operands[0],
                                     .timeout_ms = BACKUP_TIMEOUT_MS,
                                     .is_quick = args_has(args, "quick"),
                                     .is_partial = args_has(args, "partial")};
    struct report_summary summary = {0};
    struct backup_output out;
    struct cli cli = {.args = args};
    bool is_new =
        access(
            arena_printf(args->arena, "%s/" STORE_MANIFEST, options.folder).ptr,
            F_OK) != 0;
    enum err err;

    backup_read_limits(&cli, &options);
    if (!cli_find_place(&cli) || !backup_check_right(&cli)) {
        return cli_end(&cli);
    }
    options.data_folder = cli.place;
    options.report = output_open(args, &out);
    err = backup_run(&options, &summary, &cli.why);
    output_clear_bar(&out);
    if (summary.began_ms > 0) {
        output_summary(args, "The backup holds", &summary);
    }
    if (summary.began_ms > 0 && !out.is_json) {
        printf("This run copied %s.\n",
               units_size_about(args->arena, summary.copied_bytes));
        if (is_new) {
            backup_tell_volume(options.folder);
        }
    }
    fflush(stdout);
    cli_check(&cli, err);
    return cli_end(&cli);
}

static void restore_show_next(const struct restore_options *options,
                              const struct report_summary *summary)
{
    struct stat info;

    if (geteuid() == 0 && stat(options->data_folder, &info) == 0 &&
        info.st_uid == 0) {
        printf("The files belong to root. If the broker runs as another user, "
               "run: chown -R USER: '%s'\n",
               options->data_folder);
    }
    printf("Start the broker with node.id = %d and this data folder. It is a "
           "new cluster of one broker, so its backups need a new folder.\n"
           "Restart all consumers and transactional producers.\n",
           options->node_id);
    if (options->tier != NULL) {
        printf("Leave cluster.peers and cluster.id out of its config at first; "
               "then add brokers with empty data folders.\n");
    }
    if (summary->has_store) {
        printf("Give the broker the same `tier`. It only reads the store, so a "
               "drill is harmless. If the old cluster is gone for good, run "
               "`tidemark tier claim`, which also reports missing objects.\n");
    }
}

static const char *restore_verdict(const struct report_summary *summary)
{
    if (summary->began_ms == 0) {
        return "The store's metadata can be restored:";
    }
    if (summary->incomplete + summary->lacking > 0) {
        return "The backup can be restored, but lacks records (see the notes):";
    }
    return summary->has_store ? "The backup is whole, except for the store, "
                                "which was not checked:"
                              : "The backup is whole:";
}

/* Takes the store from the config, and the defaults of --data and --node-id.
 * NULL: the command has failed. */
static struct settings *restore_read_config(struct cli *cli,
                                            struct restore_options *options)
{
    struct settings_input input = {.config_path =
                                       args_value(cli->args, "config"),
                                   .skips_broken_plugins = true,
                                   .skips_plugin_checks = true};
    struct settings *settings;

    if (settings_open(&input, "nothing was restored", &settings)) {
        cli_take_code(cli, ARGS_FAILED);
        return NULL;
    }
    if (!settings->tier.is_set) {
        cli_fail(cli, "the config has no `tier`: name the config of the lost "
                      "cluster with --config");
    }
    options->tier = &settings->tier.store;
    options->node_id = settings->node.id;
    if (options->data_folder == NULL) {
        options->data_folder = settings->node.data_dir;
    }
    return settings;
}

static void restore_perform(struct cli *cli, struct restore_options *options)
{
    const struct args *args = cli->args;
    bool is_check = args_has(args, "check");
    struct report_summary summary = {0};
    struct backup_output out;
    enum err err;

    options->node_id =
        (int32_t)cli_number(cli, "node-id", 0, INT32_MAX - 1, options->node_id);
    if (is_check) {
        options->data_folder = NULL;
    } else if (options->data_folder == NULL ||
               options->data_folder[0] == '\0') {
        cli_misuse(cli, "name the new data folder with --data, or say --check");
    }
    if (!cli_is_ok(cli)) {
        return;
    }
    options->report = output_open(args, &out);
    err = restore_run(options, &summary, &cli->why);
    output_clear_bar(&out);
    fflush(stdout);
    if (!cli_check(cli, err)) {
        return;
    }
    output_summary(args, is_check ? restore_verdict(&summary) : "Restored",
                   &summary);
    if (!is_check && !out.is_json) {
        restore_show_next(options, &summary);
    }
}

static void restore_list(struct cli *cli, const char *folder)
{
    struct arena *arena = cli->args->arena;
    struct print_table table = {
        arena,
        {"AS OF", "PARTITIONS", "SIZE", "DROPPED NEXT", "MOST IN"},
        .columns = 5};
    struct report_state *states = NULL;
    size_t count = 0;
    enum err err = store_list_states(folder, arena, &states, &count, &cli->why);

    while (count-- > 0) {
        const struct report_state *it = &states[count];
        char time[PRINT_TIME_BYTES];
        struct str cells[] = {
            arena_str(arena, str_of(print_time(it->summary.began_ms, time))),
            print_number(arena, it->summary.partitions),
            str_of(units_size_about(arena, it->summary.bytes)),
            print_number(arena, it->dropped),
            str_of(it->most_in == NULL ? "-" : it->most_in)};

        if (args_has(cli->args, "json")) {
            JSON_ROW(stdout, JSON_WORD("kind", "state"),
                     JSON_NUMBER("began_at", it->summary.began_ms),
                     JSON_NUMBER("partitions", it->summary.partitions),
                     JSON_NUMBER("bytes", it->summary.bytes),
                     JSON_NUMBER("dropped", it->dropped),
                     JSON_NULL_IF(it->most_in == NULL,
                                  JSON_TEXT("most_in", cells[4])));
        } else {
            print_table_add(&table, cells);
        }
    }
    if (table.first != NULL) {
        print_table_out(&table, stdout);
    }
    fflush(stdout);
    cli_check(cli, err);
}

/* Reads --as-of, and checks that it and --list fit the other options. */
static void restore_read_state(struct cli *cli, struct restore_options *options)
{
    const struct args *args = cli->args;
    const char *text = args_value(args, "as-of");
    struct place place = {.number = INT64_MAX};

    if (args_has(args, "from-tier") &&
        (text != NULL || args_has(args, "list"))) {
        cli_misuse(cli, "the store has only one state: --as-of and --list need "
                        "the folder of a BACKUP");
    } else if (args_has(args, "list") &&
               (text != NULL || args_has(args, "check") ||
                args_has(args, "data"))) {
        cli_misuse(cli, "--list only lists the states: leave out --as-of, "
                        "--check and --data");
    } else if (text != NULL &&
               (place_parse(text, cluster_time_now_ms(), &place, NULL) ||
                place.kind == PLACE_LAST ||
                place.number <
                    (place.kind == PLACE_OFFSET ? PLACE_TIME_MIN : 0))) {
        cli_misuse(cli,
                   "--as-of: expected a time such as '2026-11-25 02:00+01:00' "
                   "or a duration such as 2h (ago), got \"%s\"",
                   text);
    }
    options->as_of_ms = place.number;
}

int restore_verb(const struct args *args)
{
    struct restore_options options = {.data_folder = args_value(args, "data"),
                                      .node_id = 1};
    bool is_from_tier = args_has(args, "from-tier");
    struct settings *settings = NULL;
    struct cli cli = {.args = args};

    if (cli_refuses_profile(args,
                            "copy the backup to the new broker's machine, "
                            "and run it there")) {
        return ARGS_MISUSED;
    }
    restore_read_state(&cli, &options);
    if (is_from_tier == (args->operand_count > 0)) {
        cli_misuse(&cli, "give either the folder of a BACKUP, or --from-tier");
    } else if (is_from_tier) {
        settings = restore_read_config(&cli, &options);
    } else if (args_has(args, "config")) {
        cli_misuse(&cli, "--config is only for --from-tier: name the new data "
                         "folder with --data");
    } else {
        options.folder = args->operands[0];
    }
    if (cli_is_ok(&cli) && args_has(args, "list")) {
        restore_list(&cli, options.folder);
    } else if (cli_is_ok(&cli)) {
        restore_perform(&cli, &options);
    }
    settings_free(settings);
    return cli_end(&cli);
}

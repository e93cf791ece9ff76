/* serve.c - serve, config check, config list.
 *
 * A config is read whole and checked whole before anything is opened: the same
 * code that serves says what is wrong, so that what "config check" accepts also
 * starts. */
#include "serve.h"
#include "base/mem.h"
#include "server/broker/broker.h"
#include "tools/cli/cli_options.h"
#include "metadata/db/db.h"
#include "io/loop/installed.h"
#include "config/plan/subjects_write.h"
#include "config/settings/settings.h"
#include "config/settings/settings_warnings.h"
#include "server/broker/temporary.h"
#include "config/settings/container.h"
#include <errno.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

/* Adds --set node.data_dir=FOLDER. */
static void serve_set_data(struct arena *arena, struct settings_input *input,
                           const char *folder)
{
    const char **sets =
        (const char **)arena_array(arena, input->set_count + 1, sizeof(*sets));

    for (size_t i = 0; i < input->set_count; i++) {
        sets[i] = input->sets[i];
    }
    sets[input->set_count++] =
        arena_printf(arena, "node.data_dir=%s", folder).ptr;
    input->sets = sets;
}

static bool serve_sets_data(const struct settings_input *input)
{
    static const char folder[] = "node.data_dir=";

    for (size_t i = 0; i < input->set_count; i++) {
        if (strncmp(input->sets[i], folder, sizeof(folder) - 1) == 0) {
            return true;
        }
    }
    return false;
}

static struct settings_input serve_read_options(const struct args *args)
{
    struct settings_input input = {.config_path = args_value(args, "config"),
                                   .reads_secrets = true,
                                   .is_secure = args_has(args, "secure"),
                                   .is_temporary = args_has(args, "temporary")};

    input.sets = args_values(args, "set", &input.set_count);
    if (args_has(args, "data")) {
        serve_set_data(args->arena, &input, args_value(args, "data"));
    }
    return input;
}

/* Whether root is about to serve the data of the service, which would leave
 * files there that the service cannot open; then it has been said. Root may
 * mean it with --config or with a folder of its own. */
static bool serve_is_of_service(const struct settings_input *input,
                                const struct settings *settings)
{
    const struct installed *installed = installed_find();
    struct stat info;

    if (serve_sets_data(input) || container_is_image() || geteuid() != 0 ||
        installed == NULL || input->config_path != installed->config ||
        stat(settings->node.data_dir, &info) != 0 || info.st_uid == 0) {
        return false;
    }
    fprintf(stderr,
            "tidemark: the data in %s belongs to the service tidemark: start "
            "it with `systemctl start tidemark`, or another broker with --set "
            "node.data_dir=PATH\n",
            settings->node.data_dir);
    return true;
}

/* Whether the data folder has an older version of each skipped plugin, except
 * for shadows. */
static bool serve_has_stored_plugins(const struct settings *settings)
{
    char *path = mem_printf("%s/meta.db", settings->node.data_dir);
    struct why why;
    struct db *db = NULL;
    bool has_db = db_open_reader(path, &db, &why) == ERR_NONE;
    bool has_all = true;

    for (const struct settings_skipped *at = settings->skipped;
         has_all && at != NULL; at = at->next) {
        has_all = at->is_shadow || at->plugin == NULL ||
                  (has_db && db_has_attachment(db, at->topic, at->plugin));
    }
    if (db != NULL) {
        db_abandon(db);
    }
    mem_free(path);
    return has_all;
}

/* Prints why plugins failed to load. False: the broker cannot start, because
 * a topic would have to run without its plugin. */
static bool serve_check_plugins(const struct settings *settings)
{
    const char *outcome =
        "the shadow stays as it was; correct the error and send SIGHUP";
    bool may_start;

    if (settings->skipped_report[0] == '\0') {
        return true;
    }
    may_start = serve_has_stored_plugins(settings);
    for (const struct settings_skipped *at = settings->skipped; at != NULL;
         at = at->next) {
        if (!at->is_shadow && at->plugin != NULL) {
            outcome = "the stored version of the plugin keeps running; correct "
                      "the error and send SIGHUP";
        }
    }
    settings_tell(settings->skipped_report,
                  may_start ? outcome : "nothing was started");
    return may_start;
}

static int serve_start(struct settings_input *input,
                       const struct broker_life *life)
{
    struct settings *settings;
    int code;

    input->is_for_broker = true;
    input->skips_broken_plugins = true;
    if (settings_open(input, "nothing was started", &settings)) {
        return ARGS_FAILED;
    }
    if (serve_is_of_service(input, settings) ||
        !serve_check_plugins(settings)) {
        settings_free(settings);
        return ARGS_FAILED;
    }
    fputs(settings->warnings, stderr);
    input->skips_broken_plugins = false; /* SIGHUP refuses them */
    settings_set_log_level(settings);
    code = broker_serve(settings, input, life);
    if (fflush(stdout) != 0 && (errno == EBADF || input->is_temporary)) {
        clearerr(stdout); /* a broker may be started without a place to print */
    }
    settings_free(settings);
    return code;
}

/* A process is in its parent's session or leads its own, until it is adopted.
 */
static bool serve_is_orphan(pid_t parent)
{
    return parent != 0 && getsid(0) != getpid() && getsid(0) != getsid(parent);
}

static int serve_run(const struct args *args)
{
    struct settings_input input = serve_read_options(args);
    struct broker_life life = {.parent = input.is_temporary ? getppid() : 0};
    struct temporary temporary = {0};
    struct why why;
    int code;

    /* A profile chooses no config, but somebody may expect that. */
    if (args_has(args, "profile")) {
        fputs("warning: --profile is ignored: a broker takes its settings from "
              "--config\n",
              stderr);
    }
    if (serve_is_orphan(life.parent)) {
        fputs("tidemark: a temporary broker ends with its parent process, "
              "which has already ended; start it from a process that stays\n",
              stderr);
        return ARGS_FAILED;
    }
    if (input.is_temporary && !serve_sets_data(&input)) {
        if (temporary_create(&temporary, &why)) {
            fprintf(stderr, "tidemark: %s\n", why.text);
            return ARGS_FAILED;
        }
        serve_set_data(args->arena, &input, temporary.path);
        life.removes_data = true;
    }
    code = serve_start(&input, &life);
    temporary_remove(&temporary);
    return code;
}

/* Tries the schemas on an empty registry. False: it has printed errors. */
static bool serve_check_schemas(const struct settings *settings,
                                struct arena *arena)
{
    struct subjects_plan plan =
        subjects_compare(&(struct subjects_input){.settings = settings}, arena);
    size_t errors = plan.counts[SUBJECT_ERROR];

    for (size_t i = 0; i < plan.count; i++) {
        const struct subject_item *item = &plan.items[i];

        if (item->action >= SUBJECT_ERROR) {
            fprintf(stderr, "%s%s\n",
                    item->action == SUBJECT_NOTE ? "note: " : "",
                    subjects_line(item, item->text, arena));
        }
    }
    if (errors > 0) {
        fprintf(stderr, "%zu error%s, a broker would skip these schemas\n",
                errors, errors == 1 ? "" : "s");
    }
    return errors == 0;
}

/* ", 2 views"; empty for none. */
static const char *serve_count(struct arena *arena, size_t count,
                               const char *noun)
{
    return count == 0 ? ""
                      : arena_printf(arena, ", %zu %s%s", count, noun,
                                     count == 1 ? "" : "s")
                            .ptr;
}

static int serve_check(const struct args *args)
{
    struct settings_input input = serve_read_options(args);
    struct settings *settings;

    if (settings_open(&input, NULL, &settings)) {
        return ARGS_FAILED;
    }
    settings_warn(settings, NULL, stderr);
    if (!serve_check_schemas(settings, args->arena)) {
        settings_free(settings);
        return ARGS_FAILED;
    }
    printf(
        "%s: %zu listener%s, %zu topic%s%s%s%s%s, data in %s\n",
        settings->config_path == NULL
            ? "good, without a config.lua"
            : arena_printf(args->arena, "%s: good", settings->config_path).ptr,
        settings->listener_count, settings->listener_count == 1 ? "" : "s",
        settings->topic_count, settings->topic_count == 1 ? "" : "s",
        serve_count(args->arena, settings->view_count, "view"),
        serve_count(args->arena, settings->pipeline_count, "pipeline"),
        serve_count(args->arena, settings->subject_count, "subject"),
        serve_count(args->arena, settings->alert_count, "alert"),
        settings->node.data_dir);
    settings_free(settings);
    return ARGS_DONE;
}

static int serve_list(const struct args *args)
{
    struct winsize size = {0};

    if (isatty(STDOUT_FILENO)) {
        ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
    }
    settings_list(stdout, args_has(args, "markdown"), size.ws_col);
    return ARGS_DONE;
}

static const struct args_option serve_options[] = {
    {"config", "FILE",
     "config file; by default ./config.lua if it exists, or\n"
     "else that of the installed service"},
    {"set", "PATH=VALUE", "overrides a setting of the file; can be repeated"},
    {"data", "FOLDER", "short for --set node.data_dir=FOLDER"},
    {"secure", NULL,
     "gives tls = \"auto\" and sasl = true to each Kafka listener\n"
     "without these keys; by default listens on 0.0.0.0:9092"},
    {"temporary", NULL,
     "for tests: takes a free port, prints its address as the\n"
     "first line, and ends with its parent process; without\n"
     "--data, uses a new folder and removes it at the end"},
    CLI_IGNORED_PROFILE,
};

static const struct args_option serve_list_options[] = {
    {"markdown", NULL, "as the page core/docs/reference/settings.md"},
    CLI_IGNORED_PROFILE,
};

static const struct args_command serve_table[] = {
    {.name = "serve",
     .about = "Starts a broker. Without options it listens on "
              "127.0.0.1:9092\nand keeps its data in ./data. With --secure it "
              "serves other machines too,\nwith TLS and a login.",
     .example = "tidemark serve --set listeners.1.bind=127.0.0.1:9099 "
                "--data data2",
     .options = serve_options,
     .option_count = ARRAY_COUNT(serve_options),
     .run = serve_run},
    {.name = "config check",
     .about = "Names every mistake in a config, without starting a broker. "
              "Exits with 0\nwhen there is none.",
     .example = "tidemark config check --config /etc/tidemark/config.lua",
     .options = serve_options,
     .option_count = ARRAY_COUNT(serve_options),
     .run = serve_check},
    {.name = "config list",
     .about = "Prints all settings and topic configs. Each comes with its "
              "default, its\nvalues, its meaning and an example.",
     .example = "tidemark config list | grep retention",
     .options = serve_list_options,
     .option_count = ARRAY_COUNT(serve_list_options),
     .run = serve_list},
};

const struct args_group serve_commands = {serve_table,
                                          ARRAY_COUNT(serve_table)};

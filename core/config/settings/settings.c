/* settings.c - what config.lua and --set say, checked, as plain data.
 *
 *  1. The file is evaluated into a tree of values (script/evaluate.h).
 *  2. Its values, then those of each --set, are put into the slots of their
 *     settings (settings_take.c).
 *  3. Every slot, or its default, is checked and stored (settings_check.c,
 *     settings_configs.c, settings_listeners.c, settings_topics.c).
 *
 * Nothing stops at the first error: all of them are told at once. */
#include "config/settings/settings.h"
#include "base/mem.h"
#include "base/trace.h"
#include "base/units.h"
#include "config/settings/settings_private.h"
#include "config/settings/settings_sent.h"
#include "plugin/lua/evaluate.h"
#include "config/settings/container.h"
#include <stdlib.h>

static const char *settings_getenv(const char *name)
{
    return getenv(name);
}

static bool settings_has_missing(const struct value *value)
{
    for (size_t i = 0; value_is_table(value) && i < value->table.count; i++) {
        if (settings_has_missing(&value->table.items[i])) {
            return true;
        }
    }
    return value->kind == VALUE_MISSING;
}

/* Whether a mistake hides the data folder or the peers. */
static bool settings_hides_broker(struct str key, const struct value *value)
{
    if (str_eq(key, STR_LIT("cluster")) && value_is_table(value)) {
        for (size_t i = 0; i < value->table.count; i++) {
            if (str_eq(value->table.keys[i], STR_LIT("peers"))) {
                return settings_has_missing(&value->table.items[i]);
            }
        }
    }
    return str_eq(key, STR_LIT("node")) && settings_has_missing(value);
}

/* For only_finds_broker: removes the tables with plugins from the root, and
 * drops the complaints of the evaluation unless they matter. */
static void settings_keep_broker(struct settings_work *work, struct value *root)
{
    bool is_hidden = false;
    size_t count = 0;

    for (size_t i = 0; i < root->table.count; i++) {
        struct str key = root->table.keys[i];

        is_hidden |= settings_hides_broker(key, &root->table.items[i]);
        if (!str_eq(key, STR_LIT("topics")) && !str_eq(key, STR_LIT("views")) &&
            !str_eq(key, STR_LIT("groups")) &&
            !str_eq(key, STR_LIT("pipelines")) &&
            !str_eq(key, STR_LIT("schemas")) &&
            !str_eq(key, STR_LIT("alerts")) &&
            !str_eq(key, STR_LIT("mirrors")) && !str_eq(key, STR_LIT("tier")) &&
            !str_eq(key, STR_LIT("unmanaged")) &&
            !str_eq(key, STR_LIT("security")) &&
            !str_eq(key, STR_LIT("plugins"))) {
            root->table.keys[count] = key;
            root->table.items[count++] = root->table.items[i];
        }
    }
    root->table.count = count;
    if (!is_hidden) {
        work->complaints = (struct complaints){.arena = work->complaints.arena};
    }
}

/* Whether a topic or its config has this key. */
static bool settings_is_topic_key(struct str key)
{
    for (size_t i = 0; i < TOPIC_FIELDS; i++) {
        if (str_eq(key, str_of(settings_of_topic[i].path))) {
            return true;
        }
    }
    return topic_config_find(key) != NULL;
}

/* False: the file could not be run, and has said nothing. */
static bool settings_read_file(struct settings_work *work)
{
    struct evaluate_input input = {
        .disk = disk_real(),
        .path = work->input->config_path,
        .env = work->env,
        .names = settings_roots,
        .name_count = settings_root_count,
        .joined = "topics",
        .traced = "schemas",
        .is_final = settings_is_final,
        .doubts = &work->doubts,
        .is_incomplete = &work->is_incomplete,
        .is_key = settings_is_topic_key,
        .dotted = "node = { config = { ... } }",
        .take_nil = work->input->only_finds_broker ? NULL : settings_take_nil,
        .arg = work,
        .warnings = &work->warnings,
        .must_start = settings_slips_only_warn(work),
    };
    struct value root;

    if (work->input->config_path == NULL) {
        return true;
    }
    work->out->config_path =
        arena_str(&work->out->arena, str_of(input.path)).ptr;
    if (work->input->received != NULL) {
        root = work->input->received->root;
    } else if (evaluate_file(&input, &work->complaints, &root)) {
        return false;
    }
    if (work->input->sender != NULL) {
        settings_send_root(work->input, &root);
    }
    if (work->input->only_finds_broker) {
        settings_keep_broker(work, &root);
    }
    settings_take_file(work, &root);
    return true;
}

static bool settings_is_in_container(const struct settings_input *input)
{
    return !input->is_temporary && input->received == NULL &&
           container_is_image();
}

static void settings_take_overrides(struct settings_work *work)
{
    const struct settings_input *input = work->input;

    if (input->is_temporary) {
        settings_take_temporary(work);
    } else if (settings_is_in_container(input)) {
        settings_take_container(work);
    }
    for (size_t i = 0; i < input->set_count; i++) {
        settings_take_set(work, input->sets[i]);
    }
}

static void settings_check_replication(struct settings_work *work)
{
    int16_t copies = work->out->defaults.replication_factor;
    const struct setting_given *given =
        settings_given(work, "defaults.replication_factor");

    settings_check_copies(work, given, copies);
    if (copies == 0) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "expected -1, or 1 and above, got 0");
    }
}

/* Puts the home folder in place of "~". */
static void settings_check_data_dir(struct settings_work *work)
{
    const struct setting_given *given = settings_given(work, "node.data_dir");
    const char **dir = &work->out->node.data_dir;
    const char *path = evaluate_home(&work->out->arena, work->env, *dir);

    if (path == NULL) {
        complaint_add(&work->complaints, given->value->place, given->path, "%s",
                      EVALUATE_NO_HOME);
    } else if (path[0] == '$') {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "%s: variables have no value here: write %s", path,
                      given->source == SETTING_FROM_FILE
                          ? "env(\"NAME\") .. \"/folder\""
                          : "the whole path");
    } else {
        *dir = path;
    }
}

static void settings_check_heartbeat(struct settings_work *work)
{
    const struct settings *out = work->out;
    struct value_place place = {work->input->config_path, 0};

    if (out->coordinator.consumer_heartbeat_ms >=
        out->coordinator.consumer_session_ms) {
        complaint_add(
            &work->complaints, place, "coordinator",
            "consumer_heartbeat (%s) must be shorter than consumer_session "
            "(%s)",
            units_duration_text(work->complaints.arena,
                                out->coordinator.consumer_heartbeat_ms),
            units_duration_text(work->complaints.arena,
                                out->coordinator.consumer_session_ms));
    }
}

static void settings_check(struct settings_work *work)
{
    struct settings *out = work->out;

    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (settings_scalars[i].type < SETTING_CONFIG) {
            settings_store(work, &settings_scalars[i], &work->scalars[i], out);
        }
    }
    if (out->coordinator.session_ms_min > out->coordinator.session_ms_max) {
        struct value_place place = {work->input->config_path, 0};

        complaint_add(&work->complaints, place, "coordinator",
                      "session_min (%s) is longer than session_max (%s)",
                      units_duration_text(work->complaints.arena,
                                          out->coordinator.session_ms_min),
                      units_duration_text(work->complaints.arena,
                                          out->coordinator.session_ms_max));
    }
    settings_check_heartbeat(work);
    settings_check_data_dir(work);
    settings_check_tier(work);
    settings_check_guard(work);
    settings_check_configs(work);
    settings_check_folders(work);
    settings_check_sources(work);
    settings_check_listeners(work);
    settings_check_security(work);
    if (settings_is_in_container(work->input)) {
        settings_check_container(work);
    }
    settings_check_cluster(work);
    settings_check_replication(work);
    settings_check_topics(work);
    settings_add_temporary_store(work);
    settings_check_views(work);
    settings_check_pipelines(work);
    settings_check_schemas(work);
    settings_check_alerts(work);
    settings_check_mirrors(work);
    settings_check_groups(work);
}

/* A relative folder means: relative to the file that names it. */
static void settings_resolve_paths(struct settings_work *work)
{
    struct settings *out = work->out;
    const char *file = work->input->config_path;
    const char *slash = file == NULL ? NULL : strrchr(file, '/');

    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (strcmp(settings_scalars[i].path, "node.data_dir") == 0 &&
            work->scalars[i].source == SETTING_FROM_SET) {
            return; /* relative to where the command was given */
        }
    }
    if (slash != NULL && out->node.data_dir[0] != '/') {
        struct str dir = str_of(out->node.data_dir);

        if (dir.len >= 2 && memcmp(dir.ptr, "./", 2) == 0) {
            dir = str_sub(dir.ptr + 2, dir.len - 2);
        }
        out->node.data_dir =
            arena_printf(&out->arena, "%.*s/%.*s", (int)(slash - file), file,
                         STR_ARG(dir))
                .ptr;
    }
}

/* Keeps the reasons for skipped plugins. Beside other errors they count too. */
static void settings_report_plugins(struct settings_work *work)
{
    char *report = complaint_report(&work->of_plugins);

    work->out->skipped_report =
        arena_str(&work->out->arena, str_of(report)).ptr;
    mem_free(report);
    if (work->complaints.count > 0) {
        complaint_add_all(&work->complaints, &work->of_plugins);
    }
}

/* The release accepted these mistakes, so only a strict file is refused. Beside
 * errors they are left out, because they may repeat one. */
static void settings_report_doubts(struct settings_work *work)
{
    char *report;

    if (work->out->strict && work->complaints.count == 0) {
        complaint_add_all(&work->complaints, &work->doubts);
    }
    complaint_add_all(&work->warnings, &work->doubts);
    report = complaint_report(&work->warnings);
    work->out->warnings = arena_str(&work->out->arena, str_of(report)).ptr;
    mem_free(report);
}

enum err settings_load(const struct settings_input *input,
                       struct settings **out, char **report)
{
    struct settings_work *work = MEM_NEW(struct settings_work);
    struct settings *settings = MEM_NEW(struct settings);
    struct arena scratch = {0};
    enum err err;

    work->out = settings;
    work->input = input;
    work->env = input->env == NULL ? settings_getenv : input->env;
    work->complaints.arena = &scratch;
    work->of_plugins.arena = &scratch;
    work->slips.arena = &scratch;
    work->doubts.arena = &scratch;
    work->warnings.arena = &scratch;
    work->warnings.are_warnings = true;
    if (settings_read_file(work)) {
        settings_take_overrides(work);
        settings_check(work);
    }
    settings_report_doubts(work);
    settings_report_plugins(work);
    err = work->slips.count > 0 ? ERR_INVALID_CONFIG : ERR_NONE;
    err = work->complaints.count > 0 ? ERR_INVALID : err;
    complaint_add_all(&work->complaints, &work->slips);
    *report = complaint_report(&work->complaints);
    if (err) {
        settings_free(settings);
        settings = NULL;
    } else {
        settings_resolve_paths(work);
        if (!input->only_finds_broker) {
            settings_keep_stored_defaults(work);
            settings_keep_origins(work);
            settings_gather_defaults(work);
        }
    }
    *out = settings;
    map_fini(&work->widened_views);
    arena_reset(&scratch);
    mem_free(work);
    return err;
}

void settings_tell(const char *report, const char *outcome)
{
    size_t errors = 0;

    for (const char *at = report; *at != '\0'; at++) {
        errors += *at == '\n' ? 1 : 0;
    }
    fprintf(stderr, "%s%zu error%s, %s\n", report, errors,
            errors == 1 ? "" : "s", outcome);
}

void settings_set_log_level(const struct settings *settings)
{
    trace_level_set(settings->log_level == LOG_LEVEL_DEBUG ? TRACE_DEBUG
                                                           : TRACE_INFO);
}

void settings_free(struct settings *settings)
{
    if (settings != NULL) {
        arena_reset(&settings->arena);
        mem_free(settings);
    }
}

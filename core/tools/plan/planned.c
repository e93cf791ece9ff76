/* planned.c - see planned.h. */
#include "tools/plan/planned.h"

#include "tools/client/ask.h"
#include "tools/client/ask_files.h"
#include "base/mem.h"
#include "base/must.h"
#include "tools/cli/folder.h"
#include "tools/plan/planned_alerts.h"
#include "tools/plan/planned_remote.h"
#include "tools/cli/print.h"
#include "tools/sql/sql_ask.h"
#include "config/plan/alert_plan_write.h"
#include "config/plan/plan_json.h"
#include "config/plan/plan_print.h"
#include "config/trial/plan_strict.h"
#include "config/plan/plan_text.h"
#include "config/plan/policy_json.h"
#include "config/plan/subjects_write.h"
#include "config/settings/settings_warnings.h"
#include "tools/sql/remote_disk.h"
#include "plugin/view/topic_view_core.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static struct sql_source planned_source(const struct plan_look *look)
{
    return sql_ask_source((char *)(uintptr_t)look->folder);
}

static enum err planned_ask(const struct plan_look *look, struct str request,
                            void (*row)(void *arg, const struct jsontree *row),
                            void *arg, struct why *why)
{
    struct sql_source source = planned_source(look);

    return source.ask(source.arg, request, row, arg, why);
}

static struct disk *planned_open_disk(const struct plan_look *look,
                                      int64_t broker_id, struct arena *arena)
{
    struct sql_source *source = ARENA_NEW(arena, struct sql_source);
    struct remote_disk *remote = ARENA_NEW(arena, struct remote_disk);

    *source = planned_source(look);
    *remote = remote_disk_of(source, broker_id);
    return &remote->disk;
}

enum { PLANNED_PENDING = 2 }; /* an exit code */

const struct plan_asker planned_asker = {planned_ask, planned_open_disk,
                                         ask_open_meta};

struct policy_asker planned_policy_asker(const char *place)
{
    return (struct policy_asker){ask, ask_write_author, place};
}

enum err planned_compare_passwords(struct planned *out, struct why *why)
{
    struct policy_asker asker = planned_policy_asker(out->folder);
    struct auth_wanted *wanted = out->settings->security.wanted;

    for (size_t i = 0; i < wanted->count; i++) {
        if (wanted->items[i].change.kind == AUTH_SET_PASSWORD) {
            enum err err = ask_sync(out->folder, why);

            return err ? err : policy_ask_passwords(&asker, wanted, why);
        }
    }
    return ERR_NONE;
}

static int planned_code(const struct plan *plan, bool is_strict)
{
    if (plan->kinds[PLAN_ERROR] > 0) {
        return ARGS_FAILED;
    }
    return plan_has_changes(plan) || plan->strays > 0 ||
                   plan->subjects.outdated > 0 ||
                   (is_strict && plan->settings_count > 0)
               ? PLANNED_PENDING
               : ARGS_DONE;
}

enum err planned_compare(struct planned *out, struct why *why)
{
    struct plan_input input = {.settings = out->settings,
                               .state = &out->look.state,
                               .allow_delete = out->input.allow_delete,
                               .force = out->input.force,
                               .failures = &out->failures,
                               .allow_reveal = out->input.allow_reveal,
                               .look = plan_look_at,
                               .arg = &out->look};
    struct subjects_plan subjects;
    struct alert_plan alerts;
    enum err err = ask_sync(out->folder, why);

    if (err == ERR_NONE) {
        err = plan_look_open(&out->look, out->folder, out->settings,
                             &planned_asker, why);
    }
    if (err != ERR_NONE) {
        return err;
    }
    err =
        settings_allow_cluster(out->settings, out->look.state.cluster_id, why);
    err = err ? err : plan_strict_complete(out->settings, &out->look, why);
    if (err != ERR_NONE) {
        plan_look_close(&out->look);
        return err;
    }
    out->look.allow_reveal = input.allow_reveal;
    input.now_ms = out->look.now_ms;
    input.lacks_mirrors = plan_look_lacks_mirrors(&out->look);
    out->input = input;
    if (out->look.state.plugins != NULL) {
        /* Brokers that do not answer are left out. */
        (void)!ask(out->folder,
                   STR_LIT("{\"verb\":\"plugin.list\",\"broker\":\"all\"}"),
                   plan_failures_take, &out->failures, NULL);
    }
    subjects = plan_look_at_subjects(&out->look, input.allow_delete);
    out->plan = plan_new(&input);
    plan_look_at_settings(&out->look, out->plan);
    plan_look_at_policy(&out->look, input.allow_delete, out->plan);
    plan_guard_policy(out->plan, &input);
    plan_add_subjects(out->plan, &input, subjects);
    plan_look_at_readers(&out->look, out->plan);
    alerts = alert_plan_compare(out->settings, &out->look.state,
                                input.allow_delete, &out->arena);
    planned_alerts_try(&alerts, out->folder, &out->arena);
    plan_add_alerts(out->plan, &input, alerts);
    out->title = plan_title(&out->look.state, out->config_path, &out->arena);
    out->code = planned_code(out->plan, out->settings->strict);
    return ERR_NONE;
}

bool planned_read_config(struct cli *cli, struct settings_input *input,
                         struct planned *out)
{
    char *real;

    if (settings_open(input, "nothing was compared", &out->settings)) {
        return cli_take_code(cli, ARGS_FAILED);
    }
    if (input->config_path == NULL) {
        cli_fail(cli, "there is no config.lua in this folder: write one, or "
                      "name it with --config FILE");
        return false;
    }
    real = realpath(input->config_path, NULL);
    out->config_path =
        arena_str(&out->arena, str_of(real == NULL ? input->config_path : real))
            .ptr;
    free(real);
    return true;
}

static void planned_take_temporary(void *arg, const struct jsontree *row,
                                   struct str text)
{
    (void)text;
    *(bool *)arg |= jsontree_member(row, "is_temporary")->whole != 0;
}

/* For a temporary broker, reads the config again as that broker would. Else a
 * listener that it does not have could turn ACLs on. */
static bool planned_fit_config(struct cli *cli, struct settings_input *input,
                               struct planned *out)
{
    if (ask(out->folder, STR_LIT("{\"verb\":\"cluster.quorum\"}"),
            planned_take_temporary, &input->is_temporary, NULL) ||
        !input->is_temporary) {
        return true;
    }
    settings_free(out->settings);
    return planned_read_config(cli, input, out);
}

static bool planned_open_here(struct cli *cli, struct planned *out)
{
    const struct args *args = cli->args;
    struct settings_input input = {.config_path = args_value(args, "config")};
    const char *data = args_value(args, "data");

    if (!planned_read_config(cli, &input, out)) {
        return false;
    }
    out->folder =
        data == NULL && args_has(args, "server")
            ? folder_of_server(args_value(args, "server"), &cli->why)
            : mem_dupz(data != NULL ? data : out->settings->node.data_dir);
    return cli_check(cli, out->folder == NULL ? ERR_NOT_FOUND : ERR_NONE) &&
           planned_fit_config(cli, &input, out) &&
           cli_check(cli, planned_compare_passwords(out, &cli->why)) &&
           cli_check(cli, planned_compare(out, &cli->why));
}

static bool planned_has_colours(void)
{
    return isatty(STDOUT_FILENO) && getenv("NO_COLOR") == NULL;
}

bool planned_open(struct cli *cli, struct planned *out)
{
    const struct args *args = cli->args;
    const struct profile *profile;
    bool is_open;

    *out = (struct planned){
        .has_colours = planned_has_colours(),
        .input = {.allow_delete = args_has(args, "allow-delete"),
                  .force = args_has(args, "force"),
                  .allow_reveal = args_has(args, "allow-reveal")}};
    if (profile_choose(args, &profile) != ARGS_DONE) {
        /* Also after misuse, because 2 means that changes are pending. */
        return cli_take_code(cli, ARGS_FAILED);
    }
    if (profile != NULL) {
        out->folder = folder_of_profile(profile);
    }
    is_open = profile != NULL ? planned_remote_open(cli, out)
                              : planned_open_here(cli, out);
    if (!is_open) {
        planned_close(out);
    }
    return is_open;
}

struct settings *planned_empty_settings(void)
{
    struct settings *settings;
    char *report;

    must(settings_load(&(struct settings_input){.machine_bytes = UINT32_MAX},
                       &settings, &report) == ERR_NONE);
    mem_free(report);
    return settings;
}

static void planned_declare_deletion(struct settings *settings,
                                     const struct plan_item *item)
{
    static const struct topic_view any_view;
    static const struct pipeline any_pipeline;
    const char *name = item->name.ptr;

    /* A changed pipeline counts as deleted too: it no longer uses the deleted
     * topics, or the plan would have been refused. */
    if (item->kind != PLAN_DELETE && item->kind != PLAN_PIPELINE) {
        return;
    }
    switch (item->resource) {
    case RESOURCE_TOPIC:
        settings->topics[settings->topic_count++] =
            (struct settings_topic){.name = name, .absent = true};
        break;
    case RESOURCE_VIEW:
        settings->views[settings->view_count++] = (struct settings_view){
            .name = name, .absent = true, .view = &any_view};
        break;
    case RESOURCE_PIPELINE:
        settings->pipelines[settings->pipeline_count++] =
            (struct settings_pipeline){
                .name = name, .absent = true, .pipeline = &any_pipeline};
        break;
    case RESOURCE_GROUPS:
    case RESOURCE_DEFAULTS:
        break;
    }
}

/* Settings that declare only the deletions of a saved plan. */
static struct settings *planned_declare_deletions(const struct plan *saved)
{
    struct settings *settings = planned_empty_settings();

    settings->topics = arena_array(&settings->arena, saved->kinds[PLAN_DELETE],
                                   sizeof(settings->topics[0]));
    settings->views = arena_array(&settings->arena, saved->kinds[PLAN_DELETE],
                                  sizeof(settings->views[0]));
    settings->pipelines = arena_array(&settings->arena, saved->count,
                                      sizeof(settings->pipelines[0]));
    for (size_t i = 0; i < saved->count; i++) {
        planned_declare_deletion(settings, &saved->items[i]);
    }
    settings_sort(settings->views, settings->view_count,
                  sizeof(*settings->views));
    settings_sort(settings->pipelines, settings->pipeline_count,
                  sizeof(*settings->pipelines));
    return settings;
}

/* A topic may have got readers since the plan was saved. */
static enum err planned_check_deletions(const struct plan *now, struct why *why)
{
    for (size_t i = 0; i < now->count; i++) {
        if (now->items[i].kind == PLAN_DELETE && now->items[i].needs != NULL) {
            return why_set(why, ERR_INVALID,
                           "the saved plan is stale: it deletes %s \"%.*s\", "
                           "which may have been read since; run `tidemark plan "
                           "--out` again",
                           resource_noun(now->items[i].resource),
                           STR_ARG(now->items[i].name));
        }
    }
    return ERR_NONE;
}

bool planned_check_saved(struct cli *cli, const char *place,
                         const struct plan_file *file)
{
    struct planned now = {
        .config_path = "",
        .input = {.allow_delete = true, .force = file->is_forced}};
    struct why *why = &cli->why;
    enum err err;

    if (ask_is_remote(place)) {
        return planned_remote_check(cli, place, file);
    }
    now.folder = mem_dupz(place);
    now.settings = planned_declare_deletions(&file->plan);
    err = planned_compare(&now, why);
    err = err ? err : plan_file_check(file, &now.look.state, why);
    err = err ? err : planned_check_deletions(now.plan, why);
    err = err ? err : plan_look_at_saved(&now.look, &file->plan, why);
    planned_close(&now);
    return cli_check(cli, err);
}

enum err planned_save(const struct planned *planned, const char *path,
                      struct why *why)
{
    struct str unsavable = job_answer_text(&planned->answer, "unsavable");
    enum err err;
    char *text;

    if (ask_is_remote(planned->folder)) {
        return unsavable.len > 0
                   ? why_set(why, ERR_INVALID, "%s", unsavable.ptr)
                   : plan_file_write(
                         path, job_answer_text(&planned->answer, "steps"), why);
    }
    text = plan_file_text(planned->plan, &planned->input, planned->title);
    err = plan_file_allows(planned->plan, why);
    err = err ? err : plan_file_write(path, str_of(text), why);
    mem_free(text);
    return err;
}

void planned_close(struct planned *planned)
{
    if (planned->plan != NULL && planned->plan != &planned->steps.plan) {
        plan_free(planned->plan);
        plan_look_close(&planned->look);
    }
    plan_failures_fini(&planned->failures);
    plan_file_close(&planned->steps);
    job_answer_fini(&planned->answer);
    mem_free(planned->folder);
    settings_free(planned->settings);
    arena_reset(&planned->arena);
}

static void planned_print_lines(const struct plan *plan, bool is_json,
                                bool has_colours)
{
    struct arena arena = {0};

    if (is_json) {
        subjects_write_json(&plan->subjects, stdout);
    }
    for (size_t i = 0; is_json && i < plan->count; i++) {
        plan_json_write(&plan->items[i], stdout);
        fputc('\n', stdout);
    }
    if (is_json) {
        alert_plan_write_json(&plan->alerts, stdout);
        policy_json_write(&plan->policy, stdout);
    }
    for (const struct plan_setting *at = plan->settings; is_json && at != NULL;
         at = at->next) {
        plan_json_write_setting(at, stdout);
        fputc('\n', stdout);
    }
    if (!is_json) {
        plan_print(plan, has_colours, stdout);
        printf("%s\n", plan_summary(plan, &arena).ptr);
    }
    arena_reset(&arena);
}

void planned_print_items(const struct plan *plan, bool is_json)
{
    planned_print_lines(plan, is_json, planned_has_colours());
}

/* Names the plugins that do not run, and that no item of the plan shows. */
static void planned_warn_of_failures(const struct plan_failures *failures)
{
    enum { WARNINGS_MAX = 20 };
    int count = 0;

    for (const struct plan_failure *at = failures->first; at; at = at->next) {
        if (!at->is_planned && count++ < WARNINGS_MAX) {
            fprintf(stderr, "warning: %s%s: the %s ",
                    at->topic.len == 0 ? "groups" : "topic ", at->topic.ptr,
                    attachment_stage_name(at->stage));
            print_text(stderr, at->text);
            fputs("; see `tidemark doctor`\n", stderr);
        }
    }
    if (count > WARNINGS_MAX) {
        fprintf(stderr, "warning: %d more plugins do not run\n",
                count - WARNINGS_MAX);
    }
}

void planned_print(const struct planned *planned, bool is_json)
{
    if (ask_is_remote(planned->folder)) {
        job_answer_print(&planned->answer, planned->has_colours && !is_json);
        return;
    }
    if (!is_json) {
        printf("%s\n", planned->title);
    }
    planned_print_lines(planned->plan, is_json, planned->has_colours);
    if (!is_json && planned->look.state.awaits_apply) {
        puts("From the next apply on, serializers also check tombstones, and "
             "retention.ms waits for queues and pipelines.");
    }
    fflush(stdout);
    planned_warn_of_failures(&planned->failures);
    settings_warn(planned->settings, &planned->look.state, stderr);
}

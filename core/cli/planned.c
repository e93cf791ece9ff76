/* planned.c - see planned.h. */
#include "cli/planned.h"

#include "admin/ask.h"
#include "admin/ask_files.h"
#include "base/mem.h"
#include "base/must.h"
#include "cli/cli_private.h"
#include "cli/folder.h"
#include "cli/print.h"
#include "cli/sql_ask.h"
#include "plan/plan_json.h"
#include "plan/plan_print.h"
#include "plan/plan_strict.h"
#include "plan/plan_text.h"
#include "settings/settings_warnings.h"
#include "sql/remote_disk.h"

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

const struct plan_asker planned_asker = {planned_ask, planned_open_disk,
                                         ask_open_meta};

/* Whether the command is an apply that will ask on a terminal. */
static bool planned_will_ask(const struct args *args)
{
    return strcmp(args->command->name, "apply") == 0 && !args_has(args, "yes");
}

static enum err planned_compare(struct planned *out, struct why *why)
{
    struct plan_input input = {.settings = out->settings,
                               .state = &out->look.state,
                               .allow_delete = out->input.allow_delete,
                               .force = out->input.force,
                               .failures = &out->failures,
                               .confirms_loss = out->input.confirms_loss,
                               .look = plan_look_at,
                               .arg = &out->look};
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
    input.now_ms = out->look.now_ms;
    out->input = input;
    if (out->look.state.plugins != NULL) {
        /* Brokers that do not answer are left out. */
        (void)!ask(out->folder,
                   STR_LIT("{\"verb\":\"plugin.list\",\"broker\":\"all\"}"),
                   plan_failures_take, &out->failures, NULL);
    }
    out->plan = plan_new(&input);
    plan_look_at_settings(&out->look, out->plan);
    return ERR_NONE;
}

bool planned_open(const struct args *args, struct planned *out)
{
    struct settings_input input = {.config_path = args_value(args, "config")};
    const char *data = args_value(args, "data");
    struct why why = {{0}};
    enum err err;

    *out = (struct planned){
        .input = {.allow_delete = args_has(args, "allow-delete"),
                  .force = args_has(args, "force"),
                  .confirms_loss = planned_will_ask(args)}};
    if (settings_open(&input, "nothing was compared", &out->settings)) {
        return false;
    }
    if (input.config_path == NULL) {
        err = why_set(&why, ERR_NOT_FOUND,
                      "there is no config.lua in this folder: write one, or "
                      "name it with --config FILE");
    } else if (data == NULL && args_has(args, "server")) {
        out->folder = folder_of_server(args_value(args, "server"), &why);
        err = out->folder == NULL ? ERR_NOT_FOUND : planned_compare(out, &why);
    } else {
        out->folder =
            mem_dupz(data != NULL ? data : out->settings->node.data_dir);
        err = planned_compare(out, &why);
    }
    if (err != ERR_NONE) {
        mem_free(out->folder);
        settings_free(out->settings);
        cli_failed(&why);
    }
    return err == ERR_NONE;
}

/* Settings that declare only the deletions of a saved plan. */
static struct settings *planned_declare_deletions(const struct plan *saved)
{
    struct settings *settings;
    char *report;

    must(settings_load(&(struct settings_input){.machine_bytes = UINT32_MAX},
                       &settings, &report) == ERR_NONE);
    mem_free(report);
    settings->topics = arena_array(&settings->arena, saved->kinds[PLAN_DELETE],
                                   sizeof(settings->topics[0]));
    for (size_t i = 0; i < saved->count; i++) {
        if (saved->items[i].kind == PLAN_DELETE) {
            settings->topics[settings->topic_count++] = (struct settings_topic){
                .name = saved->items[i].topic.ptr, .absent = true};
        }
    }
    return settings;
}

/* A topic may have got readers since the plan was saved. */
static enum err planned_check_deletions(const struct plan *now, struct why *why)
{
    for (size_t i = 0; i < now->count; i++) {
        if (now->items[i].kind == PLAN_DELETE && now->items[i].needs != NULL) {
            return why_set(
                why, ERR_INVALID,
                "the saved plan is stale: it deletes topic \"%.*s\", "
                "which may have been read since; run `tidemark plan "
                "--out` again",
                STR_ARG(now->items[i].topic));
        }
    }
    return ERR_NONE;
}

bool planned_open_saved(const struct args *args, const struct plan_file *file,
                        struct planned *out)
{
    struct why why = {{0}};

    *out = (struct planned){
        .folder = folder_find(args),
        .input = {.allow_delete = true, .force = file->is_forced}};
    if (out->folder == NULL) {
        return false;
    }
    out->settings = planned_declare_deletions(&file->plan);
    if (planned_compare(out, &why) != ERR_NONE) {
        mem_free(out->folder);
        settings_free(out->settings);
    } else if (plan_file_check(file, &out->look.state, &why) ||
               planned_check_deletions(out->plan, &why) ||
               plan_look_at_saved(&out->look, &file->plan, stderr, &why)) {
        planned_close(out);
    } else {
        return true;
    }
    (void)cli_failed(&why);
    return false;
}

enum err planned_save(const struct planned *planned, const char *path,
                      struct why *why)
{
    struct arena arena = {0};
    enum err err = plan_file_write(path, planned->plan, &planned->input,
                                   planned_title(planned, &arena), why);

    arena_reset(&arena);
    return err;
}

void planned_close(struct planned *planned)
{
    plan_free(planned->plan);
    plan_failures_fini(&planned->failures);
    plan_look_close(&planned->look);
    mem_free(planned->folder);
    settings_free(planned->settings);
}

const char *planned_title(const struct planned *planned, struct arena *arena)
{
    const char *given = planned->settings->config_path;
    char *whole = realpath(given, NULL);
    const char *title =
        plan_title(&planned->look.state, whole == NULL ? given : whole, arena);

    free(whole);
    return title;
}

void planned_print_items(const struct plan *plan, bool is_json)
{
    struct arena arena = {0};

    for (size_t i = 0; is_json && i < plan->count; i++) {
        plan_json_write(&plan->items[i], stdout);
        fputc('\n', stdout);
    }
    for (const struct plan_setting *at = plan->settings; is_json && at != NULL;
         at = at->next) {
        plan_json_write_setting(at, stdout);
        fputc('\n', stdout);
    }
    if (!is_json) {
        plan_print(plan, isatty(STDOUT_FILENO) && getenv("NO_COLOR") == NULL,
                   stdout);
        printf("%s\n", plan_summary(plan, &arena).ptr);
    }
    arena_reset(&arena);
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
    struct arena arena = {0};

    if (!is_json) {
        printf("%s\n", planned_title(planned, &arena));
    }
    planned_print_items(planned->plan, is_json);
    fflush(stdout);
    planned_warn_of_failures(&planned->failures);
    settings_warn(planned->settings, &planned->look.state, stderr);
    arena_reset(&arena);
}

/* planned.c - see planned.h. */
#include "cli/planned.h"

#include "admin/ask.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/must.h"
#include "cli/cli_private.h"
#include "cli/folder.h"
#include "cli/print.h"
#include "plan/plan_json.h"
#include "plan/plan_print.h"
#include "plan/plan_strict.h"
#include "plan/plan_text.h"
#include "settings/settings_warnings.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

/* A row of live.partitions. */
static void planned_partition(void *arg, const struct jsontree *row,
                              struct str text)
{
    struct str role = jsontree_member(row, "role")->text;

    (void)text;
    plan_look_take(arg,
                   &(struct plan_partition){
                       .topic = jsontree_member(row, "topic")->text,
                       .index = jsontree_number(row, "partition"),
                       .start = jsontree_number(row, "log_start"),
                       .end = jsontree_number(row, "high_watermark"),
                       .bytes = jsontree_number(row, "bytes"),
                       .last_read_ms = jsontree_number(row, "last_read_at"),
                       .is_follower = !str_is_null(role) &&
                                      !str_eq(role, STR_LIT("leader"))});
}

/* ask of struct plan_look. A broker that does not answer leaves a plan without
 * sizes and times. */
static void planned_ask(struct plan_look *look, const struct str *topics,
                        size_t count)
{
    char *request = NULL;
    size_t bytes = 0;
    FILE *out = open_memstream(&request, &bytes);

    must(out != NULL);
    fputs("{\"verb\":\"live.partitions\",\"topic\":[", out);
    for (size_t i = 0; i < count; i++) {
        fputs(i == 0 ? "" : ",", out);
        jsonwrite_text(out, topics[i]);
    }
    fputs("]}", out);
    must(fclose(out) == 0);
    (void)!ask(look->folder, str_sub(request, bytes), planned_partition, look,
               NULL);
    free(request);
}

static int64_t planned_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static enum err planned_compare(struct planned *out, struct why *why)
{
    struct plan_input input = {.settings = out->settings,
                               .state = &out->look.state,
                               .allow_delete = out->input.allow_delete,
                               .force = out->input.force,
                               .failures = &out->failures,
                               .now_ms = planned_now_ms(),
                               .look = plan_look_at,
                               .arg = &out->look};
    enum err err = ask_sync(out->folder, why);

    if (err == ERR_NONE) {
        err = plan_look_open(&out->look, out->folder, out->settings, why);
        out->look.ask = planned_ask;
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
    out->input = input;
    if (out->look.state.plugins != NULL) {
        /* Brokers that do not answer are left out. */
        (void)!ask(out->folder,
                   STR_LIT("{\"verb\":\"plugin.list\",\"broker\":\"all\"}"),
                   plan_failures_take, &out->failures, NULL);
    }
    out->plan = plan_new(&input);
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
                  .force = args_has(args, "force")}};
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
               planned_check_deletions(out->plan, &why)) {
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
    if (!is_json) {
        plan_print(plan, isatty(STDOUT_FILENO) && getenv("NO_COLOR") == NULL,
                   stdout);
        printf("%s\n", plan_summary(plan, &arena).ptr);
    }
    arena_reset(&arena);
}

void planned_print(const struct planned *planned, bool is_json)
{
    struct arena arena = {0};

    if (!is_json) {
        printf("%s\n", planned_title(planned, &arena));
    }
    planned_print_items(planned->plan, is_json);
    fflush(stdout);
    fputs(plan_failures_unplanned(&planned->failures, &arena).ptr, stderr);
    settings_warn(planned->settings, &planned->look.state, stderr);
    arena_reset(&arena);
}

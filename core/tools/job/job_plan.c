/* job_plan.c - the verb plan: see tools/plan/planned_remote.h. */
#include "tools/job/job_private.h"

#include "base/mem.h"
#include "tools/cli/cli.h"
#include "tools/plan/planned.h"
#include "config/plan/policy_json.h"
#include "config/settings/settings_sent.h"

static bool plan_flag(const struct job *job, const char *name)
{
    return jsontree_member(job->request, name)->whole != 0;
}

/* The secrets that the broker's config gives to plugins. Sets their variables,
 * because a job inherits none. */
static const struct settings_secret *plan_take_secrets(struct job *job)
{
    const struct settings_secret *list = NULL;

    for (const struct jsontree *at =
             jsontree_member(job->input, "secrets")->first;
         at != NULL; at = at->next) {
        struct settings_secret *secret =
            ARENA_NEW(&job->arena, struct settings_secret);
        struct str value = jsontree_bytes(at, "value", &job->arena);

        *secret = (struct settings_secret){
            .written = jsontree_bytes(at, "written", &job->arena),
            .where = jsontree_bytes(at, "where", &job->arena),
            .next = list};
        if (!str_is_null(value)) {
            (void)setenv(secret->where.ptr + strlen("env:"), value.ptr, 1);
        }
        list = secret;
    }
    return list;
}

static void plan_send_steps(struct job *job, const struct planned *planned)
{
    char *text = plan_file_text(planned->plan, &planned->input, planned->title);
    struct why why = {""};

    job_send_text(job, "steps", str_of(text));
    mem_free(text);
    if (plan_file_allows(planned->plan, &why) != ERR_NONE) {
        job_send_text(job, "unsavable", str_of(why.text));
    }
}

/* Takes over the settings. */
static int plan_compare(struct job *job, struct settings *settings)
{
    struct str path = jsontree_bytes(job->request, "path", &job->arena);
    struct planned planned = {
        .folder = mem_dupz(job->folder),
        .has_colours = plan_flag(job, "colours"),
        .settings = settings,
        .config_path = path.len == 0 ? settings->config_path : path.ptr,
        .input = {.allow_delete = plan_flag(job, "allow_delete"),
                  .force = plan_flag(job, "force"),
                  .allow_reveal = plan_flag(job, "allow_reveal")}};
    struct why why = {""};
    size_t errors;

    settings->security.wanted->is_incomplete = plan_flag(job, "is_incomplete");
    policy_json_read_passwords(jsontree_member(job->request, "passwords"),
                               settings->security.wanted);
    if (planned_compare(&planned, &why) != ERR_NONE) {
        planned_close(&planned);
        return cli_failed(&why);
    }
    errors = planned.plan->kinds[PLAN_ERROR];
    planned_print(&planned, plan_flag(job, "json"));
    job_send_text(job, "title", str_of(planned.title));
    job_send_text(job, "errors", arena_printf(&job->arena, "%zu", errors));
    if (errors == 0 && plan_flag(job, "steps")) {
        plan_send_steps(job, &planned);
    }
    planned_close(&planned);
    return planned.code;
}

static int plan_of_config(struct job *job, struct str config,
                          const struct settings_secret *secrets)
{
    struct settings_received received = {0};
    struct settings *settings;
    int code = ARGS_FAILED;
    char *report;

    disk_use_full_paths(&received.full_paths);
    if (settings_receive(config, secrets, &received, &settings, &report)) {
        settings_tell(report, "nothing was compared");
    } else {
        code = plan_compare(job, settings);
    }
    mem_free(report);
    disk_use_full_paths(NULL);
    settings_received_fini(&received);
    return code;
}

static int plan_of_saved(const struct job *job, struct str saved)
{
    struct cli cli = {0};
    struct plan_file file;

    if (cli_check(&cli, plan_file_parse("the file", saved, &file, &cli.why))) {
        planned_check_saved(&cli, job->folder, &file);
    }
    plan_file_close(&file);
    return cli_end(&cli);
}

int job_plan(struct job *job)
{
    struct str saved = jsontree_bytes(job->request, "saved", &job->arena);
    struct str config = jsontree_bytes(job->request, "config", &job->arena);

    return str_is_null(saved)
               ? plan_of_config(job, config, plan_take_secrets(job))
               : plan_of_saved(job, saved);
}

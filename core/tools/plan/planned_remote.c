/* planned_remote.c - see planned_remote.h. */
#include "tools/plan/planned_remote.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "config/plan/policy_json.h"
#include "plugin/lua/secret_reference.h"
#include "config/settings/settings_sent.h"

/* Evaluates and checks the config. False: the command has failed. */
static bool remote_write_config(struct cli *cli, struct planned *out,
                                struct json *request)
{
    struct settings_sender sender = {0};
    struct settings_input input = {
        .config_path = args_value(cli->args, "config"), .sender = &sender};
    bool is_read;

    secret_use_placeholders();
    is_read = planned_read_config(cli, &input, out) &&
              cli_check(cli, planned_compare_passwords(out, &cli->why));
    if (is_read) {
        const struct auth_wanted *wanted = out->settings->security.wanted;

        JSON_ADD(request, JSON_BOOL("is_incomplete", wanted->is_incomplete));
        policy_json_write_passwords(wanted, request);
        JSON_ADD(request,
                 JSON_BASE64("config_base64",
                             settings_sender_finish(&sender, out->settings)),
                 JSON_BYTES("path", str_of(out->config_path)));
    }
    settings_sender_fini(&sender);
    return is_read;
}

/* Takes the plan from the job's answer. */
static enum err remote_take_plan(struct planned *out, struct why *why)
{
    const struct job_answer *answer = &out->answer;
    struct str steps = job_answer_text(answer, "steps");
    int64_t errors = 0;
    enum err err = steps.len == 0 ? ERR_NONE
                                  : plan_file_parse("the broker's plan", steps,
                                                    &out->steps, why);

    (void)!str_to_i64(job_answer_text(answer, "errors"), &errors);
    out->steps.plan.kinds[PLAN_ERROR] = (size_t)MAX(errors, 0);
    out->plan = &out->steps.plan;
    out->title = job_answer_text(answer, "title").ptr;
    out->code = answer->code;
    return err;
}

static bool remote_ask_plan(struct cli *cli, struct planned *out,
                            struct str request)
{
    if (cli_check(cli,
                  job_ask(out->folder, request, &out->answer, &cli->why)) &&
        cli_check(cli, remote_take_plan(out, &cli->why)) &&
        out->title[0] == '\0') {
        job_answer_print(&out->answer, false);
        cli_take_code(cli, ARGS_FAILED);
    }
    return cli_is_ok(cli);
}

bool planned_remote_open(struct cli *cli, struct planned *out)
{
    const struct args *args = cli->args;
    struct memtext text;
    struct json request = JSON_BEGIN(
        memtext_open(&text), JSON_WORD("verb", "plan"),
        JSON_BOOL("allow_delete", out->input.allow_delete),
        JSON_BOOL("force", out->input.force),
        JSON_BOOL("allow_reveal", out->input.allow_reveal),
        JSON_BOOL("json", args_has(args, "json")),
        JSON_BOOL("colours", out->has_colours),
        JSON_BOOL("steps", strcmp(args->command->name, "apply") == 0 ||
                               args_has(args, "out")));
    bool is_open = remote_write_config(cli, out, &request);

    jsonwrite_end(&request);
    is_open = is_open && remote_ask_plan(cli, out, memtext_get(&text));
    memtext_free(&text);
    return is_open;
}

bool planned_remote_check(struct cli *cli, const char *place,
                          const struct plan_file *file)
{
    char *excerpt = plan_file_excerpt(file);
    struct job_answer answer;
    struct memtext request;

    JSON_WRITE(memtext_open(&request), JSON_WORD("verb", "plan"),
               JSON_BYTES("saved", str_of(excerpt)));
    mem_free(excerpt);
    if (cli_check(cli,
                  job_ask(place, memtext_get(&request), &answer, &cli->why))) {
        job_answer_print(&answer, false);
        cli_take_code(cli, answer.code == ARGS_DONE ? ARGS_DONE : ARGS_FAILED);
    }
    memtext_free(&request);
    job_answer_fini(&answer);
    return cli_is_ok(cli);
}

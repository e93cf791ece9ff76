/* planned_remote.c - see planned_remote.h. */
#include "cli/planned_remote.h"

#include "base/base64.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "cli/cli_private.h"
#include "policy/policy_json.h"
#include "script/secret_reference.h"
#include "settings/settings_sent.h"

static void remote_write_flag(FILE *request, const char *name, bool value)
{
    fprintf(request, ",\"%s\":%s", name, value ? "true" : "false");
}

/* Evaluates and checks the config. False: stderr says what is wrong. */
static bool remote_write_config(const struct args *args, struct planned *out,
                                FILE *request)
{
    struct settings_sender sender = {0};
    struct settings_input input = {.config_path = args_value(args, "config"),
                                   .sender = &sender};
    struct why why = {""};
    bool is_read;

    secret_use_placeholders();
    is_read = planned_read_config(&input, out);
    if (is_read && planned_compare_passwords(out, &why) != ERR_NONE) {
        (void)cli_failed(&why);
        is_read = false;
    }
    if (is_read) {
        remote_write_flag(request, "is_incomplete",
                          out->settings->security.wanted->is_incomplete);
        fputs(",\"passwords\":", request);
        policy_json_write_passwords(out->settings->security.wanted, request);
        fputs(",\"config_base64\":\"", request);
        base64_write(request, settings_sender_finish(&sender, out->settings));
        fputs("\",", request);
        jsonwrite_bytes(request, "path", str_of(out->config_path));
    }
    settings_sender_fini(&sender);
    return is_read;
}

/* Takes the plan from the job's answer. */
static enum err remote_take_plan(struct planned *out, struct why *why)
{
    const struct job_answer *answer = &out->answer;
    struct str steps = job_answer_text(answer, "steps");
    struct str loss = job_answer_text(answer, "loss");
    int64_t errors = 0;
    enum err err = steps.len == 0 ? ERR_NONE
                                  : plan_file_parse("the broker's plan", steps,
                                                    &out->steps, why);

    (void)!str_to_i64(job_answer_text(answer, "errors"), &errors);
    out->steps.plan.kinds[PLAN_ERROR] = (size_t)MAX(errors, 0);
    out->plan = &out->steps.plan;
    out->title = job_answer_text(answer, "title").ptr;
    out->loss_question = loss.len == 0 ? NULL : loss.ptr;
    out->code = answer->code;
    return err;
}

static bool remote_ask_plan(struct planned *out, struct str request)
{
    struct why why = {""};

    if (job_ask(out->folder, request, &out->answer, &why) ||
        remote_take_plan(out, &why)) {
        (void)cli_failed(&why);
        return false;
    }
    if (out->title[0] == '\0') {
        job_answer_print(&out->answer, false);
    }
    return out->title[0] != '\0';
}

bool planned_remote_open(const struct args *args, struct planned *out)
{
    struct memtext text;
    FILE *request = memtext_open(&text);
    bool is_open;

    fputs("{\"verb\":\"plan\"", request);
    remote_write_flag(request, "allow_delete", out->input.allow_delete);
    remote_write_flag(request, "force", out->input.force);
    remote_write_flag(request, "confirms_loss", out->input.confirms_loss);
    remote_write_flag(request, "json", args_has(args, "json"));
    remote_write_flag(request, "colours", out->has_colours);
    remote_write_flag(request, "steps",
                      strcmp(args->command->name, "apply") == 0 ||
                          args_has(args, "out"));
    is_open = remote_write_config(args, out, request);
    fputc('}', request);
    is_open = is_open && remote_ask_plan(out, memtext_get(&text));
    memtext_free(&text);
    return is_open;
}

bool planned_remote_check(const char *place, const struct plan_file *file)
{
    char *excerpt = plan_file_excerpt(file);
    struct job_answer answer;
    struct memtext request;
    struct why why = {""};

    fputs("{\"verb\":\"plan\",", memtext_open(&request));
    jsonwrite_bytes(request.out, "saved", str_of(excerpt));
    mem_free(excerpt);
    fputc('}', request.out);
    if (job_ask(place, memtext_get(&request), &answer, &why) == ERR_NONE) {
        job_answer_print(&answer, false);
    } else {
        answer.code = cli_failed(&why);
    }
    memtext_free(&request);
    job_answer_fini(&answer);
    return answer.code == ARGS_DONE;
}

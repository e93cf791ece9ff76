/* job.c - the start of a job, its limits, and its output. */
#include "tools/job/job.h"

#include "base/jsonwrite.h"
#include "tools/client/ask.h"
#include "server/admin/jobs.h"
#include "tools/sql/sql_bounds.h"
#include "tools/cluster/doctor.h"
#include "tools/client/client.h"
#include "tools/job/job_private.h"
#include "io/loop/child.h"
#include "tools/plan/consequences.h"

#include <sys/resource.h>

enum {
    JOB_SEND_BYTES = 32 << 10,    /* rows wait for so many bytes, or for 1 ms */
    JOB_ROW_BYTES_MAX = 15 << 20, /* ask() takes 16 MiB */
};

bool job_is_meant(int argc, char **argv)
{
    return argc == 2 && strcmp(argv[1], JOB_ARGUMENT) == 0 && child_is_self();
}

/* --- output --- */

void job_send(struct job *job)
{
    child_write(memtext_get(&job->rows));
    job->row_begin = 0;
    job->sent_ms = client_now_ms();
    must(fseeko(job->rows.out, 0, SEEK_SET) == 0);
}

bool job_end_row(struct job *job)
{
    FILE *out = job->rows.out;

    if (ftello(out) - job->row_begin > JOB_ROW_BYTES_MAX) {
        must(fseeko(out, job->row_begin, SEEK_SET) == 0);
        return false;
    }
    fputc('\n', out);
    job->row_begin = ftello(out);
    if (job->row_begin >= JOB_SEND_BYTES || client_now_ms() > job->sent_ms) {
        job_send(job);
    }
    return true;
}

void job_send_text(struct job *job, const char *name, struct str text)
{
    for (size_t at = 0; at < text.len; at += JOB_SEND_BYTES) {
        struct str part =
            str_sub(text.ptr + at, MIN(text.len - at, (size_t)JOB_SEND_BYTES));

        JSON_WRITE(job->rows.out, JSON_WORD("text", name),
                   JSON_BASE64("base64", part));
        (void)job_end_row(job);
    }
}

static void job_run_printing(struct job *job, int (*run)(struct job *job))
{
    FILE *real_out = stdout;
    FILE *real_error = stderr;
    struct memtext out;
    struct memtext error;
    int code;

    stdout = memtext_open(&out);
    stderr = memtext_open(&error);
    code = run(job);
    stdout = real_out;
    stderr = real_error;
    job_send_text(job, "stdout", memtext_get(&out));
    job_send_text(job, "stderr", memtext_get(&error));
    JSON_WRITE(job->rows.out, JSON_NUMBER("exit", code));
    (void)job_end_row(job);
    memtext_free(&out);
    memtext_free(&error);
}

/* --- input --- */

static void job_read_principal(struct job *job)
{
    const struct jsontree *list = jsontree_member(job->input, "roles");
    struct str *roles =
        arena_array(&job->arena, members_count(list), sizeof(*roles));

    job->principal = (struct principal){
        .name = jsontree_bytes(job->input, "principal", &job->arena),
        .roles = roles,
        .address =
            principal_parse_address(jsontree_member(job->input, "peer")->text),
        .has_logged_in = true,
        .is_admin_socket =
            jsontree_member(job->input, "is_admin_socket")->whole != 0};
    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        roles[job->principal.roles_count++] = at->text;
    }
}

static void job_read_input(struct job *job)
{
    const struct jsontree *input = child_enter("tidemark-job", &job->arena);

    job->input = input;
    job->request = jsontree_member(input, "request");
    job->folder =
        (char *)(uintptr_t)jsontree_bytes(input, "data_folder", &job->arena)
            .ptr;
    job_read_principal(job);
}

/* --- limits --- */

static void job_limit(const struct job *job)
{
    const rlim_t seconds = JOB_TIMEOUT_MS / 1000;

    /* The broker's clock stands still while it waits for the caller, but the
     * job may go on computing. */
    if (jsontree_member(job->input, "is_long")->whole == 0) {
        (void)setrlimit(RLIMIT_CPU, &(struct rlimit){seconds, seconds + 1});
    }
    sql_bounds_limit_memory(JOB_MEMORY_BYTES);
}

/* --- the verbs --- */

static int job_doctor(struct job *job)
{
    return doctor_in_job(job->folder, job->request);
}

static int job_consequences(struct job *job)
{
    return consequences_in_job(job->folder, job->request);
}

/* The verbs of job_run_rows() that do more than run their command. */
static const struct {
    const char *verb;
    int (*run)(struct job *job);
} job_functions[] = {
    {"doctor", job_doctor},
    {"produce", job_produce},
    {"records", job_records},
    {"plugin.try", job_plugin_try},
    {"dlq.show", job_dlq_show},
    {"dlq.replay", job_dlq_replay},
    {"consequences", job_consequences},
};

/* Returns the exit code of the process. */
static int job_run(struct job *job, struct str verb)
{
    int (*run)(struct job * job) = job_command;

    if (str_eq(verb, STR_LIT("sql"))) {
        job_sql(job);
        return EXIT_SUCCESS;
    }
    if (str_eq(verb, STR_LIT("plan")) || str_eq(verb, STR_LIT("export"))) {
        job_run_printing(job,
                         str_eq(verb, STR_LIT("plan")) ? job_plan : job_export);
        return EXIT_SUCCESS;
    }
    for (size_t i = 0; i < ARRAY_COUNT(job_functions); i++) {
        if (str_eq(verb, str_of(job_functions[i].verb))) {
            run = job_functions[i].run;
        }
    }
    return job_run_rows(job, run) ? EXIT_SUCCESS : JOB_EXIT_ANSWERED;
}

int job_main(const struct args_group *groups, size_t count)
{
    struct job job = {.groups = groups, .groups_count = count};
    int code;

    job_read_input(&job);
    job_limit(&job);
    ask_as_job();
    if (jsontree_member(job.input, "is_console")->whole != 0) {
        args_refuse_doubts();
    }
    (void)memtext_open(&job.rows);
    code = job_run(&job, jsontree_member(job.request, "verb")->text);
    job_send(&job);
    memtext_free(&job.rows);
    arena_reset(&job.arena);
    return code;
}

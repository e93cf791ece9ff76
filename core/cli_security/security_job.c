/* security_job.c - see security_job.h. */
#include "cli_security/security_job.h"

#include "admin/ask.h"
#include "auth/auth_json.h"
#include "auth/wanted_core.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "base/text.h"
#include "cli/cli_private.h"
#include "cli/folder.h"
#include "cli/print.h"

#include <inttypes.h>
#include <stdarg.h>

enum { JOB_SENT_CHANGES_MAX = 2000 }; /* the broker limits a request's size */

struct job_answer {
    struct security_job *job;
    struct security_row *first;
    struct security_row **last;
};

void security_job_fail(struct security_job *job, const char *format, ...)
{
    struct why why;
    va_list list;

    va_start(list, format);
    vsnprintf(why.text, sizeof(why.text), format, list);
    va_end(list);
    job->code = job->code != ARGS_DONE ? job->code : cli_failed(&why);
}

void security_job_misused(struct security_job *job, const char *format, ...)
{
    struct why why;
    va_list list;

    va_start(list, format);
    vsnprintf(why.text, sizeof(why.text), format, list);
    va_end(list);
    if (job->code == ARGS_DONE) {
        job->code = args_misused(job->args->command, "%s", why.text);
    }
}

/* ask()'s row */
static void job_take_row(void *arg, const struct jsontree *row, struct str text)
{
    struct job_answer *answer = arg;
    struct arena *arena = answer->job->args->arena;
    struct security_row *copy;
    struct jsontree *tree;

    if (jsontree_member(row, "stale")->kind == JSONTREE_BOOL) {
        answer->job->mode = auth_mode_of(jsontree_member(row, "mode")->text);
        if (jsontree_member(row, "stale")->whole != 0 &&
            !answer->job->is_optional) {
            print_warning("this broker reaches no majority of the cluster, so "
                          "it may not know the latest changes");
        }
        return;
    }
    if (answer->job->take != NULL) {
        answer->job->take(answer->job, row);
        return;
    }
    copy = ARENA_NEW(arena, struct security_row);
    copy->text = arena_str(arena, text);
    must(jsontree_parse(copy->text, arena, &tree, NULL) == ERR_NONE);
    copy->tree = tree;
    *answer->last = copy;
    answer->last = &copy->next;
}

/* JSON would replace other bytes, and so name another user or topic. */
static void job_check_utf8(struct security_job *job)
{
    const struct args *args = job->args;

    for (size_t i = 0; i < args->operand_count; i++) {
        if (!text_is_utf8(str_of(args->operands[i]))) {
            security_job_misused(job, "\"%s\" is not UTF-8", args->operands[i]);
        }
    }
    for (size_t i = 0; i < args->given_count; i++) {
        const struct args_given *given = &args->given[i];

        if (given->value != NULL && !text_is_utf8(str_of(given->value)) &&
            strcmp(given->option->value, "FILE") != 0 &&
            strcmp(given->option->value, "FOLDER") != 0) {
            security_job_misused(job, "--%s is not UTF-8", given->option->name);
        }
    }
}

const struct security_row *security_job_ask(struct security_job *job,
                                            struct str request)
{
    struct job_answer answer = {.job = job, .last = &answer.first};
    struct why why = {{0}};

    job_check_utf8(job);
    if (job->code == ARGS_DONE && job->place == NULL) {
        job->code = profile_choose_unless_config(job->args, &job->profile);
    }
    if (job->code == ARGS_DONE && job->place == NULL) {
        job->place = folder_find(job->args);
        job->code = job->place == NULL ? ARGS_FAILED : ARGS_DONE;
    }
    if (job->code == ARGS_DONE &&
        ask(job->place, request, job_take_row, &answer, &why) &&
        !job->is_optional) {
        job->code = cli_failed(&why);
    }
    return job->code == ARGS_DONE ? answer.first : NULL;
}

const struct security_row *security_job_list(struct security_job *job,
                                             const char *verb,
                                             const char *member,
                                             struct str value)
{
    const struct security_row *rows;
    struct memtext request;
    FILE *out = memtext_open(&request);

    fprintf(out, "{\"verb\":\"%s\"", verb);
    if (!str_is_null(value)) {
        fprintf(out, ",\"%s\":", member);
        jsonwrite_text(out, value);
    }
    fputc('}', out);
    rows = security_job_ask(job, memtext_get(&request));
    memtext_free(&request);
    return rows;
}

const char *security_user_name(const char *text)
{
    return text != NULL && strncmp(text, "User:", 5) == 0 ? text + 5 : text;
}

struct str security_job_principal(struct security_job *job, const char *text)
{
    struct str principal =
        strchr(text, ':') != NULL
            ? str_of(text)
            : arena_printf(job->args->arena, "User:%s", text);
    struct why why = {{0}};

    if (acl_check_principal(principal, &why)) {
        security_job_misused(job, "%s", why.text);
    }
    return principal;
}

void security_job_name_acl(struct security_job *job, struct acl *acl,
                           const char *text)
{
    const char *star = strchr(text, '*');

    if (star != NULL && star[1] != '\0') {
        security_job_misused(job, "\"%s\": a * only works at the end of a name",
                             text);
    } else if (acl->resource == ACL_TOPIC && strchr(text, ',') != NULL) {
        security_job_misused(job, "\"%s\": repeat the option for each topic",
                             text);
    }
    acl_set_name(acl, str_of(text));
}

void security_job_add(struct security_job *job,
                      const struct auth_change *change)
{
    struct why why = {{0}};

    if (auth_change_check(change, &why) ||
        (change->kind == AUTH_ADD_ACL &&
         wanted_check_acl(&change->acl, &why))) {
        security_job_misused(job, "%s", why.text);
        return;
    }
    if (job->changes_count == job->changes_capacity) {
        job->changes_capacity = MAX(job->changes_capacity * 2, (size_t)16);
        job->changes =
            mem_realloc(job->changes, job->changes_capacity * sizeof(*change));
    }
    job->changes[job->changes_count++] = *change;
}

static int64_t job_send_part(struct security_job *job, size_t first)
{
    size_t end = MIN(first + JOB_SENT_CHANGES_MAX, job->changes_count);
    const struct security_row *row;
    struct memtext request;
    FILE *out = memtext_open(&request);

    fprintf(out, "{\"verb\":\"security.change\",\"keep_old_ms\":%" PRId64,
            job->keep_old_ms);
    ask_write_author(out);
    fputs(",\"changes\":[", out);
    for (size_t i = first; i < end; i++) {
        fputs(i == first ? "" : ",", out);
        auth_json_write_change(out, &job->changes[i]);
    }
    fputs("]}", out);
    row = security_job_ask(job, memtext_get(&request));
    memtext_free(&request);
    return row == NULL ? 0 : jsontree_number(row->tree, "changed");
}

int64_t security_job_send(struct security_job *job)
{
    int64_t changed = 0;
    size_t first = 0;

    do {
        changed += job_send_part(job, first);
        first += JOB_SENT_CHANGES_MAX;
    } while (first < job->changes_count);
    return changed;
}

void security_job_confirm(struct security_job *job, const char *question)
{
    if (job->code == ARGS_DONE && !args_has(job->args, "yes") &&
        cli_can_ask() && !cli_confirm(question)) {
        security_job_fail(job, "nothing was changed");
    }
}

bool security_job_prints_text(const struct security_job *job)
{
    return job->code == ARGS_DONE && !args_has(job->args, "json");
}

bool security_job_prints_json(const struct security_job *job)
{
    return job->code == ARGS_DONE && args_has(job->args, "json");
}

void security_job_show_row(const struct security_job *job,
                           struct print_table *table,
                           const struct security_row *row,
                           const struct str *cells)
{
    if (security_job_prints_json(job)) {
        printf("%s\n", row->text.ptr);
    } else {
        print_table_add(table, cells);
    }
}

void security_job_show_table(const struct security_job *job,
                             const struct print_table *table, const char *empty)
{
    if (security_job_prints_text(job) && table->first == NULL) {
        puts(empty);
    } else if (security_job_prints_text(job)) {
        print_table_out(table, stdout);
    }
    fflush(stdout); /* before any warning */
}

int security_job_end(struct security_job *job)
{
    mem_free(job->place);
    mem_free(job->changes);
    return job->code;
}

struct str security_row_place(const struct jsontree *row, struct arena *arena)
{
    struct str file = jsontree_member(row, "file")->text;
    int64_t line = jsontree_number(row, "line");

    return str_is_null(file) || line <= 0
               ? file
               : arena_printf(arena, "%.*s:%" PRId64, STR_ARG(file), line);
}

struct str security_row_source(const struct jsontree *row, struct arena *arena)
{
    struct str place = security_row_place(row, arena);
    struct str by = jsontree_member(row, "by")->text;

    return place.len > 0 ? place : by.len > 0 ? by : STR_LIT("-");
}

void security_row_warn_declared(const struct jsontree *row, const char *what,
                                struct arena *arena)
{
    struct str place = security_row_place(row, arena);

    if (!str_is_null(place)) {
        print_warning(arena_printf(arena,
                                   "%.*s declares %s: change it there too, or "
                                   "`tidemark apply` restores it",
                                   STR_ARG(place), what)
                          .ptr);
    }
}

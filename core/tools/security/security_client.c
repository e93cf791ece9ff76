/* security_client.c - see security_client.h. */
#include "tools/security/security_client.h"

#include "tools/client/ask.h"
#include "metadata/model/auth_json.h"
#include "metadata/model/wanted_core.h"
#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "base/text.h"
#include "tools/cli/print.h"

#include <inttypes.h>

enum { JOB_SENT_CHANGES_MAX = 2000 }; /* the broker limits a request's size */

struct job_answer {
    struct security_client *job;
    struct security_row *first;
    struct security_row **last;
};

/* ask()'s row */
static void job_take_row(void *arg, const struct jsontree *row, struct str text)
{
    struct job_answer *answer = arg;
    struct arena *arena = answer->job->cli.args->arena;
    struct security_row *copy;
    struct jsontree *tree;

    if (jsontree_member(row, "stale")->kind == JSONTREE_BOOL) {
        answer->job->mode = auth_mode_of(jsontree_member(row, "mode")->text);
        if (jsontree_member(row, "stale")->whole != 0 &&
            !answer->job->is_optional) {
            print_warning("this broker reaches no majority of the cluster, or "
                          "a disk is too slow, so it may not know the latest "
                          "changes");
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
static void job_check_utf8(struct security_client *job)
{
    const struct args *args = job->cli.args;

    for (size_t i = 0; i < args->operand_count; i++) {
        if (!text_is_utf8(str_of(args->operands[i]))) {
            cli_misuse(&job->cli, "\"%s\" is not UTF-8", args->operands[i]);
        }
    }
    for (size_t i = 0; i < args->given_count; i++) {
        const struct args_given *given = &args->given[i];

        if (given->value != NULL && !text_is_utf8(str_of(given->value)) &&
            strcmp(given->option->value, "FILE") != 0 &&
            strcmp(given->option->value, "FOLDER") != 0) {
            cli_misuse(&job->cli, "--%s is not UTF-8", given->option->name);
        }
    }
}

const struct security_row *security_client_ask(struct security_client *job,
                                               struct str request)
{
    struct job_answer answer = {.job = job, .last = &answer.first};
    struct cli *cli = &job->cli;

    job_check_utf8(job);
    if (cli_is_ok(cli) && cli->place == NULL) {
        cli_take_code(cli,
                      profile_choose_unless_config(cli->args, &job->profile));
    }
    if (cli_find_place(cli)) {
        enum err err =
            ask(cli->place, request, job_take_row, &answer, &cli->why);

        cli_check(cli, job->is_optional ? ERR_NONE : err);
    }
    return cli_is_ok(cli) ? answer.first : NULL;
}

const struct security_row *security_client_list(struct security_client *job,
                                                const char *verb,
                                                const char *member,
                                                struct str value)
{
    return security_client_ask(
        job, JSON_PRINT(job->cli.args->arena, JSON_WORD("verb", verb),
                        JSON_OPTIONAL(JSON_TEXT(member, value))));
}

const char *security_user_name(const char *text)
{
    return text != NULL && strncmp(text, "User:", 5) == 0 ? text + 5 : text;
}

struct str security_client_principal(struct security_client *job,
                                     const char *text)
{
    struct str principal =
        strchr(text, ':') != NULL
            ? str_of(text)
            : arena_printf(job->cli.args->arena, "User:%s", text);
    struct why why = {{0}};

    if (acl_check_principal(principal, &why)) {
        cli_misuse(&job->cli, "%s", why.text);
    }
    return principal;
}

void security_client_name_acl(struct security_client *job, struct acl *acl,
                              const char *text)
{
    const char *star = strchr(text, '*');

    if (star != NULL && star[1] != '\0') {
        cli_misuse(&job->cli, "\"%s\": a * only works at the end of a name",
                   text);
    } else if (acl->resource == ACL_TOPIC && strchr(text, ',') != NULL) {
        cli_misuse(&job->cli, "\"%s\": repeat the option for each topic", text);
    }
    acl_set_name(acl, str_of(text));
}

void security_client_add(struct security_client *job,
                         const struct auth_change *change)
{
    struct why why = {{0}};

    if (auth_change_check(change, &why) ||
        (change->kind == AUTH_ADD_ACL &&
         wanted_check_acl(&change->acl, &why))) {
        cli_misuse(&job->cli, "%s", why.text);
        return;
    }
    *ARRAY_PUSH(job->cli.args->arena, job->changes, job->changes_count,
                job->changes_capacity) = *change;
}

static void job_print_dry_run(struct security_client *job)
{
    for (size_t i = 0; i < job->changes_count; i++) {
        struct str text =
            auth_change_text(&job->changes[i], job->cli.args->arena);

        if (security_client_prints_json(job)) {
            JSON_ROW(stdout, JSON_TEXT("would", text));
        } else {
            printf("would %.*s\n", STR_ARG(text));
        }
    }
    security_client_warn(job);
}

bool security_client_judge(struct security_client *job)
{
    struct memtext text;
    struct json changes;

    if (!cli_is_ok(&job->cli)) {
        return false;
    }
    changes = jsonwrite_bare(memtext_open(&text));
    for (size_t i = 0; i < job->changes_count; i++) {
        auth_json_write_change(&changes, &job->changes[i]);
    }
    job->consequences = consequences_find(
        &job->cli, JSON_ARRAY("changes", JSON_SPLICE(memtext_get(&text))),
        "this may affect clients or the readers of views");
    memtext_free(&text);
    if (job->consequences.denial != NULL) {
        cli_fail(&job->cli, "%s", job->consequences.denial);
        return false;
    }
    if (args_has(job->cli.args, "dry-run")) {
        job_print_dry_run(job);
        return false;
    }
    return consequences_allow(&job->cli, &job->consequences);
}

void security_client_warn(struct security_client *job)
{
    if (cli_is_ok(&job->cli)) {
        consequences_print(&job->consequences);
    }
    job->consequences.count = 0;
}

static int64_t job_send_part(struct security_client *job, size_t first)
{
    size_t end = MIN(first + JOB_SENT_CHANGES_MAX, job->changes_count);
    const struct security_row *row;
    struct memtext text;
    struct json request =
        JSON_BEGIN(memtext_open(&text), JSON_WORD("verb", "security.change"),
                   JSON_NUMBER("keep_old_ms", job->keep_old_ms));
    struct json changes;

    ask_write_author(&request);
    changes = jsonwrite_array(&request, "changes");
    for (size_t i = first; i < end; i++) {
        auth_json_write_change(&changes, &job->changes[i]);
    }
    jsonwrite_end(&changes);
    jsonwrite_end(&request);
    row = security_client_ask(job, memtext_get(&text));
    memtext_free(&text);
    return row == NULL ? 0 : jsontree_number(row->tree, "changed");
}

int64_t security_client_send(struct security_client *job)
{
    int64_t changed = 0;
    size_t first = 0;

    do {
        changed += job_send_part(job, first);
        first += JOB_SENT_CHANGES_MAX;
    } while (first < job->changes_count);
    return changed;
}

void security_client_confirm(struct security_client *job, const char *question)
{
    if (cli_can_ask()) {
        security_client_warn(job);
        (void)!cli_agree(&job->cli, "tidemark: nothing was changed", question);
    }
}

bool security_client_prints_text(const struct security_client *job)
{
    return cli_is_ok(&job->cli) && !args_has(job->cli.args, "json");
}

bool security_client_prints_json(const struct security_client *job)
{
    return cli_is_ok(&job->cli) && args_has(job->cli.args, "json");
}

void security_client_show_row(const struct security_client *job,
                              struct print_table *table,
                              const struct security_row *row,
                              const struct str *cells)
{
    if (security_client_prints_json(job)) {
        printf("%s\n", row->text.ptr);
    } else {
        print_table_add(table, cells);
    }
}

void security_client_show_table(const struct security_client *job,
                                const struct print_table *table,
                                const char *empty)
{
    if (security_client_prints_text(job) && table->first == NULL) {
        puts(empty);
    } else if (security_client_prints_text(job)) {
        print_table_out(table, stdout);
    }
    fflush(stdout); /* before any warning */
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

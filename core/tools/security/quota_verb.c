/* quota_verb.c - `tidemark quota set`, `remove` and `list`. */
#include "tools/security/security_commands.h"

#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "base/units.h"
#include "config/settings/settings_policy.h"
#include "tools/security/security_client.h"

static struct auth_change quota_read_entity(struct security_client *job)
{
    struct auth_change change = {
        .kind = AUTH_SET_QUOTA,
        .quota = {.user = str_of(
                      security_user_name(args_value(job->cli.args, "user"))),
                  .client_id = str_of(args_value(job->cli.args, "client-id"))}};

    if (str_is_null(change.quota.user) && str_is_null(change.quota.client_id)) {
        cli_misuse(&job->cli, "give --user, --client-id or both");
    }
    return change;
}

/* ACLs take roles and prefixes, so people try them here too. */
static void quota_check_names(struct security_client *job,
                              const struct auth_quota *quota)
{
    const struct str names[] = {quota->user, quota->client_id};

    if (quota->user.len > 0 && strncmp(quota->user.ptr, "Role:", 5) == 0) {
        cli_misuse(&job->cli, "a role cannot have a quota: set one for "
                              "each user, or for --user '*'");
    }
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (names[i].len > 1 && names[i].ptr[names[i].len - 1] == '*') {
            cli_misuse(&job->cli,
                       "\"%s\": a quota takes no prefix: give a "
                       "whole name, or '*' for all",
                       names[i].ptr);
        }
    }
}

static int64_t quota_read_rate(struct security_client *job, const char *option)
{
    const char *text = args_value(job->cli.args, option);
    struct str size = str_of(text);
    int64_t bytes = AUTH_RATE_KEEP;

    /* As `quota list` prints it. */
    if (size.len > 2 && strcmp(text + size.len - 2, "/s") == 0) {
        size.len -= 2;
    }
    if (text != NULL && (!units_size(size, &bytes) || bytes < 1)) {
        cli_misuse(&job->cli,
                   "--%s: expected bytes a second above 0, such as "
                   "10MiB, got \"%s\"",
                   option, text);
    }
    return bytes;
}

/* NULL: there is no such quota. */
static const struct security_row *quota_find(struct security_client *job,
                                             const struct auth_quota *quota)
{
    const struct security_row *row =
        security_client_list(job, "quota.list", NULL, STR_NULL);

    while (row != NULL &&
           !(str_eq(jsontree_member(row->tree, "user")->text, quota->user) &&
             str_eq(jsontree_member(row->tree, "client_id")->text,
                    quota->client_id))) {
        row = row->next;
    }
    return row;
}

/* Null: the quota has none. The row's tree does not keep fractions. */
static struct str quota_percentage(const struct security_row *row)
{
    struct jsonscan_value value;
    bool failed = false;

    return jsonscan_find(row->text, STR_LIT("request_percentage"), &value,
                         &failed)
               ? value.text
               : STR_NULL;
}

static void quota_print_rate(const char *name, int64_t bytes,
                             struct arena *arena)
{
    if (bytes > 0) {
        printf("  %s: %s/s on each broker\n", name,
               units_size_text(arena, bytes));
    } else if (bytes == 0) {
        printf("  %s: removed\n", name);
    }
}

static void quota_print(const struct auth_quota *quota, struct arena *arena)
{
    fputs("quota of", stdout);
    if (!str_is_null(quota->user)) {
        printf(" user \"%.*s\"", STR_ARG(quota->user));
    }
    if (!str_is_null(quota->client_id)) {
        printf(" client id \"%.*s\"", STR_ARG(quota->client_id));
    }
    putchar('\n');
    quota_print_rate("produce", quota->produce, arena);
    quota_print_rate("consume", quota->consume, arena);
}

/* result: "set" or "removed". */
static int quota_send(struct security_client *job,
                      const struct auth_change *change,
                      const struct security_row *old, const char *result)
{
    const char *warning =
        settings_policy_warn_of_quota(&change->quota, job->cli.args->arena);

    security_client_add(job, change);
    security_client_send(job);
    if (security_client_prints_json(job)) {
        JSON_ROW(stdout, JSON_TEXT("user", change->quota.user),
                 JSON_TEXT("client_id", change->quota.client_id),
                 JSON_BOOL(result, true));
    } else if (security_client_prints_text(job)) {
        quota_print(&change->quota, job->cli.args->arena);
        if (change->sets_percentage) {
            puts("  request_percentage: removed");
        }
    }
    if (cli_is_ok(&job->cli) && warning != NULL) {
        fflush(stdout);
        print_warning(warning);
    }
    if (cli_is_ok(&job->cli) && old != NULL) {
        security_row_warn_declared(old->tree, "this quota",
                                   job->cli.args->arena);
    }
    return cli_end(&job->cli);
}

int quota_verb_set(const struct args *args)
{
    struct security_client job = {.cli.args = args};
    struct auth_change change = quota_read_entity(&job);

    quota_check_names(&job, &change.quota);
    change.quota.produce = quota_read_rate(&job, "produce");
    change.quota.consume = quota_read_rate(&job, "consume");
    if (!args_has(args, "produce") && !args_has(args, "consume")) {
        cli_misuse(&job.cli, "give --produce, --consume or both");
    }
    return quota_send(&job, &change, quota_find(&job, &change.quota), "set");
}

int quota_verb_remove(const struct args *args)
{
    struct security_client job = {.cli.args = args};
    struct auth_change change = quota_read_entity(&job);
    const struct security_row *old = quota_find(&job, &change.quota);

    if (args_has(args, "produce") != args_has(args, "consume")) {
        change.quota.produce = args_has(args, "produce") ? 0 : AUTH_RATE_KEEP;
        change.quota.consume = args_has(args, "consume") ? 0 : AUTH_RATE_KEEP;
    }
    if (old == NULL) {
        cli_fail(&job.cli, "there is no such quota: see `tidemark quota list`");
    } else if (!args_has(args, "produce") && !args_has(args, "consume")) {
        change.sets_percentage = !str_is_null(quota_percentage(old));
    }
    return quota_send(&job, &change, old, "removed");
}

static struct str quota_name_cell(const struct jsontree *row, const char *name)
{
    struct str text = jsontree_member(row, name)->text;

    return str_is_null(text) ? STR_LIT("-") : text;
}

static struct str quota_rate_cell(const struct jsontree *row, const char *name,
                                  struct arena *arena)
{
    int64_t bytes = jsontree_number(row, name);

    return bytes <= 0
               ? STR_LIT("-")
               : arena_printf(arena, "%s/s", units_size_text(arena, bytes));
}

int quota_verb_list(const struct args *args)
{
    struct security_client job = {.cli.args = args};
    struct print_table table = {.arena = args->arena,
                                .titles = {"USER", "CLIENT ID", "PRODUCE",
                                           "CONSUME", "SOURCE", "REQUEST %"},
                                .columns = 5};
    const struct security_row *rows =
        security_client_list(&job, "quota.list", NULL, STR_NULL);

    for (const struct security_row *row = rows; row != NULL; row = row->next) {
        if (!str_is_null(quota_percentage(row))) {
            table.columns = 6;
        }
    }
    for (const struct security_row *row = rows; row != NULL; row = row->next) {
        struct str percentage = quota_percentage(row);
        struct str cells[] = {
            quota_name_cell(row->tree, "user"),
            quota_name_cell(row->tree, "client_id"),
            quota_rate_cell(row->tree, "produce", args->arena),
            quota_rate_cell(row->tree, "consume", args->arena),
            security_row_source(row->tree, args->arena),
            str_is_null(percentage)
                ? STR_LIT("-")
                : arena_printf(args->arena, "%.*s (not enforced)",
                               STR_ARG(percentage))};

        security_client_show_row(&job, &table, row, cells);
    }
    security_client_show_table(&job, &table, "no quotas");
    return cli_end(&job.cli);
}

/* user_verb.c - `tidemark user add`, `passwd`, `alter`, `delete` and `list`.
 *
 * The password is salted here, so the broker gets only its keys. */
#include "tools/security/security_commands.h"

#include "server/admin/security_verbs.h"
#include "metadata/model/auth_json.h"
#include "metadata/model/names_core.h"
#include "base/base64.h"
#include "base/escape.h"
#include "base/jsonwrite.h"
#include "base/must.h"
#include "base/scram.h"
#include "base/shell_word.h"
#include "base/units.h"
#include "tools/cli/print.h"
#include "tools/security/client_settings.h"
#include "security/sasl/credentials.h"

#include <sys/random.h>

enum { USER_PASSWORD_LETTERS = 26 }; /* 130 bits */

struct user_job {
    struct security_client job;
    struct arena *arena;
    struct str name;
    struct str principal;
    const struct jsontree *stored; /* its row of user.list; NULL: it is new */
    const char *password;
    bool is_random;
};

static void user_select(struct user_job *user, const char *operand)
{
    const struct security_row *row;

    user->arena = user->job.cli.args->arena;
    user->name = str_of(security_user_name(operand));
    user->principal = arena_printf(user->arena, "User:%s", user->name.ptr);
    if (user->name.len == 0) {
        cli_misuse(&user->job.cli, "the name of the user is empty");
    }
    row = security_client_list(&user->job, "user.list", "name", user->name);
    user->stored = row == NULL ? NULL : row->tree;
}

static void user_select_stored(struct user_job *user, const char *operand)
{
    user_select(user, operand);
    if (user->stored == NULL) {
        cli_fail(&user->job.cli,
                 "user \"%s\" does not exist: see `tidemark user list`",
                 user->name.ptr);
    }
}

/* Only letters and digits, so that no config file or shell needs escapes. */
static const char *user_random_password(struct arena *arena)
{
    static const char letters[] = "abcdefghijkmnpqrstuvwxyz23456789";
    char *out = arena_alloc(arena, USER_PASSWORD_LETTERS + 1);

    must(getrandom(out, USER_PASSWORD_LETTERS, 0) == USER_PASSWORD_LETTERS);
    for (size_t i = 0; i < USER_PASSWORD_LETTERS; i++) {
        out[i] = letters[(uint8_t)out[i] % (sizeof(letters) - 1)];
    }
    return out;
}

/* The stored password of the mechanism; NULL: there is none. */
static const struct jsontree *user_find_password(const struct user_job *user,
                                                 enum scram_mechanism mechanism)
{
    const struct jsontree *at =
        user->stored == NULL
            ? NULL
            : jsontree_member(user->stored, "passwords")->first;

    while (at != NULL && !str_eq(jsontree_member(at, "mechanism")->text,
                                 str_of(scram_name(mechanism)))) {
        at = at->next;
    }
    return at;
}

/* SCRAM names one salt before the client's proof, so two valid passwords must
 * share it. */
static void user_add_keys(struct user_job *user, enum scram_mechanism mechanism)
{
    const struct jsontree *old =
        user->job.keep_old_ms > 0 ? user_find_password(user, mechanism) : NULL;
    char *salt = arena_raw(user->arena, SCRAM_SALT_BYTES);
    struct auth_change change = {
        .kind = AUTH_SET_PASSWORD,
        .name = user->name,
        .password = {.mechanism = (enum auth_mechanism)mechanism,
                     .iterations = SCRAM_ITERATIONS,
                     .salt = str_sub(salt, SCRAM_SALT_BYTES)}};
    struct scram_keys keys;

    must(getrandom(salt, SCRAM_SALT_BYTES, 0) == SCRAM_SALT_BYTES);
    if (old != NULL) {
        int64_t iterations = jsontree_number(old, "iterations");

        if (iterations < 1 || iterations > SCRAM_ITERATIONS_MAX ||
            !base64_read(jsontree_member(old, "salt")->text, user->arena,
                         &change.password.salt) ||
            change.password.salt.len > SCRAM_SALT_BYTES_MAX) {
            cli_fail(&user->job.cli, "the old password has an unusual "
                                     "salt: leave out --keep-old");
            return;
        }
        change.password.iterations = (int32_t)iterations;
        change.password.old_end_ms = 1; /* the broker sets the time */
    }
    scram_keys_of_password(mechanism, str_of(user->password),
                           change.password.salt, change.password.iterations,
                           &keys);
    change.secret = scram_secret(&keys, user->arena);
    security_client_add(&user->job, &change);
}

static void user_add_password(struct user_job *user)
{
    const char *path = args_value(user->job.cli.args, "password-file");
    struct why why = {{0}};

    user->is_random = path == NULL;
    if (!cli_is_ok(&user->job.cli)) {
        return;
    }
    if (user->is_random) {
        user->password = user_random_password(user->arena);
    } else if (credentials_read_secret(path, user->arena, &user->password,
                                       &why)) {
        cli_fail(&user->job.cli, "--password-file: %s", why.text);
        return;
    }
    user_add_keys(user, SCRAM_SHA_256);
    user_add_keys(user, SCRAM_SHA_512);
}

static void user_change_roles(struct user_job *user, const char *option,
                              enum auth_change_kind kind)
{
    size_t count;
    const char *const *roles = args_values(user->job.cli.args, option, &count);

    for (size_t i = 0; i < count; i++) {
        size_t skipped = strncmp(roles[i], "Role:", 5) == 0 ? 5 : 0;

        /* A directory's group, such as "cn=eu,ou=teams", is one role. */
        if (kind == AUTH_ADD_ROLE && strchr(roles[i], ',') != NULL &&
            strchr(roles[i], '=') == NULL) {
            cli_misuse(&user->job.cli,
                       "\"%s\": repeat the option for each role", roles[i]);
        }
        security_client_add(
            &user->job,
            &(struct auth_change){.kind = kind,
                                  .name = user->name,
                                  .role = str_of(roles[i] + skipped)});
    }
}

static void user_change_superuser(struct user_job *user,
                                  enum auth_change_kind kind)
{
    security_client_add(&user->job, &(struct auth_change){
                                        .kind = kind, .name = user->principal});
}

static void user_allow(struct user_job *user, const char *option,
                       enum acl_operation operation, enum acl_resource resource)
{
    size_t count;
    const char *const *names = args_values(user->job.cli.args, option, &count);
    struct auth_change change = {.kind = AUTH_ADD_ACL,
                                 .acl = {.resource = resource,
                                         .principal = user->principal,
                                         .host = STR_LIT("*"),
                                         .operation = operation,
                                         .permission = ACL_ALLOW}};

    for (size_t i = 0; i < count; i++) {
        security_client_name_acl(&user->job, &change.acl, names[i]);
        security_client_add(&user->job, &change);
    }
}

/* A line for each change of rights in the batch. */
static void user_print_rights(const struct user_job *user)
{
    for (size_t i = 0; i < user->job.changes_count; i++) {
        const struct auth_change *change = &user->job.changes[i];

        if (change->kind == AUTH_ADD_ACL) {
            printf("  %.*s\n", STR_ARG(acl_text(&change->acl, user->arena)));
        } else if (change->kind != AUTH_ADD_USER &&
                   change->kind != AUTH_REMOVE_USER &&
                   change->kind != AUTH_SET_PASSWORD) {
            printf("  %.*s\n", STR_ARG(auth_change_text(change, user->arena)));
        }
    }
}

/* A password from a file is not printed. */
static void user_print_login(const struct user_job *user, const char *result,
                             struct client_settings *settings)
{
    settings->user = user->name.ptr;
    settings->password = user->is_random ? user->password : "PASSWORD";
    if (security_client_prints_json(&user->job)) {
        struct json row = JSON_BEGIN(
            stdout, JSON_TEXT("user", user->name), JSON_BOOL(result, true),
            JSON_WORD("password", user->is_random ? user->password : NULL));

        client_settings_write_json(&row, settings, user->arena);
        jsonwrite_end_row(&row);
    }
    if (security_client_prints_text(&user->job) && user->is_random) {
        printf("\npassword: %s\nSave it now: it cannot be shown again.\n",
               user->password);
    }
    if (security_client_prints_text(&user->job) && settings->server != NULL) {
        if (!user->is_random) {
            puts("\nIn these settings, replace PASSWORD with your password.");
        }
        client_settings_print(settings, user->arena);
    }
    fflush(stdout); /* before any warning */
    if (cli_is_ok(&user->job.cli) && user->password != NULL &&
        settings->server == NULL && !settings->has_console) {
        print_warning("no listener of this broker accepts a password yet: "
                      "start it with `tidemark serve --secure`, or give a "
                      "listener `sasl = true`");
    }
}

static void user_print_hints(const struct user_job *user)
{
    const struct args *args = user->job.cli.args;
    bool has_other = args_has(args, "superuser") || args_has(args, "role");
    const char *problem = NULL;
    const char *remedy = NULL;

    if (args_has(args, "read") && !args_has(args, "group")) {
        problem = "most consumers also need a group";
        remedy = "read --group GROUP";
    } else if (!args_has(args, "read") && !args_has(args, "write")) {
        problem = "the user has no right on a topic yet";
        remedy = "write --topic TOPIC";
    }
    if (cli_is_ok(&user->job.cli) && problem != NULL && !has_other) {
        fprintf(stderr, "hint: %s: tidemark acl allow %s %s\n", problem,
                shell_word(user->arena, user->principal, "PRINCIPAL").ptr,
                remedy);
    }
}

static void user_check_new(struct user_job *user)
{
    struct why why;

    if (names_check_user(user->name, &why) != ERR_NONE) {
        cli_misuse(&user->job.cli, "%s", why.text);
    }
    /* `user list` could not tell such a name from a role. */
    if (strncmp(user->name.ptr, "Role:", 5) == 0) {
        cli_misuse(&user->job.cli,
                   "a role is not a user, and needs no adding: give "
                   "it to users with --role");
    }
    if (escape_safe_bytes(user->name) < user->name.len ||
        strpbrk(user->name.ptr, "\n\t") != NULL) {
        cli_misuse(&user->job.cli, "the name has a control character");
    }
    if (args_has(user->job.cli.args, "no-password") &&
        args_has(user->job.cli.args, "password-file")) {
        cli_misuse(&user->job.cli, "give --no-password or "
                                   "--password-file, not both");
    }
    if (user->stored != NULL &&
        (jsontree_member(user->stored, "passwords")->first != NULL ||
         jsontree_member(user->stored, "roles")->first != NULL)) {
        cli_fail(&user->job.cli,
                 "user \"%s\" exists already: change it with "
                 "`tidemark user passwd`, `user alter` or `acl allow`",
                 user->name.ptr);
    }
}

int user_verb_add(const struct args *args)
{
    struct user_job user = {.job.cli.args = args};
    struct client_settings settings = {0};

    user_select(&user, args->operands[0]);
    user_check_new(&user);
    security_client_add(
        &user.job, &(struct auth_change){.kind = AUTH_ADD_USER,
                                         .condition = user.stored == NULL
                                                          ? AUTH_MUST_BE_NEW
                                                          : AUTH_ALWAYS,
                                         .name = user.name});
    user_change_roles(&user, "role", AUTH_ADD_ROLE);
    if (args_has(args, "superuser")) {
        user_change_superuser(&user, AUTH_ADD_SUPERUSER);
    }
    user_allow(&user, "write", ACL_WRITE, ACL_TOPIC);
    user_allow(&user, "read", ACL_READ, ACL_TOPIC);
    user_allow(&user, "group", ACL_READ, ACL_GROUP);
    if (!security_client_judge(&user.job)) {
        return cli_end(&user.job.cli);
    }
    if (!args_has(args, "no-password")) {
        user_add_password(&user);
        client_settings_ask(&user.job, &settings);
    }
    security_client_send(&user.job);
    if (security_client_prints_text(&user.job)) {
        printf("added user \"%s\"\n", user.name.ptr);
        user_print_rights(&user);
        if (args_has(args, "write") && !args_has(args, "superuser")) {
            puts("Writing does not create a topic: use `tidemark topic create` "
                 "or config.lua.");
        }
    }
    user_print_login(&user, "added", &settings);
    user_print_hints(&user);
    security_client_warn(&user.job);
    return cli_end(&user.job.cli);
}

int user_verb_passwd(const struct args *args)
{
    const char *keep = args_value(args, "keep-old");
    struct user_job user = {.job.cli.args = args};
    struct client_settings settings = {0};
    const struct jsontree *old;

    if (keep != NULL && (!units_duration(str_of(keep), &user.job.keep_old_ms) ||
                         user.job.keep_old_ms < 0 ||
                         user.job.keep_old_ms > SECURITY_KEEP_OLD_MS_MAX)) {
        cli_misuse(&user.job.cli,
                   "--keep-old: expected a duration up to 366d, such "
                   "as 1d, got \"%s\"",
                   keep);
    }
    user_select_stored(&user, args->operands[0]);
    user_add_password(&user);
    client_settings_ask(&user.job, &settings);
    security_client_send(&user.job);
    if (security_client_prints_text(&user.job)) {
        printf("changed the password of user \"%s\"", user.name.ptr);
        if (user.job.keep_old_ms > 0) {
            printf("; the old one stays valid for %s", keep);
        }
        putchar('\n');
    }
    user_print_login(&user, "changed", &settings);
    old = user_find_password(&user, SCRAM_SHA_512);
    if (cli_is_ok(&user.job.cli) && old != NULL) {
        security_row_warn_declared(old, "the password", user.arena);
    }
    return cli_end(&user.job.cli);
}

int user_verb_alter(const struct args *args)
{
    struct user_job user = {.job.cli.args = args};

    if (args_has(args, "superuser") && args_has(args, "no-superuser")) {
        cli_misuse(&user.job.cli,
                   "give --superuser or --no-superuser, not both");
    }
    user_select_stored(&user, args->operands[0]);
    user_change_roles(&user, "role", AUTH_ADD_ROLE);
    user_change_roles(&user, "remove-role", AUTH_REMOVE_ROLE);
    if (args_has(args, "superuser") || args_has(args, "no-superuser")) {
        user_change_superuser(&user, args_has(args, "superuser")
                                         ? AUTH_ADD_SUPERUSER
                                         : AUTH_REMOVE_SUPERUSER);
    }
    if (user.job.changes_count == 0) {
        cli_misuse(&user.job.cli, "give --role, --remove-role, "
                                  "--superuser or --no-superuser");
    }
    if (!security_client_judge(&user.job)) {
        return cli_end(&user.job.cli);
    }
    if (security_client_send(&user.job) == 0 && cli_is_ok(&user.job.cli)) {
        print_warning("the user was like that already");
    }
    if (security_client_prints_text(&user.job)) {
        printf("altered user \"%s\"\n", user.name.ptr);
        user_print_rights(&user);
    } else if (security_client_prints_json(&user.job)) {
        JSON_ROW(stdout, JSON_TEXT("user", user.name),
                 JSON_BOOL("altered", true));
    }
    security_client_warn(&user.job);
    if (cli_is_ok(&user.job.cli) && user.stored != NULL &&
        args_has(args, "remove-role")) {
        security_row_warn_declared(user.stored, "the user", user.arena);
    }
    return cli_end(&user.job.cli);
}

static int user_delete_one(const struct args *args, const char *operand)
{
    struct user_job user = {.job.cli.args = args};

    user_select_stored(&user, operand);
    security_client_add(
        &user.job,
        &(struct auth_change){.kind = AUTH_REMOVE_USER, .name = user.name});
    if (user.stored != NULL &&
        jsontree_member(user.stored, "superuser")->whole) {
        user_change_superuser(&user, AUTH_REMOVE_SUPERUSER);
    }
    for (const struct security_row *row = security_client_list(
             &user.job, "acl.list", "principal", user.principal);
         row != NULL; row = row->next) {
        struct auth_change change = {.kind = AUTH_REMOVE_ACL,
                                     .acl = auth_json_read_acl(row->tree)};

        if (change.acl.permission == ACL_ALLOW) {
            security_client_add(&user.job, &change);
        }
    }
    if (!security_client_judge(&user.job)) {
        return cli_end(&user.job.cli);
    }
    security_client_confirm(&user.job,
                            arena_printf(user.arena,
                                         "Delete user \"%s\" and its rights?",
                                         user.name.ptr)
                                .ptr);
    security_client_send(&user.job);
    if (security_client_prints_text(&user.job)) {
        printf("deleted user \"%s\"\n", user.name.ptr);
        user_print_rights(&user);
    } else if (security_client_prints_json(&user.job)) {
        JSON_ROW(stdout, JSON_TEXT("user", user.name),
                 JSON_BOOL("deleted", true));
    }
    security_client_warn(&user.job);
    if (cli_is_ok(&user.job.cli) && user.stored != NULL) {
        security_row_warn_declared(user.stored, "the user", user.arena);
    }
    return cli_end(&user.job.cli);
}

int user_verb_delete(const struct args *args)
{
    int code = ARGS_DONE;

    for (size_t i = 0; i < args->operand_count; i++) {
        int one = user_delete_one(args, args->operands[i]);

        code = MAX(code, one);
    }
    return code;
}

static bool user_has_row_of(const struct security_row *row, int64_t id)
{
    while (row != NULL && jsontree_number(row->tree, "id") != id) {
        row = row->next;
    }
    return row != NULL;
}

/* Fails the job if any broker has the sealing key, or may have it. */
static void user_require_lost_key(struct security_client *job)
{
    const struct security_row *answers =
        security_client_list(job, "security.seal", NULL, STR_NULL);
    const struct security_row *row;

    for (row = answers; row != NULL; row = row->next) {
        if (jsontree_member(row->tree, "is_lost")->whole == 0) {
            cli_fail(
                &job->cli,
                "broker %lld has not lost seal.key, so nothing was dropped",
                (long long)jsontree_number(row->tree, "id"));
        }
    }
    if (args_has(job->cli.args, "force")) {
        return;
    }
    for (row = security_client_list(job, "cluster.quorum", NULL, STR_NULL);
         row != NULL; row = row->next) {
        int64_t id = jsontree_number(row->tree, "id");

        if (jsontree_member(row->tree, "id")->kind == JSONTREE_WHOLE &&
            !user_has_row_of(answers, id)) {
            cli_fail(
                &job->cli,
                "broker %lld does not answer and may still have seal.key, so "
                "nothing was dropped: start it, and the others get the key "
                "from "
                "it; if its data is lost, give --force",
                (long long)id);
        }
    }
}

int user_verb_forget_passwords(const struct args *args)
{
    struct security_client job = {.cli.args = args};

    user_require_lost_key(&job);
    security_client_add(&job,
                        &(struct auth_change){.kind = AUTH_FORGET_SEALED});
    security_client_confirm(
        &job, "Drop the passwords of all users, and the cluster's CA?");
    security_client_send(&job);
    if (security_client_prints_json(&job)) {
        JSON_ROW(stdout, JSON_BOOL("forgotten", true));
    } else if (security_client_prints_text(&job)) {
        puts("dropped all passwords and the CA: set passwords with `tidemark "
             "user "
             "passwd` or\n`tidemark apply`, and give clients the new ca.crt");
    }
    return cli_end(&job.cli);
}

static struct str user_roles_text(const struct jsontree *row,
                                  struct arena *arena)
{
    struct str text = STR_LIT("-");
    const struct jsontree *first = jsontree_member(row, "roles")->first;

    for (const struct jsontree *at = first; at != NULL; at = at->next) {
        text = at == first ? at->text
                           : arena_printf(arena, "%.*s,%.*s", STR_ARG(text),
                                          STR_ARG(at->text));
    }
    return text;
}

static struct str user_password_text(const struct jsontree *row,
                                     struct arena *arena)
{
    const struct jsontree *first = jsontree_member(row, "passwords")->first;
    char time[PRINT_TIME_BYTES];

    if (first == NULL) {
        return STR_LIT("no");
    }
    if (jsontree_number(first, "old_valid_until") > 0) {
        return arena_printf(
            arena, "yes; the old one until %s",
            print_time(jsontree_number(first, "old_valid_until"), time));
    }
    return first->next != NULL
               ? STR_LIT("yes")
               : arena_printf(
                     arena, "only %.*s",
                     STR_ARG(jsontree_member(first, "mechanism")->text));
}

int user_verb_list(const struct args *args)
{
    struct security_client job = {.cli.args = args};
    struct print_table table = {
        .arena = args->arena,
        .titles = {"USER", "SUPERUSER", "ROLES", "PASSWORD", "SOURCE"},
        .columns = 5};
    const struct security_row *rows =
        security_client_list(&job, "user.list", NULL, STR_NULL);

    for (const struct security_row *row = rows; row != NULL; row = row->next) {
        struct str cells[] = {
            jsontree_member(row->tree, "user")->text,
            str_of(jsontree_member(row->tree, "superuser")->whole ? "yes"
                                                                  : "no"),
            user_roles_text(row->tree, args->arena),
            user_password_text(row->tree, args->arena),
            security_row_source(row->tree, args->arena)};

        security_client_show_row(&job, &table, row, cells);
    }
    security_client_show_table(&job, &table,
                               "no users: add one with `tidemark user add`");
    return cli_end(&job.cli);
}

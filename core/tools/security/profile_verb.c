/* profile_verb.c - `tidemark profile add`, `use`, `list` and `remove`.
 *
 * They only change a file of this user. `add` also tries the login. */
#include "tools/security/security_commands.h"

#include "base/jsonwrite.h"
#include "base/mechanism.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/cli/profile_file.h"
#include "tools/security/security_client.h"
#include "io/net/tls_client.h"
#include "io/loop/file.h"
#include "tools/security/client_properties.h"

#include <stdlib.h>
#include <unistd.h>

/* NULL: the options fit together. */
static const char *profile_find_misuse(const struct args *args,
                                       bool has_password)
{
    const char *name = args_value(args, "mechanism");
    enum mechanism mechanism = mechanism_find(str_of(name));
    bool needs_tls =
        args_has(args, "tls") || args_has(args, "ca") || args_has(args, "cert");
    bool sends_secret =
        args_has(args, "token-file") || mechanism == MECHANISM_PLAIN;

    if (args->operands[0][0] == '\0' ||
        !text_is_utf8(str_of(args->operands[0]))) {
        return "the name of the profile is empty, or not UTF-8";
    }
    if (!args_has(args, "server")) {
        return "--server is missing";
    }
    if (args_has(args, "user") && args_value(args, "user")[0] == '\0') {
        return "--user is empty";
    }
    if (args_has(args, "user") && args_has(args, "token-file")) {
        return "give --user or --token-file, not both";
    }
    if (!args_has(args, "user") &&
        (args_has(args, "password-file") || name != NULL)) {
        return "--user is missing";
    }
    if (args_has(args, "user") && !args_has(args, "password-file") &&
        !has_password && !cli_can_ask()) {
        return "--password-file is missing, and there is no terminal to ask on";
    }
    if (name != NULL && mechanism >= MECHANISM_OAUTHBEARER) {
        return "--mechanism: expected SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN";
    }
    if (args_has(args, "key") && !args_has(args, "cert")) {
        return "--cert is missing";
    }
    if (needs_tls && args_has(args, "no-tls")) {
        return "--no-tls does not go with --tls, --ca or --cert";
    }
    if (sends_secret && args_has(args, "no-tls") &&
        !args_has(args, "allow-insecure")) {
        return "PLAIN and --token-file need TLS: use TLS, or add "
               "--allow-insecure to send the secret unencrypted";
    }
    return NULL;
}

static const char *profile_path(const struct args *args, const char *option)
{
    return disk_full_path(args_value(args, option), args->arena).ptr;
}

/* A file that is read again later cannot be a pipe. */
static enum err profile_check_files(const struct credentials *credentials,
                                    struct arena *arena, struct why *why)
{
    const struct tls_client_options options = {.ca = credentials->ca_file,
                                               .cert = credentials->cert_file,
                                               .key = credentials->key_file};
    struct tls_client *client = NULL;
    const char *token;
    enum err err = ERR_NONE;

    if (options.ca != NULL || options.cert != NULL) {
        err = tls_client_new(&options, &client, why);
        tls_client_free(client);
    }
    if (!err && credentials->token_file != NULL) {
        err = credentials_read_secret(credentials->token_file, arena, &token,
                                      why);
    }
    return err;
}

static enum err profile_read_password(const struct args *args,
                                      struct credentials *credentials,
                                      struct why *why)
{
    const char *path = args_value(args, "password-file");
    const char *line;
    struct str typed;

    if (credentials->user == NULL ||
        (credentials->password != NULL && path == NULL)) {
        return ERR_NONE;
    }
    if (path != NULL) {
        enum err err = credentials_read_secret(path, args->arena,
                                               &credentials->password, why);

        return err ? why_wrap(why, err, "--password-file") : ERR_NONE;
    }
    line = getpass("Password: ");
    typed = credentials_clean(str_of(line == NULL ? "" : line), args->arena);
    if (typed.len == 0 || !text_is_utf8(typed)) {
        return why_set(why, ERR_INVALID, "the password is empty, or not UTF-8");
    }
    credentials->password = arena_str(args->arena, typed).ptr;
    return ERR_NONE;
}

static struct profile profile_of_args(const struct args *args)
{
    return (struct profile){
        .name = args->operands[0],
        .servers = args_value(args, "server"),
        .credentials = {.uses_tls = args_has(args, "tls"),
                        .allow_insecure = args_has(args, "allow-insecure"),
                        .ca_file = profile_path(args, "ca"),
                        .cert_file = profile_path(args, "cert"),
                        .key_file = profile_path(
                            args, args_has(args, "key") ? "key" : "cert"),
                        .user = security_user_name(args_value(args, "user")),
                        .mechanism = args_value(args, "mechanism"),
                        .token_file = profile_path(args, "token-file")}};
}

/* Prints the JSON of a result, if --json is given. */
static bool profile_print_json(const struct args *args, const char *name,
                               const char *result)
{
    if (args_has(args, "json")) {
        JSON_ROW(stdout, JSON_WORD("profile", name), JSON_BOOL(result, true));
    }
    return args_has(args, "json");
}

/* A profile may be added before its cluster or its user, so this only warns. */
static void profile_try(struct profile profile, struct arena *arena)
{
    struct metadata_response response;
    struct client *client = NULL;
    struct why why = {""};

    profile.credentials.profile = profile.name;
    if (profile_connect(&profile, &client, &why) != ERR_NONE ||
        client_metadata(client, &(struct client_topics){0}, arena, &response,
                        &why) != ERR_NONE) {
        print_warning(
            arena_printf(arena, "this profile does not work now: %s", why.text)
                .ptr);
    }
    client_close(client);
}

/* password: that of --command-config; may be NULL. */
static int profile_add(const struct args *args, const char *password)
{
    const char *misuse = profile_find_misuse(args, password != NULL);
    struct profile_file file;
    struct cli cli = {.args = args};
    struct profile profile = profile_of_args(args);
    struct profile *old;

    if (misuse != NULL) {
        cli_misuse(&cli, "%s", misuse);
    } else if (credentials_choose_tls(&profile.credentials, profile.servers,
                                      &cli.why)) {
        cli_misuse(&cli, "--server: %s", cli.why.text);
    }
    if (!cli_is_ok(&cli)) {
        return cli_end(&cli);
    }
    profile.credentials.uses_tls &= !args_has(args, "no-tls");
    profile.credentials.password = args_has(args, "user") ? password : NULL;
    if (!cli_check(&cli, profile_check_files(&profile.credentials, args->arena,
                                             &cli.why)) ||
        !cli_check(&cli, profile_read_password(args, &profile.credentials,
                                               &cli.why))) {
        return cli_end(&cli);
    }
    profile_try(profile, args->arena); /* before the file is locked */
    if (!cli_check(&cli, profile_file_edit(args->arena, &file, &cli.why))) {
        return cli_end(&cli);
    }
    old = profile_file_find(&file, profile.name, NULL);
    *(old != NULL ? old : &file.profiles[file.count++]) = profile;
    if (!cli_check(&cli, profile_file_write(&file, &cli.why))) {
        return cli_end(&cli);
    }
    if (!profile_print_json(args, profile.name, "saved")) {
        struct str word = shell_word(args->arena, str_of(profile.name), "NAME");

        printf("%s profile \"%s\": pass --profile %s, or make it the default "
               "with `tidemark profile use %s`\n",
               old != NULL ? "replaced" : "added", profile.name, word.ptr,
               word.ptr);
    }
    return cli_end(&cli);
}

int profile_verb_add(const struct args *args)
{
    const char *path = args_value(args, "command-config");
    const char *password = NULL;
    struct args all = *args;
    struct why why;

    if (path != NULL &&
        client_properties_read(path, &all, &password, &why) != ERR_NONE) {
        return cli_failed(&why);
    }
    return profile_add(&all, password);
}

static bool profile_edit(struct cli *cli, struct profile_file *file)
{
    return cli_check(cli, profile_file_edit(cli->args->arena, file, &cli->why));
}

/* Fails the command, and returns NULL, if the file has no such profile. */
static struct profile *
profile_require(struct cli *cli, struct profile_file *file, const char *name)
{
    struct profile *profile = profile_file_find(file, name, &cli->why);

    cli_check(cli, profile == NULL ? ERR_NOT_FOUND : ERR_NONE);
    return profile;
}

int profile_verb_use(const struct args *args)
{
    const char *name = args->operand_count > 0 ? args->operands[0] : NULL;
    struct profile_file file;
    struct cli cli = {.args = args};

    if ((name == NULL) != args_has(args, "none")) {
        cli_misuse(&cli, "give either a profile or --none");
        return cli_end(&cli);
    }
    if (!profile_edit(&cli, &file) ||
        (name != NULL && profile_require(&cli, &file, name) == NULL)) {
        return cli_end(&cli);
    }
    file.current = name;
    if (!cli_check(&cli, profile_file_write(&file, &cli.why))) {
        return cli_end(&cli);
    }
    if (!profile_print_json(args, name, "default")) {
        printf(name == NULL ? "commands now use no profile\n"
                            : "commands now use profile \"%s\"\n",
               name);
    }
    if (getenv("TIDEMARK_PROFILE") != NULL) {
        print_warning("TIDEMARK_PROFILE is set, and comes first");
    }
    return cli_end(&cli);
}

int profile_verb_remove(const struct args *args)
{
    const char *name = args->operands[0];
    struct profile *profile = NULL;
    struct profile_file file;
    struct cli cli = {.args = args};

    if (profile_edit(&cli, &file)) {
        profile = profile_require(&cli, &file, name);
    }
    if (profile == NULL) {
        return cli_end(&cli);
    }
    file.count--;
    memmove(profile, profile + 1,
            (size_t)(file.profiles + file.count - profile) * sizeof(*profile));
    if (file.current != NULL && strcmp(file.current, name) == 0) {
        file.current = NULL;
    }
    if (!cli_check(&cli, profile_file_write(&file, &cli.why))) {
        return cli_end(&cli);
    }
    if (!profile_print_json(args, name, "removed")) {
        printf("removed profile \"%s\"\n", name);
    }
    return cli_end(&cli);
}

static struct str profile_login_text(const struct credentials *credentials,
                                     struct arena *arena)
{
    if (credentials->user != NULL) {
        return arena_printf(arena, "user %s", credentials->user);
    }
    if (credentials->token_file != NULL) {
        return arena_printf(arena, "token %s", credentials->token_file);
    }
    if (credentials->cert_file != NULL) {
        return arena_printf(arena, "certificate %s", credentials->cert_file);
    }
    return STR_LIT("-");
}

int profile_verb_list(const struct args *args)
{
    struct print_table table = {
        .arena = args->arena,
        .titles = {"PROFILE", "DEFAULT", "SERVER", "TLS", "LOGIN"},
        .columns = 5};
    const char *chosen = getenv("TIDEMARK_PROFILE");
    struct profile_file file;
    struct cli cli = {.args = args};

    if (!cli_check(&cli, profile_file_read(args->arena, &file, &cli.why))) {
        return cli_end(&cli);
    }
    profile_file_warn_exposed(&file, args->arena);
    chosen = chosen != NULL ? chosen : file.current;
    for (size_t i = 0; i < file.count; i++) {
        const struct profile *profile = &file.profiles[i];
        bool is_default = chosen != NULL && strcmp(chosen, profile->name) == 0;
        struct str cells[] = {
            str_of(profile->name), str_of(is_default ? "yes" : "no"),
            str_of(profile->servers),
            str_of(profile->credentials.uses_tls ? "yes" : "no"),
            profile_login_text(&profile->credentials, args->arena)};

        print_table_add(&table, cells);
        if (args_has(args, "json")) {
            struct json row =
                JSON_BEGIN(stdout, JSON_WORD("profile", profile->name),
                           JSON_BOOL("default", is_default));

            profile_file_write_members(profile, &row);
            jsonwrite_end_row(&row);
        }
    }
    if (!args_has(args, "json") && file.count > 0) {
        print_table_out(&table, stdout);
    } else if (!args_has(args, "json")) {
        puts("no profiles: add one with `tidemark profile add`");
    }
    return cli_end(&cli);
}

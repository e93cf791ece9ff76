/* cli.c - see cli.h and cli_private.h. */
#include "base/mem.h"
#include "base/memtext.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/folder.h"
#include "tools/cli/print.h"
#include "tools/cli/profile.h"
#include "tools/client/client_topic.h"
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

bool cli_is_ok(const struct cli *cli)
{
    return cli->code == ARGS_DONE;
}

bool cli_take_code(struct cli *cli, int code)
{
    if (cli_is_ok(cli)) {
        cli->code = code;
    }
    return cli_is_ok(cli);
}

bool cli_check(struct cli *cli, enum err err)
{
    bool lacks_login = cli_is_ok(cli) && cli->client != NULL &&
                       cli->client_place == NULL &&
                       client_remedy(err)[0] != '\0';

    if (err) {
        cli_take_code(cli, cli_failed(&cli->why));
    }
    if (lacks_login) {
        fputs("note: " CLI_NO_LOGIN "\n", stderr);
    }
    return !err;
}

void cli_fail(struct cli *cli, const char *format, ...)
{
    struct why why;
    va_list list;

    if (!cli_is_ok(cli)) {
        return;
    }
    va_start(list, format);
    vsnprintf(why.text, sizeof(why.text), format, list);
    va_end(list);
    cli->code = cli_failed(&why);
}

void cli_misuse(struct cli *cli, const char *format, ...)
{
    struct memtext text;
    va_list list;

    if (!cli_is_ok(cli)) {
        return;
    }
    va_start(list, format);
    vfprintf(memtext_open(&text), format, list);
    va_end(list);
    cli->code = args_misused(cli->args->command, "%s", memtext_get(&text).ptr);
    memtext_free(&text);
}

int cli_end(struct cli *cli)
{
    client_close(cli->client);
    mem_free(cli->place);
    mem_free(cli->client_place);
    cli->client = NULL;
    cli->place = NULL;
    cli->client_place = NULL;
    return cli->code;
}

int64_t cli_number(struct cli *cli, const char *name, int64_t min, int64_t max,
                   int64_t otherwise)
{
    int64_t number = otherwise;

    if (cli_is_ok(cli) &&
        !args_number(cli->args, name, min, max, otherwise, &number)) {
        cli->code = ARGS_MISUSED;
    }
    return cli_is_ok(cli) ? number : otherwise;
}

static void cli_signal(int number)
{
    (void)number;
    client_stop = true;
}

void cli_catch_signals(void)
{
    struct sigaction action = {.sa_handler = cli_signal};

    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    signal(SIGPIPE, SIG_IGN); /* a write says so */
}

static bool cli_connect_locally(struct cli *cli)
{
    char *folder = folder_of_socket_only(NULL);

    if (folder != NULL && !folder_connect(folder, &cli->client, &cli->why)) {
        cli->client_place = folder;
        return true;
    }
    mem_free(folder);
    return false;
}

bool cli_open_client(struct cli *cli)
{
    const struct profile *profile;
    const char *server;
    const char *folder;

    if (!cli_is_ok(cli) || cli->client != NULL ||
        !cli_take_code(cli, profile_choose(cli->args, &profile))) {
        return cli_is_ok(cli);
    }
    server = args_value(cli->args, "server");
    folder = args_value(cli->args, "data");
    if (folder != NULL) {
        cli->client_place = mem_dupz(folder);
        return cli_check(cli, folder_connect(folder, &cli->client, &cli->why));
    }
    if (server != NULL && strcasestr(server, "SSL://") != NULL &&
        (profile == NULL || !profile->credentials.uses_tls)) {
        cli_misuse(
            cli,
            "--server: TLS needs a profile: see `tidemark profile add --help`");
        return false;
    }
    if (profile != NULL) {
        cli->client_place = folder_of_profile(profile);
        return cli_check(cli,
                         profile_connect(profile, &cli->client, &cli->why));
    }
    if (server == NULL && cli_connect_locally(cli)) {
        return true;
    }
    if (server == NULL) {
        folder_warn_of_other_broker(NULL);
    }
    if (client_open(server == NULL ? CLI_DEFAULT_SERVER : server, &cli->client,
                    &cli->why)) {
        cli_misuse(cli, "--server: %s", cli->why.text);
        return false;
    }
    client_set_stop(cli->client, &client_stop);
    return true;
}

const char *cli_place_of_client(struct cli *cli, struct why *why)
{
    const char *server = args_value(cli->args, "server");

    if (cli->client == NULL) {
        return cli->place;
    }
    if (cli->client_place == NULL) {
        cli->client_place =
            folder_of_server(server == NULL ? CLI_DEFAULT_SERVER : server, why);
    }
    return cli->client_place;
}

bool cli_find_place(struct cli *cli)
{
    if (cli_is_ok(cli) && cli->place == NULL) {
        cli->place = folder_find(cli->args);
        cli->code = cli->place == NULL ? ARGS_FAILED : ARGS_DONE;
    }
    return cli_is_ok(cli);
}

bool cli_refuses_profile(const struct args *args, const char *remedy)
{
    if (args_has(args, "profile")) {
        (void)args_misused(args->command,
                           "this command works only on local files, so it "
                           "takes no profile: %s",
                           remedy);
    }
    return args_has(args, "profile");
}

int cli_failed(const struct why *why)
{
    fputs("tidemark: ", stderr);
    print_field(stderr, str_of(why->text));
    fputc('\n', stderr);
    return ARGS_FAILED;
}

bool cli_can_ask(void)
{
    return isatty(STDIN_FILENO);
}

/* Any answer but y means no. */
static bool cli_confirm(const char *question)
{
    int c;
    int first;

    fprintf(stderr, "%s [y/N] ", question);
    first = getchar();
    for (c = first; c != '\n' && c != EOF;) {
        c = getchar();
    }
    return first == 'y' || first == 'Y';
}

bool cli_must_ask(const struct cli *cli)
{
    return cli_is_ok(cli) && !args_has(cli->args, "yes");
}

bool cli_require_terminal(struct cli *cli, const char *lead)
{
    if (cli_must_ask(cli) && !cli_can_ask()) {
        cli_misuse(cli, "%sthere is no terminal to ask on: say --yes", lead);
    }
    return cli_is_ok(cli);
}

bool cli_agree(struct cli *cli, const char *declined, const char *question)
{
    if (cli_must_ask(cli) &&
        cli_require_terminal(
            cli, arena_printf(cli->args->arena, "%s, as ", declined).ptr)) {
        fflush(stdout);
        if (!cli_confirm(question)) {
            fprintf(stderr, "%s\n", declined);
            cli->code = ARGS_FAILED;
        }
    }
    return cli_is_ok(cli);
}

/* cli.c - functions that all verbs share: connect, ask, report a failure.
 *
 * A verb reads its options (misuse: 2), connects, works, and ends with
 * cli_failed() (1) or ARGS_DONE (0). */
#include "base/mem.h"
#include "cli/cli_private.h"
#include "cli/folder.h"
#include "cli/print.h"
#include "cli/profile.h"
#include "client/client_topic.h"
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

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

/* The default port would ask for a login, and admin.sock does not. */
static bool cli_connect_secured(struct client **out)
{
    char *folder = folder_of_secured(NULL);
    struct why why;
    bool is_open =
        folder != NULL && folder_connect(folder, out, &why) == ERR_NONE;

    mem_free(folder);
    return is_open;
}

bool cli_connect(const struct args *args, struct client **out, int *code)
{
    const char *server = args_value(args, "server");
    const char *folder = args_value(args, "data");
    const struct profile *profile;
    struct why why = {{0}};
    int chosen = profile_choose(args, &profile);

    if (chosen != ARGS_DONE) {
        *code = chosen;
        return false;
    }
    if (folder != NULL || profile != NULL) {
        if (folder != NULL ? folder_connect(folder, out, &why)
                           : profile_connect(profile, out, &why)) {
            *code = cli_failed(&why);
            return false;
        }
        return true;
    }
    if (server == NULL && cli_connect_secured(out)) {
        return true;
    }
    if (client_open(server == NULL ? CLI_DEFAULT_SERVER : server, out, &why)) {
        *code = args_misused(args->command, "--server: %s", why.text);
        return false;
    }
    client_set_stop(*out, &client_stop);
    return true;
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

bool cli_confirm(const char *question)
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

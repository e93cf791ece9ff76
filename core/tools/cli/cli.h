/* cli.h - the frame of a command: its arguments, its connection, its first
 * failure, its exit code and its question.
 *
 *   struct cli cli = {.args = args};
 *   int64_t count = cli_number(&cli, "count", 1, INT32_MAX, 10);
 *
 *   if (cli_open_client(&cli) &&
 *       cli_agree(&cli, "nothing was deleted", "delete them?")) {
 *       cli_check(&cli, delete_some(cli.client, count, &cli.why));
 *   }
 *   return cli_end(&cli);
 *
 * The first failure sets the exit code. After it, the steps that open, find or
 * ask do nothing and return false, and only cli_check() still prints. Memory
 * that lasts for the whole command comes from args->arena. */
#ifndef CLI_CLI_H
#define CLI_CLI_H

#include "base/args.h"
#include "base/why.h"

/* Set args; the rest begins as zero. A job without a command line leaves args
 * NULL, and uses the frame only for its failures. */
struct cli {
    const struct args *args;
    int code;              /* ARGS_DONE until a step has failed */
    struct why why;        /* the reason that cli_check() prints */
    struct client *client; /* set by cli_open_client() */
    char *place;           /* for ask(); set by cli_find_place(); from mem_ */
    char *client_place;    /* for tools/cli: see cli_place_of_client() */
};

/* Whether no step has failed. */
bool cli_is_ok(const struct cli *cli);
/* Takes the result of a call that was given &cli->why. It prints an error even
 * after another failure, so a verb can report several items and continue.
 * Returns whether this call succeeded, whatever came before. */
bool cli_check(struct cli *cli, enum err err);
/* Takes the exit code of a call that prints its own failures. Returns
 * cli_is_ok(). */
bool cli_take_code(struct cli *cli, int code);
/* Each prints the reason on stderr. The exit codes are 1 and 2. */
void cli_fail(struct cli *cli, const char *format, ...) PRINTF_LIKE(2, 3);
void cli_misuse(struct cli *cli, const char *format, ...) PRINTF_LIKE(2, 3);
/* Closes the client, frees the place, and returns the exit code. */
int cli_end(struct cli *cli);

/* The value of an option. A value outside min to max is misuse. Returns
 * `otherwise` if the option is absent, and after any failure. */
int64_t cli_number(struct cli *cli, const char *name, int64_t min, int64_t max,
                   int64_t otherwise);

/* Opens the Kafka client that the options of CLI_SERVER name, once. */
MUST_USE bool cli_open_client(struct cli *cli);
/* Finds the broker that the options of CLI_DATA name, once: folder_find(). */
MUST_USE bool cli_find_place(struct cli *cli);
/* The place of the cluster that the open client talks to; without a client,
 * that of cli_find_place(). NULL: the cluster takes no verbs from here; see
 * why. */
const char *cli_place_of_client(struct cli *cli, struct why *why);

/* Whether standard input is a terminal. */
bool cli_can_ask(void);
/* Whether cli_agree() needs an answer: no step has failed and --yes is absent.
 * For a verb that prints a preview or builds a costly question only then. */
bool cli_must_ask(const struct cli *cli);
/* It is misuse if an answer is needed and there is no terminal. For a verb that
 * refuses early or in its own words. lead: comes before "there is no terminal
 * to ask on: say --yes". Returns cli_is_ok(). */
bool cli_require_terminal(struct cli *cli, const char *lead);
/* Whether the verb may go on: --yes is given, or the user answers y. Any other
 * answer fails the command, and prints `declined`, such as "nothing was
 * changed". Without a terminal it reports misuse, and the message starts with
 * `declined`. */
MUST_USE bool cli_agree(struct cli *cli, const char *declined,
                        const char *question);

/* Prints "tidemark: " and the reason on stderr, and returns ARGS_FAILED. For
 * code that has no struct cli. */
int cli_failed(const struct why *why);

/* The table of commands in commands.c. */
extern const struct args_group cli_commands;

#endif

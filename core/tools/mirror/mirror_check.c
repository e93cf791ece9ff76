/* mirror_check.c - has the controller's worker compare a mirror with its
 * source.
 */
#include "tools/client/ask.h"
#include "tools/client/client.h"
#include "tools/mirror/mirror_commands.h"

#include <poll.h>

enum { CHECK_WAIT_MS = 60000, CHECK_POLL_MS = 50 };

struct checking {
    struct cli *cli;
    struct jsontree *answer;
};

static void check_take(void *arg, const struct jsontree *row, struct str line)
{
    struct checking *it = arg;

    (void)row;
    cli_check(it->cli, jsontree_parse(line, it->cli->args->arena, &it->answer,
                                      &it->cli->why));
}

struct mirror_check mirror_check_ask(struct cli *cli, bool resumes)
{
    struct arena *arena = cli->args->arena;
    int64_t deadline_ms = client_now_ms() + CHECK_WAIT_MS;
    struct checking it = {cli, ARENA_NEW(arena, struct jsontree)};
    struct mirror_check check = {.row = it.answer};

    while (cli_is_ok(cli) && check.row->kind == JSONTREE_NULL &&
           check.problem == NULL) {
        struct str request = JSON_PRINT(
            arena, JSON_WORD("verb", "mirror.check"),
            JSON_WORD("mirror", cli->args->operands[0]),
            JSON_NUMBER("round", jsontree_number(it.answer, "round")),
            JSON_NUMBER("term", jsontree_number(it.answer, "term")),
            JSON_IF(resumes, JSON_BOOL("resume", true)));
        enum err err;

        (void)poll(NULL, 0, CHECK_POLL_MS);
        err = ask(cli->place, request, check_take, &it, &cli->why);
        check.row = jsontree_member(it.answer, "check");
        check.worker = jsontree_number(it.answer, "worker");
        check.problem = jsontree_bytes(check.row, "problem", arena).ptr;
        if (check.problem == NULL && client_now_ms() > deadline_ms) {
            check.problem = err ? arena_str(arena, str_of(cli->why.text)).ptr
                                : "no round has ended within 60 s";
        } else if (err != ERR_INVALID) {
            cli_check(cli, err);
        }
    }
    return check;
}

/* mirror_resume_verb.c - `tidemark mirror resume`. */
#include "tools/cli/print.h"
#include "tools/mirror/mirror_commands.h"

/* Prints the topics that are new in `seen`. Returns how many have got an
 * answer.
 */
static int resume_print(struct cli *cli, const struct jsontree *check,
                        struct map *seen)
{
    struct arena *arena = cli->args->arena;
    int count = 0;

    for (struct jsontree *at = jsontree_member(check, "resumed")->first;
         at != NULL; at = at->next) {
        struct str topic = jsontree_bytes(at, "topic", arena);
        struct str result = jsontree_bytes(at, "result", arena);
        struct str reason = jsontree_bytes(at, "reason", arena);

        if (map_put(seen, arena_printf(arena, "%s %s", topic.ptr, result.ptr),
                    at) != NULL) {
            continue;
        }
        count += !str_eq(result, STR_LIT("unknown"));
        cli_take_code(cli, reason.len > 0 ? ARGS_FAILED : ARGS_DONE);
        if (args_has(cli->args, "json")) {
            JSON_WRITE(stdout, JSON_TREE(NULL, at));
        } else {
            print_field(stdout,
                        arena_printf(arena, "%s: %s%s%s", topic.ptr, result.ptr,
                                     reason.len > 0 ? ": " : "",
                                     reason.len > 0 ? reason.ptr : ""));
        }
        putchar('\n');
    }
    return count;
}

/* A round compares for some seconds, so many topics need several. */
int mirror_verb_resume(const struct args *args)
{
    struct cli cli = {.args = args};
    struct mirror_check check = {0};
    struct map seen = {0};

    if (mirror_verb_read(&cli) != NULL) {
        fputs("Comparing the last records with the source ...\n", stderr);
        do {
            check = mirror_check_ask(&cli, true);
        } while (resume_print(&cli, check.row, &seen) > 0 &&
                 check.problem != NULL);
    }
    if (check.problem != NULL) {
        cli_fail(&cli, "the mirror is still waiting: %s", check.problem);
    } else if (cli_is_ok(&cli) && map_count(&seen) == 0 &&
               !args_has(args, "json")) {
        puts("Nothing to do: no copy waits for a comparison.");
    } else if (!cli_is_ok(&cli) && map_count(&seen) > 0) {
        fputs("`tidemark mirror status` has the remedy for a stopped topic.\n",
              stderr);
    }
    map_fini(&seen);
    return cli_end(&cli);
}

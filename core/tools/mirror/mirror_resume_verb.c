/* mirror_resume_verb.c - `tidemark mirror resume`. */
#include "tools/cli/print.h"
#include "tools/mirror/mirror_commands.h"

static bool resume_is(const struct jsontree *row, const char *result)
{
    return str_eq(jsontree_member(row, "result")->text, str_of(result));
}

static void resume_print(const struct args *args, const struct jsontree *row)
{
    struct str reason = jsontree_bytes(row, "reason", args->arena);

    if (args_has(args, "json")) {
        JSON_WRITE(stdout, JSON_TREE(NULL, row));
    } else {
        print_field(stdout,
                    arena_printf(args->arena, "%s: %s%s%s",
                                 jsontree_bytes(row, "topic", args->arena).ptr,
                                 jsontree_bytes(row, "result", args->arena).ptr,
                                 reason.len > 0 ? ": " : "",
                                 reason.len > 0 ? reason.ptr : ""));
    }
    putchar('\n');
}

/* Prints the new answers of a round, and notes their rows by topic. Returns
 * whether another round can answer more. */
static bool resume_take(const struct args *args, const struct jsontree *check,
                        struct map *rows)
{
    bool has_news = false;
    bool has_unknown = false;

    for (struct jsontree *at = jsontree_member(check, "resumed")->first;
         at != NULL; at = at->next) {
        struct str topic = jsontree_member(at, "topic")->text;

        if (map_find(rows, topic) != NULL) {
            continue;
        }
        if (resume_is(at, "unknown")) {
            has_unknown = true;
        } else {
            has_news = true;
            (void)map_put(rows, topic, at);
            resume_print(args, at);
        }
    }
    return has_news && has_unknown;
}

/* A round compares for some seconds, so many topics need several. */
int mirror_verb_resume(const struct args *args)
{
    struct cli cli = {.args = args};
    struct mirror_check check = {0};
    struct map rows = {0};
    bool has_stopped = false;
    struct str topic;
    void *row;

    if (mirror_verb_read(&cli) != NULL) {
        fputs("Comparing the last records with the source ...\n", stderr);
        do {
            check = mirror_check_ask(&cli, true);
        } while (resume_take(args, check.row, &rows));
    }
    for (struct jsontree *at =
             check.row ? jsontree_member(check.row, "resumed")->first : NULL;
         at != NULL; at = at->next) {
        topic = jsontree_member(at, "topic")->text;
        if (map_find(&rows, topic) == NULL) { /* it is still unknown */
            (void)map_put(&rows, topic, at);
            resume_print(args, at);
        }
    }
    for (size_t at = 0; map_next(&rows, &at, &topic, &row);) {
        has_stopped |= resume_is(row, "stopped");
        cli_take_code(&cli,
                      resume_is(row, "resumed") ? ARGS_DONE : ARGS_FAILED);
    }
    if (check.problem != NULL) {
        cli_fail(&cli, "the mirror is still waiting: %s", check.problem);
    } else if (has_stopped) {
        fputs("`tidemark mirror status` has the remedy for a stopped topic.\n",
              stderr);
    } else if (cli_is_ok(&cli) && map_count(&rows) == 0 &&
               !args_has(args, "json")) {
        puts("Nothing to do: no copy waits for a comparison.");
    }
    map_fini(&rows);
    return cli_end(&cli);
}

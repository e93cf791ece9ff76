/* schema_rollback_verb.c - schema rollback: withdraws the later versions. */
#include "base/array.h"
#include "tools/schema/schema_client.h"
#include "tools/schema/schema_commands.h"
#include <inttypes.h>

/* version: empty for the list of the subject's versions. */
static const struct jsontree *rollback_send(struct cli *cli, const char *method,
                                            struct str version)
{
    struct arena *arena = cli->args->arena;
    struct str target = registry_script_target(
        arena, "/subjects/", str_of(cli->args->operands[0]),
        registry_script_target(arena, "/versions/", version, "").ptr);

    return schema_client_need(
        cli, schema_client_send(cli, method, target, STR_NULL));
}

static void rollback_delete(struct cli *cli, int64_t version)
{
    const struct args *args = cli->args;
    bool is_real = !args_has(args, "dry-run");

    if (is_real) {
        rollback_send(cli, "DELETE",
                      arena_printf(args->arena, "%" PRId64, version));
    }
    if (cli_is_ok(cli) && args_has(args, "json")) {
        JSON_ROW(stdout, JSON_WORD("subject", args->operands[0]),
                 JSON_NUMBER("version", version),
                 JSON_BOOL("deleted", is_real));
    } else if (cli_is_ok(cli)) {
        printf("%s version %" PRId64 " of %s\n",
               is_real ? "deleted" : "would delete", version,
               args->operands[0]);
    }
}

int schema_verb_rollback(const struct args *args)
{
    struct cli cli = {.args = args};
    int64_t *later = NULL;
    size_t count = 0;
    struct str question;
    int64_t kept;

    if (args->operands[1][0] == '\0') {
        cli_misuse(&cli, "the version is empty");
    }
    schema_client_latest(&cli, str_of(args->operands[0]), false);
    kept = jsontree_number(
        rollback_send(&cli, "GET", str_of(args->operands[1])), "version");
    for (const struct jsontree *at =
             rollback_send(&cli, "GET", STR_LIT(""))->first;
         at != NULL; at = at->next) {
        if (at->whole > kept) {
            *ARRAY_PUSH_LEAN(args->arena, later, count) = at->whole;
        }
    }
    question = arena_printf(args->arena, "delete %zu later version%s?", count,
                            count == 1 ? "" : "s");
    if (count == 0 && cli_is_ok(&cli)) {
        fprintf(stderr, "version %" PRId64 " is already the latest\n", kept);
    } else if (args_has(args, "dry-run") ||
               cli_agree(&cli, "nothing was deleted", question.ptr)) {
        /* The newest goes first, because it may refer to an older version. */
        while (count > 0) {
            rollback_delete(&cli, later[--count]);
        }
    }
    return cli_end(&cli);
}

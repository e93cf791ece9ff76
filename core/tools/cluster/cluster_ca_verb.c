/* cluster_ca_verb.c - cluster renew-ca. */
#include "tools/cluster/ops_commands.h"

#include "tools/client/ask.h"
#include "tools/cluster/cluster_verb.h"

static void ca_print(void *arg, const struct jsontree *row, struct str text)
{
    const struct cluster_verb *job = arg;
    bool finishes = args_has(job->cli.args, "finish");
    struct str path = jsontree_member(row, "ca")->text;

    (void)text;
    if (job->is_json) {
        JSON_ROW(stdout, JSON_TEXT("ca", path),
                 JSON_BOOL("finished", finishes));
    } else if (finishes) {
        printf("The brokers use the new CA, and %.*s has only that one.\n"
               "If the old key has leaked, give all clients this file again.\n",
               STR_ARG(path));
    } else {
        printf("%.*s has the old CA and a new one. Give it to all clients,\n"
               "then run `tidemark cluster renew-ca --finish`.\n",
               STR_ARG(path));
    }
}

int cluster_verb_renew_ca(const struct args *args)
{
    struct cluster_verb job = {.cli.args = args};
    bool finishes = args_has(args, "finish");
    enum err err = ERR_NONE;

    if (!cluster_begin(&job)) {
        return cli_end(&job.cli);
    }
    if (!finishes ||
        cli_agree(
            &job.cli, "nothing was changed",
            "clients without the new ca.crt will fail to connect; go on?")) {
        err =
            ask(job.view.folder,
                JSON_PRINT(args->arena, JSON_WORD("verb", "security.renew_ca"),
                           JSON_BOOL("finish", finishes)),
                ca_print, &job, &job.cli.why);
    }
    return cluster_end(&job, err);
}

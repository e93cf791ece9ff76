/* plugin_rollback_verb.c - plugin rollback: shows the plan, asks, and has the
 * broker carry it out. */
#include "tools/client/ask.h"
#include "tools/plan/apply_send.h"
#include "tools/cli/cli_private.h"
#include "tools/plan/planned.h"
#include "tools/plugin/plugin_verb.h"
#include "tools/plugin/rollback.h"

/* The results of the steps. */
struct rollback_tally {
    bool is_json;
    size_t done;
};

/* apply_send()'s told */
static void rollback_told(void *arg, const struct plan_item *item,
                          struct str error)
{
    struct rollback_tally *tally = arg;
    struct why why;

    if (tally->is_json) {
        apply_print_result(item, error);
    }
    if (str_is_null(error)) {
        tally->done++;
        return;
    }
    (void)why_set(&why, ERR_INVALID, "%.*s%s%s: %.*s", STR_ARG(item->name),
                  item->name.len > 0 ? " " : "",
                  item->part == NULL ? resource_noun(item->resource)
                                     : item->part,
                  STR_ARG(error));
    (void)cli_failed(&why);
}

static void rollback_send(struct cli *cli, const struct rollback *rollback)
{
    struct rollback_tally tally = {.is_json = args_has(rollback->args, "json")};
    const struct apply_send send = {.folder = cli->place,
                                    .plan = &rollback->plan,
                                    .args = rollback->args,
                                    .told = rollback_told,
                                    .arg = &tally};
    size_t count = rollback->plan.count;

    /* Other brokers may not have read the edit that is undone here. At their
     * next SIGHUP it would look newer than the rollback. Brokers of an older
     * release refuse the verb, which must not stop the rollback. */
    (void)!ask(send.folder, STR_LIT("{\"verb\":\"config.note\"}"), NULL, NULL,
               NULL);
    if (apply_send(&send, &cli->why) != ERR_NONE) {
        (void)cli_failed(&cli->why); /* the tally decides the exit code */
    }
    if (tally.done < count) {
        fprintf(
            stderr,
            "rolled back %zu of %zu; `tidemark plugin list` shows what runs\n",
            tally.done, count);
        cli_take_code(cli, ARGS_FAILED);
    } else if (!tally.is_json) {
        printf("Rolled back. Correct config.lua or the plugin before the next "
               "`tidemark apply`, which would undo this.\n");
    }
}

static void rollback_run(struct cli *cli, const struct rollback *rollback)
{
    planned_print_items(&rollback->plan, args_has(cli->args, "json"));
    fflush(stdout);
    if (rollback->plan.count == 0 || args_has(cli->args, "dry-run")) {
        return;
    }
    if (rollback->whole->blocked_reveals > 0) {
        fprintf(stderr, "nothing was rolled back: masked data would get a new "
                        "reader; if you want that, add --allow-reveal\n");
        cli_take_code(cli, ARGS_FAILED);
    } else if (cli_require_terminal(cli, "") &&
               cli_agree(cli, "nothing was rolled back", "roll back?")) {
        rollback_send(cli, rollback);
    }
}

int plugin_verb_rollback(const struct args *args)
{
    struct stored_plugin stored;
    struct rollback rollback = {.args = args, .stored = &stored};
    struct cli cli = {.args = args};

    rollback.wish.generation = cli_number(&cli, "generation", 1, INT32_MAX, 0);
    rollback.wish.change = cli_number(&cli, "change", 1, INT64_MAX, 0);
    if (rollback.wish.generation > 0 && rollback.wish.change > 0) {
        cli_misuse(&cli, "give --generation or --change, not both");
    }
    if (apply_send_check(args, &cli.why)) {
        cli_misuse(&cli, "%s", cli.why.text);
    }
    if (stored_plugin_open(&cli, true, &stored)) {
        if (cli_check(&cli, rollback_plan(&rollback, &cli.why))) {
            rollback_run(&cli, &rollback);
        }
        rollback_fini(&rollback);
        stored_plugin_close(&stored);
    }
    return cli_end(&cli);
}

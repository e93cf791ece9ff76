/* plugin_rollback_verb.c - plugin rollback: shows the plan, asks, and has the
 * broker carry it out. */
#include "admin/ask.h"
#include "cli/apply_send.h"
#include "cli/cli_private.h"
#include "cli/planned.h"
#include "cli_plugin/plugin_verb.h"
#include "cli_plugin/rollback.h"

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
    (void)why_set(&why, ERR_INVALID, "%.*s%s%s: %.*s", STR_ARG(item->topic),
                  item->topic.len > 0 ? " " : "", item->part, STR_ARG(error));
    (void)cli_failed(&why);
}

static int rollback_send(const struct rollback *rollback)
{
    struct rollback_tally tally = {.is_json = args_has(rollback->args, "json")};
    const struct apply_send send = {.folder = rollback->stored->folder,
                                    .plan = &rollback->plan,
                                    .told = rollback_told,
                                    .arg = &tally};
    size_t count = rollback->plan.count;
    struct why why = {""};

    /* Other brokers may not have read the edit that is undone here. At their
     * next SIGHUP it would look newer than the rollback. Brokers of an older
     * release refuse the verb, which must not stop the rollback. */
    (void)!ask(send.folder, STR_LIT("{\"verb\":\"config.note\"}"), NULL, NULL,
               NULL);
    if (apply_send(&send, &why) != ERR_NONE) {
        (void)cli_failed(&why);
    }
    if (tally.done < count) {
        fprintf(
            stderr,
            "rolled back %zu of %zu; `tidemark plugin list` shows what runs\n",
            tally.done, count);
        return ARGS_FAILED;
    }
    if (!tally.is_json) {
        printf("Rolled back. Correct config.lua or the plugin before the next "
               "`tidemark apply`, which would undo this.\n");
    }
    return ARGS_DONE;
}

static int rollback_run(const struct rollback *rollback)
{
    const struct args *args = rollback->args;

    planned_print_items(&rollback->plan, args_has(args, "json"));
    fflush(stdout);
    if (rollback->plan.count == 0 || args_has(args, "dry-run")) {
        return ARGS_DONE;
    }
    if (!args_has(args, "yes") && !cli_can_ask()) {
        return args_misused(args->command,
                            "there is no terminal to ask on: say --yes");
    }
    if (!args_has(args, "yes") && !cli_confirm("roll back?")) {
        fputs("nothing was rolled back\n", stderr);
        return ARGS_FAILED;
    }
    return rollback_send(rollback);
}

int plugin_verb_rollback(const struct args *args)
{
    struct stored_plugin stored;
    struct rollback rollback = {.args = args, .stored = &stored};
    struct why why = {""};
    int code;

    if (!args_number(args, "generation", 1, INT32_MAX, 0,
                     &rollback.wish.generation) ||
        !args_number(args, "change", 1, INT64_MAX, 0, &rollback.wish.change)) {
        return ARGS_MISUSED;
    }
    if (rollback.wish.generation > 0 && rollback.wish.change > 0) {
        return args_misused(args->command,
                            "give --generation or --change, not both");
    }
    if (!stored_plugin_open(args, true, &stored)) {
        return ARGS_FAILED;
    }
    code = rollback_plan(&rollback, &why) != ERR_NONE ? cli_failed(&why)
                                                      : rollback_run(&rollback);
    rollback_fini(&rollback);
    stored_plugin_close(&stored);
    return code;
}

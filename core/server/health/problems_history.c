/* problems_history.c - missing samples of `lag_history`, and a history that is
 * shorter than history.keep. `group reset --as-of` needs those samples. */
#include "server/health/problems.h"

#include "base/units.h"
#include "config/settings/settings.h"
#include "server/health/lag_report.h"

#define HISTORY_DELETE "run `tidemark group delete --unused 30d`"

static const char *const history_remedies[] = {
    [HISTORY_LACKS_ROOM] = "raise history.size, or " HISTORY_DELETE,
    [HISTORY_CANNOT_WRITE] =
        "free space on its disk, and check that it may write history.db",
    [HISTORY_CANNOT_READ] =
        "see whether `tidemark sql \"select count(lag) "
        "from lag\"` works there; with many groups, " HISTORY_DELETE,
    [HISTORY_IS_SLOW] = "raise history.every, or " HISTORY_DELETE,
};

static void history_add_short(struct problems *problems, int32_t broker)
{
    const struct settings *settings = problems->options->settings;
    struct arena *arena = problems->arena;
    int64_t kept_ms = MAX(problems->options->history->kept_ms, (int64_t)1000);
    double needed = 1.25 * (double)settings->history.bytes *
                    (double)settings->history.keep_ms / (double)kept_ms;

    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_HISTORY,
            .cause = "short",
            .text = arena_printf(
                arena,
                "history.size cuts lag_history on broker %d to %s, although "
                "history.keep is %s",
                broker, units_duration_about(arena, kept_ms),
                units_duration_about(arena, settings->history.keep_ms)),
            .remedy = arena_printf(
                arena,
                "raise history.size to about %.0fMiB, raise history.every, "
                "lower history.keep, or " HISTORY_DELETE,
                needed / (1 << 20) + 1)});
}

void problems_find_short_history(struct problems *problems)
{
    const struct lag_report *report = problems->options->history;
    struct controller *controller = problems->options->controller;
    int32_t broker = controller_node_id(controller);

    if (report == NULL) {
        return;
    }
    if (report->fault != HISTORY_IS_WELL) {
        problems_add(problems,
                     &(struct problem){
                         .kind = PROBLEM_HISTORY,
                         .cause = "missing",
                         .text = arena_printf(
                             problems->arena,
                             "broker %d misses samples of lag_history: %s",
                             broker, report->why.text),
                         .remedy = str_of(history_remedies[report->fault])});
    }
    if (env_wall_ms(loop_env(controller_loop(controller))) <
        report->short_until_ms) {
        history_add_short(problems, broker);
    }
}

/* apply_verb.c - apply: prints the plan, asks, and has the broker carry it out.
 *
 * Each failure is a line on stderr, then a line says how much was done. */
#include "base/jsonwrite.h"
#include "base/streams.h"
#include "tools/plan/apply_send.h"
#include "tools/cli/cli_private.h"
#include "tools/plan/planned.h"
#include "tools/plan/planned_alerts.h"
#include "tools/cli/print.h"
#include "config/plan/plan_text.h"
#include "config/plan/policy_text.h"
#include "config/plan/plan_wait_core.h"
#include "config/plan/policy_order_core.h"
#include "config/plan/subjects_write.h"
#include "tools/client/ask.h"
#include <stdio.h>
#include <unistd.h>

enum {
    APPLY_ERRORS_MAX = 20,     /* lines; the same cause can fail thousands */
    APPLY_PROGRESS_MS = 1000,  /* shorter work shows no progress */
    APPLY_PROGRESS_EVERY = 64, /* steps */
};

struct apply {
    size_t count; /* steps of the plan */
    size_t done;
    size_t failed;
    bool is_json;
    bool has_terminal;
    int64_t begun_ms;
    struct plan_unapplied unapplied;
};

/* "1 change", "2,000 changes" */
static const char *apply_changes(struct arena *arena, size_t count)
{
    return arena_printf(arena, "%s change%s",
                        print_number(arena, (int64_t)count).ptr,
                        count == 1 ? "" : "s")
        .ptr;
}

static void apply_show_progress(const struct apply *apply)
{
    struct arena arena = {0};

    if (apply->has_terminal && apply->done % APPLY_PROGRESS_EVERY == 0 &&
        client_now_ms() - apply->begun_ms >= APPLY_PROGRESS_MS) {
        streams_clear_line();
        fprintf(stderr, "applied %s of %s ",
                print_number(&arena, (int64_t)apply->done).ptr,
                apply_changes(&arena, apply->count));
    }
    arena_reset(&arena);
}

static void apply_clear_progress(const struct apply *apply)
{
    if (apply->has_terminal) {
        streams_clear_line();
    }
}

void apply_print_result(const struct plan_item *item, struct str error)
{
    JSON_ROW(stdout, JSON_WORD("kind", "result"),
             JSON_TEXT("topic", item->name), JSON_WORD("part", item->part),
             JSON_TEXT("error", error));
}

/* "topic orders partitions" */
static const char *apply_subject(const struct plan_item *item,
                                 struct arena *arena)
{
    switch (item->resource) {
    case RESOURCE_TOPIC:
    case RESOURCE_VIEW:
    case RESOURCE_PIPELINE:
        break;
    case RESOURCE_GROUPS:
        return "groups";
    case RESOURCE_DEFAULTS:
        return "the defaults";
    }
    return arena_printf(arena, "%s %.*s%s%s", resource_noun(item->resource),
                        STR_ARG(item->name), item->part == NULL ? "" : " ",
                        item->part == NULL ? "" : item->part)
        .ptr;
}

static void apply_print_error(const struct apply *apply,
                              const struct plan_item *item, struct str error)
{
    struct arena arena = {0};
    struct why why;

    apply_clear_progress(apply);
    (void)why_set(&why, ERR_INVALID, "%s:%d: %s: %.*s",
                  item->file == NULL ? "--set" : item->file, item->line,
                  apply_subject(item, &arena), STR_ARG(error));
    (void)cli_failed(&why);
    arena_reset(&arena);
}

/* apply_send()'s told */
static void apply_told(void *arg, const struct plan_item *item,
                       struct str error)
{
    struct apply *apply = arg;

    if (apply->is_json) {
        apply_print_result(item, error);
    }
    if (!str_is_null(error)) {
        plan_unapplied_add_item(&apply->unapplied, item);
    }
    if (str_is_null(error)) {
        apply->done++;
        apply_show_progress(apply);
    } else if (++apply->failed <= APPLY_ERRORS_MAX) {
        apply_print_error(apply, item, error);
    }
}

static void apply_print_policy_result(const struct policy_item *item,
                                      struct str error)
{
    struct arena arena = {0};
    struct str text =
        arena_printf(&arena, "%s: %s", policy_subject(item, &arena).ptr,
                     policy_text(item, &arena).ptr);

    JSON_ROW(stdout, JSON_WORD("kind", "result"),
             JSON_WORD("part", policy_part(item->change.kind)),
             JSON_TEXT("text", text), JSON_TEXT("error", error));
    arena_reset(&arena);
}

static void apply_policy(const char *folder, const struct policy_plan *policy,
                         struct apply *apply)
{
    struct policy_asker asker = planned_policy_asker(folder);
    size_t count = policy_count_changes(policy);
    struct why why = {""};
    size_t done = 0;
    enum err err = policy_ask_apply(&asker, policy, &done, &why);

    for (size_t i = 0; apply->is_json && i < count; i++) {
        apply_print_policy_result(&policy->items[i],
                                  i < done ? STR_NULL : str_of(why.text));
    }
    apply->done += MIN(done, count);
    /* The steps after `count` only update line numbers, so their failure is
     * harmless. */
    if (err != ERR_NONE && done < count) {
        (void)why_wrap(&why, err, "security");
        (void)cli_failed(&why);
    }
}

/* Sends either the deletions or the other steps. Returns false at the first
 * failure, because later steps may refer to that version. */
static bool apply_subjects(const char *folder, const struct subjects_plan *plan,
                           bool deletes, struct apply *apply,
                           struct arena *arena)
{
    if (!deletes && subjects_count_steps(plan) > 0) {
        /* Else an unread edit of a broker's config would look newer. */
        (void)!ask(folder, STR_LIT("{\"verb\":\"config.note\"}"), NULL, NULL,
                   NULL);
    }
    for (size_t i = 0; i < plan->count; i++) {
        const struct subject_item *item = &plan->items[i];
        struct str error;

        if (item->action > SUBJECT_DELETE ||
            (item->action == SUBJECT_DELETE) != deletes) {
            continue;
        }
        error = apply_send_subject(folder, &item->request, arena);
        if (apply->is_json) {
            JSON_ROW(stdout, JSON_WORD("kind", "result"),
                     JSON_TEXT("subject", item->subject),
                     JSON_WORD("part", item->part), JSON_TEXT("error", error));
        }
        if (!str_is_null(error)) {
            apply_clear_progress(apply);
            fprintf(stderr, "tidemark: %s\n",
                    subjects_line(item, error, arena));
            return false;
        }
        apply->done++;
        apply_show_progress(apply);
    }
    return true;
}

static void apply_alert(const char *folder, const struct alert_item *item,
                        struct apply *apply)
{
    struct why why;
    enum err err = planned_alerts_send(item, folder, &why);

    if (apply->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "result"),
                 JSON_TEXT("alert", item->rule.name),
                 JSON_WORD("error", err ? why.text : NULL));
    }
    if (err) {
        (void)why_wrap(&why, err, "%s:%d: alert %s", item->file, item->line,
                       item->rule.name.ptr);
        (void)cli_failed(&why);
    } else {
        apply->done++;
    }
}

/* Deletions come first, because they make room. */
static void apply_alerts(const char *folder, const struct alert_plan *plan,
                         struct apply *apply)
{
    if (alert_plan_count_steps(plan) > 0) {
        /* Else an unread edit of a broker's config would look newer. */
        (void)!ask(folder, STR_LIT("{\"verb\":\"config.note\"}"), NULL, NULL,
                   NULL);
    }
    for (enum alert_action action = 0; action <= ALERT_CHANGE; action++) {
        for (size_t i = 0; i < plan->count; i++) {
            if (plan->items[i].action == action) {
                apply_alert(folder, &plan->items[i], apply);
            }
        }
    }
}

/* Returns the changes of security that need not wait for a failed step, and
 * reports the others. */
static struct policy_plan apply_withhold(const struct apply *apply,
                                         const struct policy_plan *policy,
                                         struct arena *arena)
{
    struct policy_plan rest = *policy;
    struct why why;

    rest.items = arena_array(arena, policy->count, sizeof(*rest.items));
    rest.count = 0;
    for (size_t i = 0; i < policy->count; i++) {
        const struct policy_item *item = &policy->items[i];

        if (!plan_must_wait((struct plan_change){.security = item},
                            &apply->unapplied, &why)) {
            rest.items[rest.count++] = *item;
            continue;
        }
        rest.counts[item->action]--;
        if (apply->is_json) {
            apply_print_policy_result(item, str_of(why.text));
        }
        (void)why_wrap(&why, ERR_INVALID, "%s: %s",
                       policy_subject(item, arena).ptr,
                       policy_text(item, arena).ptr);
        (void)cli_failed(&why);
    }
    return rest;
}

/* The last lines. */
static int apply_end(const struct apply *apply, struct arena *arena)
{
    if (apply->failed > APPLY_ERRORS_MAX) {
        fprintf(stderr, "tidemark: %zu more errors\n",
                apply->failed - APPLY_ERRORS_MAX);
    }
    if (apply->done == apply->count) {
        if (!apply->is_json) {
            printf("Applied %s.\n", apply_changes(arena, apply->count));
        }
        return ARGS_DONE;
    }
    fprintf(stderr,
            "applied %s of %s; `tidemark plan` shows what is left to do\n",
            print_number(arena, (int64_t)apply->done).ptr,
            apply_changes(arena, apply->count));
    return ARGS_FAILED;
}

/* The first apply after an upgrade brings the rules that could stop a client.
 * A broker of an earlier version has none that wait. */
static void apply_note(struct cli *cli, const char *folder)
{
    enum err err = ask(folder, STR_LIT("{\"verb\":\"cluster.note_apply\"}"),
                       NULL, NULL, &cli->why);

    cli_check(cli, err == ERR_UNKNOWN_VERB ? ERR_NONE : err);
}

/* policy_order_core.h says which changes of security come before the topics.
 * No request follows the other ones, because they may lock the caller out. */
static int apply_run(struct cli *cli, const char *folder,
                     const struct plan *plan, struct apply *apply)
{
    const struct args *args = cli->args;
    struct arena *arena = args->arena;
    struct apply_send send = {.folder = folder,
                              .plan = plan,
                              .args = args,
                              .told = apply_told,
                              .arg = apply};
    const struct policy_plan *policy = &plan->policy;
    struct policy_plan early =
        policy_order_slice(policy, 0, policy->early_count);
    struct policy_plan late =
        policy_order_slice(policy, policy->early_count, policy->count);
    struct why why = {{0}};
    enum err err;

    apply->has_terminal = isatty(STDERR_FILENO) != 0;
    apply->unapplied.cause = PLAN_REQUEST_FAILED;
    apply->begun_ms = client_now_ms();
    err = policy_ask_prepare(&plan->policy, arena, &why);
    if (!err) {
        apply_policy(folder, &early, apply);
        if (apply->done < early.count ||
            !apply_subjects(folder, &plan->subjects, false, apply, arena)) {
            return apply_end(apply, arena);
        }
        err = apply_send(&send, &why);
    }
    /* A topic that has kept its serializers may still need its subject. */
    if (!err && apply->failed == 0) {
        (void)apply_subjects(folder, &plan->subjects, true, apply, arena);
    }
    apply_clear_progress(apply);
    if (err != ERR_NONE) {
        (void)cli_failed(&why);
    } else {
        struct policy_plan rest = apply_withhold(apply, &late, arena);

        apply_alerts(folder, &plan->alerts, apply);
        if (apply->done + policy_count_changes(&late) == apply->count) {
            apply_note(cli, folder);
        }
        apply_policy(folder, &rest, apply);
    }
    plan_unapplied_clear(&apply->unapplied);
    return apply_end(apply, arena);
}

/* Without the items that need another flag. */
static size_t apply_count(const struct plan *plan)
{
    size_t count = policy_count_changes(&plan->policy) +
                   subjects_count_steps(&plan->subjects) +
                   alert_plan_count_steps(&plan->alerts);

    for (int kind = 0; kind < PLAN_ERROR; kind++) {
        count += plan->kinds[kind];
    }
    return count;
}

/* Repeats the title, which a long plan has pushed off the screen. */
static bool apply_agree(struct cli *cli, const struct planned *planned,
                        const struct apply *apply)
{
    struct arena *arena = cli->args->arena;

    if (cli_must_ask(cli)) {
        fprintf(apply->is_json ? stderr : stdout, "\n%s\n", planned->title);
    }
    return cli_agree(
        cli, "nothing was applied",
        arena_printf(arena, "apply %s?", apply_changes(arena, apply->count))
            .ptr);
}

static void apply_tell_lacking(struct cli *cli, size_t count, const char *harm,
                               const char *flag)
{
    const char *command = cli->args->operand_count > 0 ? "plan --out" : "apply";

    if (count > 0) {
        fflush(stdout);
        fprintf(stderr,
                "nothing was applied: %s would %s; if you want that, run "
                "`tidemark %s` with %s\n",
                apply_changes(cli->args->arena, count), harm, command, flag);
        cli_take_code(cli, ARGS_FAILED);
    }
}

/* The effects were found for the whole plan, so no part of it is applied. */
static bool apply_check_flags(struct cli *cli, const struct plan *plan)
{
    apply_tell_lacking(cli, plan->blocked_losses, "delete records or replicas",
                       "--allow-delete");
    apply_tell_lacking(cli, plan->blocked_reveals,
                       "give masked data a new reader", "--allow-reveal");
    return plan->blocked_losses + plan->blocked_reveals == 0;
}

static void apply_tell_skipped(size_t count, const char *noun)
{
    if (count > 0) {
        fprintf(stderr,
                "tidemark: skipped the deletion of %zu %s%s, which is an "
                "error with strict = true: the plan names the missing flag\n",
                count, noun, count == 1 ? "" : "s");
    }
}

/* Fails the command if strict = true has held back deletions. */
static void apply_check_blocked(struct cli *cli, const struct plan *plan)
{
    fflush(stdout);
    apply_tell_skipped(plan->blocked_deletions, "topic");
    apply_tell_skipped(plan->blocked_users, "user");
    apply_tell_skipped(plan->blocked_subjects, "subject");
    apply_tell_skipped(plan->blocked_alerts, "alert");
    if (plan->blocked_deletions + plan->blocked_users + plan->blocked_subjects +
            plan->blocked_alerts >
        0) {
        cli_take_code(cli, ARGS_FAILED);
    }
}

static void apply_planned(struct cli *cli, const struct planned *planned)
{
    struct apply apply = {.count = apply_count(planned->plan),
                          .is_json = args_has(cli->args, "json")};
    size_t errors = planned->plan->kinds[PLAN_ERROR];

    planned_print(planned, apply.is_json);
    if (errors > 0) {
        fprintf(stderr, "nothing was applied: the plan has %zu error%s\n",
                errors, errors == 1 ? "" : "s");
        cli_take_code(cli, ARGS_FAILED);
        return;
    }
    if (args_has(cli->args, "dry-run") ||
        !apply_check_flags(cli, planned->plan)) {
        return;
    }
    if (apply.count == 0) {
        apply_policy(planned->folder, &planned->plan->policy, &apply);
        apply_note(cli, planned->folder);
    } else if (apply_agree(cli, planned, &apply)) {
        cli_take_code(cli,
                      apply_run(cli, planned->folder, planned->plan, &apply));
    }
    apply_check_blocked(cli, planned->plan);
}

/* The plan was reviewed, so there is no question. */
static void apply_saved(struct cli *cli, const struct plan_file *file)
{
    const struct args *args = cli->args;
    struct apply apply = {.count = apply_count(&file->plan),
                          .is_json = args_has(args, "json")};

    if (file->plan.blocked > 0 &&
        (args_has(args, "allow-delete") || args_has(args, "allow-reveal") ||
         args_has(args, "force"))) {
        cli_misuse(cli, "a flag cannot add a change to a saved plan: give "
                        "the flag to `tidemark plan`, and save it again");
        return;
    }
    if (!cli_find_place(cli) || !planned_check_saved(cli, cli->place, file)) {
        fputs("nothing was applied\n", stderr);
        return;
    }
    printf("%.*s", STR_ARG(apply.is_json ? file->json : file->text));
    fflush(stdout);
    if (args_has(args, "dry-run") || !apply_check_flags(cli, &file->plan)) {
        return;
    }
    if (apply.count > 0) {
        cli_take_code(cli, apply_run(cli, cli->place, &file->plan, &apply));
    } else {
        apply_policy(cli->place, &file->plan.policy, &apply);
        apply_note(cli, cli->place);
    }
    apply_check_blocked(cli, &file->plan);
}

static void apply_file(struct cli *cli, const char *path)
{
    struct plan_file file;

    if (cli_check(cli, plan_file_read(path, &file, &cli->why))) {
        apply_saved(cli, &file);
    }
    plan_file_close(&file);
}

int apply_verb(const struct args *args)
{
    struct cli cli = {.args = args};
    struct planned planned;

    if (apply_send_check(args, &cli.why)) {
        cli_misuse(&cli, "%s", cli.why.text);
    } else if (args->operand_count > 0) {
        apply_file(&cli, args->operands[0]);
    } else if ((args_has(args, "dry-run") || cli_require_terminal(&cli, "")) &&
               planned_open(&cli, &planned)) {
        apply_planned(&cli, &planned);
        planned_close(&planned);
    }
    return cli_end(&cli);
}

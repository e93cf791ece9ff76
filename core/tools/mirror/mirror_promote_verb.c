/* mirror_promote_verb.c - `tidemark mirror promote`.
 *
 * The question comes before the checks, so that a slow answer cannot make them
 * stale. */
#include "base/array.h"
#include "base/map.h"
#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/client/client.h"
#include "tools/mirror/mirror_commands.h"
#include "tools/mirror/promote_core.h"

#include <poll.h>

enum { PROMOTE_QUIET_MS = 5000 };

struct promote {
    struct cli cli;
    struct arena *arena;
    const char *mirror;
    bool is_forced;
    struct map all;     /* statuses, by topic */
    struct map chosen;  /* some of them */
    struct str *topics; /* their names */
    size_t count;
    const struct jsontree *before; /* the first check */
    const struct jsontree *after;  /* the second; NULL: there is none */
};

static struct str promote_text(const struct promote *p,
                               const struct jsontree *row, const char *name)
{
    return jsontree_bytes(row, name, p->arena);
}

static void promote_refuse(struct promote *p, struct promote_refusal refusal)
{
    const char *name = refusal.topic.len > 0 ? refusal.topic.ptr : p->mirror;

    cli_fail(&p->cli, "nothing was promoted:");
    print_field(stderr, arena_printf(p->arena, "  %s: %s: %s", name,
                                     refusal.word, refusal.reason.ptr));
    fputc('\n', stderr);
}

static void promote_add(struct promote *p, struct mirror_status *status)
{
    if (status->state == MIRROR_IS_PROMOTED ||
        map_put(&p->chosen, status->topic, status) != NULL) {
        return;
    }
    if (p->is_forced && !status->has_copy) {
        struct str reason = mirror_fault_line(p->arena, status->problem);

        promote_refuse(
            p, (struct promote_refusal){status->topic, "no copy", reason});
    }
    *ARRAY_PUSH_LEAN(p->arena, p->topics, p->count) = status->topic;
}

static void promote_choose(struct promote *p)
{
    const struct args *args = p->cli.args;
    struct mirror_status *first = mirror_verb_read(&p->cli);

    map_fini(&p->all);
    map_fini(&p->chosen);
    p->count = 0;
    for (struct mirror_status *at = first; at != NULL; at = at->next) {
        (void)map_put(&p->all, at->topic, at);
        if (args->operand_count == 1 && p->is_forced && !at->has_copy &&
            at->topic.len > 0) {
            printf("%s: skipped, because it has no copy\n", at->topic.ptr);
        } else if (args->operand_count == 1) {
            promote_add(p, at);
        }
    }
    for (size_t i = 1; i < args->operand_count && cli_is_ok(&p->cli); i++) {
        struct mirror_status *status =
            map_find(&p->all, str_of(args->operands[i]));

        if (status != NULL) {
            promote_add(p, status);
        } else {
            cli_fail(&p->cli,
                     "mirror \"%s\" has no topic \"%s\"; `tidemark mirror "
                     "status` lists its topics",
                     p->mirror, args->operands[i]);
        }
    }
}

static struct mirror_check promote_ask(struct promote *p)
{
    struct mirror_check check = mirror_check_ask(&p->cli, false);

    if (check.problem != NULL) {
        cli_fail(&p->cli,
                 "nothing was promoted, because the mirror is waiting: %s; if "
                 "the source is gone for good, use --force",
                 check.problem);
    }
    return check;
}

/* Sets `before`, and returns the second check. Both are by one process, so
 * they have the same source. The second check is the last step before the
 * promotion, because a silent broker can delay the reading of the states. */
static const struct jsontree *promote_watch(struct promote *p)
{
    struct mirror_check check = promote_ask(p);

    for (int i = 0; cli_is_ok(&p->cli); i++) {
        int64_t worker = check.worker;

        fputs("Watching the source for 5 s ...\n", stderr);
        p->before = check.row;
        (void)poll(NULL, 0, PROMOTE_QUIET_MS);
        promote_choose(p);
        check = promote_ask(p);
        if (worker == check.worker) {
            break;
        }
        if (i > 0) {
            cli_fail(&p->cli, "nothing was promoted, because the mirror keeps "
                              "restarting; see the controller's log");
        }
    }
    return check.row;
}

static struct promote_topic promote_describe(const struct promote *p,
                                             const struct mirror_status *status)
{
    const struct mirror_fault *masked = status->warnings;
    struct promote_topic topic = {
        .name = status->topic,
        .problem = mirror_fault_line(p->arena, status->problem)};

    if (status->state != MIRROR_IS_COPYING) {
        topic.state = mirror_status_names[status->state];
    } else if (status->problem != NULL) {
        topic.state = "unsafe";
    }
    while (masked != NULL && strcmp(masked->cause, "masked") != 0) {
        masked = masked->next;
    }
    topic.masked = mirror_fault_line(p->arena, masked);
    return topic;
}

/* Lists what readers would lack, and fails the command with all reasons. */
static void promote_check(struct promote *p)
{
    const struct jsontree *check = promote_watch(p);
    struct promote_topic *topics;
    struct promote_verdict verdict;

    if (!cli_is_ok(&p->cli)) {
        return;
    }
    p->after = check;
    for (struct jsontree *at = jsontree_member(check, "topics")->first;
         at != NULL && p->cli.args->operand_count == 1; at = at->next) {
        struct str topic = promote_text(p, at, "topic");

        if (map_find(&p->all, topic) == NULL) {
            struct mirror_status *added =
                ARENA_NEW(p->arena, struct mirror_status);

            added->topic = topic;
            added->problem = mirror_fault_new(p->arena, "new_topic", NULL,
                                              "the topic is new", "try again");
            promote_add(p, added);
        }
    }
    topics = arena_array(p->arena, p->count, sizeof(*topics));
    for (size_t i = 0; i < p->count; i++) {
        const struct mirror_status *status = map_find(&p->chosen, p->topics[i]);

        topics[i] = promote_describe(p, status);
    }
    verdict = promote_judge(
        &(struct promote_input){topics, p->count, p->before, check}, p->arena);
    if (verdict.count > 0) {
        promote_report_lacks(&p->cli, &p->chosen, check);
        (void)fflush(stdout);
    }
    for (size_t i = 0; i < verdict.count; i++) {
        promote_refuse(p, verdict.refusals[i]);
    }
}

static bool promote_agree(struct promote *p)
{
    for (size_t i = 0; i < p->count && p->is_forced; i++) {
        const struct mirror_status *status = map_find(&p->chosen, p->topics[i]);
        char time[PRINT_TIME_BYTES];

        if (status->lag < 0) {
            printf("%s: the lag is unknown\n", status->topic.ptr);
        } else {
            printf("%s: the last known lag is %lld, at %s\n", status->topic.ptr,
                   (long long)status->lag,
                   print_time(status->seen_at_ms, time));
        }
    }
    if (p->is_forced) {
        puts(
            "Records that are not copied yet will be missing, also those that "
            "the source got\nafter that time. Open transactions are aborted. "
            "Groups and queues repeat the\n"
            "records that they have read there since; that number is unknown.");
        promote_report_lacks(&p->cli, &p->chosen, NULL);
    }
    return args_has(p->cli.args, "dry-run") ||
           cli_agree(&p->cli, "nothing was promoted",
                     arena_printf(
                         p->arena,
                         "stop copying %zu topic%s of mirror \"%s\" for good?",
                         p->count, p->count == 1 ? "" : "s", p->mirror)
                         .ptr);
}

static void promote_print_check(struct promote *p)
{
    if (p->after == NULL) {
        return;
    }
    if (!promote_report_groups(&p->cli, &p->chosen, p->after)) {
        puts("The source shows no consumer of these topics. If there are some, "
             "check\n`groups`, and that the mirror's login may describe them.");
    }
    promote_report_lacks(&p->cli, &p->chosen, p->after);
}

static enum err promote_send(struct promote *p, const char *verb)
{
    return ask_change(p->cli.place,
                      JSON_GROUP(JSON_WORD("verb", verb),
                                 JSON_WORD("mirror", p->mirror),
                                 JSON_TEXTS("topics", p->topics, p->count),
                                 JSON_BOOL("force", p->is_forced)),
                      NULL, NULL, &p->cli.why);
}

/* A dry run also works with an older broker, and without the right to promote.
 */
static void promote_try(struct promote *p)
{
    enum err err = promote_send(p, "mirror.try_promote");

    if (err == ERR_UNKNOWN_VERB || err == ERR_DENIED ||
        cli_check(&p->cli, err)) {
        promote_print_check(p);
        puts("The topics can be promoted. Nothing was changed.");
    }
}

static void promote_store(struct promote *p, const struct map *waiting)
{
    struct cli later = p->cli;

    if (!cli_check(&p->cli, promote_send(p, "mirror.promote"))) {
        return;
    }
    promote_print_check(p);
    printf("Promoted %zu topic%s. %s, and "
           "start the clients\nwith this cluster's address. When all topics "
           "have moved, remove \"%s\" from `mirrors`.\n",
           p->count, p->count == 1 ? "" : "s",
           p->is_forced ? "Keep producers away from the source"
                        : "Revoke the right to write at the source",
           p->mirror);
    (void)fflush(stdout);
    if (!p->is_forced) { /* this round stores the source's final ends */
        (void)mirror_check_ask(&later, false);
    }
    promote_report_pipelines(&p->cli, waiting);
    if (p->is_forced && map_count(waiting) > 0) {
        puts("A pipeline's output and state may include the effects of records "
             "that were not\ncopied.");
    }
}

int mirror_verb_promote(const struct args *args)
{
    struct promote p = {.cli.args = args,
                        .arena = args->arena,
                        .mirror = args->operands[0],
                        .is_forced = args_has(args, "force")};
    struct map waiting = {0};

    promote_choose(&p);
    if (cli_is_ok(&p.cli) && p.count > 0) {
        waiting = promote_report_find_waiting(&p.cli);
    }
    if (cli_is_ok(&p.cli) && p.count > 0 && promote_agree(&p) && !p.is_forced) {
        promote_check(&p);
    }
    if (cli_is_ok(&p.cli) && p.count == 0) {
        puts("Nothing to do: there is no copy, or it is promoted already.");
    } else if (cli_is_ok(&p.cli) && args_has(args, "dry-run")) {
        promote_try(&p);
    } else if (cli_is_ok(&p.cli)) {
        promote_store(&p, &waiting);
    }
    map_fini(&waiting);
    map_fini(&p.all);
    map_fini(&p.chosen);
    return cli_end(&p.cli);
}

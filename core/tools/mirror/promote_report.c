/* promote_report.c - prints what a promotion means for readers and pipelines.
 */
#include "metadata/model/pipeline_core.h"
#include "server/workers/mirror_problems.h"
#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/client/client.h"
#include "tools/mirror/mirror_commands.h"

#include <poll.h>

enum {
    REPORT_START_MS = 20000,
    REPORT_POLL_MS = 100,
    REPORT_FAILURE_MS = 1500
};

struct report_pipelines {
    struct arena *arena;
    struct map rows; /* by name; that of the worker's broker, if there is one */
};

static void report_take_pipeline(void *arg, const struct jsontree *row,
                                 struct str line)
{
    struct report_pipelines *all = arg;
    struct str name = jsontree_member(row, "name")->text;
    struct jsontree *copy;

    if ((map_find(&all->rows, name) == NULL ||
         jsontree_number(row, "broker") >= 0) &&
        !jsontree_parse(line, all->arena, &copy, NULL)) {
        (void)map_put(&all->rows, name, copy);
    }
}

/* After an error, it has the pipelines of the brokers that have answered. */
static struct map report_ask_pipelines(struct cli *cli)
{
    struct report_pipelines all = {.arena = cli->args->arena};
    struct why why;

    (void)!ask(cli->place, STR_LIT("{\"verb\":\"live.pipelines\"}"),
               report_take_pipeline, &all, &why);
    return all.rows;
}

static bool report_is(const struct jsontree *row, const char *state)
{
    return str_eq(jsontree_member(row, "state")->text, str_of(state));
}

struct map promote_report_find_waiting(struct cli *cli)
{
    struct map all = report_ask_pipelines(cli);
    struct str name;
    void *row;

    for (size_t at = 0; map_next(&all, &at, &name, &row);) {
        if (!report_is(row, "paused") && (!report_is(row, "waiting") ||
                                          jsontree_number(row, "broker") < 0)) {
            (void)map_remove(&all, name);
        }
    }
    return all;
}

/* A first start may fail once, while the promoted topics get new leaders. */
static bool report_is_settled(const struct jsontree *row, int64_t waited_ms)
{
    return row == NULL || report_is(row, "running") ||
           report_is(row, "paused") ||
           jsontree_member(row, "loss")->text.len > 0 ||
           (!report_is(row, "starting") && waited_ms > REPORT_FAILURE_MS);
}

void promote_report_pipelines(struct cli *cli, const struct map *waiting)
{
    struct arena *arena = cli->args->arena;
    int64_t begun_ms = client_now_ms();
    bool is_settled = map_count(waiting) == 0;
    struct map now = {0};
    struct str name;
    void *value;

    while (!is_settled && client_now_ms() - begun_ms < REPORT_START_MS) {
        (void)poll(NULL, 0, REPORT_POLL_MS);
        map_fini(&now);
        now = report_ask_pipelines(cli);
        is_settled = true;
        for (size_t at = 0; map_next(waiting, &at, &name, &value);) {
            is_settled &= report_is_settled(map_find(&now, name),
                                            client_now_ms() - begun_ms);
        }
    }
    for (size_t at = 0; map_next(&now, &at, &name, &value);) {
        struct str error = jsontree_bytes(value, "error", arena);

        if (map_find(waiting, name) != NULL) {
            print_field(stdout,
                        arena_printf(arena, "Pipeline \"%.*s\" is %s%s%s.",
                                     STR_ARG(name),
                                     jsontree_bytes(value, "state", arena).ptr,
                                     error.len > 0 ? ": " : "",
                                     error.len > 0 ? error.ptr : ""));
            putchar('\n');
        }
    }
    map_fini(&now);
}

static void report_print(int *count, struct str text, struct str remedy)
{
    if ((*count)++ == 0) {
        puts("Readers of this cluster would lack:");
    }
    fputs("  ", stdout);
    print_field(stdout, text);
    fputs("\n    -> ", stdout);
    print_field(stdout, remedy);
    putchar('\n');
}

static void report_lacking_pipelines(struct cli *cli, const struct map *chosen,
                                     const struct jsontree *check, int *count)
{
    struct arena *arena = cli->args->arena;
    struct map known = report_ask_pipelines(cli);

    for (struct jsontree *at = jsontree_member(check, "groups")->first;
         at != NULL; at = at->next) {
        struct str name = pipeline_of_group(jsontree_bytes(at, "group", arena));

        name.len = name.len == 0 ? 0 : strcspn(name.ptr, " "); /* "(view V)" */
        if (name.len > 0 &&
            map_find(chosen, jsontree_member(at, "topic")->text) != NULL &&
            map_put(&known, name, at) == NULL) {
            report_print(
                count,
                arena_printf(arena, "the pipeline \"%.*s\"", STR_ARG(name)),
                STR_LIT("apply the source's config file here"));
        }
    }
    map_fini(&known);
}

/* How a group's offsets here differ from its progress at the source; null: they
 * do not. */
static struct str report_gap(struct arena *arena, const struct jsontree *row)
{
    long long skips = jsontree_number(row, "skips");
    long long repeats = jsontree_number(row, "repeats");

    if (jsontree_member(row, "kept_own")->whole) {
        return skips <= 0 && repeats <= 0
                   ? STR_NULL
                   : arena_printf(
                         arena,
                         "keeps its own offsets: it skips %lld records that "
                         "are unread at the source, and repeats %lld",
                         skips, repeats);
    }
    if (jsontree_member(row, "may_repeat")->whole) {
        return STR_LIT("may run finished jobs again; the source does not tell "
                       "how many (Kafka does from 4.2 on)");
    }
    return repeats <= 0
               ? STR_NULL
               : arena_printf(arena, "will run up to %lld finished jobs again",
                              repeats);
}

/* Returns the number of its warnings. */
static int report_gaps(struct arena *arena, const struct map *chosen,
                       const struct jsontree *check)
{
    int count = 0;

    for (const struct jsontree *at = jsontree_member(check, "groups")->first;
         at != NULL; at = at->next) {
        struct str topic = jsontree_bytes(at, "topic", arena);
        struct str gap = report_gap(arena, at);
        const char *remedy =
            jsontree_member(at, "kept_own")->whole
                ? "that is right if the group has moved here; otherwise give "
                  "it the source's offsets with `tidemark group reset`"
                : "drain the queue at the source; if no job is open there and "
                  "this remains, run `tidemark group reset --to end` after the "
                  "promotion, before producers start";

        if (!str_is_null(gap) && map_find(chosen, topic) != NULL) {
            print_field(stdout,
                        arena_printf(arena, "warning: %s: \"%s\" %s", topic.ptr,
                                     jsontree_bytes(at, "group", arena).ptr,
                                     gap.ptr));
            printf("\n  -> %s\n", remedy);
            count++;
        }
    }
    return count;
}

void promote_report_lacks(struct cli *cli, const struct map *chosen,
                          const struct jsontree *check)
{
    struct arena *arena = cli->args->arena;
    struct mirror_problems warnings = {0};
    int gaps = check != NULL ? report_gaps(arena, chosen, check) : 0;
    int count = 0;
    struct str name;
    void *status;

    for (size_t at = 0; map_next(chosen, &at, &name, &status);) {
        mirror_problems_add_warnings(&warnings, status, MIRROR_NOTE);
    }
    for (const struct mirror_problem *p = warnings.first; p != NULL;
         p = p->next) {
        print_field(stdout, arena_printf(arena, "warning: %s", p->text.ptr));
        fputs("\n  -> ", stdout);
        print_field(stdout, p->remedy);
        putchar('\n');
    }
    for (struct jsontree *at = check ? jsontree_member(check, "lacks")->first
                                     : NULL;
         at != NULL; at = at->next) {
        struct str topic = jsontree_member(at, "topic")->text;

        if (topic.len == 0 || map_find(chosen, topic) != NULL) {
            report_print(&count, jsontree_bytes(at, "text", arena),
                         jsontree_bytes(at, "remedy", arena));
        }
    }
    if (check != NULL) {
        report_lacking_pipelines(cli, chosen, check, &count);
    }
    if (check != NULL && count + gaps == 0 && warnings.first == NULL &&
        jsontree_member(check, "partitioners")->first == NULL) {
        puts("Readers would lack nothing that the mirror can compare.");
    }
    mirror_problems_fini(&warnings);
}

bool promote_report_groups(struct cli *cli, const struct map *chosen,
                           const struct jsontree *check)
{
    struct arena *arena = cli->args->arena;
    struct print_table table = {
        arena, {"GROUP", "TOPIC", "OFFSETS"}, .columns = 3};

    for (const struct jsontree *at = jsontree_member(check, "groups")->first;
         at != NULL; at = at->next) {
        struct str cells[] = {jsontree_bytes(at, "group", arena),
                              jsontree_bytes(at, "topic", arena),
                              str_of(jsontree_member(at, "kept_own")->whole
                                         ? "kept its own"
                                         : "copied")};

        if (map_find(chosen, cells[1]) != NULL) {
            print_table_add(&table, cells);
        }
    }
    if (table.first != NULL) {
        print_table_out(&table, stdout);
    }
    return table.first != NULL;
}

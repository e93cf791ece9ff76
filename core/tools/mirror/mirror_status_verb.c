/* mirror_status_verb.c - `tidemark mirror status`. */
#include "base/array.h"
#include "server/workers/mirror_problems.h"
#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/mirror/mirror_commands.h"

#include <stdlib.h>

struct status_rows {
    struct arena *arena;
    struct args_guess name;
    struct mirror_status *items;
    size_t count;
};

static void status_take(void *arg, const struct jsontree *row, struct str line)
{
    struct status_rows *rows = arg;
    struct mirror_status status = {
        .mirror = jsontree_bytes(row, "mirror", rows->arena),
        .topic = jsontree_bytes(row, "topic", rows->arena),
        .has_copy = jsontree_member(row, "has_copy")->whole != 0,
        .problem = jsontree_bytes(row, "problem", rows->arena),
        .lag = jsontree_number(row, "last_lag"),
        .offsets = jsontree_number(row, "offsets"),
        .seen_at_ms = jsontree_number(row, "seen_at")};

    (void)line;
    for (enum mirror_status_state i = 0; i < MIRROR_STATUS_STATES; i++) {
        if (str_eq(jsontree_member(row, "state")->text,
                   str_of(mirror_status_names[i]))) {
            status.state = i;
        }
    }
    if (str_is_null(rows->name.typed) ||
        str_eq(status.mirror, rows->name.typed)) {
        *ARRAY_PUSH_LEAN(rows->arena, rows->items, rows->count) = status;
    } else {
        args_guess(&rows->name, status.mirror, status.mirror);
    }
}

/* By name; a topic's status with the newest round comes last. */
static int status_compare(const void *left, const void *right)
{
    const struct mirror_status *a = left, *b = right;
    int order = str_cmp(a->mirror, b->mirror);

    order = order ? order : str_cmp(a->topic, b->topic);
    return order ? order
                 : (a->seen_at_ms > b->seen_at_ms) -
                       (a->seen_at_ms < b->seen_at_ms);
}

struct mirror_status *mirror_verb_read(struct cli *cli)
{
    const char *name = cli->args->operand_count ? cli->args->operands[0] : NULL;
    struct status_rows rows = {cli->args->arena, .name.typed = str_of(name)};
    struct mirror_status *first = NULL;

    if (!cli_find_place(cli) ||
        !cli_check(cli, ask(cli->place, STR_LIT("{\"verb\":\"live.mirrors\"}"),
                            status_take, &rows, &cli->why))) {
        return NULL;
    }
    if (rows.count > 0) {
        qsort(rows.items, rows.count, sizeof(*rows.items), status_compare);
    } else if (!str_is_null(rows.name.nearest)) {
        cli_fail(cli, "there is no mirror \"%s\"; did you mean \"%s\"?", name,
                 rows.name.nearest.ptr);
    } else if (name != NULL) {
        cli_fail(
            cli,
            "there is no mirror \"%s\"; `tidemark mirror status` lists them",
            name);
    }
    while (rows.count > 0) { /* merges as the SQL table does */
        struct mirror_status *at = &rows.items[--rows.count];

        if (first == NULL || !str_eq(at->mirror, first->mirror) ||
            (at->topic.len > 0 && !str_eq(at->topic, first->topic))) {
            at->next = first;
            first = at;
        } else if (str_eq(at->topic, first->topic) && first->problem.len == 0 &&
                   (at->problem.len > 0 || at->state == MIRROR_IS_COPYING)) {
            first->state = at->state;
            first->problem = at->problem;
        }
    }
    for (struct mirror_status *at = first; at != NULL; at = at->next) {
        if (at->state == MIRROR_IS_WAITING && str_is_null(at->problem)) {
            at->problem = STR_LIT(MIRROR_UNREPORTED);
        }
    }
    return first;
}

static void status_print(struct mirror_status *first, struct arena *arena)
{
    struct mirror_problems problems = {0};
    struct print_table table = {
        arena, {"MIRROR", "TOPIC", "STATE", "LAG", "COPIED"}, .columns = 5};

    for (const struct mirror_status *at = first; at != NULL; at = at->next) {
        struct str none = STR_LIT("-");
        struct str cells[] = {at->mirror, at->topic.len > 0 ? at->topic : none,
                              str_of(mirror_status_names[at->state]), none,
                              none};

        if (at->state == MIRROR_IS_COPYING) {
            double left = (double)at->lag / (double)MAX(at->offsets, 1);
            int percent = (int)(100 - 100 * MIN(left, 1.0));

            cells[3] = print_number(arena, at->lag);
            cells[4] = arena_printf(arena, "%s %3d%%",
                                    print_bar(arena, percent / 5, 20, 20).ptr,
                                    percent);
        }
        if (at->problem.len > 0) {
            mirror_problems_add(&problems, at);
        }
        print_table_add(&table, cells);
    }
    print_table_out(&table, stdout);
    for (const struct mirror_problem *p = problems.first; p != NULL;
         p = p->next) {
        putchar('\n');
        print_field(stdout, p->text);
        fputs("\n  -> ", stdout);
        print_field(stdout, p->remedy);
        putchar('\n');
    }
    mirror_problems_fini(&problems);
}

int mirror_verb_status(const struct args *args)
{
    struct cli cli = {.args = args};
    struct mirror_status *first = mirror_verb_read(&cli);
    bool is_json = args_has(args, "json");

    if (!is_json && first != NULL) {
        status_print(first, args->arena);
    } else if (!is_json && cli_is_ok(&cli)) {
        puts("There is no mirror, or you may not describe its topics. To copy "
             "topics from Kafka,\nadd this to each broker's config.lua, and "
             "send the brokers SIGHUP:\n\n  mirrors = { old = { servers = "
             "\"kafka1:9092\", topics = { \"*\" } } }\n\n"
             "If you have done that, `tidemark config check` or the broker's "
             "log has the mistake.");
    }
    for (const struct mirror_status *at = first; at != NULL; at = at->next) {
        if (is_json) {
            struct json row = mirror_status_begin_row(at, stdout);

            jsonwrite_end_row(&row);
        }
        cli_take_code(&cli, at->problem.len > 0 ? ARGS_FAILED : ARGS_DONE);
    }
    return cli_end(&cli);
}

/* mirror_status_verb.c - `tidemark mirror status`. */
#include "server/workers/mirror_problems.h"
#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/client/mirror_rows.h"
#include "tools/mirror/mirror_commands.h"

struct status_rows {
    struct mirror_rows chosen;
    struct args_guess name;
};

static void status_take(void *arg, const struct jsontree *row, struct str line)
{
    struct status_rows *rows = arg;
    struct str mirror = jsontree_bytes(row, "mirror", rows->chosen.arena);

    (void)line;
    if (str_is_null(rows->name.typed) || str_eq(mirror, rows->name.typed)) {
        mirror_rows_take(&rows->chosen, row);
    } else {
        args_guess(&rows->name, mirror, mirror);
    }
}

struct mirror_status *mirror_verb_read(struct cli *cli)
{
    const char *name = cli->args->operand_count ? cli->args->operands[0] : NULL;
    struct status_rows rows = {.chosen.arena = cli->args->arena,
                               .name.typed = str_of(name)};

    if (!cli_find_place(cli) ||
        !cli_check(cli, ask(cli->place, STR_LIT("{\"verb\":\"live.mirrors\"}"),
                            status_take, &rows, &cli->why))) {
        return NULL;
    }
    if (rows.chosen.count > 0) {
        return mirror_rows_merge(&rows.chosen);
    }
    if (!str_is_null(rows.name.nearest)) {
        cli_fail(cli, "there is no mirror \"%s\"; did you mean \"%s\"?", name,
                 rows.name.nearest.ptr);
    } else if (name != NULL) {
        cli_fail(
            cli,
            "there is no mirror \"%s\"; `tidemark mirror status` lists them",
            name);
    }
    return NULL;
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
        mirror_problems_add(&problems, at);
        mirror_problems_add_warnings(&problems, at, MIRROR_NOTE);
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
        cli_take_code(&cli, at->problem != NULL ? ARGS_FAILED : ARGS_DONE);
    }
    return cli_end(&cli);
}

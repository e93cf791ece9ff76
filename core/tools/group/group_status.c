/* group_status.c - see group_status.h. */
#include "tools/group/group_status.h"

#include "tools/cli/print.h"
#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"

enum { STATUS_TIMEOUT_MS = 5000 };

/* The name is in hex, because it may have any bytes. */
#define STATUS_QUERIES                                                         \
    "select status, topic, count(*) from lag_status "                          \
    "where group_id = cast(x'%s' as text) and status not in ('ok', 'new') "    \
    "group by topic, status order by topic, status;"                           \
    "select null, sum(lag) from lag where group_id = cast(x'%s' as text)"

static void status_columns(void *arg, const struct str *names, size_t count)
{
    (void)arg;
    (void)names;
    (void)count;
}

static bool status_row(void *arg, const struct sql_value *values, size_t count)
{
    (void)count;
    if (values[0].kind == SQL_TEXT) {
        print_text(stdout,
                   arena_printf(arg,
                                "status: %.*s in %lld partition%s of topic "
                                "\"%.*s\"\n",
                                STR_ARG(values[0].bytes),
                                (long long)values[2].whole,
                                values[2].whole == 1 ? "" : "s",
                                STR_ARG(values[1].bytes)));
    }
    return true;
}

static void status_print_note(enum sql_warning kind, const char *text)
{
    if (kind == SQL_WARNING_MARKERS) {
        puts(text);
    }
}

static void status_warn_of_note(enum sql_warning kind, const char *text)
{
    if (kind == SQL_WARNING_MARKERS) {
        fflush(stdout);
        fprintf(stderr, "note: %s\n", text);
    }
}

/* The table above is complete without it, so a failure is silent. */
static void status_run(struct cli *cli, struct str queries,
                       void (*warn)(enum sql_warning kind, const char *text))
{
    struct sql_sink sink = {status_columns, status_row, cli->args->arena, warn};
    struct sql_mistake mistake;
    const char *place = cli_place_of_client(cli, &mistake.why);
    struct sql_source source;
    struct sql_options options = {.source = &source,
                                  .memory_bytes = sql_bounds_default_memory(),
                                  .timeout_ms = STATUS_TIMEOUT_MS};
    struct sql *sql = NULL;

    if (place == NULL) {
        return;
    }
    source = sql_ask_source((char *)(uintptr_t)place);
    if (sql_open(&options, &sql, &mistake.why) == ERR_NONE) {
        (void)!sql_run(sql, queries, &sink, &mistake);
    }
    sql_close(sql);
}

void group_status_describe(struct cli *cli, struct str group)
{
    struct arena *arena = cli->args->arena;
    char *hex = arena_array(arena, 2 * group.len + 1, 1);

    for (size_t i = 0; i < group.len; i++) {
        snprintf(hex + 2 * i, 3, "%02x", (unsigned char)group.ptr[i]);
    }
    status_run(cli, arena_printf(arena, STATUS_QUERIES, hex, hex),
               status_print_note);
}

void group_status_note_all(struct cli *cli)
{
    status_run(cli, STR_LIT("select null, sum(lag) from lag"),
               status_warn_of_note);
}

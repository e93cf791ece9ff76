/* list_verb.c - see list_verb.h. SQL decides the rights, and merges the rows of
 * the brokers. */
#include "tools/sql/list_verb.h"

#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/must.h"
#include "tools/cli/cli.h"
#include "tools/cli/print.h"
#include "tools/sql/sql.h"
#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"

#include <ctype.h>

/* A column whose name has one of these prefixes holds JSON: an array of names,
 * or any value. */
#define LIST_NAMES "names:"
#define LIST_JSON  "json:"

/* A last column of this name is long, so it is printed below the table. */
#define LIST_PROBLEM "problem"

struct list_column {
    const char *name;
    bool is_json;
    bool has_names;
};

struct listing {
    struct arena *arena;
    bool is_json;
    struct list_column columns[PRINT_COLUMNS_MAX];
    struct print_table table;
    struct str *problems;
    int32_t problems_count;
    size_t rows;
};

static bool list_cut_prefix(const char **name, const char *prefix)
{
    bool has_prefix = strncmp(*name, prefix, strlen(prefix)) == 0;

    *name += has_prefix ? strlen(prefix) : 0;
    return has_prefix;
}

static void list_take_columns(void *arg, const struct str *names, size_t count)
{
    struct listing *list = arg;

    must(count <= PRINT_COLUMNS_MAX);
    for (size_t i = 0; i < count; i++) {
        struct list_column *column = &list->columns[i];
        char *title = arena_alloc(list->arena, names[i].len + 1);

        column->name = arena_str(list->arena, names[i]).ptr;
        column->has_names = list_cut_prefix(&column->name, LIST_NAMES);
        column->is_json =
            column->has_names || list_cut_prefix(&column->name, LIST_JSON);
        for (size_t at = 0; column->name[at] != '\0'; at++) {
            title[at] = (char)toupper((unsigned char)column->name[at]);
        }
        list->table.titles[i] = title;
        list->table.columns += strcmp(column->name, LIST_PROBLEM) != 0;
    }
}

static void list_print_json(const struct listing *list,
                            const struct sql_value *values, size_t count)
{
    struct json row = JSON_BEGIN(stdout, JSON_NONE);

    for (size_t i = 0; i < count; i++) {
        const struct list_column *column = &list->columns[i];

        if (values[i].kind == SQL_WHOLE) {
            JSON_ADD(&row, JSON_NUMBER(column->name, values[i].whole));
        } else if (values[i].kind == SQL_TEXT && column->is_json) {
            JSON_ADD(&row, JSON_RAW(column->name, values[i].bytes));
        } else {
            JSON_ADD(&row, JSON_TEXT(column->name, values[i].bytes));
        }
    }
    jsonwrite_end_row(&row);
}

/* Turns ["a","b"] into a,b. */
static struct str list_join_names(struct arena *arena, struct str array)
{
    char *text = arena_alloc(arena, array.len + 1);
    size_t len = 0;

    for (size_t i = 1; i + 1 < array.len; i++) {
        if (array.ptr[i] != '"') {
            text[len++] = array.ptr[i];
        }
    }
    return str_sub(text, len);
}

static struct str list_cell(const struct listing *list, size_t index,
                            const struct sql_value *value)
{
    struct str text = list->columns[index].has_names
                          ? list_join_names(list->arena, value->bytes)
                          : value->bytes;

    if (value->kind == SQL_WHOLE) {
        return print_number(list->arena, value->whole);
    }
    return text.len == 0 ? STR_LIT("-") : arena_str(list->arena, text);
}

static bool list_take_row(void *arg, const struct sql_value *values,
                          size_t count)
{
    struct listing *list = arg;
    struct str cells[PRINT_COLUMNS_MAX] = {0};

    list->rows++;
    if (list->is_json) {
        list_print_json(list, values, count);
        return true;
    }
    for (size_t i = 0; i < count; i++) {
        cells[i] = list_cell(list, i, &values[i]);
    }
    print_table_add(&list->table, cells);
    if (list->table.columns < count && values[count - 1].kind == SQL_TEXT) {
        *ARRAY_PUSH_LEAN(list->arena, list->problems, list->problems_count) =
            arena_printf(list->arena, "%.*s: %.*s", STR_ARG(cells[0]),
                         STR_ARG(cells[count - 1]));
    }
    return true;
}

static void list_print_table(const struct listing *list)
{
    print_table_out(&list->table, stdout);
    for (int32_t i = 0; i < list->problems_count; i++) {
        putchar('\n');
        print_field(stdout, list->problems[i]);
        putchar('\n');
    }
}

/* none: the text for an empty list. */
static int list_run(const struct args *args, const char *query,
                    const char *none)
{
    struct cli cli = {.args = args};
    struct listing list = {.arena = args->arena,
                           .is_json = args_has(args, "json"),
                           .table.arena = args->arena};
    struct sql_sink sink = {list_take_columns, list_take_row, &list,
                            sql_print_warning};
    struct sql_source source;
    struct sql_options options = {.source = &source,
                                  .memory_bytes = sql_bounds_default_memory()};
    struct sql_mistake mistake = {.at = SIZE_MAX};
    struct sql *sql = NULL;
    enum err err;

    if (!cli_find_place(&cli)) {
        return cli_end(&cli);
    }
    source = sql_ask_source(cli.place);
    err = sql_open(&options, &sql, &mistake.why);
    err = err ? err : sql_run(sql, str_of(query), &sink, &mistake);
    sql_close(sql);
    cli.why = mistake.why;
    if (cli_check(&cli, err) && !list.is_json) {
        if (list.rows > 0) {
            list_print_table(&list);
        } else {
            puts(none);
        }
    }
    return cli_end(&cli);
}

/* Below feature level 11, `brokers` lacks `stepped_back`, and SQLite then
 * uses the NULL column of the outer query. */
int list_verb_brokers(const struct args *args)
{
    return list_run(
        args,
        "select broker_id as broker, state, rack,"
        "  (select json_group_array(iif(instr(host, ':'), '[' || host || ']',"
        "    iif(host = '', '*', host)) || ':' || port)"
        "    from (select * from broker_listeners l"
        "    where l.broker_id = b.broker_id order by place))"
        "    as \"" LIST_NAMES "addresses\","
        "  (select 'this broker has stepped back, because its disk is '"
        "    || stepped_back"
        "    || '; see `tidemark cluster status`' from brokers"
        "    where broker_id = b.broker_id and state = 'live') as problem "
        "from (select broker_id, state, rack, null as stepped_back"
        "  from brokers) b order by broker_id",
        "No broker has registered yet; see `tidemark cluster status`.");
}

int list_verb_mirrors(const struct args *args)
{
    return list_run(
        args,
        "select mirror, count(topic) as topics,"
        "  sum(topic not null and state = 'copying') as copying,"
        "  sum(topic not null and state = 'waiting') as waiting,"
        "  sum(state = 'stopped') as stopped,"
        "  sum(state = 'promoted') as promoted,"
        "  iif(max(state = 'waiting'), null, sum(lag)) as lag,"
        "  min(problem) as problem "
        "from mirrors group by mirror order by mirror",
        "There is no mirror, or you may not describe its topics. To copy "
        "topics from Kafka,\nadd this to each broker's config.lua, and send "
        "the brokers SIGHUP:\n\n"
        "  mirrors = { old = { servers = \"kafka1:9092\", "
        "topics = { \"*\" } } }");
}

int list_verb_pipelines(const struct args *args)
{
    return list_run(
        args,
        "select name as pipeline, state,"
        "  sources as \"" LIST_NAMES "from\","
        "  targets as \"" LIST_NAMES "to\", processor, lag, broker,"
        "  ifnull(error, iif(min(late, dead_letters) > 0,"
        "    'late records: ' || late || '; see `tidemark dlq reasons ' || name"
        "    || '`', null)) as problem "
        "from pipelines order by name",
        "There is no pipeline, or you may not describe its source. Declare one "
        "in\nconfig.lua, and run `tidemark apply`:\n\n"
        "  pipelines = { copy = { from = \"orders\", to = \"archive\" } }");
}

int list_verb_queues(const struct args *args)
{
    return list_run(
        args,
        "select group_id as \"group\", topic, max(workers) as workers,"
        "  sum(backlog) as backlog, sum(held) as held, sum(delayed) as delayed,"
        "  sum(blocked) as blocked, min(problem) as problem "
        "from (select group_id from groups where type = 'share'"
        "  union select group_id from queues) "
        "left join queues using (group_id) "
        "group by group_id, topic order by group_id, topic",
        "There is no queue, or you may not describe its group. A queue appears "
        "when its\nfirst worker joins:\n\n"
        "  tidemark consume TOPIC --queue GROUP");
}

/* Below feature level 8, `topics` lacks the columns of views, and the inner
 * queries find the outer ones. */
int list_verb_views(const struct args *args)
{
    return list_run(
        args,
        "select name as view, nullif(origin, '') as \"from\", partitions,"
        "  nullif(definition, '') -> '$.where' as \"" LIST_JSON "where\","
        "  nullif(definition, '') -> '$.select' as \"" LIST_NAMES "select\" "
        "from (select name, partitions,"
        "  (select view_of from topics where name = t.name) as origin,"
        "  (select view_definition from topics where name = t.name)"
        "    as definition"
        "  from topics t, (select null as view_of, null as view_definition)) "
        "where origin not null order by name",
        "There is no view, or you may not describe it. Declare one in "
        "config.lua, and run\n`tidemark apply`:\n\n"
        "  views = { eu = { from = \"orders\", "
        "where = { [\"value.country\"] = \"DE\" } } }");
}

/* Queries over a small meta.db and a source that gives live rows. */
#include "metadata/db/schema.h"
#include "tools/sql/page.h"
#include "tools/sql/sql.h"

#include "lib/fixture.h"

#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>

#define INSERT_PARTITIONS                                                      \
    "insert into partitions (topic, partition, leader, leader_epoch, "         \
    "partition_epoch, replicas, isr) "

/* What the stored tables hold at the begin of each test. */
static const char stored[] =
    "insert into applied values (1, 7, 1);"
    "insert into topics (name, topic_id, partitions, created_at, source)"
    " values ('orders', 'o', 2, 1, 'client'), ('users', 'u', 1, 2, "
    "'auto');" INSERT_PARTITIONS "values ('orders', 0, 1, 0, 0, '[1]', '[1]'),"
    " ('orders', 1, 1, 0, 0, '[1]', '[1]'), ('users', 0, 1, 0, 0, '[1]', "
    "'[1]');"
    "insert into offsets values ('billing', 'orders', 0, 3, -1, '', 5, null),"
    " ('billing', 'orders', 1, 9, -1, '', 5, null),"
    " ('mail', 'users', 0, 1, -1, '', 5, null);";

struct world {
    char folder[FIXTURE_PATH_BYTES];
    sqlite3 *writer;
    struct sql_source source;
    struct sql *sql;
    char asked[1024]; /* the requests */
    const char *then; /* SQL that the broker carries out before it answers for
                         partitions */
    FILE *out;        /* the rows that came, values with "|" between them */
    char *text;
    size_t bytes;
    struct sql_mistake mistake;
};

static void world_answer(const char *json, const char *topic,
                         void (*row)(void *arg, const struct jsontree *row),
                         void *arg)
{
    struct arena arena = {0};
    struct jsontree *tree;

    if (topic == NULL || strstr(json, topic) != NULL) {
        assert_int_equal(jsontree_parse(str_of(json), &arena, &tree, NULL),
                         ERR_NONE);
        row(arg, tree);
    }
    arena_reset(&arena);
}

/* struct sql_source's ask */
static enum err world_ask(void *arg, struct str request,
                          void (*row)(void *row_arg,
                                      const struct jsontree *row),
                          void *row_arg, struct why *why)
{
    static const char *const partitions[] = {
        "{\"topic\":\"orders\",\"partition\":0,\"log_start\":1,"
        "\"high_watermark\":10,\"bytes\":500}",
        "{\"topic\":\"orders\",\"partition\":1,\"high_watermark\":9}",
        "{\"topic\":\"users\",\"partition\":0,\"high_watermark\":2}",
    };
    struct world *w = arg;
    size_t used = strlen(w->asked);

    snprintf(w->asked + used, sizeof(w->asked) - used, "%.*s\n",
             STR_ARG(request));
    if (memmem(request.ptr, request.len, "live.partitions", 15) != NULL) {
        const char *topic =
            memmem(request.ptr, request.len, "orders", 6) != NULL  ? "orders"
            : memmem(request.ptr, request.len, "users", 5) != NULL ? "users"
                                                                   : NULL;

        assert_int_equal(sqlite3_exec(w->writer, w->then, NULL, NULL, NULL),
                         SQLITE_OK);
        for (size_t i = 0; i < ARRAY_COUNT(partitions); i++) {
            world_answer(partitions[i], topic, row, row_arg);
        }
    } else if (memmem(request.ptr, request.len, "live.members", 12) != NULL) {
        world_answer("{\"group_id\":\"billing\",\"joined_at\":4,\"new\":1,"
                     "\"assignment\":{\"orders\":[0,1]}}",
                     NULL, row, row_arg);
    } else if (memmem(request.ptr, request.len, "sync", 4) == NULL &&
               memmem(request.ptr, request.len, "live.configs", 12) == NULL) {
        return why_set(why, ERR_CLOSED, "the broker went away");
    }
    return ERR_NONE;
}

static int world_open(void **state)
{
    struct world *w = calloc(1, sizeof(*w));
    struct sql_options options = {.source = &w->source,
                                  .memory_bytes = 64 << 20};
    char path[FIXTURE_PATH_BYTES + 8];

    fixture_folder(w->folder);
    snprintf(path, sizeof(path), "%s/meta.db", w->folder);
    assert_int_equal(sqlite3_open(path, &w->writer), SQLITE_OK);
    sqlite3_exec(w->writer, "pragma journal_mode = wal", NULL, NULL, NULL);
    for (size_t i = 0; schema_migrations[i] != NULL; i++) {
        assert_int_equal(
            sqlite3_exec(w->writer, schema_migrations[i], NULL, NULL, NULL),
            SQLITE_OK);
    }
    assert_int_equal(sqlite3_exec(w->writer, stored, NULL, NULL, NULL),
                     SQLITE_OK);
    w->source = (struct sql_source){w->folder, world_ask, w, false};
    w->then = "";
    assert_int_equal(sql_open(&options, &w->sql, &w->mistake.why), ERR_NONE);
    w->out = open_memstream(&w->text, &w->bytes);
    *state = w;
    return 0;
}

static int world_close(void **state)
{
    struct world *w = *state;

    sql_close(w->sql);
    sqlite3_close(w->writer);
    fclose(w->out);
    free(w->text);
    fixture_remove(w->folder);
    free(w);
    return 0;
}

static void world_columns(void *arg, const struct str *names, size_t count)
{
}

static bool world_row(void *arg, const struct sql_value *values, size_t count)
{
    struct world *w = arg;

    for (size_t i = 0; i < count; i++) {
        fputs(i == 0 ? "" : "|", w->out);
        if (values[i].kind == SQL_WHOLE) {
            fprintf(w->out, "%lld", (long long)values[i].whole);
        } else if (values[i].bytes.len > 0) {
            fwrite(values[i].bytes.ptr, 1, values[i].bytes.len, w->out);
        }
    }
    fputc('\n', w->out);
    return true;
}

static enum err ask(struct world *w, const char *query)
{
    struct sql_sink sink = {world_columns, world_row, w, NULL};
    enum err err;

    w->asked[0] = '\0';
    fseek(w->out, 0, SEEK_SET);
    err = sql_run(w->sql, str_of(query), &sink, &w->mistake);
    fputc('\0', w->out);
    fflush(w->out);
    return err;
}

static void check(struct world *w, const char *query, const char *rows)
{
    if (ask(w, query) != ERR_NONE) {
        fail_msg("%s: %s", query, w->mistake.why.text);
    }
    assert_string_equal(w->text, rows);
}

#define SYNC "{\"verb\":\"sync\"}\n"

static void stored_and_live_tables_join(void **state)
{
    struct world *w = *state;

    check(
        w,
        "select t.name, m.group_id, l.\"offset\", end_offset, lag, m.joined_at"
        " from topics t join lag l on t.name = l.topic"
        " join members m using (group_id) order by partition",
        "orders|billing|3|10|7|4\norders|billing|9|9|0|4\n");
    check(w, "select a.key, a.value from members, json_each(assignment) a",
          "orders|[0,1]\n");
    check(w, "select * from partitions where bytes is not null",
          "orders|0|1|0|0|[1]|[1]|1|[]|[]|[]|0|1|10|500||"
          "|10|[]|[]|0|0|0|||||1||0\n");
    check(w, "select behind_ms from lag where lag = 0", "0\n");
}

static void a_table_that_no_query_names_is_not_asked_for(void **state)
{
    struct world *w = *state;

    check(w, "select count(*) from partitions", "3\n");
    assert_string_equal(w->asked, SYNC);
    check(w, "select group_id, committed_at from lag limit 1", "billing|5\n");
    assert_string_equal(w->asked, SYNC);
    check(w, "select count(*) from members", "1\n");
    assert_string_equal(w->asked, SYNC "{\"verb\":\"live.members\"}\n");
    check(w, "select 1; select count(*) from members", "1\n1\n");
    assert_string_equal(w->asked, SYNC SYNC "{\"verb\":\"live.members\"}\n");
}

static void a_live_table_has_its_rows_however_it_is_named(void **state)
{
    static const char *const queries[] = {
        "select count(*) from MEMBERS",
        "; /* c */ ; SELECT COUNT(*) FROM temp.[Members]",
        "select count(*) from (select 'billing' group_id) join members using "
        "(group_id)",
        "select count(*) from (select 4 joined_at) natural join members",
        "with m as materialized (select 1 from `memberS`) select * from m",
        "select exists (select 1 from \"MEMBERS\")",
    };

    for (size_t i = 0; i < ARRAY_COUNT(queries); i++) {
        check(*state, queries[i], "1\n");
    }
    assert_int_equal(ask(*state, "explain select * from connections"),
                     ERR_NONE);
}

static void a_topic_is_asked_for_alone_and_once(void **state)
{
    struct world *w = *state;

    check(w,
          "select sum(lag), max(end_offset) from lag where group_id = 'mail'",
          "1|2\n");
    assert_string_equal(w->asked,
                        SYNC "{\"verb\":\"live.partitions\",\"views\":true,"
                             "\"tiers\":true,\"topic\":\"users\"}\n");
}

static void many_topics_are_asked_for_together(void **state)
{
    struct world *w = *state;
    const char *at;
    int count = 0;

    sqlite3_exec(w->writer,
                 "with recursive a(x) as (select 1 union all select x + 1 from "
                 "a limit 50) " INSERT_PARTITIONS
                 "select 'a' || x, 0, 1, 0, 0, '[1]', '[1]' from a",
                 NULL, NULL, NULL);
    check(w, "select sum(high_watermark) from partitions", "21\n");
    for (at = w->asked; (at = strchr(at, '\n')) != NULL; at++) {
        count++;
    }
    assert_in_range(count, 3, 8);
    assert_non_null(strstr(
        w->asked,
        "{\"verb\":\"live.partitions\",\"views\":true,\"tiers\":true}\n"));
}

/* A group that commits while the query runs: its offset is above the end that
 * the broker told before. */
#define CONFIGS(members) "{\"verb\":\"live.configs\"" members "}\n"

static void only_the_named_configs_are_asked_for(void **state)
{
    struct world *w = *state;

    check(w, "select 1 from effective_configs where topic = 'a'", "");
    assert_string_equal(w->asked, SYNC CONFIGS(",\"topic\":\"a\""));
    check(w, "select 1 from effective_configs where name = 'b'", "");
    assert_string_equal(w->asked, SYNC CONFIGS(",\"name\":\"b\""));
    check(w,
          "with recursive n(i) as (select 1 union select i + 1 from n limit 99)"
          " select 1 from n cross join effective_configs"
          " on topic = 't' || i where name = 'b'",
          "");
    assert_string_equal(strstr(w->asked, "t16"),
                        "t16\",\"name\":\"b\"}\n" CONFIGS(",\"name\":\"b\""));
}

static void ends_are_younger_than_offsets(void **state)
{
    struct world *w = *state;

    w->then = "update offsets set \"offset\" = 100";
    check(w, "select lag from lag order by topic, partition", "7\n0\n1\n");
    check(w, "select \"offset\" from offsets limit 1", "100\n");
}

static void a_query_cannot_do_more_than_read(void **state)
{
    static const char *const queries[] = {
        "attach 'x.db' as x",
        "detach temp",
        "vacuum",
        "vacuum into 'x.db'",
        "begin",
        "commit",
        "savepoint x",
        "delete from topics",
        "update offsets set topic = 'x'",
        "insert into members (group_id) values ('x')",
        "create table x (a)",
        "create temp table x (a)",
        "create temp view x as select 1",
        "create virtual table temp.x using fts5(a)",
        "drop view lag",
        "alter table topics rename to x",
        "reindex",
        "analyze",
        "pragma writable_schema = 1",
        "pragma writable_schema",
        "pragma user_version = 3",
        "pragma temp_store_directory = '/'",
        "pragma wal_checkpoint",
        "pragma optimize",
        "select load_extension('x')",
        "select fts3_tokenizer('simple')",
        "explain delete from topics",
        "with a as (select 1) insert into members (group_id) select * from a",
    };
    struct world *w = *state;

    for (size_t i = 0; i < ARRAY_COUNT(queries); i++) {
        if (ask(w, queries[i]) != ERR_DENIED) {
            fail_msg("%s: %s", queries[i], w->mistake.why.text);
        }
        assert_non_null(
            strstr(w->mistake.why.text, "a query only reads: it cannot "));
    }
    assert_int_equal(ask(w, "update sqlite_schema set sql = ''"), ERR_INVALID);
    check(w, "select count(*) from topics", "2\n");
    check(w, "pragma user_version", "0\n");
    check(w, "select name from pragma_table_info('topics') limit 1", "name\n");
}

static void large_values_and_results_are_refused(void **state)
{
    struct world *w = *state;

    assert_int_equal(ask(w, "select length(randomblob(1000000000))"),
                     ERR_TOO_LARGE);
    assert_non_null(strstr(w->mistake.why.text, "--memory"));
    assert_int_equal(
        ask(w, "with recursive a(x) as (select randomblob(1000000) union all "
               "select randomblob(1000000) from a limit 500) "
               "select count(*) from (select * from a order by x)"),
        ERR_TOO_LARGE);
    assert_non_null(strstr(w->mistake.why.text, "--memory"));
    check(w, "select count(*) from topics", "2\n");
}

static void a_mistake_has_its_place_and_a_remedy(void **state)
{
    static const struct {
        const char *query;
        size_t at;
        const char *text;
    } cases[] = {
        {"select * from lags", 14,
         "there is no table \"lags\"; did you mean \"lag\"?"},
        {"select 1; select grop_id from lag", 17,
         "there is no column \"grop_id\"; did you mean \"group_id\"?"},
        {"select l.ofset from lag l", 7,
         "there is no column \"l.ofset\"; did you mean \"offset\"?"},
        {"select * from lag where topic = \"orders\"", 32,
         "there is no column \"orders\"; a text stands in single quotes: "
         "'orders'"},
        {"select * from lag where", 23, "the query ends before it is complete"},
        {"select * from zzzzzzzzzzzz", 14,
         "there is no table \"zzzzzzzzzzzz\"; `tidemark sql .tables` lists "
         "all"},
        {"selct 1", 0, "near \"selct\": syntax error"},
        {"show tables;", 0,
         "this is not a query; .tables lists the tables, and "
         ".schema TABLE explains the columns of a table"},
        {"DESCRIBE lag", 0,
         "this is not a query; .schema lag explains the columns "
         "of this table, and select * from lag shows its rows"},
        {"select 1; select 1 from lag where committed_at > 2026-01-31", 49,
         "SQLite does not read this as a time; write a UTC time such as "
         "'2026-01-31' or "
         "'2026-01-31 12:00', ago('1h'), or milliseconds since 1970"},
        {"select ago('1 parsec')", SIZE_MAX,
         "ago() takes a duration, such as ago('10m') or ago('7d')"},
        {"select * from connections", SIZE_MAX, "the broker went away"},
    };
    struct world *w = *state;

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_not_equal(ask(w, cases[i].query), ERR_NONE);
        assert_string_equal(w->mistake.why.text, cases[i].text);
        assert_int_equal(w->mistake.at, cases[i].at);
    }
}

/* Each condition must hold for all three offsets. */
static void check_conditions(struct world *w, const char *const *conditions,
                             size_t count)
{
    char query[400];
    int wrong = 0;

    for (size_t i = 0; i < count; i++) {
        snprintf(query, sizeof(query),
                 "select count(*) from offsets o where %s", conditions[i]);
        if (ask(w, query) != ERR_NONE || strcmp(w->text, "3\n") != 0) {
            print_error("%s: %s\n", conditions[i], w->mistake.why.text);
            wrong++;
        }
    }
    assert_int_equal(wrong, 0);
}

/* All offsets were committed 5 ms after the start of 1970. */
static void a_time_compares_with_a_date(void **state)
{
    static const char *const holding[] = {
        "committed_at < '1970-01-02' and not committed_at < '1970-01-01'",
        "'1970-01-01T00:00:00.005Z' = o.COMMITTED_AT",
        "committed_at > '1970-01-01 00:00:00.0045'",
        "committed_at = '1970-01-01 01:00:00.005+01:00'",
        "committed_at between '1969-12-31' and date('now')",
        "not committed_at < datetime(0, 'unixepoch')",
        "committed_at in (1, '1970-01-01 00:00:00.005')",
        "committed_at in (select committed_at from readable_offsets)",
        "'1970-01-01 00:00:00.005' in (select committed_at from lag)",
        "committed_at + 2000 < unixepoch('1970-01-01 00:00:03')",
        "(committed_at + 2000) / 1000 < strftime('%s', '1970-01-01 00:00:03')",
        "committed_at / 1000 >= '1970-01-01'",
        "((committed_at, 1)) > (('1970-01-01', 1))",
        "committed_at - '1970-01-01' = 5",
        "ifnull(expire_at, committed_at) > '1970-01-01'",
        "ifnull(expire_at, 'never') = 'never'",
        "ifnull(expire_at, '1971-01-01') > '1970-06-01 00:00Z'",
        "max(committed_at, '1970-01-01') = 5",
        "(select max(committed_at) from lag) > '1970-01-01'",
        "(select min(joined_at) over () from members) > '1970-01-01'",
        "exists (select max(committed_at) m from lag having m > '1970-01-01')",
        "exists (with b as (select * from a), a(x) as (select committed_at "
        "from "
        "lag) select 1 from b, (select '1970-01-01' d) where x > d)",
        "exists (with recursive d(x) as (values ('1970-01-01') union all "
        "select "
        "date(x, '+1 day') from d limit 3) select 1 from d where x < "
        "committed_at)",
        "exists (select 1 from readable_offsets r where r.committed_at = "
        "o.committed_at and r.committed_at < ago('1d') and r.committed_at > "
        "'1970' "
        "and r.committed_at < '1970-01-01 00:01')",
        "date(committed_at) = '1970-01-01'",
        "date(committed_at + 1e12, 'unixepoch') = '2001-09-09'",
        "datetime(committed_at / 1000, 'unixepoch') like '1970-01-01 00%'",
        "datetime(committed_at) >= '1970-01-01T00:00:00Z'",
        "strftime('%Y %f', committed_at) = '1970 00.005'",
        "date(ago('1d')) < date('now')",
        /* These are unchanged. */
        "time(committed_at, 'unixepoch') = '00:00:05'",
        "committed_at = 5 and committed_at = '5' and committed_at like '5%'",
        "(select created_at = 'x' from (select 'x' as created_at))",
        "topic > '2026-01-01' and typeof(committed_at) = 'integer'",
        "not exists (select 1 from topics where name = committed_at)",
    };

    check_conditions(*state, holding, ARRAY_COUNT(holding));
}

static void a_query_that_is_right_in_plain_sqlite_keeps_its_result(void **state)
{
    static const char *const holding[] = {
        "committed_at / 86400000.0 + 2440587.5 < julianday('now')",
        "committed_at / 86400000.0 < julianday('now') - 2440587.5",
        "length(max(date(committed_at / 1000, 'unixepoch'), '1969')) = 10",
        "length(nullif(date(committed_at / 1000, 'unixepoch'), '')) = 10",
        "(select length(min(committed_at, '1969-01-01')) from readable_offsets)"
        " = 10",
        "exists (select 1 from (select date(0, 'unixepoch') d) join (select "
        "date(committed_at / 1000, 'unixepoch') d from offsets) using (d))",
        "exists (select date(committed_at / 1000, 'unixepoch') intersect "
        "select '1970-01-01')",
        "(1, date(committed_at / 1000, 'unixepoch')) in (select 1, "
        "date(committed_at / 1000, 'unixepoch') from offsets)",
        "(1, date(committed_at / 1000, 'unixepoch')) = (select 1, "
        "'1970-01-01')",
        "(topic, 1) in (select upper(o.topic) collate nocase, 1)",
        "(select lag(committed_at, 1, 'none') over () from offsets) = 'none'",
        "ifnull(expire_at, 'TBD') like 'T%'",
        "sqlite_version() > '1s' and cast(7 as nvarchar) > '5m'",
    };

    check_conditions(*state, holding, ARRAY_COUNT(holding));
}

static void times_of_other_forms_are_converted(void **state)
{
    static const char *const holding[] = {
        "strftime('%H', committed_at) = 0",
        "strftime('%Y', committed_at) between 1969 and '1971'",
        "strftime('%w', committed_at) in (4, 5)",
        "strftime('%m', committed_at) = '01'",
        "unixepoch(committed_at + 2000) > committed_at + 1000",
        "committed_at + 1000 < unixepoch(committed_at + 2000)",
        "unixepoch('1970-01-03') > '1970-01-02'",
        "committed_at - ('{\"t\":\"1970-01-01T00:00:00Z\"}' ->> 't') = 5",
        "(select o.committed_at - committed_at from readable_offsets) = 0",
        "date(committed_at / (60 * 1000) * (60 * 1000)) = '1970-01-01'",
    };

    check_conditions(*state, holding, ARRAY_COUNT(holding));
}

static void a_time_refuses_what_is_not_a_time(void **state)
{
    static const char *const conditions[] = {
        "committed_at < 'yesterday'",
        "committed_at = '31.01.2026'",
        "committed_at < '2026-02-30'",
        "committed_at < '2026-01'",
        "committed_at < '2026'",
        "committed_at < '20260131'",
        "date(committed_at) < '20260131'",
        "committed_at > 2026-01-31",
        "committed_at > 2026/01/31",
        "committed_at > 01/31/2026",
        "committed_at > strftime('%Y%m%d', 'now')",
        "exists (select 1 from lag where behind_ms > '5m')",
        "committed_at > now() - interval '1 hour'",
        "committed_at > timestamp '2026-01-31'",
        "date_trunc('hour', committed_at)",
        "committed_at > current_date - 1",
        "committed_at > cast('2026-01-31' as date)",
        "committed_at > datetime('now', '-1 dya')",
        "committed_at > unixepoch('31.01.2026') * 1000",
        "committed_at > julianday('now')",
        "committed_at > now() - '1 day'",
        "committed_at > time('now')",
        "committed_at < topic",
        "committed_at like '1970-01%'",
        "now() - committed_at > '1h'",
        "substr(committed_at, 1, 10) = '1970-01-01'",
        "(committed_at, 1) in (values ('1970-01-01', 1))",
        "exists (select 1 from lag join readable_offsets using (committed_at))",
    };
    struct world *w = *state;
    char query[200];

    for (size_t i = 0; i < ARRAY_COUNT(conditions); i++) {
        snprintf(query, sizeof(query), "select 1 from offsets where %s",
                 conditions[i]);
        if (ask(w, query) != ERR_INVALID ||
            strstr(w->mistake.why.text, " time") == NULL) {
            fail_msg("%s: %s", query, w->mistake.why.text);
        }
    }
}

static void a_text_may_go_on_in_the_next_line(void **state)
{
    assert_true(sql_is_unfinished(STR_LIT("select *")));
    assert_true(sql_is_unfinished(STR_LIT("select group_id, lag\n")));
    assert_true(sql_is_unfinished(STR_LIT("select 1; select max(1,")));
    assert_true(sql_is_unfinished(STR_LIT("select * from lag where")));
    assert_true(sql_is_unfinished(STR_LIT("select ago('1d'), lag")));
    assert_true(sql_is_unfinished(STR_LIT("select count(*)")));
    assert_true(sql_is_unfinished(STR_LIT("select 'a;")));
    assert_false(sql_is_unfinished(STR_LIT("select now()")));
    assert_false(sql_is_unfinished(STR_LIT("select * from lag")));
    assert_false(sql_is_unfinished(STR_LIT("select * from;")));
    assert_false(sql_is_unfinished(STR_LIT("selct 1")));
    assert_false(sql_is_unfinished(STR_LIT("")));
}

/* Those of meta.db are checked where that is written. */
static void every_live_column_is_documented(void **state)
{
    struct world *w = *state;
    struct arena arena = {0};
    const struct page_table *tables = page_tables(&arena);
    int columns = 0;
    char *at;

    assert_int_equal(
        ask(w, "select t.name, c.name from pragma_table_list t, "
               "pragma_table_info(t.name) c where t.schema = 'temp' and "
               "t.name not like 'sqlite%'"),
        ERR_NONE);
    for (char *line = strtok_r(w->text, "\n", &at); line != NULL;
         line = strtok_r(NULL, "\n", &at)) {
        char *name = strchr(line, '|');
        const struct page_table *table =
            page_find(tables, str_sub(line, (size_t)(name - line)));
        const struct page_column *column =
            table == NULL ? NULL : table->columns;

        while (column != NULL && !str_eq(column->name, str_of(name + 1))) {
            column = column->next;
        }
        if (column == NULL || column->about.len == 0) {
            fail_msg("core/docs/reference/sql.md says nothing of %s", line);
        }
        columns++;
    }
    assert_true(columns > 50);
    arena_reset(&arena);
}

int main(void)
{
#define TEST(name)                                                             \
    cmocka_unit_test_setup_teardown(name, world_open, world_close)
    const struct CMUnitTest tests[] = {
        TEST(stored_and_live_tables_join),
        TEST(a_table_that_no_query_names_is_not_asked_for),
        TEST(a_live_table_has_its_rows_however_it_is_named),
        TEST(a_topic_is_asked_for_alone_and_once),
        TEST(many_topics_are_asked_for_together),
        TEST(only_the_named_configs_are_asked_for),
        TEST(ends_are_younger_than_offsets),
        TEST(a_query_cannot_do_more_than_read),
        TEST(large_values_and_results_are_refused),
        TEST(a_mistake_has_its_place_and_a_remedy),
        cmocka_unit_test(a_text_may_go_on_in_the_next_line),
        TEST(a_time_compares_with_a_date),
        TEST(a_query_that_is_right_in_plain_sqlite_keeps_its_result),
        TEST(times_of_other_forms_are_converted),
        TEST(a_time_refuses_what_is_not_a_time),
        TEST(every_live_column_is_documented),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

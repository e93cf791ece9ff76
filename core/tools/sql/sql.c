/* sql.c - opens the tables and runs queries.
 *
 * For each query: the broker writes what it has applied to meta.db ("sync");
 * a transaction takes its snapshot of that; dates in the query are converted;
 * the live tables that it opens get their rows; SQLite runs it. Live rows are
 * younger than the snapshot: so the end of a partition is never below an offset
 * that was committed. */
#include "tools/sql/sql.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/units.h"
#include "io/loop/cluster_time.h"
#include "tools/cli/print.h"
#include "tools/client/client.h"
#include "metadata/state/state_core.h"
#include "tools/sql/configs_live.h"
#include "tools/sql/filter.h"
#include "tools/sql/group_live.h"
#include "tools/sql/history_live.h"
#include "tools/sql/lag_history_live.h"
#include "tools/sql/live.h"
#include "tools/sql/mistake.h"
#include "tools/sql/params.h"
#include "tools/sql/partition_live.h"
#include "tools/sql/patterns.h"
#include "tools/sql/permit.h"
#include "tools/sql/records_count.h"
#include "tools/sql/records_json.h"
#include "tools/sql/records_time.h"
#include "tools/sql/rewrite.h"
#include "tools/sql/sql_remote.h"
#include "server/admin/texts.h"
#include "tools/sql/time_functions.h"
#include "base/args.h"

#include <sqlite3.h>

enum {
    SQL_BUSY_MS = 5000,
    SQL_TEXT_BYTES_MAX = 1 << 20,
    SQL_DEPTH_MAX = 200,
    SQL_COMPOUND_MAX = 100,
    SQL_PATTERN_BYTES_MAX = 1000,
    SQL_DEADLINE_STEPS = 10000, /* of SQLite, between two looks at the clock */
};

struct sql {
    struct sql_options options;
    sqlite3 *stored;       /* meta.db */
    sqlite3 *db;           /* runs the queries: meta.db, or the filter's copy */
    struct filter *filter; /* NULL: there is no viewer */
    const struct sql_source *source;
    struct partition_live *partitions;
    struct records_times *record_times;
    struct group_live *groups;
    struct records_count *counts;
    struct history_live *history;
    struct lag_reader *lag_history;
    struct configs_live *configs;
    struct time_context times; /* of these three */
    struct permit permit;
    struct records_place read;
    struct type_watch watch;
    struct records_fields fields;
    struct json_fields json;
    int64_t now_ms; /* when the query began */
    int64_t deadline_ms;
    struct why warning; /* the first one of the query; empty: none */
};

/* now(): ms since 1970. */
static void sql_now(sqlite3_context *context, int count, sqlite3_value **values)
{
    const struct sql *sql = sqlite3_user_data(context);

    (void)count;
    (void)values;
    sqlite3_result_int64(context, sql->now_ms);
}

/* ago('1d'): the time one day ago. */
static void sql_ago(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql *sql = sqlite3_user_data(context);
    const char *text = (const char *)sqlite3_value_text(values[0]);
    int64_t ms;

    (void)count;
    if (units_check_months(str_of(text), &sql->warning) != ERR_NONE &&
        args_is_by_person()) {
        sqlite3_result_error(context, sql->warning.text, -1);
    } else if (text != NULL && units_duration(str_of(text), &ms)) {
        sqlite3_result_int64(context, sql->now_ms - ms);
    } else if (text != NULL) {
        sqlite3_result_error(
            context, "ago() takes a duration, such as ago('10m') or ago('7d')",
            -1);
    }
}

static enum err sql_error(struct sql *sql, const char *what, struct why *why)
{
    return why_set(why, ERR_DISK, "%s: %s", what, sqlite3_errmsg(sql->db));
}

/* Second to the permit: whatever gets past it meets these. */
static void sql_restrict(struct sql *sql, int64_t memory_bytes)
{
    static const struct {
        int option;
        int value;
    } configs[] = {
        {SQLITE_DBCONFIG_DEFENSIVE, 1},
        {SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0},
        {SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION, 0},
        {SQLITE_DBCONFIG_ENABLE_TRIGGER, 0},
        {SQLITE_DBCONFIG_DQS_DML, 0}, /* "x" is a name, never a text */
    };
    const struct {
        int limit;
        int64_t value;
    } limits[] = {
        {SQLITE_LIMIT_LENGTH, memory_bytes / 4},
        /* We add "explain" and conversions to the longest query too. */
        {SQLITE_LIMIT_SQL_LENGTH, (int64_t)2 * SQL_TEXT_BYTES_MAX},
        {SQLITE_LIMIT_EXPR_DEPTH, SQL_DEPTH_MAX},
        {SQLITE_LIMIT_COMPOUND_SELECT, SQL_COMPOUND_MAX},
        {SQLITE_LIMIT_LIKE_PATTERN_LENGTH, SQL_PATTERN_BYTES_MAX},
        {SQLITE_LIMIT_ATTACHED, 0},
        {SQLITE_LIMIT_WORKER_THREADS, 0},
    };

    for (size_t i = 0; i < ARRAY_COUNT(configs); i++) {
        must(sqlite3_db_config(sql->db, configs[i].option, configs[i].value,
                               NULL) == SQLITE_OK);
    }
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++) {
        sqlite3_limit(sql->db, limits[i].limit,
                      (int)MIN(limits[i].value, INT32_MAX));
    }
}

/* Our own queries read these tables, which meta.db lacks at lower feature
 * levels. */
static int sql_supply_tables(sqlite3 *db)
{
    static const char *const tables[][2] = {
        {"queue_positions", "create temp table queue_positions "
                            "(group_id text, topic text, partition integer, "
                            "next_offset integer, open_records integer)"},
        {"loss_checks", "create temp table loss_checks (reader text, "
                        "topic text, partition integer, end_offset integer)"},
        {"alert_rules",
         "create temp table alert_rules (name text, sql text, "
         "every_ms integer, after_ms integer, log_index integer)"},
        {"alerts", "create temp table alerts (name text, labels text, value "
                   "numeric, state text, since integer, error text)"}};
    int rc = SQLITE_OK;

    for (size_t i = 0; rc == SQLITE_OK && i < ARRAY_COUNT(tables); i++) {
        rc = sqlite3_table_column_metadata(db, "main", tables[i][0], NULL, NULL,
                                           NULL, NULL, NULL, NULL);
        if (rc == SQLITE_ERROR) {
            rc = sqlite3_exec(db, tables[i][1], NULL, NULL, NULL);
        }
    }
    return rc;
}

static enum err sql_define_histories(struct sql *sql, struct why *why)
{
    enum err err;

    sql->times = (struct time_context){.source = sql->source,
                                       .viewer = sql->options.viewer,
                                       .filter = sql->filter,
                                       .permit = &sql->permit};
    sql->history = history_live_open(&sql->times);
    sql->lag_history = lag_reader_open(&sql->times);
    err = history_live_register(sql->db, sql->history, why);
    return err ? err : lag_history_register(sql->db, sql->lag_history, why);
}

/* Functions and live tables. */
static enum err sql_define(struct sql *sql, struct why *why)
{
    static const struct {
        const char *name;
        int arguments;
        void (*call)(sqlite3_context *, int, sqlite3_value **);
    } functions[] = {
        {"now", 0, sql_now},
        {"ago", 1, sql_ago},
    };
    struct records_options records = {.data_folder = sql->source->data_folder,
                                      .disk = disk_real(),
                                      .permit = &sql->permit,
                                      .viewer = sql->options.viewer,
                                      .read = &sql->read,
                                      .fields = &sql->fields,
                                      .json = &sql->json,
                                      .watch = &sql->watch};
    enum err err;

    for (size_t i = 0; i < ARRAY_COUNT(functions); i++) {
        must(sqlite3_create_function(
                 sql->db, functions[i].name, functions[i].arguments,
                 SQLITE_UTF8 | SQLITE_INNOCUOUS, sql, functions[i].call, NULL,
                 NULL) == SQLITE_OK);
    }
    time_functions_register(sql->db, &sql->warning);
    rewrite_register(sql->db, &sql->warning);
    sql->json.warning = &sql->warning;
    json_field_register(sql->db, &sql->json);
    patterns_register(sql->db, &sql->warning);
    sql->partitions = partition_live_open(sql->db, sql->source);
    sql->groups = group_live_open(sql->db, sql->source);
    records.source = sql->source;
    records.partitions = sql->partitions;
    sql->counts = records_count_open(sql->db, &records);
    sql->record_times = records_time_register(sql->db, &records);
    /* What does not fit into the memory fails, and fills no disk. This pragma
     * drops all temporary tables, so it comes first. */
    if (sqlite3_exec(sql->db, "pragma temp_store = memory", NULL, NULL, NULL) !=
        SQLITE_OK) {
        return sql_error(sql, "could not define the live tables", why);
    }
    sql->configs = configs_live_open(&sql->times);
    err = sql_define_histories(sql, why);
    err = err ? err : configs_live_register(sql->db, sql->configs, why);
    /* The permit is not asked about the columns of USING. */
    if (!err && !sql->options.for_alert) {
        err = records_register(sql->db, &records, why);
    }
    if (err) {
        return err;
    }
    /* SQLite defines the table-valued functions when they are first used, which
     * the permit would refuse to a query. */
    if (sqlite3_exec(sql->db,
                     "select 1 from json_each('0'), json_tree('0'), "
                     "pragma_table_info('x'), pragma_table_xinfo('x'), "
                     "pragma_table_list",
                     NULL, NULL, NULL) != SQLITE_OK ||
        sql_supply_tables(sql->db) != SQLITE_OK ||
        sqlite3_exec(sql->db, sql_texts[SQL_TEXT_LIVE], NULL, NULL, NULL) !=
            SQLITE_OK) {
        return sql_error(sql, "could not define the live tables", why);
    }
    return ERR_NONE;
}

static void sql_no_row(void *arg, const struct jsontree *row)
{
    (void)arg;
    (void)row;
}

/* Waits until the tables hold all that the broker has applied. */
static enum err sql_sync(struct sql *sql, struct why *why)
{
    return sql->source->ask(sql->source->arg, STR_LIT("{\"verb\":\"sync\"}"),
                            sql_no_row, NULL, why);
}

/* Makes the queries run on a filtered copy of meta.db. */
static enum err sql_open_copy(struct sql *sql, struct why *why)
{
    enum err err;

    must(sqlite3_open_v2(":memory:", &sql->db,
                         SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
                         NULL) == SQLITE_OK);
    err = filter_open(sql->stored, sql->db, sql->source, sql->options.viewer,
                      &sql->filter, why);
    sql->source = filter_source(sql->filter);
    return err;
}

/* Just after a start, meta.db may still lack a migration that the broker has
 * applied. Its tables would be taken for missing. A failure shows in the query.
 */
static void sql_await_migrations(struct sql *sql)
{
    sqlite3_stmt *version = NULL;
    bool is_newest = sqlite3_prepare_v2(sql->stored, "pragma user_version", -1,
                                        &version, NULL) == SQLITE_OK &&
                     sqlite3_step(version) == SQLITE_ROW &&
                     sqlite3_column_int(version, 0) >= STATE_SCHEMA_VERSION;
    struct why why;

    sqlite3_finalize(version);
    if (!is_newest) {
        (void)!sql_sync(sql, &why);
    }
}

static enum err sql_open_tables(struct sql *sql, struct why *why)
{
    char *path = mem_printf("%s/meta.db", sql->source->data_folder);
    enum err err = ERR_NONE;
    int rc;

    sqlite3_hard_heap_limit64(sql->options.memory_bytes);
    rc = sqlite3_open_v2(path, &sql->stored,
                         SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL);
    mem_free(path);
    sql->db = sql->stored;
    if (rc != SQLITE_OK) {
        /* Without a broker the file may be missing, and that is the cause. */
        err = sql_sync(sql, why);
        return err ? err : sql_error(sql, "could not open the tables", why);
    }
    sqlite3_busy_timeout(sql->stored, SQL_BUSY_MS);
    sql_await_migrations(sql);
    if (sql->options.viewer != NULL) {
        err = sql_open_copy(sql, why);
    }
    sql->permit.is_ours = true;
    permit_install(&sql->permit, sql->db);
    sql_restrict(sql, sql->options.memory_bytes);
    return err ? err : sql_define(sql, why);
}

enum err sql_open(const struct sql_options *options, struct sql **out,
                  struct why *why)
{
    struct sql *sql = MEM_NEW(struct sql);
    enum err err;

    sql->options = *options;
    sql->source = options->source;
    err = sql_is_remote(sql) ? ERR_NONE : sql_open_tables(sql, why);
    if (err) {
        sql_close(sql);
        return err;
    }
    *out = sql;
    return ERR_NONE;
}

void sql_close(struct sql *sql)
{
    if (sql != NULL) {
        json_field_fini(&sql->json);
        sqlite3_close(sql->db);
        records_count_close(sql->counts);
        partition_live_close(sql->partitions);
        group_live_close(sql->groups);
        history_live_close(sql->history);
        lag_reader_close(sql->lag_history);
        configs_live_close(sql->configs);
        filter_close(sql->filter);
        mem_free(sql);
    }
}

static struct sql_value sql_value(sqlite3_stmt *statement, int column)
{
    struct sql_value value = {.kind = SQL_NULL};
    const void *bytes;

    switch (sqlite3_column_type(statement, column)) {
    case SQLITE_INTEGER:
        value.kind = SQL_WHOLE;
        value.whole = sqlite3_column_int64(statement, column);
        return value;
    case SQLITE_FLOAT:
        value.kind = SQL_REAL;
        value.real = sqlite3_column_double(statement, column);
        return value;
    case SQLITE_TEXT:
        value.kind = SQL_TEXT;
        bytes = sqlite3_column_text(statement, column);
        break;
    case SQLITE_BLOB:
        value.kind = SQL_BYTES;
        bytes = sqlite3_column_blob(statement, column);
        break;
    default:
        return value;
    }
    /* An empty value of SQLite has no address. */
    value.bytes = str_sub(bytes == NULL ? "" : bytes,
                          (size_t)sqlite3_column_bytes(statement, column));
    return value;
}

/* A query on its way. */
struct sql_query {
    struct arena arena;
    sqlite3_stmt *statement;
    struct str *names; /* of the columns, as the user typed them */
    size_t count;
    struct rewritten rewritten;
};

/* Gives the rows to the sink. False: the query failed. */
static bool sql_step(struct sql_query *query, const struct sql_sink *sink)
{
    struct sql_value *values =
        arena_array(&query->arena, query->count, sizeof(values[0]));
    bool goes_on = true;
    int rc = SQLITE_ROW;

    sink->columns(sink->arg, query->names, query->count);
    while (goes_on && (rc = sqlite3_step(query->statement)) == SQLITE_ROW) {
        for (size_t i = 0; i < query->count; i++) {
            values[i] = sql_value(query->statement, (int)i);
            values[i].is_time = query->rewritten.is_time[i];
        }
        goes_on = sink->row(sink->arg, values, query->count);
    }
    return rc == SQLITE_ROW || rc == SQLITE_DONE;
}

/* Replaces the statement with one that has constants for its parameters. */
static enum err sql_insert_params(struct sql *sql, struct sql_query *query,
                                  struct why *why)
{
    struct str text = STR_NULL;
    enum err err =
        str_is_null(sql->options.params)
            ? ERR_NONE
            : params_insert(str_of(sqlite3_sql(query->statement)),
                            sql->options.params, &query->arena, &text, why);

    if (err || str_is_null(text)) {
        return err;
    }
    sqlite3_finalize(query->statement);
    return sqlite3_prepare_v2(sql->db, text.ptr, -1, &query->statement, NULL) ==
                   SQLITE_OK
               ? ERR_NONE
               : why_set(why, ERR_INVALID,
                         "could not run the query with its parameters: %s",
                         sqlite3_errmsg(sql->db));
}

/* Notes the names of the columns, then replaces the statement with its
 * rewritten form. mistake->at counts from the start of the statement. */
static enum err sql_rewrite(struct sql *sql, struct sql_query *query,
                            struct sql_mistake *mistake)
{
    enum err err;

    query->count = (size_t)sqlite3_column_count(query->statement);
    query->names =
        arena_array(&query->arena, query->count, sizeof(query->names[0]));
    for (size_t i = 0; i < query->count; i++) {
        query->names[i] =
            arena_str(&query->arena,
                      str_of(sqlite3_column_name(query->statement, (int)i)));
    }
    err = sql_insert_params(sql, query, &mistake->why);
    if (err) {
        return err;
    }
    err = rewrite_query(query->statement, &query->arena, &query->rewritten,
                        mistake);
    (void)why_set(&sql->warning, ERR_INVALID, "%s", query->rewritten.warning);
    sql->times.earliest_ms = query->rewritten.earliest_ms;
    sql->watch = query->rewritten.watch;
    sql->fields = query->rewritten.fields;
    if (err || str_is_null(query->rewritten.text)) {
        return err;
    }
    sqlite3_finalize(query->statement);
    if (sqlite3_prepare_v2(sql->db, query->rewritten.text.ptr, -1,
                           &query->statement, NULL) != SQLITE_OK) {
        return why_set(&mistake->why, ERR_INVALID,
                       "could not run the query after converting its dates, "
                       "fields and row lists: %s",
                       sqlite3_errmsg(sql->db));
    }
    return ERR_NONE;
}

void sql_print_warning(enum sql_warning kind, const char *text)
{
    (void)kind;
    print_warning(text);
}

void sql_warn(const struct sql *sql,
              void (*warn)(enum sql_warning kind, const char *text))
{
    struct why note;

    if (sql->warning.text[0] != '\0') {
        warn(SQL_WARNING_QUERY, sql->warning.text);
    }
    for (enum time_warning i = 0; i < TIME_WARNINGS; i++) {
        if (sql->times.warnings[i].text[0] != '\0') {
            warn(time_warning_kind(i), sql->times.warnings[i].text);
        }
    }
    if (partition_live_take_unknown_lag(sql->partitions)) {
        warn(SQL_WARNING_LEADER,
             "no leader answers for some partitions, so their lag is NULL and "
             "sums of lag may be too low; see `tidemark cluster status`");
    }
    if (records_count_note(sql->counts, &note)) {
        warn(SQL_WARNING_MARKERS, note.text);
    }
    if (sql->filter != NULL && filter_hides_all(sql->filter, &note)) {
        warn(SQL_WARNING_RIGHTS, note.text);
    }
}

/* Runs the query that begins at *at; moves *at behind it. */
static enum err sql_query(struct sql *sql, struct str text, size_t *at,
                          const struct sql_sink *sink,
                          struct sql_mistake *mistake)
{
    struct sql_query query = {0};
    const char *end = NULL;
    enum err err = ERR_NONE;
    bool is_good;

    /* Only for this call, because the rewriting looks at all columns. */
    sql->permit.for_alert = sql->options.for_alert;
    is_good = sqlite3_prepare_v2(sql->db, text.ptr + *at, (int)(text.len - *at),
                                 &query.statement, &end) == SQLITE_OK;
    sql->permit.for_alert = false;
    if (is_good && query.statement != NULL) { /* NULL: nothing but blanks */
        is_good = permit_statement(&sql->permit, query.statement);
    }
    if (is_good && query.statement != NULL) {
        err = sql_rewrite(sql, &query, mistake);
        mistake->at += mistake->at == SIZE_MAX ? 0 : *at;
        sql->permit.is_ours = true;
        err = err ? err
                  : live_fill(query.statement, sql->source, sql->filter,
                              sql->options.for_alert, &mistake->why);
        sql->permit.is_ours = false;
        is_good = err || sql_step(&query, sink);
        if (is_good && !err && sink->warn) {
            type_watch_warn(&sql->watch, &sql->warning);
            sql_warn(sql, sink->warn);
        }
    }
    if (!is_good) {
        err = mistake_explain(sql->db, text, *at, sql->permit.denied, mistake);
        mistake_explain_topic(sql->db, sql->partitions, text, mistake);
        if (strstr(mistake->why.text, TIME_REMEDY) != NULL) {
            type_watch_warn(&sql->watch, &mistake->why); /* has the cause */
        }
        records_json_explain(sql->db, &sql->read, &mistake->why);
        if (sql->options.for_alert) {
            permit_explain_alert(sql->db, &mistake->why);
        }
    }
    sqlite3_finalize(query.statement);
    sql->watch = (struct type_watch){0};
    sql->fields.count = 0;
    arena_reset(&query.arena);
    *at = end == NULL ? text.len : (size_t)(end - text.ptr);
    return err;
}

/* Begins the transaction of a query. SQLite takes the snapshot with the first
 * read. */
static enum err sql_begin(struct sql *sql, struct why *why)
{
    sql->now_ms = cluster_time_now_ms();
    sql->times.now_ms = sql->now_ms;
    memset(sql->times.warnings, 0, sizeof(sql->times.warnings));
    sql->read.column = NULL;
    sql->permit.denied[0] = '\0';
    sql->permit.is_ours = true;
    if (sqlite3_exec(sql->stored, "begin; select log_index from main.applied",
                     NULL, NULL, NULL) != SQLITE_OK) {
        return why_set(why, ERR_DISK, "could not read the tables: %s",
                       sqlite3_errmsg(sql->stored));
    }
    return sql->filter == NULL ||
                   sqlite3_exec(sql->db, "begin", NULL, NULL, NULL) == SQLITE_OK
               ? ERR_NONE
               : sql_error(sql, "could not read the tables", why);
}

/* Ends it; the live tables are empty again. */
static void sql_end(struct sql *sql)
{
    sql_set_deadline(sql, 0);
    sql->permit.is_ours = true;
    (void)sqlite3_exec(sql->db, "rollback", NULL, NULL, NULL);
    if (sql->filter != NULL) {
        (void)sqlite3_exec(sql->stored, "rollback", NULL, NULL, NULL);
        filter_forget(sql->filter);
    }
    records_count_forget(sql->counts);
    partition_live_forget(sql->partitions);
    if (sql->options.for_alert) {
        records_time_keep(sql->record_times);
    } else {
        records_time_forget(sql->record_times);
    }
    group_live_forget(sql->groups);
    history_live_forget(sql->history);
    lag_reader_forget(sql->lag_history);
    configs_live_forget(sql->configs);
}

enum err sql_run(struct sql *sql, struct str text, const struct sql_sink *sink,
                 struct sql_mistake *mistake)
{
    enum err err = ERR_NONE;

    *mistake = (struct sql_mistake){.at = SIZE_MAX};
    sql->permit.has_used_rates = false;
    if (text.len > SQL_TEXT_BYTES_MAX) {
        return why_set(&mistake->why, ERR_TOO_LARGE,
                       "the query is longer than %d bytes", SQL_TEXT_BYTES_MAX);
    }
    if (text.len > 0 && memchr(text.ptr, '\0', text.len) != NULL) {
        /* SQLite would take it for the end of the query. */
        return why_set(&mistake->why, ERR_INVALID,
                       "the query contains a NUL byte; save it as UTF-8");
    }
    if (sql_is_remote(sql)) {
        return sql_remote_run(&sql->options, text, sink, mistake);
    }
    for (size_t at = 0; at < text.len && err == ERR_NONE;) {
        err = sql_sync(sql, &mistake->why);
        err = err ? err : sql_begin(sql, &mistake->why);
        if (err == ERR_NONE) {
            sql->permit.is_ours = false;
            err = sql_query(sql, text, &at, sink, mistake);
        }
        sql_end(sql);
    }
    return err;
}

static int sql_is_late(void *arg)
{
    return client_now_ms() >= ((const struct sql *)arg)->deadline_ms;
}

void sql_set_deadline(struct sql *sql, int64_t deadline_ms)
{
    sql->deadline_ms = deadline_ms;
    sqlite3_progress_handler(sql->db, SQL_DEADLINE_STEPS,
                             deadline_ms == 0 ? NULL : sql_is_late, sql);
}

bool sql_has_used_rates(const struct sql *sql)
{
    return sql->permit.has_used_rates;
}

struct partition_live *sql_partitions(const struct sql *sql)
{
    return sql->partitions;
}

struct records_times *sql_record_times(const struct sql *sql)
{
    return sql->record_times;
}

bool sql_is_remote(const struct sql *sql)
{
    return sql->source->is_remote;
}

void sql_interrupt(struct sql *sql)
{
    sqlite3_interrupt(sql->db);
}

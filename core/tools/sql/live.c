/* live.c - fills live tables with the rows of the broker.
 *
 * They are temporary tables and not virtual ones: so SQLite joins and sorts
 * them by indexes that it makes as it needs them.
 *
 * The compiled query says which tables it opens. SQLite's authorizer does not:
 * it is not called for the columns of USING, for example. */
#include "tools/sql/live.h"

#include "security/audit/audit_event.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "base/must.h"
#include "tools/client/mirror_rows.h"
#include "tools/sql/audit_scope.h"
#include "tools/sql/filter.h"
#include "tools/sql/live_tables.h" /* generated from schema/live.sql */
#include "tools/sql/permit.h"
#include "tools/sql/tokens.h"

#include <sqlite3.h>
#include <stdlib.h>

#define LIVE_TABLE(name, verb, request, right, merge)                          \
    {name, verb, request, merge},

static const struct live_table {
    const char *name;
    const char *verb;
    const char *request; /* JSON: the verb and its arguments */
    const char *merge; /* the end of the INSERT; a final statement may follow */
} live_tables[] = {LIVE_TABLES(LIVE_TABLE)};

enum {
    LIVE_COLUMNS_MAX = 32,
    LIVE_RANGE_OFFSET = 4, /* the place of queue_records.offset */
    LIVE_OPCODE = 1,       /* columns of EXPLAIN */
    LIVE_ROOT_PAGE = 3,
    LIVE_DATABASE = 4,
    LIVE_DATABASE_TEMP = 1, /* SQLite's number of the schema temp */
};

/* A table that is being filled. */
struct live_filling {
    sqlite3_stmt *insert;
    struct str columns[LIVE_COLUMNS_MAX];
    int count;
    int rc;
};

/* Objects and arrays become JSON, for json_each(). */
static int live_bind_tree(sqlite3_stmt *insert, int place,
                          const struct jsontree *value)
{
    char *text = NULL;
    size_t bytes = 0;
    struct json json = jsonwrite_bare(open_memstream(&text, &bytes));

    must(json.out != NULL);
    JSON_ADD(&json, JSON_TREE(NULL, value));
    must(fclose(json.out) == 0);
    return sqlite3_bind_text64(insert, place, text, bytes, free, SQLITE_UTF8);
}

static int live_bind(sqlite3_stmt *insert, int place,
                     const struct jsontree *value)
{
    switch (value->kind) {
    case JSONTREE_NULL:
    case JSONTREE_REAL:
        return sqlite3_bind_null(insert, place);
    case JSONTREE_BOOL:
    case JSONTREE_WHOLE:
        return sqlite3_bind_int64(insert, place, value->whole);
    case JSONTREE_TEXT:
        return sqlite3_bind_text64(insert, place, value->text.ptr,
                                   value->text.len, SQLITE_STATIC, SQLITE_UTF8);
    case JSONTREE_ARRAY:
    case JSONTREE_OBJECT:
        return live_bind_tree(insert, place, value);
    }
    must_not_reach();
}

/* Inserts a row for each offset of a range of live.queues. A range is an array
 * of its first offset, its length, and the later columns. */
static int live_insert_range(sqlite3_stmt *insert, const struct jsontree *range)
{
    const struct jsontree *first = range->first;
    int place = LIVE_RANGE_OFFSET;
    int rc = SQLITE_DONE;

    if (first == NULL || first->next == NULL) {
        return SQLITE_MISMATCH;
    }
    for (const struct jsontree *at = first->next->next; at != NULL;
         at = at->next) {
        (void)live_bind(insert, ++place, at);
    }
    for (int64_t i = 0; i < first->next->whole && rc == SQLITE_DONE; i++) {
        sqlite3_bind_int64(insert, LIVE_RANGE_OFFSET, first->whole + i);
        rc = sqlite3_step(insert);
        sqlite3_reset(insert);
    }
    return rc;
}

/* struct sql_source's row. Members without a column are skipped: the broker
 * may be newer. */
static void live_insert(void *arg, const struct jsontree *row)
{
    struct live_filling *filling = arg;
    const struct jsontree *ranges = jsontree_member(row, "ranges");

    if (filling->rc != SQLITE_DONE) {
        return; /* it failed before */
    }
    filling->rc = SQLITE_OK;
    sqlite3_clear_bindings(filling->insert);
    for (const struct jsontree *at = row->first; at != NULL; at = at->next) {
        for (int i = 0; i < filling->count && filling->rc == SQLITE_OK; i++) {
            if (str_eq(at->name, filling->columns[i])) {
                filling->rc = live_bind(filling->insert, i + 1, at);
            }
        }
    }
    if (filling->rc == SQLITE_OK && ranges->kind == JSONTREE_ARRAY) {
        filling->rc = SQLITE_DONE;
        for (const struct jsontree *at = ranges->first;
             at != NULL && filling->rc == SQLITE_DONE; at = at->next) {
            filling->rc = live_insert_range(filling->insert, at);
        }
    } else if (filling->rc == SQLITE_OK) {
        filling->rc = sqlite3_step(filling->insert);
        sqlite3_reset(filling->insert);
    }
}

/* Inserts the rows that `mirror status --json` prints. */
static enum err live_insert_mirrors(const struct sql_source *source,
                                    const struct live_table *table,
                                    struct live_filling *filling,
                                    struct why *why)
{
    struct arena arena = {0};
    struct mirror_rows rows = {.arena = &arena};
    enum err err = source->ask(source->arg, str_of(table->request),
                               mirror_rows_take, &rows, why);

    for (const struct mirror_status *at = mirror_rows_merge(&rows);
         !err && at != NULL; at = at->next) {
        struct arena scratch = {0};
        struct memtext text;
        struct json json = mirror_status_begin_row(at, memtext_open(&text));
        struct jsontree *row;

        jsonwrite_end(&json);
        err = jsontree_parse_row(memtext_get(&text), &scratch, &row, why);
        if (!err) {
            live_insert(filling, row);
        }
        memtext_free(&text);
        arena_reset(&scratch);
    }
    arena_reset(&arena);
    return err;
}

/* Prepares an INSERT with a value for each column of the table. columns: holds
 * their names while the table is being filled. */
static int live_prepare(sqlite3 *db, const char *table, const char *merge,
                        sqlite3_stmt **columns, struct live_filling *filling)
{
    sqlite3_str *insert = sqlite3_str_new(db);
    char *select = sqlite3_mprintf("select * from temp.%s", table);
    char *text;
    int rc = sqlite3_prepare_v2(db, select, -1, columns, NULL);

    sqlite3_free(select);
    filling->count = MIN(sqlite3_column_count(*columns), LIVE_COLUMNS_MAX);
    sqlite3_str_appendf(insert, "insert into temp.%s values (", table);
    for (int i = 0; i < filling->count; i++) {
        filling->columns[i] = str_of(sqlite3_column_name(*columns, i));
        sqlite3_str_appendall(insert, i == 0 ? "?" : ", ?");
    }
    sqlite3_str_appendf(insert, ")%s", merge);
    text = sqlite3_str_finish(insert);
    if (rc == SQLITE_OK) {
        rc = sqlite3_prepare_v2(db, text, -1, &filling->insert, NULL);
    }
    sqlite3_free(text);
    return rc;
}

static enum err live_fill_table(sqlite3 *db, const struct live_table *table,
                                const struct sql_source *source,
                                struct why *why)
{
    const char *final = strchr(table->merge, ';');
    struct live_filling filling = {0};
    sqlite3_stmt *columns = NULL;
    enum err err = ERR_NONE;

    filling.rc =
        live_prepare(db, table->name, table->merge, &columns, &filling);
    if (filling.rc == SQLITE_OK) {
        filling.rc = SQLITE_DONE;
        err = strcmp(table->name, "mirrors") == 0
                  ? live_insert_mirrors(source, table, &filling, why)
                  : source->ask(source->arg, str_of(table->request),
                                live_insert, &filling, why);
    }
    sqlite3_finalize(filling.insert);
    sqlite3_finalize(columns);
    if (filling.rc == SQLITE_DONE && final != NULL &&
        sqlite3_exec(db, final, NULL, NULL, NULL) != SQLITE_OK) {
        filling.rc = sqlite3_errcode(db);
    }
    if (err == ERR_NONE && filling.rc != SQLITE_DONE) {
        err =
            why_set(why, filling.rc == SQLITE_NOMEM ? ERR_TOO_LARGE : ERR_DISK,
                    "could not fill table \"%s\": %s", table->name,
                    sqlite3_errstr(filling.rc));
    }
    return err;
}

/* A table that the query opens. */
struct live_opened {
    const char *name;
    bool is_stored;
    struct live_opened *next;
};

/* Lists the table that owns the root page which this instruction opens. */
static int live_note_opened(sqlite3_stmt *owner, sqlite3_stmt *program,
                            struct arena *arena, struct live_opened **list)
{
    bool is_stored =
        sqlite3_column_int(program, LIVE_DATABASE) != LIVE_DATABASE_TEMP;

    sqlite3_bind_int(owner, 1, sqlite3_column_int(program, LIVE_ROOT_PAGE));
    sqlite3_bind_int(owner, 2, is_stored);
    if (sqlite3_step(owner) == SQLITE_ROW) {
        struct str name = str_of((const char *)sqlite3_column_text(owner, 0));

        while (*list != NULL && ((*list)->is_stored != is_stored ||
                                 !str_eq(str_of((*list)->name), name))) {
            list = &(*list)->next;
        }
        if (*list == NULL && !str_is_null(name)) {
            *list = ARENA_NEW(arena, struct live_opened);
            (*list)->name = arena_str(arena, name).ptr;
            (*list)->is_stored = is_stored;
        }
    }
    return sqlite3_reset(owner);
}

/* Prepares the EXPLAIN of the query, which may begin with ";". */
static int live_explain(sqlite3_stmt *query, sqlite3_stmt **program)
{
    struct str rest = str_of(sqlite3_sql(query));
    struct token first;
    char *text;
    int rc;

    do {
        first = token_take(&rest);
    } while (token_is(first, ";"));
    text = sqlite3_mprintf("explain %s", first.text.ptr);
    rc = text == NULL ? SQLITE_NOMEM
                      : sqlite3_prepare_v2(sqlite3_db_handle(query), text, -1,
                                           program, NULL);
    sqlite3_free(text);
    return rc;
}

static int live_find_opened(sqlite3_stmt *query, struct arena *arena,
                            struct live_opened **list)
{
    sqlite3_stmt *program = NULL;
    sqlite3_stmt *owner = NULL;
    int rc = live_explain(query, &program);

    if (rc == SQLITE_OK) {
        rc = sqlite3_prepare_v2(
            sqlite3_db_handle(query),
            "select tbl_name from main.sqlite_schema where rootpage = ?1 and "
            "?2 union all select tbl_name from temp.sqlite_schema where "
            "rootpage = ?1 and not ?2",
            -1, &owner, NULL);
    }
    while (rc == SQLITE_OK && (rc = sqlite3_step(program)) == SQLITE_ROW) {
        const char *opcode =
            (const char *)sqlite3_column_text(program, LIVE_OPCODE);

        rc = opcode == NULL ? SQLITE_NOMEM : SQLITE_OK;
        if (sqlite3_stricmp(opcode, "OpenRead") == 0 ||
            sqlite3_stricmp(opcode, "ReopenIdx") == 0) {
            rc = live_note_opened(owner, program, arena, list);
        }
    }
    sqlite3_finalize(owner);
    sqlite3_finalize(program);
    return rc;
}

static bool live_is_opened(const struct live_opened *list, const char *table)
{
    while (list != NULL &&
           (list->is_stored || strcmp(list->name, table) != 0)) {
        list = list->next;
    }
    return list != NULL;
}

/* The value of a constant; 0 if it has none, which the query then reports. */
static int64_t live_evaluate(sqlite3 *db, struct str constant,
                             struct arena *arena)
{
    struct str text = arena_printf(arena, "select %.*s", STR_ARG(constant));
    sqlite3_stmt *select = NULL;
    int64_t value = 0;

    if (sqlite3_prepare_v2(db, text.ptr, -1, &select, NULL) == SQLITE_OK &&
        sqlite3_step(select) == SQLITE_ROW &&
        sqlite3_column_type(select, 0) != SQLITE_TEXT) {
        value = sqlite3_column_int64(select, 0);
    }
    sqlite3_finalize(select);
    return value;
}

/* Asks only for the rows that the query can match. Each event has a request of
 * its own, because an answer has a limit. */
static enum err live_fill_audit(sqlite3_stmt *query, struct live_table table,
                                const struct sql_source *source,
                                struct arena *arena, struct why *why)
{
    sqlite3 *db = sqlite3_db_handle(query);
    struct audit_scope scope =
        audit_scope_of(str_of(sqlite3_sql(query)), arena);
    int64_t since_ms =
        str_is_null(scope.since) ? 0 : live_evaluate(db, scope.since, arena);
    enum err err = ERR_NONE;

    for (enum audit_kind kind = 0; kind < AUDIT_KINDS && !err; kind++) {
        struct str request;

        if (!str_is_null(scope.event) && audit_kind_of(scope.event) != kind) {
            continue;
        }
        request = JSON_PRINT(arena, JSON_WORD("verb", table.verb),
                             JSON_WORD("event", audit_kind_name(kind)),
                             JSON_NUMBER("since", since_ms),
                             JSON_TEXT("principal", scope.principal));
        table.request = request.ptr;
        err = live_fill_table(db, &table, source, why);
    }
    return err;
}

enum err live_fill(sqlite3_stmt *query, const struct sql_source *source,
                   struct filter *filter, bool for_alert, struct why *why)
{
    const struct live_table *audit = NULL;
    struct live_opened *opened = NULL;
    struct arena arena = {0};
    int rc = sqlite3_stmt_isexplain(query)
                 ? SQLITE_DONE
                 : live_find_opened(query, &arena, &opened);
    enum err err = ERR_NONE;

    if (rc != SQLITE_DONE) {
        err = why_set(why, rc == SQLITE_NOMEM ? ERR_TOO_LARGE : ERR_DISK,
                      "could not find the live tables of the query: %s",
                      sqlite3_errstr(rc));
    }
    for (const struct live_opened *at = opened; at != NULL && !err;
         at = at->next) {
        err = for_alert ? permit_table_for_alert(at->name, why) : ERR_NONE;
        if (!err && filter != NULL) {
            err = filter_admit(filter, at->name, at->is_stored, why);
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(live_tables) && err == ERR_NONE; i++) {
        if (strcmp(live_tables[i].name, "audit") == 0) {
            audit = &live_tables[i];
        } else if (live_is_opened(opened, live_tables[i].name)) {
            err = live_fill_table(sqlite3_db_handle(query), &live_tables[i],
                                  source, why);
        }
    }
    /* The permit refuses this column, but does not see it in USING. */
    if (err == ERR_NONE && for_alert && live_is_opened(opened, "pipelines") &&
        sqlite3_exec(sqlite3_db_handle(query),
                     "update temp.pipelines set error = null", NULL, NULL,
                     NULL) != SQLITE_OK) {
        err = why_set(why, ERR_DISK, "could not fill table \"pipelines\"");
    }
    if (err == ERR_NONE && audit != NULL &&
        live_is_opened(opened, audit->name)) {
        err = live_fill_audit(query, *audit, source, &arena, why);
    }
    arena_reset(&arena);
    return err;
}

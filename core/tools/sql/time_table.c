/* time_table.c - see time_table.h.
 *
 * A plan is a text with a letter for each condition: a digit for the column of
 * a name, or how `at` compares: = < > [ (at most) ] (at least). */
#include "tools/sql/time_table.h"

#include "base/mem.h"
#include "tools/sql/filter.h"
#include "tools/sql/permit.h"
#include "tools/sql/records_plan.h"

#include <math.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>

enum { TIME_CONDITIONS_MAX = 32 };

struct time_vtab {
    sqlite3_vtab vtab; /* first: SQLite's part */
    const struct time_table *type;
    struct time_context *context;
    void *arg;
};

struct time_cursor {
    sqlite3_vtab_cursor cursor; /* first: SQLite's part */
    struct time_vtab *table;
    struct time_scope scope;
    struct arena names;
    void *scan;
    bool is_done;
};

enum sql_warning time_warning_kind(enum time_warning warning)
{
    switch (warning) {
    case TIME_BEGINS_LATER:
    case TIME_MEMORY_BEGINS_LATER:
        return SQL_WARNING_PERIOD;
    case TIME_LAG_IS_UNKNOWN:
        return SQL_WARNING_LEADER;
    case TIME_PERIOD_IS_FUTURE:
        return SQL_WARNING_QUERY;
    default:
        return SQL_WARNING_GAP;
    }
}

void time_warn(struct time_context *context, enum time_warning kind,
               const char *format, ...)
{
    struct why *warning = &context->warnings[kind];
    va_list arguments;

    if (warning->text[0] == '\0') {
        va_start(arguments, format);
        vsnprintf(warning->text, sizeof(warning->text), format, arguments);
        va_end(arguments);
    }
}

/* ---- the plan ---- */

/* 0: the scan has no use for the condition. */
static char time_letter(const struct time_table *type, sqlite3_index_info *info,
                        int at)
{
    int column = info->aConstraint[at].iColumn;
    unsigned char op = info->aConstraint[at].op;

    if (column > 0 && column <= type->names_count) {
        return op == SQLITE_INDEX_CONSTRAINT_EQ &&
                       strcmp(sqlite3_vtab_collation(info, at), "BINARY") == 0
                   ? (char)('0' + column - 1)
                   : '\0';
    }
    if (column != 0) {
        return '\0';
    }
    return records_plan_letter(op);
}

static bool time_is_ordered(const struct time_table *type,
                            const sqlite3_index_info *info)
{
    for (int i = 0; i < info->nOrderBy; i++) {
        if (i > type->sorted_count || info->aOrderBy[i].iColumn != i ||
            (i > 0 && info->aOrderBy[i].desc)) {
            return false;
        }
    }
    return info->nOrderBy > 0;
}

static int time_choose(sqlite3_vtab *vtab, sqlite3_index_info *info)
{
    const struct time_table *type = ((struct time_vtab *)vtab)->type;
    char plan[TIME_CONDITIONS_MAX + 1] = "";
    double rows = 1e7;
    int count = 0;

    for (int i = 0; i < info->nConstraint && count < TIME_CONDITIONS_MAX; i++) {
        char letter = time_letter(type, info, i);

        if (info->aConstraint[i].usable && letter != '\0') {
            plan[count] = letter;
            info->aConstraintUsage[i].argvIndex = ++count;
            rows *= letter == '=' ? 1e-4 : letter <= '9' ? 0.02 : 0.2;
        }
    }
    info->orderByConsumed = time_is_ordered(type, info);
    info->idxNum = info->orderByConsumed && info->aOrderBy[0].desc;
    info->idxStr = sqlite3_mprintf("%s", plan);
    info->needToFreeIdxStr = 1;
    info->estimatedRows = (sqlite3_int64)MAX(rows, 1.0);
    info->estimatedCost = 100 + rows;
    return info->idxStr == NULL ? SQLITE_NOMEM : SQLITE_OK;
}

/* Doubles hold all times exactly. Other values leave the scope as it is. */
static void time_narrow(struct time_scope *scope, char letter,
                        sqlite3_value *operand)
{
    sqlite3_value *value = sqlite3_value_dup(operand);
    int type = value == NULL ? SQLITE_BLOB : sqlite3_value_numeric_type(value);
    double ms = type == SQLITE_BLOB ? 0 : sqlite3_value_double(value);

    sqlite3_value_free(value);
    ms = fmax(fmin(ms, 0x1p53), -0x1p53);
    if (type == SQLITE_NULL) {
        scope->from_ms = INT64_MAX;
    } else if (type != SQLITE_INTEGER && type != SQLITE_FLOAT) {
        return;
    }
    if (strchr("=>]", letter) != NULL) {
        scope->from_ms =
            MAX(scope->from_ms,
                (int64_t)(letter == '>' ? floor(ms) + 1 : ceil(ms)));
    }
    if (strchr("=<[", letter) != NULL) {
        scope->to_ms = MIN(scope->to_ms,
                           (int64_t)(letter == '<' ? ceil(ms) - 1 : floor(ms)));
    }
}

/* ---- scans ---- */

static struct time_cursor *time_of(sqlite3_vtab_cursor *cursor)
{
    return container_of(cursor, struct time_cursor, cursor);
}

static int time_result(struct time_cursor *cursor, enum err err,
                       const struct why *why)
{
    sqlite3_vtab *vtab = &cursor->table->vtab;

    cursor->is_done = err != ERR_NONE;
    if (err == ERR_NONE || err == ERR_NOT_FOUND) {
        return SQLITE_OK;
    }
    sqlite3_free(vtab->zErrMsg);
    vtab->zErrMsg = sqlite3_mprintf("%s", why->text);
    return SQLITE_ERROR;
}

static int time_next(sqlite3_vtab_cursor *it)
{
    struct time_cursor *cursor = time_of(it);
    struct why why;

    return time_result(cursor, cursor->table->type->next(cursor->scan, &why),
                       &why);
}

static int time_filter(sqlite3_vtab_cursor *it, int is_backward,
                       const char *plan, int count, sqlite3_value **values)
{
    struct time_cursor *cursor = time_of(it);
    const struct time_vtab *table = cursor->table;
    struct time_scope *scope = &cursor->scope;
    struct filter *filter = table->context->filter;
    struct why why;
    enum err err = filter == NULL
                       ? ERR_NONE
                       : filter_admit(filter, table->type->name, false, &why);

    arena_reset(&cursor->names);
    *scope = (struct time_scope){.from_ms = INT64_MIN,
                                 .to_ms = table->context->now_ms,
                                 .is_backward = is_backward != 0};
    for (int i = 0; i < count; i++) {
        if (plan[i] > '9') {
            time_narrow(scope, plan[i], values[i]);
        } else if (sqlite3_value_type(values[i]) == SQLITE_TEXT) {
            const unsigned char *text = sqlite3_value_text(values[i]);

            scope->names[plan[i] - '0'] = arena_str(
                &cursor->names,
                str_sub(text, (size_t)sqlite3_value_bytes(values[i])));
        }
    }
    scope->needed_ms = scope->from_ms > INT64_MIN
                           ? scope->from_ms
                           : MIN(table->context->earliest_ms, scope->to_ms);
    if (strpbrk(plan, ">]") != NULL && scope->from_ms < INT64_MAX &&
        scope->from_ms > table->context->now_ms + TIME_CLOCKS_DIFFER_MS) {
        time_warn(table->context, TIME_PERIOD_IS_FUTURE,
                  "the asked period " TIME_IS_FUTURE);
    }
    if (!err && scope->from_ms > scope->to_ms) {
        err = ERR_NOT_FOUND;
    }
    err = err ? err : table->type->begin(cursor->scan, table->arg, scope, &why);
    return err ? time_result(cursor, err, &why) : time_next(it);
}

static int time_eof(sqlite3_vtab_cursor *it)
{
    return time_of(it)->is_done;
}

static int time_column(sqlite3_vtab_cursor *it, sqlite3_context *result,
                       int column)
{
    time_of(it)->table->type->column(time_of(it)->scan, column, result);
    return SQLITE_OK;
}

static int time_row_id(sqlite3_vtab_cursor *it, sqlite3_int64 *out)
{
    const struct time_table *type = time_of(it)->table->type;

    *out = type->row_id == NULL ? 0 : type->row_id(time_of(it)->scan);
    return SQLITE_OK;
}

static int time_open(sqlite3_vtab *vtab, sqlite3_vtab_cursor **out)
{
    struct time_cursor *cursor = MEM_NEW(struct time_cursor);

    cursor->table = (struct time_vtab *)vtab;
    cursor->scan = mem_zalloc(cursor->table->type->scan_bytes);
    *out = &cursor->cursor;
    return SQLITE_OK;
}

static int time_close(sqlite3_vtab_cursor *it)
{
    struct time_cursor *cursor = time_of(it);

    if (cursor->table->type->fini != NULL) {
        cursor->table->type->fini(cursor->scan);
    }
    arena_reset(&cursor->names);
    mem_free(cursor->scan);
    mem_free(cursor);
    return SQLITE_OK;
}

/* ---- the table ---- */

/* SQLite connects again after a change of the schema, within a user's query. */
static int time_connect(sqlite3 *db, void *arg, int count,
                        const char *const *words, sqlite3_vtab **out,
                        char **error)
{
    const struct time_vtab *model = arg;
    struct permit *permit = model->context->permit;
    bool was_ours = permit->is_ours;
    struct time_vtab *table;
    int rc;

    (void)count;
    (void)words;
    (void)error;
    permit->is_ours = true;
    rc = sqlite3_declare_vtab(db, model->type->declaration);
    permit->is_ours = was_ours;
    if (rc != SQLITE_OK) {
        return rc;
    }
    (void)sqlite3_vtab_config(db, SQLITE_VTAB_INNOCUOUS);
    table = MEM_NEW(struct time_vtab);
    *table = *model;
    *out = &table->vtab;
    return SQLITE_OK;
}

static int time_disconnect(sqlite3_vtab *vtab)
{
    mem_free(vtab);
    return SQLITE_OK;
}

static const sqlite3_module time_module = {
    .xCreate = time_connect,
    .xConnect = time_connect,
    .xBestIndex = time_choose,
    .xDisconnect = time_disconnect,
    .xDestroy = time_disconnect,
    .xOpen = time_open,
    .xClose = time_close,
    .xFilter = time_filter,
    .xNext = time_next,
    .xEof = time_eof,
    .xColumn = time_column,
    .xRowid = time_row_id,
};

enum err time_table_register(sqlite3 *db, const struct time_table *type,
                             struct time_context *context, void *arg,
                             struct why *why)
{
    struct time_vtab *model = MEM_NEW(struct time_vtab);
    char *create = mem_printf("create virtual table temp.%s using %s",
                              type->name, type->name);
    int rc;

    *model = (struct time_vtab){.type = type, .context = context, .arg = arg};
    rc =
        sqlite3_create_module_v2(db, type->name, &time_module, model, mem_free);
    rc = rc ? rc : sqlite3_exec(db, create, NULL, NULL, NULL);
    mem_free(create);
    return rc == SQLITE_OK
               ? ERR_NONE
               : why_set(why, ERR_DISK, "could not make the table %s: %s",
                         type->name, sqlite3_errmsg(db));
}

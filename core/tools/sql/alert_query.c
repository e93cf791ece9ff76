/* alert_query.c - turns the rows of a query into labels and values. */
#include "tools/sql/alert_query.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "server/alerts/alert_labels_core.h"

#include <inttypes.h>
#include <math.h>
#include <sqlite3.h>

struct query_run {
    struct alert_query *query;
    const struct str *columns;
    int statements;
    struct memtext labels;
    enum err err; /* of the columns or a row */
    struct why why;
};

/* A sink's warn has no argument. */
static struct alert_query *query_running;

static void query_warn(enum sql_warning kind, const char *text)
{
    if (kind == SQL_WARNING_LEADER) {
        query_running->gather.answer->is_partial = true;
    }
    if (!sql_warning_is_harmless(kind)) {
        (void)why_set(&query_running->warning, ERR_INVALID, "%s", text);
    }
}

/* A label that changes makes a new row at each run, so `after` never passes. */
static void query_warn_of_label(struct alert_query *query, struct str name)
{
    static const char *const changing[] = {
        "lag",          "behind_ms",  "records",        "catch_up_ms",
        "backlog",      "end_offset", "high_watermark", "bytes",
        "tiered_bytes", "tiered_end", "local_start",    "*_per_second"};

    for (size_t i = 0; i < ARRAY_COUNT(changing); i++) {
        if (sqlite3_strglob(changing[i], name.ptr) == 0) {
            (void)why_set(&query->warning, ERR_INVALID,
                          "the label %s changes, so each run finds a new "
                          "alert, and `after` never passes: write `%s as "
                          "value`, or leave it out",
                          name.ptr, name.ptr);
        }
    }
}

/* After an error, the statement ends at once. */
static void query_take_columns(void *arg, const struct str *names, size_t count)
{
    struct query_run *run = arg;

    run->columns = names;
    if (++run->statements > 1) {
        run->err = why_set(&run->why, ERR_INVALID,
                           "an alert has one query: join them with `union "
                           "all`, or declare another alert");
    } else {
        run->err = alert_labels_check(names, count, &run->why);
    }
    for (size_t i = 0; i < count; i++) {
        query_warn_of_label(run->query, names[i]);
    }
    sql_set_deadline(run->query->sql, run->err ? 1 : run->query->deadline_ms);
}

static struct str query_label(const struct sql_value *value,
                              struct arena *arena)
{
    switch (value->kind) {
    case SQL_WHOLE:
        return arena_printf(arena, "%" PRId64, value->whole);
    case SQL_REAL:
        return arena_printf(arena, "%.15g", value->real);
    default:
        return alert_labels_text(value->bytes, arena);
    }
}

static double query_number(struct query_run *run, const struct sql_value *value)
{
    if (value->kind == SQL_TEXT || value->kind == SQL_BYTES) {
        run->err = why_set(&run->why, ERR_INVALID,
                           "the column \"value\" is not a number: rename it, "
                           "or write cast(... as real) as value");
    }
    return value->kind == SQL_WHOLE  ? (double)value->whole
           : value->kind == SQL_REAL ? value->real
                                     : (double)NAN;
}

static bool query_take_row(void *arg, const struct sql_value *values,
                           size_t count)
{
    struct query_run *run = arg;
    struct arena arena = {0};
    double number = (double)NAN;
    struct json labels;

    if (run->err) {
        return false;
    }
    must(fseeko(run->labels.out, 0, SEEK_SET) == 0);
    labels = JSON_BEGIN(run->labels.out, JSON_NONE);
    for (size_t i = 0; i < count; i++) {
        if (alert_labels_is_value(run->columns[i])) {
            number = query_number(run, &values[i]);
        } else {
            JSON_ADD(&labels, JSON_TEXT(run->columns[i],
                                        query_label(&values[i], &arena)));
        }
    }
    jsonwrite_end(&labels);
    alert_gather_add(&run->query->gather, memtext_get(&run->labels), number);
    arena_reset(&arena);
    return run->err == ERR_NONE;
}

enum err alert_query_run(struct alert_query *query)
{
    struct alert_answer *answer = query->gather.answer;
    struct query_run run = {.query = query};
    struct sql_sink sink = {query_take_columns, query_take_row, &run,
                            query_warn};
    struct sql_mistake mistake;
    enum err err;

    (void)memtext_open(&run.labels);
    query_running = query;
    err = sql_run(query->sql, query->text, &sink, &mistake);
    query_running = NULL;
    if (run.err) {
        err = run.err;
        mistake.why = run.why;
    } else if (!err && run.statements == 0) {
        err = why_set(&mistake.why, ERR_INVALID,
                      "there is no query: write sql = \"select ...\"");
    }
    answer->uses_rates = sql_has_used_rates(query->sql);
    answer->error =
        err ? arena_str(query->gather.arena, str_of(mistake.why.text))
            : STR_NULL;
    memtext_free(&run.labels);
    alert_gather_fini(&query->gather);
    return err;
}

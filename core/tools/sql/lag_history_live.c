/* lag_history_live.c - see lag_history_live.h. */
#include "tools/sql/lag_history_live.h"

#include "base/date.h"
#include "base/must.h"
#include "tools/cli/print.h"
#include "tools/sql/lag_chart.h"
#include "tools/sql/table_rules.h"

#include <sqlite3.h>

enum lag_column {
    COLUMN_AT,
    COLUMN_GROUP,
    COLUMN_TOPIC,
    COLUMN_PARTITION,
    COLUMN_OFFSET,
    COLUMN_END_OFFSET,
    COLUMN_LAG,
    COLUMN_BEHIND,
    COLUMN_LOST,
    COLUMN_CREATED_AT,
};

struct lag_cursor {
    struct lag_scan scan;
    struct time_context *context;
    struct str topic;  /* null: any */
    size_t next_group; /* of the sample */
    const struct lag_change *change;
    struct lag_rows rows;
    struct lag_row row;
};

static enum err lag_begin(void *own, void *arg, const struct time_scope *scope,
                          struct why *why)
{
    struct lag_cursor *cursor = own;

    cursor->context = lag_reader_context(arg);
    cursor->topic = scope->names[COLUMN_TOPIC - 1];
    cursor->next_group = 0;
    cursor->change = NULL;
    return lag_scan_begin(&cursor->scan, arg, scope, why);
}

static bool lag_is_wanted(const struct lag_cursor *cursor, struct str topic)
{
    const struct sql_viewer *viewer = cursor->context->viewer;

    return (str_is_null(cursor->topic) || str_eq(cursor->topic, topic)) &&
           (viewer == NULL || row_topic_is_shown(topic, viewer));
}

static enum err lag_next(void *own, struct why *why)
{
    struct lag_cursor *cursor = own;
    struct lag_scan *scan = &cursor->scan;
    enum err err = ERR_NONE;

    while (!err) {
        if (cursor->change != NULL &&
            lag_scan_next_row(scan, &cursor->rows, &cursor->row)) {
            if (lag_is_wanted(cursor, cursor->row.topic)) {
                break;
            }
        } else if (cursor->next_group < scan->groups_count) {
            cursor->change =
                lag_scan_state(scan, &scan->groups[cursor->next_group++]);
            if (cursor->change != NULL) {
                cursor->rows = lag_rows_of(cursor->change->state);
            }
        } else {
            cursor->change = NULL;
            cursor->next_group = 0;
            err = lag_scan_next(scan, why);
        }
    }
    return err;
}

static int64_t lag_number(const struct lag_cursor *cursor, int column)
{
    const struct lag_row *row = &cursor->row;

    switch (column) {
    case COLUMN_AT:
        return cursor->scan.at_ms;
    case COLUMN_PARTITION:
        return row->partition;
    case COLUMN_OFFSET:
        return row->values[LAG_OFFSET];
    case COLUMN_END_OFFSET:
        return row->values[LAG_END_OFFSET];
    case COLUMN_LAG:
        return row->values[LAG_RECORDS];
    case COLUMN_BEHIND:
        return lag_behind_ms(row->values[LAG_UNREAD_AT], cursor->change,
                             cursor->scan.at_ms);
    case COLUMN_LOST:
        return row->values[LAG_LOST];
    default:
        return row->topic_created_at;
    }
}

static void lag_column(void *own, int column, sqlite3_context *result)
{
    const struct lag_cursor *cursor = own;
    const struct lag_row *row = &cursor->row;
    char time[PRINT_TIME_BYTES];
    int64_t number;

    if (column == COLUMN_GROUP || column == COLUMN_TOPIC) {
        struct str name =
            column == COLUMN_GROUP ? cursor->rows.group_id : row->topic;

        sqlite3_result_text64(result, name.ptr, name.len, SQLITE_TRANSIENT,
                              SQLITE_UTF8);
        return;
    }
    number = lag_number(cursor, column);
    if (number != LAG_NULL) {
        sqlite3_result_int64(result, number);
    } else if (column == COLUMN_LAG) {
        time_warn(
            cursor->context, TIME_LAG_IS_UNKNOWN,
            "\"%.*s-%d\" had no leader at %s, so its lag is NULL, and sums "
            "of lag may be too low; `end_offset is null` finds such rows",
            STR_ARG(row->topic), row->partition,
            print_time(cursor->scan.at_ms, time));
    }
}

static void lag_fini(void *own)
{
    lag_scan_fini(&((struct lag_cursor *)own)->scan);
}

static const struct time_table lag_table = {
    .name = "lag_history",
    .declaration =
        "create table lag_history (at integer, group_id text, topic text, "
        "partition integer, \"offset\" integer, end_offset integer, "
        "lag integer, behind_ms integer, lost integer, "
        "topic_created_at integer hidden, "
        "primary key (at, group_id, topic, partition)) without rowid",
    .names_count = 2,
    .sorted_count = 3,
    .scan_bytes = sizeof(struct lag_cursor),
    .begin = lag_begin,
    .next = lag_next,
    .column = lag_column,
    .fini = lag_fini,
};

static void lag_call_sample_at(sqlite3_context *context, int count,
                               sqlite3_value **values)
{
    int type = sqlite3_value_numeric_type(values[0]);
    int64_t at_ms = sqlite3_value_int64(values[0]);
    struct date date = {.ms = at_ms};
    struct why why;

    (void)count;
    if (type == SQLITE_NULL) {
        return;
    }
    if (type != SQLITE_INTEGER && type != SQLITE_FLOAT &&
        !date_parse((const char *)sqlite3_value_text(values[0]), &date)) {
        sqlite3_result_error(context,
                             "sample_at() takes a time, such as '2026-01-31 "
                             "02:00' or ago('1h')",
                             -1);
    } else if (lag_reader_find_sample(sqlite3_user_data(context), &date.ms,
                                      &why)) {
        sqlite3_result_error(context, why.text, -1);
    } else {
        sqlite3_result_int64(context, date.ms);
    }
}

enum err lag_history_register(struct sqlite3 *db, struct lag_reader *reader,
                              struct why *why)
{
    must(sqlite3_create_function(db, "sample_at", 1,
                                 SQLITE_UTF8 | SQLITE_INNOCUOUS, reader,
                                 lag_call_sample_at, NULL, NULL) == SQLITE_OK);
    lag_chart_register(db, reader);
    return time_table_register(db, &lag_table, lag_reader_context(reader),
                               reader, why);
}

/* offset_query.c - offsets for groups out of a query: a part of offset_list.h.
 */
#include "tools/group/offset_list.h"

#include "tools/cli/print.h"
#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"
#include <strings.h>

enum { QUERY_TIMEOUT_MS = 10000, QUERY_MEMORY_BYTES = 256 << 20 };

enum query_column {
    QUERY_GROUP,
    QUERY_TOPIC,
    QUERY_PARTITION,
    QUERY_OFFSET,
    QUERY_COLUMN_COUNT,
};

struct query {
    struct offset_list *list;
    int64_t row;
    size_t places[QUERY_COLUMN_COUNT]; /* SIZE_MAX: there is no such column */
    enum err err;
    struct why why;
};

/* struct sql_sink's columns */
static void query_columns(void *arg, const struct str *names, size_t count)
{
    static const char *const wanted[] = {"group_id", "topic", "partition",
                                         "offset"};
    struct query *query = arg;

    for (size_t i = 0; i < QUERY_COLUMN_COUNT; i++) {
        query->places[i] = SIZE_MAX;
        for (size_t j = 0; j < count; j++) {
            if (names[j].len == strlen(wanted[i]) &&
                strncasecmp(names[j].ptr, wanted[i], names[j].len) == 0) {
                query->places[i] = j;
            }
        }
        if (query->places[i] == SIZE_MAX && i != QUERY_GROUP &&
            query->err == ERR_NONE) {
            query->err = why_set(&query->why, ERR_INVALID,
                                 "the query has no column \"%s\"; it needs "
                                 "topic, partition, offset, and group_id for "
                                 "more than one group",
                                 wanted[i]);
        }
    }
}

static struct str query_text(const struct query *query,
                             const struct sql_value *values,
                             enum query_column column)
{
    size_t place = query->places[column];

    return place == SIZE_MAX
               ? STR_NULL
               : arena_str(query->list->arena, values[place].bytes);
}

static int64_t query_number(const struct query *query,
                            const struct sql_value *values,
                            enum query_column column)
{
    const struct sql_value *value = &values[query->places[column]];

    return value->kind == SQL_WHOLE ? value->whole : -1;
}

/* struct sql_sink's row */
static bool query_row(void *arg, const struct sql_value *values, size_t count)
{
    struct query *query = arg;
    struct offset_entry entry = {.number = ++query->row};

    (void)count;
    if (query->err != ERR_NONE) {
        return false;
    }
    entry.group = query_text(query, values, QUERY_GROUP);
    entry.topic = query_text(query, values, QUERY_TOPIC);
    entry.partition =
        (int32_t)MIN(query_number(query, values, QUERY_PARTITION), INT32_MAX);
    entry.offset = query_number(query, values, QUERY_OFFSET);
    entry.is_null = values[query->places[QUERY_OFFSET]].kind == SQL_NULL;
    query->err = offset_list_add(query->list, &entry, &query->why);
    return query->err == ERR_NONE;
}

enum err offset_list_query(struct offset_list *list, char *folder,
                           const char *query, struct why *why)
{
    struct query own = {.list = list};
    struct sql_source source = sql_ask_source(folder);
    struct sql_sink sink = {query_columns, query_row, &own, sql_print_warning};
    struct sql_mistake mistake = {.at = SIZE_MAX};
    struct sql *sql = NULL;
    enum err err;

    list->place = "row";
    err = sql_open(&(struct sql_options){.source = &source,
                                         .memory_bytes = QUERY_MEMORY_BYTES},
                   &sql, &mistake.why);
    if (!err) {
        sql_bounds_lower_priority(sql);
        sql_bounds_start(sql, QUERY_TIMEOUT_MS, QUERY_MEMORY_BYTES);
        err = sql_run(sql, str_of(query), &sink, &mistake);
        sql_bounds_stop();
    }
    sql_close(sql);
    if (own.err) {
        return why_set(why, own.err, "--from-sql: %s", own.why.text);
    }
    if (err) {
        return why_set(why, err, "--from-sql: %s", mistake.why.text);
    }
    err = offset_list_finish(list, why);
    return err ? why_wrap(why, err, "--from-sql") : ERR_NONE;
}

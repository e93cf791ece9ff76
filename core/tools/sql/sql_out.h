/* sql_out.h - prints the rows of queries: a table for people, JSON or CSV for
 * programs. */
#ifndef CLI_SQL_OUT_H
#define CLI_SQL_OUT_H

#include "base/arena.h"
#include "base/csv.h"
#include "tools/sql/sql.h"
#include <stdio.h>

enum sql_format { SQL_FORMAT_TABLE, SQL_FORMAT_JSON, SQL_FORMAT_CSV };

struct sql_out_row;

struct sql_out_column {
    size_t width;
    bool is_number; /* in all rows so far */
    bool is_time;
};

/* Set the first members; the others begin as zero. */
struct sql_out {
    FILE *out;
    enum sql_format format;
    enum csv_style csv_style;
    bool is_array;    /* JSON: the rows of the only query form an array */
    int64_t rows_max; /* of all queries together */
    /* What a terminal shows in a line: a wider table is printed with a line for
     * each value. 0: it is not a terminal. */
    size_t width;
    int64_t rows; /* so far */
    bool is_cut;  /* there are more than rows_max */

    struct sql_out_column *columns; /* private from here on */
    struct str *names;              /* as the format writes them */
    size_t column_count;
    size_t names_width;
    struct arena columns_arena;
    struct arena arena; /* of the rows that wait */
    struct sql_out_row *first;
    struct sql_out_row *last;
    size_t waiting;
    bool is_begun; /* something of this table is printed */
    bool is_upright;
};

void sql_out_columns(struct sql_out *out, const struct str *names,
                     size_t count);
/* False: no more rows are wanted. */
bool sql_out_row(struct sql_out *out, const struct sql_value *values);
/* Prints what waits; of a query that failed, no titles without rows. After each
 * query. */
void sql_out_end(struct sql_out *out, bool has_failed);

#endif

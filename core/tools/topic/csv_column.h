/* csv_column.h - the type of a column of CSV, and its cells as JSON.
 *
 * All cells of a column get one type: that of the schema's field, or else that
 * of most cells. A cell that does not fit is an error. Numbers keep their
 * digits, because they never become floats here. */
#ifndef TOPIC_CSV_COLUMN_H
#define TOPIC_CSV_COLUMN_H

#include "base/jsonwrite.h"
#include "tools/topic/csv_field.h"

/* For "%.*s": the start of a cell or title, in a message. */
#define CSV_SHOWN(text) (int)MIN((text).len, 60u), (text).ptr

struct csv_column {
    struct str title; /* may be empty */
    struct str cell;  /* of the current row, in UTF-8 */
    char separator;   /* of the file */
    bool is_text;     /* by --text, or because of a cell such as 007 */
    bool is_key;
    bool has_decimal_point; /* private from here on */
    bool has_decimal_comma;
    int64_t counts[CSV_NESTED]; /* of the surveyed cells, by their types */
};

/* Lets the current cell count towards the column's type. */
void csv_column_survey(struct csv_column *column);
/* Adds the current cell to `out`. name: null for a value without a name.
 * Errors: ERR_INVALID; why has the column and the remedy. */
MUST_USE enum err csv_column_write(const struct csv_column *column,
                                   const struct csv_field *field,
                                   struct str name, struct json *out,
                                   struct arena *arena, struct why *why);

#endif

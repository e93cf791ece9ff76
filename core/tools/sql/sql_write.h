/* sql_write.h - rows of a query for programs: JSON and CSV. */
#ifndef CLI_SQL_WRITE_H
#define CLI_SQL_WRITE_H

#include "base/arena.h"
#include "base/csv.h"
#include "tools/sql/sql.h"
#include <stdio.h>

enum { WRITE_NUMBER_BYTES = 32 };

/* The name of a column in JSON: "topic"; "topic_2" where
 * another "topic" is before it. In the arena. */
struct str write_json_name(struct arena *arena, const struct str *names,
                           size_t column);
/* An object without a newline. Bytes that are not UTF-8 become
 * "NAME_base64". names: of write_json_name(). */
void write_json(FILE *out, const struct str *names,
                const struct sql_value *values, size_t count);

/* Writes one cell. NULL is empty; the empty text is "". is_time: a whole number
 * is milliseconds since 1970, which CSV_SPREADSHEET writes as a date. */
void write_csv_value(FILE *out, const struct sql_value *value, bool is_time,
                     enum csv_style style);

/* The shortest text that is this number again. Gives text. */
const char *write_real(double real, char text[WRITE_NUMBER_BYTES]);

#endif

/* sql_write.c - rows as JSON and as CSV. */
#include "tools/sql/sql_write.h"

#include "base/jsonwrite.h"
#include "tools/cli/print.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <time.h>

struct str write_json_name(struct arena *arena, const struct str *names,
                           size_t column)
{
    size_t same = 1;

    for (size_t i = 0; i < column; i++) {
        same += str_eq(names[i], names[column]) ? 1 : 0;
    }
    return same == 1
               ? arena_str(arena, names[column])
               : arena_printf(arena, "%.*s_%zu", STR_ARG(names[column]), same);
}

const char *write_real(double real, char text[WRITE_NUMBER_BYTES])
{
    snprintf(text, WRITE_NUMBER_BYTES, "%.15g", real);
    if (strtod(text, NULL) != real) {
        snprintf(text, WRITE_NUMBER_BYTES, "%.17g", real);
    }
    if (isfinite(real) && strpbrk(text, ".e") == NULL) {
        strncat(text, ".0", 3);
    }
    return text;
}

static void write_json_value(struct json *row, struct str name,
                             const struct sql_value *value)
{
    char text[WRITE_NUMBER_BYTES];

    switch (value->kind) {
    case SQL_NULL:
        JSON_ADD(row, JSON_NULL(name));
        break;
    case SQL_WHOLE:
        JSON_ADD(row, JSON_NUMBER(name, value->whole));
        break;
    case SQL_REAL:
        JSON_ADD(row,
                 isfinite(value->real)
                     ? JSON_RAW(name, str_of(write_real(value->real, text)))
                     : JSON_NULL(name));
        break;
    case SQL_TEXT:
    case SQL_BYTES:
        JSON_ADD(row, JSON_BYTES(name, value->bytes));
        break;
    }
}

void write_json(FILE *out, const struct str *names,
                const struct sql_value *values, size_t count)
{
    struct json row = JSON_BEGIN(out, JSON_NONE);

    for (size_t i = 0; i < count; i++) {
        write_json_value(&row, names[i], &values[i]);
    }
    jsonwrite_end(&row);
}

/* Writes a time in UTC, in the form that spreadsheets read as a date in every
 * country. With a fraction of a second, Excel would show only the minutes. */
static bool write_csv_date(FILE *out, int64_t ms)
{
    time_t seconds = ms / 1000;
    char text[PRINT_TIME_BYTES];
    struct tm utc;

    if (ms < 0 || gmtime_r(&seconds, &utc) == NULL) {
        return false;
    }
    strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &utc);
    fputs(text, out);
    return true;
}

void write_csv_value(FILE *out, const struct sql_value *value, bool is_time,
                     enum csv_style style)
{
    char text[WRITE_NUMBER_BYTES];

    switch (value->kind) {
    case SQL_NULL:
        break;
    case SQL_WHOLE:
        if (style != CSV_SPREADSHEET || !is_time ||
            !write_csv_date(out, value->whole)) {
            fprintf(out, "%" PRId64, value->whole);
        }
        break;
    case SQL_REAL: /* as text, because "-inf" is a formula */
        csv_write_text(out, str_of(write_real(value->real, text)), style);
        break;
    case SQL_TEXT:
        csv_write_text(out, value->bytes, style);
        break;
    case SQL_BYTES:
        csv_write_blob(out, value->bytes, style);
        break;
    }
}

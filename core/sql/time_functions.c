/* time_functions.c - see time_functions.h. */
#include "sql/time_functions.h"

#include "base/date.h"
#include "base/must.h"

#include <math.h>
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

/* The years 0 to 9999, whose texts sort as their times do. */
static const double time_first_ms = -62167219200000;
static const double time_end_ms = 253402300800000;

/* NULL for a value that is not text, or that contains a NUL. */
static const char *time_string(sqlite3_value *value)
{
    const char *text = sqlite3_value_type(value) == SQLITE_TEXT
                           ? (const char *)sqlite3_value_text(value)
                           : NULL;

    return text != NULL && strlen(text) == (size_t)sqlite3_value_bytes(value)
               ? text
               : NULL;
}

/* The result for a value that is neither a time nor a number. */
static void time_other(sqlite3_context *context, sqlite3_value *value,
                       sqlite3_value *is_strict)
{
    const char *text = time_string(value);
    char *message;

    if (sqlite3_value_type(value) == SQLITE_NULL ||
        sqlite3_value_int(is_strict) == 0) {
        sqlite3_result_value(context, value);
        return;
    }
    message = text == NULL
                  ? sqlite3_mprintf("a blob is not a time; " TIME_REMEDY)
                  : sqlite3_mprintf("%!.40Q is not a time; " TIME_REMEDY, text);
    if (message == NULL) {
        sqlite3_result_error_nomem(context);
    } else {
        sqlite3_result_error(context, message, -1);
    }
    sqlite3_free(message);
}

/* A copy of the value as a number, for sqlite3_value_free(); NULL: it is not a
 * number. SQLite converts in place, and the query may still need the text. */
static sqlite3_value *time_numeric(sqlite3_value *value)
{
    sqlite3_value *copy = sqlite3_value_dup(value);
    int type = copy == NULL ? SQLITE_NULL : sqlite3_value_numeric_type(copy);

    if (type != SQLITE_INTEGER && type != SQLITE_FLOAT) {
        sqlite3_value_free(copy);
        return NULL;
    }
    return copy;
}

static bool time_parse(sqlite3_value *value, double *ms)
{
    const char *text = time_string(value);
    struct date date;

    if (text == NULL || !date_parse(text, &date)) {
        return false;
    }
    *ms = (double)date.ms + (date.has_fraction ? 0.5 : 0);
    return true;
}

static void time_number(sqlite3_context *context, int count,
                        sqlite3_value **values)
{
    sqlite3_value *number = time_numeric(values[0]);
    double ms;

    (void)count;
    if (number != NULL) {
        sqlite3_result_value(context, number);
        sqlite3_value_free(number);
    } else if (time_parse(values[0], &ms)) {
        double units = ms / sqlite3_value_double(values[1]);

        if (units == floor(units) && fabs(units) < 0x1p62) {
            sqlite3_result_int64(context, (int64_t)units);
        } else {
            sqlite3_result_double(context, units);
        }
    } else {
        time_other(context, values[0], values[2]);
    }
}

static void time_result_text(sqlite3_context *context, double ms)
{
    char text[80];
    time_t seconds;
    struct tm tm;

    if (ms < time_first_ms || ms >= time_end_ms) {
        /* These sort before and after all times. */
        sqlite3_result_text(context, ms < 0 ? "" : "~", -1, SQLITE_STATIC);
        return;
    }
    seconds = (time_t)floor(ms / 1000);
    must(gmtime_r(&seconds, &tm) != NULL);
    snprintf(text, sizeof(text), "%04d-%02d-%02dT%02d:%02d:%02d.%03dZ%s",
             tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour,
             tm.tm_min, tm.tm_sec, (int)(ms - (double)seconds * 1000),
             /* With a blank, it sorts between two milliseconds. */
             ms == floor(ms) ? "" : " ");
    sqlite3_result_text(context, text, -1, SQLITE_TRANSIENT);
}

/* Gives the text if it is the start of a time, with "T" before the hour. */
static bool time_result_prefix(sqlite3_context *context, const char *text)
{
    char prefix[] = "0000-00-00T00:00:00.000";
    size_t bytes = text == NULL ? SIZE_MAX : strlen(text);

    if (bytes >= sizeof(prefix)) {
        return false;
    }
    for (size_t i = 0; i < bytes; i++) {
        if (prefix[i] == '0' && text[i] >= '0' && text[i] <= '9') {
            prefix[i] = text[i];
        } else if (text[i] != prefix[i] &&
                   (prefix[i] != 'T' || text[i] != ' ')) {
            return false;
        }
    }
    sqlite3_result_text(context, prefix, (int)bytes, SQLITE_TRANSIENT);
    return true;
}

static void time_text(sqlite3_context *context, int count,
                      sqlite3_value **values)
{
    sqlite3_value *number;
    double ms;

    (void)count;
    if (time_parse(values[0], &ms)) {
        time_result_text(context, ms);
    } else if (time_result_prefix(context, time_string(values[0]))) {
        return;
    } else if ((number = time_numeric(values[0])) != NULL) {
        time_result_text(context, sqlite3_value_double(number));
        sqlite3_value_free(number);
    } else {
        time_other(context, values[0], values[1]);
    }
}

static void time_seconds(sqlite3_context *context, int count,
                         sqlite3_value **values)
{
    double number = sqlite3_value_double(values[0]);

    (void)count;
    if (number >= time_end_ms / 1000) {
        sqlite3_result_double(context, number / 1000);
    } else {
        sqlite3_result_value(context, values[0]);
    }
}

void time_functions_register(sqlite3 *db)
{
    int flags = SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC;

    must(sqlite3_create_function(db, "time_number", 3, flags, NULL, time_number,
                                 NULL, NULL) == SQLITE_OK);
    must(sqlite3_create_function(db, "time_seconds", 1, flags, NULL,
                                 time_seconds, NULL, NULL) == SQLITE_OK);
    must(sqlite3_create_function(db, "time_text", 2, flags, NULL, time_text,
                                 NULL, NULL) == SQLITE_OK);
}

/* time_functions.c - see time_functions.h. */
#include "tools/sql/time_functions.h"

#include "base/date.h"
#include "base/must.h"
#include "base/str.h"
#include "base/why.h"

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
                       sqlite3_value *on_other)
{
    struct why *warning = sqlite3_user_data(context);
    const char *text = time_string(value);
    int how = sqlite3_value_int(on_other);
    char what[400] = "a blob";
    struct why why;

    sqlite3_result_value(context, value);
    if (sqlite3_value_type(value) == SQLITE_NULL || how == TIME_OTHER_STAYS ||
        (how == TIME_OTHER_WARNS && warning->text[0] != '\0')) {
        return;
    }
    if (text != NULL) {
        sqlite3_snprintf(sizeof(what), what, "%!.40Q", text);
    }
    if (how == TIME_OTHER_WARNS) {
        (void)why_set(warning, ERR_INVALID,
                      "%s is not a time, so it is compared as text; for a "
                      "time, " TIME_REMEDY,
                      what);
    } else {
        (void)why_set(&why, ERR_INVALID, "%s is not a time; " TIME_REMEDY,
                      what);
        sqlite3_result_error(context, why.text, -1);
    }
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

/* Gives the text if it is the start of a time, with "T" before the hour. A last
 * character that sorts after all digits makes it an upper bound: '2026-01~'. */
static bool time_result_prefix(sqlite3_context *context, const char *text)
{
    char prefix[] = "0000-00-00T00:00:00.000Z";
    size_t bytes = text == NULL ? SIZE_MAX : strlen(text);

    if (bytes >= sizeof(prefix)) {
        return false;
    }
    for (size_t i = 0; i < bytes; i++) {
        bool is_bound =
            i + 1 == bytes && (text[i] == '~' || (i >= 4 && text[i] >= 'Z'));

        if (is_bound ||
            (prefix[i] == '0' && text[i] >= '0' && text[i] <= '9')) {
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

bool time_give_day(sqlite3_context *context, double ms, bool is_whole,
                   struct why *warning)
{
    static const double day_ms = 86400000;
    static const double day_of_1970 = 2440587.5;
    static const double day_of_year_1 = 1721425.5;
    const char *remedy = NULL;

    if (ms >= (is_whole ? day_of_year_1 : 0) &&
        ms < time_end_ms / day_ms + day_of_1970) {
        return false;
    }
    if (ms >= 19000101 && ms < 22000101) {
        remedy = "if it is a date, write it as text, such as '2026-01-31'";
    } else if (ms >= 1e8 && ms < 1e10) {
        remedy = "if it counts seconds, write date(x, 'unixepoch')";
    } else if (ms >= time_end_ms) {
        remedy = "if it counts microseconds, divide it by 1000";
    }
    if (remedy != NULL && warning->text[0] == '\0') {
        (void)why_set(
            warning, ERR_INVALID,
            "a date function reads %.0f as milliseconds since 1970; %s", ms,
            remedy);
    }
    sqlite3_result_double(context, floor(ms) / day_ms + day_of_1970);
    return true;
}

static void time_day(sqlite3_context *context, int count,
                     sqlite3_value **values)
{
    int type = sqlite3_value_type(values[0]);
    int64_t whole;
    bool is_number = type == SQLITE_INTEGER || type == SQLITE_FLOAT ||
                     str_to_i64(str_of(time_string(values[0])), &whole);

    (void)count;
    if (!is_number ||
        !time_give_day(context, sqlite3_value_double(values[0]),
                       type != SQLITE_FLOAT, sqlite3_user_data(context))) {
        sqlite3_result_value(context, values[0]);
    }
}

static void time_warn_if_number(sqlite3_context *context, int count,
                                sqlite3_value **values)
{
    struct why *warning = sqlite3_user_data(context);
    int type = sqlite3_value_type(values[0]);

    (void)count;
    if ((type == SQLITE_INTEGER || type == SQLITE_FLOAT) &&
        warning->text[0] == '\0') {
        (void)why_set(warning, ERR_INVALID,
                      "a computed number is compared with text, and is less "
                      "than any text; write numbers without quotes, as in "
                      "sum(lag) > 100");
    }
    sqlite3_result_value(context, values[0]);
}

void time_functions_register(sqlite3 *db, struct why *warning)
{
    static const struct {
        const char *name;
        int arguments;
        void (*call)(sqlite3_context *, int, sqlite3_value **);
    } functions[] = {
        {"time_day", 1, time_day},
        {"time_number", 3, time_number},
        {"time_seconds", 1, time_seconds},
        {"time_text", 2, time_text},
        {"warn_if_number", 1, time_warn_if_number},
    };
    int flags = SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC;

    for (size_t i = 0; i < ARRAY_COUNT(functions); i++) {
        must(sqlite3_create_function(
                 db, functions[i].name, functions[i].arguments, flags, warning,
                 functions[i].call, NULL, NULL) == SQLITE_OK);
    }
}

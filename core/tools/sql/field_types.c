/* field_types.c - see field_types.h. */
#include "tools/sql/field_types.h"

#include "base/decimal.h"
#include "base/jsonscan.h"
#include "base/must.h"
#include "plugin/format/convert_core.h"
#include "tools/sql/time_functions.h"

#include <math.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { FIELD_MS_NS = 1000000 };

/* Only a converted time has this length and ends with a blank. */
static const char field_time_shape[] = "2026-01-31T12:00:00.000000000Z ";

static bool field_has_date(const struct logical_type *type)
{
    return type->kind == LOGICAL_COUNT || type->kind == LOGICAL_TIMESTAMP ||
           type->kind == LOGICAL_DATE;
}

bool field_type_is_converted(const struct logical_type *type,
                             enum field_use use)
{
    if (type->kind == LOGICAL_TIME_OF_DAY) {
        return use >= FIELD_CLOCK_TEXT && use != FIELD_DATE_TEXT;
    }
    return type->kind == LOGICAL_WRAPPER
               ? use >= FIELD_VALUE
               : field_has_date(type) && use >= FIELD_DATE_TEXT;
}

bool field_type_needs_id(const struct logical_type *type, unsigned uses)
{
    uses &= type->unit_ns == FIELD_MS_NS ? ~(1U << FIELD_MS) : ~0U;
    for (enum field_use use = FIELD_VALUE; uses >> use != 0; use++) {
        if ((uses >> use & 1) != 0 && field_type_is_converted(type, use)) {
            return true;
        }
    }
    return false;
}

bool field_type_is_misread(const struct logical_type *type, enum field_use use)
{
    if (type->unit_ns == FIELD_MS_NS &&
        (use == FIELD_MS || (use == FIELD_DATE_CALL && field_has_date(type)))) {
        return false;
    }
    return type->part != NULL ? use != FIELD_AS_IS
                              : field_type_is_converted(type, use);
}

static bool field_is_in_calendar(struct logical_time time)
{
    return logical_is_in_range(&logical_types[LOGICAL_ID_TIMESTAMP],
                               time.seconds);
}

/* Times outside the calendar sort before and after all others. */
static void field_give_time_text(sqlite3_context *context,
                                 struct logical_time time)
{
    struct tm tm = {.tm_year = -1900, .tm_mday = 1};
    char text[80] = "9999-12-31T23:59:59.999999999Z ";

    if (field_is_in_calendar(time)) {
        must(gmtime_r(&(time_t){time.seconds}, &tm) != NULL);
    }
    if (field_is_in_calendar(time) || time.seconds < 0) {
        snprintf(text, sizeof(text), "%04d-%02d-%02dT%02d:%02d:%02d.%09dZ ",
                 tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour,
                 tm.tm_min, tm.tm_sec, time.nanos);
    }
    sqlite3_result_text(context, text, -1, SQLITE_TRANSIENT);
}

/* A whole number is an integer, as the other times of a query are. */
static void field_give_number(sqlite3_context *context, double number)
{
    if (number == floor(number) && fabs(number) < 0x1p62) {
        sqlite3_result_int64(context, (int64_t)number);
    } else {
        sqlite3_result_double(context, number);
    }
}

static void field_give_time(sqlite3_context *context, struct logical_time time,
                            enum field_use use)
{
    double seconds = (double)time.seconds;

    if (use == FIELD_MS) {
        field_give_number(context, seconds * 1e3 + time.nanos / 1e6);
    } else if (use == FIELD_SECONDS) {
        field_give_number(context, seconds + time.nanos / 1e9);
    } else if (use != FIELD_DATE_CALL) {
        field_give_time_text(context, time);
    } else if (field_is_in_calendar(time)) {
        /* A Julian day. SQLite would round the fraction of a millisecond. */
        sqlite3_result_double(
            context,
            (seconds * 1e3 + floor(time.nanos / 1e6)) / 86400000 + 2440587.5);
    }
}

/* Gives a scalar of JSON as ->> does. */
static void field_give_scalar(sqlite3_context *context,
                              struct jsonscan_value it)
{
    char *text;
    int64_t whole;

    if (it.kind == JSONSCAN_TRUE || it.kind == JSONSCAN_FALSE) {
        sqlite3_result_int(context, it.kind == JSONSCAN_TRUE);
    } else if (it.kind == JSONSCAN_NUMBER && str_to_i64(it.text, &whole)) {
        sqlite3_result_int64(context, whole);
    } else if (it.kind == JSONSCAN_NUMBER) {
        sqlite3_result_double(context, strtod(it.text.ptr, NULL));
    } else if (it.kind != JSONSCAN_TEXT) {
        return;
    } else if ((text = sqlite3_malloc64(it.text.len + 1)) == NULL) {
        sqlite3_result_error_nomem(context);
    } else {
        sqlite3_result_text64(context, text, jsonscan_unescape(it.text, text),
                              sqlite3_free, SQLITE_UTF8);
    }
}

bool field_type_give(sqlite3_context *context, struct str column,
                     enum field_use use, struct why *warning)
{
    size_t id = strspn(column.ptr, " ");
    struct str json = str_sub(column.ptr + id, column.len - id);
    const struct logical_type *type =
        &logical_types[id < logical_types_count ? id : 0];
    struct logical_time time;

    if (!field_type_is_converted(type, use)) {
        return false;
    }
    if (type->kind == LOGICAL_WRAPPER) {
        struct jsonscan_value it = jsonscan_get(json, str_of(type->part));

        if (use != FIELD_DATE_CALL || it.kind != JSONSCAN_NUMBER ||
            !time_give_day(context, strtod(it.text.ptr, NULL), it.is_integer,
                           warning)) {
            field_give_scalar(context, it);
        }
    } else if (logical_read_time(type, json, &time)) {
        field_give_time(context, time, use);
    }
    return true;
}

bool field_type_give_day(sqlite3_context *context, struct str column,
                         struct why *warning)
{
    size_t quote = column.len >= 2 && column.ptr[0] == '"';
    int64_t whole;

    if (column.len == 0) {
        return false;
    }
    if (str_to_i64(str_sub(column.ptr + quote, column.len - 2 * quote),
                   &whole)) {
        return time_give_day(context, (double)whole, true, warning);
    }
    return !quote && decimal_is_valid(column) &&
           time_give_day(context, strtod(column.ptr, NULL), false, warning);
}

/* The SQL for the seconds of a time or a Duration. */
static const char *field_seconds_of(const struct logical_type *type,
                                    const char *it, struct arena *arena)
{
    if (type->kind == LOGICAL_DATE) {
        return arena_printf(arena,
                            "unixepoch(printf('%%04d-%%02d-%%02d', %s ->> "
                            "'year', %s ->> 'month', %s ->> 'day'))",
                            it, it, it)
            .ptr;
    }
    if (type->part != NULL) {
        return arena_printf(
                   arena, "(%s ->> 'seconds') + (%s ->> 'nanos') / 1e9", it, it)
            .ptr;
    }
    return type->unit_ns == LOGICAL_DAY_NS
               ? arena_printf(arena, "%s * 86400", it).ptr
               : arena_printf(arena, "%s / %lld.0", it,
                              (long long)(LOGICAL_SECOND_NS / type->unit_ns))
                     .ptr;
}

struct str field_type_remedy(const struct logical_type *type,
                             enum field_use use, const char *expression,
                             struct arena *arena)
{
    const char *seconds;

    if (type->kind == LOGICAL_WRAPPER) {
        return arena_printf(arena, "(%s ->> '%s')", expression, type->part);
    }
    if (use == FIELD_MS && type->unit_ns > 0 && type->unit_ns < FIELD_MS_NS) {
        return arena_printf(arena, "(%s / %lld)", expression,
                            (long long)(FIELD_MS_NS / type->unit_ns));
    }
    seconds = field_seconds_of(type, expression, arena);
    if (use >= FIELD_CLOCK_TEXT && use <= FIELD_DATE_CALL) {
        /* A comparison converts a date in any form for unixepoch(). */
        return arena_printf(arena, "%s(%s, 'unixepoch')",
                            use == FIELD_CLOCK_TEXT  ? "time"
                            : use == FIELD_DATE_TEXT ? "unixepoch"
                                                     : "datetime",
                            seconds);
    }
    return arena_printf(arena, use == FIELD_MS ? "((%s) * 1000)" : "(%s)",
                        seconds);
}

/* Takes the blank off a converted time. False: it is another text. */
static bool field_take_mark(struct str *text)
{
    bool is_marked = text->len == strlen(field_time_shape) &&
                     memcmp(text->ptr + text->len - 2, "Z ", 2) == 0;

    text->len -= is_marked;
    return is_marked;
}

static bool field_parse_time(struct str text, struct convert_time *out)
{
    return convert_time(text, true, out) || convert_time(text, false, out);
}

static int field_collate(void *unused, int a_bytes, const void *a_text,
                         int b_bytes, const void *b_text)
{
    struct str a = str_sub(a_bytes == 0 ? "" : a_text, (size_t)a_bytes);
    struct str b = str_sub(b_bytes == 0 ? "" : b_text, (size_t)b_bytes);
    struct str bare_a = a;
    struct str bare_b = b;
    bool has_time = field_take_mark(&bare_a);
    struct convert_time x;
    struct convert_time y;

    (void)unused;
    has_time |= field_take_mark(&bare_b);
    if (!has_time || !field_parse_time(bare_a, &x) ||
        !field_parse_time(bare_b, &y)) {
        return str_cmp(a, b);
    }
    return x.seconds != y.seconds ? (x.seconds > y.seconds ? 1 : -1)
                                  : x.nanos - y.nanos;
}

void field_types_register(sqlite3 *db)
{
    must(sqlite3_create_collation(db, "field_time", SQLITE_UTF8, NULL,
                                  field_collate) == SQLITE_OK);
}

/* time_functions.h - the SQL functions that rewrite.h inserts into queries.
 *
 *   time_number(value, unit_ms, on_other)
 *       A date becomes the number of units since 1970. Text that is a number
 *       becomes that number.
 *   time_text(value, on_other)
 *       A date or a number of milliseconds becomes 2026-01-31T12:00:00.000Z.
 *       The start of such a text, such as 2026-01, stays.
 *   time_seconds(value)
 *       A number that is too large to count seconds since 1970 is taken for
 *       milliseconds, and becomes seconds.
 *   time_day(value)
 *       For date functions: milliseconds since 1970 become a Julian day. Other
 *       values stay, also fractions and the Julian days of the years 1 to 9999.
 *   warn_if_number(value)
 *       Gives the value, which the query compares with a string constant.
 *
 * on_other is an enum time_other. */
#ifndef SQL_TIME_FUNCTIONS_H
#define SQL_TIME_FUNCTIONS_H

#include <stdbool.h>

struct sqlite3;
struct sqlite3_context;
struct why;

/* What happens to text that is not a time. */
enum time_other { TIME_OTHER_STAYS, TIME_OTHER_FAILS, TIME_OTHER_WARNS };

#define TIME_REMEDY                                                            \
    "write a UTC time such as '2026-01-31' or '2026-01-31 12:00', ago('1h'), " \
    "or milliseconds since 1970"

/* Gives the connection these functions. warning: borrowed; they set it while
 * its text is empty. */
void time_functions_register(struct sqlite3 *db, struct why *warning);
/* Sets the result of time_day() for a number. False: the number stays. */
bool time_give_day(struct sqlite3_context *context, double ms, bool is_whole,
                   struct why *warning);

#endif

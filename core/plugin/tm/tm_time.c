/* tm_time.c - tm.time: the cluster's time, in UTC. */
#include "plugin/lua/watchdog.h"
#include "io/loop/cluster_time.h"
#include "plugin/tm/tm.h"

#include "base/must.h"
#include <lauxlib.h>
#include <stdio.h>
#include <time.h>

#define TM_TIME_FIRST_MS INT64_C(-62167219200000) /* the year 0 */
#define TM_TIME_END_MS   INT64_C(253402300800000) /* the year 10000 */

int64_t tm_now_ms(void)
{
    return watchdog_now_ns() / 1000000;
}

static int tm_time_now(lua_State *lua)
{
    lua_pushinteger(lua, cluster_time_now_ms());
    return 1;
}

/* The number that a letter of a format stands for, and how many digits it has;
 * -1: none. */
static int tm_time_part(const struct tm *utc, char letter, int *digits)
{
    *digits = letter == 'Y' ? 4 : letter == 'j' ? 3 : 2;
    switch (letter) {
    case 'Y':
        return utc->tm_year + 1900;
    case 'm':
        return utc->tm_mon + 1;
    case 'd':
        return utc->tm_mday;
    case 'H':
        return utc->tm_hour;
    case 'M':
        return utc->tm_min;
    case 'S':
        return utc->tm_sec;
    case 'j':
        return utc->tm_yday + 1;
    default:
        return -1;
    }
}

static int tm_time_format(lua_State *lua)
{
    lua_Integer ms = luaL_checkinteger(lua, 1);
    const char *format = luaL_optstring(lua, 2, "%Y-%m-%dT%H:%M:%SZ");
    time_t seconds = (time_t)(ms / 1000 - (ms % 1000 < 0));
    struct tm utc;

    luaL_argcheck(lua, ms >= TM_TIME_FIRST_MS && ms < TM_TIME_END_MS, 1,
                  "expected a time of the years 0 to 9999");
    must(gmtime_r(&seconds, &utc) != NULL);
    tm_out_begin(lua);
    for (const char *at = format; *at != '\0'; at++) {
        char number[12];
        int digits;
        int part;

        if (*at != '%') {
            *tm_out_room(lua, 1) = *at;
            continue;
        }
        part = tm_time_part(&utc, *++at, &digits);
        luaL_argcheck(lua, part >= 0, 2, "knows %Y %m %d %H %M %S %j");
        snprintf(number, sizeof(number), "%0*d", digits, part);
        tm_out_add(lua, str_of(number));
    }
    tm_out_push(lua);
    return 1;
}

/* Reads so many digits; false: they are not there. */
static bool tm_time_digits(const char **at, int count, int *out)
{
    *out = 0;
    for (; count > 0; count--, ++*at) {
        if (**at < '0' || **at > '9') {
            return false;
        }
        *out = *out * 10 + (**at - '0');
    }
    return true;
}

/* Steps over the character; false: it is not there. */
static bool tm_time_take(const char **at, char c)
{
    if (**at != c) {
        return false;
    }
    ++*at;
    return true;
}

/* "Z", "+02:00", "+0200" or nothing: the distance to UTC, in seconds. */
static bool tm_time_zone(const char **at, int *seconds)
{
    int sign = **at == '-' ? -1 : 1;
    int hours;
    int minutes;

    *seconds = 0;
    if (!tm_time_take(at, '+') && !tm_time_take(at, '-')) {
        return tm_time_take(at, 'Z') || **at == '\0';
    }
    if (!tm_time_digits(at, 2, &hours)) {
        return false;
    }
    tm_time_take(at, ':');
    if (!tm_time_digits(at, 2, &minutes)) {
        return false;
    }
    *seconds = sign * (hours * 3600 + minutes * 60);
    return hours < 24 && minutes < 60;
}

/* "2026-12-18" */
static bool tm_time_date(const char **at, struct tm *out)
{
    return tm_time_digits(at, 4, &out->tm_year) && tm_time_take(at, '-') &&
           tm_time_digits(at, 2, &out->tm_mon) && tm_time_take(at, '-') &&
           tm_time_digits(at, 2, &out->tm_mday);
}

/* "15:04", ":05", ".123", the last two optional. */
static bool tm_time_clock(const char **at, struct tm *out, int *thousandths)
{
    if (!tm_time_digits(at, 2, &out->tm_hour) || !tm_time_take(at, ':') ||
        !tm_time_digits(at, 2, &out->tm_min)) {
        return false;
    }
    if (tm_time_take(at, ':') && !tm_time_digits(at, 2, &out->tm_sec)) {
        return false;
    }
    if (tm_time_take(at, '.')) {
        for (int weight = 100; **at >= '0' && **at <= '9'; weight /= 10) {
            *thousandths += (**at - '0') * weight;
            ++*at;
        }
    }
    return true;
}

/* A date, a clock where there is one, and a zone where it is not UTC. */
static bool tm_time_read(const char *at, int64_t *ms)
{
    struct tm utc = {0};
    struct tm same;
    int thousandths = 0;
    int zone;

    if (!tm_time_date(&at, &utc)) {
        return false;
    }
    if ((tm_time_take(&at, 'T') || tm_time_take(&at, ' ')) &&
        !tm_time_clock(&at, &utc, &thousandths)) {
        return false;
    }
    if (!tm_time_zone(&at, &zone) || *at != '\0') {
        return false;
    }
    utc.tm_year -= 1900;
    utc.tm_mon--;
    same = utc;
    *ms = (timegm(&same) - zone) * INT64_C(1000) + thousandths;
    /* The 31st of June would become the 1st of July: it is not a date. */
    return same.tm_mon == utc.tm_mon && same.tm_mday == utc.tm_mday &&
           same.tm_hour == utc.tm_hour && same.tm_min == utc.tm_min;
}

static int tm_time_parse(lua_State *lua)
{
    int64_t ms;

    if (!tm_time_read(luaL_checkstring(lua, 1), &ms)) {
        lua_pushnil(lua);
        lua_pushliteral(lua, "not a time such as 2026-12-18T15:04:05Z");
        return 2;
    }
    lua_pushinteger(lua, ms);
    return 1;
}

static const struct tm_function time_functions[] = {
    {"now", tm_time_now, "(): integer", "Milliseconds since 1970."},
    {"format", tm_time_format, "(ms: integer, format?: string): string",
     "A time as text, in UTC: \"%Y-%m-%dT%H:%M:%SZ\" where no format is "
     "given."},
    {"parse", tm_time_parse, "(text: string): integer?, string?",
     "Milliseconds since 1970 of \"2026-12-18T15:04:05.123+01:00\", or nil and "
     "the reason."},
};

const struct tm_module tm_time = {
    .name = "time",
    .sentence = "The clock of this node, and times as text, in UTC.",
    .need = TM_NEEDS_TIME,
    .functions = time_functions,
    .count = ARRAY_COUNT(time_functions),
};

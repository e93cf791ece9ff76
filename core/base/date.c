/* date.c - see date.h. */
#include "base/date.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

/* Reads a number of min to max digits and moves behind it. */
static bool date_digits(const char **at, int min, int max, int *out)
{
    int count = 0;

    *out = 0;
    while (count < max && isdigit((unsigned char)**at)) {
        *out = *out * 10 + *(*at)++ - '0';
        count++;
    }
    return count >= min;
}

/* ":SS" and a fraction, where they are there. */
static bool date_seconds(const char **at, int *seconds, struct date *out)
{
    int scale = 100;

    if (**at != ':') {
        return true;
    }
    (*at)++;
    if (!date_digits(at, 1, 2, seconds)) {
        return false;
    }
    if (**at != '.' && **at != ',') {
        return true;
    }
    (*at)++;
    if (!isdigit((unsigned char)**at)) {
        return false;
    }
    for (; isdigit((unsigned char)**at); (*at)++) {
        out->has_fraction |= scale == 0 && **at != '0';
        out->ms += (**at - '0') * scale;
        scale /= 10;
    }
    return true;
}

/* Moves behind one of the characters in set; false when none is there. */
static bool date_one_of(const char **at, const char *set)
{
    if (**at == '\0' || strchr(set, **at) == NULL) {
        return false;
    }
    (*at)++;
    return true;
}

/* Nothing, "Z", "UTC", "+01:00", "+0100" or "+01", to the end of the text. */
static bool date_zone(const char *at, int *minutes)
{
    int hour;
    int minute = 0;
    int sign;

    *minutes = 0;
    (void)date_one_of(&at, " ");
    if (*at == '\0' || strcmp(at, "Z") == 0 || strcmp(at, "z") == 0 ||
        strcmp(at, "UTC") == 0) {
        return true;
    }
    sign = *at == '-' ? -1 : 1;
    if (!date_one_of(&at, "+-") || !date_digits(&at, 2, 2, &hour)) {
        return false;
    }
    (void)date_one_of(&at, ":");
    if (*at != '\0' && !date_digits(&at, 2, 2, &minute)) {
        return false;
    }
    *minutes = sign * (hour * 60 + minute);
    return *at == '\0' && hour < 24 && minute < 60;
}

bool date_parse(const char *text, struct date *out)
{
    const char *at = text;
    struct tm tm = {0};
    struct tm same;
    int minutes = 0;
    time_t seconds;

    *out = (struct date){0};
    if (!date_digits(&at, 4, 4, &tm.tm_year) || !date_one_of(&at, "-") ||
        !date_digits(&at, 1, 2, &tm.tm_mon) || !date_one_of(&at, "-") ||
        !date_digits(&at, 1, 2, &tm.tm_mday)) {
        return false;
    }
    tm.tm_year -= 1900;
    tm.tm_mon -= 1;
    if (*at != '\0' &&
        (!date_one_of(&at, "Tt ") || !date_digits(&at, 1, 2, &tm.tm_hour) ||
         !date_one_of(&at, ":") || !date_digits(&at, 1, 2, &tm.tm_min) ||
         !date_seconds(&at, &tm.tm_sec, out) || !date_zone(at, &minutes))) {
        return false;
    }
    out->has_offset = minutes != 0;
    same = tm;
    seconds = timegm(&same); /* makes March 2 of February 30 */
    out->ms += (int64_t)seconds * 1000 - minutes * INT64_C(60000);
    return same.tm_mon == tm.tm_mon && same.tm_mday == tm.tm_mday &&
           same.tm_hour == tm.tm_hour && same.tm_min == tm.tm_min;
}

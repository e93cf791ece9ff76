/* date.h - dates and times as people write them. */
#ifndef BASE_DATE_H
#define BASE_DATE_H

#include "base/base.h"

struct date {
    int64_t ms;        /* since 1970 */
    bool has_fraction; /* the time lies between ms and ms + 1 */
    bool has_offset;   /* the text has a zone other than UTC */
};

/* Reads "2026-11-25", then perhaps " 10:00" or "T10:00", seconds, and a zone;
 * without a zone the time is UTC. False: the text is something else. */
MUST_USE bool date_parse(const char *text, struct date *out);

#endif

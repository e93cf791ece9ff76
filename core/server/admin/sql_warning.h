/* sql_warning.h - the kinds of a query's warnings. A request of /sql names the
 * kinds that it accepts; any other kind fails it. Pure. */
#ifndef ADMIN_SQL_WARNING_H
#define ADMIN_SQL_WARNING_H

#include "base/str.h"

enum sql_warning {
    SQL_WARNING_QUERY,   /* it probably does not ask what was meant */
    SQL_WARNING_RIGHTS,  /* the user may see no topic or no group */
    SQL_WARNING_LEADER,  /* lag is NULL for a partition without a leader */
    SQL_WARNING_GAP,     /* samples are missing in the asked period */
    SQL_WARNING_STALE,   /* the tables may be out of date */
    SQL_WARNING_PERIOD,  /* a history begins within the asked period */
    SQL_WARNING_MARKERS, /* lag counts offsets that hold no record */
    SQL_WARNINGS,
};

/* Whether the answer is right in spite of it, so that it never fails /sql. */
static inline bool sql_warning_is_harmless(enum sql_warning kind)
{
    return kind == SQL_WARNING_PERIOD || kind == SQL_WARNING_MARKERS;
}

static inline const char *sql_warning_name(enum sql_warning kind)
{
    static const char *const names[SQL_WARNINGS] = {
        "query", "rights", "leader", "gap", "stale", "period", "markers"};

    return names[kind];
}

/* False: no kind has this name, and *kind is unchanged. */
static inline bool sql_warning_find(struct str name, enum sql_warning *kind)
{
    for (enum sql_warning each = 0; each < SQL_WARNINGS; each++) {
        if (str_eq(name, str_of(sql_warning_name(each)))) {
            *kind = each;
            return true;
        }
    }
    return false;
}

#endif

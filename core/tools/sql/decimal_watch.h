/* decimal_watch.h - finds out whether a query compares decimals as text.
 *
 * The query tells which fields of records.decoded it orders or compares. Only
 * the records tell whether those fields are decimals. */
#ifndef SQL_DECIMAL_WATCH_H
#define SQL_DECIMAL_WATCH_H

#include "base/str.h"
#include "base/why.h"

struct json_decimals;

enum { DECIMAL_WATCH_FIELDS_MAX = 32 }; /* further fields get no warning */

/* Of one query. Zero watches nothing. */
struct decimal_watch {
    size_t tables_count; /* how often the query names `records` */
    size_t count;        /* private from here on */
    struct decimal_field {
        const char *path;
        struct str equal_to;
        bool is_misread;
        bool has_other_type;
    } fields[DECIMAL_WATCH_FIELDS_MAX];
};

/* Both texts are borrowed.
 *
 * path: such as ".items.*.price"; NULL is ignored.
 * equal_to: null, or the numeral in quotes that the field must equal. That test
 *           is only wrong for the same number with other digits. */
void decimal_watch_add(struct decimal_watch *watch, const char *path,
                       struct str equal_to);
/* Examines a value of records.decoded. */
void decimal_watch_see(struct decimal_watch *watch, struct str value,
                       const struct json_decimals *decimals);
/* Replaces the warning if the query has compared a decimal as text. */
void decimal_watch_warn(const struct decimal_watch *watch, struct why *warning);

#endif

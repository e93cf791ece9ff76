/* type_watch.h - finds out whether a query misreads a decimal, a time or a
 * wrapper.
 *
 * The query tells how it uses the fields of records.decoded. Only the records
 * tell the types of those fields. */
#ifndef SQL_TYPE_WATCH_H
#define SQL_TYPE_WATCH_H

#include "base/why.h"
#include "tools/sql/field_types.h"

struct json_marks;

#define TYPE_WATCH_KEY "key" /* begins the paths into records.decoded_key */

enum { TYPE_WATCH_FIELDS_MAX = 128 }; /* further fields get no warning */

/* Its texts are borrowed. */
struct watched_field {
    const char *path; /* such as ".items.*.price" */
    /* FIELD_AS_IS: it is compared as text, which is wrong for a decimal. */
    enum field_use use;
    /* With FIELD_AS_IS: null, or the numeral in quotes that the field must
     * equal. That test is only wrong for the same number with other digits. */
    struct str equal_to;
    /* With the other uses: */
    struct str expression; /* a part of the query's text */
    bool is_converted;     /* as far as field_type_give() can */
    const char *peer;      /* with FIELD_EQUAL: the other field, or NULL */
    /* private from here on */
    struct str last_name; /* of the path; empty: it may end with an index */
    const struct logical_type *misread; /* NULL: no value was misread */
    bool has_other_type;
    bool has_scalar;
};

/* Of one query. Zero watches nothing. */
struct type_watch {
    size_t tables_count; /* how often the query names `records` */
    bool wants_times;    /* it uses a field as a time */
    size_t count;        /* private from here on */
    struct watched_field fields[TYPE_WATCH_FIELDS_MAX];
};

/* A field without a path is ignored. It replaces a lesser use of the same
 * expression. */
void type_watch_add(struct type_watch *watch, struct watched_field field);
/* Examines a value of records.decoded or decoded_key. */
void type_watch_see(struct type_watch *watch, bool is_key, struct str value,
                    const struct json_marks *marks);
/* Replaces the warning if the query has misread a field. */
void type_watch_warn(const struct type_watch *watch, struct why *warning);

#endif

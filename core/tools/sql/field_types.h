/* field_types.h - what a time or a wrapper in records.decoded means to a query.
 *
 * The JSON has an Avro time as a bare number, and a Protobuf wrapper or time as
 * an object. So the way in which a query uses the field decides its form.
 *
 * All uses of a field share one hidden column, because each column costs a pass
 * over the record. If a use needs the type, the column has as many blanks
 * before the JSON as the type's id says. Other uses skip them, as JSON allows.
 *
 *   collate field_time
 *       As BINARY, but a time that was converted to text compares as a time. */
#ifndef SQL_FIELD_TYPES_H
#define SQL_FIELD_TYPES_H

#include "base/why.h"
#include "plugin/format/logical_core.h"

struct sqlite3;
struct sqlite3_context;

/* Of several uses of one expression, the last in this list counts. */
enum field_use {
    FIELD_AS_IS,
    FIELD_EQUAL, /* compared with a value that may be an object too */
    FIELD_ORDER,
    /* The remaining uses can be converted. */
    FIELD_VALUE,      /* as one number, text or truth */
    FIELD_CLOCK_TEXT, /* compared with '10:00' */
    FIELD_DATE_TEXT,  /* compared with '2026-01-31' */
    FIELD_DATE_CALL,  /* passed to a date function */
    FIELD_SECONDS,    /* since 1970 */
    FIELD_MS,
};

/* Whether field_type_give() suits the type to this use. */
bool field_type_is_converted(const struct logical_type *type,
                             enum field_use use);
/* Whether it changes the value for one of the uses, which have a bit each. */
bool field_type_needs_id(const struct logical_type *type, unsigned uses);
/* Sets the result to the converted value of a hidden column. False: it needs no
 * conversion. column: ends with a NUL. */
bool field_type_give(struct sqlite3_context *context, struct str column,
                     enum field_use use, struct why *warning);
/* The same with time_day(), for a number or a text of digits. column: may be
 * null. */
bool field_type_give_day(struct sqlite3_context *context, struct str column,
                         struct why *warning);
/* Whether the field gives a wrong answer in this use, unless it is converted.
 */
bool field_type_is_misread(const struct logical_type *type, enum field_use use);
/* For such a field: the SQL to write in place of its expression. */
struct str field_type_remedy(const struct logical_type *type,
                             enum field_use use, const char *expression,
                             struct arena *arena);

void field_types_register(struct sqlite3 *db);

#endif

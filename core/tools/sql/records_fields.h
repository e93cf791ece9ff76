/* records_fields.h - the hidden columns of `records` that hold fields of JSON.
 *
 * To group rows, SQLite keeps each column that the query names, and applies
 * `->>` later. So rewrite.h names a column that has only the field. These
 * columns are called "$0", "$1" and so on, and each query assigns them.
 *
 * SQLite also sorts all rows to group them. A query that only counts can use a
 * *weight* instead: the number of records that a row stands for. A record with
 * the same fields as an earlier one weighs 0, so the query drops it. After the
 * last record, one more row for each set of fields has the missing weight. This
 * ends as soon as SQLite reads a column that these rows would lack. */
#ifndef SQL_RECORDS_FIELDS_H
#define SQL_RECORDS_FIELDS_H

#include "base/arena.h"
#include "base/map.h"
#include "tools/sql/field_types.h"
#include "tools/sql/json_field.h"
#include "tools/sql/records_plan.h"

struct json_marks;

enum { RECORDS_FIELDS_MAX = 32 }; /* further fields keep their whole column */

/* Of one query. Zero assigns no column. */
struct records_fields {
    size_t count;
    struct records_field {
        enum records_column column; /* has the JSON */
        const char *path;           /* as for json_field_give(); borrowed */
        unsigned uses;              /* a bit for each enum field_use */
        bool is_weight;             /* by all fields of that column */
    } items[RECORDS_FIELDS_MAX];
};

/* Of one pass over the table. */
struct fields_reader {
    const struct records_fields *fields; /* borrowed; NULL: none is assigned */
    struct json_fields *json;            /* borrowed */
    const struct json_marks *marks;      /* of `decoded`; borrowed */
    bool is_repeating;                   /* the last record is over */
    const struct records_field *field;   /* private from here on */
    bool is_json[RECORDS_FIELD];         /* known of this row's columns */
    bool is_weighed;
    int64_t weight;
    uint32_t columns_read; /* a bit for each source of fields; bit 0: others */
    struct map repeats;    /* fields, each with a NUL behind it: an int64_t */
    struct arena arena;
    size_t bytes;
    size_t repeat_at;
    struct str repeat;
    enum records_column repeat_column;
};

/* Leaves the reader zero. */
void fields_reader_fini(struct fields_reader *reader);
/* Call it before each record. */
void fields_reader_next(struct fields_reader *reader);
/* Moves to the next row after the last record. False: there is none, and the
 * reader is zero. */
bool fields_reader_repeat(struct fields_reader *reader);
/* Call it for each column that SQLite reads. Returns the column of the record
 * that the caller must read, or -1 if the result is set. */
int fields_reader_choose(struct fields_reader *reader, sqlite3_context *context,
                         int column);
/* Sets the result from the bytes of that column, which are not null. False:
 * SQLite has asked for the whole column. */
bool fields_reader_give(struct fields_reader *reader, sqlite3_context *context,
                        struct str bytes);

#endif

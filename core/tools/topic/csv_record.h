/* csv_record.h - makes a key and a JSON value of each row of a table. */
#ifndef TOPIC_CSV_RECORD_H
#define TOPIC_CSV_RECORD_H

#include "base/map.h"
#include "base/memtext.h"
#include "tools/topic/csv_table.h"

/* A member of the JSON: a column, or an object of other members. */
struct csv_member {
    struct csv_field field;
    struct str name; /* private from here on */
    const struct csv_column *column;
    struct csv_member *first;
    struct csv_member *last;
    struct csv_member *next;
};

/* Zero, with the options and perhaps key.field and value.field. */
struct csv_record {
    const char *const *key_titles; /* --key-column */
    size_t key_count;
    const char *const *text_titles; /* --text */
    size_t text_count;
    struct csv_member key;
    struct csv_member value;
    struct map members; /* private from here on; by parent and name */
    struct memtext json;
    struct arena arena;
};

/* Gives each column of the header its place. It borrows the columns.
 * Errors: ERR_INVALID. */
MUST_USE enum err csv_record_lay_out(struct csv_record *record,
                                     struct csv_table *table, struct why *why);
/* Converts the table's current row. The key is null without key columns, JSON
 * if it has a schema or several columns, and otherwise the cell itself.
 * Errors: ERR_INVALID. */
MUST_USE enum err csv_record_write(struct csv_record *record,
                                   struct arena *arena, struct str *key,
                                   struct str *value, struct why *why);
void csv_record_fini(struct csv_record *record);

#endif

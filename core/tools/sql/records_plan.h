/* records_plan.h - which conditions of a query the table `records` takes care
 * of, and what they say. SQLite checks the others itself. */
#ifndef SQL_RECORDS_PLAN_H
#define SQL_RECORDS_PLAN_H

#include "base/err.h"
#include "base/str.h"
#include "tools/sql/records_scan.h"
#include <sqlite3.h>

/* In the order of the table's declaration. */
enum records_column {
    RECORDS_TOPIC,
    RECORDS_PARTITION,
    RECORDS_OFFSET,
    RECORDS_TIMESTAMP,
    RECORDS_KEY,
    RECORDS_VALUE,
    RECORDS_HEADERS,
    RECORDS_PRODUCER_ID, /* hidden from here on */
    RECORDS_PRODUCER_EPOCH,
    RECORDS_SEQUENCE,
    RECORDS_LEADER_EPOCH,
    RECORDS_CODEC,
    RECORDS_BATCH_OFFSET,
    RECORDS_BATCH_BYTES,
    RECORDS_DECODED,
    RECORDS_DECODED_KEY,
    RECORDS_FIELD, /* the first column of records_fields.h */
};

/* What one pass over the table is to give. */
struct records_query {
    struct str topic; /* null: the value cannot be a name, such as NULL */
    bool is_named;    /* the query itself has the topic's name */
    bool is_backward; /* the greatest offset first */
    int64_t partition_first; /* both are inclusive */
    int64_t partition_last;
    struct records_range range;
};

/* sqlite3_module.xBestIndex */
int records_plan_choose(sqlite3_vtab *table, sqlite3_index_info *info);
/* From the arguments of xFilter. topic: valid as long as the values.
 * Errors: ERR_INVALID, why says what to write instead. */
MUST_USE enum err records_plan_read(int number, const char *text,
                                    sqlite3_value **values,
                                    struct records_query *out, struct why *why);

/* The letter for one of SQLite's comparisons, or '\0' if plans have none. */
char records_plan_letter(unsigned char op);

#endif

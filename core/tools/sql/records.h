/* records.h - the table `records`: what is in the log, as rows.
 *
 *   select offset, json_extract(value, '$.name') from records
 *   where topic = 'users' and partition = 0
 *
 * Reads the partitions' own files between log start and last stable offset,
 * which the running broker says when a query begins. For a local copy, the
 * broker only tells which transactions were aborted. Views and masked records
 * are fetched instead: see records_fetch.h.
 * core/docs/reference/sql.md explains the columns. */
#ifndef SQL_RECORDS_H
#define SQL_RECORDS_H

#include "io/loop/file.h"
#include "tools/sql/json_field.h"
#include "tools/sql/partition_live.h"
#include "tools/sql/permit.h"
#include "tools/sql/viewer.h"

struct records_fields;

/* The key or value of a record. */
struct records_place {
    const char *column; /* its name, static; NULL: there is no place */
    char topic[256];
    int64_t partition;
    int64_t offset;
};

struct records_options {
    struct partition_live *partitions; /* borrowed, as long as the connection */
    const struct sql_source *source;   /* the same */
    const char *data_folder;           /* of the broker; borrowed as well */
    struct disk *disk;                 /* that has it */
    /* Borrowed; NULL: none is installed. SQLite may declare the table anew
     * while it prepares a query, which may not declare anything. */
    struct permit *permit;
    const struct sql_viewer *viewer; /* borrowed; NULL: all may be read */
    /* Borrowed, or NULL: gets the place of each key and value that is read. */
    struct records_place *read;
    struct type_watch *watch; /* the same for each value of `decoded` */
    /* Both are borrowed, or both are NULL: the columns of fields are NULL. */
    const struct records_fields *fields;
    struct json_fields *json;
};

/* Gives the connection the table temp.records. Errors: ERR_INVALID, why has
 * SQLite's words. */
MUST_USE enum err records_register(struct sqlite3 *db,
                                   const struct records_options *options,
                                   struct why *why);

#endif

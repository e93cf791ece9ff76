/* records_json.h - explains errors of queries that read keys or values. */
#ifndef SQL_RECORDS_JSON_H
#define SQL_RECORDS_JSON_H

#include "tools/sql/records.h"

/* If the query that just failed read a key or value that is not JSON, replaces
 * the error's text with one that names this record and a remedy.
 * If it ran out of memory after reading one, adds the remedies for records.
 * read: where that query last read a key or value. */
void records_json_explain(struct sqlite3 *db, const struct records_place *read,
                          struct why *why);

#endif

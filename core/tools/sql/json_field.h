/* json_field.h - cuts one field out of a JSON text, for SQLite's operators.
 *
 *   json_field(json, path)
 *       The field, as JSON. If json is malformed, so is the field: SQLite then
 *       raises that error only if the query uses the field.
 *   json_field_value(field [, use [, 1]])
 *       The same as field ->> '$', but faster. field_types.h explains the use.
 *       With the 1, it also does the work of time_day(), to spare a call.
 *
 * A path with `$` is SQLite's. Versions of SQLite disagree about a short path
 * such as 'a.b', so base/jsonpath.h decides its meaning. */
#ifndef SQL_JSON_FIELD_H
#define SQL_JSON_FIELD_H

#include "base/str.h"
#include "base/why.h"

#include <sqlite3.h>

/* Of one connection. */
struct json_fields {
    struct why *warning;  /* borrowed; gets a text if it is empty */
    sqlite3_stmt *finder; /* private from here on */
    sqlite3_stmt *converter;
};

/* Defines the two functions. fields: borrowed. */
void json_field_register(sqlite3 *db, struct json_fields *fields);
/* Call it before the connection is closed. */
void json_field_fini(struct json_fields *fields);

/* Whether no JSON text can make this path fail. */
bool json_field_is_path(const char *path);
/* Sets the result to the field, or leaves it NULL.
 *
 * json: a text if is_text, otherwise a blob.
 * path: json_field_is_path() accepts it. NULL gives a short text for which
 *       json_valid() answers as for json.
 * is_checked: starts as false for each json, and spares later calls the check
 *             of its syntax. */
void json_field_give(struct json_fields *fields, sqlite3_context *context,
                     struct str json, bool is_text, const char *path,
                     bool *is_checked);
/* The same for a text. out: a part of it, or null. False: the caller needs
 * json_field_give(), because the text is unusual or deserves a warning. */
MUST_USE bool json_field_find(struct str json, const char *path,
                              bool *is_checked, struct str *out);
/* Sets the result to such a part. */
void json_field_result(sqlite3_context *context, struct str text);

#endif

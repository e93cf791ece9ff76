/* sql_remote.h - both ends of the verb `sql`: a broker runs the queries.
 *
 *   {"verb":"sql","query":"select 1, 0.5, x'ff' as b, max(at) from ..."}
 *   {"columns":["1","0.5","b","max(at)"]}
 *   {"row":[1,{"real":"0.5"},{"base64":"/w=="},1795600800000],"times":[3]}
 *   {"warning":"...","kind":"query"}
 *   {"mistake":"there is no column ...","at":7,"is_denied":false,
 *    "code":"INVALID"}
 *
 * Text that is not UTF-8 is {"text_base64":"..."}. "times" lists the values
 * that are computed from time columns. {"stale":true} says that the tables may
 * be out of date.
 *
 * With "format":"json", "csv" or "raw_csv", the request has one query, and
 * "params" may be a text with a JSON object (params.h). The result replaces
 * "columns" and "row", in parts: {"text":"body","base64":"..."}. Warnings that
 * arise together then share a line, because one of them may end the answer:
 * {"warnings":[{"warning":"...","kind":"query"},...]}. */
#ifndef SQL_SQL_REMOTE_H
#define SQL_SQL_REMOTE_H

#include "tools/sql/sql.h"

#include <stdio.h>

/* sql_run() for a source that is remote. */
MUST_USE enum err sql_remote_run(const struct sql_options *options,
                                 struct str text, const struct sql_sink *sink,
                                 struct sql_mistake *mistake);

/* Each writes one line of the answer, without its newline. */
void sql_remote_write_columns(FILE *out, const struct str *names, size_t count);
void sql_remote_write_row(FILE *out, const struct sql_value *values,
                          size_t count);
void sql_remote_write_warning(FILE *out, enum sql_warning kind,
                              const char *text);
void sql_remote_write_mistake(FILE *out, enum err err,
                              const struct sql_mistake *mistake);

#endif

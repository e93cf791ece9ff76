/* sql_call_core.h - turns a request of /sql into the verb `sql`, and that
 * verb's lines into a body or a status. Pure. */
#ifndef CONSOLE_SQL_CALL_CORE_H
#define CONSOLE_SQL_CALL_CORE_H

#include "base/arena.h"
#include "io/http/http_request.h"

enum { SQL_CALL_QUERY_BYTES_MAX = 1 << 20, SQL_CALL_FIELD = 1 };

#define SQL_CALL_JSON "{\"query\":\"...\",\"params\":{...}}"

/* The options in the URL. */
struct sql_asked {
    struct str query;  /* null: it is in the content */
    struct str params; /* JSON that the job checks; null: there are none */
    struct str format; /* "json", "csv" or "raw_csv" */
    bool is_csv;
    unsigned accepted; /* a bit for each enum sql_warning that may pass */
};

/* Checks the header, before the login. Gives 200, or the status of the refusal
 * and why. out: its texts are in the arena. */
int sql_call_read(const struct http_request *request, struct arena *arena,
                  struct sql_asked *out, struct why *why);
/* Makes the line for admin.sock, in the arena. content: the query, or
 * SQL_CALL_JSON; empty for a GET. Errors: ERR_INVALID. */
MUST_USE enum err sql_call_line(const struct sql_asked *asked,
                                struct str content, struct arena *arena,
                                struct str *line, struct why *why);
/* Reads a line of the verb's answer, without its newline. Gives 0 if more lines
 * follow, 200 after the last one, or the status of a failure. *text: the next
 * bytes of the body, or the reason of the failure; in the arena. After
 * SQL_CALL_FIELD it has lines for the header, and more lines follow. */
int sql_call_take(const struct sql_asked *asked, struct str line,
                  struct arena *arena, struct str *text);

#endif

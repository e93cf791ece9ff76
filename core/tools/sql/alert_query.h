/* alert_query.h - runs the query of an alert, for a plan or for the controller.
 */
#ifndef SQL_ALERT_QUERY_H
#define SQL_ALERT_QUERY_H

#include "server/alerts/alert_answer_core.h"
#include "tools/sql/sql.h"

struct alert_query {
    struct sql *sql; /* opened with for_alert */
    struct str text;
    struct alert_gather gather; /* with the answer, which must be zero */
    /* For a plan: the query ends at this monotonic time, but not before its
     * columns are checked. 0: it has no limit. */
    int64_t deadline_ms;
    struct why warning; /* out: a doubt about the query; empty: none */
};

/* Fills the answer, and ends the gather. An error is also that of the answer.
 * Errors: those of sql_run(); ERR_CANCELLED means the deadline. */
enum err alert_query_run(struct alert_query *query);

#endif

/* job_lag_private.h - the parts of the child of `lag_history`. */
#ifndef JOB_JOB_LAG_PRIVATE_H
#define JOB_JOB_LAG_PRIVATE_H

#include "server/lag_history/lag_draft_core.h"
#include "tools/sql/sql.h"

/* Adds all topics and all rows of `lag` to the draft, without marks.
 * taken_ms: out; monotonic, and after the offsets were read.
 * Errors: those of sql_run(). */
MUST_USE enum err job_lag_read_rows(struct sql *sql, struct lag_draft *draft,
                                    int64_t *taken_ms, struct why *why);
/* Looks up the times that the draft lacks, until a monotonic deadline. */
void job_lag_find_times(struct sql *sql, struct lag_draft *draft,
                        int64_t deadline_ms);
/* Writes a struct lag_copy with the newest samples that only other brokers
 * have, from "since" to "until" of the input; or nothing if there are none.
 * Errors: those of the source; ERR_NOT_FOUND (no broker could send them). */
MUST_USE enum err job_lag_fetch(const struct sql_source *source,
                                const struct jsontree *input,
                                struct writer *out, struct why *why);

#endif

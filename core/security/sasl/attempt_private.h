/* attempt_private.h - what the files of the mechanisms share. */
#ifndef SASL_ATTEMPT_PRIVATE_H
#define SASL_ATTEMPT_PRIVATE_H

#include "security/sasl/attempt.h"

/* Each ends with one of the functions below, now or later. */
void attempt_step_scram(struct attempt *attempt, struct str message);
void attempt_step_plain(struct attempt *attempt, struct str message);
void attempt_step_bearer(struct attempt *attempt, struct str message);

/* Ends the step. */
void attempt_finish(struct attempt *attempt, enum attempt_verdict verdict);
/* Ends the step with a failure that both the log and the client may know. */
void attempt_refuse(struct attempt *attempt, const char *reason);
/* Ends the step after attempt->password was looked for. If none matched, the
 * reason is a wrong password, unless attempt->reason has another one. */
void attempt_judge_password(struct attempt *attempt);
/* Queues attempt->check, or ends the step if the queue is full. */
void attempt_check(struct attempt *attempt, void (*run)(struct check *check),
                   void (*done)(struct check *check));

/* The attempt that the check is part of. */
static inline struct attempt *attempt_of(struct check *check)
{
    return container_of(check, struct attempt, check);
}

#endif

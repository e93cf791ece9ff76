/* exchange_private.h - what the files of the mechanisms share. */
#ifndef SASL_EXCHANGE_PRIVATE_H
#define SASL_EXCHANGE_PRIVATE_H

#include "sasl/exchange.h"

/* Each ends with one of the functions below, now or later. */
void exchange_step_scram(struct exchange *exchange, struct str message);
void exchange_step_plain(struct exchange *exchange, struct str message);

/* Ends the step. */
void exchange_finish(struct exchange *exchange, enum exchange_verdict verdict);
/* Ends the step with a failure that both the log and the client may know. */
void exchange_refuse(struct exchange *exchange, const char *reason);
/* Ends the step after exchange->password was looked for. If none matched, the
 * reason is a wrong password, unless exchange->reason has another one. */
void exchange_judge_password(struct exchange *exchange);
/* Queues exchange->check, or ends the step if the queue is full. */
void exchange_check(struct exchange *exchange, void (*run)(struct check *check),
                    void (*done)(struct check *check));

static inline struct exchange *exchange_of(struct check *check)
{
    return container_of(check, struct exchange, check);
}

#endif

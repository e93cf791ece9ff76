/* attempt.c - chooses the mechanism, and ends its steps. */
#include "security/sasl/attempt_private.h"

/* An attempt keeps copies of such a message while it waits for the next. */
enum { PASSWORD_MESSAGE_BYTES_MAX = 8192 };

void attempt_step(struct attempt *attempt, struct str message)
{
    attempt->reply = STR_LIT("");
    if (attempt->mechanism == MECHANISM_OAUTHBEARER) {
        attempt_step_bearer(attempt, message);
    } else if (message.len > PASSWORD_MESSAGE_BYTES_MAX) {
        attempt_refuse(attempt, "the message is too long");
    } else if (attempt->mechanism == MECHANISM_PLAIN) {
        attempt_step_plain(attempt, message);
    } else {
        attempt_step_scram(attempt, message);
    }
}

void attempt_abandon(struct attempt *attempt)
{
    attempt->check.is_abandoned = true;
}

void attempt_end(struct attempt *attempt)
{
    arena_reset(&attempt->arena);
}

void attempt_finish(struct attempt *attempt, enum attempt_verdict verdict)
{
    attempt->verdict = verdict;
    attempt->done(attempt);
}

void attempt_refuse(struct attempt *attempt, const char *reason)
{
    attempt->told = arena_str(&attempt->arena, str_of(reason)).ptr;
    why_set(&attempt->reason, ERR_SASL_AUTHENTICATION_FAILED, "%s",
            attempt->told);
    attempt_finish(attempt, ATTEMPT_FAILED);
}

/* The image is read again: the password may have ended during the attempt. */
void attempt_judge_password(struct attempt *attempt)
{
    const enum err err = ERR_SASL_AUTHENTICATION_FAILED;

    if (attempt->password.number == 0) {
        if (attempt->reason.text[0] == '\0') {
            why_set(&attempt->reason, err, "the password is wrong");
        }
    } else if (passwords_end_ms(controller_image(attempt->controller),
                                attempt->user, attempt->password) <=
               env_wall_ms(loop_env(loop_current()))) {
        why_set(&attempt->reason, err,
                "the password has been replaced; the client needs the new one");
    } else {
        attempt_finish(attempt, ATTEMPT_SUCCEEDED);
        return;
    }
    attempt->told = "wrong user name or password";
    attempt_finish(attempt, ATTEMPT_FAILED);
}

void attempt_check(struct attempt *attempt, void (*run)(struct check *check),
                   void (*done)(struct check *check))
{
    attempt->check.run = run;
    attempt->check.done = done;
    if (!checks_start(attempt->checks, &attempt->check, attempt->address)) {
        why_set(&attempt->reason, ERR_BUSY,
                "too many logins are waiting for their check");
        attempt_finish(attempt, ATTEMPT_UNAVAILABLE);
    }
}

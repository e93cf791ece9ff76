/* exchange.c - chooses the mechanism, and ends its steps. */
#include "sasl/exchange_private.h"

/* An exchange keeps copies of such a message while it waits for the next. */
enum { PASSWORD_MESSAGE_BYTES_MAX = 8192 };

void exchange_step(struct exchange *exchange, struct str message)
{
    exchange->reply = STR_LIT("");
    if (exchange->mechanism != MECHANISM_OAUTHBEARER &&
        message.len > PASSWORD_MESSAGE_BYTES_MAX) {
        exchange_refuse(exchange, "the message is too long");
        return;
    }
    switch (exchange->mechanism) {
    case MECHANISM_SCRAM_SHA_256:
    case MECHANISM_SCRAM_SHA_512:
        exchange_step_scram(exchange, message);
        break;
    case MECHANISM_PLAIN:
        exchange_step_plain(exchange, message);
        break;
    default:
        exchange_refuse(exchange, "the mechanism is not supported");
    }
}

void exchange_abandon(struct exchange *exchange)
{
    exchange->check.is_abandoned = true;
}

void exchange_end(struct exchange *exchange)
{
    arena_reset(&exchange->arena);
}

void exchange_finish(struct exchange *exchange, enum exchange_verdict verdict)
{
    exchange->verdict = verdict;
    exchange->done(exchange);
}

void exchange_refuse(struct exchange *exchange, const char *reason)
{
    exchange->told = arena_str(&exchange->arena, str_of(reason)).ptr;
    why_set(&exchange->reason, ERR_SASL_AUTHENTICATION_FAILED, "%s",
            exchange->told);
    exchange_finish(exchange, EXCHANGE_FAILED);
}

/* The image is read again: the password may have ended during the exchange. */
void exchange_judge_password(struct exchange *exchange)
{
    const enum err err = ERR_SASL_AUTHENTICATION_FAILED;

    if (exchange->password.number == 0) {
        if (exchange->reason.text[0] == '\0') {
            why_set(&exchange->reason, err, "the password is wrong");
        }
    } else if (passwords_end_ms(controller_image(exchange->controller),
                                exchange->user, exchange->password) <=
               env_wall_ms(loop_env(loop_current()))) {
        why_set(&exchange->reason, err,
                "the password has been replaced; the client needs the new one");
    } else {
        exchange_finish(exchange, EXCHANGE_SUCCEEDED);
        return;
    }
    exchange->told = "wrong user name or password";
    exchange_finish(exchange, EXCHANGE_FAILED);
}

void exchange_check(struct exchange *exchange, void (*run)(struct check *check),
                    void (*done)(struct check *check))
{
    exchange->check.run = run;
    exchange->check.done = done;
    if (!checks_start(exchange->checks, &exchange->check, exchange->address)) {
        why_set(&exchange->reason, ERR_BUSY,
                "too many logins are waiting for their check");
        exchange_finish(exchange, EXCHANGE_UNAVAILABLE);
    }
}

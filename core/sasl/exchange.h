/* exchange.h - the server's side of one SASL login: messages of the client go
 * in, replies and a verdict come out. It knows nothing of Kafka's requests.
 * An exchange belongs to one loop. */
#ifndef SASL_EXCHANGE_H
#define SASL_EXCHANGE_H

#include "base/mechanism.h"
#include "cluster/controller.h"
#include "sasl/checks.h"
#include "sasl/passwords.h"

enum exchange_verdict {
    EXCHANGE_CONTINUES, /* the client gets the reply, and sends more */
    EXCHANGE_SUCCEEDED, /* it gets the reply too */
    EXCHANGE_FAILED,
    /* The broker cannot decide now. The client should connect again. */
    EXCHANGE_UNAVAILABLE,
};

/* Caller's memory. Zero all that is not set; exchange_end() frees the rest. */
struct exchange {
    enum mechanism mechanism;
    struct controller *controller;
    struct checks *checks; /* of this loop */
    struct str address;    /* the client's, without the port */
    /* Called once for each step, perhaps inside exchange_step(). It may end the
     * exchange. */
    void (*done)(struct exchange *exchange);

    enum exchange_verdict verdict; /* out, with texts in the arena */
    struct str reply;
    struct str user; /* without "User:"; after a failure unproved, or null */
    const struct str *roles; /* of a token */
    int32_t roles_count;
    struct password_id password;
    int64_t lifetime_ms; /* of a token; 0: no limit */
    struct why reason;   /* of a failure, for the log */
    const char *told;    /* the same for the client */
    struct arena arena;

    struct check check; /* private from here on */
    void *own;          /* the mechanism's, in the arena */
};

/* The client's next message; borrowed until done. */
void exchange_step(struct exchange *exchange, struct str message);
/* The client has left during a step, which then ends sooner. */
void exchange_abandon(struct exchange *exchange);
/* No step may be running. */
void exchange_end(struct exchange *exchange);

#endif

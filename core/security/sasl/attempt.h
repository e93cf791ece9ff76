/* attempt.h - the server's side of one SASL login: messages of the client go
 * in, replies and a verdict come out. It knows nothing of Kafka's requests.
 * An attempt belongs to one loop. */
#ifndef SASL_ATTEMPT_H
#define SASL_ATTEMPT_H

#include "base/mechanism.h"
#include "cluster/controller/controller.h"
#include "security/sasl/checks.h"
#include "security/sasl/passwords.h"

struct issuer;

enum attempt_verdict {
    ATTEMPT_CONTINUES, /* the client gets the reply, and sends more */
    ATTEMPT_SUCCEEDED, /* it gets the reply too */
    ATTEMPT_FAILED,
    /* The broker cannot decide now. The client should connect again. */
    ATTEMPT_UNAVAILABLE,
};

/* Caller's memory. Zero all that is not set; attempt_end() frees the rest. */
struct attempt {
    enum mechanism mechanism;
    struct controller *controller;
    struct checks *checks; /* of this loop */
    struct issuer *issuer; /* NULL: no token is accepted */
    struct str address;    /* the client's, without the port */
    /* Called once for each step, perhaps inside attempt_step(). It may end the
     * attempt. */
    void (*done)(struct attempt *attempt);

    enum attempt_verdict verdict; /* out, with texts in the arena */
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
void attempt_step(struct attempt *attempt, struct str message);
/* The client has left during a step, which then ends sooner. */
void attempt_abandon(struct attempt *attempt);
/* No step may be running. */
void attempt_end(struct attempt *attempt);

#endif

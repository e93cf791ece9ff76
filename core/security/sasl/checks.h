/* checks.h - a bounded queue for the costly checks of logins: passwords of
 * PLAIN, and signatures of tokens.
 *
 * The checks run on the login threads. Addresses take turns, so a flood from
 * one address delays a client at another address by one check. A queue belongs
 * to one loop. Zero is a valid empty queue. */
#ifndef SASL_CHECKS_H
#define SASL_CHECKS_H

#include "base/str.h"
#include "io/loop/env.h"
#include <stdatomic.h>

enum {
    CHECKS_MAX = 4096,
    /* Enough for all clients that io/net/ lets log in at a time. */
    CHECKS_OF_ADDRESS_MAX = 1024,
    CHECKS_BUCKETS = 256, /* addresses with one hash share their limit */
};

struct checks {
    uint32_t count; /* all private */
    uint16_t counts[CHECKS_BUCKETS];
};

/* Caller's memory, in use until done. */
struct check {
    void (*run)(struct check *check);  /* on a login thread */
    void (*done)(struct check *check); /* on the loop, later */
    /* It waits for a server or a file. Such checks run one after the other, on
     * an extra thread. */
    bool blocks;
    /* The loop sets it when the client has left: run is skipped then. */
    _Atomic bool is_abandoned;

    struct checks *checks; /* private from here on */
    uint32_t bucket;
    struct work work;
};

/* False: the queue is full, and neither function is called. */
MUST_USE bool checks_start(struct checks *checks, struct check *check,
                           struct str address);

#endif

/* bell.h - lets a loop sleep until another thread has something to report.
 *
 * Ringing a bell that is not armed costs one load, so it may stand on a hot
 * path. That load is not ordered with the caller's other accesses: a ring at
 * the very moment of the arming can be missed. */
#ifndef RUN_BELL_H
#define RUN_BELL_H

#include "run/env.h"

#include <stdatomic.h>

struct bell {
    struct env *env;           /* of the loop that listens; set by the owner */
    struct mail *_Atomic mail; /* private */
};

/* The next ring delivers the mail and disarms the bell. */
static inline void bell_arm(struct bell *bell, struct mail *mail)
{
    atomic_store(&bell->mail, mail);
}

/* False: it was not armed, or it has rung and the mail is on its way. */
static inline bool bell_disarm(struct bell *bell)
{
    return atomic_exchange(&bell->mail, NULL) != NULL;
}

/* Any thread. bell: NULL is accepted. */
static inline void bell_ring(struct bell *bell)
{
    if (bell != NULL &&
        atomic_load_explicit(&bell->mail, memory_order_relaxed) != NULL) {
        struct mail *mail = atomic_exchange(&bell->mail, NULL);

        if (mail != NULL) {
            env_post(bell->env, mail);
        }
    }
}

#endif

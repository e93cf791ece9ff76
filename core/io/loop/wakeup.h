/* wakeup.h - lets a loop sleep until another thread has something to report.
 *
 * Signalling a wakeup that is not armed costs one load, so it may stand on a
 * hot path. That load is not ordered with the caller's other accesses: a signal
 * at the very moment of the arming can be missed. */
#ifndef WAKEUP_H
#define WAKEUP_H

#include "io/loop/env.h"

#include <stdatomic.h>

struct wakeup {
    struct env *env;           /* of the loop that listens; set by the owner */
    struct mail *_Atomic mail; /* private */
};

/* The next signal delivers the mail and disarms the wakeup. */
static inline void wakeup_arm(struct wakeup *wakeup, struct mail *mail)
{
    atomic_store(&wakeup->mail, mail);
}

/* False: it was not armed, or it was signalled and the mail is on its way. */
static inline bool wakeup_disarm(struct wakeup *wakeup)
{
    return atomic_exchange(&wakeup->mail, NULL) != NULL;
}

/* Any thread. wakeup: NULL is accepted. */
static inline void wakeup_signal(struct wakeup *wakeup)
{
    if (wakeup != NULL &&
        atomic_load_explicit(&wakeup->mail, memory_order_relaxed) != NULL) {
        struct mail *mail = atomic_exchange(&wakeup->mail, NULL);

        if (mail != NULL) {
            env_post(wakeup->env, mail);
        }
    }
}

#endif

/* hold.h - a run's hold on compaction (metadata/model/backup_holds_core.h).
 * All calls block. */
#ifndef BACKUP_HOLD_H
#define BACKUP_HOLD_H

#include "metadata/state/state_core.h"

/* Set place and timeout_ms; the rest is zero. */
struct hold {
    const char *place;  /* as in tools/client/ask.h; borrowed */
    int64_t timeout_ms; /* of the run; the lease is longer */
    int64_t id;         /* 0: none; private from here on */
    int64_t renew_at_ms;
    bool has_lapsed;
};

/* Takes a hold, and lets the live brokers learn of it. Retries until the
 * timeout. Errors: those of ask(). */
MUST_USE enum err hold_take(struct hold *hold, const struct brokers *brokers,
                            struct why *why);
/* Renews the lease if that is due. Call it often. */
void hold_renew(struct hold *hold);
/* state: newer than the hold, or NULL.
 * Errors: ERR_NOT_FOUND (a renewal or the state shows that it has lapsed). */
MUST_USE enum err hold_check(const struct hold *hold, const struct state *state,
                             struct why *why);
/* Ends the hold, if the cluster confirms that it has lasted until now. Without
 * an answer the hold stays, for a later check. Errors: as hold_check(). */
MUST_USE enum err hold_finish(struct hold *hold, struct why *why);
/* Ends the hold, if there is one. If that fails, the lease ends it. */
void hold_release(struct hold *hold);

#endif

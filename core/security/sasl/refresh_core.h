/* refresh_core.h - when a login fetches the issuer's keys again. Pure. Zero is
 * the state before the first fetch. */
#ifndef SASL_REFRESH_CORE_H
#define SASL_REFRESH_CORE_H

#include "base/base.h"

enum { REFRESH_AGE_MS = 3600 * 1000, REFRESH_PAUSE_MS = 10 * 1000 };

/* Times are those of the wall clock. */
struct refresh {
    int64_t tried_ms;   /* the end of the last fetch; 0: there was none */
    int64_t fetched_ms; /* the same of the last successful one */
    bool is_fetching;
};

/* Whether the login starts a fetch, or waits for the one that runs.
 * lacks_key: the present keys cannot decide about its token. */
bool refresh_is_due(const struct refresh *refresh, bool lacks_key,
                    int64_t now_ms);

#endif

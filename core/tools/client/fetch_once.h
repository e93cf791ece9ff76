/* fetch_once.h - one Fetch for the batches of one partition, with markers and
 * aborted records. It does not wait for new ones, and does not retry. */
#ifndef CLIENT_FETCH_ONCE_H
#define CLIENT_FETCH_ONCE_H

#include "tools/client/client.h"

struct fetch_once {
    int32_t node; /* the leader, or CLIENT_ANY */
    struct str topic;
    int32_t partition;
    int64_t offset;
    int32_t max_bytes; /* the first batch always comes whole */
    /* Out. */
    struct str batches; /* in the arena; the last one may be cut off */
    bool is_masked;     /* a plugin has changed some for a mirror */
};

/* Waits a few seconds for the store of tiered storage.
 * Errors: ERR_LOADING (that store is slow or away), those of the partition, and
 *         those of exchange.h. */
MUST_USE enum err fetch_once(struct client *client, struct fetch_once *fetch,
                             struct arena *arena, struct why *why);

#endif

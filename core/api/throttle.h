/* throttle.h - enforces the quotas of Produce and Fetch, in every mode.
 *
 * A throttled client gets its answer at once, with the throttle time, and its
 * connection is not read for that time (KIP-219). That also slows clients with
 * acks=0, and those that ignore the field. On the connection's loop. */
#ifndef API_THROTTLE_H
#define API_THROTTLE_H

#include "api/api.h"
#include "security/quota_core.h"

/* The meters of all loops. */
struct throttle *throttle_open(void);
void throttle_free(struct throttle *throttle);

/* The quota of the request's client. admin.sock has none. */
struct quota_limit throttle_find(const struct api_request *r,
                                 enum quota_kind kind);

/* Counts a Produce request, which is served in any case. Returns its throttle
 * time in milliseconds. */
int32_t throttle_produce(struct api_request *r);

/* These two need a limit with a rate. */
/* Returns the throttle time of a Fetch that would read so many bytes. If it is
 * not 0, the answer must be empty. */
int32_t throttle_fetch(struct api_request *r, struct quota_limit limit,
                       int64_t bytes);
/* Counts the bytes that a Fetch has read. */
void throttle_fetched(struct api_request *r, struct quota_limit limit,
                      int64_t bytes);

#endif

/* client_quota.h - enforces the quotas of Produce and Fetch, in every mode.
 *
 * A throttled client gets its answer at once, with the throttle time, and its
 * connection is not read for that time (KIP-219). That also slows clients with
 * acks=0, and those that ignore the field. On the connection's loop. */
#ifndef CLIENT_QUOTA_H
#define CLIENT_QUOTA_H

#include "server/api/api.h"
#include "security/acl/quota_core.h"

/* The meters of all loops. */
struct client_quota *client_quota_open(void);
void client_quota_free(struct client_quota *throttle);

/* The quota of the request's client. admin.sock has none. */
struct quota_limit client_quota_find(const struct api_request *r,
                                     enum quota_kind kind);

/* Counts a Produce request, which is served in any case. Returns its throttle
 * time in milliseconds. */
int32_t client_quota_produce(struct api_request *r);

/* These two need a limit with a rate. */
/* Returns the throttle time of a Fetch that would read so many bytes. If it is
 * not 0, the answer must be empty. */
int32_t client_quota_fetch(struct api_request *r, struct quota_limit limit,
                           int64_t bytes);
/* Counts the bytes that a Fetch has read. */
void client_quota_fetched(struct api_request *r, struct quota_limit limit,
                          int64_t bytes);

#endif

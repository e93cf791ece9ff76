/* quota_core.h - which quota applies to a client, and how long it must wait.
 *
 * A meter counts the bytes of the clients that share a quota, and forgets them
 * at the quota's rate. They may be QUOTA_WINDOW_MS ahead of that rate; whatever
 * is beyond is their throttle time. That gives the burst and the throttle time
 * of Kafka's eleven samples of a second.
 *
 * Pure. Source: KIP-13, KIP-55 (entities), KIP-219. */
#ifndef SECURITY_QUOTA_CORE_H
#define SECURITY_QUOTA_CORE_H

#include "metadata/model/auth_core.h"
#include "base/list.h"
#include "base/map.h"

enum { QUOTA_WINDOW_MS = 10000, QUOTA_METERS_MAX = 65536 };

enum quota_kind { QUOTA_PRODUCE, QUOTA_CONSUME, QUOTA_KINDS };

/* The quota that applies. */
struct quota_limit {
    int64_t rate;   /* bytes a second; 0: there is none */
    uint64_t meter; /* equal for the clients that share it */
};

/* Takes the first of these that has a rate of the kind, as Kafka does:
 *
 *   user and client id, user and any client id, user,
 *   any user and client id, any user and any client id, any user,
 *   client id, any client id
 *
 * "Any" is the default entity: each user or client id gets a meter of its own.
 * user: without "User:". client_id: null counts as empty. Any thread. */
struct quota_limit quota_find(const struct auth *auth, enum quota_kind kind,
                              struct str user, struct str client_id);
/* The bytes that a client may move at once after a pause. */
int64_t quota_burst_bytes(struct quota_limit limit);

/* The meters that have recently counted something. Beyond QUOTA_METERS_MAX, the
 * one that was unused for the longest time is forgotten. Not thread-safe. */
struct quota_meters {
    struct map by_key; /* private */
    struct list oldest;
};

void quota_meters_init(struct quota_meters *meters);
void quota_meters_fini(struct quota_meters *meters);
size_t quota_meters_count(const struct quota_meters *meters);

/* The throttle time in milliseconds, if the bytes were counted now.
 * limit: has a rate. now_ms: monotonic, but it may step back a little. */
int32_t quota_peek(struct quota_meters *meters, struct quota_limit limit,
                   int64_t bytes, int64_t now_ms);
/* The same, and it counts them. */
int32_t quota_count(struct quota_meters *meters, struct quota_limit limit,
                    int64_t bytes, int64_t now_ms);

#endif

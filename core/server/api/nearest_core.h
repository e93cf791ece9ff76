/* nearest_core.h - which replica a consumer with a rack is sent to, and how
 * often. Pure. Source: KIP-392. */
#ifndef API_NEAREST_CORE_H
#define API_NEAREST_CORE_H

#include "base/map.h"
#include "metadata/model/topic_core.h"

/* The last redirect of one partition on one connection. */
struct nearest_redirect {
    bool is_sent; /* the caller sets these two */
    int64_t offset;
    int64_t paused_until_ms;
};

/* The redirects of one connection. Zero is a new connection. Private. */
struct nearest_client {
    struct map by_partition;
    struct arena arena;
};

/* The in-sync, undamaged replica among the brokers `near`; -1: none. The
 * partition's index chooses among several. */
int32_t nearest_choose(const struct topic_partition *p, int32_t index,
                       const int32_t *near, int32_t near_count);

/* Finds or adds the partition's entry. NULL: the connection has too many. */
struct nearest_redirect *nearest_find(struct nearest_client *client,
                                      struct uuid topic_id, int32_t index);
void nearest_client_fini(struct nearest_client *client);

/* Whether a fetch at this offset may be redirected. A client that returns with
 * the offset of its last redirect has ignored it, or has read nothing at the
 * other broker. It gets no redirect for pause_ms. last: may be NULL. */
bool nearest_may_redirect(struct nearest_redirect *last, int64_t offset,
                          int64_t now_ms, int64_t pause_ms);

#endif

/* lookup.h - what a request names, found in the image and among the replicas.
 *
 * Borrowed for the turn. */
#ifndef API_LOOKUP_H
#define API_LOOKUP_H

#include "server/api/api.h"
#include "metadata/model/topic_core.h"

/* A topic by name or, where by_id, by id. */
struct lookup_topic {
    struct str name;
    struct uuid id;
    bool by_id;
    /* A view gives the partitions of its source, instead of an error. */
    bool takes_views;
};

/* A topic or a view. NULL: there is none; lookup_unknown() gives the error. */
const struct topic *lookup_topic(const struct api_request *r,
                                 const struct lookup_topic *named);
/* The topic with the partitions and configs; see topics_resolve(). If another
 * loop has just deleted a view and its source, it gives the view. */
const struct topic *lookup_resolve(const struct api_request *r,
                                   const struct topic *topic);
enum err lookup_unknown(const struct lookup_topic *named);

/* The message of ERR_POLICY_VIOLATION from topic_check_writable(). */
struct str lookup_refuse_write(struct arena *arena, const struct topic *topic);

/* Whether the client id is a mirror's. Any client can claim that. */
bool lookup_is_by_mirror(const struct api_request *r);
/* Whether tidemark.committed.only applies to this client. Another cluster's
 * mirror is exempt: without markers, its copy would never see a commit. */
bool lookup_is_committed_only(const struct api_request *r,
                              const struct topic *topic);

/* Whether the client is the worker of a pipeline. */
bool lookup_is_by_worker(const struct api_request *r);
/* Whether a command or the console asks. */
bool lookup_is_by_operator(const struct api_request *r);
/* The barrier at which this client must stop; NULL: none. Mirrors and SQL read
 * on, because they process nothing in order. */
const struct order_barrier *lookup_barrier(const struct api_request *r,
                                           const struct topic *topic);

/* Topic and partition as one run of bytes, for a map. A name that is too long
 * for a topic equals only itself, not a repetition in the request. */
struct str lookup_key(struct arena *arena, struct str topic, int32_t partition);

struct lookup_partition {
    const struct topic *view;  /* that the request named; NULL: a topic */
    const struct topic *topic; /* never a view */
    const struct topic_partition *partition;
    struct replica *replica;
};

/* A partition that has an open replica on this node, in any role.
 * Errors: those of lookup_partition(). */
MUST_USE enum err lookup_replica(const struct api_request *r,
                                 const struct lookup_topic *named,
                                 int32_t index, struct lookup_partition *out);
/* A partition that this node leads.
 * Errors: ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_UNKNOWN_TOPIC_ID,
 *         ERR_NOT_LEADER_OR_FOLLOWER, ERR_POLICY_VIOLATION (a view, unless
 *         named->takes_views). */
MUST_USE enum err lookup_partition(const struct api_request *r,
                                   const struct lookup_topic *named,
                                   int32_t index, struct lookup_partition *out);

/* Checks the leader epoch that a client believes in, -1: it does not say.
 * Errors: ERR_FENCED_LEADER_EPOCH, ERR_UNKNOWN_LEADER_EPOCH.
 * Source: KIP-320. */
MUST_USE enum err lookup_check_epoch(const struct replica *replica,
                                     int32_t leader_epoch);

#endif

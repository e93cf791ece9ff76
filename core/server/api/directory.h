/* directory.h - the brokers and leaders that a client is told about.
 *
 * A client hears only of brokers that are not fenced and that have the listener
 * it came through. A broker that is cut off from the majority does not name
 * itself as a leader. Everything is borrowed for the turn. */
#ifndef API_DIRECTORY_H
#define API_DIRECTORY_H

#include "server/api/api.h"

struct directory_broker {
    int32_t id;
    struct str host;
    int32_t port;
    struct str rack;
    bool is_hinted; /* for hints.c: the answer names it */
};

struct directory {
    struct api_request *r; /* NULL: not loaded */
    struct directory_broker *brokers;
    int32_t count;
    int32_t controller_id; /* one of the brokers, or -1 */
    bool may_lead;
};

/* Fills in the directory from the current image. */
void directory_load(struct directory *directory, struct api_request *r);
/* NULL: the client cannot use this broker. */
struct directory_broker *directory_find(const struct directory *directory,
                                        int32_t id);
/* The broker that the client should use for a partition; -1: none. */
int32_t directory_leader(const struct directory *directory,
                         const struct topic_partition *partition);
/* Gives the number of replicas on unusable brokers. *out: their ids. */
int32_t directory_offline(const struct directory *directory,
                          const struct topic_partition *partition,
                          int32_t **out);

#endif

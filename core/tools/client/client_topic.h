/* client_topic.h - looks up a topic and waits for its leaders. */
#ifndef CLIENT_CLIENT_TOPIC_H
#define CLIENT_CLIENT_TOPIC_H

#include "tools/client/client.h"

/* The program sets this after Ctrl-C or SIGTERM. It ends waits and retries. */
extern volatile bool client_stop;

/* "topic "x": the reason" for an error that concerns a topic. detail: the
 * broker's words; may be null. */
enum err client_topic_error(enum err err, struct str topic, struct str detail,
                            struct why *why);

/* "topic "x" does not exist", with the nearest topic that does. create: without
 * one, say how to create it. Gives ERR_UNKNOWN_TOPIC_OR_PARTITION. */
enum err client_topic_unknown(struct client *client, struct str topic,
                              bool create, struct why *why);

/* The topic's metadata with its partitions in order, waiting for their leaders
 * (a new topic has none for a moment). topic: in the arena.
 * Errors: ERR_UNKNOWN_TOPIC_OR_PARTITION, and what client_metadata() gives. */
MUST_USE enum err client_topic(struct client *client, struct str name,
                               bool create, struct arena *arena,
                               struct metadata_response_topic **topic,
                               struct why *why);

enum { CLIENT_ALL_LEADERS = -1, CLIENT_NO_LEADERS = -2 };

/* The same, but waits only for the leader of the needed partition, or as one of
 * the values above says. Other partitions may have the leader -1. */
MUST_USE enum err client_topic_for(struct client *client, struct str name,
                                   bool create, int32_t needed,
                                   struct arena *arena,
                                   struct metadata_response_topic **topic,
                                   struct why *why);

/* The metadata of many topics with one request; partitions may have the leader
 * -1. out: for each name, in the arena; NULL if the topic does not exist. */
MUST_USE enum err client_topic_many(struct client *client,
                                    const struct str *names, size_t count,
                                    struct arena *arena,
                                    struct metadata_response_topic **out,
                                    struct why *why);

/* Puts the partitions in the order of their numbers. */
void client_sort_partitions(const struct metadata_response_topic *topic);

/* Leaves only this partition in the topic.
 * Errors: ERR_INVALID (the topic does not have it). */
MUST_USE enum err client_choose_partition(struct metadata_response_topic *topic,
                                          int32_t partition, struct why *why);

/* Whether this partition has a leader that no earlier one has: to ask each
 * leader once. */
bool client_is_first_of_leader(const struct metadata_response_topic *topic,
                               int32_t partition);

#endif

/* ask.h - what handlers of groups share: a question to the coordinator. */
#ifndef API_ASK_H
#define API_ASK_H

#include "server/api/api.h"
#include "coordinator/group/committed.h"

/* A question about a group, as a request asks it; its answer's texts go to the
 * request's arena. */
struct coordinator_ask ask_make(const struct api_request *r,
                                struct str group_id,
                                void (*done)(struct coordinator_ask *ask));
/* Checks the request's right on the ask's group. False: it is denied, and
 * done() has run with that error. */
MUST_USE bool ask_authorize(struct api_request *r, struct coordinator_ask *ask);
/* Checks the request's right on each topic, and sets its `denied`. */
void ask_authorize_topics(struct api_request *r, struct committed_topic *topics,
                          int32_t count);
/* The error code of a commit's partition, by its place in the topic. err: of
 * the whole commit. */
int16_t ask_commit_code(const struct committed_topic *topic, int32_t at,
                        enum err err);
/* "/127.0.0.1", as Kafka has it: the peer without its port. */
struct str ask_client_host(const struct api_request *r);
/* The answer may be long in coming: a connection that goes away meanwhile does
 * not wait for it. Before the question is put; ask: in the request's arena. */
void ask_may_park(struct api_request *r, struct coordinator_ask *ask);

#endif

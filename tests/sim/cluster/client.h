/* client.h - a connection that speaks Kafka's protocol; see clients.c. */
#ifndef SIM_CLUSTER_CLIENT_H
#define SIM_CLUSTER_CLIENT_H

#include "sim/cluster/world.h"
#include "wire/envelope.h"

enum { RETRY_MS = 300 };

struct client {
    int broker; /* 0: it is not connected */
    int fd;
    struct arena arena; /* holds an answer until the next request */
    struct writer writer;
    struct reader reader;
};

void client_connect(struct client *client, int broker);
void client_disconnect(struct client *client);
bool client_find_leader(struct client *client, const struct partition *p);
struct writer *client_begin(struct client *client, enum api_key key,
                            int16_t version);
bool client_exchange(struct client *client, enum api_key key, int16_t version);

/* Sends the request `name`. False: no answer has come. */
#define ASK(client, name, key, version, request, response)                     \
    (name##_request_encode(client_begin(client, key, version), version,        \
                           request),                                           \
     name##_response_init(response),                                           \
     client_exchange(client, key, version) &&                                  \
         (name##_response_decode(&(client)->reader, &(client)->arena, version, \
                                 response),                                    \
          true))

#endif

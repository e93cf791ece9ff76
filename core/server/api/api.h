/* api.h - a Kafka request as its handler sees it, and how it is answered.
 *
 * dispatch.c reads the header, finds the handler in its table and calls it with
 * a struct api_request, which lives in the request's arena. A handler decodes
 * the body with API_DECODE, does its work at once or as a flow, and ends with
 * API_ANSWER: exactly once. All on the loop of the connection. */
#ifndef API_API_H
#define API_API_H

#include "base/trace.h"
#include "cluster/controller/topic_create.h"
#include "io/net/conn.h"
#include "plugin/host/plugin.h"
#include "cluster/replica/replicas.h"
#include "io/loop/flow.h"
#include "wire/apis.h"
#include "wire/reader.h"
#include "wire/request_counts.h"
#include "wire/writer.h"

struct api;
struct api_rights;
struct api_setting;
struct authorize_loop;
struct coordinator;
struct fetch_sessions;
struct handover;
struct principal;
struct issuer;
struct route;
struct sessions;
struct settings;
struct client_quota;
struct txn;

/* What handlers need of the broker; made by broker/, constant while it runs. */
struct api_options {
    struct loops *loops;
    struct controller *controller;
    struct replicas *replicas;
    struct coordinator *coordinator;
    struct txn *txn;
    struct queues *queues;
    struct route *route; /* of records that plugins distribute */
    int32_t node_id;
    const char *log_folder; /* of the partitions' folders; absolute */
    const struct api_listener *listeners;
    bool auto_create;        /* topics that a client asks for and are missing */
    bool auto_create_local;  /* the same, where the client is on this machine */
    uint32_t fetch_sessions; /* of the whole process */
    struct topic_create_defaults topic_defaults;
    /* Completes what a client creates by asking for it with what the settings
     * have for a topic of that name. Any loop; NULL: they have none. */
    void (*specify)(const struct settings *settings, struct arena *arena,
                    struct topic_create_spec *spec);
    const struct settings *settings; /* of specify */
    /* Control loop. False: the topic cannot be auto-created yet, so its client
     * gets a retriable error. NULL: it always can. Adds the declared
     * partitioner, which is valid in this turn. */
    bool (*prepare_auto_create)(void *arg, struct topic_create_spec *spec,
                                struct arena *arena);
    /* Control loop. Returns the call when the auto-created topic has its
     * declared plugins. NULL: topics have none. */
    void (*await_auto_create)(void *arg, struct str topic, struct call *call);
    /* Control loop. As admin_serve_remote(), for request 10000. */
    bool (*serve_verb)(void *arg, int fd, const struct principal *principal,
                       struct str peer, size_t line_bytes);
    void *arg; /* of these three */
    /* Of this broker, sorted by name; see configs.h. */
    const struct api_setting *broker_settings;
    size_t broker_settings_count;
    uint32_t producer_id_block;    /* ids that one command sets aside */
    struct issuer *issuer;         /* borrowed; NULL: no token is accepted */
    int64_t reauth_ms;             /* a login lasts so long; 0: for ever */
    int64_t slow_request_ms;       /* told of from so long on; 0: never */
    struct request_counts *counts; /* one for each loop; borrowed */
};

/* What clients are told of a listener, by its index in net/. */
struct api_listener {
    const char *name;
    const char *advertise_host; /* NULL: where the client connected to */
    uint16_t advertise_port;
    /* Not a port, but the connections of the verb "connect". It comes after all
     * listeners of the settings. */
    bool is_admin_socket;
    uint32_t mechanisms; /* MECHANISM_BIT() of those offered; 0: no SASL */
    bool has_tls;
    bool has_login; /* by SASL or with a client certificate */
};

/* For lines that clients can cause. */
struct api_gates {
    struct trace_gate slow;   /* requests that took long */
    struct trace_gate closed; /* connections closed for what they sent */
};

struct api {
    struct api_options options;
    struct fetch_sessions **sessions; /* one a loop */
    struct producer_ids *producer_ids;
    struct handover *handover;
    struct sessions *logins; /* session.h */
    struct client_quota *throttle;
    struct api_gates *gates;           /* one a loop */
    struct authorize_loop **authorize; /* one a loop */
};

/* What is known of the client of a connection (conn_mark()). */
enum api_client {
    API_CLIENT_UNANNOUNCED, /* it has sent no ApiVersions on the connection */
    API_CLIENT_UNKNOWN,
    /* Gives -1 to the program for an offset that the broker does not tell;
     * others count up from what they get. */
    API_CLIENT_KEEPS_NO_OFFSET,
    /* As API_CLIENT_KEEPS_NO_OFFSET. A version of kafka-python that survives a
     * rejection if it looks like a sequence error (produce.c). */
    API_CLIENT_KAFKA_PYTHON_3,
    /* As API_CLIENT_KEEPS_NO_OFFSET. It writes to a new leader while a batch
     * still waits for the old one, so a retry can follow many later batches. */
    API_CLIENT_JAVA,
    /* librdkafka, or a library on top of it. */
    API_CLIENT_LIBRDKAFKA,
    /* @platformatic/kafka from version 2 on (handover.h). */
    API_CLIENT_PLATFORMATIC,
};

struct api_request {
    struct api *api;
    struct request *request;
    struct arena *arena; /* the request's */
    int16_t key;
    int16_t version;
    int32_t correlation_id;
    struct str client_id;            /* may be null */
    const struct api_rights *rights; /* of its row in dispatch.c */
    struct reader body;
    struct writer writer;
    struct flow flow; /* of handlers that wait */
    void *own;        /* the handler's, for as long as the request */
    struct request_counts *counts; /* of this loop */
};

/* What the handler keeps, from a step of its request's flow. */
static inline void *api_own(struct flow *flow)
{
    return container_of(flow, struct api_request, flow)->own;
}

/* Control loop, once the metadata is there. */
struct api *api_open(const struct api_options *options);
/* No request may run any more. */
void api_free(struct api *api);

/* A line about a connection that is closed for what its client sent: "closed
 * PEER: " and the text; bounded in a second. */
void api_tell_closed(struct api_request *r, const char *text);
/* The body does not follow the protocol: closes the connection, as Kafka does,
 * and says so in the trace. The request is void. */
void api_malformed(struct api_request *r);
/* After decoding: true when all bytes were read without a failure; else the
 * request was ended by api_malformed(). */
MUST_USE bool api_decoded(struct api_request *r);
/* Decodes the body into `out`, a struct NAME_request that needs no init.
 * Returns api_decoded(). `r` is evaluated more than once. */
#define API_DECODE(r, name, out)                                               \
    (name##_request_decode(&(r)->body, (r)->arena, (r)->version, (out)),       \
     api_decoded(r))

/* The answer's header; the body goes to the writer, then api_answer_end().
 * bytes: a guess of the size. */
struct writer *api_answer_begin(struct api_request *r, size_t bytes);
/* Sends it. What splices of the writer point to is a struct log_range each:
 * unpinned when the answer has left. The request is void. */
void api_answer_end(struct api_request *r);
/* Encodes and sends `response`, a struct NAME_response; the request is void.
 * `bytes` is a guess of the size. `r` is evaluated more than once. A handler
 * that has work between encoding and sending calls the two functions above. */
#define API_ANSWER(r, name, response, bytes)                                   \
    (name##_response_encode(api_answer_begin((r), (bytes)), (r)->version,      \
                            (response)),                                       \
     api_answer_end(r))
/* No answer is due (acks=0). The request is void. */
void api_answer_nothing(struct api_request *r);
/* Closes the connection in place of an answer. The request is void. */
void api_close(struct api_request *r);

/* The address at which the client of this request reaches a broker: for this
 * broker, the one it has connected to; for another broker, the one registered
 * for the same listener. False: that broker has no such listener. host: in the
 * arena, or the broker's. */
MUST_USE bool api_reach(struct api_request *r, const struct broker *broker,
                        struct str *host, int32_t *port);
const struct api_listener *api_listener(const struct api_request *r);
/* Who asks, for the changes that it makes. Borrowed as long as the request. */
struct author api_author(const struct api_request *r);
/* The source of its changes to topics: "client", or a mirror. */
const char *api_source(const struct api_request *r);
/* The schemas for the topic or view with this name. Borrowed as long as the
 * arena. */
struct decoder api_decoder(const struct image *image, struct str name,
                           struct arena *arena);
/* The client as plugins see it. Borrowed as long as the request. */
struct plugin_context api_plugin_context(const struct api_request *r,
                                         struct str topic);
/* What a client is told of a change of the metadata that failed. */
enum err api_change_err(enum err err);

#endif

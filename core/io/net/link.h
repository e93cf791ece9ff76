/* link.h - a connection between two brokers that carries frames.
 *
 * A link is up once both ends have proved the secret (link_handshake.h). Beyond
 * loopback all of it runs inside TLS 1.3, with a pre-shared key that is derived
 * from the secret. Both ends ping, and close a link that stays silent. An idle
 * link may rest between two pings; any frame wakes it.
 *
 * A hub holds the links of one loop. All calls and callbacks run on that loop,
 * and no callback of the hub runs from within a function of this file. */
#ifndef NET_LINK_H
#define NET_LINK_H

#include "io/net/conn.h"
#include "io/net/link_names.h"

struct link;
struct link_hub;
struct link_port;

enum {
    LINK_HEADER_BYTES = 12,
    LINK_BODY_BYTES_MAX = 128 << 20,
    LINK_TICK_MS = 500,       /* between two pings */
    LINK_SILENT_TICKS = 6,    /* also the time for a handshake */
    LINK_REST_TICKS = 10,     /* without pings, and they are not silence */
    LINK_STRANGERS_MAX = 256, /* unproved links; the oldest one makes room */
};

/* No type is 0: a Kafka request has a 0 there, and is refused at once. */
enum link_type {
    LINK_HANDSHAKE = 1, /* these two stay inside the link */
    LINK_PING,
    LINK_MESSAGE,
    LINK_REQUEST,
    LINK_REPLY,
};

/* On the wire in this order, big-endian, before the body. */
struct link_header {
    uint32_t bytes; /* of the body */
    uint8_t type;
    uint8_t kind; /* the link does not look at the rest */
    int16_t code;
    uint32_t id;
};

/* A frame that has arrived. It may outlive its link and its hub. */
struct link_frame {
    struct link_header header;
    uint8_t *body;
    struct block *block; /* private */
};

/* A frame to be sent. Caller's memory, in use until release. */
struct link_send {
    struct link_header header; /* link_send() sets bytes */
    const struct part *parts;  /* the body */
    uint32_t part_count;
    /* The frame has left, or never will. It may run from within any function of
     * this file, and must not call one but link_frame_free(). May be NULL. */
    void (*release)(struct link_send *send);
    uint32_t sent_bytes; /* out: with the header */

    bool is_queued; /* private from here on */
    struct list node;
    uint8_t head[LINK_HEADER_BYTES];
};

struct link_hub_options {
    struct loop *loop;
    struct link_names *names; /* borrowed; needed to dial a host name */
    struct str secret;        /* borrowed for the call */
    bool always_tls;          /* also on loopback */
    int64_t tick_ms;          /* 0: LINK_TICK_MS */
    /* Fills in node, cluster_id, address and the levels. */
    void (*identify)(void *arg, struct link_identity *self);
    /* Chooses the hub for a link that was accepted here. NULL: this hub. */
    struct link_hub *(*place)(void *arg, const struct link_identity *peer);
    /* Whether an idle, dialled link may rest. NULL: never. */
    bool (*may_rest)(const struct link *link);
    void (*up)(void *arg, struct link *link);
    /* The callback takes over the frame. */
    void (*frame)(void *arg, struct link *link, struct link_frame *frame);
    /* The last callback for a link that was dialled or up. */
    void (*closed)(void *arg, struct link *link, enum link_fault fault);
    void *arg;
};

/* Any thread. A hub without links has no timer. */
struct link_hub *link_hub_open(const struct link_hub_options *options);
/* Closes all links and frees the hub. done: after the last closed(). Close a
 * hub that accepts before the hubs in which it places links. */
void link_hub_close(struct link_hub *hub, void (*done)(void *arg), void *arg);
/* Any thread. From now on the hub accepts both secrets, and prefers the first.
 * Within a tick, it closes links whose peer has proved neither of them.
 * old_secret: may be empty. */
void link_hub_set_secrets(struct link_hub *hub, struct str secret,
                          struct str old_secret);
/* Whether the hub has links to the node, and the node has proved the first
 * secret on all of them. */
bool link_hub_shares_secret(struct link_hub *hub, int32_t node);

/* Makes a socket that listens at "HOST:PORT". A HOST that is a name other than
 * localhost stands for all addresses. Errors: those of port_listen(). */
MUST_USE enum err link_port_listen(const char *address, int *fd,
                                   struct why *why);
/* Takes over a listening socket and accepts links for the hub. */
struct link_port *link_port_open(struct link_hub *hub, int fd);
/* Before its hub closes. port: NULL is accepted. */
void link_port_close(struct link_port *port);
/* Takes over a connected, non-blocking socket, as a port does. */
void link_accept(struct link_hub *hub, int fd,
                 const struct sockaddr_storage *from);

struct link_target {
    int32_t node;
    uint8_t purpose; /* these two are only passed on to the peer */
    uint8_t shard;
    const char *address; /* "HOST:PORT"; copied */
    int64_t delay_ms;    /* before the attempt */
};

/* Makes one attempt to connect. Frames may be sent at once: they wait. */
struct link *link_dial(struct link_hub *hub, const struct link_target *target);
/* Ends the delay of a link that still waits for its attempt. */
void link_hurry(struct link *link);
/* closed() follows at the end of the turn. A closed link is accepted. */
void link_close(struct link *link);

/* Queues a frame of at most LINK_BODY_BYTES_MAX for the end of the turn. */
void link_send(struct link *link, struct link_send *send);
/* The same with a copy of the body. */
void link_send_copy(struct link *link, struct link_header header,
                    struct str body);
/* Releases a send now. If a part of it has left, a copy of the rest follows. */
void link_withdraw(struct link *link, struct link_send *send);
size_t link_queued_bytes(const struct link *link);
/* On the loop that received it. frame: NULL is accepted. */
void link_frame_free(struct link_frame *frame);

/* From up() on. */
const struct link_identity *link_peer(const struct link *link);
bool link_is_dialled(const struct link *link);
bool link_is_encrypted(const struct link *link);
/* In closed(): the reason for people, with the remedy if there is one. */
void link_explain(const struct link *link, struct why *why);
/* A pointer of the owner's; NULL at first. */
void link_set_context(struct link *link, void *context);
void *link_context(const struct link *link);

#endif

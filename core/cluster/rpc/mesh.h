/* mesh.h - messages and calls between the brokers of a cluster.
 *
 * A loop that sends to a node for a purpose dials one link for that
 * (io/net/link.h), so a large fetch never delays a vote. Messages and calls on
 * one link arrive in order and at most once; replies come in any order. The
 * sender has proved the cluster's secret, so `from` can be trusted. Everything
 * that a loop sends in one turn leaves together at the end of the turn.
 *
 * Callbacks never run from within a function of this file. The mesh has no
 * socket and no timer until mesh_configure(). A node cannot send to itself.
 *
 * The caller:                              The handler:
 *
 *   f->call = (struct mesh_call){            reader over request->body
 *       .to = 2, .purpose = MESH_FETCH,      ... now or later ...
 *       .timeout_ms = 5000, .done = done};   encode(mesh_reply_begin(request));
 *   encode(mesh_call_begin(&f->call));       mesh_reply(request);
 *   mesh_call(mesh, &f->call);
 *   ... in done(): call->err, call->reply
 *   mesh_call_end(call); */
#ifndef RPC_MESH_H
#define RPC_MESH_H

#include "cluster/rpc/mesh_config.h"
#include "io/loop/loop.h"
#include "wire/writer.h"

struct log_range;
struct mesh;

/* The numbers travel between brokers: add new purposes at the end. */
enum mesh_purpose {
    MESH_RAFT,    /* the quorum's frames */
    MESH_IMAGE,   /* snapshots of the metadata */
    MESH_CONTROL, /* forwarded changes, and which brokers are alive */
    MESH_FETCH,   /* followers copy records */
    MESH_PARTS,   /* records that a partitioner sends to another broker */
    MESH_ASK,     /* questions of tools about another broker */
    MESH_MEMBERS, /* forming, joining and leaving a cluster */
    MESH_SETTLE,  /* waiting until another broker has followed a change */
    MESH_SURVEY,  /* ends and rates of partitions, for assignors */
    MESH_REPAIR,  /* damaged ranges of logs; from feature level 8 on */
    MESH_TXN,     /* Join and Ended of transactions; from level 8 on */
    MESH_HISTORY, /* traffic and lag, for a console; from level 8 on */
    MESH_BARRIER, /* the progress of keep_order; from level 11 on */
    MESH_PURPOSES,
};

enum {
    MESH_BODY_BYTES_MAX = 128 << 20, /* of a message, a call or a reply */
    MESH_QUEUE_BYTES_MAX = 32 << 20, /* a link with more unsent takes no more */
    MESH_ADDRESS_BYTES = 264,        /* "HOST:PORT" and a NUL */
};

enum mesh_state {
    MESH_UNKNOWN, /* the first attempt to connect has not ended */
    MESH_UP,
    MESH_CLOSED, /* the peer closed or refused the connection */
    MESH_SILENT, /* nothing came for 3 s, although the link was awake */
};

/* Feature levels. */
struct mesh_levels {
    int32_t cluster;   /* as far as this node knows */
    int32_t supported; /* the highest one of this program */
};

/* A call, as its handler sees it. It lives until the handler answers. */
struct mesh_request {
    int32_t from;
    uint8_t kind;
    uint64_t link_id;   /* differs for each connection that this node accepts */
    struct str body;    /* the handler may change the bytes in place */
    struct arena arena; /* for the handler; reset when the reply has left */
    /* The handler may set it: called once if the link closes before the reply.
     * An answer is still due. */
    void (*gone)(struct mesh_request *request);
    void *context; /* the handler's own */
};

/* Any callback may be NULL. */
struct mesh_handler {
    /* A message of mesh_send(). body: borrowed for the call. */
    void (*message)(void *arg, int32_t from, uint8_t kind, struct str body);
    /* A call. mesh_reply() or mesh_refuse() is due once, on this loop. */
    void (*request)(void *arg, struct mesh_request *request);
    /* If set, the control loop keeps a link of this purpose to every peer, and
     * reports here each change of its state. */
    void (*changed)(void *arg, int32_t node, enum mesh_state state);
    /* false: message and request run on the control loop. true: on the loop
     * whose index is the sender's shard, modulo the number of loops. */
    bool on_any_loop;
    void *arg;
};

/* ---- The control loop only ---- */

/* Takes only memory. */
struct mesh *mesh_new(struct loops *loops, int32_t node_id);
/* Listens for peers. A later call replaces the peers, and the secrets if the
 * running secret is one of them; the port stays. config: copied.
 * Errors: those of port_listen(). */
MUST_USE enum err mesh_configure(struct mesh *mesh,
                                 const struct mesh_config *config,
                                 struct why *why);
/* The secret that it prefers. Borrowed until the next mesh_configure(). */
struct str mesh_secret(const struct mesh *mesh);
bool mesh_has_old_secret(const struct mesh *mesh);
/* The lowest id above `after` of a peer that is unreachable or has not proved
 * mesh_secret(); -1: there is none. */
int32_t mesh_next_without_secret(struct mesh *mesh, int32_t after);
/* Sets the handler of a purpose, at any time; it is copied. NULL removes it,
 * at once for the control loop and after a fence for the others. Without a
 * handler, messages are dropped and calls get ERR_BROKER_NOT_AVAILABLE. */
void mesh_handle(struct mesh *mesh, enum mesh_purpose purpose,
                 const struct mesh_handler *handler);
/* From now on, nodes of another cluster are refused. Nodes that have no cluster
 * id yet are accepted. Cheap if the id is the same again. */
void mesh_set_cluster_id(struct mesh *mesh, const char *cluster_id);
/* From now on, programs that do not support the cluster's level get no link. */
void mesh_set_levels(struct mesh *mesh, struct mesh_levels levels);
/* Adds a peer that the quorum's membership names; address NULL takes it away.
 * An address from mesh_configure() has priority. (A node in neither list can be
 * reached once it has dialled this node, at the address that it gave.) */
void mesh_set_peer(struct mesh *mesh, int32_t node, const char *address);
/* A peer that was found in a cluster that `cluster recover` has made of this
 * node's cluster; -1: none. */
int32_t mesh_successor(const struct mesh *mesh);
/* Closes the port and all links: calls fail with ERR_STOPPING, also later ones,
 * and open requests are gone. No handler runs after done. */
void mesh_stop(struct mesh *mesh, void (*done)(void *arg), void *arg);
/* After mesh_stop() is done, or if the mesh was never configured; the loops may
 * have ended. Requests may still be answered and calls ended afterwards. */
void mesh_free(struct mesh *mesh);

/* ---- Any loop ---- */

/* False on a single node. */
bool mesh_is_configured(struct mesh *mesh);
/* The address of a node, this one included. False: it is unknown. */
bool mesh_address(struct mesh *mesh, int32_t node,
                  char address[MESH_ADDRESS_BYTES]);
/* The state of this loop's link of shard 0. */
enum mesh_state mesh_state(struct mesh *mesh, int32_t node,
                           enum mesh_purpose purpose);
/* The same for another shard. */
enum mesh_state mesh_state_shard(struct mesh *mesh, int32_t node,
                                 enum mesh_purpose purpose, uint8_t shard);
/* Why that link is down, for people. NULL: it is up, or has never failed. */
const char *mesh_failure(struct mesh *mesh, int32_t node,
                         enum mesh_purpose purpose, uint8_t shard);

/* Sends a copy of body, without an answer. It is lost if the link fails or the
 * next attempt to connect does. kind: the purpose's own. False: it was dropped
 * at once (unknown node, full queue, stopping). */
bool mesh_send(struct mesh *mesh, int32_t to, enum mesh_purpose purpose,
               uint8_t kind, struct str body);
/* The same for a handler with on_any_loop. Each shard has its own link. */
bool mesh_send_shard(struct mesh *mesh, int32_t to, enum mesh_purpose purpose,
                     uint8_t shard, uint8_t kind, struct str body);

/* A request and its reply. Caller's memory, in use until mesh_call_end(). */
struct mesh_call {
    int32_t to;
    enum mesh_purpose purpose;
    uint8_t shard;                        /* see mesh_send_shard() */
    uint8_t kind;                         /* the purpose's own */
    int64_t timeout_ms;                   /* 0: as long as the link lives */
    void (*done)(struct mesh_call *call); /* on the calling loop, once */
    /* Gets each mesh_reply_early(), before done. It may end the call. body:
     * borrowed until it returns. May be NULL. */
    void (*early)(struct mesh_call *call, struct str body);
    struct arena arena; /* for the caller; reset by mesh_call_end() */
    /* Pays for the request's body until it has left. May be NULL. */
    struct budget *budget;
    /* Out. err: that of mesh_refuse(), ERR_NETWORK_EXCEPTION (unknown node, no
     * link, or it closed), ERR_REQUEST_TIMED_OUT, ERR_BUSY (full queue),
     * ERR_TOO_LARGE, ERR_STOPPING. */
    enum err err;
    bool was_sent;    /* false: the peer has surely not seen the request */
    struct str reply; /* the caller may change the bytes in place */

    struct writer writer; /* private from here on */
    struct arena body;
    struct mesh_pending *pending;
};

/* Gives the writer for the request's body. Without it the body is empty. */
struct writer *mesh_call_begin(struct mesh_call *call);
/* Sends the request. While the link is down the call waits for the next attempt
 * to connect, at most 250 ms away, and fails with it. */
void mesh_call(struct mesh *mesh, struct mesh_call *call);
/* Frees the reply and resets the arena; the call can then be used again. Before
 * done it cancels the call, and done is not called. On the calling loop. A call
 * that is zero or has ended is accepted. */
void mesh_call_end(struct mesh_call *call);

/* Frees the request's body, if the handler has copied all that it needs. */
void mesh_drop_body(struct mesh_request *request);
/* Gives the writer for the reply's body. Without it the body is empty. */
struct writer *mesh_reply_begin(struct mesh_request *request);
/* Sends the reply. The request is void afterwards. */
void mesh_reply(struct mesh_request *request);
/* Sends a copy of body ahead of the reply, which is still due. Programs of
 * feature level 7 would take it for the reply. */
void mesh_reply_early(struct mesh_request *request, struct str body);
/* Answers with an error in place of a body. The request is void afterwards. */
void mesh_refuse(struct mesh_request *request, enum err err);

/* The value for a `records` field that is sent from a log's file. arena: that
 * of the call or the request; it takes over the pin of the range. */
struct wire_records mesh_splice_range(struct arena *arena,
                                      const struct log_range *range);

#endif

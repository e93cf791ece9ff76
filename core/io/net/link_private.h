/* link_private.h - shared by the files link*.c. */
#ifndef NET_LINK_PRIVATE_H
#define NET_LINK_PRIVATE_H

#include "base/trace.h"
#include "io/net/link.h"
#include "io/net/link_address.h"

#include <pthread.h>
#include <uv.h>

/* As for clients; a kernel without it keeps its default. */
#define LINK_CONGESTION "cubic"

/* The life of a link, in order. */
enum link_stage {
    STAGE_DELAYED, /* a dialled link begins here */
    STAGE_RESOLVING,
    STAGE_CONNECTING,
    STAGE_ACCEPTED, /* an accepted link: its first byte tells TLS from plain */
    STAGE_SECURING,
    STAGE_PROVING,
    STAGE_PROVED, /* accepted, and on the way to its hub */
    STAGE_UP,
    STAGE_CLOSED,
};

/* The keys that are derived from a secret. */
struct link_key {
    uint8_t proof[LINK_KEY_BYTES];
    uint8_t tls[LINK_KEY_BYTES];
    uint8_t name[LINK_KEY_BYTES]; /* tells a TLS acceptor which key is meant */
};

struct link_keys {
    struct link_key current;
    struct link_key old; /* without an old secret, the same as current */
};

struct link_hub {
    struct link_hub_options options;
    struct env *env;
    pthread_mutex_t keys_lock;
    struct link_keys keys;
    struct ssl_ctx_st *tls; /* made for the first link that needs it */
    struct list links;
    struct list strangers; /* accepted and not yet proved, the oldest first */
    uint32_t stranger_count;
    struct list due; /* links with work for the end of the turn */
    struct env_task task;
    struct budget budget;
    struct block_pool pool;
    uint32_t refs; /* the owner's, and one for each block of the pool in use */
    struct trace_gate gates[2][LINK_FAULTS]; /* by is_dialler and fault */
    struct trace_gate lookup_gate;
    void (*done)(void *arg); /* set once the hub closes */
    void *done_arg;
};

struct link {
    struct link_hub *hub;
    struct list node; /* in links or strangers */
    struct list due_node;
    struct mail move;
    enum link_stage stage;
    bool is_stranger;
    bool is_known; /* to the owner, which therefore gets closed() */
    void *context;
    char address[LINK_ADDRESS_BYTES]; /* of the other end */
    enum link_fault fault;
    int error; /* of the fault: an errno, or the code of getaddrinfo() */

    int fd; /* -1: none */
    uv_poll_t *poll;
    int events;
    struct env_timer timer;
    unsigned quiet_ticks;
    unsigned rest_ticks; /* that are left; 0: the link is awake */
    bool was_used;       /* by a frame other than a ping, since the last tick */

    struct link_addresses found; /* of a dialled link */
    struct link_host *host;      /* NULL: it has not dialled a name */
    uint32_t tried;
    bool dials_again; /* with the hub's other secret */
    bool needs_tls;
    struct link_key key;              /* of a dialler, or of TLS */
    uint8_t peer_key[LINK_KEY_BYTES]; /* the last one that the peer proved */
    bool proves_in_pings;
    struct link_handshake handshake;
    struct tls *tls; /* NULL: plain */

    uint8_t head[LINK_HEADER_BYTES];
    struct link_frame *frame; /* NULL while its header arrives */
    uint32_t filled;          /* of the header, or of the body */

    struct list queue;
    struct list held;      /* the owner's frames until the link is up */
    size_t queued_bytes;   /* of both lists */
    struct refill *refill; /* the next bytes of the queue; or NULL */
};

/* link_hub.c */
/* Runs link_settle() at the end of the turn. */
void link_hub_schedule(struct link *link);
/* A frame with room for its body. */
struct link_frame *link_frame_new(struct link_hub *hub,
                                  struct link_header header);

/* link.c */
struct link *link_new(struct link_hub *hub, enum link_stage stage);
/* Closes the socket, and the link unless link_dial_again() takes it. Only the
 * first fault counts. */
void link_fail(struct link *link, enum link_fault fault, int error);
/* Closes the link's socket and takes over fd in its place. fd: may be -1. */
void link_set_socket(struct link *link, int fd);
/* Sets the timer for the next tick. */
void link_arm(struct link *link);
void link_watch(struct link *link, int events);
/* Begins the handshake on a socket that is connected, and secured if needed. */
void link_prove(struct link *link);
/* Takes over a whole frame. */
void link_take(struct link *link, struct link_frame *frame);
/* Sends the queue, hands a proved link to its hub, or frees a closed link. */
void link_settle(struct link *link);

/* link_dial.c: the stage has ended, well or badly. */
void link_dial_start(struct link *link);
void link_dial_resolved(struct link *link);
void link_dial_connected(struct link *link);
/* A connect takes long: turns to the name's new addresses, if it has any. */
void link_dial_recheck(struct link *link);
/* Later attempts begin at this address if it has led to the peer, and otherwise
 * at the next address of the name. */
void link_dial_remember(const struct link *link, bool is_reached);
/* Tries the next address, or fails the link if there is none. */
void link_dial_next(struct link *link, enum link_fault fault, int error);
/* The secret was refused: begins again with the other one, and keeps the
 * owner's frames. False: there is no other secret to try. */
bool link_dial_again(struct link *link);

/* link_secret.c */
struct link_keys link_secret_keys(struct link_hub *hub);
bool link_secret_has_old(struct link_hub *hub);
/* Sets the key of a dialler. */
void link_secret_choose(struct link *link);
/* The proof for a ping. False: the secret is still that of the handshake. */
bool link_secret_prove(struct link *link, uint8_t out[LINK_KEY_BYTES]);
/* Ignores the proof of any other secret than the hub's current one. */
void link_secret_take_proof(struct link *link, const uint8_t *proof);
/* Whether the hub still has a secret that the peer has proved. */
bool link_secret_is_accepted(const struct link *link);

/* link_port.c: the first byte of an accepted link has come. */
void link_port_sniff(struct link *link);

/* link_explain.c: logs a fault that needs a person. */
void link_explain_log(struct link *link);
void link_explain_log_lookup(struct link *link);

/* link_in.c */
void link_in_read(struct link *link);

/* link_out.c */
void link_out_flush(struct link *link);
/* Moves the next bytes of the queue into memory. Gives their number; 0 if the
 * link waits for a refill. */
size_t link_out_take(struct link *link, uint8_t *into, size_t capacity);
/* Releases all frames that wait. */
void link_out_drop(struct link *link);

/* link_tls.c. Each function may fail the link. */
/* Begins or continues the TLS handshake; link_prove() follows. */
void link_tls_secure(struct link *link);
/* Gives the number of bytes; 0: none for now. */
size_t link_tls_read(struct link *link, uint8_t *into, size_t capacity);
/* Whether input waits in TLS, where a poll does not see it. */
bool link_tls_has_input(const struct link *link);
/* Sends the queue. False: some of it is left. */
bool link_tls_flush(struct link *link);
/* A value that only the two ends of the TLS session know; zeros without TLS. */
void link_tls_binding(const struct link *link, uint8_t out[LINK_KEY_BYTES]);
void link_tls_free(struct link *link);
void link_tls_free_context(struct link_hub *hub);

#endif

/* net_private.h - what net.c, conn*.c and listener.c share. */
#ifndef NET_NET_PRIVATE_H
#define NET_NET_PRIVATE_H

#include "base/roster.h"
#include "base/trace.h"
#include "io/net/net.h"
#include "io/net/peers.h"
#include "io/net/tls_queue.h"
#include <stdatomic.h>
#include <uv.h>

/* Of one loop. A client that connects or misbehaves without end does not fill
 * a disk with lines. */
enum { REFUSALS_A_SECOND = 1, CLOSINGS_A_SECOND = 10 };

/* The part of a net that lives on one loop. */
struct net_loop {
    struct net *net;   /* whose array it is in */
    struct loop *loop; /* borrowed: it outlives the net */
    struct env *env;   /* the loop's */
    struct block_pool pool;
    struct block_pool exempt_pool; /* see conn_exempt() */
    struct budget exempt_budget;
    struct list conns;     /* all, the longest idle first */
    struct roster roster;  /* the same */
    uint64_t opened;       /* so many there were */
    struct list halves;    /* inside a frame, the longest silent first */
    struct list starved;   /* those that wait for the budget */
    struct list dirty;     /* those with something to send or to start */
    struct list newcomers; /* the oldest first */
    uint32_t newcomers_count;
    struct peers newcomer_peers;
    struct tls_queue handshakes;
    struct env_task flush;      /* of dirty, at the end of the turn */
    size_t flushed_bytes;       /* that this run of flush has sent */
    struct env_timer reaper;    /* at the first moment when one may be due */
    uint32_t count;             /* connections */
    uint32_t running;           /* requests, of all its connections */
    struct trace_gate refusals; /* lines about connections that are refused */
    struct trace_gate closings; /* or closed for what their clients do */
    bool draining;              /* net_close() was called */
    struct mail drain_mail;
    struct mail drained_mail; /* to loop 0: no connection is left here */
    struct env_timer grace;
    bool drained;
};

/* A socket that listens; loop 0 only. */
struct listener {
    uv_poll_t poll;
    struct net *net;
    int fd;         /* closed by listener_stop() */
    uint32_t index; /* the caller's: conn_listener() */
    bool polling;   /* poll is a handle of the loop */
    struct listener *next;
};

/* Made and freed on loop 0; options and loops are constant in between. */
struct net {
    struct net_options options;
    struct net_loop *loops; /* owned, one a loop */
    unsigned loops_count;
    unsigned next_loop; /* who gets the next connection */
    unsigned drained_count;
    struct listener *listeners; /* owned */
    struct net_guard *guards;   /* owned; by the listener's index */
    uint32_t guards_count;
    int reserve_fd;     /* given up for a moment when descriptors run out */
    struct peers peers; /* loop 0 */
    uint64_t accepted;  /* connections; loop 0, as the next */
    uint64_t refused;
    struct net_refusals refusals; /* without the limit */
    bool turns_away;              /* see net_turn_away() */
    _Atomic uint32_t connections; /* admitted and not gone, of all loops */
    int64_t grace_ms;
    void (*closed)(void *arg); /* not NULL: it is closing */
    void *closed_arg;
};

/* Its loop's alone; freed by conn_maybe_free(). */
struct conn {
    uv_poll_t poll;
    struct net_loop *net_loop;
    int fd;               /* owned; closed with the handle */
    uint32_t listener;    /* its index */
    uint32_t mark;        /* the handler's */
    uint32_t stamp;       /* the handler's */
    int events;           /* what the poll waits for; 0: stopped */
    struct block *block;  /* one reference; NULL: no byte waits */
    uint32_t parsed;      /* position in the block of the next frame */
    struct list requests; /* oldest first: running, or answered and unsent */
    uint32_t running;
    uint32_t running_alone; /* of them, those that allow no other */
    uint32_t awaiting_turn; /* of them, those in conn_await_turn() */
    uint32_t unsent;        /* answered requests that are still here */
    uint64_t output_bytes;  /* of answers, that have not left */
    int64_t active_ms;      /* something came or left */
    int64_t idle_until_ms;  /* see conn_allow_idle() */
    int64_t half_heard_ms;  /* in halves: when the last bytes came */
    int64_t half_begun_ms;  /* since when half_bytes are counted */
    uint64_t half_bytes;
    int64_t opened_ms;
    int64_t opened_at_ms;         /* wall clock */
    int64_t last_request_at_ms;   /* wall clock; -1: none has come */
    uint64_t request_count;       /* so many requests have come */
    uint64_t login_request_count; /* of those, until the first login */
    uint64_t id;
    void *state; /* the handler's */
    void (*free_state)(void *state);
    void *session; /* the handler's */
    void (*free_session)(void *session);
    struct str principal; /* the session's, as the next */
    const char *mechanism;
    struct str client_id; /* owned, as these; null: not told */
    struct str software;
    struct str software_version;
    uint32_t number;  /* in net_loop->roster */
    struct list node; /* in net_loop->conns */
    struct list half_node;
    struct list starved_node;
    struct list dirty_node;
    struct refill *refill; /* the next bytes of the output; or NULL */
    struct env_timer unmute;
    struct env_timer resume;
    struct env_timer expiry; /* see conn_close_later() */
    bool (*is_due)(const struct conn *conn, void *arg);
    void *is_due_arg;
    bool is_muted;
    bool is_paused; /* until resume: more of a large frame gathers */
    struct list newcomer_node;
    const uint32_t *peer_newcomers; /* of its address, while it is one */
    int64_t stage_begun_ms;        /* of its handshake, and then of its login */
    struct list handshake_node;    /* in net_loop->handshakes */
    const struct net_guard *guard; /* of its listener */
    uint32_t
        encrypted_bytes; /* of answers, whose records wait for the socket */
    bool is_newcomer;
    bool is_exempt;
    bool is_in_handshake;
    struct tls *tls;             /* owned; from the first step of a handshake */
    char *certificate_principal; /* owned; NULL: none */
    bool closing;                /* conn_close() was called */
    bool handle_closed;          /* libuv has let go of poll */
    bool parsing;                /* inside conn_in_parse(): not to be freed */
    bool hung_up;     /* the client sends no more: bytes may wait, unread */
    bool input_ended; /* its last byte was read */
    bool is_counted;  /* in net->peers, under peer_key */
    bool is_local;    /* the client has a loopback address */
    struct peer_key peer_key;
    struct mail gone_mail;         /* to loop 0: uncount it, and free it */
    struct sockaddr_storage local; /* where the client connected to */
    char peer[PEERS_TEXT_BYTES];
};

/* Takes over a connected, non-blocking socket. On the loop of net_loop.
 * counted: the address that it is counted under; NULL: it is not. */
void conn_start(struct net_loop *net_loop, int fd, uint32_t listener,
                const struct peer_key *counted);

/* conn_about.c: what its client has said of itself is forgotten. */
void conn_forget_client(struct conn *conn);

/* Those of its net. */
static inline const struct net_options *conn_options(const struct conn *conn)
{
    return &conn->net_loop->net->options;
}

/* The turn's milliseconds. */
static inline int64_t conn_now(const struct conn *conn)
{
    return env_now_ms(conn->net_loop->env);
}

/* Frees the connection once it is closed and nothing refers to it any more. */
void conn_maybe_free(struct conn *conn);

/* Reads what is there, and starts the frames in it. */
void conn_in_read(struct conn *conn);
/* Starts every frame that is whole and allowed. */
void conn_in_parse(struct conn *conn);
/* Whether anything shall be read now. */
bool conn_in_is_wanted(const struct conn *conn);
/* Sends what can be sent; false when the connection was closed by it. */
bool conn_out_send(struct conn *conn);
/* The oldest answer is there and waits for the socket. */
bool conn_out_is_due(const struct conn *conn);
/* Starts a refill for the cold bytes at the head of the output. */
void conn_out_refill(struct conn *conn);
/* Something has come or left: it is not idle. */
void conn_touch(struct conn *conn);
/* Frees a request that is out of its connection's list. */
void conn_out_free(struct request *request);
/* Sets what the poll waits for, from the state of the connection. */
void conn_update_events(struct conn *conn);
/* The same, to exactly these events. */
void conn_set_events(struct conn *conn, int events);
void conn_close(struct conn *conn);
/* Logs why the connection is closed, unless many such lines were written. */
void conn_log_closing(struct conn *conn, const struct why *why);
/* End of the turn: send, then start what became possible. */
void conn_flush(struct conn *conn);
/* Tries again to read, or to start what was read; for one that was starved. */
void conn_retry(struct conn *conn);

/* conn_tls.c. The socket is ready for the next step of the handshake. */
void conn_tls_await_step(struct conn *conn);
void conn_tls_step(struct list *node);
/* As recv(). */
ssize_t conn_tls_receive(struct conn *conn, uint8_t *into, size_t capacity);
/* False if the last read has found all input. */
bool conn_tls_may_have_input(const struct conn *conn);
/* Gives the bytes of answers that have left; 0: the socket is full; -1: it has
 * failed. */
ssize_t conn_tls_send(struct conn *conn);
/* Before the socket is closed. */
void conn_tls_free(struct conn *conn);

/* conn_newcomer.c. If there are too many, it closes one, perhaps this one. */
void conn_newcomer_add(struct conn *conn);
/* When the time of the oldest newcomer ends; INT64_MAX: there is none. */
int64_t conn_newcomer_due_ms(const struct net_loop *net_loop);
/* Closes the newcomers whose time is over. */
void conn_newcomer_reap(struct net_loop *net_loop);

/* A connection of the loop is gone. */
void net_loop_conn_gone(struct net_loop *net_loop);
void net_loop_set_reaper(struct net_loop *net_loop);
void net_loop_mark_dirty(struct net_loop *net_loop, struct conn *conn);
/* The budget has none left for it, to read or to start what it has read: it is
 * tried again when it has. */
void net_loop_starve(struct net_loop *net_loop, struct conn *conn);
/* Bytes went back to the budget. */
void net_loop_given(struct net_loop *net_loop);

/* A bound, listening socket that is not watched yet; as net_listen() says. */
MUST_USE enum err listener_open(struct net *net, const struct port_listen *port,
                                struct listener **out, uint16_t *bound_port,
                                struct why *why);
void listener_start(struct listener *listener);
/* Closes the socket; the memory goes later. */
void listener_stop(struct listener *listener);

#endif

/* admin_private.h - shared by the files that carry requests and answers. */
#ifndef ADMIN_ADMIN_PRIVATE_H
#define ADMIN_ADMIN_PRIVATE_H

#include "server/admin/admin.h"
#include "base/trace.h"
#include "io/net/line_server.h"
#include "cluster/rpc/mesh.h"
#include "wire/reader.h"

#define ADMIN_DONE_LINE "{\"done\":true}\n"

/* Of a long answer, in one turn of the loop: some hundred microseconds. */
enum { ADMIN_PART_ROWS = 256, ADMIN_PART_BYTES = 64 << 10 };

struct admin {
    struct admin_options options;
    struct line_server *server;
    struct list guests; /* sockets of jobs and of remote callers */
    struct list dialed; /* tunnels of `connect` to other brokers */
    struct list served; /* tunnels of other brokers to this one */
    uint64_t last_tunnel;
    struct trace_gate denials;
    size_t copied_bytes; /* of meta.db, in the answers under way */
    unsigned users; /* the socket, and each open request of another broker */
    unsigned jobs_queued;
    struct list jobs_queue;   /* of jobs.c: they wait for a place */
    struct list jobs_running; /* they have one */
    void (*done)(void *arg);
    void *done_arg;
};

/* The fields of struct admin_call with these names. */
struct admin_caller {
    struct principal principal;
    struct str peer;
    bool is_job;
    enum admin_origin origin;
};

extern const struct admin_caller admin_socket_caller;

/* Whether the caller has logged in by a link of `tidemark console`. It has the
 * rights of admin.sock, but a name and an address of its own. */
bool caller_is_console_link(const struct admin_call *call);
/* For the mesh. */
void caller_encode(struct writer *w, const struct admin_call *call);
/* Texts are slices of the input. False: it is malformed. */
MUST_USE bool caller_decode(struct reader *r, struct arena *arena,
                            struct admin_caller *out);

/* The caller on a connection of the line server. */
const struct admin_caller *guests_caller(const struct line_conn *conn);
/* Whether request 10000 has brought the connection. */
bool guests_is_remote(const struct line_conn *conn);
/* Whether a job has opened it. conn: NULL is accepted. */
bool guests_is_job(const struct line_conn *conn);

/* Checks the right of the call's verb. False: the call has failed. */
MUST_USE bool rights_check_verb(struct admin_call *call);
/* "alter", as `help` prints it; NULL: the verb declares none. */
const char *rights_name(enum admin_right right);

/* The kinds of MESH_ASK. Only the first one exists below feature level 8; an
 * older broker takes any other for a line that is not JSON, and refuses it. */
enum admin_mesh_kind {
    ADMIN_MESH_LINE,        /* a request of admin.sock */
    ADMIN_MESH_CALLER_LINE, /* a caller, then its request */
    /* Tunnels. Each body begins with the tunnel's number. */
    ADMIN_MESH_OPEN,  /* a caller; lasts as long as the tunnel */
    ADMIN_MESH_WRITE, /* bytes; answered when they are taken */
    ADMIN_MESH_READ,  /* a message: asks for the next early reply to OPEN */
    ADMIN_MESH_CLOSE, /* a message */
};

/* Whether all brokers know these kinds. If not, it fails the call. */
MUST_USE bool relay_check_level(struct admin_call *call);

/* The two ends of tunnels. */
void connect_close_all(struct admin *admin);
void connected_request(struct admin *admin, struct mesh_request *request);
void connected_message(struct admin *admin, int32_t from, uint8_t kind,
                       struct str body);
void connected_close_all(struct admin *admin);

/* Where an answer goes. The functions behave like line_conn_write(),
 * line_conn_continue() and line_conn_done(). */
struct admin_channel {
    bool (*write)(void *conn, struct str text);
    void (*resume)(void *conn, void (*next)(void *arg), void *arg);
    void (*done)(void *conn);
};

/* Reads a request, finds its verb and checks its right. caller: borrowed until
 * the call ends. NULL: it was refused and is answered. */
struct admin_call *admin_begin(struct admin *admin,
                               const struct admin_caller *caller,
                               const struct admin_channel *channel, void *conn,
                               struct str line);
/* The connection of the line server that has sent the request; NULL: another
 * broker has. */
struct line_conn *admin_socket(const struct admin_call *call);
/* Frees a call whose last line has been written. */
void admin_end(struct admin_call *call);
/* As admin_fail(), with a code that callers can test: see verb_error.h. */
void admin_refuse(struct admin_call *call, enum err err, const char *reason);
/* Drops a user. The last one completes admin_close(). */
void admin_release(void *arg);

/* Runs the call on the brokers that must answer it. line: the request, borrowed
 * until the call ends. */
void relay_start(struct admin_call *call, struct str line);

/* Starts and stops taking requests of other brokers. */
void relayed_open(struct admin *admin);
void relayed_close(const struct admin *admin);

#endif

/* sockets.c - TCP between machines; Unix sockets and pipes within one.
 *
 * Written bytes go to the peer's buffer at once, and become readable when the
 * sender's next packet arrives. A cut link delays that packet. A packet for a
 * closed socket resets its sender. Sockets are never freed, so a peer is always
 * valid. */
#include "sim/system/system_private.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

enum { LATENCY_US_MAX = 600, RESEND_US_MAX = 400000 };

union address {
    struct sockaddr any;
    struct sockaddr_in in;
    struct sockaddr_un un;
};

struct socket {
    struct descriptor descriptor;
    struct machine *machine;
    struct machine *remote;
    struct socket *peer;   /* NULL until it is connected */
    union address address; /* at which it listens, or which it dials */
    struct list node;      /* in `listeners`, or in a backlog */
    struct list backlog;
    struct simevent packet;
    char *input;
    size_t input_bytes;
    size_t arrived_bytes; /* of these */
    int error;
    bool is_shut;  /* it sends no more */
    bool is_ended; /* it knows that its peer sends no more */
    bool is_closed;
};

static struct list listeners = {&listeners, &listeners};
static const struct descriptor_ops socket_ops;

static struct socket *socket_find(int fd)
{
    struct descriptor *descriptor = descriptor_find(fd, &socket_ops);

    must(descriptor != NULL);
    return (struct socket *)descriptor;
}

static struct socket *listener_find(const struct machine *machine,
                                    const union address *address)
{
    list_each(node, &listeners)
    {
        struct socket *at = container_of(node, struct socket, node);

        if (at->machine == machine &&
            at->address.any.sa_family == address->any.sa_family &&
            (address->any.sa_family == AF_UNIX
                 ? strcmp(at->address.un.sun_path, address->un.sun_path) == 0
                 : at->address.in.sin_port == address->in.sin_port)) {
            return at;
        }
    }
    return NULL;
}

bool socket_is_bound(const char *path)
{
    union address address = {.un.sun_family = AF_UNIX};

    return str_copy(str_of(path), address.un.sun_path,
                    sizeof(address.un.sun_path)) &&
           listener_find(current->machine, &address) != NULL;
}

static void packet_arrive(struct simevent *event);

static struct socket *socket_new(struct machine *machine)
{
    struct socket *socket = MEM_NEW(struct socket);

    socket->machine = socket->remote = machine;
    socket->packet.fire = packet_arrive;
    list_init(&socket->node);
    list_init(&socket->backlog);
    return socket;
}

static struct socket *socket_new_peer(struct socket *socket)
{
    socket->peer = socket_new(socket->remote);
    socket->peer->peer = socket;
    socket->peer->remote = socket->machine;
    socket->peer->address = socket->address;
    return socket->peer;
}

static void socket_finish_connect(struct socket *socket)
{
    struct socket *listener = listener_find(socket->remote, &socket->address);

    if (listener == NULL) {
        socket->error = ECONNREFUSED;
    } else if (!socket->is_closed) {
        list_push(&listener->backlog, &socket_new_peer(socket)->node);
        descriptor_changed(&listener->descriptor);
    }
    descriptor_changed(&socket->descriptor);
}

static void packet_arrive(struct simevent *event)
{
    struct socket *from = container_of(event, struct socket, packet);
    struct socket *to = from->peer;

    if (from->remote->is_off || from->machine->is_cut[from->remote->id]) {
        simclock_put(&sys.clock, event,
                     sys.clock.now_us + random_below(RESEND_US_MAX));
    } else if (to == NULL) {
        socket_finish_connect(from);
    } else if (to->is_closed) {
        from->error = ECONNRESET;
        descriptor_changed(&from->descriptor);
    } else {
        to->arrived_bytes = to->input_bytes;
        to->is_ended = from->is_shut;
        descriptor_changed(&to->descriptor);
    }
}

static void packet_send(struct socket *socket)
{
    if (socket->machine->is_off) {
        simclock_remove(&sys.clock, &socket->packet);
    } else if (socket->remote == socket->machine) {
        packet_arrive(&socket->packet);
    } else if (!simclock_is_waiting(&socket->packet)) {
        simclock_put(&sys.clock, &socket->packet,
                     sys.clock.now_us + random_below(LATENCY_US_MAX));
    }
}

static ssize_t socket_peek(const struct socket *socket, void *into,
                           size_t bytes)
{
    if (socket->arrived_bytes == 0) {
        return socket->is_ended
                   ? 0
                   : failure(socket->error != 0 ? socket->error : EAGAIN);
    }
    bytes = MIN(bytes, socket->arrived_bytes);
    memcpy(into, socket->input, bytes);
    return (ssize_t)bytes;
}

static ssize_t socket_read(struct descriptor *from, void *into, size_t bytes)
{
    struct socket *socket = (struct socket *)from;
    ssize_t got = socket_peek(socket, into, bytes);

    if (got > 0) {
        socket->arrived_bytes -= (size_t)got;
        socket->input_bytes -= (size_t)got;
        memmove(socket->input, socket->input + got, socket->input_bytes);
    }
    return got;
}

static ssize_t socket_write(struct descriptor *to, const void *from,
                            size_t bytes)
{
    struct socket *socket = (struct socket *)to;
    struct socket *peer = socket->peer;

    if (socket->error != 0 || peer == NULL) {
        return failure(socket->error != 0 ? EPIPE : EAGAIN);
    }
    peer->input = mem_realloc(peer->input, peer->input_bytes + bytes);
    memcpy(peer->input + peer->input_bytes, from, bytes);
    peer->input_bytes += bytes;
    packet_send(socket);
    return (ssize_t)bytes;
}

static uint32_t socket_events(struct descriptor *descriptor)
{
    const struct socket *socket = (struct socket *)descriptor;
    bool has_input =
        socket->arrived_bytes > 0 || !list_is_empty(&socket->backlog);

    if (socket->error != 0 || socket->is_ended) {
        return EPOLLIN | EPOLLOUT | EPOLLRDHUP;
    }
    return (has_input ? EPOLLIN : 0u) | (socket->peer != NULL ? EPOLLOUT : 0u);
}

static void socket_close(struct descriptor *descriptor)
{
    struct socket *socket = (struct socket *)descriptor;

    socket->is_closed = socket->is_shut = true;
    list_remove(&socket->node);
    list_each_safe(node, &socket->backlog)
    {
        socket_close(&container_of(node, struct socket, node)->descriptor);
    }
    if (socket->peer != NULL) {
        packet_send(socket);
    }
}

static const struct descriptor_ops socket_ops = {socket_read, socket_write,
                                                 socket_events, socket_close};

static int socket_add(struct socket *socket, int flags)
{
    return descriptor_add(&socket->descriptor, &socket_ops,
                          (flags & O_NONBLOCK) != 0);
}

static int socket_open(int family, int type)
{
    return family == AF_INET || family == AF_UNIX
               ? socket_add(socket_new(current->machine), type)
               : failure(EAFNOSUPPORT);
}
REPLACE(socket, socket_open);

static int socket_pipe(int *fds, int flags)
{
    fds[0] = socket_open(AF_UNIX, flags);
    fds[1] = socket_add(socket_new_peer(socket_find(fds[0])), flags);
    return 0;
}
REPLACE(pipe2, socket_pipe);

static int socket_pair(int family, int type, int protocol, int *fds)
{
    return socket_pipe(fds, type);
}
REPLACE(socketpair, socket_pair);

static int socket_bind(int fd, const void *address, socklen_t bytes)
{
    memcpy(&socket_find(fd)->address, address,
           MIN(bytes, sizeof(union address)));
    return 0;
}
REPLACE(bind, socket_bind);

static int socket_listen(int fd)
{
    list_remove(&socket_find(fd)->node);
    list_push(&listeners, &socket_find(fd)->node);
    return 0;
}
REPLACE(listen, socket_listen);

static int socket_connect(int fd, const void *address, socklen_t bytes)
{
    struct socket *socket = socket_find(fd);

    socket_bind(fd, address, bytes);
    if (socket->address.any.sa_family == AF_INET) {
        uint32_t id = ntohl(socket->address.in.sin_addr.s_addr) & 0xff;

        must(id < MACHINES_MAX);
        socket->remote = &sys.machines[id];
    }
    packet_send(socket);
    return socket->peer != NULL
               ? 0
               : failure(socket->error != 0 ? socket->error : EINPROGRESS);
}
REPLACE(connect, socket_connect);

static struct sockaddr_in address_of(int machine, in_port_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET,
        .sin_port = port,
        .sin_addr = {htonl(IN_LOOPBACKNET << 24 | (uint32_t)machine)}};
}

static int socket_name(const struct socket *socket,
                       const struct machine *machine, void *out,
                       socklen_t *bytes)
{
    union address address = socket->address;

    if (address.any.sa_family == AF_INET) {
        address.in = address_of(machine->id, address.in.sin_port);
    }
    if (out != NULL) {
        *bytes = MIN(*bytes, (socklen_t)sizeof(address.in));
        memcpy(out, &address, *bytes);
    }
    return 0;
}

static int socket_own_name(int fd, void *out, socklen_t *bytes)
{
    return socket_name(socket_find(fd), current->machine, out, bytes);
}
REPLACE(getsockname, socket_own_name);

static int socket_peer_name(int fd, void *out, socklen_t *bytes)
{
    return socket_name(socket_find(fd), socket_find(fd)->remote, out, bytes);
}
REPLACE(getpeername, socket_peer_name);

static int socket_accept(int fd, void *out, socklen_t *bytes, int flags)
{
    struct list *node = list_pop(&socket_find(fd)->backlog);

    if (node == NULL) {
        return failure(EAGAIN);
    }
    fd = socket_add(container_of(node, struct socket, node), flags);
    socket_peer_name(fd, out, bytes);
    return fd;
}
REPLACE(accept4, socket_accept);

static int socket_option(int fd, int level, int name, int *value)
{
    if (name != SO_ERROR) {
        return failure(ENOPROTOOPT);
    }
    *value = socket_find(fd)->error;
    return 0;
}
REPLACE(getsockopt, socket_option);

static ssize_t socket_recv(int fd, void *into, size_t bytes, int flags)
{
    if (flags & MSG_PEEK) {
        return socket_peek(socket_find(fd), into, bytes);
    }
    return flags & MSG_DONTWAIT
               ? socket_read(&socket_find(fd)->descriptor, into, bytes)
               : descriptor_read(fd, into, bytes);
}
REPLACE(recv, socket_recv);

static ssize_t socket_sendmsg(int fd, const struct msghdr *message)
{
    return descriptor_writev(fd, message->msg_iov, (int)message->msg_iovlen);
}
REPLACE(sendmsg, socket_sendmsg);

static int socket_shutdown(int fd)
{
    socket_find(fd)->is_shut = true;
    packet_send(socket_find(fd));
    return 0;
}
REPLACE(shutdown, socket_shutdown);

/* Takes only numbers, so it never asks a name server. */
static int socket_resolve(const char *host, const char *port, const void *hints,
                          struct addrinfo **out)
{
    return getaddrinfo(host, port,
                       &(struct addrinfo){.ai_family = AF_INET,
                                          .ai_socktype = SOCK_STREAM,
                                          .ai_flags = AI_NUMERICHOST},
                       out);
}
REPLACE(getaddrinfo, socket_resolve);

/* ---- for the world's clients ---- */

int world_connect(int machine, uint16_t port)
{
    struct sockaddr_in address = address_of(machine, htons(port));
    int fd = socket_open(AF_INET, O_NONBLOCK);

    socket_connect(fd, &address, sizeof(address));
    thread_wait(socket_find(fd), sys.clock.now_us + RESEND_US_MAX);
    return fd;
}

bool world_send(int fd, struct str bytes)
{
    return descriptor_write(fd, bytes.ptr, bytes.len) >= 0;
}

bool world_receive(int fd, void *into, size_t bytes, int64_t deadline_ms)
{
    struct socket *socket = socket_find(fd);

    while (socket->arrived_bytes < bytes) {
        if (socket->error != 0 || socket->is_ended ||
            !thread_wait(socket, deadline_ms * 1000)) {
            return false;
        }
    }
    return socket_read(&socket->descriptor, into, bytes) >= 0;
}

void world_close(int fd)
{
    descriptor_close(fd);
}

/* link_port.c - accepts the connections of other brokers.
 *
 * Until it has proved the secret, a connection is a stranger: it has a deadline
 * and only small frames. If there are too many strangers, the oldest one is
 * closed, so idle connections cannot keep a real peer out. */
#include "io/net/link_private.h"
#include "io/net/peers.h"
#include "io/net/port_listen.h"

#include "base/mem.h"
#include "base/must.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <unistd.h>

enum {
    LINK_ACCEPTS_A_TURN = 16,
    PAUSE_MS = 100,
    TLS_HANDSHAKE_RECORD = 22, /* the first byte of a TLS client, RFC 8446 */
};

struct link_port {
    struct link_hub *hub;
    int fd;
    uv_poll_t poll;
    struct env_timer pause;
    struct trace_gate gate;
};

void link_accept(struct link_hub *hub, int fd,
                 const struct sockaddr_storage *from)
{
    struct sockaddr_storage plain = peers_unmap(from);
    union link_address address;
    struct link *link;
    int one = 1;

    if (hub->stranger_count == LINK_STRANGERS_MAX) {
        link_fail(container_of(hub->strangers.next, struct link, node),
                  LINK_CROWDED, 0);
    }
    memcpy(&address, &plain, sizeof(address));
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    link = link_new(hub, STAGE_ACCEPTED);
    link->needs_tls =
        hub->options.always_tls || !link_address_is_loopback(&address);
    link_address_text(&address, link->address);
    link_set_socket(link, fd);
    link_watch(link, UV_READABLE);
}

void link_port_sniff(struct link *link)
{
    uint8_t first = 0;

    if (recv(link->fd, &first, 1, MSG_PEEK) < 0 && errno == EAGAIN) {
        return;
    }
    if (first == TLS_HANDSHAKE_RECORD) {
        link_tls_secure(link);
    } else {
        link_prove(link);
    }
}

/* Without descriptors the socket would stay readable and the loop spin. */
static void link_port_pause(struct link_port *port, int error)
{
    struct env *env = port->hub->env;

    trace_gated(&port->gate, env_now_ms(env), 1,
                "could not accept a connection of another broker: %s",
                strerror(error));
    uv_poll_stop(&port->poll);
    env_timer_set(env, &port->pause, PAUSE_MS);
}

static void link_port_poll(uv_poll_t *poll, int status, int events)
{
    struct link_port *port = poll->data;

    (void)status;
    (void)events;
    for (int i = 0; i < LINK_ACCEPTS_A_TURN; i++) {
        struct sockaddr_storage from = {0};
        socklen_t bytes = sizeof(from);
        int fd = accept4(port->fd, (struct sockaddr *)&from, &bytes,
                         SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd < 0) {
            if (errno != EAGAIN && errno != EINTR && errno != ECONNABORTED) {
                link_port_pause(port, errno);
            }
            return;
        }
        link_accept(port->hub, fd, &from);
    }
}

static void link_port_resume(struct env_timer *timer)
{
    struct link_port *port = container_of(timer, struct link_port, pause);

    must(uv_poll_start(&port->poll, UV_READABLE, link_port_poll) == 0);
}

/* A machine's own name often resolves to an address that others cannot reach,
 * such as 127.0.1.1, so it is not looked up. */
static const char *link_port_host(const struct link_name *name)
{
    union link_address address;

    if (link_address_parse(name, &address)) {
        return name->host;
    }
    return strcmp(name->host, "localhost") == 0 ? "127.0.0.1" : NULL;
}

enum err link_port_listen(const char *address, int *fd, struct why *why)
{
    struct port_listen options = {.setting = "cluster.peers",
                                  .congestion = LINK_CONGESTION};
    struct link_name name;
    enum err err;

    if (!link_address_split(address, &name)) {
        return why_set(why, ERR_INVALID, "\"%s\" is not HOST:PORT", address);
    }
    options.host = link_port_host(&name);
    options.port = name.port;
    err = port_listen(&options, fd, &name.port, why);
    if (err == ERR_INVALID) {
        why_wrap(why, err,
                 "this node's entry in cluster.peers is not usable here (check "
                 "node.id; behind NAT, set cluster.bind)");
    }
    return err;
}

struct link_port *link_port_open(struct link_hub *hub, int fd)
{
    struct link_port *port = MEM_NEW(struct link_port);

    port->hub = hub;
    port->fd = fd;
    port->pause.fire = link_port_resume;
    must(uv_poll_init(loop_uv(hub->options.loop), &port->poll, fd) == 0);
    port->poll.data = port;
    link_port_resume(&port->pause);
    return port;
}

static void link_port_closed(uv_handle_t *handle)
{
    mem_free(handle->data);
}

void link_port_close(struct link_port *port)
{
    if (port != NULL) {
        env_timer_stop(port->hub->env, &port->pause);
        uv_close((uv_handle_t *)&port->poll, link_port_closed);
        close(port->fd);
    }
}

/* broker_listen.c - the ports for clients and for monitoring. */
#include "server/broker/broker_private.h"

#include "server/api/report.h"
#include "server/api/session.h"
#include "server/health/problems.h"
#include "base/mem.h"
#include "base/trace.h"
#include "io/loop/open_files.h"
#include "base/libraries.h"

#include <sys/resource.h>
#include <unistd.h>

enum {
    REQUESTS_RUNNING_MAX = 256,
    OUTPUT_BYTES_MAX = 4 << 20,
    DESCRIPTORS_PLENTY = 16384,
};

static void broker_request(void *arg, struct request *request)
{
    dispatch_request(((struct server *)arg)->api, request);
}

static bool broker_overlaps(void *arg, const uint8_t *frame, uint32_t bytes)
{
    return dispatch_overlaps(((struct server *)arg)->api, frame, bytes);
}

static void broker_answered(void *arg, struct request *request)
{
    report_answered(((struct server *)arg)->api, request);
}

static struct port_listen broker_port(const struct settings *settings,
                                      size_t index)
{
    struct port_listen port = {.host = settings->listeners[index].bind_host,
                               .port = settings->listeners[index].bind_port,
                               .number = (unsigned)index + 1};

    for (size_t i = 0; port.port != 0 && i < settings->listener_count; i++) {
        const char *other = settings->listeners[i].bind_host;

        if (settings->listeners[i].bind_port != port.port ||
            strchr(other, ':') != NULL || strcmp(port.host, "::") != 0) {
            continue;
        }
        port.is_v6_only = true;
        if (strcmp(other, "0.0.0.0") != 0) {
            trace(TRACE_WARN,
                  "[::]:%u serves only IPv6, because listener %zu has this "
                  "port on %s",
                  port.port, i + 1, other);
        }
    }
    return port;
}

/* Binds the port of a listener for monitoring, the console or the registry. */
static void broker_listen_http(struct server *server, size_t index)
{
    const struct settings_listener *listener =
        &server->settings->listeners[index];
    struct port_listen port = broker_port(server->settings, index);
    struct why why = {""};
    struct tls_server *tls = broker_tls_open(server, index);
    uint16_t *bound = &server->ports[index];
    enum err err;

    if (listener->is_registry) {
        err = registry_http_listen(server->registry_http, listener, &port, tls,
                                   bound, &why);
    } else if (listener->console != CONSOLE_OFF) {
        err =
            console_listen(server->console, listener, &port, tls, bound, &why);
    } else {
        err = admin_http_listen(server->http, &port, listener->name,
                                listener->advertise_host, tls, bound, &why);
    }
    if (err != ERR_NONE) {
        broker_failed(server, &why);
    }
}

/* Binds the port of a listener for clients; what is bound is what they are
 * told. */
static void broker_listen_kafka(struct server *server, size_t index)
{
    const struct settings_listener *listener =
        &server->settings->listeners[index];
    bool advertises = listener->advertise_host != NULL;
    uint16_t port = listener->bind_port;
    uint16_t told;
    struct why why = {""};
    enum err err = net_listen(server->net, broker_port(server->settings, index),
                              (uint32_t)index, &port, &why);

    if (err == ERR_INVALID && listener->optional) {
        return; /* a machine without IPv6 */
    }
    if (err != ERR_NONE) {
        broker_failed(server, &why);
    }
    net_guard(server->net, (uint32_t)index,
              &(struct net_guard){.tls = broker_tls_open(server, index),
                                  .has_sasl = listener->mechanisms != 0});
    server->ports[index] = port;
    told = advertises && listener->advertise_port != 0
               ? listener->advertise_port
               : port;
    server->api_listeners[index] = (struct api_listener){
        .name = listener->name,
        .advertise_host = listener->advertise_host,
        .advertise_port = told,
        .mechanisms = listener->mechanisms,
        .has_tls = listener->tls != NULL,
        .has_login = settings_listener_has_login(listener)};
    server->registered[server->registered_count++] = (struct broker_listener){
        .name = str_of(listener->name),
        .host =
            str_of(advertises ? listener->advertise_host : listener->bind_host),
        .port = told};
}

static void broker_listen(struct server *server)
{
    const struct settings *settings = server->settings;

    server->http = admin_http_open(loops_at(server->loops, 0));
    broker_console_open(server);
    /* Half of the descriptors that broker_limit_files() leaves over. */
    server->registry_http = registry_http_open(loops_at(server->loops, 0),
                                               server->descriptors / 16);
    server->api_listeners = mem_zalloc((settings->listener_count + 1) *
                                       sizeof(*server->api_listeners));
    server->api_listeners[settings->listener_count] =
        (struct api_listener){.name = ADMIN_SOCKET, .is_admin_socket = true};
    server->registered =
        mem_zalloc(settings->listener_count * sizeof(*server->registered));
    server->ports =
        mem_zalloc(settings->listener_count * sizeof(*server->ports));
    server->tls = mem_zalloc(settings->listener_count * sizeof(*server->tls));
    server->registered_count = 0;
    for (size_t i = 0; i < settings->listener_count; i++) {
        if (settings->listeners[i].is_http) {
            broker_listen_http(server, i);
        } else {
            broker_listen_kafka(server, i);
        }
    }
}

void broker_listen_adopt(void *arg, int fd, const struct principal *principal,
                         struct str peer)
{
    struct server *server = arg;
    struct conn *conn;

    if (!server->ready || server->admin_options.net == NULL) {
        close(fd);
        return;
    }
    conn = net_adopt(server->net, fd,
                     (uint32_t)server->settings->listener_count, peer);
    if (conn != NULL) {
        session_adopt(conn, principal);
    }
}

/* Half of the descriptors are for segments: a log that cannot open a file
 * refuses what all its clients ask, a connection that is refused comes again.
 */
static uint32_t broker_connections(const struct server *server)
{
    uint32_t wanted = server->settings->limits.connections;

    if (server->descriptors == 0 || wanted <= server->descriptors / 2) {
        return wanted;
    }
    trace(TRACE_WARN,
          "limits.connections is %u, but this process may have only %llu files "
          "and connections open: at most %llu connections are taken (raise "
          "ulimit -n for more)",
          wanted, (unsigned long long)server->descriptors,
          (unsigned long long)server->descriptors / 2);
    return (uint32_t)(server->descriptors / 2);
}

/* The other half, and what connections do not need of theirs, is for the files
 * of logs, but for some that everything else opens. */
static void broker_limit_files(const struct server *server)
{
    uint64_t all = server->descriptors;
    uint64_t connections =
        MIN((uint64_t)server->settings->limits.connections, all / 2);

    open_files_limit((uint32_t)MIN(all - connections - all / 8, UINT32_MAX));
}

void broker_listen_open(struct server *server)
{
    const struct settings *settings = server->settings;
    struct net_options options = {
        .loops = server->loops,
        .limits = {.frame_bytes = settings->limits.frame_bytes,
                   .connections = broker_connections(server),
                   .connections_per_ip = settings->limits.connections_per_ip,
                   .requests_running = REQUESTS_RUNNING_MAX,
                   .output_bytes = OUTPUT_BYTES_MAX,
                   .idle_ms = settings->limits.idle_ms,
                   .half_frame_ms = settings->limits.frame_ms},
        .handler = {.request = broker_request,
                    .overlaps = broker_overlaps,
                    .answered = settings->limits.slow_request_ms == 0
                                    ? NULL
                                    : broker_answered,
                    .arg = server},
        .budget = &server->budget,
        .congestion = "cubic"};

    budget_init(&server->budget, settings->limits.memory_bytes);
    server->net = net_open(&options);
    broker_listen(server);
    problems_log_listeners(settings);
}

struct str broker_listen_addresses(const struct server *server, bool is_http,
                                   struct arena *arena)
{
    const struct settings *settings = server->settings;
    struct str text = STR_LIT("");

    for (size_t i = 0; i < settings->listener_count; i++) {
        const char *host = settings->listeners[i].bind_host;
        bool is_v6 = strchr(host, ':') != NULL;

        if (server->ports[i] != 0 && !settings->listeners[i].is_registry &&
            settings->listeners[i].is_http == is_http) {
            text = arena_printf(arena, "%s%s%s%s%s:%u", text.ptr,
                                text.len == 0 ? "" : " and ", is_v6 ? "[" : "",
                                host, is_v6 ? "]" : "", server->ports[i]);
        }
    }
    return text;
}

/* As many descriptors as the system lets us have: connections and segments. */
static uint64_t broker_raise_limits(void)
{
    struct rlimit bytes;
    struct rlimit files;

    if (getrlimit(RLIMIT_FSIZE, &bytes) == 0 &&
        bytes.rlim_cur != RLIM_INFINITY) {
        trace(TRACE_WARN,
              "no file may be larger than %llu KiB: a partition whose file "
              "reaches that takes no more records (raise ulimit -f, or "
              "LimitFSIZE= of the service)",
              (unsigned long long)bytes.rlim_cur >> 10);
    }
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    return getrlimit(RLIMIT_NOFILE, &files) == 0 ? files.rlim_cur : 0;
}

void broker_listen_share_descriptors(struct server *server)
{
    server->descriptors = broker_raise_limits();
    /* The first clients could take all of them before the libraries load. */
    if (server->descriptors < DESCRIPTORS_PLENTY) {
        libraries_load();
    }
    broker_limit_files(server);
}

/* http_fetch.c - see http_fetch.h. */
#include "io/net/http_fetch.h"

#include "base/mem.h"
#include "io/net/tls_private.h"
#include "base/must.h"
#include "io/net/link_address.h"

#include <openssl/err.h>
#include <openssl/http.h>
#include <time.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <unistd.h>

struct fetch_work {
    const struct http_fetch *fetch;
    struct tls_client *client; /* NULL: the URL has no TLS */
    char *host;                /* from OpenSSL, as the next two */
    char *port;
    char *path;
    BIO *socket;
    BIO *filter; /* TLS on top of the socket */
    time_t deadline;
};

static enum err fetch_fail(const struct fetch_work *work, struct why *why)
{
    const char *detail = "";
    SSL *ssl = NULL;
    long verdict;

    if (work->filter != NULL) {
        BIO_get_ssl(work->filter, &ssl);
    }
    verdict = ssl == NULL ? X509_V_OK : SSL_get_verify_result(ssl);
    if (verdict != X509_V_OK) {
        return why_set(why, ERR_CLOSED, "its certificate is not trusted (%s)",
                       X509_verify_cert_error_string(verdict));
    }
    if (time(NULL) >= work->deadline) {
        return why_set(why, ERR_CLOSED, "it did not answer in %d s",
                       work->fetch->timeout_s);
    }
    if (ERR_peek_error() == 0) {
        return why_set(why, ERR_CLOSED, "it closed the connection");
    }
    if (ERR_SYSTEM_ERROR(ERR_peek_error_data(&detail, NULL))) {
        return why_set(why, ERR_CLOSED, "%s",
                       strerror(ERR_GET_REASON(ERR_peek_error())));
    }
    why_set(why, ERR_CLOSED, "%s", detail);
    return why_wrap(why, ERR_CLOSED, "%s", tls_take_error());
}

/* Waits for at most the given share of the time that is left. */
static bool fetch_poll(const struct fetch_work *work, int fd, short events,
                       uint32_t shares)
{
    struct pollfd wanted = {.fd = fd, .events = events};
    int count;

    do {
        time_t left_s = work->deadline - time(NULL);

        count =
            poll(&wanted, 1, left_s <= 0 ? 0 : (int)(left_s * 1000 / shares));
    } while (count < 0 && errno == EINTR);
    return count > 0;
}

/* OpenSSL's own lookup would not end at the deadline. */
static struct link_addresses fetch_resolve(const struct fetch_work *work,
                                           const struct link_name *name)
{
    struct link_addresses found = {.error = EAI_AGAIN};
    int fd = link_address_resolve(name);

    if (fd >= 0) {
        if (fetch_poll(work, fd, POLLIN, 1)) {
            (void)recv(fd, &found, sizeof(found), MSG_DONTWAIT);
        }
        close(fd);
    }
    return found;
}

/* Sets work->socket, or returns an error number. */
static int fetch_dial(struct fetch_work *work, const union link_address *to,
                      uint32_t addresses_left)
{
    int fd = socket(to->any.sa_family,
                    SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = ETIMEDOUT;

    if (fd < 0) {
        return errno;
    }
    if (connect(fd, &to->any, sizeof(*to)) != 0 && errno != EINPROGRESS) {
        error = errno;
    } else if (fetch_poll(work, fd, POLLOUT, addresses_left)) {
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error,
                         &(socklen_t){sizeof(error)});
    }
    if (error != 0) {
        close(fd);
        return error;
    }
    work->socket = BIO_new_socket(fd, BIO_CLOSE);
    must(work->socket != NULL);
    return 0;
}

static enum err fetch_connect(struct fetch_work *work, struct why *why)
{
    char *address = mem_printf("%s:%s", work->host, work->port);
    struct link_addresses found = {.error = EAI_NONAME};
    struct link_name name;
    int error = 0;

    if (link_address_split(address, &name)) {
        found = fetch_resolve(work, &name);
    }
    mem_free(address);
    if (found.count == 0) {
        return why_set(why, ERR_CLOSED, "could not resolve its name: %s",
                       gai_strerror(found.error));
    }
    for (uint32_t i = 0; work->socket == NULL && i < found.count; i++) {
        error = fetch_dial(work, &found.items[i], found.count - i);
    }
    if (work->socket == NULL) {
        return why_set(why, ERR_CLOSED, "%s", strerror(error));
    }
    if (work->client != NULL) {
        work->filter = tls_client_filter(work->client, name.host);
        if (work->filter == NULL) {
            return fetch_fail(work, why);
        }
        BIO_push(work->filter, work->socket);
    }
    return ERR_NONE;
}

static BIO *fetch_stream(const struct fetch_work *work)
{
    return work->filter != NULL ? work->filter : work->socket;
}

/* After a read or write that moved nothing: whether to try it again. */
static bool fetch_wait(const struct fetch_work *work)
{
    return BIO_should_retry(fetch_stream(work)) &&
           time(NULL) < work->deadline &&
           BIO_wait(fetch_stream(work), work->deadline, 100) > 0;
}

/* OpenSSL's own client sends HTTP/1.0, which gateways such as Envoy refuse. */
static enum err fetch_send(const struct fetch_work *work, struct why *why)
{
    bool is_default = strcmp(work->port, work->client ? "443" : "80") == 0;
    const char *basic = work->fetch->basic;
    char *request = mem_printf(
        "GET %s HTTP/1.1\r\nHost: %s%s%s%s%s\r\n"
        "User-Agent: tidemark\r\nConnection: close\r\n\r\n",
        work->path, work->host, is_default ? "" : ":",
        is_default ? "" : work->port, basic ? "\r\nAuthorization: Basic " : "",
        basic ? basic : "");
    enum err err = ERR_NONE;

    for (const char *at = request; err == ERR_NONE && *at != '\0';) {
        size_t count;

        if (BIO_write_ex(fetch_stream(work), at, strlen(at), &count)) {
            at += count;
        } else if (!fetch_wait(work)) {
            err = fetch_fail(work, why);
        }
    }
    mem_free(request);
    return err;
}

static enum err fetch_receive(const struct fetch_work *work, http_fetch_cb take,
                              void *arg, struct why *why)
{
    BIO *stream = fetch_stream(work);
    enum err err = ERR_BUSY;

    ERR_clear_error();
    while (err == ERR_BUSY && time(NULL) < work->deadline) {
        char piece[4096];
        size_t count;

        if (BIO_read_ex(stream, piece, sizeof(piece), &count)) {
            err = take(arg, str_sub(piece, count), why);
        } else if (!BIO_should_retry(stream) && ERR_peek_error() == 0) {
            return take(arg, STR_LIT(""), why);
        } else if (!fetch_wait(work)) {
            break;
        }
    }
    return err == ERR_BUSY ? fetch_fail(work, why) : err;
}

static enum err fetch_prepare(struct fetch_work *work, struct why *why)
{
    struct tls_client_options options = {.ca = work->fetch->ca};
    int has_tls;

    if (!OSSL_HTTP_parse_url(work->fetch->url, &has_tls, NULL, &work->host,
                             &work->port, NULL, &work->path, NULL, NULL)) {
        return why_set(why, ERR_INVALID,
                       "it is not a URL such as https://id.example/keys");
    }
    return has_tls ? tls_client_new(&options, &work->client, why) : ERR_NONE;
}

enum err http_fetch(const struct http_fetch *fetch, http_fetch_cb take,
                    void *arg, struct why *why)
{
    struct fetch_work work = {.fetch = fetch,
                              .deadline = time(NULL) + fetch->timeout_s};
    enum err err;

    ERR_clear_error();
    err = fetch_prepare(&work, why);
    if (err == ERR_NONE) {
        err = fetch_connect(&work, why);
    }
    if (err == ERR_NONE) {
        err = fetch_send(&work, why);
    }
    if (err == ERR_NONE) {
        err = fetch_receive(&work, take, arg, why);
    }
    BIO_free_all(fetch_stream(&work));
    tls_client_free(work.client);
    OPENSSL_free(work.host);
    OPENSSL_free(work.port);
    OPENSSL_free(work.path);
    ERR_clear_error();
    if (err) {
        return why_wrap(why, err, "could not fetch %s", fetch->url);
    }
    return ERR_NONE;
}

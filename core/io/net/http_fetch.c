/* http_fetch.c - see http_fetch.h. */
#include "io/net/http_fetch.h"

#include "base/mem.h"
#include "io/net/tls_private.h"

#include <openssl/err.h>
#include <openssl/http.h>
#include <time.h>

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
    if (ERR_SYSTEM_ERROR(ERR_peek_error_data(&detail, NULL))) {
        return why_set(why, ERR_CLOSED, "%s",
                       strerror(ERR_GET_REASON(ERR_peek_error())));
    }
    why_set(why, ERR_CLOSED, "%s", detail);
    return why_wrap(why, ERR_CLOSED, "%s", tls_take_error());
}

static enum err fetch_connect(struct fetch_work *work, struct why *why)
{
    char *address = mem_printf("%s:%s", work->host, work->port);
    size_t bytes = strlen(work->host);
    bool has_brackets = bytes > 2 && work->host[0] == '[';
    char *host = has_brackets ? mem_dup(work->host + 1, bytes - 2)
                              : mem_dupz(work->host);
    bool is_connected;

    work->socket = BIO_new_connect(address);
    is_connected =
        work->socket != NULL &&
        BIO_do_connect_retry(work->socket, work->fetch->timeout_s, 100) > 0;
    if (is_connected && work->client != NULL) {
        work->filter = tls_client_filter(work->client, host);
        is_connected = work->filter != NULL;
    }
    if (work->filter != NULL) {
        BIO_push(work->filter, work->socket);
    }
    mem_free(host);
    mem_free(address);
    return is_connected ? ERR_NONE : fetch_fail(work, why);
}

/* body: has room for one byte more than the limit. */
static enum err fetch_read(const struct fetch_work *work, BIO *stream,
                           size_t expected, char *body, size_t *bytes,
                           struct why *why)
{
    size_t limit = work->fetch->bytes_max;

    while (*bytes <= limit && (expected == 0 || *bytes < expected)) {
        size_t count;

        if (time(NULL) >= work->deadline) {
            return fetch_fail(work, why);
        }
        if (BIO_read_ex(stream, body + *bytes, limit + 1 - *bytes, &count)) {
            *bytes += count;
        } else if (!BIO_should_retry(stream)) {
            break;
        } else if (BIO_wait(stream, work->deadline, 100) <= 0) {
            return fetch_fail(work, why);
        }
    }
    if (*bytes > limit || *bytes < expected) {
        return why_set(why, ERR_CLOSED,
                       "the document is cut off, or larger than %zu bytes",
                       limit);
    }
    body[*bytes] = '\0';
    return ERR_NONE;
}

static enum err fetch_exchange(const struct fetch_work *work, char *body,
                               size_t *bytes, struct why *why)
{
    BIO *bio = work->filter != NULL ? work->filter : work->socket;
    OSSL_HTTP_REQ_CTX *request = OSSL_HTTP_REQ_CTX_new(bio, bio, 0);
    bool is_default = strcmp(work->port, work->client ? "443" : "80") == 0;
    char *host = is_default ? mem_dupz(work->host)
                            : mem_printf("%s:%s", work->host, work->port);
    BIO *stream = NULL;
    enum err err;

    if (request != NULL &&
        OSSL_HTTP_REQ_CTX_set_request_line(request, 0, NULL, NULL,
                                           work->path) &&
        OSSL_HTTP_REQ_CTX_add1_header(request, "Host", host) &&
        OSSL_HTTP_REQ_CTX_add1_header(request, "User-Agent", "tidemark") &&
        OSSL_HTTP_REQ_CTX_set_expected(request, NULL, 0, work->fetch->timeout_s,
                                       0)) {
        OSSL_HTTP_REQ_CTX_set_max_response_length(request,
                                                  work->fetch->bytes_max);
        stream = OSSL_HTTP_REQ_CTX_exchange(request);
    }
    err = stream == NULL ? fetch_fail(work, why)
                         : fetch_read(work, stream,
                                      OSSL_HTTP_REQ_CTX_get_resp_len(request),
                                      body, bytes, why);
    OSSL_HTTP_REQ_CTX_free(request);
    mem_free(host);
    return err;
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

enum err http_fetch(const struct http_fetch *fetch, char **body, size_t *bytes,
                    struct why *why)
{
    struct fetch_work work = {.fetch = fetch,
                              .deadline = time(NULL) + fetch->timeout_s};
    enum err err;

    ERR_clear_error();
    *body = mem_alloc(fetch->bytes_max + 1);
    *bytes = 0;
    err = fetch_prepare(&work, why);
    if (err == ERR_NONE) {
        err = fetch_connect(&work, why);
    }
    if (err == ERR_NONE) {
        err = fetch_exchange(&work, *body, bytes, why);
    }
    BIO_free_all(work.filter != NULL ? work.filter : work.socket);
    tls_client_free(work.client);
    OPENSSL_free(work.host);
    OPENSSL_free(work.port);
    OPENSSL_free(work.path);
    ERR_clear_error();
    if (err) {
        mem_free(*body);
        *body = NULL;
        return why_wrap(why, err, "could not fetch %s", fetch->url);
    }
    return ERR_NONE;
}

/* store_curl.c - sends one HTTP request. The only door to libcurl.
 *
 * The program is not linked with libcurl, which brings some thirty libraries
 * along. Only a broker with tier.url loads it. */
#include "io/store/store_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/clock.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <pthread.h>

#define TRANSFER_LIBRARY "libcurl.so.4"

enum {
    TRANSFER_STALL_S = 30,
    TRANSFER_POLL_MS = 50, /* how soon a cancellation is noticed */
    TRANSFER_BUFFER_BYTES = 256 << 10,
    TRANSFER_TEXT_BYTES_MAX = 512 << 10,
    /* A larger body is sent only after the store has accepted the head. */
    TRANSFER_EXPECT_BYTES = 1 << 20,
};

#define TRANSFER_FUNCTIONS(X)                                                  \
    X(global_init)                                                             \
    X(easy_init)                                                               \
    X(easy_reset)                                                              \
    X(easy_setopt)                                                             \
    X(easy_strerror)                                                           \
    X(easy_cleanup)                                                            \
    X(multi_init)                                                              \
    X(multi_add_handle)                                                        \
    X(multi_perform)                                                           \
    X(multi_poll)                                                              \
    X(multi_info_read)                                                         \
    X(multi_remove_handle)                                                     \
    X(multi_cleanup)                                                           \
    X(slist_append)                                                            \
    X(slist_free_all)

static struct {
#define X(name) __typeof__(curl_##name) *(name);
    TRANSFER_FUNCTIONS(X)
#undef X
} libcurl;

struct store_connection {
    CURLM *multi; /* keeps the sockets */
    CURL *easy;
};

struct transfer {
    struct store *store;
    struct store_exchange *exchange;
    struct store_failure *failure;
    enum err err;      /* why we have ended it */
    uint64_t position; /* in the body */
    struct str unsent; /* the bytes from there on that were read already */
    char *text;        /* from mem_ */
    size_t text_bytes;
    bool is_too_long;
    int64_t progress_us;
    char detail[CURL_ERROR_SIZE];
};

static bool transfer_find_functions(void)
{
    void *library = dlopen(TRANSFER_LIBRARY, RTLD_NOW | RTLD_LOCAL);
    const struct {
        const char *name;
        void *pointer;
    } functions[] = {
#define X(name) {"curl_" #name, (void *)&libcurl.name},
        TRANSFER_FUNCTIONS(X)
#undef X
    };

    for (size_t i = 0; library != NULL && i < ARRAY_COUNT(functions); i++) {
        void *address = dlsym(library, functions[i].name);

        if (address == NULL) {
            return false;
        }
        memcpy(functions[i].pointer, (const void *)&address, sizeof(address));
    }
    return library != NULL;
}

enum err store_load_library(struct why *why)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static bool is_loaded;
    const char *cause = NULL;

    pthread_mutex_lock(&lock);
    if (!is_loaded) {
        if (!transfer_find_functions()) {
            cause = dlerror();
        } else if (libcurl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
            cause = "it did not start";
        }
        is_loaded = cause == NULL;
    }
    pthread_mutex_unlock(&lock);
    return cause == NULL
               ? ERR_NONE
               : why_set(why, ERR_UNSUPPORTED,
                         "S3 needs libcurl 7.66 or later (%s): install the "
                         "package libcurl4, or libcurl on Fedora and RHEL",
                         cause);
}

void store_curl_close(struct store_connection *connection)
{
    if (connection != NULL) {
        libcurl.easy_cleanup(connection->easy);
        (void)libcurl.multi_cleanup(connection->multi);
        mem_free(connection);
    }
}

static enum err transfer_connect(struct store_client *client,
                                 struct store_failure *failure)
{
    struct why why;

    if (store_load_library(&why)) {
        return store_fail(failure, ERR_DISK, "NoLibcurl", "%s", why.text);
    }
    client->connection = MEM_NEW(struct store_connection);
    client->connection->multi = libcurl.multi_init();
    client->connection->easy = libcurl.easy_init();
    if (client->connection->multi == NULL || client->connection->easy == NULL) {
        store_curl_close(client->connection);
        client->connection = NULL;
        return store_fail(failure, ERR_DISK, "NoResources",
                          "out of memory or file descriptors");
    }
    return ERR_NONE;
}

static size_t transfer_read(char *into, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    struct store_body *body = t->exchange->body;
    size_t room = size * count;
    size_t filled = 0;

    while (filled < room && t->position < body->bytes) {
        size_t bytes;

        if (t->unsent.len == 0) {
            t->err = store_read_body(body, t->position, &t->unsent, t->failure);
            if (t->err) {
                return CURL_READFUNC_ABORT;
            }
        }
        bytes = MIN(room - filled, t->unsent.len);
        memcpy(into + filled, t->unsent.ptr, bytes);
        t->unsent = str_sub(t->unsent.ptr + bytes, t->unsent.len - bytes);
        t->position += bytes;
        filled += bytes;
    }
    t->progress_us = clock_now_us();
    return filled;
}

/* libcurl sends a request again if the server had closed the kept connection.
 */
static int transfer_seek(void *arg, curl_off_t position, int origin)
{
    struct transfer *t = arg;

    must(origin == SEEK_SET);
    t->position = (uint64_t)position;
    t->unsent.len = 0;
    return CURL_SEEKFUNC_OK;
}

static size_t transfer_take_line(const char *line, size_t size, size_t count,
                                 void *arg)
{
    struct transfer *t = arg;

    store_answer_take_line(&t->exchange->answer, str_sub(line, size * count));
    return size * count;
}

static size_t transfer_write(const char *from, size_t size, size_t count,
                             void *arg)
{
    struct transfer *t = arg;
    struct store_exchange *exchange = t->exchange;
    size_t bytes = size * count;

    if (bytes == 0) {
        return 0;
    }
    if (exchange->sink != NULL &&
        exchange->answer.status == exchange->sink_status) {
        exchange->answer.sunk_bytes += bytes;
        t->err =
            store_write_sink(exchange->sink, str_sub(from, bytes), t->failure);
        t->progress_us = clock_now_us();
    } else if (t->text_bytes + bytes > TRANSFER_TEXT_BYTES_MAX) {
        t->is_too_long = true;
    } else {
        t->text = mem_realloc(t->text, t->text_bytes + bytes);
        memcpy(t->text + t->text_bytes, from, bytes);
        t->text_bytes += bytes;
    }
    return t->err || t->is_too_long ? 0 : bytes;
}

static struct curl_slist *
transfer_list_headers(const struct store_exchange *exchange)
{
    bool is_large =
        exchange->body != NULL && exchange->body->bytes > TRANSFER_EXPECT_BYTES;
    struct curl_slist *list = libcurl.slist_append(
        NULL, is_large ? "Expect: 100-continue" : "Expect:");

    for (size_t i = 0; list != NULL && i < exchange->header_count; i++) {
        const struct store_header *header = &exchange->headers[i];

        list =
            libcurl.slist_append(list, arena_printf(exchange->arena, "%s: %s",
                                                    header->name, header->value)
                                           .ptr);
    }
    must(list != NULL);
    return list;
}

/* libcurl follows no redirect by default. */
static void transfer_configure(struct transfer *t, CURL *easy,
                               struct curl_slist *headers)
{
    const struct store_exchange *exchange = t->exchange;

#define SET(option, value)                                                     \
    (void)libcurl.easy_setopt(easy, CURLOPT_##option, value)
    SET(URL, exchange->url);
    SET(CUSTOMREQUEST, exchange->method);
    SET(HTTPHEADER, headers);
    SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(USERAGENT, "tidemark");
    SET(PROXY, ""); /* not that of the environment */
    SET(NOSIGNAL, 1L);
#if LIBCURL_VERSION_NUM >= 0x075700
    SET(QUICK_EXIT, 1L); /* a cancellation does not wait for a name server */
#endif
    SET(ERRORBUFFER, t->detail);
    SET(BUFFERSIZE, (long)TRANSFER_BUFFER_BYTES);
    SET(HEADERFUNCTION, transfer_take_line);
    SET(HEADERDATA, t);
    SET(WRITEFUNCTION, transfer_write);
    SET(WRITEDATA, t);
    if (t->store->options.ca != NULL) {
        SET(CAINFO, t->store->options.ca);
        SET(CAPATH, (const char *)NULL);
    }
    if (exchange->body != NULL) {
        SET(UPLOAD, 1L);
        SET(UPLOAD_BUFFERSIZE, (long)TRANSFER_BUFFER_BYTES);
        SET(INFILESIZE_LARGE, (curl_off_t)exchange->body->bytes);
        SET(READFUNCTION, transfer_read);
        SET(READDATA, t);
        SET(SEEKFUNCTION, transfer_seek);
        SET(SEEKDATA, t);
    }
}

/* Runs until the transfer ends, or sets t->err. */
static CURLcode transfer_run(struct transfer *t, CURLM *multi)
{
    int running;
    int queued;

    t->progress_us = clock_now_us();
    while (libcurl.multi_perform(multi, &running) == CURLM_OK) {
        if (running == 0 || t->err) {
            const CURLMsg *message = libcurl.multi_info_read(multi, &queued);

            return message != NULL ? message->data.result : CURLE_FAILED_INIT;
        }
        t->err = store_check_cancel(t->store, t->failure);
        if (!t->err && clock_now_us() - t->progress_us >
                           (int64_t)TRANSFER_STALL_S * CLOCK_SECOND_US) {
            t->err = store_fail(t->failure, ERR_DISK, "Timeout",
                                "no progress for %d s; check the server, the "
                                "network and %s",
                                TRANSFER_STALL_S, t->exchange->setting);
        }
        if (t->err || libcurl.multi_poll(multi, NULL, 0, TRANSFER_POLL_MS,
                                         NULL) != CURLM_OK) {
            break;
        }
    }
    return CURLE_FAILED_INIT;
}

static enum err transfer_explain(const struct transfer *t, CURLcode result)
{
    const char *detail =
        t->detail[0] != '\0' ? t->detail : libcurl.easy_strerror(result);
    const char *setting = t->exchange->setting;

    switch (result) {
    case CURLE_COULDNT_RESOLVE_HOST:
        return store_fail(t->failure, ERR_DISK, "UnknownHost",
                          "the host's name is unknown; correct %s, or check "
                          "the name server",
                          setting);
    case CURLE_COULDNT_CONNECT:
        return store_fail(t->failure, ERR_DISK, "NoConnection",
                          "could not connect; start the server, or correct the "
                          "host and port of %s",
                          setting);
    case CURLE_PEER_FAILED_VERIFICATION:
        return store_fail(t->failure, ERR_DISK, "UntrustedCertificate",
                          "the server's certificate is not trusted; put its CA "
                          "into tier.ca, and check the host of %s and this "
                          "machine's clock (%s)",
                          setting, detail);
    case CURLE_SSL_CACERT_BADFILE:
        return store_fail(t->failure, ERR_DISK, "UnreadableCA",
                          "could not read the CAs; %s (%s)",
                          t->store->options.ca != NULL
                              ? "tier.ca must name a readable PEM file"
                              : "install the package ca-certificates, or set "
                                "tier.ca",
                          detail);
    case CURLE_SSL_CONNECT_ERROR:
        return store_fail(t->failure, ERR_DISK, "NoTLS",
                          "the TLS handshake failed; check that the port of %s "
                          "serves HTTPS (%s)",
                          setting, detail);
    default:
        return store_fail(
            t->failure, ERR_DISK, "ConnectionLost",
            "the answer is missing or incomplete; if it lasts, "
            "check the server, and the scheme and port of %s (%s)",
            setting, detail);
    }
}

enum err store_curl_send(struct store_client *client,
                         struct store_exchange *exchange,
                         struct store_failure *failure)
{
    struct transfer t = {
        .store = client->store, .exchange = exchange, .failure = failure};
    CURLcode result = CURLE_FAILED_INIT;
    struct store_connection *connection;
    struct curl_slist *headers;

    if (client->connection == NULL && transfer_connect(client, failure)) {
        return ERR_DISK;
    }
    connection = client->connection;
    must(connection != NULL);
    headers = transfer_list_headers(exchange);
    transfer_configure(&t, connection->easy, headers);
    if (libcurl.multi_add_handle(connection->multi, connection->easy) ==
        CURLM_OK) {
        result = transfer_run(&t, connection->multi);
        (void)libcurl.multi_remove_handle(connection->multi, connection->easy);
    }
    libcurl.easy_reset(connection->easy);
    libcurl.slist_free_all(headers);
    exchange->answer.text =
        arena_str(exchange->arena, t.text == NULL || t.is_too_long
                                       ? STR_LIT("")
                                       : str_sub(t.text, t.text_bytes));
    mem_free(t.text);
    /* A server may refuse an upload and close the connection in its middle. */
    if (t.err || result == CURLE_OK || t.is_too_long ||
        exchange->answer.status >= STORE_HTTP_REDIRECT) {
        return t.err;
    }
    return transfer_explain(&t, result);
}

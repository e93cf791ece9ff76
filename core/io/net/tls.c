/* tls.c - moves records between a socket and OpenSSL.
 *
 * OpenSSL's own socket layer makes a system call for each record of 16 KiB, or
 * two. So it gets a BIO over memory: one recv() or send() moves 64 KiB through
 * a buffer on the stack, and only a remainder is copied to the heap.
 *
 * Invariant: between calls no buffer is lent, and an empty one has no memory.
 */
#include "io/net/tls_private.h"

#include "base/mem.h"
#include "base/must.h"

#include <errno.h>
#include <openssl/err.h>
#include <pthread.h>
#include <sys/socket.h>

enum {
    RECORD_BYTES = 17 * 1024, /* a full one, with its header and tag */
    BUFFER_BYTES = TLS_WRITE_BYTES_MAX + 1024,
    /* Key updates and alerts cost time and carry no data. A peer may cause so
     * many steps, and one more for each KiB of data. */
    CHATTER_MAX = 64,
};

/* AES-128-GCM comes first, because it is the fastest with AES instructions. */
static const char tls_suites[] =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
    "TLS_CHACHA20_POLY1305_SHA256";
static const char tls_1_2_ciphers[] =
    "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:"
    "ECDHE+AESGCM:ECDHE+CHACHA20";

static size_t records_count(const struct tls_records *records)
{
    return records->end - records->at;
}

/* Moves the rest into memory of its own, with room for more bytes. */
static void records_move(struct tls_records *records, size_t room)
{
    size_t count = records_count(records);
    uint8_t *bytes = count == 0 && room == 0 ? NULL : mem_alloc(count + room);

    if (count > 0) {
        must(records->bytes != NULL);
        memcpy(bytes, records->bytes + records->at, count);
    }
    if (!records->is_lent) {
        mem_free(records->bytes);
    }
    *records = (struct tls_records){
        .bytes = bytes, .end = count, .capacity = count + room};
}

static void records_add(struct tls_records *records, const void *bytes,
                        size_t count)
{
    if (count == 0) {
        return;
    }
    if (records->capacity - records->end < count) {
        records_move(records, count + records_count(records));
    }
    memcpy(records->bytes + records->end, bytes, count);
    records->end += count;
}

/* Restores the invariant. */
static void records_settle(struct tls_records *records)
{
    if (records->is_lent || records_count(records) == 0) {
        records_move(records, 0);
    }
}

static int tls_bio_read(BIO *bio, char *into, size_t capacity, size_t *count)
{
    struct tls *tls = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    *count = 0;
    if (tls->chatter > CHATTER_MAX + (tls->data_bytes >> 10)) {
        return 0;
    }
    *count = MIN(capacity, records_count(&tls->in));
    if (*count == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(into, tls->in.bytes + tls->in.at, *count);
    tls->in.at += *count;
    return 1;
}

static int tls_bio_write(BIO *bio, const char *bytes, size_t count,
                         size_t *written)
{
    struct tls *tls = BIO_get_data(bio);

    records_add(&tls->out, bytes, count);
    *written = count;
    return 1;
}

static long tls_bio_control(BIO *bio, int command, long number, void *arg)
{
    (void)bio;
    (void)number;
    (void)arg;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *tls_bio_method;

static void tls_bio_make_method(void)
{
    tls_bio_method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "tidemark");
    must(tls_bio_method != NULL);
    BIO_meth_set_read_ex(tls_bio_method, tls_bio_read);
    BIO_meth_set_write_ex(tls_bio_method, tls_bio_write);
    BIO_meth_set_ctrl(tls_bio_method, tls_bio_control);
}

static void tls_count_chatter(const SSL *ssl, int where, int value)
{
    struct tls *tls = BIO_get_data(SSL_get_rbio(ssl));

    (void)value;
    if (tls->is_established && (where & (SSL_CB_LOOP | SSL_CB_ALERT)) != 0) {
        tls->chatter++;
    }
}

enum err tls_context_new(SSL_CTX **out, struct why *why)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());

    if (context == NULL ||
        (SSL_CTX_get_min_proto_version(context) < TLS1_2_VERSION &&
         !SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION)) ||
        !SSL_CTX_set_ciphersuites(context, tls_suites) ||
        !SSL_CTX_set_cipher_list(context, tls_1_2_ciphers)) {
        SSL_CTX_free(context);
        return why_set(why, ERR_INVALID,
                       "OpenSSL does not allow TLS 1.2 or 1.3 with AES-GCM "
                       "(%s): check this machine's openssl.cnf",
                       tls_take_error());
    }
    /* Without resumption, each connection is checked against today's files. */
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                     SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_mode(context,
                     SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    *out = context;
    return ERR_NONE;
}

struct tls *tls_new(SSL_CTX *context, int fd)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct tls *tls = MEM_NEW(struct tls);
    BIO *bio;

    pthread_once(&once, tls_bio_make_method);
    bio = BIO_new(tls_bio_method);
    tls->ssl = SSL_new(context);
    tls->fd = fd;
    tls->first_byte = -1;
    must(bio != NULL && tls->ssl != NULL);
    BIO_set_data(bio, tls);
    SSL_set_bio(tls->ssl, bio, bio);
    SSL_set_info_callback(tls->ssl, tls_count_chatter);
    return tls;
}

const char *tls_take_error(void)
{
    const char *text = ERR_reason_error_string(ERR_peek_error());

    ERR_clear_error();
    return text == NULL ? "unknown error" : text;
}

/* Notes the end of the input, unless OpenSSL only waits for more of it. */
static void tls_note_result(struct tls *tls, int result)
{
    int kind = SSL_get_error(tls->ssl, result);

    if (kind != SSL_ERROR_WANT_READ) {
        tls->end = kind == SSL_ERROR_ZERO_RETURN ? TLS_CLOSED : TLS_FAILED;
        tls->error = ERR_peek_error();
        ERR_clear_error();
    }
}

static void tls_note_first_byte(struct tls *tls)
{
    if (tls->first_byte < 0 && records_count(&tls->in) > 0) {
        tls->first_byte = tls->in.bytes[tls->in.at];
    }
}

/* Lends the buffer to tls->in, which is empty, and fills it from the socket. */
static void tls_receive(struct tls *tls, uint8_t *buffer, size_t capacity)
{
    ssize_t count;

    tls->is_socket_empty = true;
    if (tls->fd < 0) {
        return;
    }
    do {
        count = recv(tls->fd, buffer, capacity, 0);
    } while (count < 0 && errno == EINTR);
    if (count > 0) {
        tls->in = (struct tls_records){
            .bytes = buffer, .end = (size_t)count, .is_lent = true};
        tls->is_socket_empty = (size_t)count < capacity;
        tls_note_first_byte(tls);
    } else if (count == 0 || errno != EAGAIN) {
        tls->end = TLS_CLOSED;
        tls->system_error = count == 0 ? 0 : errno;
    }
}

enum tls_status tls_flush(struct tls *tls)
{
    struct tls_records *out = &tls->out;
    enum tls_status status = TLS_DONE;

    while (tls->fd >= 0 && status == TLS_DONE && records_count(out) > 0) {
        ssize_t sent =
            send(tls->fd, out->bytes + out->at, records_count(out),
                 MSG_NOSIGNAL | (tls->has_more_output ? MSG_MORE : 0));

        if (sent >= 0) {
            out->at += (size_t)sent;
        } else if (errno == EAGAIN) {
            status = TLS_WANT_WRITE;
        } else if (errno != EINTR) {
            tls->system_error = errno;
            status = TLS_CLOSED;
        }
    }
    records_settle(out);
    return status;
}

/* Gives OpenSSL the bytes that have come. */
static void tls_continue_handshake(struct tls *tls)
{
    uint8_t buffer[RECORD_BYTES];
    int result;

    if (records_count(&tls->in) == 0) {
        tls_receive(tls, buffer, sizeof(buffer));
    }
    if (tls->first_byte >= 0 && tls->first_byte != SSL3_RT_HANDSHAKE &&
        tls->first_byte != SSL3_RT_ALERT) {
        tls->end = TLS_FAILED; /* an alert would only confuse this peer */
    }
    if (tls->end == TLS_DONE) {
        ERR_clear_error();
        result = SSL_do_handshake(tls->ssl);
        tls->is_established = result == 1;
        if (result != 1) {
            tls_note_result(tls, result);
        }
    }
    records_settle(&tls->in);
}

enum tls_status tls_handshake(struct tls *tls)
{
    enum tls_status status;

    if (!tls->is_established && tls->end == TLS_DONE) {
        tls_continue_handshake(tls);
    }
    status = tls_flush(tls); /* also the alert of a failure */
    if (tls->end != TLS_DONE) {
        return tls->end;
    }
    return status == TLS_DONE && !tls->is_established ? TLS_WANT_READ : status;
}

static bool tls_has_buffered(const struct tls *tls)
{
    return records_count(&tls->in) > 0 || SSL_pending(tls->ssl) > 0;
}

bool tls_has_input(const struct tls *tls)
{
    return tls->end != TLS_DONE || tls_has_buffered(tls);
}

bool tls_may_have_input(const struct tls *tls)
{
    return !tls->is_socket_empty || tls_has_input(tls);
}

/* Decrypts buffered records. Gives the number of bytes. */
static size_t tls_decrypt(struct tls *tls, uint8_t *into, size_t capacity)
{
    size_t total = 0;

    while (total < capacity && tls->end == TLS_DONE && tls_has_buffered(tls)) {
        size_t count;

        if (SSL_read_ex(tls->ssl, into + total, capacity - total, &count)) {
            total += count;
        } else {
            tls_note_result(tls, 0);
        }
    }
    tls->data_bytes += total;
    records_settle(&tls->in);
    return total;
}

enum tls_status tls_read(struct tls *tls, void *into, size_t capacity,
                         size_t *bytes)
{
    uint8_t buffer[BUFFER_BYTES];

    must(tls->is_established && capacity > 0);
    ERR_clear_error();
    *bytes = tls_decrypt(tls, into, capacity);
    if (*bytes == 0 && tls->end == TLS_DONE) {
        /* More than the caller takes would have to be copied to the heap. */
        tls_receive(tls, buffer,
                    MIN(MAX(capacity, (size_t)RECORD_BYTES), sizeof(buffer)));
        *bytes = tls_decrypt(tls, into, capacity);
    }
    if (*bytes > 0) {
        return TLS_DONE;
    }
    return tls->end == TLS_DONE ? TLS_WANT_READ : tls->end;
}

void tls_set_more(struct tls *tls, bool has_more)
{
    tls->has_more_output = has_more;
}

enum tls_status tls_write(struct tls *tls, const void *bytes, size_t count)
{
    uint8_t buffer[BUFFER_BYTES];
    size_t written;

    must(tls->is_established && count > 0 && count <= TLS_WRITE_BYTES_MAX);
    if (tls->out.bytes == NULL) {
        tls->out = (struct tls_records){
            .bytes = buffer, .capacity = sizeof(buffer), .is_lent = true};
    }
    if (!SSL_write_ex(tls->ssl, bytes, count, &written)) {
        tls->error = tls->end == TLS_FAILED ? tls->error : ERR_peek_error();
        tls->end = TLS_FAILED;
        ERR_clear_error();
        records_settle(&tls->out);
        return TLS_FAILED;
    }
    tls->data_bytes += count;
    return tls_flush(tls);
}

void tls_feed(struct tls *tls, const void *bytes, size_t count)
{
    records_add(&tls->in, bytes, count);
    tls_note_first_byte(tls);
}

char *tls_take_output(struct tls *tls, size_t *count)
{
    char *bytes = (char *)tls->out.bytes;

    must(tls->fd < 0 && tls->out.at == 0);
    *count = tls->out.end;
    tls->out = (struct tls_records){0};
    return bytes;
}

bool tls_is_established(const struct tls *tls)
{
    return tls->is_established;
}

int tls_first_byte(const struct tls *tls)
{
    return tls->first_byte;
}

void tls_shutdown(struct tls *tls)
{
    if (tls->is_established && tls->end != TLS_FAILED &&
        (SSL_get_shutdown(tls->ssl) & SSL_SENT_SHUTDOWN) == 0) {
        SSL_shutdown(tls->ssl);
        ERR_clear_error();
    }
}

void tls_free(struct tls *tls)
{
    if (tls == NULL) {
        return;
    }
    if (records_count(&tls->out) == 0) {
        tls_shutdown(tls);
        tls->has_more_output = false;
        (void)!tls_flush(tls);
    }
    SSL_free(tls->ssl);
    mem_free(tls->in.bytes);
    mem_free(tls->out.bytes);
    mem_free(tls->host);
    mem_free(tls);
}

/* link_tls.c - TLS 1.3 with an external pre-shared key (RFC 8446, 2.2).
 *
 * There are no certificates: an acceptor has none to offer, and a dialler
 * trusts none. The key exchange includes ECDHE, so a secret that leaks later
 * does not open recorded traffic. OpenSSL's TLS is set up for the first link
 * that needs it.
 *
 * An acceptor with two secrets must choose one before it can check the dialler.
 * Older versions refuse any other identity of a key, but they ignore ALPN (RFC
 * 7301), so a dialler names its key there. */
#include "net/link_private.h"

#include "base/mem.h"
#include "base/must.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

enum { STAGED_BYTES = 64 << 10 };

static const unsigned char tls_identity[] = {'t', 'i', 'd', 'e',
                                             'm', 'a', 'r', 'k'};
static const char tls_suite[] = "TLS_AES_128_GCM_SHA256";
static const unsigned char tls_suite_id[] = {0x13, 0x01};

struct link_tls {
    SSL *ssl;
    uint8_t *staged; /* taken from the queue, not yet written; NULL: none */
    size_t staged_bytes;
};

/* OpenSSL takes a pre-shared key in the form of a session. */
static SSL_SESSION *tls_session(SSL *ssl)
{
    const struct link *link = SSL_get_app_data(ssl);
    SSL_SESSION *session = SSL_SESSION_new();

    must(session != NULL);
    must(SSL_SESSION_set1_master_key(session, link->key.tls, LINK_KEY_BYTES));
    must(SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, tls_suite_id)));
    must(SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION));
    return session;
}

static int tls_offer_key(SSL *ssl, const EVP_MD *digest,
                         const unsigned char **identity, size_t *bytes,
                         SSL_SESSION **session)
{
    (void)digest;
    *identity = tls_identity;
    *bytes = sizeof(tls_identity);
    *session = tls_session(ssl);
    return 1;
}

static int tls_find_key(SSL *ssl, const unsigned char *identity, size_t bytes,
                        SSL_SESSION **session)
{
    bool is_ours = str_eq(str_sub(identity, bytes),
                          str_sub(tls_identity, sizeof(tls_identity)));

    *session = is_ours ? tls_session(ssl) : NULL;
    return 1;
}

static void tls_name_key(SSL *ssl, const struct link_key *key)
{
    uint8_t names[1 + LINK_KEY_BYTES] = {LINK_KEY_BYTES};

    memcpy(names + 1, key->name, LINK_KEY_BYTES);
    must(SSL_set_alpn_protos(ssl, names, sizeof(names)) == 0);
}

/* A dialler that names no key is an older version, with the old secret. */
/* NOLINTNEXTLINE(readability-non-const-parameter): OpenSSL's signature */
static int tls_choose_key(SSL *ssl, int *alert, void *arg)
{
    struct link *link = SSL_get_app_data(ssl);
    struct link_keys keys = link_secret_keys(link->hub);
    const unsigned char *names;
    size_t bytes;
    bool is_current =
        SSL_client_hello_get0_ext(
            ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &names,
            &bytes) &&
        bytes >= LINK_KEY_BYTES &&
        digest_eq(names + bytes - LINK_KEY_BYTES, keys.current.name);

    (void)alert;
    (void)arg;
    link->key = is_current ? keys.current : keys.old;
    return SSL_CLIENT_HELLO_SUCCESS;
}

/* NULL: the machine's configuration of OpenSSL does not allow it. */
static SSL_CTX *tls_context_new(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());

    if (context == NULL ||
        !SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) ||
        !SSL_CTX_set_ciphersuites(context, tls_suite)) {
        SSL_CTX_free(context);
        return NULL;
    }
    SSL_CTX_set_psk_use_session_callback(context, tls_offer_key);
    SSL_CTX_set_psk_find_session_callback(context, tls_find_key);
    SSL_CTX_set_client_hello_cb(context, tls_choose_key, NULL);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_read_ahead(context, 1);
    /* Frames have lengths, so a stream that is cut short is noticed anyway. */
    SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
    return context;
}

static bool tls_open(struct link *link)
{
    struct link_hub *hub = link->hub;
    SSL *ssl;

    if (hub->tls == NULL) {
        hub->tls = tls_context_new();
    }
    if (hub->tls == NULL) {
        return false;
    }
    ssl = SSL_new(hub->tls);
    must(ssl != NULL && SSL_set_fd(ssl, link->fd));
    SSL_set_app_data(ssl, link);
    if (link_is_dialled(link)) {
        tls_name_key(ssl, &link->key);
        SSL_set_verify(ssl, SSL_VERIFY_PEER, NULL);
        SSL_set_connect_state(ssl);
    } else {
        SSL_set_accept_state(ssl);
    }
    link->tls = MEM_NEW(struct link_tls);
    link->tls->ssl = ssl;
    link->stage = STAGE_SECURING;
    return true;
}

/* Versions of OpenSSL answer a wrong key with different alerts. */
static enum link_fault tls_fault(void)
{
    switch (ERR_GET_REASON(ERR_peek_error())) {
    case SSL_R_BINDER_DOES_NOT_VERIFY:
    case SSL_R_SSLV3_ALERT_ILLEGAL_PARAMETER:
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
        return LINK_WRONG_SECRET;
    case SSL_R_NO_PROTOCOLS_AVAILABLE:
    case SSL_R_NO_CIPHERS_AVAILABLE:
        return LINK_TLS_FORBIDDEN;
    default:
        return LINK_MALFORMED;
    }
}

/* After a call that did not succeed: fails the link, unless the call only has
 * to wait for the socket. */
static void tls_check(struct link *link, int result)
{
    int error = errno;

    switch (SSL_get_error(link->tls->ssl, result)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
        return;
    case SSL_ERROR_SSL:
        link_fail(link, tls_fault(), 0);
        break;
    case SSL_ERROR_SYSCALL:
        link_fail(link, LINK_CLOSED, error);
        break;
    default:
        link_close(link);
    }
    ERR_clear_error();
}

void link_tls_secure(struct link *link)
{
    int result;

    if (link->tls == NULL && !tls_open(link)) {
        link_fail(link, LINK_TLS_FORBIDDEN, 0);
        return;
    }
    ERR_clear_error();
    result = SSL_do_handshake(link->tls->ssl);
    if (result != 1) {
        tls_check(link, result);
        link_watch(link,
                   SSL_want_write(link->tls->ssl) ? UV_WRITABLE : UV_READABLE);
    } else if (SSL_session_reused(link->tls->ssl)) {
        link_prove(link);
    } else {
        link_fail(link, LINK_WRONG_SECRET, 0); /* the key was not used */
    }
}

size_t link_tls_read(struct link *link, uint8_t *into, size_t capacity)
{
    size_t bytes;

    ERR_clear_error();
    if (SSL_read_ex(link->tls->ssl, into, capacity, &bytes) != 1) {
        tls_check(link, 0);
        return 0;
    }
    return bytes;
}

bool link_tls_has_input(const struct link *link)
{
    return link->tls != NULL && SSL_has_pending(link->tls->ssl);
}

/* A write that has to wait is repeated with the same memory, as OpenSSL
 * requires. */
bool link_tls_flush(struct link *link)
{
    struct link_tls *tls = link->tls;

    while (tls->staged != NULL || !list_is_empty(&link->queue)) {
        size_t written;

        if (tls->staged == NULL) {
            size_t bytes = MIN(link->queued_bytes, (size_t)STAGED_BYTES);

            tls->staged = mem_alloc(bytes);
            tls->staged_bytes = link_out_take(link, tls->staged, bytes);
        }
        if (link->stage == STAGE_CLOSED) {
            return false;
        }
        ERR_clear_error();
        if (!SSL_write_ex(tls->ssl, tls->staged, tls->staged_bytes, &written)) {
            tls_check(link, 0);
            return false;
        }
        mem_free(tls->staged);
        tls->staged = NULL;
    }
    return true;
}

void link_tls_binding(const struct link *link, uint8_t out[LINK_KEY_BYTES])
{
    static const char label[] = "EXPORTER-Channel-Binding"; /* RFC 9266 */

    memset(out, 0, LINK_KEY_BYTES);
    if (link->tls != NULL) {
        must(SSL_export_keying_material(link->tls->ssl, out, LINK_KEY_BYTES,
                                        label, strlen(label), NULL, 0, 0) == 1);
    }
}

void link_tls_free(struct link *link)
{
    if (link->tls != NULL) {
        SSL_free(link->tls->ssl);
        mem_free(link->tls->staged);
        mem_free(link->tls);
        link->tls = NULL;
    }
}

void link_tls_free_context(struct link_hub *hub)
{
    SSL_CTX_free(hub->tls);
}

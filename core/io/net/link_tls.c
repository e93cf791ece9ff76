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
#include "io/net/link_private.h"

#include "base/must.h"
#include "io/net/tls_private.h"

#include <openssl/err.h>

static const unsigned char tls_identity[] = {'t', 'i', 'd', 'e',
                                             'm', 'a', 'r', 'k'};
static const char tls_suite[] = "TLS_AES_128_GCM_SHA256";
static const unsigned char tls_suite_id[] = {0x13, 0x01};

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
static SSL_CTX *tls_context_of_links(void)
{
    SSL_CTX *context;

    if (tls_context_new(&context, NULL)) {
        return NULL;
    }
    if (!SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) ||
        !SSL_CTX_set_ciphersuites(context, tls_suite)) {
        SSL_CTX_free(context);
        return NULL;
    }
    SSL_CTX_set_psk_use_session_callback(context, tls_offer_key);
    SSL_CTX_set_psk_find_session_callback(context, tls_find_key);
    SSL_CTX_set_client_hello_cb(context, tls_choose_key, NULL);
    /* A link's socket is closed before its TLS is freed. Frames have lengths,
     * so a stream that is cut short is noticed anyway. */
    SSL_CTX_set_quiet_shutdown(context, 1);
    return context;
}

static bool tls_open(struct link *link)
{
    struct link_hub *hub = link->hub;
    SSL *ssl;

    if (hub->tls == NULL) {
        hub->tls = tls_context_of_links();
    }
    if (hub->tls == NULL) {
        return false;
    }
    link->tls = tls_new(hub->tls, link->fd);
    ssl = link->tls->ssl;
    SSL_set_app_data(ssl, link);
    if (link_is_dialled(link)) {
        tls_name_key(ssl, &link->key);
        SSL_set_verify(ssl, SSL_VERIFY_PEER, NULL);
        SSL_set_connect_state(ssl);
    } else {
        SSL_set_accept_state(ssl);
    }
    link->stage = STAGE_SECURING;
    return true;
}

/* Versions of OpenSSL answer a wrong key with different alerts. */
static enum link_fault tls_fault(const struct tls *tls)
{
    switch (ERR_GET_REASON(tls->error)) {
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

/* Fails the link, unless the call only has to wait for the socket. Returns
 * whether the call is done. */
static bool tls_check(struct link *link, enum tls_status status)
{
    if (status == TLS_FAILED) {
        link_fail(link, tls_fault(link->tls), 0);
    } else if (status == TLS_CLOSED) {
        link_fail(link, LINK_CLOSED, link->tls->system_error);
    }
    return status == TLS_DONE;
}

void link_tls_secure(struct link *link)
{
    enum tls_status status;

    if (link->tls == NULL && !tls_open(link)) {
        link_fail(link, LINK_TLS_FORBIDDEN, 0);
        return;
    }
    status = tls_handshake(link->tls);
    if (!tls_check(link, status)) {
        link_watch(link, status == TLS_WANT_WRITE ? UV_WRITABLE : UV_READABLE);
    } else if (SSL_session_reused(link->tls->ssl)) {
        link_prove(link);
    } else {
        link_fail(link, LINK_WRONG_SECRET, 0); /* the key was not used */
    }
}

size_t link_tls_read(struct link *link, uint8_t *into, size_t capacity)
{
    size_t bytes;

    tls_check(link, tls_read(link->tls, into, capacity, &bytes));
    return bytes;
}

bool link_tls_has_input(const struct link *link)
{
    return link->tls != NULL && tls_has_input(link->tls);
}

bool link_tls_flush(struct link *link)
{
    uint8_t buffer[TLS_WRITE_BYTES_MAX];
    enum tls_status status = tls_flush(link->tls);

    while (status == TLS_DONE && !list_is_empty(&link->queue)) {
        size_t bytes = link_out_take(link, buffer,
                                     MIN(link->queued_bytes, sizeof(buffer)));

        if (bytes == 0) {
            return false;
        }
        status = tls_write(link->tls, buffer, bytes);
    }
    return tls_check(link, status);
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
    tls_free(link->tls);
    link->tls = NULL;
}

void link_tls_free_context(struct link_hub *hub)
{
    SSL_CTX_free(hub->tls);
}

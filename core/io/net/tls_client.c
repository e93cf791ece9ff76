/* tls_client.c - see tls_client.h. */
#include "io/net/tls_client.h"

#include "base/mem.h"
#include "io/net/tls_pem.h"
#include "io/net/tls_private.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <unistd.h>

struct tls_client {
    SSL_CTX *context;
};

/* OpenSSL seeks the CAs in a folder of the distribution that compiled it. The
 * static program also runs on distributions that lack this folder. */
static void client_trust_system(SSL_CTX *context)
{
    static const char *const bundles[] = {
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/certs/ca-certificates.crt", /* Debian, Ubuntu, Arch */
        "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/ssl/cert.pem",
    };

    SSL_CTX_set_default_verify_paths(context);
    if (getenv("SSL_CERT_FILE") != NULL || getenv("SSL_CERT_DIR") != NULL ||
        access(X509_get_default_cert_file(), F_OK) == 0 ||
        access(X509_get_default_cert_dir(), F_OK) == 0) {
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(bundles); i++) {
        if (SSL_CTX_load_verify_file(context, bundles[i]) == 1) {
            break;
        }
    }
    ERR_clear_error();
}

static enum err client_trust(SSL_CTX *context, const char *ca, struct why *why)
{
    STACK_OF(X509) * authorities;

    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    if (ca == NULL) {
        client_trust_system(context);
        return ERR_NONE;
    }
    if (tls_pem_certificates((struct tls_pem){.name = ca}, &authorities, why)) {
        return ERR_INVALID;
    }
    tls_pem_trust(context, authorities);
    tls_pem_free(authorities);
    return ERR_NONE;
}

enum err tls_client_new(const struct tls_client_options *options,
                        struct tls_client **out, struct why *why)
{
    struct tls_pem chain = {.name = options->cert};
    struct tls_pem key = {.name = options->key == NULL ? options->cert
                                                       : options->key};
    SSL_CTX *context;

    if (tls_context_new(&context, why)) {
        return ERR_INVALID;
    }
    if (client_trust(context, options->ca, why) ||
        (options->cert != NULL &&
         tls_pem_identify(context, chain, key, NULL, why))) {
        SSL_CTX_free(context);
        return ERR_INVALID;
    }
    *out = MEM_NEW(struct tls_client);
    (*out)->context = context;
    return ERR_NONE;
}

void tls_client_free(struct tls_client *client)
{
    if (client != NULL) {
        SSL_CTX_free(client->context);
        mem_free(client);
    }
}

/* False: no certificate can have this name. */
static bool client_expect(SSL *ssl, char *host)
{
    X509_VERIFY_PARAM *check = SSL_get0_param(ssl);
    size_t bytes = strlen(host);

    if (X509_VERIFY_PARAM_set1_ip_asc(check, host)) {
        return true; /* SNI is only for names */
    }
    if (bytes > 0 && host[bytes - 1] == '.') {
        host[--bytes] = '\0';
    }
    /* OpenSSL checks nothing for an empty name, and takes a leading dot for a
     * wildcard. */
    X509_VERIFY_PARAM_set_hostflags(check,
                                    X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    return bytes > 0 && host[0] != '.' &&
           X509_VERIFY_PARAM_set1_host(check, host, bytes) &&
           SSL_set_tlsext_host_name(ssl, host);
}

struct tls *tls_client_connect(struct tls_client *client, int fd,
                               const char *host)
{
    struct tls *tls = tls_new(client->context, fd);

    tls->host = mem_dupz(host);
    SSL_set_connect_state(tls->ssl);
    if (!client_expect(tls->ssl, tls->host)) {
        SSL_set_verify_result(tls->ssl, X509_V_ERR_HOSTNAME_MISMATCH);
        tls->end = TLS_FAILED;
    }
    ERR_clear_error();
    return tls;
}

BIO *tls_client_filter(struct tls_client *client, char *host)
{
    BIO *filter = BIO_new_ssl(client->context, 1);
    SSL *ssl = NULL;

    if (filter == NULL || BIO_get_ssl(filter, &ssl) != 1 ||
        !client_expect(ssl, host)) {
        BIO_free(filter);
        return NULL;
    }
    SSL_set_quiet_shutdown(ssl, 1);
    SSL_set_options(ssl, SSL_OP_IGNORE_UNEXPECTED_EOF);
    return filter;
}

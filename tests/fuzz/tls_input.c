/* tls_input.c - fuzzes what reaches TLS from outside: a client's first bytes in
 * pieces, PEM files, and the names in a client's certificate.
 *
 * The first byte is the size of the pieces. */
#include "base/mem.h"
#include "base/must.h"
#include "base/text.h"
#include "io/net/tls_pem.h"
#include "io/net/tls_principal.h"
#include "io/net/tls_private.h"
#include "io/net/tls_server.h"

#include <openssl/err.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

enum { NOW_MS = 1000 };

static struct tls_server *the_server(void)
{
    static const struct tls_config config = {0};
    static struct tls_server *server;
    struct arena arena = {0};
    struct tls_pair ca;

    if (server == NULL) {
        must(!tls_ca_create("fuzz", NOW_MS, &arena, &ca, NULL));
        must(!tls_server_new(&config, "FUZZ", &server, NULL));
        must(!tls_server_set_ca(server, &ca, NULL, 0, NULL));
        arena_reset(&arena);
    }
    return server;
}

static void as_client(struct str input, size_t piece)
{
    struct sockaddr_storage local = {.ss_family = AF_INET};
    enum tls_status status = TLS_WANT_READ;
    struct why why = {""};
    struct tls *tls;

    must(!tls_server_accept(the_server(), -1, &local, NOW_MS, &tls, NULL));
    for (size_t at = 0; at < input.len && status == TLS_WANT_READ;
         at += piece) {
        size_t count;

        tls_feed(tls, input.ptr + at, MIN(piece, input.len - at));
        status = tls_handshake(tls);
        mem_free(tls_take_output(tls, &count));
    }
    must(status != TLS_DONE);
    tls_explain(tls, &why);
    must(why.text[0] != '\0');
    tls_free(tls);
}

static void name_principals(const X509 *certificate)
{
    for (int kind = TLS_PRINCIPAL_CN; kind <= TLS_PRINCIPAL_URI; kind++) {
        char *name = NULL;

        if (!tls_principal_of(certificate, (enum tls_principal)kind, &name,
                              NULL)) {
            must(name[0] != '\0' && strlen(name) <= TLS_PRINCIPAL_BYTES_MAX);
            must(text_is_utf8(str_of(name)) && strchr(name, '\n') == NULL);
        }
        mem_free(name);
    }
}

static void as_file(struct str input)
{
    struct tls_pem pem = {"input", input};
    STACK_OF(X509) *certificates = NULL;
    EVP_PKEY *key = NULL;

    if (!tls_pem_certificates(pem, &certificates, NULL)) {
        struct tls_expiry expiry = tls_pem_expiry(certificates);

        must(expiry.end_ms > 0 && expiry.due_ms <= expiry.end_ms);
        name_principals(sk_X509_value(certificates, 0));
    }
    must(tls_pem_key(pem, &key, NULL) || key != NULL);
    EVP_PKEY_free(key);
    tls_pem_free(certificates);
}

static void as_certificate(struct str input)
{
    const unsigned char *at = (const unsigned char *)input.ptr;
    X509 *certificate = d2i_X509(NULL, &at, (long)input.len);

    if (certificate != NULL) {
        name_principals(certificate);
    }
    X509_free(certificate);
    ERR_clear_error();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    if (bytes > 0) {
        struct str input = str_sub(data + 1, bytes - 1);

        as_client(input, (size_t)data[0] + 1);
        as_file(input);
        as_certificate(input);
    }
    return 0;
}

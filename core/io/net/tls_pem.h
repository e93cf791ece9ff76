/* tls_pem.h - certificates and keys from PEM files and texts.
 *
 * Texts may have a byte-order mark, CRLF or UTF-16. All errors are ERR_INVALID;
 * why names the file and the remedy, and never shows its content. Any thread.
 */
#ifndef NET_TLS_PEM_H
#define NET_TLS_PEM_H

#include "io/net/tls.h"

#include <openssl/ssl.h>

/* A PEM file, or its text. */
struct tls_pem {
    const char *name; /* the path, or what messages call the text */
    struct str text;  /* null: the file is read */
};

/* At least one certificate; free them with tls_pem_free(). */
MUST_USE enum err tls_pem_certificates(struct tls_pem pem,
                                       STACK_OF(X509) * *out, struct why *why);
MUST_USE enum err tls_pem_key(struct tls_pem pem, EVP_PKEY **out,
                              struct why *why);
/* certificates: NULL is accepted. */
void tls_pem_free(STACK_OF(X509) * certificates);

/* That of the certificate which ends first. */
struct tls_expiry tls_pem_expiry(const STACK_OF(X509) * certificates);

/* Gives the context its certificate, the chain behind it, and its key.
 * expiry: may be NULL. */
MUST_USE enum err tls_pem_identify(SSL_CTX *context, struct tls_pem chain,
                                   struct tls_pem key,
                                   struct tls_expiry *expiry, struct why *why);
/* Makes the context trust these CAs, also intermediate ones. */
void tls_pem_trust(SSL_CTX *context, const STACK_OF(X509) * authorities);

#endif

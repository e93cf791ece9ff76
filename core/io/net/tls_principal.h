/* tls_principal.h - the user that a client's certificate names. */
#ifndef NET_TLS_PRINCIPAL_H
#define NET_TLS_PRINCIPAL_H

#include "base/err.h"
#include "io/net/tls_config.h"

#include <openssl/x509.h>

enum { TLS_PRINCIPAL_BYTES_MAX = 1000 };

/* *out: from mem_; UTF-8 without control characters, and not empty.
 * Errors: ERR_INVALID (there is no such name, or more than one). */
MUST_USE enum err tls_principal_of(const X509 *certificate,
                                   enum tls_principal kind, char **out,
                                   struct why *why);

#endif

/* tls_client.h - the client's side of TLS. It always verifies the server's
 * chain and host name. It needs no loop: the caller waits with poll(). */
#ifndef NET_TLS_CLIENT_H
#define NET_TLS_CLIENT_H

#include "io/net/tls.h"

/* Paths of PEM files. */
struct tls_client_options {
    const char *ca;   /* NULL: the CAs of the system */
    const char *cert; /* NULL: the client has no certificate */
    const char *key;  /* of cert; NULL: it is in the same file */
};

struct tls_client;

/* Reads the files. Any thread may use the result.
 * Errors: ERR_INVALID; why names the file and the remedy. */
MUST_USE enum err tls_client_new(const struct tls_client_options *options,
                                 struct tls_client **out, struct why *why);
/* Its connections may outlive it. client: NULL is accepted. */
void tls_client_free(struct tls_client *client);

/* For a connected socket; tls_handshake() is next. host: the name or IP address
 * that the server's certificate must have; copied. */
struct tls *tls_client_connect(struct tls_client *client, int fd,
                               const char *host);

#endif

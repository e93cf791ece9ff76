/* tls_server.h - the certificate of a listener, and the CAs of its clients.
 *
 * Nothing ticks. A handshake looks at the files, at most once a second, and
 * issues or renews an automatic certificate. Open connections keep the one that
 * they began with. Times are milliseconds since 1970. Any thread. */
#ifndef NET_TLS_SERVER_H
#define NET_TLS_SERVER_H

#include "io/net/tls.h"
#include "io/net/tls_ca.h"
#include "io/net/tls_config.h"
#include <sys/socket.h>

struct tls_server;

/* Reads the files. config and name, the listener's, are borrowed.
 * Errors: ERR_INVALID; why names the file and the remedy. */
MUST_USE enum err tls_server_new(const struct tls_config *config,
                                 const char *name, struct tls_server **out,
                                 struct why *why);
/* Its connections may outlive it. server: NULL is accepted. */
void tls_server_free(struct tls_server *server);

/* Gives a server without config->cert a CA. Its certificates name the
 * hosts, and the address that the client connected to. All is copied.
 * Errors: ERR_INVALID (the CA is damaged). */
MUST_USE enum err tls_server_set_ca(struct tls_server *server,
                                    const struct tls_pair *ca,
                                    const char *const *hosts,
                                    size_t hosts_count, struct why *why);

/* For an accepted socket; tls_handshake() is next. local: the address that the
 * client connected to. Errors: ERR_INVALID (there is no certificate). */
MUST_USE enum err tls_server_accept(struct tls_server *server, int fd,
                                    const struct sockaddr_storage *local,
                                    int64_t now_ms, struct tls **out,
                                    struct why *why);

struct tls_server_state {
    /* An automatic certificate is renewed, so this is the expiry of its CA.
     * Zero: it has no certificate. */
    struct tls_expiry expiry;
    bool is_due;
    struct why broken; /* why it keeps older files; empty: it does not */
};

/* It looks at the files as a handshake does. */
struct tls_server_state tls_server_state(struct tls_server *server,
                                         int64_t now_ms);

/* After a handshake: the name of the client's verified certificate, from mem_;
 * NULL if the server asks for no certificate.
 * Errors: ERR_INVALID (the certificate has no such name). */
MUST_USE enum err tls_server_principal(const struct tls_server *server,
                                       const struct tls *tls, char **out,
                                       struct why *why);

#endif

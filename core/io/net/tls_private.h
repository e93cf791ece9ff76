/* tls_private.h - what the files of TLS share. Only for files of io/net/. */
#ifndef NET_TLS_PRIVATE_H
#define NET_TLS_PRIVATE_H

#include "io/net/tls_client.h"

#include <openssl/ssl.h>

/* Records on their way. During a call they may lie on its stack. */
struct tls_records {
    uint8_t *bytes;
    size_t at; /* the bytes before it are done with */
    size_t end;
    size_t capacity;
    bool is_lent; /* otherwise from mem_ */
};

struct tls {
    SSL *ssl;
    int fd; /* borrowed; -1: see tls_feed() */
    struct tls_records in;
    struct tls_records out;
    enum tls_status end; /* of the input; TLS_DONE: it has not ended */
    unsigned long error; /* OpenSSL's, with TLS_FAILED */
    int system_error;    /* errno, with TLS_CLOSED */
    int first_byte;      /* that the peer sent; -1: none yet */
    uint64_t data_bytes; /* read and written */
    uint64_t chatter;    /* steps of OpenSSL after the handshake */
    char *host;          /* that a client expects; from mem_ */
    bool has_auto_certificate;
    bool is_established;
    bool is_socket_empty; /* when it was last read */
    bool has_more_output;
};

/* A context with the versions, ciphers and modes of all our connections.
 * Errors: ERR_INVALID (the machine's configuration of OpenSSL forbids it). */
MUST_USE enum err tls_context_new(SSL_CTX **out, struct why *why);
/* The caller then sets the SSL's state to connect or accept. */
struct tls *tls_new(SSL_CTX *context, int fd);

/* False if the last read emptied the socket and no input is buffered. */
bool tls_may_have_input(const struct tls *tls);
/* Whether another write follows the next one at once (MSG_MORE). */
void tls_set_more(struct tls *tls, bool has_more);

/* A verifying client as a filter for OpenSSL's own sockets. NULL: no
 * certificate can have the host's name. */
BIO *tls_client_filter(struct tls_client *client, char *host);

/* The text of OpenSSL's first error in this thread. Clears all of them. */
const char *tls_take_error(void);

#endif

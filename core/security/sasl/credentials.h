/* credentials.h - how the client secures its connections and proves who it is.
 *
 * client_set_credentials() gives them to all connections of a client. A single
 * connection gets them through its field `credentials`. exchange_connect() then
 * does the TLS handshake and the login. */
#ifndef CLIENT_CREDENTIALS_H
#define CLIENT_CREDENTIALS_H

#include "base/arena.h"
#include "base/err.h"

/* Zero means no TLS and no login. All texts are borrowed, and may be NULL. */
struct credentials {
    const char *profile; /* their name, for messages */
    bool is_mirror;      /* profile is the name of a mirror */
    bool uses_tls;
    bool allow_insecure;   /* PLAIN and a token may be sent without TLS */
    const char *ca_file;   /* NULL: the CAs of the system */
    const char *cert_file; /* a client certificate, with key_file */
    const char *key_file;
    const char *user; /* SCRAM or PLAIN, with password */
    const char *password;
    const char *mechanism;  /* NULL: the best one that the broker offers */
    const char *token_file; /* OAUTHBEARER; read again for each login */
};

/* Chooses between two wordings of a message. c: NULL is accepted. */
#define CREDENTIALS_SAY(c, to_mirror, to_command)                              \
    ((c) != NULL && (c)->is_mirror ? (to_mirror) : (to_command))

/* Whether they use TLS, or log in with SASL. credentials: NULL is accepted. */
bool credentials_use_tls(const struct credentials *credentials);
bool credentials_use_sasl(const struct credentials *credentials);

/* Reads "HOST", "HOST:PORT" or "[ADDRESS]:PORT", also behind "SASL_SSL://".
 * host: a part of the text.
 * Errors: ERR_INVALID. */
MUST_USE enum err credentials_parse_server(struct str text, struct str *host,
                                           uint16_t *port, struct why *why);
/* Whether they cannot work without TLS. */
bool credentials_need_tls(const struct credentials *c);
/* Sets uses_tls if they need it, if the list of servers says so, or if a login
 * goes to another machine without allow_insecure.
 * Errors: ERR_INVALID (not an address). */
MUST_USE enum err credentials_choose_tls(struct credentials *c,
                                         const char *servers, struct why *why);

/* The secret without byte-order marks, UTF-16 and the blanks around it.
 * Returns it in the arena, without a NUL. */
struct str credentials_clean(struct str raw, struct arena *arena);
/* Reads a password or a token from a file or a pipe; "-" is standard input.
 * out: cleaned, in the arena, with a NUL.
 * Errors: ERR_INVALID (unreadable, empty, too long or not one line of text).
 *         why never contains the secret. */
MUST_USE enum err credentials_read_secret(const char *path, struct arena *arena,
                                          const char **out, struct why *why);
/* The same for "file:PATH" or "env:NAME". env: NULL is getenv(). */
MUST_USE enum err credentials_resolve(const char *reference,
                                      const char *(*env)(const char *name),
                                      struct arena *arena, struct str *out,
                                      struct why *why);

#endif

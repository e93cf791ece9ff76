/* mismatch.h - finds out why a broker closes the first connection.
 *
 * A listener that wants TLS or a login closes the connection without a word,
 * just like a broker that restarts. A second connection tells these apart. */
#ifndef CLIENT_MISMATCH_H
#define CLIENT_MISMATCH_H

#include "tools/client/connection.h"

/* Where the connection was closed. */
enum mismatch_stage {
    MISMATCH_HANDSHAKE, /* in the TLS handshake */
    MISMATCH_VERSIONS,  /* at ApiVersions */
    MISMATCH_REQUEST,   /* at a later request */
};

/* Gives ERR_DENIED and sets why if the listener does not fit the credentials.
 * Otherwise, and unless connection->may_probe is set, it gives ERR_CLOSED and
 * leaves why as it is. */
MUST_USE enum err mismatch_explain(struct connection *connection,
                                   enum mismatch_stage stage, struct why *why);

#endif

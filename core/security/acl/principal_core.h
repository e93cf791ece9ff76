/* principal_core.h - the caller of a request or of an admin verb.
 *
 * Pure; any thread. All texts are borrowed from the owner of the struct. */
#ifndef SECURITY_PRINCIPAL_CORE_H
#define SECURITY_PRINCIPAL_CORE_H

#include "base/arena.h"
#include "base/str.h"

#define PRINCIPAL_ANONYMOUS "User:ANONYMOUS"

/* An IP address; IPv4 is mapped into IPv6 (::ffff:10.0.0.7). */
struct principal_address {
    uint8_t bytes[16];
    bool is_known; /* false: only ACLs for the host "*" apply */
};

struct principal {
    struct str name; /* "User:alice" */
    /* The roles that its token gives, without "Role:". The stored roles of a
     * user are not here: each decision looks them up, so that a change applies
     * to open connections. */
    const struct str *roles;
    int32_t roles_count;
    struct principal_address address;
    bool has_logged_in;   /* by SASL or with a client certificate */
    bool is_admin_socket; /* it came through admin.sock: a superuser */
};

/* Reads "10.0.0.7", "10.0.0.7:5123", "::1" or "[::1]:5123". Any other text
 * gives an address that is not known. */
struct principal_address principal_parse_address(struct str text);
/* A client that has not logged in. peer: as for principal_parse_address(). */
struct principal principal_anonymous(struct str peer);
/* The mirror whose worker this is; null for any other caller. */
struct str principal_mirror(const struct principal *principal);
/* A copy whose texts are in the arena. */
struct principal principal_copy(const struct principal *principal,
                                struct arena *arena);
/* The principal as bytes in the arena, to store it. The format must stay. */
struct str principal_encode(const struct principal *principal,
                            struct arena *arena);
/* out: in the arena and in bytes. False: principal_encode() did not make them.
 */
MUST_USE bool principal_decode(struct str bytes, struct arena *arena,
                               struct principal *out);

#endif

/* store_url_core.h - the URL of a bucket, or of a role's service. Pure. */
#ifndef IO_STORE_STORE_URL_CORE_H
#define IO_STORE_STORE_URL_CORE_H

#include "base/arena.h"

struct store_url {
    const char *origin; /* "https://s3.example:9000" */
    const char *host;   /* "s3.example:9000" */
    const char *path;   /* encoded: "/bucket/prefix", or "" */
    bool uses_tls;
    bool is_loopback;
    bool is_address; /* or localhost, so the host cannot name a bucket */
};

/* Returns NULL, or the mistake with its remedy. That text never quotes the URL,
 * which may have a password. */
MUST_USE const char *store_url_parse(const char *text, struct arena *arena,
                                     struct store_url *out);
/* Percent-encodes all but letters, digits, "-._~" and the bytes of `kept`. */
const char *store_url_encode(struct str text, const char *kept,
                             struct arena *arena);
/* Whether the text is not empty, and has only letters, digits and the bytes of
 * `others`. */
bool store_url_is_name(struct str text, const char *others);

#endif

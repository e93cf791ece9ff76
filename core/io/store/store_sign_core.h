/* store_sign_core.h - signs a request to S3: AWS Signature Version 4. Pure. */
#ifndef IO_STORE_STORE_SIGN_CORE_H
#define IO_STORE_STORE_SIGN_CORE_H

#include "base/arena.h"

struct store_keys {
    const char *access_key;
    const char *secret_key;
    const char *token;  /* NULL: they are not temporary */
    int64_t expires_ms; /* since 1970; only with a token */
};

struct store_header {
    const char *name;
    const char *value;
};

/* A request without a query. */
struct store_signed {
    const char *method;
    const char *path; /* encoded */
    /* Sorted by their names, which are in lower case. */
    const struct store_header *headers;
    size_t header_count;
    const char *content_hash; /* as in x-amz-content-sha256 */
    const char *time;         /* as in x-amz-date: "20130524T000000Z" */
    const char *region;
};

/* The value of the header Authorization. */
const char *store_sign(const struct store_signed *request,
                       const struct store_keys *keys, struct arena *arena);

#endif

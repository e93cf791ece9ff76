/* digest.h - cryptographic hashes. The only door to OpenSSL's. Any thread. */
#ifndef BASE_DIGEST_H
#define BASE_DIGEST_H

#include "base/str.h"

enum { DIGEST_SHA256_BYTES = 32 };

void digest_sha256(struct str text, uint8_t out[DIGEST_SHA256_BYTES]);
/* HMAC with SHA-256, RFC 2104. */
void digest_hmac_sha256(struct str key, struct str text,
                        uint8_t out[DIGEST_SHA256_BYTES]);
/* Compares in a time that does not depend on where the two differ. */
bool digest_eq(const uint8_t a[DIGEST_SHA256_BYTES],
               const uint8_t b[DIGEST_SHA256_BYTES]);
/* The same for any number of bytes. */
bool digest_eq_bytes(const void *a, const void *b, size_t bytes);

/* The functions below write digest_bytes() bytes to out. */
enum digest_kind {
    DIGEST_SHA256,
    DIGEST_SHA512,
    DIGEST_MD5, /* broken: only for names that other programs compute */
};

size_t digest_bytes(enum digest_kind kind);
void digest_hash(enum digest_kind kind, struct str text, uint8_t *out);
void digest_hmac(enum digest_kind kind, struct str key, struct str text,
                 uint8_t *out);

/* The hash of a text that comes in pieces. */
struct digest_stream;
struct digest_stream *digest_begin(enum digest_kind kind);
void digest_add(struct digest_stream *stream, struct str piece);
/* Frees the stream. */
void digest_end(struct digest_stream *stream, uint8_t *out);

/* PBKDF2, RFC 8018. Slow by design: about a microsecond an iteration. */
void digest_pbkdf2(enum digest_kind kind, struct str password, struct str salt,
                   int32_t iterations, uint8_t *out);

#endif

/* cipher.h - encrypts and authenticates small secrets with AES-256-GCM, by
 * OpenSSL. Any thread. */
#ifndef BASE_CIPHER_H
#define BASE_CIPHER_H

#include "base/str.h"

enum {
    CIPHER_KEY_BYTES = 32,
    CIPHER_EXTRA_BYTES = 12 + 16, /* a random nonce in front, the tag behind */
};

/* Writes secret.len + CIPHER_EXTRA_BYTES to out. The result opens only with the
 * same label. False: OpenSSL's configuration lacks the cipher. */
MUST_USE bool cipher_seal(const uint8_t key[CIPHER_KEY_BYTES], struct str label,
                          struct str secret, uint8_t *out);
/* Writes sealed.len - CIPHER_EXTRA_BYTES to out. False: key or label are other
 * ones, or a byte was changed; out is useless then. */
MUST_USE bool cipher_open(const uint8_t key[CIPHER_KEY_BYTES], struct str label,
                          struct str sealed, uint8_t *out);

#endif

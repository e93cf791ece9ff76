/* digest.c - cryptographic hashes, by OpenSSL.
 *
 * The machine's openssl.cnf chooses the implementation, for example a FIPS
 * module. It can also leave none. The metadata cannot be applied without these
 * hashes, so OpenSSL's built-in implementation computes them in that case. */
#include "base/digest.h"

#include "base/must.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <pthread.h>

static OSSL_LIB_CTX *digest_unconfigured;
static pthread_once_t digest_unconfigured_once = PTHREAD_ONCE_INIT;

static void digest_open_unconfigured(void)
{
    digest_unconfigured = OSSL_LIB_CTX_new();
    must(digest_unconfigured != NULL);
}

/* Forgets the last failure, and returns a context that ignores openssl.cnf. */
static OSSL_LIB_CTX *digest_fall_back(void)
{
    ERR_clear_error();
    pthread_once(&digest_unconfigured_once, digest_open_unconfigured);
    return digest_unconfigured;
}

static bool digest_try_sha256(OSSL_LIB_CTX *context, struct str text,
                              uint8_t *out)
{
    return EVP_Q_digest(context, "SHA256", NULL, text.ptr, text.len, out,
                        NULL) == 1;
}

static bool digest_try_hmac(OSSL_LIB_CTX *context, struct str key,
                            struct str text, uint8_t *out)
{
    return EVP_Q_mac(context, "HMAC", NULL, "SHA256", NULL, key.ptr, key.len,
                     (const uint8_t *)text.ptr, text.len, out,
                     DIGEST_SHA256_BYTES, NULL) != NULL;
}

void digest_sha256(struct str text, uint8_t out[DIGEST_SHA256_BYTES])
{
    if (!digest_try_sha256(NULL, text, out)) {
        must(digest_try_sha256(digest_fall_back(), text, out));
    }
}

void digest_hmac_sha256(struct str key, struct str text,
                        uint8_t out[DIGEST_SHA256_BYTES])
{
    if (!digest_try_hmac(NULL, key, text, out)) {
        must(digest_try_hmac(digest_fall_back(), key, text, out));
    }
}

bool digest_eq(const uint8_t a[DIGEST_SHA256_BYTES],
               const uint8_t b[DIGEST_SHA256_BYTES])
{
    return CRYPTO_memcmp(a, b, DIGEST_SHA256_BYTES) == 0;
}

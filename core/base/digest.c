/* digest.c - cryptographic hashes, by OpenSSL.
 *
 * The machine's openssl.cnf chooses the implementation, for example a FIPS
 * module. It can also leave none. The metadata cannot be applied without these
 * hashes, so OpenSSL's built-in implementation computes them in that case. */
#include "base/digest.h"

#include "base/must.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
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

static const char *digest_name(enum digest_kind kind)
{
    static const char *const names[] = {"SHA256", "SHA512", "MD5"};

    return names[kind];
}

size_t digest_bytes(enum digest_kind kind)
{
    static const size_t bytes[] = {DIGEST_SHA256_BYTES, 64, 16};

    return bytes[kind];
}

static bool digest_try_hash(OSSL_LIB_CTX *context, enum digest_kind kind,
                            struct str text, uint8_t *out)
{
    return EVP_Q_digest(context, digest_name(kind), NULL, text.ptr, text.len,
                        out, NULL) == 1;
}

static bool digest_try_hmac(OSSL_LIB_CTX *context, enum digest_kind kind,
                            struct str key, struct str text, uint8_t *out)
{
    return EVP_Q_mac(context, "HMAC", NULL, digest_name(kind), NULL, key.ptr,
                     key.len, (const uint8_t *)text.ptr, text.len, out,
                     digest_bytes(kind), NULL) != NULL;
}

static OSSL_PARAM digest_parameter(const char *name, struct str bytes)
{
    return OSSL_PARAM_construct_octet_string(
        name, (void *)(uintptr_t)(bytes.len == 0 ? "" : bytes.ptr), bytes.len);
}

static bool digest_try_pbkdf2(OSSL_LIB_CTX *context, const OSSL_PARAM *input,
                              size_t bytes, uint8_t *out)
{
    EVP_KDF *kdf = EVP_KDF_fetch(context, "PBKDF2", NULL);
    EVP_KDF_CTX *run = kdf == NULL ? NULL : EVP_KDF_CTX_new(kdf);
    bool is_done = run != NULL && EVP_KDF_derive(run, out, bytes, input) == 1;

    EVP_KDF_CTX_free(run);
    EVP_KDF_free(kdf);
    return is_done;
}

void digest_hash(enum digest_kind kind, struct str text, uint8_t *out)
{
    if (!digest_try_hash(NULL, kind, text, out)) {
        must(digest_try_hash(digest_fall_back(), kind, text, out));
    }
}

void digest_hmac(enum digest_kind kind, struct str key, struct str text,
                 uint8_t *out)
{
    if (!digest_try_hmac(NULL, kind, key, text, out)) {
        must(digest_try_hmac(digest_fall_back(), kind, key, text, out));
    }
}

struct digest_stream *digest_begin(enum digest_kind kind)
{
    EVP_MD *hash = EVP_MD_fetch(NULL, digest_name(kind), NULL);
    EVP_MD_CTX *run = EVP_MD_CTX_new();

    if (hash == NULL) {
        hash = EVP_MD_fetch(digest_fall_back(), digest_name(kind), NULL);
    }
    must(run != NULL && EVP_DigestInit_ex2(run, hash, NULL) == 1);
    EVP_MD_free(hash);
    return (struct digest_stream *)run;
}

void digest_add(struct digest_stream *stream, struct str piece)
{
    must(EVP_DigestUpdate((EVP_MD_CTX *)stream, piece.ptr, piece.len) == 1);
}

void digest_end(struct digest_stream *stream, uint8_t *out)
{
    must(EVP_DigestFinal_ex((EVP_MD_CTX *)stream, out, NULL) == 1);
    EVP_MD_CTX_free((EVP_MD_CTX *)stream);
}

void digest_pbkdf2(enum digest_kind kind, struct str password, struct str salt,
                   int32_t iterations, uint8_t *out)
{
    const OSSL_PARAM input[] = {
        digest_parameter(OSSL_KDF_PARAM_PASSWORD, password),
        digest_parameter(OSSL_KDF_PARAM_SALT, salt),
        OSSL_PARAM_construct_int32(OSSL_KDF_PARAM_ITER, &iterations),
        OSSL_PARAM_construct_utf8_string(
            OSSL_KDF_PARAM_DIGEST, (char *)(uintptr_t)digest_name(kind), 0),
        OSSL_PARAM_construct_end()};
    size_t bytes = digest_bytes(kind);

    if (!digest_try_pbkdf2(NULL, input, bytes, out)) {
        must(digest_try_pbkdf2(digest_fall_back(), input, bytes, out));
    }
}

void digest_sha256(struct str text, uint8_t out[DIGEST_SHA256_BYTES])
{
    digest_hash(DIGEST_SHA256, text, out);
}

void digest_hmac_sha256(struct str key, struct str text,
                        uint8_t out[DIGEST_SHA256_BYTES])
{
    digest_hmac(DIGEST_SHA256, key, text, out);
}

bool digest_eq_bytes(const void *a, const void *b, size_t bytes)
{
    return CRYPTO_memcmp(a, b, bytes) == 0;
}

bool digest_eq(const uint8_t a[DIGEST_SHA256_BYTES],
               const uint8_t b[DIGEST_SHA256_BYTES])
{
    return digest_eq_bytes(a, b, DIGEST_SHA256_BYTES);
}

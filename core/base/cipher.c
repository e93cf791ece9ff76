/* cipher.c - see cipher.h. */
#include "base/cipher.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

enum { NONCE_BYTES = 12, TAG_BYTES = CIPHER_EXTRA_BYTES - NONCE_BYTES };

/* One pass in either direction. */
struct cipher_pass {
    const uint8_t *key;
    const uint8_t *nonce;
    struct str label;
    struct str in;
    uint8_t *out;
    uint8_t tag[TAG_BYTES]; /* written when it seals, checked when it opens */
    bool seals;
};

static bool cipher_run(struct cipher_pass *pass)
{
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int count = 0;
    bool is_done =
        context != NULL &&
        EVP_CipherInit_ex(context, EVP_aes_256_gcm(), NULL, pass->key,
                          pass->nonce, pass->seals) == 1 &&
        EVP_CipherUpdate(context, NULL, &count,
                         (const uint8_t *)pass->label.ptr,
                         (int)pass->label.len) == 1 &&
        EVP_CipherUpdate(context, pass->out, &count,
                         (const uint8_t *)pass->in.ptr,
                         (int)pass->in.len) == 1 &&
        (pass->seals || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG,
                                            TAG_BYTES, pass->tag) == 1) &&
        EVP_CipherFinal_ex(context, pass->out + count, &count) == 1 &&
        (!pass->seals || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG,
                                             TAG_BYTES, pass->tag) == 1);

    EVP_CIPHER_CTX_free(context);
    if (!is_done) {
        ERR_clear_error();
    }
    return is_done;
}

bool cipher_seal(const uint8_t key[CIPHER_KEY_BYTES], struct str label,
                 struct str secret, uint8_t *out)
{
    struct cipher_pass pass = {.key = key,
                               .nonce = out,
                               .label = label,
                               .in = secret,
                               .out = out + NONCE_BYTES,
                               .seals = true};

    if (RAND_bytes(out, NONCE_BYTES) != 1 || !cipher_run(&pass)) {
        return false;
    }
    memcpy(out + NONCE_BYTES + secret.len, pass.tag, TAG_BYTES);
    return true;
}

bool cipher_open(const uint8_t key[CIPHER_KEY_BYTES], struct str label,
                 struct str sealed, uint8_t *out)
{
    struct cipher_pass pass = {
        .key = key, .nonce = (const uint8_t *)sealed.ptr, .label = label};

    if (sealed.len < CIPHER_EXTRA_BYTES) {
        return false;
    }
    pass.in =
        str_sub(sealed.ptr + NONCE_BYTES, sealed.len - CIPHER_EXTRA_BYTES);
    pass.out = out;
    memcpy(pass.tag, pass.in.ptr + pass.in.len, TAG_BYTES);
    return cipher_run(&pass);
}

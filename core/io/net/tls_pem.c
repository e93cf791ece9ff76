/* tls_pem.c - see tls_pem.h. */
#include "io/net/tls_pem.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/text.h"
#include "io/net/tls_private.h"
#include "io/loop/file.h"

#include <errno.h>
#include <openssl/err.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { PEM_BYTES_MAX = 4 << 20, PEM_DUE_MS = 14 * 86400 * 1000 };

/* A pipe is refused, because reading it could block a loop for ever. */
static enum err pem_read_file(const char *path, char **bytes, size_t *count,
                              struct why *why)
{
    struct stat info;

    if (stat(path, &info) != 0 || access(path, R_OK) != 0) {
        return why_set(
            why, ERR_INVALID, "cannot read \"%s\": %s%s", path, strerror(errno),
            errno == EACCES ? "; let the user that runs tidemark read it" : "");
    }
    if (!S_ISREG(info.st_mode)) {
        return why_set(why, ERR_INVALID, "\"%s\" is not a file", path);
    }
    return disk_read_all(disk_real(), path, PEM_BYTES_MAX, bytes, count, why)
               ? ERR_INVALID
               : ERR_NONE;
}

/* The clean text, in a BIO that erases its memory when it is freed. */
static BIO *pem_decode(struct str raw)
{
    struct text text = {.cr_ends_line = true};
    char *clean = mem_alloc(TEXT_ROOM(raw.len) + TEXT_ROOM(0));
    size_t count = text_decode(&text, raw.ptr, raw.len, clean);
    BIO *bio = BIO_new(BIO_s_secmem());

    count += text_decode_end(&text, clean + count);
    must(bio != NULL && (count == 0 || BIO_write(bio, clean, (int)count) > 0));
    BIO_set_mem_eof_return(bio, 0);
    explicit_bzero(clean, count);
    mem_free(clean);
    return bio;
}

static enum err pem_open(struct tls_pem pem, BIO **out, struct why *why)
{
    char *bytes = NULL;
    size_t count = 0;

    ERR_clear_error();
    if (!str_is_null(pem.text)) {
        *out = pem_decode(pem.text);
        return ERR_NONE;
    }
    if (pem_read_file(pem.name, &bytes, &count, why)) {
        return ERR_INVALID;
    }
    must(bytes != NULL);
    *out = pem_decode(str_sub(bytes, count));
    explicit_bzero(bytes, count);
    mem_free(bytes);
    return ERR_NONE;
}

/* Without it, OpenSSL would ask for a passphrase on the terminal. */
/* NOLINTNEXTLINE(readability-non-const-parameter): OpenSSL's signature */
static int pem_refuse_passphrase(char *into, int bytes, int is_write, void *arg)
{
    (void)into;
    (void)bytes;
    (void)is_write;
    *(bool *)arg = true;
    return -1;
}

void tls_pem_free(STACK_OF(X509) * certificates)
{
    sk_X509_pop_free(certificates, X509_free);
}

enum err tls_pem_certificates(struct tls_pem pem, STACK_OF(X509) * *out,
                              struct why *why)
{
    STACK_OF(X509) * found;
    bool is_encrypted = false;
    bool is_whole;
    X509 *next;
    BIO *bio;
    int count;

    if (pem_open(pem, &bio, why)) {
        return ERR_INVALID;
    }
    found = sk_X509_new_null();
    while ((next = PEM_read_bio_X509_AUX(bio, NULL, pem_refuse_passphrase,
                                         &is_encrypted)) != NULL) {
        must(sk_X509_push(found, next) > 0);
    }
    is_whole = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    count = sk_X509_num(found);
    ERR_clear_error();
    BIO_free(bio);
    if (is_whole && count > 0) {
        *out = found;
        return ERR_NONE;
    }
    tls_pem_free(found);
    if (!is_whole) {
        return why_set(why, ERR_INVALID,
                       "certificate %d of \"%s\" is damaged or cut off: copy "
                       "the file again",
                       count + 1, pem.name);
    }
    return why_set(why, ERR_INVALID,
                   "\"%s\" has no line -----BEGIN CERTIFICATE-----: it must "
                   "be PEM; `openssl x509 -inform der` and `openssl pkcs12 "
                   "-nokeys` convert other formats",
                   pem.name);
}

enum err tls_pem_key(struct tls_pem pem, EVP_PKEY **out, struct why *why)
{
    bool is_encrypted = false;
    BIO *bio;

    if (pem_open(pem, &bio, why)) {
        return ERR_INVALID;
    }
    *out = PEM_read_bio_PrivateKey(bio, NULL, pem_refuse_passphrase,
                                   &is_encrypted);
    ERR_clear_error();
    BIO_free(bio);
    if (*out != NULL) {
        return ERR_NONE;
    }
    if (is_encrypted) {
        return why_set(why, ERR_INVALID,
                       "the key in \"%s\" is encrypted: remove its passphrase "
                       "with `openssl pkey -in KEY -out NEW`, and let only "
                       "its user read the new file",
                       pem.name);
    }
    return why_set(why, ERR_INVALID,
                   "\"%s\" has no complete private key: it must be PEM, with "
                   "a line such as -----BEGIN PRIVATE KEY-----",
                   pem.name);
}

/* A time that cannot be read counts as long past. */
static int64_t pem_time_ms(const ASN1_TIME *time)
{
    struct tm tm;

    return ASN1_TIME_to_tm(time, &tm) ? MAX((int64_t)timegm(&tm) * 1000, 1) : 1;
}

struct tls_expiry tls_pem_expiry(const STACK_OF(X509) * certificates)
{
    struct tls_expiry first = {INT64_MAX, INT64_MAX, 0};

    for (int i = 0; i < sk_X509_num(certificates); i++) {
        const X509 *certificate = sk_X509_value(certificates, i);
        int64_t end_ms = pem_time_ms(X509_get0_notAfter(certificate));
        int64_t begin_ms = pem_time_ms(X509_get0_notBefore(certificate));
        int64_t life_ms = end_ms - begin_ms;
        int64_t due_ms = end_ms - MIN(MAX(life_ms / 6, 0), (int64_t)PEM_DUE_MS);

        first.begin_ms = MAX(first.begin_ms, begin_ms);
        first.end_ms = MIN(first.end_ms, end_ms);
        first.due_ms = MIN(first.due_ms, due_ms);
    }
    return first;
}

/* The place of the certificate that belongs to the key; -1: none does. */
static int pem_find_owner(const STACK_OF(X509) * chain, const EVP_PKEY *key)
{
    int at = 0;

    while (at < sk_X509_num(chain) &&
           !X509_check_private_key(sk_X509_value(chain, at), key)) {
        at++;
    }
    ERR_clear_error();
    return at < sk_X509_num(chain) ? at : -1;
}

/* The key's certificate is sent first, wherever the file has it. */
static enum err pem_use(SSL_CTX *context, STACK_OF(X509) * chain, EVP_PKEY *key,
                        const char *chain_name, const char *key_name,
                        struct why *why)
{
    int owner = pem_find_owner(chain, key);
    X509 *own;
    int is_used;

    if (owner < 0) {
        return why_set(why, ERR_INVALID,
                       "the key in \"%s\" does not belong to the certificate "
                       "in \"%s\": use the key that the certificate was "
                       "requested with",
                       key_name, chain_name);
    }
    own = sk_X509_delete(chain, owner);
    is_used = SSL_CTX_use_cert_and_key(context, own, key, chain, 1);
    X509_free(own);
    if (is_used != 1) {
        return why_set(why, ERR_INVALID,
                       "OpenSSL refuses the certificate in \"%s\" (%s): get "
                       "one with SHA-256, and P-256 or RSA of 2048 bits",
                       chain_name, tls_take_error());
    }
    return ERR_NONE;
}

enum err tls_pem_identify(SSL_CTX *context, struct tls_pem chain,
                          struct tls_pem key, struct tls_expiry *expiry,
                          struct why *why)
{
    STACK_OF(X509) *certificates = NULL;
    EVP_PKEY *private_key = NULL;
    enum err err = tls_pem_certificates(chain, &certificates, why);

    if (err == ERR_NONE) {
        err = tls_pem_key(key, &private_key, why);
    }
    if (err == ERR_NONE && expiry != NULL) {
        *expiry = tls_pem_expiry(certificates);
    }
    if (err == ERR_NONE) {
        err = pem_use(context, certificates, private_key, chain.name, key.name,
                      why);
    }
    EVP_PKEY_free(private_key);
    tls_pem_free(certificates);
    return err;
}

void tls_pem_trust(SSL_CTX *context, const STACK_OF(X509) * authorities)
{
    X509_STORE *store = SSL_CTX_get_cert_store(context);

    for (int i = 0; i < sk_X509_num(authorities); i++) {
        must(X509_STORE_add_cert(store, sk_X509_value(authorities, i)));
    }
    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
}

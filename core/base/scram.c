/* scram.c - see scram.h. The names of the keys are those of RFC 5802, 3. */
#include "base/scram.h"

#include "base/base64.h"
#include "base/digest.h"
#include "base/must.h"

/* "n,," in base64: no channel binding, no other identity. */
#define PLAIN_HEADER_BASE64 "biws"

const char *scram_name(enum scram_mechanism mechanism)
{
    return mechanism == SCRAM_SHA_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

static enum digest_kind scram_digest(enum scram_mechanism mechanism)
{
    return mechanism == SCRAM_SHA_256 ? DIGEST_SHA256 : DIGEST_SHA512;
}

size_t scram_key_bytes(enum scram_mechanism mechanism)
{
    return digest_bytes(scram_digest(mechanism));
}

void scram_keys_of_salted(enum scram_mechanism mechanism, struct str salted,
                          struct str salt, int32_t iterations,
                          struct scram_keys *out)
{
    enum digest_kind kind = scram_digest(mechanism);
    uint8_t client_key[SCRAM_KEY_BYTES_MAX];
    struct scram_keys keys = {.mechanism = mechanism,
                              .iterations = iterations,
                              .salt_bytes = (uint32_t)salt.len};

    must(salt.len <= sizeof(keys.salt));
    if (salt.len > 0) {
        memcpy(keys.salt, salt.ptr, salt.len);
    }
    digest_hmac(kind, salted, STR_LIT("Client Key"), client_key);
    digest_hash(kind, str_sub(client_key, digest_bytes(kind)), keys.stored_key);
    digest_hmac(kind, salted, STR_LIT("Server Key"), keys.server_key);
    explicit_bzero(client_key, sizeof(client_key));
    *out = keys;
}

void scram_keys_of_password(enum scram_mechanism mechanism, struct str password,
                            struct str salt, int32_t iterations,
                            struct scram_keys *out)
{
    uint8_t salted[SCRAM_KEY_BYTES_MAX];

    digest_pbkdf2(scram_digest(mechanism), password, salt, iterations, salted);
    scram_keys_of_salted(mechanism, str_sub(salted, scram_key_bytes(mechanism)),
                         salt, iterations, out);
    explicit_bzero(salted, sizeof(salted));
}

struct str scram_secret(const struct scram_keys *keys, struct arena *arena)
{
    size_t bytes = scram_key_bytes(keys->mechanism);
    uint8_t *secret = arena_raw(arena, 2 * bytes);

    memcpy(secret, keys->stored_key, bytes);
    memcpy(secret + bytes, keys->server_key, bytes);
    return str_sub(secret, 2 * bytes);
}

bool scram_keys_eq(const struct scram_keys *a, const struct scram_keys *b)
{
    return a->mechanism == b->mechanism &&
           digest_eq_bytes(a->stored_key, b->stored_key,
                           scram_key_bytes(a->mechanism));
}

/* Removes the prefix from the text. False: the text does not begin with it. */
static bool scram_skip(struct str *text, const char *prefix)
{
    size_t bytes = strlen(prefix);

    if (text->len < bytes || memcmp(text->ptr, prefix, bytes) != 0) {
        return false;
    }
    *text = str_sub(text->ptr + bytes, text->len - bytes);
    return true;
}

/* Takes all before the first `end` from the text, or else the whole text. */
static struct str scram_take(struct str *text, const char *end)
{
    const char *at = memmem(text->ptr, text->len, end, strlen(end));
    struct str taken =
        str_sub(text->ptr, at == NULL ? text->len : (size_t)(at - text->ptr));

    *text = str_sub(text->ptr + taken.len, text->len - taken.len);
    return taken;
}

/* Takes the prefix and the value behind it, which must not be empty. */
static bool scram_attribute(struct str *text, const char *prefix,
                            struct str *value)
{
    if (!scram_skip(text, prefix)) {
        return false;
    }
    *value = scram_take(text, ",");
    return value->len > 0;
}

/* Messages are put together with printf, which would stop at a NUL. */
static bool scram_is_text(struct str message)
{
    return message.len > 0 && memchr(message.ptr, 0, message.len) == NULL;
}

static bool scram_is_nonce(struct str nonce)
{
    for (size_t i = 0; i < nonce.len; i++) {
        if (nonce.ptr[i] < '!' || nonce.ptr[i] > '~') {
            return false;
        }
    }
    return true;
}

static bool scram_begins_with(struct str text, struct str prefix)
{
    return text.len > prefix.len &&
           memcmp(text.ptr, prefix.ptr, prefix.len) == 0;
}

static struct str scram_escape(struct str name, struct arena *arena)
{
    char *out = arena_raw(arena, 3 * name.len + 1);
    size_t count = 0;

    for (size_t i = 0; i < name.len; i++) {
        if (name.ptr[i] == ',' || name.ptr[i] == '=') {
            out[count++] = '=';
            out[count++] = name.ptr[i] == ',' ? '2' : '3';
            out[count++] = name.ptr[i] == ',' ? 'C' : 'D';
        } else {
            out[count++] = name.ptr[i];
        }
    }
    return str_sub(out, count);
}

/* Any other "=" stands for itself, because kafka-python escapes nothing. */
static struct str scram_unescape(struct str name, struct arena *arena)
{
    char *out = arena_alloc(arena, name.len + 1);
    size_t count = 0;

    while (name.len > 0) {
        if (scram_skip(&name, "=2C")) {
            out[count++] = ',';
        } else if (scram_skip(&name, "=3D")) {
            out[count++] = '=';
        } else {
            out[count++] = name.ptr[0];
            name = str_sub(name.ptr + 1, name.len - 1);
        }
    }
    return str_sub(out, count);
}

/* XORs the client's signature into the bytes. That makes the proof of the
 * client's key, and the key of the proof. */
static void scram_mask(const struct scram_keys *keys, struct str signed_text,
                       uint8_t *bytes)
{
    size_t count = scram_key_bytes(keys->mechanism);
    uint8_t signature[SCRAM_KEY_BYTES_MAX];

    digest_hmac(scram_digest(keys->mechanism), str_sub(keys->stored_key, count),
                signed_text, signature);
    for (size_t i = 0; i < count; i++) {
        bytes[i] ^= signature[i];
    }
}

static struct str scram_sign_as_server(const struct scram_keys *keys,
                                       struct str signed_text,
                                       struct arena *arena)
{
    size_t count = scram_key_bytes(keys->mechanism);
    uint8_t signature[SCRAM_KEY_BYTES_MAX];

    digest_hmac(scram_digest(keys->mechanism), str_sub(keys->server_key, count),
                signed_text, signature);
    return arena_printf(arena, "v=%s",
                        base64_text(str_sub(signature, count), arena).ptr);
}

struct str scram_client_first(struct scram_client *client,
                              enum scram_mechanism mechanism, struct str user,
                              const uint8_t random[SCRAM_RANDOM_BYTES],
                              struct arena *arena)
{
    struct str name = scram_escape(user, arena);

    *client = (struct scram_client){
        .mechanism = mechanism,
        .nonce = base64_text(str_sub(random, SCRAM_RANDOM_BYTES), arena)};
    client->first_bare =
        arena_printf(arena, "n=%.*s,r=%s", STR_ARG(name), client->nonce.ptr);
    return arena_printf(arena, "n,,%s", client->first_bare.ptr);
}

struct scram_challenge {
    struct str nonce;
    struct str salt;
    int64_t iterations;
};

static bool scram_read_challenge(struct str message, struct arena *arena,
                                 struct scram_challenge *out)
{
    struct str salt;
    struct str iterations;

    return scram_is_text(message) &&
           scram_attribute(&message, "r=", &out->nonce) &&
           scram_attribute(&message, ",s=", &salt) &&
           scram_attribute(&message, ",i=", &iterations) &&
           base64_read(salt, arena, &out->salt) &&
           out->salt.len <= SCRAM_SALT_BYTES_MAX &&
           str_to_i64(iterations, &out->iterations) &&
           out->iterations >= SCRAM_ITERATIONS_MIN &&
           out->iterations <= SCRAM_ITERATIONS_MAX;
}

bool scram_client_final(struct scram_client *client, struct str password,
                        struct str server_first, struct arena *arena,
                        struct str *out)
{
    enum digest_kind kind = scram_digest(client->mechanism);
    uint8_t salted_bytes[SCRAM_KEY_BYTES_MAX];
    struct str salted = str_sub(salted_bytes, digest_bytes(kind));
    uint8_t proof[SCRAM_KEY_BYTES_MAX];
    struct scram_challenge challenge;
    struct scram_keys keys;
    struct str unproved;
    struct str signed_text;

    if (!scram_read_challenge(server_first, arena, &challenge) ||
        !scram_begins_with(challenge.nonce, client->nonce)) {
        return false;
    }
    unproved = arena_printf(arena, "c=" PLAIN_HEADER_BASE64 ",r=%.*s",
                            STR_ARG(challenge.nonce));
    signed_text = arena_printf(arena, "%s,%.*s,%s", client->first_bare.ptr,
                               STR_ARG(server_first), unproved.ptr);
    digest_pbkdf2(kind, password, challenge.salt, (int32_t)challenge.iterations,
                  salted_bytes);
    scram_keys_of_salted(client->mechanism, salted, challenge.salt,
                         (int32_t)challenge.iterations, &keys);
    digest_hmac(kind, salted, STR_LIT("Client Key"), proof);
    explicit_bzero(salted_bytes, sizeof(salted_bytes));
    scram_mask(&keys, signed_text, proof);
    client->server_final = scram_sign_as_server(&keys, signed_text, arena);
    *out = arena_printf(arena, "%s,p=%s", unproved.ptr,
                        base64_text(str_sub(proof, salted.len), arena).ptr);
    return true;
}

bool scram_client_verify(const struct scram_client *client,
                         struct str server_final)
{
    struct str signature;

    if (!scram_is_text(server_final)) {
        return false;
    }
    signature = scram_take(&server_final, ",");
    return signature.len > 0 && signature.len == client->server_final.len &&
           digest_eq_bytes(signature.ptr, client->server_final.ptr,
                           signature.len);
}

bool scram_server_read_first(struct scram_server *server, struct str message,
                             struct arena *arena)
{
    struct str identity = STR_NULL;
    struct str rest;

    *server = (struct scram_server){0};
    if (!scram_is_text(message)) {
        return false;
    }
    message = arena_str(arena, message);
    rest = message;
    if (!scram_skip(&rest, "n,") && !scram_skip(&rest, "y,")) {
        return false;
    }
    if (scram_skip(&rest, "a=")) {
        identity = scram_unescape(scram_take(&rest, ","), arena);
    }
    if (!scram_skip(&rest, ",")) {
        return false;
    }
    server->header = str_sub(message.ptr, message.len - rest.len);
    server->first_bare = rest;
    if (!scram_skip(&rest, "n=")) {
        return false;
    }
    /* Not up to the next comma: kafka-python leaves commas in the name. */
    server->user = scram_unescape(scram_take(&rest, ",r="), arena);
    return server->user.len > 0 &&
           scram_attribute(&rest, ",r=", &server->client_nonce) &&
           scram_is_nonce(server->client_nonce) &&
           (identity.len == 0 || str_eq(identity, server->user));
}

struct str scram_server_first(struct scram_server *server,
                              const struct scram_keys *keys,
                              const uint8_t random[SCRAM_RANDOM_BYTES],
                              struct arena *arena)
{
    server->nonce = arena_printf(
        arena, "%.*s%s", STR_ARG(server->client_nonce),
        base64_text(str_sub(random, SCRAM_RANDOM_BYTES), arena).ptr);
    server->first = arena_printf(arena, "r=%s,s=%s,i=%d", server->nonce.ptr,
                                 base64_text(scram_salt(keys), arena).ptr,
                                 keys->iterations);
    return server->first;
}

/* Before 2.6.1, librdkafka repeats its own nonce before the right one. The
 * server's random part is still there, so no message can be replayed. */
static bool scram_server_knows_nonce(const struct scram_server *server,
                                     struct str nonce)
{
    size_t own = server->client_nonce.len;

    return str_eq(nonce, server->nonce) ||
           (scram_begins_with(nonce, server->client_nonce) &&
            str_eq(str_sub(nonce.ptr + own, nonce.len - own), server->nonce));
}

/* Java's client sends "biws" also after a header with an identity. */
static bool scram_server_knows_header(const struct scram_server *server,
                                      struct str binding, struct arena *arena)
{
    return str_eq(binding, base64_text(server->header, arena)) ||
           (server->header.ptr[0] == 'n' &&
            str_eq(binding, STR_LIT(PLAIN_HEADER_BASE64)));
}

bool scram_server_read_final(struct scram_server *server, struct str message,
                             struct arena *arena)
{
    struct str unproved;
    struct str rest;
    struct str binding;
    struct str nonce;

    if (!scram_is_text(message)) {
        return false;
    }
    unproved = scram_take(&message, ",p=");
    rest = unproved;
    server->signed_text =
        arena_printf(arena, "%.*s,%s,%.*s", STR_ARG(server->first_bare),
                     server->first.ptr, STR_ARG(unproved));
    return scram_attribute(&rest, "c=", &binding) &&
           scram_server_knows_header(server, binding, arena) &&
           scram_attribute(&rest, ",r=", &nonce) &&
           scram_server_knows_nonce(server, nonce) &&
           scram_skip(&message, ",p=") &&
           base64_read(message, arena, &server->proof);
}

bool scram_server_verify(const struct scram_server *server,
                         const struct scram_keys *keys)
{
    size_t count = scram_key_bytes(keys->mechanism);
    uint8_t client_key[SCRAM_KEY_BYTES_MAX];
    uint8_t stored_key[SCRAM_KEY_BYTES_MAX];

    if (server->proof.len != count) {
        return false;
    }
    memcpy(client_key, server->proof.ptr, count);
    scram_mask(keys, server->signed_text, client_key);
    digest_hash(scram_digest(keys->mechanism), str_sub(client_key, count),
                stored_key);
    explicit_bzero(client_key, sizeof(client_key));
    return digest_eq_bytes(stored_key, keys->stored_key, count);
}

struct str scram_server_final(const struct scram_server *server,
                              const struct scram_keys *keys,
                              struct arena *arena)
{
    return scram_sign_as_server(keys, server->signed_text, arena);
}

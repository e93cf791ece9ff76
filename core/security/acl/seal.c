/* seal.c - the label of a secret is its purpose and its owner, so a sealed key
 * that is copied to another user's row does not open. */
#include "security/acl/seal.h"

#include "base/cipher.h"

#define SEAL_CA_LABEL STR_LIT("CA")

_Static_assert((int)SEAL_KEY_BYTES == (int)CIPHER_KEY_BYTES, "one key");

static struct str seal_password_label(struct str user,
                                      enum auth_mechanism mechanism,
                                      struct arena *arena)
{
    return arena_printf(arena, "%s:%.*s", auth_mechanism_name(mechanism),
                        STR_ARG(user));
}

static size_t seal_password_bytes(enum auth_mechanism mechanism)
{
    return mechanism == AUTH_SCRAM_SHA_256 ? SEAL_PASSWORD_BYTES_MAX / 2
                                           : SEAL_PASSWORD_BYTES_MAX;
}

static enum err seal_check_key(const struct seal_key *key, struct why *why)
{
    return key->id != 0
               ? ERR_NONE
               : why_set(why, ERR_NOT_FOUND,
                         "the broker's data folder lacks the "
                         "cluster's " SEAL_KEY_FILE ". " SEAL_KEY_REMEDY);
}

enum err seal_open_password(const struct seal_key *key, struct str user,
                            enum auth_mechanism mechanism, struct str sealed,
                            uint8_t out[SEAL_PASSWORD_BYTES_MAX],
                            struct why *why)
{
    struct arena arena = {0};
    enum err err = seal_check_key(key, why);

    if (err == ERR_NONE &&
        (sealed.len != seal_password_bytes(mechanism) + CIPHER_EXTRA_BYTES ||
         !cipher_open(key->bytes, seal_password_label(user, mechanism, &arena),
                      sealed, out))) {
        err = why_set(why, ERR_DAMAGED,
                      "the stored password of user \"%.*s\" is damaged: set it "
                      "again with `tidemark user passwd`",
                      STR_ARG(user));
    }
    arena_reset(&arena);
    return err;
}

enum err seal_open_ca(const struct seal_key *key, const struct auth *auth,
                      struct arena *arena, struct str *out, struct why *why)
{
    struct str sealed = auth->ca_sealed_key;
    uint8_t *bytes = arena_alloc(arena, sealed.len);
    enum err err = seal_check_key(key, why);

    if (err != ERR_NONE) {
        return err;
    }
    if (!cipher_open(key->bytes, SEAL_CA_LABEL, sealed, bytes)) {
        return why_set(why, ERR_DAMAGED,
                       "the stored key of the cluster's CA is damaged");
    }
    *out = str_sub(bytes, sealed.len - CIPHER_EXTRA_BYTES);
    return ERR_NONE;
}

enum err seal_change(const struct seal_key *key, struct auth_change *change,
                     struct arena *arena, struct why *why)
{
    enum auth_mechanism mechanism = change->password.mechanism;
    bool is_ca = change->kind != AUTH_SET_PASSWORD;
    size_t bytes = change->secret.len + CIPHER_EXTRA_BYTES;
    uint8_t *sealed = arena_raw(arena, bytes);
    enum err err = seal_check_key(key, why);

    if (err != ERR_NONE) {
        return err;
    }
    if (!is_ca && change->secret.len != seal_password_bytes(mechanism)) {
        return why_set(
            why, ERR_INVALID_REQUEST, "the keys of %s have %zu bytes",
            auth_mechanism_name(mechanism), seal_password_bytes(mechanism));
    }
    if (!cipher_seal(key->bytes,
                     is_ca
                         ? SEAL_CA_LABEL
                         : seal_password_label(change->name, mechanism, arena),
                     change->secret, sealed)) {
        return why_set(why, ERR_UNSUPPORTED,
                       "OpenSSL offers no AES-256-GCM on the broker's machine: "
                       "check its openssl.cnf");
    }
    change->secret = str_sub(sealed, bytes);
    return ERR_NONE;
}

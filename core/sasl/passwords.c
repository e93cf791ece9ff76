/* passwords.c - see passwords.h. */
#include "sasl/passwords.h"

#include "base/digest.h"
#include "security/seal.h"

/* The salt depends on the sealing key, which no client knows. */
static void passwords_make_up(const struct image *image, struct str user,
                              enum scram_mechanism mechanism,
                              struct scram_keys *out)
{
    uint8_t key[DIGEST_SHA256_BYTES];

    *out = (struct scram_keys){.mechanism = mechanism,
                               .iterations = SCRAM_ITERATIONS,
                               .salt_bytes = SCRAM_SALT_BYTES};
    digest_hmac_sha256(str_sub(image->seal.bytes, sizeof(image->seal.bytes)),
                       str_of(scram_name(mechanism)), key);
    digest_hmac_sha256(str_sub(key, sizeof(key)), user, out->salt);
}

static enum err passwords_open(const struct image *image, struct str user,
                               const struct auth_password *password,
                               struct str sealed, struct scram_keys *keys,
                               struct why *why)
{
    size_t bytes = scram_key_bytes(keys->mechanism);
    uint8_t opened[SEAL_PASSWORD_BYTES_MAX];
    enum err err;

    if (password->salt.len > sizeof(keys->salt) || password->iterations < 1 ||
        password->iterations > SCRAM_ITERATIONS_MAX) {
        return why_set(why, ERR_DAMAGED,
                       "the stored password is damaged; set it again with "
                       "`tidemark user passwd`");
    }
    err = seal_open_password(&image->seal, user,
                             (enum auth_mechanism)keys->mechanism, sealed,
                             opened, why);
    if (err != ERR_NONE) {
        return err;
    }
    keys->iterations = password->iterations;
    keys->salt_bytes = (uint32_t)password->salt.len;
    memcpy(keys->salt, password->salt.ptr, password->salt.len);
    memcpy(keys->stored_key, opened, bytes);
    memcpy(keys->server_key, opened + bytes, bytes);
    explicit_bzero(opened, sizeof(opened));
    return ERR_NONE;
}

enum err passwords_find(const struct image *image, struct str user,
                        enum scram_mechanism mechanism, struct passwords *out,
                        struct why *why)
{
    const struct auth_user *found = auth_find_user(image->auth, user);
    const struct auth_password *password =
        auth_find_password(found, (enum auth_mechanism)mechanism);
    enum err err;

    *out = (struct passwords){0};
    passwords_make_up(image, user, mechanism, &out->keys[0]);
    out->keys[1] = out->keys[0];
    if (found == NULL) {
        return why_set(why, ERR_RESOURCE_NOT_FOUND,
                       "there is no such user; `tidemark user add` adds one");
    }
    if (password == NULL) {
        return why_set(why, ERR_RESOURCE_NOT_FOUND,
                       "the user has no password for %s; `tidemark user "
                       "passwd` sets one",
                       scram_name(mechanism));
    }
    err = passwords_open(image, user, password, password->sealed, &out->keys[0],
                         why);
    if (err != ERR_NONE) {
        return err;
    }
    out->numbers[0] = password->id;
    if (password->old_id != 0 &&
        passwords_open(image, user, password, password->old_sealed,
                       &out->keys[1], NULL) == ERR_NONE) {
        out->numbers[1] = password->old_id;
    }
    return ERR_NONE;
}

int64_t passwords_end_ms(const struct image *image, struct str user,
                         struct password_id id)
{
    return auth_password_end_ms(image->auth, user,
                                (enum auth_mechanism)id.mechanism, id.number);
}

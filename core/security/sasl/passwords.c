/* passwords.c - see passwords.h. */
#include "security/sasl/passwords.h"

#include "base/bytes.h"
#include "base/digest.h"
#include "security/acl/seal.h"

enum { MODELS_TRIED_MAX = 16 };

/* Java's tools write a salt as a number with these digits. */
static const char passwords_digits[] = "0123456789abcdefghijklmnopqrstuvwxyz";

static bool passwords_is_usable(const struct auth_password *password)
{
    return password->salt.len <= SCRAM_SALT_BYTES_MAX &&
           password->iterations >= 1 &&
           password->iterations <= SCRAM_ITERATIONS_MAX;
}

/* The user's password for this mechanism, else for the other one, else NULL. */
static const struct auth_password *passwords_any(const struct auth_user *user,
                                                 enum scram_mechanism mechanism)
{
    const struct auth_password *own =
        auth_find_password(user, (enum auth_mechanism)mechanism);

    return own != NULL ? own
                       : auth_find_password(user, mechanism == SCRAM_SHA_256
                                                      ? AUTH_SCRAM_SHA_512
                                                      : AUTH_SCRAM_SHA_256);
}

/* The stored password that made-up keys imitate: the user's own, else that of a
 * user whom the number chooses. NULL: none was found. */
static const struct auth_password *
passwords_model(const struct auth *auth, struct str user,
                enum scram_mechanism mechanism, uint32_t number)
{
    const struct auth_password *model =
        passwords_any(auth_find_user(auth, user), mechanism);
    int32_t count = auth_count(auth, AUTH_USERS);
    /* With a remainder, each added user would change the model of all names. */
    int32_t place = (int32_t)(((uint64_t)number * (uint64_t)count) >> 32);

    for (int32_t i = 0; model == NULL && i < MIN(count, MODELS_TRIED_MAX);
         i++) {
        model =
            passwords_any(auth_user_at(auth, (place + i) % count), mechanism);
    }
    return model;
}

static bool passwords_is_number(struct str salt)
{
    for (size_t i = 0; i < salt.len; i++) {
        if (salt.ptr[i] == 0 || strchr(passwords_digits, salt.ptr[i]) == NULL) {
            return false;
        }
    }
    return salt.len > 0;
}

/* As with a real password, the whole salt changes with its size or the
 * iterations. */
static void passwords_fill_salt(struct str seed, struct scram_keys *keys)
{
    _Static_assert(sizeof(keys->salt) % DIGEST_SHA256_BYTES == 0,
                   "whole digests must fit");

    for (uint32_t at = 0; at < keys->salt_bytes; at += DIGEST_SHA256_BYTES) {
        uint8_t label[7] = {(uint8_t)keys->mechanism, (uint8_t)keys->salt_bytes,
                            (uint8_t)at};

        bytes_put_u32(label + 3, (uint32_t)keys->iterations);
        digest_hmac_sha256(seed, str_sub(label, sizeof(label)),
                           keys->salt + at);
    }
}

/* The result depends on the sealing key, which no client knows. */
static void passwords_make_up(const struct image *image, struct str user,
                              enum scram_mechanism mechanism,
                              struct scram_keys *out)
{
    uint8_t key[DIGEST_SHA256_BYTES];
    uint8_t seed[DIGEST_SHA256_BYTES];
    const struct auth_password *model;

    digest_hmac_sha256(str_sub(image->seal.bytes, sizeof(image->seal.bytes)),
                       STR_LIT("made-up salts"), key);
    digest_hmac_sha256(str_sub(key, sizeof(key)), user, seed);
    model = passwords_model(image->auth, user, mechanism, bytes_get_u32(seed));
    *out = (struct scram_keys){.mechanism = mechanism,
                               .iterations = SCRAM_ITERATIONS,
                               .salt_bytes = SCRAM_SALT_BYTES};
    if (model != NULL && passwords_is_usable(model)) {
        out->iterations = model->iterations;
        out->salt_bytes = (uint32_t)model->salt.len;
    }
    passwords_fill_salt(str_sub(seed, sizeof(seed)), out);
    if (model != NULL && passwords_is_number(model->salt)) {
        /* The first digit of such a number is not evenly distributed. */
        out->salt[0] = (uint8_t)model->salt.ptr[0];
        for (uint32_t i = 1; i < out->salt_bytes; i++) {
            out->salt[i] = (uint8_t)
                passwords_digits[out->salt[i] % (sizeof(passwords_digits) - 1)];
        }
    }
}

static enum err passwords_open(const struct image *image, struct str user,
                               const struct auth_password *password,
                               struct str sealed, struct scram_keys *keys,
                               struct why *why)
{
    size_t bytes = scram_key_bytes(keys->mechanism);
    uint8_t opened[SEAL_PASSWORD_BYTES_MAX];
    enum err err;

    if (!passwords_is_usable(password)) {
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

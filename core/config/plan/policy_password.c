/* policy_password.c - see policy_password.h. */
#include "config/plan/policy_password.h"

#include "base/must.h"
#include "security/acl/seal.h"

#include <sys/random.h>

static const struct auth_password *password_find(const struct auth *auth,
                                                 struct str user,
                                                 enum scram_mechanism mechanism)
{
    return auth_find_password(auth_find_user(auth, user),
                              (enum auth_mechanism)mechanism);
}

bool policy_password_salt(const struct auth *auth, struct str user,
                          enum scram_mechanism mechanism,
                          struct scram_keys *out)
{
    const struct auth_password *stored = password_find(auth, user, mechanism);

    if (stored == NULL || stored->salt.len > sizeof(out->salt)) {
        return false;
    }
    *out = (struct scram_keys){.mechanism = mechanism,
                               .iterations = stored->iterations,
                               .salt_bytes = (uint32_t)stored->salt.len};
    memcpy(out->salt, stored->salt.ptr, stored->salt.len);
    return true;
}

enum err policy_password_compare(const struct auth *auth,
                                 const struct seal_key *seal, struct str user,
                                 const struct scram_keys *keys, bool *is_same,
                                 struct why *why)
{
    size_t bytes = scram_key_bytes(keys->mechanism);
    uint8_t opened[SEAL_PASSWORD_BYTES_MAX];
    struct scram_keys stored;
    enum err err;

    *is_same = false;
    if (!policy_password_salt(auth, user, keys->mechanism, &stored)) {
        return ERR_NONE;
    }
    err = seal_open_password(seal, user, (enum auth_mechanism)keys->mechanism,
                             password_find(auth, user, keys->mechanism)->sealed,
                             opened, why);
    if (err == ERR_NONE) {
        memcpy(stored.stored_key, opened, bytes);
        memcpy(stored.server_key, opened + bytes, bytes);
        *is_same = scram_keys_eq(&stored, keys);
    }
    return err;
}

enum err policy_password_check(const struct auth *auth,
                               const struct seal_key *seal,
                               struct wanted_item *item, struct why *why)
{
    enum err err = ERR_NONE;

    item->is_stored = true;
    for (unsigned i = 1; i <= AUTH_MECHANISMS && item->is_stored; i++) {
        struct scram_keys salt;
        struct scram_keys keys;

        item->is_stored = policy_password_salt(auth, item->change.name,
                                               (enum scram_mechanism)i, &salt);
        if (item->is_stored) {
            scram_keys_of_password(salt.mechanism, item->password,
                                   scram_salt(&salt), salt.iterations, &keys);
            err = policy_password_compare(auth, seal, item->change.name, &keys,
                                          &item->is_stored, why);
        }
    }
    return err;
}

void policy_password_make_keys(struct policy_item *item, struct arena *arena)
{
    uint8_t salt[SCRAM_SALT_BYTES];

    item->keys = arena_array(arena, AUTH_MECHANISMS, sizeof(item->keys[0]));
    for (unsigned i = 0; i < AUTH_MECHANISMS; i++) {
        must(getrandom(salt, sizeof(salt), 0) == (ssize_t)sizeof(salt));
        scram_keys_of_password((enum scram_mechanism)(i + 1), item->password,
                               str_sub(salt, sizeof(salt)), SCRAM_ITERATIONS,
                               &item->keys[i]);
    }
}

/* policy_password.h - the salted keys of declared passwords.
 *
 * A password stays in the process that reads the config. To compare it, that
 * process salts it as the stored one, and the broker compares the keys. The
 * result is `is_stored` of the struct wanted_item. Any thread. */
#ifndef POLICY_POLICY_PASSWORD_H
#define POLICY_POLICY_PASSWORD_H

#include "metadata/model/seal_key.h"
#include "config/plan/policy_core.h"

/* The salt and the iterations of a stored password. False: there is none. */
MUST_USE bool policy_password_salt(const struct auth *auth, struct str user,
                                   enum scram_mechanism mechanism,
                                   struct scram_keys *out);
/* Whether these are the user's current keys.
 * Errors: those of seal_open_password(). */
MUST_USE enum err policy_password_compare(const struct auth *auth,
                                          const struct seal_key *seal,
                                          struct str user,
                                          const struct scram_keys *keys,
                                          bool *is_same, struct why *why);
/* Salts the item's password as the stored ones, and compares. Slow. Errors:
 * those of seal_open_password(). */
MUST_USE enum err policy_password_check(const struct auth *auth,
                                        const struct seal_key *seal,
                                        struct wanted_item *item,
                                        struct why *why);
/* Gives the item keys for its password, with new salts. Slow. */
void policy_password_make_keys(struct policy_item *item, struct arena *arena);

#endif

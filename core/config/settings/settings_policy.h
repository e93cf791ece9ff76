/* settings_policy.h - what the readers of superusers, users, ACLs and quotas
 * share. Their complaints never show a value of a user: it may be a password.
 */
#ifndef SETTINGS_SETTINGS_POLICY_H
#define SETTINGS_SETTINGS_POLICY_H

#include "metadata/model/wanted_core.h"
#include "base/map.h"
#include "config/settings/settings_fields.h"

/* The declarations so far. */
struct policy_taken {
    struct settings_work *work;
    struct wanted_item *items; /* from mem_ */
    size_t count;
    size_t capacity;
    struct map keys;  /* of the items */
    struct map files; /* their full paths, by the names in places */
};

/* Adds a declaration whose texts are in the settings' arena. Gives it, until
 * the next call. NULL: it is there already, or is invalid and there is a
 * complaint. */
struct wanted_item *settings_policy_take(struct policy_taken *p,
                                         const struct setting_given *given,
                                         struct auth_change change);

/* The warning for a quota that is too low for a full batch; NULL: its rates are
 * high enough, or not set. */
const char *settings_policy_warn_of_quota(const struct auth_quota *quota,
                                          struct arena *arena);

/* settings_users.c, settings_acls.c */
void settings_users_take(struct policy_taken *p);
void settings_acls_take(struct policy_taken *p);
/* Sets the item's reference, and its password if the input reads secrets. */
void settings_users_take_password(struct settings_work *work,
                                  const struct setting_given *given,
                                  struct wanted_item *item);

#endif

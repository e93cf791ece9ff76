/* settings_policy.h - what the readers of superusers, users, ACLs and quotas
 * share. Their complaints never show a value of a user: it may be a password.
 */
#ifndef SETTINGS_SETTINGS_POLICY_H
#define SETTINGS_SETTINGS_POLICY_H

#include "metadata/model/wanted_core.h"
#include "base/map.h"
#include "config/settings/settings_take.h"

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
/* Puts the entries of a table into the slots of its fields. False after a
 * complaint. example: of the table. */
bool settings_policy_take_fields(struct policy_taken *p,
                                 const struct setting_given *table,
                                 const char *example,
                                 const struct setting *fields, size_t count,
                                 struct setting_given *slots);
/* The number of entries of a list of tables; 0 after a complaint. */
size_t settings_policy_count_entries(struct policy_taken *p,
                                     const struct setting_given *list,
                                     const char *example);
/* The entry at a place of a list or a map. */
struct setting_given settings_policy_entry(struct policy_taken *p,
                                           const struct setting_given *table,
                                           size_t at);
/* A text, or a list of texts, in the settings' arena. Gives how many; 0 also
 * after a complaint. */
size_t settings_policy_take_texts(struct policy_taken *p,
                                  const struct setting_given *given,
                                  const struct setting *field,
                                  struct str **out);
/* Complains about the value. */
void settings_policy_refuse(struct policy_taken *p,
                            const struct setting_given *given,
                            const char *format, ...) PRINTF_LIKE(3, 4);

/* settings_users.c, settings_acls.c */
void settings_users_take(struct policy_taken *p);
void settings_acls_take(struct policy_taken *p);
/* Sets the item's reference, and its password if the input reads secrets. */
void settings_users_take_password(struct policy_taken *p,
                                  const struct setting_given *given,
                                  struct wanted_item *item);

#endif

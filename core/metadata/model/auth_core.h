/* auth_core.h - the stored facts of security, at one moment.
 *
 * `state->auth` and `image->auth` are never NULL. A struct auth never changes
 * and is counted atomically; a change makes another one, which shares all
 * untouched items. Everything that it gives is borrowed as long as it lives.
 * Pure; any thread. */
#ifndef AUTH_AUTH_CORE_H
#define AUTH_AUTH_CORE_H

#include "metadata/model/acl_core.h"
#include "metadata/model/sorted_list_core.h"

enum {
    AUTH_ACLS_MAX = 100000,
    AUTH_USERS_MAX = 100000,
    AUTH_QUOTAS_MAX = 100000,
    AUTH_SUPERUSERS_MAX = 1000,
    AUTH_ROLES_MAX = 100,       /* of one user */
    AUTH_KEY_BYTES_MAX = 16384, /* of a salt, a sealed key or a certificate */
};

/* Stored, and ordered by strictness. */
enum auth_mode {
    AUTH_MODE_UNSET,
    AUTH_MODE_OFF,
    AUTH_MODE_AUDIT,
    AUTH_MODE_ENFORCE,
};

/* Kafka's numbers. */
enum auth_mechanism {
    AUTH_SCRAM_SHA_256 = 1,
    AUTH_SCRAM_SHA_512 = 2,
};

enum { AUTH_MECHANISMS = 2 };

/* The sorted lists of a struct auth. */
enum auth_list {
    AUTH_SUPERUSERS,
    AUTH_USERS,
    AUTH_ACLS,
    AUTH_QUOTAS,
    AUTH_LISTS,
};

struct auth_superuser {
    struct str principal;
    struct auth_origin origin;
};

/* A user's password for one mechanism. security/acl/seal.h opens the keys. */
struct auth_password {
    /* Tells this password from all earlier and later ones of the name; a
     * connection keeps it for auth_password_end_ms(). 0: there is none. */
    int64_t id;
    int32_t iterations;
    struct str salt;
    struct str sealed; /* SCRAM's StoredKey, then its ServerKey */
    /* The password before it, with the same salt and iterations. */
    int64_t old_id; /* 0: there is none */
    struct str old_sealed;
    int64_t old_end_ms; /* wall clock; it may have passed */
    struct auth_origin origin;
};

/* A user without passwords holds the roles of a certificate's name. */
struct auth_user {
    struct str name;         /* without "User:" */
    const struct str *roles; /* sorted; without "Role:" */
    const struct auth_origin *role_origins;
    int32_t roles_count;
    struct auth_password passwords[AUTH_MECHANISMS]; /* by mechanism - 1 */
    struct auth_origin origin;
};

/* User and client id identify a quota. Each is null if the quota is not about
 * it, or "*" for Kafka's default entity. */
struct auth_quota {
    struct str user;
    struct str client_id;
    int64_t produce; /* bytes a second; 0: not set */
    int64_t consume;
    double request_percentage; /* stored, but not enforced; 0: not set */
    struct auth_origin origin;
};

struct auth {
    /* The index of the last command that changed it, so it only grows, and is
     * the same on all brokers. 0: nothing was ever stored. */
    int64_t version;
    enum auth_mode mode;
    struct auth_origin mode_origin; /* is_declared: not a default */
    bool was_set[AUTH_LISTS];       /* the list has or had an item */
    struct str ca_certificate;      /* null: the cluster has no CA yet */
    struct str ca_sealed_key;
    int64_t seal_id; /* of the key that seals; 0: there is none yet */

    struct sorted_list lists[AUTH_LISTS]; /* private from here on */
    _Atomic uint32_t refs;
    struct arena arena;
};

/* An empty one. Gives a reference. */
struct auth *auth_new(void);
const struct auth *auth_ref(const struct auth *auth);
/* auth: NULL is accepted. */
void auth_unref(const struct auth *auth);

/* A writable copy; its version is `version`. It must not change once another
 * thread can see it. Gives a reference. */
struct auth *auth_draft(const struct auth *from, int64_t version);
/* item: the struct of that list's items. Stores a deep copy in place of the
 * item with the same key, and gives the copy, borrowed. */
const void *auth_put(struct auth *draft, enum auth_list list, const void *item);
/* Removes the item with the key of `item`, if there is one. */
void auth_remove(struct auth *draft, enum auth_list list, const void *item);
/* The stored item with the key of `item`; NULL: there is none. */
const void *auth_find(const struct auth *auth, enum auth_list list,
                      const void *item);
/* Both copy their texts. */
void auth_set_mode(struct auth *draft, enum auth_mode mode,
                   const struct auth_origin *origin);
void auth_set_ca(struct auth *draft, struct str certificate,
                 struct str sealed_key);

/* "off", "audit", "enforce"; "unset". */
const char *auth_mode_name(enum auth_mode mode);
/* Any other word gives AUTH_MODE_UNSET. */
enum auth_mode auth_mode_of(struct str word);
/* "SCRAM-SHA-256". */
const char *auth_mechanism_name(enum auth_mechanism mechanism);

static inline int32_t auth_count(const struct auth *auth, enum auth_list list)
{
    return auth->lists[list].count;
}

/* The items in their order, from 0; NULL outside of the list. ACLs are ordered
 * by acl_cmp(), the others by name. */
const struct auth_superuser *auth_superuser_at(const struct auth *auth,
                                               int32_t place);
const struct auth_user *auth_user_at(const struct auth *auth, int32_t place);
const struct acl *auth_acl_at(const struct auth *auth, int32_t place);
const struct auth_quota *auth_quota_at(const struct auth *auth, int32_t place);
/* False for NULL, and for a quota with only a request_percentage. A config file
 * cannot declare such a quota, so plans take it for absent. */
bool auth_quota_has_rates(const struct auth_quota *quota);
/* Its request_percentage as a JSON number; null if it has none. */
struct str auth_quota_percentage(const struct auth_quota *quota,
                                 struct arena *arena);

/* Binary searches for exactly this item; NULL: there is none. */
const struct auth_superuser *auth_find_superuser(const struct auth *auth,
                                                 struct str principal);
const struct auth_user *auth_find_user(const struct auth *auth,
                                       struct str name);
const struct acl *auth_find_acl(const struct auth *auth, const struct acl *acl);
const struct auth_quota *auth_find_quota(const struct auth *auth,
                                         struct str user, struct str client_id);
/* The place of the first ACL that is not below `from`; auth_count() if all are.
 * Fields of `from` that are zero sort first, so {resource, pattern, name} finds
 * the first ACL of that name, and adding principal finds its first there. */
int32_t auth_seek_acl(const struct auth *auth, const struct acl *from);

/* NULL: the user is NULL, or has no password for this mechanism. */
const struct auth_password *auth_find_password(const struct auth_user *user,
                                               enum auth_mechanism mechanism);
/* The place of the role in user->roles; -1: the user lacks it. */
int32_t auth_find_role(const struct auth_user *user, struct str role);
/* The wall-clock time at which a login with the password `id` ends: INT64_MAX
 * for the current password, old_end_ms for the old one, and 0 if the password
 * was replaced or the user deleted. */
int64_t auth_password_end_ms(const struct auth *auth, struct str user,
                             enum auth_mechanism mechanism, int64_t id);

/* The share of the state's digest; 0 while version is 0. */
uint64_t auth_digest(const struct auth *auth);

#endif

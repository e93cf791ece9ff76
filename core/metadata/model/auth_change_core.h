/* auth_change_core.h - the changes of the stored facts of security.
 *
 * security/acl/security_change.h proposes them. Pure; any thread. */
#ifndef AUTH_AUTH_CHANGE_CORE_H
#define AUTH_AUTH_CHANGE_CORE_H

#include "metadata/model/auth_core.h"

/* Each kind names the fields that it reads. Removing an absent item does
 * nothing. Adding an item that exists changes at most its origin, and only if
 * the new origin is declared. Commands store these numbers. */
enum auth_change_kind {
    /* mode. Unless the origin is declared, it never lowers a stored mode. */
    AUTH_SET_MODE = 1,
    AUTH_ADD_SUPERUSER = 2,    /* name: a principal */
    AUTH_REMOVE_SUPERUSER = 3, /* the same */
    AUTH_ADD_USER = 4,         /* name */
    AUTH_REMOVE_USER = 5,      /* name; with its passwords and roles */
    AUTH_SET_PASSWORD = 6,     /* name, password; adds an unknown user */
    /* name, password.mechanism; removes a user that has nothing left. */
    AUTH_REMOVE_PASSWORD = 7,
    AUTH_ADD_ROLE = 8,    /* name, role; adds an unknown user */
    AUTH_REMOVE_ROLE = 9, /* name, role */
    AUTH_ADD_ACL = 10,    /* acl */
    AUTH_REMOVE_ACL = 11, /* acl */
    /* quota, sets_percentage. Each rate may be AUTH_RATE_KEEP. A quota without
     * any value is removed. Conditions ask whether it has rates. */
    AUTH_SET_QUOTA = 12,
    /* certificate, secret. Does nothing if the cluster has a CA: so after the
     * change, read the CA from the image. */
    AUTH_SET_CA = 13,
    /* Drops all passwords and the CA, after seal.key was lost for good. */
    AUTH_FORGET_SEALED = 14,
    AUTH_REPLACE_CA = 15, /* certificate, secret; from feature level 9 on */
};

enum { AUTH_RATE_KEEP = -1 };

/* Whether the mode, the item, the role or the password of the change may be
 * there. To set a password or add a role, AUTH_MUST_EXIST asks for the user. */
enum auth_condition {
    AUTH_ALWAYS,
    AUTH_IF_ABSENT,   /* else the change is skipped */
    AUTH_MUST_BE_NEW, /* else the batch fails with ERR_DUPLICATE_RESOURCE */
    AUTH_MUST_EXIST,  /* else the batch fails with ERR_RESOURCE_NOT_FOUND */
};

struct auth_change {
    enum auth_change_kind kind;
    enum auth_condition condition;
    struct auth_origin origin; /* security_change_start() sets at_ms */
    enum auth_mode mode;
    struct str name;
    struct str role;
    struct acl acl;
    struct auth_quota quota;
    bool sets_percentage; /* else it is kept; from feature level 9 on */
    struct {
        enum auth_mechanism mechanism;
        int32_t iterations;
        struct str salt;
        /* Not 0: the present password stays valid until then (wall clock). Salt
         * and iterations must be its own, or the batch fails with ERR_BUSY. */
        int64_t old_end_ms;
    } password;
    struct str certificate;
    /* StoredKey and ServerKey of a password, or the CA's key. The caller of
     * security_change_start() gives it in the clear; a command has it sealed.
     */
    struct str secret;
};

/* Whether the change is well-formed, whatever is stored.
 * Errors: ERR_INVALID_REQUEST. */
MUST_USE enum err auth_change_check(const struct auth_change *change,
                                    struct why *why);
/* For people, without secrets: add ACL: allow User:shop write on topic "a". */
struct str auth_change_text(const struct auth_change *change,
                            struct arena *arena);

/* An item that a change has added, replaced or removed. Both pointers are
 * references: sorted_list_item_unref(). They are NULL for the mode, the CA and
 * AUTH_FORGET_SEALED. */
struct auth_effect {
    bool has_changed;
    enum auth_list list;
    const void *before; /* NULL: added */
    const void *after;  /* NULL: removed */
};

/* Applies a change whose secret is sealed. out: may be NULL.
 * Errors: those of auth_change_check() and of the condition; ERR_BUSY;
 * ERR_POLICY_VIOLATION (a list is full). The draft is unchanged then. */
MUST_USE enum err auth_apply(struct auth *draft,
                             const struct auth_change *change,
                             struct auth_effect *out, struct why *why);

#endif

/* wanted_core.h - the mode, superusers, users, ACLs and quotas that a config
 * file declares.
 *
 * config/settings/ reads them, and config/plan/ compares them with a struct
 * auth. Pure; any thread. */
#ifndef AUTH_WANTED_CORE_H
#define AUTH_WANTED_CORE_H

#include "metadata/model/auth_change_core.h"

/* One declaration, as the change that would carry it out. A user is one item:
 * AUTH_SET_PASSWORD, AUTH_ADD_USER if the file gives no password, or
 * AUTH_REMOVE_USER for state = "absent". Each role is an item of its own. */
struct wanted_item {
    struct auth_change change;
    /* The rest is for AUTH_SET_PASSWORD. */
    struct str reference; /* "file:/etc/shop.pw" or "env:NAME" */
    /* These two are set only if the settings were read with their secrets. */
    struct str password;
    uint64_t password_hash; /* a slow hash, by which a broker notices an edit */
    bool is_stored;         /* see config/plan/policy_password.h */
};

struct auth_wanted {
    struct wanted_item *items; /* with different keys */
    size_t count;
    bool has_table;  /* the file has a table `security`, perhaps an empty one */
    struct str file; /* the full path of the main file; null: there is none */
    /* The file includes a missing folder, which may declare further items. */
    bool is_incomplete;
};

/* Identifies the item that a change is about, whether it adds, changes or
 * removes that item. Not printable. In the arena. */
struct str wanted_key(const struct auth_change *change, struct arena *arena);

/* An operation as people write it: also "describe-configs", and Kafka's
 * "DescribeConfigs". Any other text gives ACL_OPERATION_UNKNOWN. */
enum acl_operation wanted_operation_of(const char *text);
/* Whether some request needs the operation on a topic, a group, the cluster or
 * a transactional id. */
bool wanted_has_operation(enum acl_resource resource,
                          enum acl_operation operation);

/* Whether a config file can declare the superuser, or the ACL. Kafka's
 * requests also store ACLs that can never match.
 * Errors: ERR_INVALID; why has the remedy. */
MUST_USE enum err wanted_check_superuser(struct str principal, struct why *why);
MUST_USE enum err wanted_check_acl(const struct acl *acl, struct why *why);

#endif

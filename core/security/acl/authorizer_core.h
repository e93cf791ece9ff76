/* authorizer_core.h - decides whether a principal may do an operation.
 *
 * The rules are those of Kafka's StandardAuthorizer: a superuser may do all;
 * else any matching denial wins; else an ACL must allow it. Read, write, delete
 * and alter also allow describe, and alter_configs allows describe_configs.
 * Two rules are ours: an ACL or a superuser may be "Role:NAME"; and only an ACL
 * with its exact name allows reading a topic whose name ends in ".dlq", because
 * dead letters have records and reasons that their topic never shows.
 *
 * A decision takes a few binary searches. Pure; any thread. */
#ifndef SECURITY_AUTHORIZER_CORE_H
#define SECURITY_AUTHORIZER_CORE_H

#include "metadata/model/auth_core.h"
#include "base/map.h"
#include "security/acl/principal_core.h"

/* An operation on one resource. */
struct access {
    enum acl_operation operation;
    enum acl_resource resource;
    struct str name; /* of the cluster: ACL_CLUSTER_NAME */
};

/* The operation on the cluster. */
static inline struct access access_to_cluster(enum acl_operation operation)
{
    return (struct access){operation, ACL_CLUSTER, STR_LIT(ACL_CLUSTER_NAME)};
}

enum verdict_reason {
    VERDICT_NO_ACL,       /* denied: no ACL allows it */
    VERDICT_DENIED,       /* denied by the ACL */
    VERDICT_DEAD_LETTERS, /* denied: the ACL lacks the topic's exact name */
    VERDICT_ALLOWED,      /* allowed by the ACL */
    VERDICT_SUPERUSER,    /* allowed */
};

struct verdict {
    bool is_allowed;
    enum verdict_reason reason;
    const struct acl *acl; /* the deciding one, from the auth; may be NULL */
};

/* The mode in force: AUTH_MODE_OFF if none was ever stored. */
static inline enum auth_mode authorizer_mode(const struct auth *auth)
{
    return auth->mode == AUTH_MODE_UNSET ? AUTH_MODE_OFF : auth->mode;
}

/* The decision of the mode "enforce", whichever mode is in force. */
struct verdict authorizer_decide(const struct auth *auth,
                                 const struct principal *principal,
                                 const struct access *access);
/* Whether the ACLs allow the operation on at least one possible resource of the
 * type, such as "write any topic". It reads all ACLs of the type. */
bool authorizer_allows_any(const struct auth *auth,
                           const struct principal *principal,
                           enum acl_operation operation,
                           enum acl_resource resource);
/* The same for all possible resources of the type. Not for reading topics. */
bool authorizer_allows_all(const struct auth *auth,
                           const struct principal *principal,
                           enum acl_operation operation,
                           enum acl_resource resource);

/* The answers for one version of the stored facts. Zero is valid. One thread.
 */
struct authorizer_memo {
    struct map answers; /* map_fini() it */
    int64_t version;
};

/* authorizer_allows_any() for writing topics. A principal with the same roles
 * and address gets the remembered answer, also on another connection. */
bool authorizer_may_write_any(struct authorizer_memo *memo,
                              const struct auth *auth,
                              const struct principal *principal);
bool authorizer_is_superuser(const struct auth *auth,
                             const struct principal *principal);
/* The roles of its token and its stored roles, without "Role:"; a role may be
 * there twice. Stored roles are copied to the arena. Gives how many. */
int32_t authorizer_roles(const struct auth *auth,
                         const struct principal *principal, struct arena *arena,
                         const struct str **out);

/* The texts below are in the arena, and cut long names. */
/* `write on topic "wages"`, `alter on the cluster`. */
struct str access_text(const struct access *access, struct arena *arena);
/* For operators: `no ACL allows write on topic "wages"`, or the deciding ACL.
 */
struct str verdict_text(const struct verdict *verdict,
                        const struct access *access, struct arena *arena);
/* For the denied caller, so it names no ACL:
 * `access denied: User:shop needs write on topic "wages"`. */
struct str access_denied_text(const struct principal *principal,
                              const struct access *access, struct arena *arena);

#endif

/* denials.h - the recorded denials of all brokers, and today's rights, for
 * `acl why` and `acl suggest`. */
#ifndef CLI_SECURITY_DENIALS_H
#define CLI_SECURITY_DENIALS_H

#include "security/audit/audit_event.h"
#include "tools/security/security_client.h"
#include "security/acl/authorizer_core.h"

/* In the arena of the job's args. */
struct denials {
    /* Rows that differ only in time, broker and client id are merged, and have
     * the latest time. The oldest comes first. */
    struct audit_event *items;
    size_t count;
    struct auth *auth; /* ACLs, roles and superusers; auth_unref() it */
};

/* Reads the events denied and would_deny, and with has_logins also
 * login_failed. It obeys the operand PRINCIPAL and the option --since.
 * since: the default for that option; NULL: all. */
struct denials denials_read(struct security_client *job, const char *since,
                            bool has_logins);

/* Its operation is ACL_OPERATION_UNKNOWN if no ACL can allow the event. */
struct access denial_access(const struct audit_event *event);
/* The decision of today's ACLs. It does not know the roles of a token. */
struct verdict denial_decide(const struct auth *auth,
                             const struct audit_event *event);
/* Whether a command or a config can name exactly this principal and resource.
 * Clients choose names, and a group "*" must not become a right on all groups.
 */
bool denial_has_plain_names(const struct audit_event *event);

#endif
